//! What pages are made of: plain values, filled by the daemon. Times are milliseconds since 1970; what is not known is None.

use std::collections::BTreeMap;

use strait_health::Health;

/// Who looks at a page, and which daemon shows it.
pub struct Session {
    /// The name of the caller's token or certificate.
    pub name: String,
    pub role: &'static str,
    pub instance: String,
    pub version: &'static str,
    pub may_call: MayCall,
}

/// Whether the caller may call a method on a route, such as `/v1/flows/{flow}/pause`.
pub type MayCall = Box<dyn Fn(&str, &str) -> bool + Send + Sync>;

/// All flows of a daemon.
#[derive(Clone, Debug, Default)]
pub struct Overview<'a> {
    pub now_ms: i64,
    pub clusters: Vec<Cluster<'a>>,
    pub flows: Vec<Flow<'a>>,
    pub standing: Standing,
    /// Of all flows, the newest last.
    pub events: Vec<Event>,
}

/// A cluster by its alias.
#[derive(Clone, Debug, Default)]
pub struct Cluster<'a> {
    pub alias: &'a str,
    /// None before it was asked.
    pub is_reached: Option<bool>,
    /// Why it does not answer, and since when.
    pub error: Option<(&'a str, i64)>,
    pub bootstrap: &'a [String],
    pub id: Option<&'a str>,
    /// Each with its id, address and rack.
    pub brokers: Vec<String>,
}

/// A member of the `worker_group` at one target.
#[derive(Clone, Debug, Default)]
pub struct Worker {
    pub name: String,
    pub target: String,
    /// That of its HTTP server.
    pub address: String,
    pub state: String,
    pub partition_count: usize,
    pub shards: Vec<String>,
}

/// One flow and its last hour.
#[derive(Clone, Debug, Default)]
pub struct Flow<'a> {
    pub id: &'a str,
    pub source: &'a str,
    pub target: &'a str,
    pub state: &'a str,
    pub lag_records: Option<i64>,
    pub lag_seconds: Option<f64>,
    pub records_per_second: f64,
    pub partition_count: usize,
    /// Partitions that have stopped at a loss or at a refused record, if that is the flow's state.
    pub stopped_partitions: usize,
    pub errors: Vec<FlowError<'a>>,
    /// The oldest first.
    pub history: Vec<Point>,
}

impl Flow<'_> {
    /// Whether a move keeps it from copying. That is no pause, and nobody should resume it.
    pub fn is_held(&self) -> bool {
        ["failed_over", "inactive", "held"].contains(&self.state)
    }
}

/// The model of health, and what pages show beside it.
#[derive(Clone, Debug, Default)]
pub struct Standing {
    pub health: Health,
    /// The operations that have not ended, by their flows.
    pub progress: BTreeMap<String, Progress>,
    /// The bootstrap servers of each cluster.
    pub bootstrap: BTreeMap<String, String>,
    /// The newest operation of each pair, if it was aborted within the last hour.
    pub aborts: Vec<Abort>,
    /// By flow, the number of differences that applications would meet after a move.
    pub differences: BTreeMap<String, usize>,
}

/// An operation that has not done what it was asked for.
#[derive(Clone, Debug, Default)]
pub struct Abort {
    pub flow: String,
    pub kind: &'static str,
    /// The cluster to which it should have moved clients, or copied back.
    pub to: String,
    pub at_ms: i64,
    pub reason: String,
}

/// How far an operation is.
#[derive(Clone, Debug, Default)]
pub struct Progress {
    pub requested_by: String,
    pub started_at_ms: i64,
    /// The step that runs.
    pub step: Option<&'static str>,
    pub steps_done: usize,
    pub steps: usize,
}

/// A flow with all that its pages show.
#[derive(Clone, Debug, Default)]
pub struct FlowDetails<'a> {
    pub now_ms: i64,
    pub flow: Flow<'a>,
    /// The id of the flow in the other direction.
    pub opposite: Option<String>,
    pub standing: Standing,
    /// None before the first evaluation, and on pages that do not show it.
    pub readiness: Option<Readiness>,
    pub partitions: Vec<Partition<'a>>,
    pub not_copied: Vec<NotCopied<'a>>,
    pub topic_rates: Vec<TopicRate>,
    /// The last hour of the topic that is asked for, if it is kept.
    pub topic_history: Vec<Point>,
    /// Empty on pages that do not show them.
    pub groups: Vec<Group>,
    /// When they were last read; None if this daemon has not read them yet.
    pub groups_read_at_ms: Option<i64>,
    /// The flow is paused as a whole, so it does not read them.
    pub are_groups_old: bool,
    /// Why groups could not be read or synced.
    pub groups_error: Option<&'a str>,
    /// Another instance syncs groups, configs and ACLs, so what is known of them here is stale.
    pub is_synced_elsewhere: bool,
    pub configs: Vec<Config<'a>>,
    pub configs_compared_at_ms: Option<i64>,
    pub acls: Vec<Acl<'a>>,
    /// The state of the ACL sync as a whole, and its reason.
    pub acl_sync: (&'a str, &'a str),
    /// The newest first. None where they are not known, and on pages that do not show them.
    pub verifications: Option<Vec<Verification>>,
    /// The newest last.
    pub losses: Vec<Loss<'a>>,
    /// The newest last.
    pub events: Vec<Event>,
    /// None where the daemon does not tell them.
    pub settings: Option<Vec<Setting>>,
    /// Empty on pages that do not show it.
    pub failover: Failover,
    /// None if the pair has no gateway, and on pages that do not show it. The error says why its state is not known.
    pub gateway: Option<Result<Gateway, String>>,
}

/// The gateway of a pair of clusters.
#[derive(Clone, Debug, Default)]
pub struct Gateway {
    /// The cluster to which the instances are told to forward.
    pub cluster: String,
    pub phase: &'static str,
    pub instances: Vec<GatewayInstance>,
}

/// One process of a gateway, as it last described itself.
#[derive(Clone, Debug, Default)]
pub struct GatewayInstance {
    pub name: String,
    pub address: String,
    pub seen_at_ms: i64,
    /// The following fields may then be outdated.
    pub is_silent: bool,
    /// The cluster to which it forwards.
    pub cluster: Option<String>,
    /// The clusters that it can reach.
    pub reaches: Vec<String>,
    pub connections: usize,
    /// The connections of the client ids that have the most.
    pub clients: BTreeMap<String, usize>,
}

/// What operations and drills did.
#[derive(Clone, Debug, Default)]
pub struct Failover {
    /// The operation that has not ended.
    pub current: Option<Report>,
    pub can_abort: bool,
    /// The newest first.
    pub operations: Vec<Report>,
    pub drills: Vec<Report>,
}

/// An operation or a drill.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// The flow of the pair that has it.
    pub flow: String,
    pub id: String,
    /// Such as `promote` or `rehearse`.
    pub kind: String,
    pub state: &'static str,
    pub started_at_ms: i64,
    /// Titles and values; those that are empty are not shown.
    pub summary: Vec<(&'static str, String)>,
    pub steps: Vec<ReportStep>,
    pub not_covered: Vec<String>,
}

#[derive(Clone, Debug)]
pub struct ReportStep {
    pub name: String,
    pub state: &'static str,
    pub took_ms: Option<i64>,
    pub found: String,
}

/// Whether a flow can fail over now.
#[derive(Clone, Debug, Default)]
pub struct Readiness {
    pub is_ready: bool,
    pub evaluated_at_ms: i64,
    pub checks: Vec<Check>,
    /// Until a planned failover has copied everything.
    pub drain_seconds: Option<f64>,
    /// The worst first.
    pub replay: Vec<Replay>,
    /// The most urgent first.
    pub differences: Vec<ClusterDifference>,
    /// The number of differences that the list has no room for.
    pub unlisted_differences: usize,
}

/// One thing that the standby does not hold as the active cluster does.
#[derive(Clone, Debug, Default)]
pub struct ClusterDifference {
    pub name: String,
    pub state: &'static str,
    pub found: String,
    /// What to do; may be empty.
    pub fix: String,
    /// A person can accept it by its name.
    pub is_acceptable: bool,
}

#[derive(Clone, Debug)]
pub struct Check {
    pub name: String,
    /// `ok`, `warning` or `failure`.
    pub level: &'static str,
    pub found: String,
    /// What to do; may be empty.
    pub fix: String,
}

/// What a group would read again.
#[derive(Clone, Debug)]
pub struct Replay {
    pub group: String,
    pub records: Option<i64>,
    pub reason: String,
}

/// Measured at one time.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Point {
    pub at_ms: i64,
    pub lag_records: Option<f32>,
    pub lag_seconds: Option<f32>,
    pub records_per_second: Option<f32>,
    pub bytes_per_second: Option<f32>,
}

/// A problem that lasts.
#[derive(Clone, Debug)]
pub struct FlowError<'a> {
    pub error: &'a str,
    pub since_ms: i64,
    pub at_ms: i64,
}

#[derive(Clone, Debug, Default)]
pub struct Partition<'a> {
    pub topic: &'a str,
    pub partition: i32,
    pub remote_topic: &'a str,
    pub state: &'a str,
    /// Why it is in this state.
    pub detail: &'a str,
    /// The next source offset to copy.
    pub position: Option<i64>,
    pub source_end: Option<i64>,
    pub lag_records: Option<i64>,
    pub lag_seconds: Option<f64>,
}

/// A topic that is not copied although somebody may expect it.
#[derive(Clone, Debug)]
pub struct NotCopied<'a> {
    pub topic: &'a str,
    pub remote_topic: &'a str,
    pub state: &'a str,
    pub reason: &'a str,
}

/// Source offsets that a topic advances in a second.
#[derive(Clone, Debug)]
pub struct TopicRate {
    pub topic: String,
    pub records_per_second: f64,
}

/// A consumer group of the source.
#[derive(Clone, Debug, Default)]
pub struct Group {
    pub id: String,
    pub state: &'static str,
    pub reason: String,
    pub partition_count: usize,
    /// The offsets at the source that it has yet to read.
    pub lag_records: Option<i64>,
    /// Empty except on the group's own page.
    pub offsets: Vec<GroupOffset>,
}

/// A group's place in one partition.
#[derive(Clone, Debug, Default)]
pub struct GroupOffset {
    pub topic: String,
    pub partition: i32,
    pub source_offset: i64,
    /// The same place at the target.
    pub translated_offset: Option<i64>,
    /// What the group has committed at the target, as of the last sync.
    pub target_offset: Option<i64>,
    pub lag_records: Option<i64>,
    pub translation: &'static str,
    /// What the last sync did with it.
    pub sync: Option<&'static str>,
}

/// A topic config that differs between source and target.
#[derive(Clone, Debug, Default)]
pub struct Config<'a> {
    pub topic: &'a str,
    pub key: &'a str,
    pub source_value: Option<&'a str>,
    pub target_value: Option<&'a str>,
    pub state: &'a str,
    pub reason: &'a str,
}

/// An ACL of copied topics.
#[derive(Clone, Debug, Default)]
pub struct Acl<'a> {
    pub topic: &'a str,
    pub pattern: &'a str,
    pub principal: &'a str,
    pub host: &'a str,
    pub operation: &'a str,
    pub permission: &'a str,
    pub state: String,
    pub reason: &'a str,
}

/// A comparison of both sides.
#[derive(Clone, Debug, Default)]
pub struct Verification {
    /// The flow of the pair that has it.
    pub flow: String,
    pub id: String,
    /// `running`, `paused` or `failed`; once it is done, `passed`, `differs` or `incomplete`.
    pub state: &'static str,
    pub author: String,
    pub started_at_ms: i64,
    /// What is compared, in words.
    pub scope: String,
    pub partitions: usize,
    pub partitions_done: usize,
    pub records: u64,
    pub differences: u64,
    /// This and the following fields are filled only for the newest verification.
    pub fraction_done: f64,
    /// Why it does not continue, and what it could not compare.
    pub problems: Vec<String>,
    pub differing: Vec<Difference>,
}

/// Consecutive records that are not the same at both sides.
#[derive(Clone, Debug, Default)]
pub struct Difference {
    pub topic: String,
    pub partition: i32,
    pub kind: &'static str,
    pub records: u64,
    pub source_offset: i64,
    pub target_offset: i64,
}

/// Source offsets that will never be copied; -1 where an end of the range is not known.
#[derive(Clone, Debug, Default)]
pub struct Loss<'a> {
    pub topic: &'a str,
    pub partition: i32,
    pub reason: &'a str,
    pub first_offset: i64,
    pub last_offset: i64,
    pub at_ms: i64,
    /// It counts as a problem until somebody accepts it.
    pub is_open: bool,
    /// Who skipped these offsets, and why.
    pub skipped_by: Option<(String, String)>,
    /// The topic of the target in which a move has saved these records.
    pub saved_in: Option<String>,
    /// Whether unsent records are still in that topic, or else in the source's log. `None` if the cluster has not answered.
    pub is_still_there: Option<bool>,
}

/// What happened to a flow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    pub at_ms: i64,
    pub flow: String,
    pub kind: EventKind,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EventKind {
    /// The flow, or one of its topics, has another state.
    State { topic: Option<String>, from: &'static str, to: &'static str, reason: String },
    /// Somebody changed something by the REST API, such as these keys of a flow.
    Call { caller: String, method: String, path: String, reason: Option<String>, keys: Vec<String> },
    /// An operation towards this cluster has ended. The reason is that of an abort.
    Operation { kind: &'static str, caller: String, cluster: String, result: &'static str, reason: String },
}

/// A key of a flow's configuration.
#[derive(Clone, Debug)]
pub struct Setting {
    pub key: String,
    /// As JSON.
    pub value: String,
    /// `default`, `file`, `environment` or `rest`.
    pub origin: String,
    pub at_ms: Option<i64>,
    pub by: Option<String>,
    pub reason: Option<String>,
}

/// The form that creates or edits a flow.
#[derive(Clone, Debug, Default)]
pub struct FlowForm {
    /// None for a new flow.
    pub flow: Option<String>,
    /// The ETag of the settings that the form shows.
    pub tag: Option<String>,
    pub keys: Vec<FormKey>,
}

/// A key of a flow's configuration, as a field.
#[derive(Clone, Debug, Default)]
pub struct FormKey {
    pub name: &'static str,
    pub section: &'static str,
    pub documentation: &'static str,
    /// Empty if the field itself shows what is allowed.
    pub allowed: String,
    pub input: Input,
    /// As the field shows it.
    pub value: String,
    pub is_required: bool,
    /// A change takes effect without a restart of the flow.
    pub is_live: bool,
    pub is_default: bool,
    /// The value comes from a change by REST.
    pub is_overridden: bool,
}

/// How a value is entered.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Input {
    #[default]
    Text,
    Number,
    Boolean,
    Choice(Vec<String>),
    /// A list of strings, one on each line.
    Lines,
    Json,
}
