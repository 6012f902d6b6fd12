//! What pages are made of: plain values, filled by the daemon. Times are milliseconds since 1970; what is not known is None.

/// All flows of a daemon.
#[derive(Clone, Debug, Default)]
pub struct Overview<'a> {
    pub now_ms: i64,
    pub clusters: Vec<Cluster<'a>>,
    pub flows: Vec<Flow<'a>>,
    /// Of all flows, the newest last.
    pub events: Vec<Event>,
}

/// A cluster by its alias.
#[derive(Clone, Debug)]
pub struct Cluster<'a> {
    pub alias: &'a str,
    /// None before it was asked.
    pub is_reached: Option<bool>,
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
    pub bytes_per_second: f64,
    pub partition_count: usize,
    pub records_total: u64,
    pub errors: Vec<FlowError<'a>>,
    /// The oldest first.
    pub history: Vec<Point>,
    /// None before the first evaluation.
    pub readiness: Option<Readiness>,
    pub clients: Clients,
}

/// Where the clients of a flow work.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Clients {
    /// The cluster that accepts their writes, or `neither side` for a moment of an operation.
    pub at: Option<String>,
    pub since_ms: i64,
    /// What to do after a failover; empty otherwise.
    pub next_step: String,
    /// Topics whose clients work at the target while the others stay.
    pub moved_topics: Vec<String>,
    pub split_brain_at_ms: Option<i64>,
    /// The kind and state of the operation that has not ended.
    pub operation: Option<(&'static str, &'static str)>,
}

/// A flow with all that its pages show.
#[derive(Clone, Debug, Default)]
pub struct FlowDetails<'a> {
    pub now_ms: i64,
    pub flow: Flow<'a>,
    pub partitions: Vec<Partition<'a>>,
    pub not_copied: Vec<NotCopied<'a>>,
    pub topic_rates: Vec<TopicRate>,
    /// The last hour of the topic that is asked for, if it is kept.
    pub topic_history: Vec<Point>,
    /// Empty on pages that do not show them.
    pub groups: Vec<Group>,
    pub group_count: usize,
    /// Why groups could not be read or synced.
    pub groups_error: Option<&'a str>,
    /// The newest last.
    pub losses: Vec<Loss<'a>>,
    /// The newest last.
    pub events: Vec<Event>,
    /// None where the daemon does not tell them.
    pub settings: Option<Vec<Setting>>,
    /// Empty on pages that do not show it.
    pub failover: Failover,
}

/// Where clients work, and what operations and drills did.
#[derive(Clone, Debug, Default)]
pub struct Failover {
    /// The cluster that takes writes; none for a moment of an operation.
    pub producers_at: Option<String>,
    pub consumers_at: String,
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
    /// What would be lost.
    pub loss_records: Option<i64>,
    pub loss_seconds: Option<f64>,
    /// Until a planned failover has copied everything.
    pub drain_seconds: Option<f64>,
    /// The worst first.
    pub replay: Vec<Replay>,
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
#[derive(Clone, Debug)]
pub struct Group {
    pub id: String,
    pub state: &'static str,
    pub reason: String,
}

/// Source offsets that will never be copied; -1 where an end of the range is not known.
#[derive(Clone, Debug)]
pub struct Loss<'a> {
    pub topic: &'a str,
    pub partition: i32,
    pub reason: &'a str,
    pub first_offset: i64,
    pub last_offset: i64,
    pub at_ms: i64,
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
    /// Somebody called the REST interface.
    Call { caller: String, method: String, path: String, reason: Option<String>, status: u16 },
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
