//! An operation that has not ended.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::step::{NextStep, Section};

/// A promote, failover, reverse or failback that has not ended.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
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
    /// An operation may be waiting for the operator, so this says what holds it up.
    pub(crate) fn next_step(&self) -> NextStep {
        let text = match self.waits_for.as_str() {
            "" => format!("Wait for the {} to end.", self.kind),
            reason => format!("The {} is waiting: {reason}.", self.kind),
        };
        NextStep::show(text, &self.flow, Section::Operation)
    }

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
