//! What somebody asks of a flow, and the journal of what was done about it. A flow copies from its source to its target; its reverse flow
//! copies back.

// An operation and its steps so far.
mod journal;
// The names of the steps.
mod step;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};
use strum::{IntoStaticStr, VariantArray};
use utoipa::ToSchema;

pub use journal::{Operation, OperationState, StepRecord, Superseded};
pub use step::{Direction, Side, Step};

/// What is done with a flow.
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
pub enum OperationKind {
    /// Clients move to the target while the source answers: nothing is lost.
    Promote,
    /// Clients move to the target since the source is gone.
    Failover,
    /// After a failover, when the source is back: it takes no writes, and is copied to.
    Reverse,
    /// Clients move back to the source.
    Failback,
}

impl OperationKind {
    /// The name in REST, CLI and metrics.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// The side that applications write to before it.
    pub fn leaves(self) -> Side {
        match self {
            Self::Promote | Self::Failover => Side::Source,
            Self::Reverse | Self::Failback => Side::Target,
        }
    }
}

/// What becomes of records that the source accepted and Strait had not yet copied.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr, ToSchema)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Unsent {
    /// The same as `export`.
    Ask,
    /// They stay in the source's log, and are in the ledger. Clients return even if Strait could not save them.
    Drop,
    /// They stay in the source's log, are in the ledger, and are saved in a topic of their own at the target.
    #[default]
    Export,
    /// The same, and before clients leave the target, the saved records are produced there as an application would.
    Replay,
}

/// When `strait broker` on the side that is left tells clients to bootstrap again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum SendAway {
    Never,
    /// Once no group has members there. A Java consumer that is sent away keeps its coordinator, and would read the other side at the
    /// offsets of this one.
    AfterGroups,
    /// Also while groups have members.
    Always,
}

/// How an operation is carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Options {
    /// Begins although a check of readiness failed.
    pub force: bool,
    /// Denies applications writes on the side that they leave. Without it, or without an authorizer there, producers have to be stopped by others.
    pub deny_writes: bool,
    /// Only with `deny_writes`.
    pub send_clients_away: SendAway,
    /// A side is quiet when it took no record for so long.
    pub quiet_ms: u64,
    /// A step that makes no progress for this long aborts the operation. If it is too late for that, the step is given up.
    pub step_timeout_ms: u64,
    /// Applies to the records that a failover has left at the cluster to which clients move.
    pub unsent: Unsent,
    /// Copies in the other direction afterwards. After a failover, that begins as soon as the source answers.
    pub reverse: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            force: false,
            deny_writes: true,
            send_clients_away: SendAway::AfterGroups,
            quiet_ms: 1_000,
            step_timeout_ms: 60_000,
            unsent: Unsent::Export,
            reverse: true,
        }
    }
}

impl Options {
    /// Reads stored options. A request with an unknown option is refused, but a later version may have stored one.
    fn of_any_version<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut stored = Map::<String, Value>::deserialize(deserializer)?;
        let known = serde_json::to_value(Self::default()).map_err(D::Error::custom)?;
        stored.retain(|name, _| known.get(name).is_some());
        serde_json::from_value(Value::Object(stored)).map_err(D::Error::custom)
    }
}

/// Whether an operation has given this reason for a change of a flow.
pub fn is_reason_of_operation(reason: &str) -> bool {
    reason
        .split_once(": ")
        .is_some_and(|(name, _)| OperationKind::VARIANTS.iter().any(|kind| kind.as_str() == name))
}
