//! Kinds of drills, and what they measure.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use strum::{IntoStaticStr, VariantArray};
use utoipa::ToSchema;

use crate::operation::{Operation, OperationKind};
use crate::placement::Wanted;
use crate::topic_set::TopicSet;

/// What a drill does.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr, VariantArray, ToSchema,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum DrillMode {
    /// Checks and canary records. No client notices it.
    #[default]
    Rehearse,
    /// The same; then the flow is paused for a while, and catches up.
    Isolate,
    /// Clients move to the target, by a promote.
    Switchover,
    /// Clients move to the target as if the source were gone.
    Failover,
    /// Clients move back to the source.
    Failback,
}

impl DrillMode {
    /// The name in REST, CLI and metrics.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// The operation by which it moves clients.
    pub fn operation(self) -> Option<OperationKind> {
        match self {
            Self::Rehearse | Self::Isolate => None,
            Self::Switchover => Some(OperationKind::Promote),
            Self::Failover => Some(OperationKind::Failover),
            Self::Failback => Some(OperationKind::Failback),
        }
    }

    /// None for an operation that is not a drill.
    pub fn of(operation: &Operation) -> Option<Self> {
        let mut modes = Self::VARIANTS.iter().copied();
        modes.find(|mode| operation.is_drill && mode.operation() == Some(operation.kind))
    }
}

/// A time that drills measure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Measurement {
    Canary,
    Rpo,
    Detection,
    CatchUp,
    WritesOpen,
    FirstRecord,
    GroupsMoved,
}

/// Milliseconds of what was measured.
pub type Measurements = BTreeMap<Measurement, i64>;

impl Measurement {
    /// The name in REST and metrics.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// What it is, for a person.
    pub fn title(self) -> &'static str {
        match self {
            Self::Canary => "Slowest canary record through the flow",
            Self::Rpo => "RPO at the end of the isolation",
            Self::Detection => "Until readiness showed that the RPO target was missed",
            Self::CatchUp => "Until the flow had caught up",
            Self::WritesOpen => "From closing one side until the other was open for writes",
            Self::FirstRecord => "From closing one side until a record was written and read on the other",
            Self::GroupsMoved => "From closing one side until all groups had members on the other (RTO)",
        }
    }
}

/// Whether a flow that a drill has paused is resumed. A real failover may have come in between.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AfterIsolation {
    Resume,
    /// An operation runs: its end decides.
    Wait,
    /// The clients of all topics work at the target now.
    StayPaused,
}

impl AfterIsolation {
    /// `is_moving` says that the flow's pair has an operation that has not ended.
    pub fn of(wanted: &Wanted, is_moving: bool) -> Self {
        match (wanted.at_target == TopicSet::ALL, is_moving) {
            (true, _) => Self::StayPaused,
            (false, true) => Self::Wait,
            (false, false) => Self::Resume,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::placement::tests::Pair;

    #[test]
    fn an_isolated_flow_is_never_resumed_into_a_failover() {
        let (home, away) =
            (Pair::new().wanted("east"), Pair::new().after(OperationKind::Failover, "").wanted("east"));
        assert_eq!(AfterIsolation::of(&home, false), AfterIsolation::Resume);
        assert_eq!(AfterIsolation::of(&home, true), AfterIsolation::Wait);
        assert_eq!(AfterIsolation::of(&away, false), AfterIsolation::StayPaused);
    }
}
