//! When positions and ledger entries are written to the state topic.

use std::collections::BTreeSet;

use super::position::Position;
use super::slot::PartitionSlot;
use crate::offset_map::SealedChunk;
use crate::state_record::{Key, Value};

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
    /// These partitions were waiting for their positions to be stored, and may fetch again.
    Continue(Vec<usize>),
    /// A position from before a jump or a commit may still arrive and hide the new one. The shard must restart under a new generation, which makes
    /// the state topic ignore it.
    Reload,
}

/// Everything that must be written again if a write fails.
#[derive(Debug, Default)]
struct Unstored {
    ledger: Vec<(Key, Value)>,
    jumped: BTreeSet<usize>,
    removals: Vec<Key>,
}

#[derive(Debug, Default)]
enum Writer {
    #[default]
    Nobody,
    Publication {
        positions: Vec<usize>,
        unstored: Unstored,
    },
    Transaction,
}

/// Decides when the positions of a shard are written to the state topic.
///
/// Changed positions are published at an interval, and at once when a position has jumped or a loss was recorded. There is one write at
/// a time, and none while a transaction commits, because the last position in the topic is the one that counts. An ordinary position
/// may be late or missing without harm, since a restart counts what the target has beyond it. That count can't cross a jump, so a
/// partition that jumped fetches nothing until its position is stored. After a failed write, everything is tried again at the next
/// interval.
#[derive(Debug, Default)]
pub struct PositionPublisher {
    writer: Writer,
    /// Lets a shard with many idle partitions skip the search for changed positions.
    has_changes: bool,
    is_due: bool,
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
        replicator.set_awaits_stored_position(true);
        replicator.store_again();
        self.waiting.jumped.insert(index);
        self.publish_now();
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
        if !self.is_due || !matches!(self.writer, Writer::Nobody) {
            return None;
        }
        self.is_due = false;
        let (positions, mut unstored) =
            (self.changed_positions(partitions), std::mem::take(&mut self.waiting));
        self.waiting.jumped =
            unstored.jumped.extract_if(.., |index| partitions[*index].awaits_refill()).collect();
        let (ledger, removals) = (unstored.ledger.clone(), unstored.removals.clone());
        let indexes = positions.iter().map(|stored| stored.index).collect();
        self.writer = Writer::Publication { positions: indexes, unstored };
        Some(Publication { ledger, positions, removals })
    }

    /// The last write of a shard that stops, in place of one that is still on its way. It is empty while a transaction commits, because
    /// an older position must not follow the committed one.
    pub fn poll_last(&mut self, partitions: &mut [impl PartitionSlot]) -> Publication {
        self.on_written(WriteResult { is_written: false, has_unanswered_position: false }, partitions);
        self.is_due = true;
        self.poll(partitions).unwrap_or_default()
    }

    fn changed_positions(&mut self, partitions: &mut [impl PartitionSlot]) -> Vec<PositionToStore> {
        if !std::mem::take(&mut self.has_changes) {
            return Vec::new();
        }
        let changed = partitions.iter_mut().enumerate().filter(|(_, slot)| !slot.awaits_refill()).filter_map(
            |(index, slot)| {
                let (position, chunks) = slot.replicator_mut()?.take_changed_position()?;
                Some(PositionToStore { index, position, chunks })
            },
        );
        changed.collect()
    }

    pub fn on_written(&mut self, result: WriteResult, partitions: &mut [impl PartitionSlot]) -> AfterWrite {
        let (positions, unstored) = match std::mem::take(&mut self.writer) {
            Writer::Publication { positions, unstored } => (positions, unstored),
            other => {
                self.writer = other;
                return AfterWrite::Continue(Vec::new());
            }
        };
        if !result.is_written {
            self.try_again(&positions, unstored, partitions);
            return AfterWrite::Continue(Vec::new());
        }
        let stored: Vec<usize> = unstored.jumped.difference(&self.waiting.jumped).copied().collect();
        // A stopped partition writes nothing, and its position is stored again when it continues.
        let will_write =
            |index: &usize| partitions[*index].replicator().is_some_and(|one| !one.state().is_stopped());
        // A restart that a later commit or jump asks for would make a partition wait for late requests a second time.
        let is_waiting =
            |slot: &_| PartitionSlot::replicator(slot).is_some_and(|one| one.waits_for_late_requests());
        if result.has_unanswered_position
            && (stored.iter().any(will_write) || partitions.iter().any(is_waiting))
        {
            return AfterWrite::Reload;
        }
        for index in &stored {
            if let Some(replicator) = partitions[*index].replicator_mut() {
                replicator.set_awaits_stored_position(false);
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
        self.waiting.jumped.extend(newer.jumped);
        self.waiting.removals.extend(newer.removals);
        self.has_changes = true;
    }

    /// Reserves the state topic for the positions of a transaction. Returns false while a publication is on its way.
    pub(super) fn begin_commit(&mut self) -> bool {
        let is_free = matches!(self.writer, Writer::Nobody);
        if is_free {
            self.writer = Writer::Transaction;
        }
        is_free
    }

    /// The partitions have the committed positions. After a commit with an unknown result the reservation is never ended.
    pub(super) fn end_commit(&mut self) {
        self.writer = Writer::Nobody;
    }
}

#[cfg(test)]
mod tests;
