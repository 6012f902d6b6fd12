//! When positions and ledger entries are written to the state topic.

use std::collections::BTreeSet;

use super::position::Position;
use super::slot::PartitionSlot;
use crate::offset_map::SealedChunk;
use crate::state_record::{Key, Value};

/// A publication opens batches of so many bytes to hash their last records. Further positions are stored with their batches' headers alone.
const MOST_OPENED_BYTES: usize = 2 << 20;
/// Opening a smaller batch costs about as much.
const LEAST_OPENED_BYTES: usize = 4 << 10;

/// The position of a partition, with the chunks of its offset map that must be stored before it.
#[derive(Clone, Debug)]
pub struct PositionToStore {
    pub index: usize,
    pub position: Position,
    pub chunks: Vec<SealedChunk>,
}

/// One write to the state topic. It may take several batches, so the order of its parts matters.
#[derive(Clone, Debug, Default)]
pub struct Publication {
    /// First, so that no stored position is beyond a loss that is not stored.
    pub ledger: Vec<(Key, Value)>,
    pub positions: Vec<PositionToStore>,
    /// Last, so that an operator's request is only removed once its effect is stored.
    pub removals: Vec<Key>,
    /// A partition waits for this write. It counts only if a later read of the state topic finds no newer owner, who would have read the
    /// positions before it. Workers hand a shard over without waiting for the lease to expire.
    pub is_awaited: bool,
}

impl Publication {
    pub fn is_empty(&self) -> bool {
        self.ledger.is_empty() && self.positions.is_empty() && self.removals.is_empty()
    }
}

/// How a write to the state topic ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WriteResult {
    pub is_written: bool,
    /// Some position of this owner's generation was sent without a response, so it may still be appended after newer ones.
    pub has_unanswered_position: bool,
}

/// What follows a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AfterWrite {
    /// These partitions were waiting for their positions to be stored, and may continue.
    Continue(Vec<usize>),
    /// A position from before a jump or a new layout may still arrive and hide the new one. The shard must restart under a new generation, which makes
    /// the state topic ignore it.
    Reload,
}

/// Everything that must be written again if a write fails.
#[derive(Debug, Default)]
struct Unstored {
    ledger: Vec<(Key, Value)>,
    /// Partitions that wait for their position to be stored.
    awaited: BTreeSet<usize>,
    removals: Vec<Key>,
}

/// Decides when the positions of a shard are written to the state topic.
///
/// Changed positions are published at an interval, and at once when a position has jumped or a loss was recorded. There is one write at
/// a time, because the last position in the topic is the one that counts. An ordinary position may be late or missing without harm,
/// since a restart counts what the target has beyond it. That count can't cross a jump, so a partition that jumped fetches nothing
/// until its position is stored. After a failed write, everything is tried again at the next interval.
#[derive(Debug, Default)]
pub struct PositionPublisher {
    /// The write that is on its way, with the partitions whose positions it has.
    writing: Option<(Vec<usize>, Unstored)>,
    /// Lets a shard with many idle partitions skip the search for changed positions.
    has_changes: bool,
    is_due: bool,
    /// New layouts can be frequent, so they are written without the positions of other partitions.
    has_new_layouts: bool,
    waiting: Unstored,
}

impl PositionPublisher {
    /// Something happened to a partition, so its position may have moved.
    pub fn on_partition_changed(&mut self) {
        self.has_changes = true;
    }

    /// Whether the next interval may have something to publish.
    pub fn has_changes(&self) -> bool {
        self.has_changes
    }

    /// `position_interval_ms` has passed.
    pub fn on_interval(&mut self) {
        self.is_due = true;
    }

    /// The target lost the state topic's records, and the positions that were restored from a copy are not the newest.
    pub fn on_state_lost(&mut self, partitions: &mut [impl PartitionSlot]) {
        self.has_changes = true;
        partitions.iter_mut().filter_map(PartitionSlot::replicator_mut).for_each(|one| one.store_again());
    }

    /// Publishes an entry of the ledger now, ahead of any position.
    pub fn record_loss(&mut self, entry: (Key, Value)) {
        self.waiting.ledger.push(entry);
        self.publish_now();
    }

    /// Publishes a position that has jumped now, and keeps the partition from fetching until that has succeeded.
    pub fn store_position(&mut self, index: usize, partitions: &mut [impl PartitionSlot]) {
        let Some(replicator) = partitions.get_mut(index).and_then(PartitionSlot::replicator_mut) else {
            return;
        };
        replicator.await_stored_position();
        replicator.store_again();
        self.waiting.awaited.insert(index);
        self.publish_now();
    }

    /// Publishes a position with a new layout now. The partition keeps fetching, and sends what its previous layout has.
    pub fn store_layout(&mut self, index: usize) {
        self.waiting.awaited.insert(index);
        self.has_new_layouts = true;
    }

    /// Removes the record of an operator's request, behind the position that results from it.
    pub fn remove_request(&mut self, key: Key) {
        self.waiting.removals.push(key);
        self.publish_now();
    }

    fn publish_now(&mut self) {
        (self.is_due, self.has_changes) = (true, true);
    }

    /// The write to start now, which may be empty. The caller must hold a valid lease, and reports the end to `on_written`.
    pub fn poll(&mut self, partitions: &mut [impl PartitionSlot]) -> Option<Publication> {
        if !(self.is_due || self.has_new_layouts) || self.writing.is_some() {
            return None;
        }
        let positions = if self.is_due && std::mem::take(&mut self.has_changes) {
            changed_positions(0..partitions.len(), partitions)
        } else {
            changed_positions(self.waiting.awaited.iter().copied(), partitions)
        };
        (self.is_due, self.has_new_layouts) = (false, false);
        let mut unstored = std::mem::take(&mut self.waiting);
        self.waiting.awaited =
            unstored.awaited.extract_if(.., |index| partitions[*index].awaits_refill()).collect();
        let (ledger, removals) = (unstored.ledger.clone(), unstored.removals.clone());
        let indexes = positions.iter().map(|stored| stored.index).collect();
        let is_awaited = !unstored.awaited.is_empty();
        self.writing = Some((indexes, unstored));
        Some(Publication { ledger, positions, removals, is_awaited })
    }

    /// The last write of a shard that stops, in place of one that is still on its way.
    pub fn poll_last(&mut self, partitions: &mut [impl PartitionSlot]) -> Publication {
        self.on_written(WriteResult { is_written: false, has_unanswered_position: false }, partitions);
        self.is_due = true;
        self.poll(partitions).unwrap_or_default()
    }

    pub fn on_written(&mut self, result: WriteResult, partitions: &mut [impl PartitionSlot]) -> AfterWrite {
        let Some((positions, unstored)) = self.writing.take() else {
            return AfterWrite::Continue(Vec::new());
        };
        if !result.is_written {
            self.try_again(&positions, unstored, partitions);
            return AfterWrite::Continue(Vec::new());
        }
        let stored: Vec<usize> = unstored.awaited.difference(&self.waiting.awaited).copied().collect();
        // A stopped partition writes nothing, and its position is stored again when it continues.
        let will_write =
            |index: &usize| partitions[*index].replicator().is_some_and(|one| !one.state().is_stopped());
        // A restart that a later layout or jump asks for would make a partition wait for late requests a second time.
        let is_waiting =
            |slot: &_| PartitionSlot::replicator(slot).is_some_and(|one| one.waits_for_late_requests());
        if result.has_unanswered_position
            && (stored.iter().any(will_write) || partitions.iter().any(is_waiting))
        {
            return AfterWrite::Reload;
        }
        for index in &stored {
            if let Some(replicator) = partitions[*index].replicator_mut() {
                replicator.on_position_stored();
            }
        }
        AfterWrite::Continue(stored)
    }

    fn try_again(&mut self, positions: &[usize], failed: Unstored, partitions: &mut [impl PartitionSlot]) {
        for index in positions {
            if let Some(replicator) = partitions[*index].replicator_mut() {
                replicator.store_again();
            }
        }
        let newer = std::mem::replace(&mut self.waiting, failed);
        self.waiting.ledger.extend(newer.ledger);
        self.waiting.awaited.extend(newer.awaited);
        self.waiting.removals.extend(newer.removals);
        self.has_changes = true;
    }
}

fn changed_positions(
    indexes: impl Iterator<Item = usize>,
    partitions: &mut [impl PartitionSlot],
) -> Vec<PositionToStore> {
    let mut opened = 0;
    let changed = indexes.filter_map(|index| {
        let slot = Some(&mut partitions[index]).filter(|slot| !slot.awaits_refill())?;
        let replicator = slot.replicator_mut()?;
        let settled = replicator.settle_fingerprint(opened < MOST_OPENED_BYTES);
        opened += settled.map_or(0, |size| size.max(LEAST_OPENED_BYTES));
        let (position, chunks) = replicator.take_changed_position()?;
        Some(PositionToStore { index, position, chunks })
    });
    changed.collect()
}

#[cfg(test)]
mod tests;
