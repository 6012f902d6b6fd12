//! Catch-up and latency with one of the clusters behind a delay line.

// Records of small partitions while another one catches up.
mod beside;
// The figures, and their ranges over the rounds.
mod report;

use std::time::Duration;

use tokio::time::Instant;
use tracing::info;

use crate::clusters::{Clusters, FarSide};
use crate::copier::{CopierKind, Job};
use crate::curve::Curve;
use crate::dataset::{DataSet, Stored};
use crate::error::BenchError;
use crate::latency;
use crate::peers::Peers;
use crate::rounds::{Rounds, Turn};
use crate::session::{Session, Setup};
use crate::topic::Topic;
use report::DistanceRun;
pub use report::{DistanceCase, DistanceComparison, DistanceFigures, DistanceReport};

/// What to measure.
#[derive(Clone, Debug)]
pub struct DistanceOptions {
    pub setup: Setup,
    /// Its partitions are replaced by each of `partitions`.
    pub data: DataSet,
    pub partitions: Vec<i32>,
    pub far: Vec<FarSide>,
    pub round_trip: Duration,
    /// Bytes that a connection carries in a round trip.
    pub window: usize,
    /// A copy is ended this long after its first record.
    pub duration: Duration,
    pub rounds: Rounds,
    /// Lines of TOML for Strait's flow.
    pub flow_settings: String,
}

/// A backlog at the source.
struct Bench<'a> {
    options: &'a DistanceOptions,
    session: &'a Session<'a>,
    topic: Topic,
    stored: Stored,
}

pub async fn measure(options: &DistanceOptions) -> Result<DistanceReport, BenchError> {
    let peers = Peers::new(&options.setup.site.script)?;
    let clusters = Clusters::with_lines(&peers, options.window).await?;
    let session = Session { setup: &options.setup, peers: &peers, clusters };
    let (mut report, mut rounds) = (DistanceReport::default(), options.rounds);
    for partitions in options.partitions.iter().copied() {
        let name = format!("backlog-{partitions}-{}", std::process::id());
        let topic = Topic::create(&session.clusters.source.cluster, &name, partitions).await?;
        let stored = DataSet { partitions, ..options.data.clone() }.fill_repeating(&topic).await?;
        let bench = Bench { options, session: &session, topic, stored };
        for far in options.far.iter().copied() {
            let runs =
                rounds.run(&options.setup.copiers, async |turn| bench.take_turn(turn, far).await).await?;
            report.add(far, partitions, &runs, rounds.count);
            rounds = rounds.without_warm_up();
        }
        if partitions == 1 && options.far.contains(&FarSide::Source) {
            let runs = beside::measure(&bench).await?;
            report.latency = latency::medians_of(CopierKind::Strait, &runs);
            report.latency_comparison = Some(latency::compare(&runs, rounds.count));
        }
        session.clusters.clean(&name).await?;
    }
    Ok(report)
}

impl Bench<'_> {
    /// Strait also copies without a delay: first in odd rounds, and second in even ones.
    async fn take_turn(&self, turn: Turn, far: FarSide) -> Result<DistanceRun, BenchError> {
        let copy = async |prefix: &str, round_trip: Duration| {
            self.copy(&format!("{prefix}-{}", turn.name()), turn.copier, far, round_trip).await
        };
        let (is_strait, is_even) = (turn.copier == CopierKind::Strait, turn.round.is_multiple_of(2));
        let mut undelayed = None;
        if is_strait && !is_even {
            undelayed = Some(copy("near", Duration::ZERO).await?);
        }
        let delayed = copy("far", self.options.round_trip).await?;
        if is_strait && is_even {
            undelayed = Some(copy("near", Duration::ZERO).await?);
        }
        Ok(DistanceRun { delayed, undelayed })
    }

    fn job(&self, name: &str, copier: CopierKind, far: FarSide) -> Job<'_> {
        let Topic { name: topic, partitions, .. } = &self.topic;
        let job = self.session.job(&format!("{name}-{}{partitions}", far.name()), copier, topic, *partitions);
        let (codec, flow_settings) = (self.options.data.compression.name(), &self.options.flow_settings);
        Job { codec, far: Some(far), flow_settings, ..job }
    }

    async fn copy(
        &self,
        name: &str,
        copier: CopierKind,
        far: FarSide,
        round_trip: Duration,
    ) -> Result<DistanceFigures, BenchError> {
        let (job, clusters) = (self.job(name, copier, far), &self.session.clusters);
        clusters.set_round_trip(round_trip);
        let watcher = self.session.prepare(&job).await?.for_at_most(self.options.duration);
        let (begun, line_before) = (Instant::now(), clusters.line_bytes());
        let (running, samples) = self.session.start_and_copy(&job, &watcher, self.stored.records).await?;
        let peak_resident_bytes = running.peak_resident_bytes()?;
        drop(running);
        let line_ratio = (clusters.line_bytes() - line_before) as f64 / self.stored.bytes as f64;
        clusters.clean(&job.alias).await?;
        let records = samples.last().map_or(0, |last| last.records);
        let (curve, all) = (Curve::new(samples, records), self.stored.records as f64);
        let figures = DistanceFigures {
            bytes_per_second: curve.rate(0.05, 0.95) / all * self.stored.bytes as f64,
            cpu_seconds_per_gib: curve.copy_cpu_seconds() / (records as f64 / all * self.stored.gibibytes()),
            peak_resident_bytes,
            line_ratio: (records >= self.stored.records).then_some(line_ratio),
        };
        let (mib_per_second, seconds) = (figures.bytes_per_second as u64 >> 20, begun.elapsed().as_secs());
        info!(
            copy = job.alias,
            mib_per_second,
            peak_mib = peak_resident_bytes >> 20,
            seconds,
            "measured the replication rate"
        );
        Ok(figures)
    }
}
