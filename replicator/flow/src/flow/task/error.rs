//! Why a flow can't start.

use strait_client::ClientError;
use strait_replicator_core::copy::StateName;

use crate::configuration;
use crate::flow::groups::GroupTaskError;
use crate::flow::live::LiveFlowError;
use crate::flow::mm2::take_over::TakeOverError;
use crate::flow::settings::Unreadable;
use crate::state_topic::StateError;

#[derive(Debug, thiserror::Error)]
pub(super) enum StartError {
    #[error("source {alias}: {source}")]
    Source { alias: String, source: ClientError },
    #[error("target {alias}: {source}")]
    Target { alias: String, source: ClientError },
    #[error(transparent)]
    State(#[from] StateError),
    #[error(transparent)]
    Flow(#[from] LiveFlowError),
    #[error("{}", .0.reason)]
    Settings(Unreadable),
    #[error(transparent)]
    Groups(#[from] GroupTaskError),
    #[error("{} = {}: expected {}", .0.key, .0.value, .0.allowed)]
    Configuration(configuration::Problem),
    #[error("failed to import MirrorMaker 2's offsets: {0}")]
    TakeOver(#[from] TakeOverError),
    #[error("cluster {alias} does not report a cluster id")]
    NoClusterId { alias: String },
    #[error(
        "{source_alias} and {target_alias} are the same cluster, and {kept} would be copied into itself: check the `bootstrap` setting of \
         both clusters, or choose a `rename` that changes every topic name"
    )]
    OneCluster { source_alias: String, target_alias: String, kept: String },
}

impl StartError {
    /// What the flow shows meanwhile.
    pub(super) fn state(&self) -> StateName {
        match self {
            Self::OneCluster { .. } => StateName::Refused,
            error if error.is_unauthorized() => StateName::Unauthorized,
            _ => StateName::Unreachable,
        }
    }

    /// A cluster rejects our credentials, or does not allow us what we asked for.
    fn is_unauthorized(&self) -> bool {
        match self {
            Self::Source { source, .. } | Self::Target { source, .. } => source.is_unauthorized(),
            Self::State(error) => error.is_unauthorized(),
            Self::Settings(unreadable) => unreadable.is_unauthorized,
            Self::Flow(_)
            | Self::Groups(_)
            | Self::Configuration(_)
            | Self::TakeOver(_)
            | Self::NoClusterId { .. }
            | Self::OneCluster { .. } => false,
        }
    }
}
