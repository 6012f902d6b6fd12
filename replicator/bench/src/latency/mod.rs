//! Added latency at a fixed rate: when a record can be read at the target, against when it can be read at the source.

// Numbered records at a fixed rate.
mod load;
// When a record was first read.
mod probe;
// The figures, and their ranges over the rounds.
mod report;

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};
use tracing::info;

use crate::copier::{CopierKind, Job};
use crate::error::BenchError;
use crate::peers::Peers;
use crate::rounds::{Rounds, Turn, copiers_of};
use crate::session::{Session, Setup};
use crate::statistics::percentile;
use crate::topic::Topic;
use load::{End, Load, Window};
use probe::Probe;
pub use report::{Latency, LatencyReport, LatencyRun};
pub(crate) use report::{compare, medians_of};

/// For the last records to arrive.
const TAIL: Duration = Duration::from_secs(10);

/// What to measure.
#[derive(Clone, Debug)]
pub struct LatencyOptions {
    pub setup: Setup,
    pub partitions: i32,
    /// Records a second.
    pub rate: u32,
    pub duration: Duration,
    /// Load before the first measured record.
    pub warm_up: Duration,
    pub record_size: usize,
    pub seed: u64,
    pub rounds: Rounds,
}

pub async fn measure(options: &LatencyOptions) -> Result<LatencyReport, BenchError> {
    let peers = Peers::new(&options.setup.site.script)?;
    let session = Session::open(&options.setup, &peers).await?;
    let take_turn = async |turn: Turn| {
        let run = measure_copier(&session, &turn.name(), turn.copier, options).await?;
        info!(copier = %turn.copier, added_p50 = run.added_p50, added_p99 = run.added_p99, "measured the latency that replication adds");
        Ok::<_, BenchError>(run)
    };
    let runs = options.rounds.run(&options.setup.copiers, take_turn).await?;
    Ok(LatencyReport {
        partitions: options.partitions,
        rate: options.rate,
        seconds: options.duration.as_secs_f64(),
        copiers: copiers_of(&runs).into_iter().filter_map(|copier| medians_of(copier, &runs)).collect(),
        comparison: compare(&runs, options.rounds.count),
        runs,
    })
}

pub(crate) async fn measure_copier(
    session: &Session<'_>,
    name: &str,
    kind: CopierKind,
    options: &LatencyOptions,
) -> Result<LatencyRun, BenchError> {
    let topic = format!("bench-{name}-{kind}-{}", std::process::id());
    let job = session.job(name, kind, &topic, options.partitions);
    let end = async { sleep(options.duration).await };
    let measured = measure_job(session, &job, options, Box::pin(end)).await;
    session.clusters.clean(&job.alias).await?;
    session.clusters.clean(&topic).await?;
    measured
}

/// Measures from the end of the warm-up until `end`.
pub(crate) async fn measure_job(
    session: &Session<'_>,
    job: &Job<'_>,
    options: &LatencyOptions,
    end: End<'_>,
) -> Result<LatencyRun, BenchError> {
    let (source, target) = (&session.clusters.source.cluster, &session.clusters.target.cluster);
    let mut load = Load::new(Topic::create(source, job.topic, job.partitions).await?, options);
    let watcher = session.prepare(job).await?;
    load.prime().await?;
    let (running, _) = session.start_and_copy(job, &watcher, job.partitions as u64).await?;
    let mut at_source = Probe::new(Topic::open(source, job.topic, job.partitions).await?);
    let mut at_target = Probe::new(Topic::open(target, &job.remote_topic(), job.partitions).await?);
    let window = tokio::select! {
        window = load.run(&running, end) => window?,
        Err(error) = at_source.run(usize::MAX) => return Err(error),
        Err(error) = at_target.run(usize::MAX) => return Err(error),
    };
    let total = load.sent.len();
    if let Ok(rest) =
        timeout(TAIL, async { tokio::try_join!(at_source.run(total), at_target.run(total)) }).await
    {
        rest?;
    }
    summary(job, &load.sent, &window, (&at_source, &at_target))
}

fn summary(
    job: &Job<'_>,
    sent: &[Instant],
    window: &Window,
    (at_source, at_target): (&Probe, &Probe),
) -> Result<LatencyRun, BenchError> {
    let measured = window.first_number..sent.len();
    let lost = measured.clone().filter(|number| at_target.seen_at(*number).is_none()).count();
    if lost > 0 {
        let (copier, expected) = (job.kind.to_string(), measured.len() as u64);
        return Err(BenchError::RecordsMissing { copier, found: expected - lost as u64, expected });
    }
    let of = |probe: &Probe| {
        latency(
            measured.clone().filter_map(|number| Some(milliseconds(sent[number], probe.seen_at(number)?))),
        )
    };
    let behind = latency(
        measured
            .clone()
            .filter_map(|number| Some(milliseconds(at_source.seen_at(number)?, at_target.seen_at(number)?))),
    );
    let nothing =
        BenchError::NothingMeasured { reason: "the run was too short for any record to reach the target" };
    let ((source, target), behind) = of(at_source).zip(of(at_target)).zip(behind).ok_or(nothing)?;
    Ok(LatencyRun {
        copier: job.kind,
        records: measured.len(),
        source,
        target,
        added_p50: target.p50 - source.p50,
        added_p99: target.p99 - source.p99,
        behind,
        cpu_percent: window.cpu_percent,
        peak_resident_bytes: window.peak_resident_bytes,
    })
}

/// Milliseconds from one moment to another, below zero when it came first.
fn milliseconds(earlier: Instant, later: Instant) -> f64 {
    let ahead = earlier.saturating_duration_since(later).as_secs_f64();
    (later.saturating_duration_since(earlier).as_secs_f64() - ahead) * 1_000.0
}

fn latency(times: impl Iterator<Item = f64>) -> Option<Latency> {
    let times: Vec<f64> = times.collect();
    let at = |percent| percentile(times.iter().copied(), percent);
    Some(Latency { p50: at(50.0)?, p99: at(99.0)?, highest: at(100.0)? })
}
