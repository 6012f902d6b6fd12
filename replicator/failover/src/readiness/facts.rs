//! What is known of a flow and its clusters at one time. Times are milliseconds since 1970.

use std::collections::{BTreeMap, BTreeSet};

use strait_replicator_core::acl_plan::TopicAcl;
use strait_replicator_core::copy::StateName;
use strait_replicator_core::group::GroupState;
use strait_replicator_core::principal_plan::ClientQuota;
use strait_replicator_core::selection::IdlePattern;
use strait_replicator_core::topic_plan::ConfigEntry;

use super::text::between;
use crate::differences::{Acceptance, ConfigPolicy, Kind};
use crate::gateways::{Certificate, Clients};
use crate::permissions::{Login, MissingAcl, Right};
use crate::report::DrillResult;
use crate::verification::VerificationSummary;
use crate::way_back::WayBack;

/// What was found, or why it is not known.
pub type Known<T> = Result<T, String>;

/// All that the comparison and the checks look at.
#[derive(Clone, Debug)]
pub struct Facts {
    pub flow: String,
    pub now_ms: i64,
    pub rpo_target_seconds: f64,
    pub source: ClusterFacts,
    pub target: ClusterFacts,
    /// Topics that are copied, as the source had them when it answered last.
    pub source_topics: Known<Vec<SourceTopic>>,
    /// Remote topics and those that the target needs itself.
    pub target_topics: Known<TargetTopics>,
    /// The clusters at which configs of topics are not known, each with the reason.
    pub unknown_configs: Vec<(String, String)>,
    pub config_policy: ConfigPolicy,
    pub not_copied: Vec<UncopiedTopic>,
    /// The partitions in which the source has deleted records, in the order of their topics.
    pub log_starts: Known<Vec<LogStart>>,
    pub unsynced: UnsyncedFacts,
    /// By the name of the difference.
    pub acceptances: BTreeMap<String, Acceptance>,
    /// Which of the topics that the flow asks for the source has.
    pub selection: Known<SelectionFacts>,
    pub copy: CopyFacts,
    pub groups: GroupsFacts,
    pub synced: Vec<SyncedFacts>,
    /// `None` if the flow copies no schemas.
    pub schemas: Option<SchemaFacts>,
    /// Another instance syncs groups, ACLs, quotas and users, so `groups` and `synced` are empty here.
    pub is_synced_elsewhere: bool,
    pub access: AccessFacts,
    /// The topics with losses or differences that nobody has accepted, each with the kind of the first.
    pub open_losses: BTreeMap<String, String>,
    /// The partitions in which the audit has yet to compare records that the flow has not copied itself.
    pub uncompared_partitions: usize,
    pub verification: Option<VerificationSummary>,
    pub drill: Option<DrillResult>,
    /// The folders for logs at the target.
    pub disks: Known<Vec<Disk>>,
    /// Where the audit has found records of another producer that nobody has accepted: the topic, its partition, and the target's offset.
    pub stray_records: Vec<(String, i32, i64)>,
    pub reverse: ReverseFlow,
    /// If clients work at the flow's target: what the operator can do next.
    pub next_step_if_inactive: Option<String>,
    /// `None` unless a gateway forwards to the flow's source.
    pub gateway: Option<Known<GatewayFacts>>,
}

/// A topic of which the flow copies nothing, or not all partitions.
#[derive(Clone, Debug)]
pub struct UncopiedTopic {
    pub name: String,
    pub remote_topic: String,
    pub why: WhyUncopied,
    pub reason: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WhyUncopied {
    /// It should be copied, and cannot be.
    Refused,
    /// The patterns select it, and it is left out only because a part of its name equals the target's alias.
    MistakenForCopy,
    /// The flow is creating or widening its copy.
    Waiting,
    LeftOut,
    /// Only its copy remains.
    Deleted,
}

/// Where a partition starts at both sides, in offsets of the target. `None` if that is not known.
#[derive(Clone, Debug)]
pub struct LogStart {
    pub topic: String,
    pub of_active: Option<i64>,
    pub of_standby: Option<i64>,
    /// The flow deletes at the target what the source has deleted.
    pub is_followed: bool,
}

/// The id of a group, and a copied topic in which it has an offset, by its name at the source.
pub type GroupTopics = BTreeSet<(String, String)>;
pub type Quotas = BTreeMap<ClientQuota, f64>;

/// What the source and the target hold, for the comparisons that no sync makes.
#[derive(Clone, Debug)]
pub struct UnsyncedFacts {
    /// Only the groups that the target has.
    pub groups: Known<[GroupTopics; 2]>,
    /// `None` if they were not read. The state of their sync says that they are left out or unknown.
    pub quotas: Option<[Quotas; 2]>,
}

impl Default for UnsyncedFacts {
    fn default() -> Self {
        Self { groups: Ok(Default::default()), quotas: None }
    }
}

/// What would keep the clients of a gateway from continuing at the target.
#[derive(Clone, Debug)]
pub struct GatewayFacts {
    pub instances: usize,
    pub silent_instances: Vec<String>,
    /// When any instance last reported, even one that has stopped.
    pub seen_at_ms: i64,
    /// Those that cannot reach the target.
    pub cut_off_instances: Vec<String>,
    /// The clusters and ids of the brokers for which an instance has no port.
    pub brokers_without_port: Vec<(String, i32)>,
    /// The number of topics that clients use.
    pub topics: usize,
    /// Those that lack equal names, offsets or schema ids, each with what completes "The topic ...".
    pub unfit_topics: Vec<(String, String)>,
    /// Why they cannot move, whichever topics they use.
    pub obstacle: Option<String>,
    pub unsynced_groups: Vec<String>,
    pub clients: Clients,
    /// The users in the gateway's logins file, by their names at the gateway and at both clusters.
    pub mapped_users: BTreeSet<String>,
    /// Those of the target. They are read only if clients use SCRAM.
    pub scram_users: Known<BTreeSet<Login>>,
    /// By group: the members that the gateway has not seen, each as its client id and host.
    pub bypassing_members: Known<BTreeMap<String, Vec<String>>>,
    /// Those of all running instances.
    pub certificates: BTreeSet<Certificate>,
    pub has_transactional_ids: bool,
    /// Some names are not known.
    pub has_overflowed: bool,
    pub next_term: u64,
}

/// The last comparison of both Schema Registries.
#[derive(Clone, Debug, Default)]
pub struct SchemaFacts {
    /// `None` before the first comparison, and then the counts mean nothing.
    pub compared_at_ms: Option<i64>,
    /// A registry that is read subject by subject has been compared only up to an earlier time.
    pub ended_at_ms: Option<i64>,
    pub interval_ms: i64,
    /// Why the last attempt failed.
    pub error: Option<String>,
    pub has_target_failed: bool,
    pub synced: usize,
    /// Versions whose records cannot be read at the target.
    pub missing: usize,
    pub first_conflict: Option<String>,
    /// The first reason why records would be decoded with another schema.
    pub misread: Option<String>,
    pub unsampled_topics: usize,
    /// The first subject whose settings differ.
    pub different_settings: Option<String>,
}

/// What the flow's `topics` find at the source.
#[derive(Clone, Debug, Default)]
pub struct SelectionFacts {
    /// At least one topic of applications is selected. Heartbeats and canaries do not count.
    pub has_topics: bool,
    /// Topics that are named in full and that the source does not list.
    pub missing_topics: Vec<String>,
    pub idle_patterns: Vec<IdlePattern>,
    /// Topics that producers have created under the names that they used before the move.
    pub stranded_topics: Vec<String>,
}

impl SelectionFacts {
    /// Why such a topic has no copy.
    pub const STRANDED: &str = "its producers have kept the name that the topic had before the move, and must write to the remote topic instead";
}

/// What the ACLs of both clusters mean for applications that move.
#[derive(Clone, Debug)]
pub struct AccessFacts {
    /// Why a promote cannot stop all producers at the source with ACLs; `None` if it can.
    pub still_open: Known<Option<String>>,
    /// Permissions for groups and transactional ids that the target lacks; `None` if the flow leaves ACLs to the user.
    pub missing_acls: Option<Known<Vec<MissingAcl>>>,
    /// The other rights of applications that the target lacks, which no move grants.
    pub rights_left_behind: Vec<Right>,
    /// Their rights on the cluster, on groups and on transactional ids that only the target gives them.
    pub rights_only_at_target: Vec<Right>,
    /// The ACLs of remote topics that the source has no counterpart for, whoever their principal is.
    pub topic_acls_only_at_target: Vec<TopicAcl>,
    /// The logins of applications at the source and at the target. The first lacks those that the flow has yet to sync.
    pub logins: Known<[BTreeSet<Login>; 2]>,
    /// The topics that have no ACL at the source, and whose copies a placeholder keeps closed.
    pub closed_copies: Vec<String>,
    /// The selected topics that an ACL of the source gives a producer, and that Strait may not describe there.
    pub hidden_topics: Vec<String>,
    /// The clusters that have an authorizer and do not let Strait change ACLs.
    pub cannot_alter_acls: Vec<String>,
}

/// One side of the flow.
#[derive(Clone, Debug)]
pub struct ClusterFacts {
    pub alias: String,
    pub outage: Option<Outage>,
    /// How far its controller's clock is ahead of this machine's.
    pub clock_ahead_seconds: Known<f64>,
    pub credentials: Vec<Credential>,
}

/// A cluster does not answer, or refuses the login.
#[derive(Clone, Debug)]
pub struct Outage {
    pub error: String,
    pub since_ms: i64,
    pub is_login_refused: bool,
}

/// A certificate or token.
#[derive(Clone, Debug)]
pub struct Credential {
    /// Such as `certificate CN=strait in client.pem`.
    pub name: String,
    /// Why it can't be used, else when it ends; never, where nothing says so.
    pub ends_at_ms: Known<Option<i64>>,
    /// Another program renews it often.
    pub is_renewed: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SourceTopic {
    pub name: String,
    pub remote_topic: String,
    pub partitions: usize,
    pub replicas: usize,
    /// Those that are compared; none if they are not known.
    pub configs: Vec<ConfigEntry>,
}

#[derive(Clone, Debug, Default)]
pub struct TargetTopics {
    pub has_controller: bool,
    pub topics: BTreeMap<String, TargetTopic>,
}

#[derive(Clone, Debug, Default)]
pub struct TargetTopic {
    pub partitions: Vec<TargetPartition>,
    /// `min.insync.replicas`.
    pub least_in_sync: Option<usize>,
    pub configs: Vec<ConfigEntry>,
}

#[derive(Clone, Copy, Debug)]
pub struct TargetPartition {
    pub partition: i32,
    pub has_leader: bool,
    pub replicas: usize,
    pub in_sync: usize,
}

/// How far the copy is.
#[derive(Clone, Debug, Default)]
pub struct CopyFacts {
    pub partitions: Vec<PartitionFacts>,
    /// `partitions` has all that the source had at this time, apart from those of other workers.
    pub topics_listed_at_ms: Option<i64>,
    /// The partitions with `offsets = "same"`.
    pub same_offsets: Vec<SameOffsetsFacts>,
    /// The transactions that flows have open in remote partitions.
    pub open_at_target: Vec<OpenTransaction>,
    /// Some of `partitions` belong to topics of applications, as opposed to heartbeats and canaries.
    pub has_application_topics: bool,
    /// The topics of heartbeats and canaries, whose records no application would miss.
    pub own_topics: Vec<String>,
    /// Other workers or an active instance may copy partitions that this instance does not know of.
    pub is_shared: bool,
    /// The most important error that the flow has now.
    pub error: Option<String>,
    /// Age of the oldest record that is not at the target.
    pub rpo_seconds: Option<f64>,
    pub copied_per_second: f64,
    pub bytes_per_record: Option<f64>,
    /// The flow's rate limit or a broker's quota holds it back.
    pub is_throttled: bool,
    /// What would have been lost when it was written down last: records and time. For a start without a source.
    pub last_loss: Option<(i64, i64)>,
    /// The source no longer lets Strait describe a topic that it has copied, so nobody knows what the target lacks of it.
    pub has_hidden_topics: bool,
}

#[derive(Clone, Debug)]
pub struct PartitionFacts {
    pub topic: String,
    pub partition: i32,
    pub state: StateName,
    /// Why it is in this state.
    pub detail: String,
    /// Next source offset to copy.
    pub position: Option<i64>,
    /// Where the source ends, without what an open transaction hides.
    pub source_end: Option<i64>,
    /// Offsets behind the first open transaction.
    pub hidden_records: i64,
    /// Since when an open transaction has held it back.
    pub blocked_since_ms: Option<i64>,
    pub measured_at_ms: Option<i64>,
    pub lag_seconds: Option<f64>,
}

#[derive(Clone, Debug, Default)]
pub struct OpenTransaction {
    pub remote_topic: String,
    pub partition: i32,
    pub first_offset: i64,
    pub since_ms: i64,
}

/// A partition that is to keep its offsets.
#[derive(Clone, Debug)]
pub struct SameOffsetsFacts {
    pub topic: String,
    pub partition: i32,
    /// `None` while the remote partition has not been read.
    pub alignment: Option<strait_replicator_core::copy::Alignment>,
}

#[derive(Clone, Debug, Default)]
pub struct GroupsFacts {
    pub groups: Vec<GroupFacts>,
    /// The source's topics that are named like changelogs of Kafka Streams, each with whether the flow selects it.
    pub changelogs: BTreeMap<String, bool>,
    /// Why they could not be synced the last time.
    pub error: Option<String>,
    /// Whether offsets are committed at the target at all.
    pub is_synced: bool,
    /// The last sync does not cover every partition that is being copied.
    pub awaits_sync: bool,
    /// 0 before the first time.
    pub synced_at_ms: i64,
    pub interval_ms: i64,
}

#[derive(Clone, Debug)]
pub struct GroupFacts {
    pub id: String,
    pub state: GroupState,
    /// Why it is in this state; may be empty.
    pub reason: String,
    /// In some partition, its offset cannot be translated and the target has none.
    pub lacks_offsets: bool,
    /// By its last two committed offsets; nothing where only one is known.
    pub read_per_second: Option<f64>,
}

/// What one of the flow's syncs has found: that of topic ACLs, quotas, users or topic configs.
#[derive(Clone, Debug)]
pub struct SyncedFacts {
    pub kind: Kind,
    /// Such as `ACLs`.
    pub name: &'static str,
    /// The key that turns it on.
    pub key: &'static str,
    /// The command that lists each.
    pub command: &'static str,
    pub state: SyncState,
    /// Of the source, which the target has.
    pub synced: usize,
    pub differing: Vec<Unsynced>,
}

/// Something that such a sync has not made equal.
#[derive(Clone, Debug)]
pub struct Unsynced {
    pub name_parts: Vec<String>,
    /// Such as `the quota producer_byte_rate of user shop`.
    pub what: String,
    pub active: Option<String>,
    pub standby: Option<String>,
    pub why: WhyUnsynced,
    pub reason: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WhyUnsynced {
    /// An ACL that lets producers write, which a standby must not have.
    AllowsWrites,
    LeftOut,
    Failed,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SyncState {
    /// Not compared yet.
    Waiting,
    Off,
    Compared,
    /// A cluster has no authorizer.
    NoAuthorizer,
    /// Why it could not be compared.
    Failed(String),
}

/// A folder for logs.
#[derive(Clone, Debug)]
pub struct Disk {
    pub broker: i32,
    pub folder: String,
    /// All bytes of its volume, and those that are left; nothing from brokers before Kafka 3.3.
    pub bytes: Option<(i64, i64)>,
    /// The broker can't use it.
    pub error: Option<String>,
}

/// The flow that copies back after a promote or failover.
#[derive(Clone, Debug)]
pub struct ReverseFlow {
    /// The flow is itself derived from this one, so clients need this one to return.
    pub is_original: bool,
    /// Strait derives it from the flow; otherwise the user has configured it.
    pub is_derived: bool,
    pub way_back: WayBack,
    /// The permissions that Strait needs for it and does not have, each with its cluster.
    pub lacks: Known<Vec<String>>,
}

impl GroupsFacts {
    /// Completes "offsets of groups".
    pub(crate) fn age(&self, now_ms: i64) -> String {
        match self.synced_at_ms {
            0 => "were not synced yet".to_owned(),
            at_ms => format!("were synced {} ago", between(at_ms, now_ms)),
        }
    }
}

impl SchemaFacts {
    /// Completes "the registries".
    pub(crate) fn age(&self, now_ms: i64) -> String {
        match self.compared_at_ms {
            None => "have not been compared yet".to_owned(),
            Some(at_ms) => format!("were compared {} ago", between(at_ms, now_ms)),
        }
    }
}

impl ClusterFacts {
    /// Whether it can be asked.
    pub fn answers(&self) -> bool {
        self.outage.is_none()
    }
}
