//! Starts the parts of a flow, and starts them again after a failure of its clusters.

// Why one can't start.
mod error;
// What is done once for the flow.
mod once;
// Source and target that are the same cluster.
mod one_cluster;
// What its tasks have in common.
mod shared;
// Its tasks, on clusters that are ready.
mod start;

use std::io;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use futures_util::future::LocalBoxFuture;
use strait_client::{ClientError, Cluster};
use strait_replicator_core::copy::StateName;
use strait_replicator_core::shares::Shard;
use tokio::sync::watch;
use tokio::time::timeout;
use tracing::{error, info, warn};

use super::copy::{CopyTask, CopyTaskEnd};
use super::live::LiveFlow;
use super::ownership::{Ownership, Renewals};
use super::planner::{Listings, Planner};
use super::provenance::FlowClusters;
use super::registry::FlowRegistry;
use super::settings::{FlowSettings, known, outdated};
use crate::configuration;
use crate::configuration::{Flow, Limits};
use crate::flow::ownership::liveness::OwnerLiveness;
use crate::state_topic::StateTopic;
use crate::status::{DaemonStatus, ShardStatus, Subject};
use crate::store::Store;
use crate::thread;
use error::StartError;

/// Between attempts to start a flow.
const RESTART_BACKOFF: Duration = Duration::from_secs(1);
/// From being told to stop to the end, whatever does not answer.
const STOP_LIMIT: Duration = Duration::from_secs(4);

/// What a part of a flow runs on.
#[derive(Clone)]
pub struct ShardContext {
    /// The flow as it was when the part was started last.
    pub flow: Flow,
    /// What it is to run on now.
    pub settings: watch::Receiver<FlowSettings>,
    /// What of the flow runs.
    pub shard: Shard,
    /// When other instances last renewed their leases.
    pub liveness: OwnerLiveness,
    /// For all parts of the flow that run here.
    pub renewals: Renewals,
    pub instance: String,
    pub source: configuration::Cluster,
    pub target: configuration::Cluster,
    pub limits: Limits,
    /// Another one for the same shard replaces it: it is restarted.
    pub epoch: u64,
    /// For all parts of the flow that run here.
    pub listings: Listings,
    pub registry: FlowRegistry,
    pub status: DaemonStatus,
    pub store: Option<Store>,
}

/// How a part of a flow ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ended {
    /// It was told to.
    Stopped,
    /// Another instance has taken it over.
    Fenced,
}

/// Runs a part of a flow on a thread of its own.
pub fn spawn(parts: ShardContext, shutdown: watch::Receiver<bool>) -> io::Result<JoinHandle<Ended>> {
    let status = parts.status.clone();
    thread::spawn(parts.shard.to_string(), &status, move || run(parts, shutdown))
}

/// Runs a part of a flow on the current thread until `shutdown` says true, or another instance takes it over.
async fn run(parts: ShardContext, shutdown: watch::Receiver<bool>) -> Ended {
    let mut told = shutdown.clone();
    let too_late = async {
        stopped(&mut told).await;
        tokio::time::sleep(STOP_LIMIT).await;
    };
    tokio::select! {
        ended = run_until_stopped(&parts, shutdown) => ended,
        () = too_late => {
            warn!(
                flow = %parts.shard,
                "the source or the target did not answer within {STOP_LIMIT:?} while the flow was stopping. The last replication positions \
                 may not be stored. A standby instance can take over only after this instance's lease has expired"
            );
            Ended::Stopped
        }
    }
}

/// Completes when a flow is to stop.
async fn stopped(shutdown: &mut watch::Receiver<bool>) {
    // An error means that the sender is gone: stop too.
    let _ = shutdown.wait_for(|stop| *stop).await;
}

async fn run_until_stopped(parts: &ShardContext, mut shutdown: watch::Receiver<bool>) -> Ended {
    let mut parts = parts.clone();
    let shard = parts.shard.clone();
    let shard = &shard;
    while !*shutdown.borrow() {
        let settings = parts.settings.borrow_and_update().clone();
        parts.flow = (*settings.flow).clone();
        if parts.flow.paused {
            info!(flow = %shard, "flow is paused");
            parts.status.update_shard(shard, ShardStatus::pause);
            tokio::select! {
                () = outdated(&mut parts.settings, settings, |_| {}) => {}
                () = stopped(&mut shutdown) => {}
            }
            continue;
        }
        match parts.attempt(settings, &mut shutdown).await {
            // It was told to, or starts again with other settings.
            Ok(CopyTaskEnd::Stopped { .. }) if *shutdown.borrow() => return Ended::Stopped,
            Ok(CopyTaskEnd::Stopped { .. }) => {
                parts.status.update_shard(shard, ShardStatus::restart);
                continue;
            }
            Ok(CopyTaskEnd::Fenced) => {
                error!(code = "fenced", flow = %shard, "fenced: another instance now runs this flow, so this instance has stopped replicating it");
                parts.status.update_shard(shard, |shard| shard.leave_to_others(StateName::Fenced));
                return Ended::Fenced;
            }
            Ok(CopyTaskEnd::MustReload) => {
                info!(flow = %shard, "restarting the flow from the positions in its state topic");
                parts.status.update_shard(shard, ShardStatus::restart);
            }
            Err(error) => parts.show_failure(&error),
        }
        tokio::select! {
            () = tokio::time::sleep(RESTART_BACKOFF) => {}
            _ = shutdown.changed() => return Ended::Stopped,
        }
    }
    Ended::Stopped
}

impl ShardContext {
    /// Claims the part and runs it until something ends it, or other settings ask for a new start.
    async fn attempt(
        &self,
        settings: FlowSettings,
        shutdown: &mut watch::Receiver<bool>,
    ) -> Result<CopyTaskEnd, StartError> {
        let (mut newer, mut told, started_with) = (self.settings.clone(), shutdown.clone(), settings.clone());
        let ended = async move {
            tokio::select! {
                () = stopped(&mut told) => {}
                () = outdated(&mut newer, started_with, |_| {}) => {}
            }
        };
        tokio::pin!(ended);
        let (clusters, ownership) = tokio::select! {
            claimed = claim(self) => claimed?,
            () = &mut ended => return Ok(CopyTaskEnd::Stopped { is_clean: false }),
        };
        // A move may have held the flow and found it without an owner just before this claim, and may now be replacing its positions.
        if ownership.copies_generation > settings.copies_generation {
            let (is_clean, stored) = (ownership.follows_clean_stop, ownership.copies_generation);
            ownership.release(is_clean).await;
            let mut newer = self.settings.clone();
            drop(timeout(RESTART_BACKOFF, newer.wait_for(|newer| newer.copies_generation >= stored)).await);
            return Ok(CopyTaskEnd::Stopped { is_clean });
        }
        let started = tokio::select! {
            started = start::start(self, clusters, &ownership) => started?,
            () = &mut ended => {
                let is_clean = ownership.follows_clean_stop;
                ownership.release(is_clean).await;
                return Ok(CopyTaskEnd::Stopped { is_clean });
            }
        };
        Ok(started.until_stopped(ownership, (settings, self.settings.clone()), shutdown).await)
    }

    /// Shows and logs why the flow can't start.
    fn show_failure(&self, error: &StartError) {
        self.status.update_shard(&self.shard, |shard| shard.state = error.state());
        if let Some(error) = self.status.report(&self.shard, Subject::Start, error) {
            warn!(flow = %self.shard, error, "failed to start the flow, retrying every {RESTART_BACKOFF:?}");
        }
    }
}

struct Running {
    shard: Shard,
    copy_task: CopyTask,
    planner: Planner,
    state: StateTopic,
    /// What is done once for the flow.
    beside: LocalBoxFuture<'static, ()>,
    /// What all of these follow.
    live: watch::Sender<Arc<LiveFlow>>,
}

impl Running {
    async fn until_stopped(
        self,
        mut ownership: Ownership,
        (started_with, mut settings): (FlowSettings, watch::Receiver<FlowSettings>),
        shutdown: &mut watch::Receiver<bool>,
    ) -> CopyTaskEnd {
        let (planner, live, shard) = (self.planner, self.live, self.shard.clone());
        let (followed, newest, changes) = (live.subscribe(), settings.clone(), settings.clone());
        let plan = async move {
            tokio::select! {
                () = planner.run() => {}
                // Dropping the planner closes the copy task's assignments: it drains and ends.
                () = outdated(&mut settings, started_with, |newest| follow(&shard, &live, newest)) => {}
                _ = shutdown.wait_for(|stop| *stop) => {}
            }
        };
        let copy = async {
            tokio::select! {
                (_, end) = async { tokio::join!(plan, thread::own_task(Box::pin(self.copy_task.run()))) } => end,
                () = self.beside => CopyTaskEnd::MustReload,
            }
        };
        tokio::pin!(copy);
        let mut end = tokio::select! {
            end = &mut copy => end,
            // Fenced: the copy task sees it by its lease and ends without a drain.
            () = ownership.keep(changes) => copy.await,
        };
        // Another instance may have taken over meanwhile.
        if end == CopyTaskEnd::MustReload && ownership.is_fenced().await {
            end = CopyTaskEnd::Fenced;
        }
        if let CopyTaskEnd::Stopped { is_clean } = end {
            ownership.release(is_clean).await;
            self.state.refresh_copy(&self.shard).await;
        }
        // A move locks out an owner that is slow to stop. If that owner has new settings it starts again, as it may be the only instance.
        if end == CopyTaskEnd::Fenced && followed.borrow().version != newest.borrow().version {
            end = CopyTaskEnd::MustReload;
        }
        info!(flow = %self.shard, ?end, "flow is stopped");
        end
    }
}

/// Gives the tasks of a flow its new settings.
fn follow(shard: &Shard, live: &watch::Sender<Arc<LiveFlow>>, newest: &FlowSettings) {
    let changed = live.borrow().with(newest);
    match changed {
        Ok(changed) => {
            info!(flow = %shard, "the flow's settings changed");
            live.send_replace(Arc::new(changed));
        }
        Err(error) => {
            warn!(flow = %shard, %error, "failed to apply the new settings, so the flow keeps the previous ones")
        }
    }
}

/// The clusters of a flow, by connections of its part's own.
struct Ready {
    ends: FlowClusters,
    /// Source and target are the same.
    is_one_cluster: bool,
}

/// Connects, and waits until the part is this instance's.
async fn claim(parts: &ShardContext) -> Result<(Ready, Ownership), StartError> {
    let flow = &parts.flow;
    let (source, target) = tokio::join!(connect(&parts.source), connect(&parts.target));
    let source = source.map_err(|error| StartError::Source { alias: flow.source.clone(), source: error })?;
    let target = target.map_err(|error| StartError::Target { alias: flow.target.clone(), source: error })?;
    let source_cluster_id = one_cluster::id(&source, &flow.source).await?;
    let target_cluster_id = one_cluster::id(&target, &flow.target).await?;
    let ends = FlowClusters { source, source_cluster_id, target: target.clone(), target_cluster_id };
    let seen = one_cluster::compare(flow, &ends).await?;
    let state = StateTopic::open(target, flow.replication_factor, parts.store.clone()).await?;
    let is_one_cluster = one_cluster::decide(flow, &ends, seen, state.name()).await?;
    // Somebody may have paused the flow, or changed it.
    known(&mut parts.settings.clone()).await.map_err(StartError::Settings)?;
    let (shard, instance) = (parts.shard.clone(), parts.instance.clone());
    let shared = (parts.liveness.clone(), parts.renewals.clone());
    let ownership = Ownership::acquire(state, shard, instance, shared, parts.status.clone()).await?;
    Ok((Ready { ends, is_one_cluster }, ownership))
}

async fn connect(cluster: &configuration::Cluster) -> Result<Cluster, ClientError> {
    Cluster::connect(cluster.client_config()).await
}
