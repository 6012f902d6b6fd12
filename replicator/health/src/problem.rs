//! What can be wrong, and how urgent it is.

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;
use utoipa::ToSchema;

use crate::step::NextStep;

/// The kinds of problem, in the order in which to deal with them.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, IntoStaticStr, ToSchema,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
#[schema(as = ProblemCode)]
pub enum Code {
    AwaitingApproval,
    /// The subject is the cluster that clients have left.
    SplitBrain,
    /// The subject is the cluster.
    ClusterDown,
    GatewayDown,
    ClientsLockedOut,
    /// The subject is the active cluster.
    NoCopy,
    ActiveSideUnknown,
    /// The subject is the state of the partitions.
    PartitionStopped,
    FlowPaused,
    FlowFenced,
    FlowError,
    /// The subject is the state of the topics.
    TopicNotCopied,
    TopicDeleted,
    RpoBreached,
    /// The subject is the reason in the ledger.
    RecordsLost,
    OffsetsShifted,
    ClientsRefused,
    /// The subject is the kind of difference that the audit has found.
    CopyDiffers,
    /// The subject is the pattern.
    IdlePattern,
    /// The subject is `groups`, `acls`, `client_quotas`, `scram_users` or `schemas`.
    SyncFailed,
    FirstCopy,
    /// The subject is the check of readiness, or `differences`.
    NotReady,
}

/// A critical problem pages if it lasts.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, IntoStaticStr, ToSchema,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Severity {
    Warning,
    Critical,
}

/// Something that needs attention.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = HealthProblem)]
pub struct Problem {
    pub code: Code,
    pub severity: Severity,
    pub flow: String,
    /// Tells apart the problems of a flow that have the same code. It may be empty.
    pub subject: String,
    pub message: String,
    pub step: NextStep,
}

impl Code {
    pub fn severity(self) -> Severity {
        match self {
            Self::SplitBrain
            | Self::ClusterDown
            | Self::GatewayDown
            | Self::ClientsLockedOut
            | Self::NoCopy
            | Self::PartitionStopped
            | Self::RpoBreached
            | Self::RecordsLost
            | Self::OffsetsShifted => Severity::Critical,
            Self::AwaitingApproval
            | Self::ClientsRefused
            | Self::ActiveSideUnknown
            | Self::FlowPaused
            | Self::FlowFenced
            | Self::FlowError
            | Self::CopyDiffers
            | Self::IdlePattern
            | Self::TopicNotCopied
            | Self::TopicDeleted
            | Self::SyncFailed
            | Self::FirstCopy
            | Self::NotReady => Severity::Warning,
        }
    }
}

impl Problem {
    pub(crate) fn new(code: Code, flow: &str, subject: &str, message: String, step: NextStep) -> Self {
        Self {
            code,
            severity: code.severity(),
            flow: flow.to_owned(),
            subject: subject.to_owned(),
            message,
            step,
        }
    }
}
