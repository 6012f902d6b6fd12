//! What operators, applications and faults do. A step that is impossible when its turn comes has no effect, so any subset of
//! a history's steps is a history too.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use strum::{Display, EnumString, VariantArray};

use super::GatewayStep;
use super::setup::{Delivery, Naming, Pair, Site, Topic, User};

/// Meant for the topic `payments`.
pub(crate) const MISTYPED_PATTERN: &str = "payment*";

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Step {
    Operator(Command),
    Application(Action),
    Fault(Fault),
    /// Has an effect only in a history with gateways.
    Gateway(GatewayStep),
    Wait {
        seconds: u64,
    },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Command {
    Move(Move),
    Abort(Pair),
    Approve(Pair),
    /// A drill that moves no clients. With `isolates`, it pauses the flow for 20 s.
    Rehearse {
        flow: Pair,
        isolates: bool,
    },
    Pause {
        flow: Pair,
        seconds: Option<u64>,
    },
    Resume(Pair),
    Restart(Pair),
    Limit {
        flow: Pair,
        bytes_per_second: u64,
    },
    Delete(Pair),
    Create(Pair),
    Topic {
        flow: Pair,
        topic: Topic,
        command: TopicCommand,
    },
    Edit {
        flow: Pair,
        edit: Edit,
        in_file: bool,
    },
    SyncGroups {
        flow: Pair,
        only: Option<Group>,
    },
    /// Has an effect only on a single flow whose clients have never moved.
    Convert(Pair),
    SetLogLevel,
    /// Starts a verification, and pauses and resumes it.
    Verify(Pair),
    ResetOverrides(Pair),
    Drain {
        daemon: usize,
        undo: bool,
    },
    /// Runs the commands that the status names as next steps, and the manual's remedies for stopped partitions.
    FollowStatus,
    /// Runs the commands that `strait config plan` advises.
    FollowPlan,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Display, EnumString, VariantArray)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Operation {
    Promote,
    Failover,
    Reverse,
    Failback,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Display, VariantArray)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Unsent {
    Drop,
    Export,
    Replay,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Move {
    pub(crate) operation: Operation,
    pub(crate) flow: Pair,
    pub(crate) only: Option<Topic>,
    pub(crate) unsent: Option<Unsent>,
    pub(crate) force: bool,
    pub(crate) is_drill: bool,
    /// The operator runs `strait move` to the same cluster, and leaves the choice of the operation to Strait.
    #[serde(default)]
    pub(crate) names_cluster: bool,
    /// Whether the next step begins only when the operation has ended.
    pub(crate) waits: bool,
}

impl Move {
    pub(crate) fn destination(self) -> Site {
        if self.operation == Operation::Failback { self.flow.source } else { self.flow.target }
    }

    /// The operator of a failover that is neither a drill nor chosen by Strait runs the reverse by hand, or continues without one.
    pub(crate) fn declines_reverse(self) -> bool {
        self.operation == Operation::Failover && !self.is_drill && !self.names_cluster
    }

    pub(crate) fn plain(operation: Operation, flow: Pair) -> Self {
        Self {
            operation,
            flow,
            only: None,
            unsent: None,
            force: false,
            is_drill: false,
            names_cluster: false,
            waits: true,
        }
    }
}

#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Display, VariantArray,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum TopicCommand {
    Pause,
    Resume,
    Remove,
    Add,
    Limit,
    Recopy,
    Prune,
    Skip,
    ResetToEarliest,
    ResetToLatest,
    /// It needs a topic whose logs have parted, so only a runbook draws it.
    Restore,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Edit {
    Rename(Naming),
    KeepOffsets,
    Deliver(Delivery),
    Shards(u8),
    /// Selects the topics by a list in which one entry is a glob, which matches nothing as a regular expression.
    MistypePattern,
}

/// Each kind of group has one id.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Display, VariantArray,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Group {
    /// Uses the classic protocol.
    Billing,
    /// Uses the consumer protocol, and reads with `read_uncommitted`.
    Search,
    /// Commits offsets without joining.
    Archive,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Action {
    Write(Write),
    Read {
        group: Group,
        topic: Topic,
        count: usize,
        stays_seconds: u64,
    },
    AddPartition(Topic),
    DeleteTopic(Topic),
    Configure(Topic, TopicConfig),
    DeleteGroup(Group),
    Grant(User, Topic),
    Revoke(User, Topic),
    /// Registers a schema at east that no record uses.
    DraftSchema,
    /// Deletes that schema there for good.
    PurgeSchema,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum TopicConfig {
    /// Refuses records whose timestamp is more than an hour old.
    TimestampLimit,
    /// Sets a config that changes nothing else.
    IndexInterval,
    /// Keeps records for a year.
    LongRetention,
    /// Keeps records for a day.
    ShortRetention,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Write {
    pub(crate) topic: Topic,
    pub(crate) count: usize,
    pub(crate) records: Records,
    /// The next steps run while the records are written, or while their transaction is open.
    pub(crate) over_seconds: u64,
    /// Another cluster than the active one: the peer of a two-way flow, or one that clients should have left.
    pub(crate) at: Option<Site>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Records {
    Plain,
    /// With timestamps from two days ago.
    Old,
    Committed,
    Aborted,
    /// The last one is larger than any cluster but east accepts.
    Oversized,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Process {
    Broker(Site),
    Daemon(usize),
    Gateway(usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Signal {
    Terminate,
    Kill,
    Freeze,
}

/// What a broker finds when it starts again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Disk {
    Whole,
    /// After a power loss, without some of the bytes that were not flushed.
    Shorter,
    /// As it was at the last `Fault::Snapshot`, or at the first start.
    Snapshot,
    Without(Topic),
    /// As it was at the first start, with the same cluster id.
    Empty,
    /// Empty, and with a new cluster id.
    Rebuilt,
}

/// An error with which a broker answers the daemons.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Refusal {
    pub(crate) api_key: i16,
    pub(crate) error_code: i16,
    /// Whether the broker carries the request out before it returns the error.
    pub(crate) takes_effect: bool,
    /// Limits the error to partition 0 of this topic, or to this topic if a permission is missing.
    pub(crate) topic: Option<Topic>,
    /// `None` refuses one request.
    pub(crate) seconds: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Fault {
    Stop(Process, Signal),
    /// Starts or thaws a process. The disk matters only to a broker that starts.
    Start(Process, Disk),
    Snapshot(Site),
    /// Holds all bytes between the cluster and one daemon, or all of them.
    Cut {
        site: Site,
        daemon: Option<usize>,
    },
    Slow {
        site: Site,
        round_trip_ms: u64,
    },
    /// Holds the bytes of the connections that are open now, while new connections work.
    Stall {
        site: Site,
        seconds: u64,
    },
    Mend(Site),
    /// Holds the next request with records of applications, and whatever follows it on its connection. It arrives even if its daemon has died.
    Delay {
        site: Site,
        seconds: u64,
    },
    /// Has an effect only in clusters of three brokers.
    Elect(Site, Election),
    Refuse(Site, Refusal),
    /// Deletes all records of a topic, as a short retention does.
    Expire(Site, Topic),
    /// Deletes the older half of a topic's records, as `kafka-delete-records.sh` does.
    DeleteRecords(Site, Topic),
    /// Has an effect only if this flow alone feeds its target, and clients have never moved.
    AtStandby(Pair, Meddling),
    PassDays(u32),
}

/// Why leaders change. The brokers have the numbers 0 to 2.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Election {
    /// Each partition passes to the next broker that is running.
    Rotation,
    /// This broker fails, and the one that had failed before returns.
    Failure(usize),
}

/// What somebody other than Strait does at the target of a flow.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Meddling {
    /// A super user writes to a remote topic, so no ACL stops it.
    Write {
        topic: Topic,
        count: usize,
        records: Records,
    },
    Configure(Topic, TopicConfig),
    DeleteGroup(Group),
    /// While no daemon runs, another replicator begins or continues the copy. It may lose two records in the middle.
    Copy {
        topic: Topic,
        has_hole: bool,
    },
}

impl Step {
    /// Whether real processes can be made to go through it.
    pub(crate) fn can_be_real(&self) -> bool {
        !matches!(self, Self::Fault(Fault::PassDays(_) | Fault::Start(_, Disk::Shorter)))
    }
}

impl Edit {
    pub(crate) fn key_and_value(self) -> (&'static str, Value) {
        match self {
            Self::Rename(naming) => ("rename", json!(naming)),
            Self::KeepOffsets => ("offsets", json!("same")),
            Self::Deliver(delivery) => ("delivery", json!(delivery)),
            Self::Shards(count) => ("shards", json!(count)),
            Self::MistypePattern => ("topics", json!([".*", MISTYPED_PATTERN])),
        }
    }
}

impl TopicConfig {
    pub(crate) fn key_and_value(self) -> (&'static str, &'static str) {
        match self {
            Self::TimestampLimit => ("message.timestamp.before.max.ms", "3600000"),
            Self::IndexInterval => ("index.interval.bytes", "8192"),
            Self::LongRetention => ("retention.ms", "31536000000"),
            Self::ShortRetention => ("retention.ms", "86400000"),
        }
    }
}
