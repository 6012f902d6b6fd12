//! Tells automatic and sweeping changes when to leave a flow alone, because a failover depends on its pause or on its reverse flow.

use strait_failover::operation::{Operation, Side};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_operations::failover::Failover;

/// The newest operations of a flow and of its reverse flow.
fn operations(failover: &Failover, flow: &Flow) -> impl Iterator<Item = Operation> {
    [flow.id(), flow.reversed().id()].map(|id| failover.operations.latest(&id)).into_iter().flatten()
}

/// Whether an operation between the flow's clusters is running, or has left the clients at the other side.
pub(crate) fn is_failed_over(failover: &Failover, flow: &Flow) -> bool {
    operations(failover, flow)
        .any(|operation| !operation.state.has_ended() || operation.is_open(Side::Target))
}

/// Whether an operation between the flow's clusters has run at any time since `since_ms`.
pub(crate) fn was_operated_since(failover: &Failover, flow: &Flow, since_ms: i64) -> bool {
    operations(failover, flow)
        .any(|operation| operation.ended_at_ms.is_none_or(|ended_at_ms| ended_at_ms >= since_ms))
}
