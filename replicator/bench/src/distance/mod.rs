//! Catch-up and latency with one of the clusters behind a delay line.

// Records of small partitions while another one catches up.
mod beside;

use std::time::Duration;

use serde::Serialize;
use tokio::time::Instant;
use tracing::info;

use crate::clusters::{Clusters, FarSide};
use crate::copier::{CopierKind, Job};
use crate::curve::Curve;
use crate::dataset::{DataSet, Stored};
use crate::error::BenchError;
use crate::latency::LatencyRun;
use crate::peers::Peers;
use crate::session::{Session, Setup};
use crate::statistics::median;
use crate::topic::Topic;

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
    /// Of Strait. The other copiers wait for the line and hardly vary: they run once.
    pub rounds: u32,
    /// Lines of TOML for Strait's flow.
    pub flow_settings: String,
}

#[derive(Clone, Debug, Default, Serialize)]
pub struct DistanceReport {
    pub cases: Vec<DistanceCase>,
    /// Of 99 partitions with a record a second each, while one catches up from a far source.
    pub latency: Option<LatencyRun>,
}

/// One copier with one side behind the line.
#[derive(Clone, Debug, Serialize)]
pub struct DistanceCase {
    pub far: FarSide,
    pub partitions: i32,
    pub copier: CopierKind,
    pub delayed: DistanceFigures,
    /// Of Strait, through the same line without a delay.
    pub undelayed: Option<DistanceFigures>,
}

/// Medians of the rounds; for memory the highest.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct DistanceFigures {
    /// Of the source's batches.
    pub bytes_per_second: f64,
    pub cpu_seconds_per_gib: f64,
    pub peak_resident_bytes: u64,
    /// Bytes on the line for each byte of the source, if all were copied.
    pub line_ratio: Option<f64>,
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
    let mut report = DistanceReport::default();
    for partitions in options.partitions.iter().copied() {
        let name = format!("backlog-{partitions}-{}", std::process::id());
        let topic = Topic::create(&session.clusters.source.cluster, &name, partitions).await?;
        let stored = DataSet { partitions, ..options.data.clone() }.fill_repeating(&topic).await?;
        let bench = Bench { options, session: &session, topic, stored };
        if report.cases.is_empty() {
            // The brokers' first work is compiled meanwhile.
            bench.copy("warm", CopierKind::Strait, FarSide::Source, Duration::ZERO).await?;
        }
        for far in &options.far {
            for copier in &options.setup.copiers {
                report.cases.push(bench.case(*copier, *far).await?);
            }
        }
        if partitions == 1 && options.far.contains(&FarSide::Source) {
            report.latency = Some(beside::measure(&bench).await?);
        }
        session.clusters.clean(&name).await?;
    }
    Ok(report)
}

impl Bench<'_> {
    async fn case(&self, copier: CopierKind, far: FarSide) -> Result<DistanceCase, BenchError> {
        let (mut delayed, mut undelayed) = (Vec::new(), Vec::new());
        let is_ours = copier == CopierKind::Strait;
        for round in 0..if is_ours { self.options.rounds } else { 1 } {
            if is_ours {
                undelayed.push(self.copy(&format!("near{round}"), copier, far, Duration::ZERO).await?);
            }
            delayed.push(self.copy(&format!("far{round}"), copier, far, self.options.round_trip).await?);
        }
        let delayed = summary(&delayed)
            .ok_or(BenchError::NothingMeasured { reason: "no round of the benchmark was run" })?;
        Ok(DistanceCase {
            far,
            partitions: self.topic.partitions,
            copier,
            delayed,
            undelayed: summary(&undelayed),
        })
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

fn summary(rounds: &[DistanceFigures]) -> Option<DistanceFigures> {
    Some(DistanceFigures {
        bytes_per_second: median(rounds.iter().map(|round| round.bytes_per_second))?,
        cpu_seconds_per_gib: median(rounds.iter().map(|round| round.cpu_seconds_per_gib))?,
        peak_resident_bytes: rounds.iter().map(|round| round.peak_resident_bytes).max()?,
        line_ratio: median(rounds.iter().filter_map(|round| round.line_ratio)),
    })
}
