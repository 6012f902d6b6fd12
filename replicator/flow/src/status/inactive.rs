//! A flow whose target is the active side, so that there is nothing for it to copy.

use std::sync::Arc;

use serde::Serialize;
use strait_failover::absence::shown_state;
use strait_replicator_core::copy::StateName;
use utoipa::ToSchema;

use super::{DaemonStatus, FlowStatus};
use crate::configuration::Flow;

/// Clients work at the target of this flow.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct Inactive {
    /// True after a promote or failover of this flow; false for the reverse flow of a pair whose clients are at home.
    pub is_failed_over: bool,
    /// When clients moved, in milliseconds since 1970.
    pub since_ms: i64,
    /// What the operator can do next.
    pub next_step: String,
    /// Nothing copies back from the target, so the records that clients write there exist nowhere else.
    pub lacks_copy: bool,
}

impl Inactive {
    pub fn new(is_failed_over: bool, since_ms: i64, next_step: String) -> Self {
        Self { is_failed_over, since_ms, next_step, lacks_copy: false }
    }
}

impl FlowStatus {
    /// Whether the flow rests because clients work at its target. It has neither a lag nor an RPO then.
    pub fn is_resting(&self) -> bool {
        self.inactive.is_some() && self.state == StateName::Paused
    }

    /// The state as people see it. Programs still read `paused` in `state`.
    pub fn shown_state(&self) -> &'static str {
        shown_state(self.state.as_str(), self.inactive.as_ref().map(|inactive| inactive.is_failed_over))
    }

    /// What the source holds beyond the position came from the target, so it is not a backlog.
    pub(super) fn forget_lag_if_resting(&mut self) {
        if self.is_resting() {
            (self.lag_records, self.lag_seconds) = (None, None);
            for partition in &mut self.partitions {
                (partition.lag_records, partition.lag_seconds) = (None, None);
            }
        }
    }
}

impl DaemonStatus {
    /// The settings of each flow, except those whose clients have moved.
    pub(crate) fn active_flows(&self) -> Vec<Arc<Flow>> {
        self.lock()
            .values()
            .filter(|flow| flow.inactive.is_none())
            .filter_map(|flow| flow.settings.clone())
            .collect()
    }

    /// The settings of each flow whose clients have all moved to its target.
    pub(crate) fn failed_over_flows(&self) -> Vec<Arc<Flow>> {
        let has_failed_over =
            |flow: &&FlowStatus| flow.inactive.as_ref().is_some_and(|inactive| inactive.is_failed_over);
        self.lock().values().filter(has_failed_over).filter_map(|flow| flow.settings.clone()).collect()
    }

    /// Shows the other flows of this daemon what a flow copies.
    pub fn set_settings(&self, flow: &Flow) {
        self.update(&flow.id(), |shown| shown.settings = Some(Arc::new(flow.clone())));
    }

    /// Whether the flow must leave the offsets at its target alone, because the groups work there.
    pub(crate) fn holds_groups(&self, flow: &str) -> bool {
        self.lock().get(flow).is_some_and(|flow| flow.holds_groups)
    }
}
