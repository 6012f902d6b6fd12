//! How the state machines of a whole shard reach its partitions.

use super::partition::PartitionReplicator;

/// An element of the caller's list of partitions. The machines name a partition by its index in that list, so an index is never reused.
pub trait PartitionSlot {
    /// `None` once the partition has been removed.
    fn replicator(&self) -> Option<&PartitionReplicator>;

    fn replicator_mut(&mut self) -> Option<&mut PartitionReplicator>;

    /// Whether the position has moved back after a truncation of the target, and may still need a refill. A restart from it would not
    /// find the truncation again, so it is not stored yet.
    fn awaits_refill(&self) -> bool {
        false
    }
}

impl<P: PartitionSlot> PartitionSlot for Option<P> {
    fn replicator(&self) -> Option<&PartitionReplicator> {
        self.as_ref()?.replicator()
    }

    fn replicator_mut(&mut self) -> Option<&mut PartitionReplicator> {
        self.as_mut()?.replicator_mut()
    }

    fn awaits_refill(&self) -> bool {
        self.as_ref().is_some_and(P::awaits_refill)
    }
}
