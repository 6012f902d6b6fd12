//! Latency of many small partitions while one of the same flow catches up from a far source.

use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::Bench;
use crate::clusters::FarSide;
use crate::copier::{CopierKind, Job};
use crate::error::BenchError;
use crate::latency::{self, LatencyOptions, LatencyRun};
use crate::rounds::{Measured, Turn};

/// Each gets one record a second.
const PARTITIONS: u16 = 99;
/// For the copier's connections to open.
const WARM_UP: Duration = Duration::from_millis(500);
/// Between two looks at the backlog.
const INTERVAL: Duration = Duration::from_millis(100);

pub(super) async fn measure(bench: &Bench<'_>) -> Result<Vec<Measured<LatencyRun>>, BenchError> {
    let session = bench.session;
    let options = LatencyOptions {
        setup: session.setup.clone(),
        partitions: PARTITIONS.into(),
        rate: PARTITIONS.into(),
        duration: bench.options.duration,
        warm_up: WARM_UP,
        record_size: 245,
        seed: bench.options.data.seed,
        rounds: bench.options.rounds.without_warm_up(),
    };
    // The earlier rounds had only large batches, so the brokers are not yet warm for small ones.
    let warm = LatencyOptions { rate: 1_000, duration: options.duration / 2, ..options.clone() };
    latency::measure_copier(session, "warm", CopierKind::Floor, &warm).await?;
    session.clusters.set_round_trip(bench.options.round_trip);
    options.rounds.run(&[CopierKind::Strait], async |turn| take_turn(bench, turn, &options).await).await
}

/// Only records count that are produced while the backlog is copied.
async fn take_turn(
    bench: &Bench<'_>,
    turn: Turn,
    options: &LatencyOptions,
) -> Result<LatencyRun, BenchError> {
    let session = bench.session;
    let backlog = bench.job(&format!("beside-{}", turn.name()), turn.copier, FarSide::Source);
    let watcher = session.prepare(&backlog).await?;
    let caught_up = async {
        while watcher.records().await < bench.stored.records {
            sleep(INTERVAL).await;
        }
    };
    let end = async { timeout(options.duration, caught_up).await.unwrap_or_default() };
    let topic = format!("small-{}", backlog.alias);
    let job =
        Job { topic: &topic, partitions: options.partitions, second_topic: Some(backlog.topic), ..backlog };
    let run = latency::measure_job(session, &job, options, Box::pin(end)).await;
    session.clusters.clean(&job.alias).await?;
    run
}
