//! The names under which journals and reports show what was done.

use serde::{Deserialize, Serialize};
use strum::{IntoStaticStr, VariantArray};
use utoipa::ToSchema;

/// An end of a flow.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, IntoStaticStr, ToSchema,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
#[schema(as = SideOfFlow)]
pub enum Side {
    Source,
    Target,
}

impl Side {
    /// The name in REST and CLI.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    pub fn other(self) -> Self {
        match self {
            Self::Source => Self::Target,
            Self::Target => Self::Source,
        }
    }

    /// The flow that copies from this side.
    pub fn outgoing(self) -> Direction {
        match self {
            Self::Source => Direction::Forward,
            Self::Target => Direction::Back,
        }
    }
}

/// Which flow a step is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Direction {
    /// From source to target.
    Forward,
    /// The reverse flow.
    Back,
}

impl Direction {
    pub fn opposite(self) -> Self {
        match self {
            Self::Forward => Self::Back,
            Self::Back => Self::Forward,
        }
    }
}

/// A step of an operation.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    IntoStaticStr,
    VariantArray,
    ToSchema,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Step {
    /// Readiness is evaluated; what would be lost and read again is written down.
    Check,
    /// Applications may no longer write to the source's topics. A source that does not answer is closed once it does.
    CloseSource,
    /// Applications may no longer write to the target's topics.
    CloseTarget,
    /// Waits until the source takes no records.
    AwaitQuietSource,
    /// Waits until the target takes no records but ours.
    AwaitQuietTarget,
    /// Waits until the reverse flow is nearly level, while clients still work at the target.
    CatchUpBack,
    /// Waits until everything of the source is at the target.
    Drain,
    /// Waits until everything of the target is at the source.
    DrainBack,
    /// Applications may write to the target's topics.
    OpenTarget,
    /// Applications may write to the source's topics.
    OpenSource,
    /// The newest offsets that are known of each group are committed at the target, whether or not the source answers.
    CommitGroups,
    /// Each group's last offsets at the source are committed at the target.
    SyncGroups,
    /// Each group's last offsets at the target are committed at the source.
    SyncGroupsBack,
    /// Waits until no group has members at the source: what comes back there would be read twice.
    AwaitGroups,
    /// The same at the target.
    AwaitGroupsBack,
    /// Compares how many records both sides hold.
    Compare,
    /// The same for the reverse flow.
    CompareBack,
    /// Only the operations of earlier releases have it.
    CompareRecords,
    /// The flow stops, and nobody writes for it any longer.
    PauseFlow,
    /// The flow copies.
    RunFlow,
    /// The reverse flow stops, if there is one.
    PauseReverse,
    /// The reverse flow copies; it is created if there is none.
    RunReverse,
    /// Counts what the source took and the target never got, and sets that aside.
    CountUnsent,
    /// Produces these records again, if the options ask for that.
    SettleUnsent,
    /// Brokers of Strait on the side that is left tell clients to bootstrap again.
    SendClientsAway,
    /// Of a drill: canary records are copied to the side that clients move to.
    CopyCanary,
    /// Of a drill: a canary record is written, read and committed there.
    WriteCanary,
    /// Of a drill: waits until groups that had members have members there.
    AwaitClients,
    /// Waits until each instance of the gateway has answered or lost its lease.
    PrepareGateways,
    /// Ahead of the gateway's pause, the destination gets its ACLs and the schemas, and the other Schema Registry is closed.
    PrepareSides,
    /// Ahead of the pause, the gateway's group members and transactional producers get their seats at the destination.
    SeatClients,
    /// The gateway lets open transactions end, and then holds all writes.
    HoldGateways,
    /// Gives the gateway's transactional producers and groups their places at the other side.
    CarryClients,
    /// The gateway forwards to the other side.
    SwitchGateways,
    /// The gateway forwards writes again, to the same side as before.
    ReleaseGateways,
    /// After the pause, the Schema Registry of the active side accepts new schemas.
    OpenRegistry,
    /// After the pause, the standby gets the ACLs with which it stays closed.
    FinishClosing,
}

impl Step {
    /// The name in REST, CLI and reports.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Which side applications may write to after it, and whether they may.
    pub fn opens(self) -> Option<(Side, bool)> {
        match self {
            Self::OpenSource => Some((Side::Source, true)),
            Self::OpenTarget => Some((Side::Target, true)),
            Self::CloseSource => Some((Side::Source, false)),
            Self::CloseTarget => Some((Side::Target, false)),
            _ => None,
        }
    }

    /// The side at which groups can read after it.
    pub fn moves_groups_to(self) -> Option<Side> {
        match self {
            Self::SyncGroups | Self::CommitGroups => Some(Side::Target),
            Self::SyncGroupsBack => Some(Side::Source),
            _ => None,
        }
    }

    /// From here on clients may have moved, so the operation can no longer be aborted.
    pub fn is_final(self) -> bool {
        matches!(self, Self::OpenSource | Self::OpenTarget)
    }
}
