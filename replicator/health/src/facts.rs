//! What a daemon knows about its clusters and flows. It asks no cluster for any of this.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::operation::RunningOperation;

#[derive(Clone, Debug, Default)]
pub struct Facts {
    pub now_ms: i64,
    /// The clusters that do not answer or refuse the login, with their errors.
    pub outages: BTreeMap<String, String>,
    /// Those of them that answer, and refuse the login.
    pub refused_logins: BTreeSet<String>,
    pub flows: Vec<FlowFacts>,
}

#[derive(Clone, Debug, Default)]
pub struct FlowFacts {
    pub id: String,
    pub source: String,
    pub target: String,
    /// It runs only while the clients of the opposite flow are away.
    pub is_way_back: bool,
    /// Its state in REST.
    pub state: String,
    pub paused_until_ms: Option<i64>,
    /// The planned end of a drill that has paused it.
    pub drill_until_ms: Option<i64>,
    /// The rate limit that is in force now, in bytes per second.
    pub rate_limit_bytes: Option<u64>,
    /// What it has copied in the last seconds.
    pub bytes_per_second: f64,
    pub records_per_second: f64,
    /// It is a way back that a move has started, so only a user can have paused it.
    pub is_started_way_back: bool,
    /// Other daemons run shards that these facts do not cover.
    pub runs_elsewhere: bool,
    /// This worker runs none of its shards, and knows them from the reports of other workers.
    pub has_only_reports: bool,
    pub rpo_target_seconds: f64,
    /// The applications' topics that it copies, by their names at the source.
    pub topics: BTreeMap<String, TopicFacts>,
    /// The age of its oldest uncopied record. An earlier process may have stored this, so it can be known without any topics.
    pub rpo_seconds: Option<f64>,
    /// The most important error that is not about a single partition or an outage.
    pub error: Option<String>,
    /// Selected topics that have no remote topic, each with its state and the reason.
    pub uncopied_topics: Vec<(String, String, String)>,
    /// The topics that its source no longer has, whose copies remain, and of which nobody has accepted that.
    pub deleted_topics: Vec<String>,
    /// The patterns that match no topic.
    pub idle_patterns: Vec<Finding>,
    /// The checks of readiness that fail. `None` until they have run since the last move.
    pub failed_checks: Option<Vec<Finding>>,
    /// The differences between its clusters that let a move pass, but that nobody has removed or accepted. Each has its name as the subject.
    pub undecided_differences: Vec<Finding>,
    /// The first thing that Strait has yet to compare between its clusters.
    pub pending_comparison: Option<String>,
    /// The errors by what is synced, such as `groups` or `acls`.
    pub failed_syncs: BTreeMap<String, String>,
    /// The warning and the error of a background task that keeps failing.
    pub failing_task: Option<String>,
    /// The entries of its ledger that nobody has accepted, by reason: their number, and the topic of the first.
    pub open_losses: BTreeMap<String, (usize, String)>,
    /// The same for the differences that the audit has found.
    pub open_differences: BTreeMap<String, (usize, String)>,
    /// Those of the topics that differ or have stopped for which a recopy would be allowed now.
    pub recopyable_topics: Vec<String>,
    pub audit: AuditBacklog,
    pub clients: Clients,
    /// `None` if the pair has no gateway.
    pub gateway: Option<GatewayFacts>,
    /// The unfinished operation of either flow of its pair.
    pub operation: Option<RunningOperation>,
}

/// What the instances of a pair's gateway have said.
#[derive(Clone, Debug, Default)]
pub struct GatewayFacts {
    /// The cluster to which they are told to forward.
    pub cluster: String,
    /// The flow from that cluster to the other one.
    pub outgoing_flow: String,
    /// When any of them last forwarded writes.
    pub served_at_ms: i64,
    /// Why one that is still reporting forwards none.
    pub holds_because: Option<String>,
    /// The logins that have been refused ever since the last switch, each with the reason.
    pub lockouts: Vec<String>,
    /// The clients that the instances keep turning away, each with the reason.
    pub lasting_refusals: Vec<String>,
    /// The other clients that they have turned away lately.
    pub past_refusals: Vec<String>,
}

/// The partitions of which the audit cannot say yet whether their copies are whole.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct AuditBacklog {
    /// It has not looked at them.
    pub unseen: usize,
    /// It is comparing records that Strait has not copied itself.
    pub comparing: usize,
}

impl AuditBacklog {
    pub(crate) fn partitions(self) -> usize {
        self.unseen + self.comparing
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct TopicFacts {
    pub remote_topic: String,
    /// Up to the last known end of each partition. `None` if a position or an end is not known.
    pub uncopied_records: Option<i64>,
    pub rpo_seconds: Option<f64>,
    /// The partitions that are neither running nor about to, each with its state and the reason.
    pub troubled_partitions: Vec<(i32, String, String)>,
    /// Those of them that continue if somebody accepts their loss, each with its state.
    #[serde(default)]
    pub acceptable_stops: Vec<(i32, String)>,
    /// It has `offsets = "same"`.
    #[serde(default)]
    pub keeps_offsets: bool,
    /// Its remote topic was empty when the flow began to copy it, and has not caught up yet.
    #[serde(default)]
    pub is_first_copy: bool,
    /// Another flow from the same source, along which the clients of this topic have left.
    #[serde(skip)]
    pub left_by: Option<String>,
}

/// Something that a check has found.
#[derive(Clone, Debug)]
pub struct Finding {
    pub subject: String,
    pub found: String,
    pub fix: String,
}

impl Finding {
    pub fn new(subject: impl Into<String>, found: impl Into<String>, fix: impl Into<String>) -> Self {
        Self { subject: subject.into(), found: found.into(), fix: fix.into() }
    }
}

/// What the record of the flow's pair says.
#[derive(Clone, Debug, Default)]
pub struct Clients {
    /// Why nothing else here is known.
    pub unknown_because: Option<String>,
    /// `None` while neither cluster accepts writes.
    pub producers_at: Option<String>,
    pub consumers_at: String,
    /// The topics whose clients work at the other cluster, by their names at the flow's source.
    pub single_topics: BTreeSet<String>,
    pub moved_at_ms: Option<i64>,
    /// Topics have moved to the flow's target, and the opposite flow does not copy them all back.
    pub lacks_copy: bool,
    /// Strait begins that copy itself when the source answers.
    pub copies_back_automatically: bool,
    /// Why the last attempt at that was aborted.
    pub failed_reverse: Option<String>,
    /// When an application last wrote at the flow's source, although its clients had left.
    pub split_brain_at_ms: Option<i64>,
    /// The records that only the flow's source has, because a failover has left them unsent.
    pub unsent_records: Option<u64>,
}

impl Facts {
    pub(crate) fn flow(&self, source: &str, target: &str) -> Option<&FlowFacts> {
        self.flows.iter().find(|flow| flow.source == source && flow.target == target)
    }

    pub(crate) fn is_down(&self, cluster: &str) -> bool {
        self.outages.contains_key(cluster)
    }
}

impl FlowFacts {
    /// Begins a sentence. Nobody has configured a way back, so people do not know it by its id.
    pub(crate) fn title(&self) -> String {
        if self.is_way_back {
            format!("The copy from {} to {}", self.source, self.target)
        } else {
            self.id.clone()
        }
    }

    pub(crate) fn is_paused(&self) -> bool {
        self.state == "paused"
    }

    /// This daemon then sees only stored positions, which do not tell how far behind the copy is.
    pub(crate) fn is_copied_by_another(&self) -> bool {
        ["standby", "fenced"].contains(&self.state.as_str())
    }

    /// Whether the daemons that copy it may reach a source that this one cannot.
    pub(crate) fn may_be_reached_by_another(&self) -> bool {
        self.is_copied_by_another() || self.has_only_reports && self.state != "unreachable"
    }

    pub(crate) fn other_cluster(&self, cluster: &str) -> &str {
        if cluster == self.source { &self.target } else { &self.source }
    }
}
