//! Partitions that would move if their brokers answered, and the flow if the target confirmed who owns it.

use std::collections::BTreeMap;

use strait_replicator_core::copy::StateName;
use tokio::time::Instant;

use super::CopyTask;
use super::partition::CopiedPartition;
use crate::status::PartitionStatus;

/// Why partitions of a broker, or all, don't move.
type Reason = (StateName, String);

/// What can't be reached now, looked up once for all partitions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Unreachable {
    sources: BTreeMap<i32, Reason>,
    targets: BTreeMap<i32, Reason>,
    all: Option<Reason>,
}

impl CopyTask {
    pub(super) fn unreachable(&self) -> Unreachable {
        let (now_ms, lease) = (self.now_ms(), *self.context.lease.borrow());
        let is_unsure = !lease.is_fenced() && !lease.is_valid_at(Instant::now());
        let unconfirmed =
            "this instance could not renew its lease (its exclusive right to run the flow) at the target";
        let (state, reason) = if lease.is_unauthorized {
            (StateName::Unauthorized, unconfirmed)
        } else if self.targets.sides().any(|side| side.request_limit.is_throttled(now_ms)) {
            // The quota delays the requests that renew the lease as well.
            (
                StateName::Throttled,
                "the target's quota (`producer_byte_rate` or `request_percentage`) delays all requests",
            )
        } else {
            (StateName::Unreachable, unconfirmed)
        };
        Unreachable {
            sources: self.sources.unreachable(now_ms),
            targets: self.targets.unreachable(now_ms),
            all: is_unsure.then(|| (state, reason.to_owned())),
        }
    }
}

impl Unreachable {
    /// How a partition is shown.
    pub(super) fn see(&self, copied: &CopiedPartition, status: PartitionStatus) -> PartitionStatus {
        let (source, target) = (copied.assignment.source.leader, copied.assignment.target.leader);
        let of_brokers = self.sources.get(&source).or_else(|| self.targets.get(&target));
        match of_brokers.or(self.all.as_ref()).filter(|_| status.is_moving()) {
            Some((state, reason)) => status.in_state(*state, reason.clone()),
            None => status,
        }
    }
}
