//! What the checker can find, and the circumstances by which known failures are told from new ones.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use strum::{Display, EnumString};

#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Display, EnumString, ValueEnum,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
#[value(rename_all = "snake_case")]
pub(crate) enum Symptom {
    /// Strait says `protected`, although a log has been wrong for half a minute of calm.
    WronglyProtected,
    /// A planned move has passed, although a log at its destination is wrong.
    WronglyPassed,
    /// A cluster lacks a record that another one has, and nobody has accepted a true report of that.
    MissingRecord,
    /// A copy has a record that its source has lost, or had before it was recreated, likewise.
    SurplusRecord,
    /// A key has a value at one cluster that a failover has left unsent, and another value at the other cluster.
    UnsentValueKept,
    /// A remote topic has records of another producer, likewise.
    StrayRecord,
    /// Retention removed a record before it was copied, likewise.
    UnnamedLoss,
    /// A ledger names records as lost that were written at the flow's own target, and that Strait had long since copied from there.
    FalseLoss,
    DoubledRecord,
    ReorderedRecord,
    AbortedRecordCopied,
    /// A topic has a record that no application wrote.
    ForeignRecord,
    /// In a compacted topic, a key ends with an older value than the log has had.
    OldValueWins,
    CodecChanged,
    /// A record has an id that its cluster's registry lacks, or that means another schema there.
    WrongSchema,
    /// A schema that was deleted permanently has been copied back.
    SchemaRevived,
    /// The registry of the active cluster refuses a new schema.
    RegistryClosed,
    /// A topic exists again where it was deleted, or clients were moved to its copy without a word.
    DeletedTopicReturned,
    /// A copy was removed from the target, although nobody had deleted its record.
    CopyDeleted,
    /// A recopy or a restore has deleted a record that is now neither at the source nor saved.
    RepairDestroyedRecord,
    /// A restore has given a record another offset than it had, although that was free, or without saying so.
    RestoreChangedOffset,
    /// A conversion has left a copy under an earlier name, or its ACLs.
    EarlierCopyRemains,
    /// A retirement is allowed or refused wrongly, leaves something of its pair, harms applications, or its new standby protects nothing.
    WrongRetirement,
    /// A flow follows deletions, and the target keeps a deleted record without a word.
    DeletionNotFollowed,
    /// Clients were moved to a cluster that has records which they had deleted.
    ErasedRecordReturned,
    EndlessRepeats,
    /// With equal offsets, the clusters disagree about an offset, and the status does not say so.
    UnreportedShift,
    /// With equal offsets, the new side assigned an offset that the old side had already assigned.
    OffsetReused,
    GroupSkipped,
    GroupLostOffset,
    /// After a planned move, a group has an offset that it had not had at the side that it left.
    DeletedOffsetReturned,
    /// Consumers were sent to a cluster before their offsets had arrived there.
    GroupSentEarly,
    PermissionsChanged,
    /// A copy has no ACL at a cluster that is open by default, although its original is closed.
    CopyIsOpen,
    /// ACLs let an application write to a topic at two clusters, and no alert fires.
    TwoSidesOpen,
    /// An operation opened a cluster while clients were at a third one.
    TwoSidesActive,
    /// A hook was told that writes are closed, and never that they are open again.
    HookLeftClosed,
    /// A retention that an application has raised is shorter again.
    RetentionShortened,
    /// A remote topic has another value for a config that its source topic sets.
    ConfigNotCopied,
    /// A remote topic has another retention than its source topic, and the list of differences does not say so.
    DifferenceUnlisted,
    /// An operation that needs an approval has begun without one, or with that of the person who asked for it.
    ApprovalBypassed,
    StrayWriteUnnoticed,
    WrongUnsentCount,
    WrongRereadCount,
    /// A report says that a partition is copied up to an offset, or ends at one, and its log says otherwise.
    WrongPartitionAccount,
    /// A report says `passed`, and lists something that was not moved.
    PassedWithGaps,
    /// A planned operation between healthy clusters was refused or did not pass.
    HealthyMoveFailed,
    EndlessOperation,
    AdviceUndoesMove,
    /// One partition's trouble kept the records of another topic from being copied, or its clients from failing over.
    HeldUp,
    /// A partition stopped, although nothing had happened to its records.
    NeedlessStop,
    /// A flow or partition is still not running after the next steps were followed.
    Stuck,
    /// New records are not copied, and nothing needs attention.
    UnprotectedInSilence,
    IdlePatternUnnoticed,
    /// Everything is copied, and the status needs attention or readiness fails.
    FalseAlarm,
    /// The model of health leaves topics out, names the wrong active cluster, or does not call a healthy copy protected.
    WrongHealth,
    /// A flow runs at another site than its target's, although a worker is there.
    WrongSite,
    VerificationMissed,
    VerificationFalseAlarm,
    /// A verification between healthy clusters did not come to its end.
    VerificationUnfinished,
    /// The active cluster lacks a record that a gateway has acknowledged, and that is not in the tail of a failover.
    AcknowledgedRecordLost,
    /// A gateway acknowledged a write that reached the old cluster after a switch. Only split sites excuse that, in a failover.
    OldClusterAcknowledged,
    /// A partition has the records of a gateway's producer in another order than they were sent in.
    ProducerReordered,
    /// A partition has a record of a gateway's producer twice, and no fault has kept the first response from it across a switch.
    ProducerDoubled,
    /// The same after such a fault.
    ResentBatchDoubled,
    /// The cluster to which a batch was sent again has it once. The old cluster has its copy beside the original, which was never copied.
    UnsentOriginalStayed,
    /// A gateway's consumer never got a record that the active cluster has.
    ConsumerSkipped,
    PartialTransaction,
    AbortedRecordVisible,
    /// Without a fault, a gateway's client got an error, had to abort a transaction, rebalanced, or read a record twice.
    ClientsDisturbed,
    /// A transactional producer got a fatal error, although no other has its id and its transaction had not timed out.
    ProducerFenced,
    /// Without a fault, or after all have ended, a client cannot write or read through the gateway.
    GatewayNotServing,
    /// After all faults have ended, an instance does not name the cluster that the daemons name.
    WrongActiveCluster,
    /// A topic that a gateway's clients use was moved without the others.
    ClientsSplit,
    RequestStorm,
    /// A process panicked, exited unexpectedly, or computed without end.
    Crash,
    /// The history could not be played to its end, which is a fault of the broker or of this crate.
    Unplayable,
}

impl Symptom {
    /// Whether anything that the checker would find afterwards is a mere consequence.
    pub(crate) fn ends_history(self) -> bool {
        use Symptom::*;
        matches!(
            self,
            EndlessRepeats
                | RequestStorm
                | TwoSidesActive
                | AdviceUndoesMove
                | GatewayNotServing
                | ClientsSplit
                | Crash
                | Unplayable
        )
    }
}

/// Something unusual that a history has, or that happened in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Display, EnumString)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Circumstance {
    /// Any operation that moves clients.
    Move,
    Failover,
    /// A cluster returned without some of its data.
    Damage,
    /// Strait has listed a loss or a difference.
    Loss,
    Days,
    Expiry,
    Refusal,
    Oversized,
    TimestampLimit,
    DeletedTopic,
    AddedPartition,
    /// A flow's settings were changed or reset, or the flow was deleted.
    Edit,
    /// A topic was copied again, pruned or reset.
    Recopy,
    StrayWrite,
    /// Another replicator has written copies.
    OtherTool,
    /// A request has been held for more than 30 s.
    LateRequest,
    /// Leaders have changed in a cluster of three brokers.
    Election,
    SameOffsets,
    Latest,
    TwoWay,
    /// More than two clusters.
    Graph,
    SeveralDaemons,
    MissingCalls,
    OpenByDefault,
    Gateways,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Failure {
    pub(crate) symptom: Symptom,
    pub(crate) detail: String,
}

impl Failure {
    pub(crate) fn new(symptom: Symptom, detail: impl Into<String>) -> Self {
        Self { symptom, detail: detail.into() }
    }
}
