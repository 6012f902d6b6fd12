//! An operation that has not ended.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A promote, failover, reverse or failback that has not ended.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct RunningOperation {
    pub flow: String,
    /// `promote`, `failover`, `reverse` or `failback`.
    pub kind: String,
    /// `awaiting_approval`, `running` or `aborting`.
    pub state: String,
    /// The cluster at which clients work afterwards.
    pub to: String,
    /// Why its step has not ended; empty if nothing holds it up.
    pub waits_for: String,
}

impl RunningOperation {
    pub(crate) fn awaits_approval(&self) -> bool {
        self.state == "awaiting_approval"
    }

    pub(crate) fn moves_clients_to(&self, cluster: &str) -> bool {
        self.moves_clients() && self.to == cluster
    }

    pub(crate) fn moves_clients(&self) -> bool {
        !self.awaits_approval() && self.kind != "reverse"
    }
}
