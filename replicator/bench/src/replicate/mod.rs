//! Catch-up of a full backlog: rounds of copiers on the same brokers, each into topics of its own.

// The figures of one copy.
mod run;
// Medians, ranges and ratios over all copies.
mod report;

use tracing::{info, warn};

use crate::clusters::{Clusters, Network};
use crate::copier::Job;
use crate::dataset::{DataSet, Stored};
use crate::error::BenchError;
use crate::peers::Peers;
use crate::rounds::{Rounds, Turn};
use crate::session::{Session, Setup};
use crate::topic::Topic;
pub use report::{CopierMedians, ReplicateReport};
pub use run::Run;

/// More of the machine used by others makes a figure doubtful.
const BUSY_PERCENT: f64 = 10.0;

/// What to measure.
#[derive(Clone, Debug)]
pub struct ReplicateOptions {
    pub setup: Setup,
    pub data: DataSet,
    pub rounds: Rounds,
    /// The copiers connect to both clusters with TLS.
    pub tls: bool,
    /// Lines of TOML for Strait's flow.
    pub flow_settings: String,
}

/// A data set at the source, ready to be copied.
struct Bench<'a> {
    options: &'a ReplicateOptions,
    session: Session<'a>,
    topic: String,
    stored: Stored,
}

/// Starts clusters, fills the source, and runs every copier once a round.
pub async fn measure(options: &ReplicateOptions) -> Result<ReplicateReport, BenchError> {
    let peers = Peers::new(&options.setup.site.script)?;
    let network = Network { tls: options.tls, ..Network::default() };
    let clusters = Clusters::behind(&peers, &options.setup.site, network).await?;
    let session = Session { setup: &options.setup, peers: &peers, clusters };
    let topic = format!("bench-{}", std::process::id());
    let source = Topic::create(&session.clusters.source.cluster, &topic, options.data.partitions).await?;
    info!(topic, records = options.data.records, "producing the test records to the source cluster");
    let stored = options.data.fill(&source).await?;
    info!(
        records = stored.records,
        batches = stored.batches,
        bytes = stored.bytes,
        "finished producing the test records to the source cluster"
    );
    let bench = Bench { options, session, topic, stored };
    let runs = options.rounds.run(&options.setup.copiers, async |turn| bench.copy(turn).await).await;
    bench.session.clusters.clean(&bench.topic).await?;
    Ok(ReplicateReport::new(options.data.clone(), stored, runs?, options.rounds.count))
}

impl Bench<'_> {
    async fn copy(&self, turn: Turn) -> Result<Run, BenchError> {
        let (codec, round) = (self.options.data.compression.name(), turn.name());
        let job = self.session.job(&round, turn.copier, &self.topic, self.options.data.partitions);
        let job = Job { codec, flow_settings: &self.options.flow_settings, ..job };
        let run = run::copy(self, &job, turn.round).await;
        self.session.clusters.clean(&job.alias).await?;
        let run = run?;
        info!(
            round, copier = %turn.copier, records_per_second = run.records_per_second.round(),
            cpu_seconds_per_gib = run.cpu_seconds_per_gib, "copied the backlog"
        );
        if let Some(percent) =
            run.other_cpu_percent.filter(|percent| !turn.is_warm_up && *percent > BUSY_PERCENT)
        {
            warn!(
                round, copier = %turn.copier, percent,
                "other processes used CPU time during this round, so the measured throughput may be too low"
            );
        }
        Ok(run)
    }
}
