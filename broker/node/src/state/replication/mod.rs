//! Replication of a broker that joined a cluster (`ReplicaManager`): the tasks that fetch from leaders, find followers that
//! are behind, and tell the controller. The rules are in `strait_broker_core::replica`.

// Changes of the ISR.
mod alter_partition;
// Following one leader.
mod fetcher;
mod leader_connection;
mod session;
// What the tasks share.
mod cluster;
mod context;
mod inbox;

use std::collections::HashMap;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, Weak};

use strait_broker_core::replica::{Assignment, FollowerFetch, Replica};
use strait_broker_log::DataFolder;
use strait_wire::error_code::ErrorCode;
use tokio::runtime::Handle;
use tokio::task::JoinSet;

pub(crate) use cluster::{Answer, BrokerEndpoint, ClusterAccess};

use crate::settings::{Settings, replica_keys};
use crate::state::partition::{OpenError, Opening, Partition, Replicated, WriteFailure};
use crate::system::clock::monotonic_ms;
use crate::system::tasks::TaskWatch;
use context::{Context, FetchSettings, PartitionKey, ReplicationTraffic, duration, key, lock};
use fetcher::Fetcher;
use inbox::Inbox;

/// All replicas of this broker.
#[derive(Debug)]
pub(crate) struct Replication {
    context: Arc<Context>,
    max_lag_ms: i64,
    fetchers_per_leader: usize,
    is_rack_aware: bool,
    /// Partitions with a proposal for the controller.
    proposals: Arc<Inbox>,
    /// The sum of all high watermarks when they were last looked at.
    high_watermarks: AtomicI64,
    write_failure: WriteFailure,
    runtime: Handle,
    watch: TaskWatch,
    /// None once stopped.
    running: Mutex<Option<Running>>,
}

#[derive(Debug, Default)]
struct Running {
    replicas: HashMap<PartitionKey, Assigned>,
    /// By leader and number.
    fetchers: HashMap<(i32, usize), Arc<Inbox>>,
    tasks: JoinSet<()>,
}

#[derive(Debug)]
struct Assigned {
    partition: Arc<Partition>,
    fetcher: Option<Arc<Inbox>>,
}

/// The leader that a client is sent to (KIP-951).
#[derive(Clone, Debug)]
pub(crate) struct CurrentLeader {
    pub(crate) id: i32,
    pub(crate) epoch: i32,
    pub(crate) endpoint: BrokerEndpoint,
}

/// For the metadata.
impl Replication {
    /// Spawns its tasks on the caller's runtime.
    pub(crate) fn start(
        settings: &Settings,
        cluster: Arc<dyn ClusterAccess>,
        watch: &TaskWatch,
    ) -> Arc<Self> {
        let (fetch, traffic) = (FetchSettings::new(settings), ReplicationTraffic::default());
        let replication = Arc::new(Self {
            context: Arc::new(Context { id: settings.node_id(), cluster, fetch, traffic }),
            max_lag_ms: settings.number(replica_keys::REPLICA_LAG_TIME_MAX_MS),
            fetchers_per_leader: settings.size(replica_keys::NUM_REPLICA_FETCHERS).max(1),
            is_rack_aware: settings.text(replica_keys::REPLICA_SELECTOR_CLASS)
                == replica_keys::RACK_AWARE_SELECTOR,
            proposals: Arc::default(),
            high_watermarks: AtomicI64::new(0),
            write_failure: WriteFailure::default(),
            runtime: Handle::current(),
            watch: watch.clone(),
            running: Mutex::default(),
        });
        let mut tasks = JoinSet::new();
        let (context, proposals) = (Arc::clone(&replication.context), Arc::clone(&replication.proposals));
        tasks.spawn(watch.endless("sender of ISR changes", alter_partition::run(context, proposals)));
        tasks.spawn(
            watch.finite("ISR expiry", shrink_isrs(Arc::downgrade(&replication), replication.max_lag_ms)),
        );
        *lock(&replication.running) = Some(Running { tasks, ..Running::default() });
        replication
    }

    /// Opens a replica. It neither leads nor follows until it is assigned.
    pub(crate) fn open(&self, folder: &DataFolder, opening: Opening<'_>) -> Result<Partition, OpenError> {
        let replica = Replica::new(self.context.id, self.max_lag_ms, opening.rules.min_isr);
        let replicated = Replicated::new(replica, self.context.cluster.clone(), self.write_failure.clone());
        Partition::open_replica(folder, opening, replicated)
    }

    /// Has a replica lead or follow as the controller decided.
    pub(crate) fn assign(&self, partition: &Arc<Partition>, assignment: Assignment) {
        let mut running = lock(&self.running);
        let Some(running) = running.as_mut() else { return };
        let Assignment { leader, leader_epoch, .. } = assignment;
        if !partition.assign(assignment) {
            return;
        }
        tracing::debug!(
            topic = partition.topic,
            partition = partition.index,
            leader,
            leader_epoch,
            "new leader epoch"
        );
        let followed = partition.look_at_replica(Replica::followed_leader).flatten();
        let fetcher = followed.map(|leader| self.fetcher(running, leader, partition));
        let assigned = Assigned { partition: Arc::clone(partition), fetcher };
        running.replicas.get(&key(partition)).into_iter().chain([&assigned]).for_each(Assigned::tell_fetcher);
        running.replicas.insert(key(partition), assigned);
    }

    /// The fetcher for a partition of this leader, started when it is the first.
    fn fetcher(&self, running: &mut Running, leader: i32, partition: &Partition) -> Arc<Inbox> {
        let spread = usize::from(partition.topic_id.0[0]) + partition.index.unsigned_abs() as usize;
        let inbox =
            running.fetchers.entry((leader, spread % self.fetchers_per_leader)).or_insert_with(|| {
                let inbox = Arc::new(Inbox::default());
                let fetcher = Fetcher::new(Arc::clone(&self.context), leader, Arc::clone(&inbox));
                running.tasks.spawn_on(self.watch.endless("replica fetcher", fetcher.run()), &self.runtime);
                inbox
            });
        Arc::clone(inbox)
    }

    /// Ends leading and following, before a replica is deleted.
    pub(crate) fn remove(&self, partition: &Partition) {
        partition.stop();
        let mut running = lock(&self.running);
        if let Some(removed) = running.as_mut().and_then(|running| running.replicas.remove(&key(partition))) {
            removed.tell_fetcher();
        }
    }

    /// `leader.replication.throttled.rate` and `follower.replication.throttled.rate`.
    pub(crate) fn set_throttle_rates(&self, leader: Option<u64>, follower: Option<u64>) {
        self.context.traffic.sent.set_limit(leader);
        self.context.traffic.received.set_limit(follower);
    }

    /// Completes with the error when a leader's disk fails. The controller elects another one only if the broker leaves.
    pub(crate) async fn write_failed(&self) -> String {
        let mut failure = self.write_failure.subscribe();
        // The sender lives as long as this does.
        failure.wait_for(|error| !error.is_empty()).await.map(|error| error.clone()).unwrap_or_default()
    }

    /// Ends all tasks. Nothing is appended afterwards.
    pub(crate) async fn stop(&self) {
        let Some(mut running) = lock(&self.running).take() else { return };
        running.replicas.values().for_each(|assigned| assigned.partition.stop());
        running.tasks.shutdown().await;
    }
}

/// For requests, checkpoints and metrics.
impl Replication {
    pub(crate) fn traffic(&self) -> &ReplicationTraffic {
        &self.context.traffic
    }

    /// All that were assigned.
    pub(crate) fn replicas(&self) -> Vec<Arc<Partition>> {
        let running = lock(&self.running);
        let assigned = running.iter().flat_map(|running| running.replicas.values());
        assigned.map(|assigned| Arc::clone(&assigned.partition)).collect()
    }

    /// Since the last call.
    pub(crate) fn have_high_watermarks_moved(&self) -> bool {
        let offsets = self.replicas().into_iter().filter_map(|partition| partition.offsets().ok());
        let sum = offsets.map(|offsets| offsets.high_watermark).fold(0, i64::wrapping_add);
        self.high_watermarks.swap(sum, Ordering::Relaxed) != sum
    }

    /// Notes how far a follower is.
    pub(crate) fn follower_fetched(
        &self,
        partition: &Arc<Partition>,
        fetch: &FollowerFetch,
        now_ms: i64,
    ) -> Result<(), ErrorCode> {
        if partition.follower_fetched(fetch, now_ms)? {
            self.proposals.put(partition);
        }
        Ok(())
    }

    /// The follower that a consumer in `rack` should read instead of this leader.
    pub(crate) fn preferred_read_replica(
        &self,
        partition: &Partition,
        offset: i64,
        rack: &str,
        listener: &str,
    ) -> Option<i32> {
        if !self.is_rack_aware {
            return None;
        }
        let rack_of = |id| self.context.cluster.endpoint(id, listener)?.rack;
        partition.look_at_replica(|replica| {
            replica.preferred_read_replica(offset, |id| rack_of(id).as_deref() == Some(rack))
        })?
    }

    /// Where a client of `listener` continues after `error`, if that is about the leader.
    pub(crate) fn current_leader(
        &self,
        partition: &Partition,
        error: ErrorCode,
        listener: &str,
    ) -> Option<CurrentLeader> {
        if !matches!(error, ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::FENCED_LEADER_EPOCH) {
            return None;
        }
        let (id, epoch) = partition
            .look_at_replica(|replica| (replica.assignment().leader, replica.assignment().leader_epoch))?;
        Some(CurrentLeader { id, epoch, endpoint: self.context.cluster.endpoint(id, listener)? })
    }
}

impl Assigned {
    fn tell_fetcher(&self) {
        if let Some(fetcher) = &self.fetcher {
            fetcher.put(&self.partition);
        }
    }
}

/// Looks for followers that are behind, twice within `replica.lag.time.max.ms`.
async fn shrink_isrs(replication: Weak<Replication>, max_lag_ms: i64) {
    loop {
        tokio::time::sleep(duration(max_lag_ms / 2)).await;
        let Some(replication) = replication.upgrade() else { return };
        for partition in
            replication.replicas().iter().filter(|partition| partition.shrink_isr(monotonic_ms()))
        {
            replication.proposals.put(partition);
        }
    }
}
