//! Why a verification does not begin, or can't continue.

use std::time::Duration;

use strait_client::ClientError;
use strait_failover::verification::ScopeError;
use strait_replicator_flow::state_topic::StateError;

use super::log::LogError;
use crate::control::ControlError;
use crate::failover::context::ConnectError;

/// Why a verification can't begin or continue.
#[derive(Debug, thiserror::Error)]
pub enum VerifyError {
    #[error("there is no flow `{0}`")]
    NoFlow(String),
    #[error("there is no verification `{0}`")]
    NoVerification(String),
    #[error("verification `{0}` of the flow is still running; pause that verification first")]
    Busy(String),
    #[error("flow {0} has copied nothing yet, so there is nothing to verify")]
    NothingCopied(String),
    #[error(transparent)]
    Scope(#[from] ScopeError),
    #[error("{0}")]
    Configuration(String),
    #[error(transparent)]
    Control(#[from] ControlError),
    #[error(transparent)]
    Connect(#[from] ConnectError),
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error(transparent)]
    State(#[from] StateError),
    #[error(transparent)]
    Log(#[from] LogError),
    #[error("{topic}-{partition} can't be compared: {reason}")]
    NotComparable { topic: String, partition: i32, reason: String },
    #[error("failed to write tombstones to {topic}-{partition} at the target: {reason}")]
    NotRepaired { topic: String, partition: i32, reason: String },
    #[error("the comparison of the source and the target did not finish within {0:?}")]
    TooSlow(Duration),
    #[error("too many comparisons are queued; try again later")]
    TooMuch,
}

impl VerifyError {
    /// Whether another try may do better.
    pub(super) fn is_passing(&self) -> bool {
        match self {
            Self::Connect(ConnectError::Unknown(_)) => false,
            Self::Connect(ConnectError::Client { source, .. }) | Self::Client(source) => {
                !source.is_unauthorized()
            }
            Self::Connect(ConnectError::Silent { .. }) => true,
            Self::State(error) => !error.is_unauthorized(),
            Self::Log(error) => error.is_passing(),
            _ => false,
        }
    }
}
