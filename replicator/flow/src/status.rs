//! What the daemon shows of itself: written by the flows, read by REST and metrics.

// ACLs.
mod acls;
// How long checkpoints take, by group.
mod checkpoint_latencies;
// Clusters that answer or not.
mod clusters;
// Settings of topics.
mod configs;
// Errors of clusters by kind.
mod error_counts;
// What goes wrong now.
mod errors;
// Groups.
mod groups;
// Copied topics that the source no longer lets Strait describe.
mod hidden_topics;
// Flows whose target is the active side.
mod inactive;
// Partitions without a leader.
mod leaders;
// Ranges that were not copied.
mod losses;
// What was found beside the copy.
mod measured;
// Partitions and their lag.
mod partitions;
// Parts of a flow.
mod parts;
// Quotas of clients, and users with passwords.
mod principals;
// Offsets that differ from the source's.
mod same_offsets;
// Names of states, for the schemas of REST.
mod schemas;
// Schemas of a Schema Registry.
mod schema_sync;
// Limits that the target has revealed.
mod target_limits;
// Threads that run or hang.
mod threads;
// A value over the last minute.
mod samples;
// Topics that are not copied.
mod topics;
// How much would be lost with the source.
mod rpo;
// Records and bytes by partition, and latencies.
mod traffic;
// The newest verification of each flow.
mod verifications;
// Workers that share flows.
mod workers;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use serde::{Serialize, Serializer};
use strait_failover::verification::Verification;
use strait_replicator_core::copy::StateName;
use utoipa::ToSchema;

pub use acls::{AclRuleState, AclStatus, AclsState, AclsStatus};
pub(crate) use clusters::ClusterDescription;
pub use clusters::{BrokerStatus, ClusterStatus};
pub use configs::{ConfigState, ConfigStatus, ConfigsStatus};
pub(crate) use error_counts::ErrorKind;
pub use errors::{ErrorStatus, Subject};
pub use groups::{GroupPartitionStatus, GroupStatus};
pub(crate) use groups::{
    GroupSnapshot, Outcomes, TranslatedGroup, TranslatedPartition, TranslatedTopic, UntranslatedGroups,
};
pub use hidden_topics::HiddenTopic;
pub use inactive::Inactive;
pub(crate) use leaders::WithoutLeader;
pub(crate) use losses::{LOSS_REASONS, LossStatus};
pub use losses::{LedgerEntry, MISSED_TOMBSTONES};
pub(crate) use partitions::{BehindTransaction, SourceEnd};
pub use partitions::{PartitionStatus, TopicStatus};
use parts::Detail;
pub(crate) use parts::ShardStatus;
pub use principals::{PrincipalRow, PrincipalState, PrincipalStatus, PrincipalsState, PrincipalsStatus};
pub use rpo::{ByTopic, Rpo};
pub use same_offsets::{SameOffsetsStatus, ShiftedRange};
pub use samples::Sampled;
pub use schema_sync::{SchemasState, SchemasStatus};
pub use schemas::{FlowState, GroupState, GroupSync, GroupTranslation};
pub use target_limits::TargetLimit;
pub use topics::{TopicNotCopied, TopicState};
pub(crate) use traffic::{Counts, FlowTraffic, Link, PartitionTraffic, SentBatch};
pub use workers::WorkerStatus;

/// All flows by id.
#[derive(Clone, Debug, Default)]
pub struct DaemonStatus {
    flows: Arc<Mutex<BTreeMap<String, FlowStatus>>>,
    clusters: Arc<Mutex<clusters::Clusters>>,
    workers: Arc<Mutex<BTreeMap<String, WorkerStatus>>>,
    threads: threads::Threads,
    error_counts: Arc<Mutex<error_counts::ErrorCounts>>,
    /// The newest of each flow.
    verifications: Arc<Mutex<BTreeMap<String, Verification>>>,
    /// Flows keep samples for MirrorMaker 2's metrics.
    is_sampled: Arc<AtomicBool>,
}

/// One flow, as REST shows it.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct FlowStatus {
    pub id: String,
    pub source: String,
    pub target: String,
    #[serde(serialize_with = "as_name")]
    #[schema(value_type = FlowState)]
    pub state: StateName,
    /// Null unless clients work at the target of this flow.
    pub inactive: Option<Inactive>,
    #[serde(skip)]
    settings: Option<Arc<crate::configuration::Flow>>,
    /// The groups work at the target, so the flow does not commit offsets there.
    #[serde(skip)]
    pub holds_groups: bool,
    /// What is wrong with the topics whose clients have moved to the target, while the flow copies the others.
    #[serde(skip)]
    pub moved_topics_problem: Option<String>,
    /// The background tasks for this flow that have been failing for some time: the warning of each, and its last error.
    #[serde(skip)]
    pub failing_tasks: BTreeMap<&'static str, String>,
    /// The first of `errors`.
    pub last_error: Option<String>,
    /// When it was met last, milliseconds since 1970.
    pub last_error_at_ms: Option<i64>,
    /// All that goes wrong now, the most important first.
    pub errors: Vec<ErrorStatus>,
    pub records_total: u64,
    pub bytes_total: u64,
    /// Records that the target may hold twice, where `delivery` is `at_least_once`.
    pub repeated_records_total: u64,
    /// Records that a filter in `topic_settings` has dropped. They are not losses.
    pub filtered_records_total: u64,
    /// Over the last seconds.
    pub records_per_second: f64,
    pub bytes_per_second: f64,
    /// Null while it is not known.
    pub lag_records: Option<i64>,
    /// For how long the partition that is behind longest has been behind, or was not measured.
    pub lag_seconds: Option<f64>,
    /// When the source told the end of each partition last, of all the earliest; milliseconds since 1970.
    pub lag_measured_at_ms: Option<i64>,
    pub partition_count: usize,
    /// When a timed pause ends, milliseconds since 1970; null without one.
    pub paused_until_ms: Option<i64>,
    #[serde(skip)]
    pub partitions: Vec<PartitionStatus>,
    /// `partitions` has all that the source had at this time, apart from those of other workers.
    #[serde(skip)]
    pub topics_listed_at_ms: Option<i64>,
    /// Topics that are not copied although somebody may expect it.
    #[serde(skip)]
    pub not_copied: Arc<Vec<TopicNotCopied>>,
    #[serde(skip)]
    pub losses: LossStatus,
    #[serde(skip)]
    pub groups: Arc<GroupSnapshot>,
    /// Another instance runs the first shard, which syncs groups, ACLs, quotas and users. What this instance knows of them is stale.
    #[serde(skip)]
    pub is_synced_elsewhere: bool,
    /// Other instances run some or all of its shards.
    #[serde(skip)]
    pub runs_elsewhere: bool,
    /// Why groups could not be looked at the last time.
    pub groups_error: Option<String>,
    /// Why checkpoints could not be published the last time.
    pub checkpoints_error: Option<String>,
    pub acls: AclsStatus,
    pub configs: ConfigsStatus,
    /// Limits of the target that the flow has learned from refused requests.
    pub target_limits: Vec<TargetLimit>,
    pub client_quotas: PrincipalsStatus,
    pub scram_users: PrincipalsStatus,
    pub schemas: SchemasStatus,
    /// What the flow may be behind by its configuration.
    #[serde(skip)]
    pub rpo_target_ms: Option<u64>,
    /// When all that was older was at the target, as an earlier process wrote it down; milliseconds since 1970.
    #[serde(skip)]
    pub proven_at_ms: Option<i64>,
    /// When a move brought all clients to the source, or began to. What they wrote before that is at the target, where they worked.
    #[serde(skip)]
    pub arrived_at_ms: Option<i64>,
    #[serde(skip)]
    pub buffer_limit_bytes: Option<usize>,
    #[serde(skip)]
    pub buffered_bytes: usize,
    #[serde(skip)]
    pub source_link: Link,
    #[serde(skip)]
    pub target_link: Link,
    #[serde(skip)]
    pub traffic: Arc<FlowTraffic>,
    /// As the monitor found them while no shard copies here. In a merged status, those of the shards otherwise.
    #[serde(skip)]
    hidden_topics: Vec<HiddenTopic>,
    #[serde(skip)]
    parts: parts::Shards,
    #[serde(skip)]
    measured: measured::Measured,
}

impl FlowStatus {
    /// Ranges that were not copied, the newest last.
    pub fn ledger(&self) -> &[LedgerEntry] {
        &self.losses.ledger
    }

    /// Why something of groups could not be done the last time.
    pub fn groups_error(&self) -> Option<&str> {
        self.groups_error.as_deref().or(self.checkpoints_error.as_deref())
    }

    /// Whether the groups were last synced before the copy of a partition that they read had begun, or not at all.
    pub fn awaits_group_sync(&self) -> bool {
        let uncopied = BTreeSet::from_iter(self.groups.uncopied_partitions());
        let mut running = self.partitions.iter().filter(|one| one.state == StateName::Running);
        !self.is_synced_elsewhere
            && self.groups_error.is_none()
            && running
                .any(|one| self.groups.at_ms == 0 || uncopied.contains(&(one.topic.as_str(), one.partition)))
    }

    pub fn topics(&self) -> Vec<TopicStatus> {
        let (mut topics, hidden) = (partitions::topics(&self.partitions), self.hidden_names());
        topics.retain(|one| !hidden.contains(one.topic.as_str()));
        topics
    }
}

impl DaemonStatus {
    /// Flows that are added from now on keep samples for MirrorMaker 2's metrics.
    pub fn sample(&self) {
        self.is_sampled.store(true, Ordering::Relaxed);
    }

    pub fn add(&self, id: &str, source: &str, target: &str) {
        let status = FlowStatus {
            id: id.to_owned(),
            source: source.to_owned(),
            target: target.to_owned(),
            state: StateName::Waiting,
            inactive: None,
            settings: None,
            holds_groups: false,
            moved_topics_problem: None,
            failing_tasks: BTreeMap::new(),
            last_error: None,
            last_error_at_ms: None,
            errors: Vec::new(),
            records_total: 0,
            bytes_total: 0,
            repeated_records_total: 0,
            filtered_records_total: 0,
            records_per_second: 0.0,
            bytes_per_second: 0.0,
            lag_records: None,
            lag_seconds: None,
            lag_measured_at_ms: None,
            partition_count: 0,
            paused_until_ms: None,
            partitions: Vec::new(),
            topics_listed_at_ms: None,
            not_copied: Arc::default(),
            losses: LossStatus::default(),
            groups: Arc::default(),
            is_synced_elsewhere: false,
            runs_elsewhere: false,
            groups_error: None,
            checkpoints_error: None,
            acls: AclsStatus::default(),
            configs: ConfigsStatus::default(),
            target_limits: Vec::new(),
            client_quotas: PrincipalsStatus::default(),
            scram_users: PrincipalsStatus::default(),
            schemas: SchemasStatus::default(),
            rpo_target_ms: None,
            proven_at_ms: None,
            arrived_at_ms: None,
            buffer_limit_bytes: None,
            buffered_bytes: 0,
            source_link: Link::default(),
            target_link: Link::default(),
            traffic: Arc::new(FlowTraffic::new(self.is_sampled.load(Ordering::Relaxed))),
            hidden_topics: Vec::new(),
            parts: parts::Shards::default(),
            measured: measured::Measured::default(),
        };
        self.lock().insert(id.to_owned(), status);
    }

    /// A flow that was deleted is no longer shown.
    pub fn remove(&self, id: &str) {
        self.lock().remove(id);
    }

    pub fn flows(&self) -> Vec<FlowStatus> {
        self.all_merged(Detail::Partitions)
    }

    pub fn flow(&self, id: &str) -> Option<FlowStatus> {
        self.one_merged(id, Detail::Partitions)
    }

    /// All flows as [`Self::summary`] returns them.
    pub fn summaries(&self) -> Vec<FlowStatus> {
        self.all_merged(Detail::Totals)
    }

    /// The same as [`Self::flow`], but `partitions` is empty. Copying that list is nearly all of the cost for a large flow.
    pub fn summary(&self, id: &str) -> Option<FlowStatus> {
        self.one_merged(id, Detail::Totals)
    }

    fn all_merged(&self, detail: Detail) -> Vec<FlowStatus> {
        let clusters = self.clusters().clone();
        self.lock().values_mut().map(|flow| flow.merged(&clusters, detail)).collect()
    }

    fn one_merged(&self, id: &str, detail: Detail) -> Option<FlowStatus> {
        let clusters = self.clusters().clone();
        self.lock().get_mut(id).map(|flow| flow.merged(&clusters, detail))
    }

    /// Changes one flow's status; unknown ids are ignored.
    pub fn update(&self, id: &str, change: impl FnOnce(&mut FlowStatus)) {
        if let Some(flow) = self.lock().get_mut(id) {
            change(flow);
        }
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, BTreeMap<String, FlowStatus>> {
        self.flows.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes fields by reference")]
fn as_name<S: Serializer>(state: &StateName, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(state.as_str())
}
