//! Live traffic as production has it: each copier gets rising rates until it no longer keeps up.

// Small batches at a fixed rate.
mod load;
// What arrives on the target, and when.
mod reader;
// The figures, and their ranges over the rounds.
mod report;
// Topics, and the skew of their load.
mod traffic;

use std::time::Duration;

use bytes::Bytes;
use tokio::time::{Instant, sleep_until, timeout};
use tracing::{info, warn};

use crate::clusters::{Clusters, Network};
use crate::copier::{Job, Running};
use crate::dataset::single;
use crate::error::BenchError;
use crate::peers::Peers;
use crate::process::Others;
use crate::replicas::Replicas;
use crate::rounds::{Rounds, Turn};
use crate::session::{Session, Setup};
use crate::statistics::percentile;
use crate::topic::Topic;
use load::{Load, Schedule};
use reader::Reader;
pub use report::{ProductionReport, ProductionRun, RateComparison, Step, StepOutcome};
pub use traffic::Traffic;

/// A copier keeps up while 99 % of the records reach the target within this time.
const LATENCY_LIMIT: Duration = Duration::from_secs(2);
/// The part of a rate that the source must take for a step to count.
const LEAST_PRODUCED: f64 = 0.97;

/// What to measure.
#[derive(Clone, Debug)]
pub struct ProductionOptions {
    pub setup: Setup,
    pub traffic: Traffic,
    pub network: Network,
    /// Records a second, in the order in which they are tried.
    pub rates: Vec<u32>,
    /// The measured time of each rate.
    pub duration: Duration,
    /// Load before the first measured time. A fifth of it comes before each later one.
    pub warm_up: Duration,
    pub mirror_maker_tasks: u32,
    pub rounds: Rounds,
}

/// A running copier with the producers and consumers around it.
struct Copy<'a> {
    session: &'a Session<'a>,
    running: Running<'a>,
    origin: Instant,
    plain: Load,
    transactional: Load,
    sample: Reader,
    all: Reader,
    sent: u64,
}

pub async fn measure(options: &ProductionOptions) -> Result<ProductionReport, BenchError> {
    let peers = Peers::new(&options.setup.site.script)?;
    let clusters = Clusters::behind(&peers, &options.setup.site, options.network).await?;
    let session = Session { setup: &options.setup, peers: &peers, clusters };
    let runs = options
        .rounds
        .run(&options.setup.copiers, async |turn| take_turn(&session, turn, options).await)
        .await?;
    Ok(ProductionReport::new(options, runs))
}

/// Measures a copier on new topics, and deletes them so that every turn finds the brokers with the same partitions.
async fn take_turn(
    session: &Session<'_>,
    turn: Turn,
    options: &ProductionOptions,
) -> Result<ProductionRun, BenchError> {
    let topic = format!("bench-live-{}-{}-{}", turn.name(), turn.copier, std::process::id());
    let job = Job {
        topics: Some(options.traffic.topics),
        live_tasks: Some(options.mirror_maker_tasks),
        ..session.job(&turn.name(), turn.copier, &topic, options.traffic.partitions)
    };
    let steps = measure_job(session, &job, options).await;
    for name in [&job.alias, &topic] {
        match session.clusters.clean(name).await {
            Err(error) if steps.is_err() || options.setup.site.running.is_some() => {
                warn!(%error, "failed to delete the benchmark's topics, so topics with {name} in their names may be left on the clusters");
            }
            cleaned => cleaned?,
        }
    }
    Ok(ProductionRun::new(turn.copier, steps?))
}

async fn measure_job(
    session: &Session<'_>,
    job: &Job<'_>,
    options: &ProductionOptions,
) -> Result<Vec<Step>, BenchError> {
    let mut copy = Copy::start(session, job, &options.traffic).await?;
    let check_replicas = async || match options.network.target_replicas {
        Some(count) => {
            Replicas(count).check(&session.clusters.target.cluster, &job.remote_topic_names()).await
        }
        None => Ok(()),
    };
    check_replicas().await?;
    let mut steps: Vec<Step> = Vec::new();
    for rate in &options.rates {
        let warm_up = if steps.is_empty() { options.warm_up } else { options.warm_up / 5 };
        let step = copy.step(*rate, warm_up, options.duration).await?;
        info!(copier = %job.kind, rate, outcome = ?step.outcome, p99 = step.p99, cpu_percent = step.cpu_percent, "measured the replicator at this produce rate");
        let has_kept_up = step.outcome == StepOutcome::KeptUp;
        steps.push(step);
        if !has_kept_up {
            break;
        }
        copy.count().await?;
    }
    // A copier may change the configuration of its remote topics while it runs.
    check_replicas().await?;
    Ok(steps)
}

impl<'a> Copy<'a> {
    /// Makes the topics on both sides, and waits until the copier has copied one record of each partition.
    async fn start(session: &'a Session<'a>, job: &Job<'_>, traffic: &Traffic) -> Result<Self, BenchError> {
        let (source, target) = (&session.clusters.source.cluster, &session.clusters.target.cluster);
        let (names, remote_names) = (job.topic_names(), job.remote_topic_names());
        info!(copier = %job.kind, topics = names.len(), "creating the benchmark's topics");
        let create =
            |cluster, names| Topic::create_all(cluster, names, job.partitions, traffic.compacted_topics);
        tokio::try_join!(create(source, &names), create(target, &remote_names))?;
        let topics = Topic::open_all(source, &names, job.partitions).await?;
        let open_remote = || Topic::open_by_leader(target, &remote_names, job.partitions);
        let sampled = traffic.sample();
        let sample = Reader::new(open_remote().await?, |partition| sampled.contains(partition));
        let all = Reader::new(open_remote().await?, |_| true);
        let first = single(Some(&Bytes::from_static(b"first")), &Bytes::new())?;
        let batches = (0..topics.partitions).map(|partition| (partition, first.clone()));
        topics.produced(topics.produce(batches.collect())?.await?)?;
        let second = Topic::open_all(source, &names, job.partitions).await?;
        let mut copy = Self {
            session,
            running: job.start(session.peers, &session.clusters)?,
            origin: Instant::now(),
            sent: topics.partitions as u64,
            plain: Load::new(source, topics, traffic, None).await?,
            transactional: Load::new(source, second, traffic, Some(job.topic)).await?,
            sample,
            all,
        };
        copy.count().await?;
        Ok(copy)
    }

    /// Fails unless the target gets as many records as the source has.
    async fn count(&mut self) -> Result<(), BenchError> {
        let begun = Instant::now();
        while self.all.records < self.sent && begun.elapsed() < self.session.setup.limit {
            self.running.check()?;
            timeout(LATENCY_LIMIT, self.all.count(self.sent)).await.unwrap_or(Ok(()))?;
        }
        if self.all.records == self.sent {
            return Ok(());
        }
        let copier = self.running.name().to_owned();
        Err(BenchError::RecordsMissing { copier, found: self.all.records, expected: self.sent })
    }

    async fn step(&mut self, rate: u32, warm_up: Duration, duration: Duration) -> Result<Step, BenchError> {
        let begin = self.origin.elapsed();
        let schedule =
            Schedule { origin: self.origin, begin, measured: begin + warm_up..begin + warm_up + duration };
        let mut latencies = Vec::new();
        let (plain, transactional) =
            (self.plain.run(rate, &schedule), self.transactional.run(rate, &schedule));
        let usage = cpu_percents(&self.running, &self.session.clusters, &schedule);
        let (plain, transactional, (cpu_percent, other_cpu_percent)) = tokio::select! {
            sent = async { tokio::try_join!(plain, transactional, usage) } => sent?,
            Err(error) = self.sample.measure(&schedule, &mut latencies, usize::MAX) => return Err(error),
        };
        self.sent += plain.all + transactional.all;
        let sampled = plain.sampled + transactional.sampled;
        timeout(LATENCY_LIMIT, self.sample.measure(&schedule, &mut latencies, sampled))
            .await
            .unwrap_or(Ok(()))?;
        self.running.check()?;
        let produced_rate = (plain.measured + transactional.measured) as f64 / duration.as_secs_f64();
        let is_produced = produced_rate >= f64::from(rate) * LEAST_PRODUCED;
        if sampled == 0 && is_produced {
            return Err(BenchError::NothingMeasured {
                reason: "the run was too short for any record to reach the target",
            });
        }
        latencies.resize(sampled.max(latencies.len()), f64::INFINITY);
        let at = |percent| percentile(latencies.iter().copied(), percent).filter(|ms| ms.is_finite());
        let (p50, p99) = (at(50.0), at(99.0));
        let outcome = match p99 {
            _ if !is_produced => StepOutcome::SourceTooSlow,
            Some(p99) if p99 <= LATENCY_LIMIT.as_secs_f64() * 1_000.0 => StepOutcome::KeptUp,
            _ => StepOutcome::FellBehind,
        };
        let peak_resident_bytes = self.running.peak_resident_bytes()?;
        Ok(Step {
            rate,
            produced_rate,
            outcome,
            p50,
            p99,
            cpu_percent,
            peak_resident_bytes,
            other_cpu_percent,
        })
    }
}

/// What the copier uses of one core in the measured time, and what others use of the machine.
async fn cpu_percents(
    running: &Running<'_>,
    clusters: &Clusters<'_>,
    schedule: &Schedule,
) -> Result<(f64, Option<f64>), BenchError> {
    let read = || Ok::<_, BenchError>((running.cpu_seconds()?, clusters.cpu_seconds()?));
    sleep_until(schedule.origin + schedule.measured.start).await;
    let (begun, before, others) = (Instant::now(), read()?, Others::begin()?);
    sleep_until(schedule.origin + schedule.measured.end).await;
    let after = read()?;
    let copier = after.0 - before.0;
    let others = after.1.zip(before.1).map(|(after, before)| others.percent(copier + after - before));
    Ok((copier * 100.0 / begun.elapsed().as_secs_f64(), others.transpose()?))
}
