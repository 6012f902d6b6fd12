//! Limits of the target that a flow has learned from refused requests.

use serde::Serialize;
use utoipa::ToSchema;

use super::DaemonStatus;

/// A limit on the size of requests. Its value is at least `accepted` and less than `refused`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct TargetLimit {
    /// `topics_per_create_topics`, `topics_per_create_partitions` or `topics_per_alter_configs`.
    pub name: String,
    /// The largest request that the target accepted.
    pub accepted: usize,
    /// The smallest request that the target refused.
    pub refused: usize,
    /// The error with which the target refused it.
    pub reason: String,
}

impl DaemonStatus {
    /// Shows a limit in place of what was known under its name.
    pub(crate) fn show_target_limit(&self, flow: &str, limit: TargetLimit) {
        self.update(flow, |flow| {
            flow.target_limits.retain(|known| known.name != limit.name);
            flow.target_limits.push(limit);
            flow.target_limits.sort_by(|one, other| one.name.cmp(&other.name));
        });
    }
}
