//! Recovery: the segments after the recovery point are read whole (`LogLoader.recoverLog`). Where Kafka ends the log at the
//! first damage, all whole batches after it stay, unless the log is a replica.

use strait_wire::batch::{BatchHeader, ClosedBatch, control_record};

use super::PartitionLog;
use super::open_transactions::OpenTransactions;
use crate::epochs::LeaderEpochs;
use crate::error::LogError;
use crate::index::TransactionIndex;
use crate::segment::{RecoveryContext, Replayed, Segment};

impl PartitionLog {
    /// Recovers all segments from one on. Those in `unsound` get new indexes also where nothing else is wrong.
    pub(super) fn recover(&mut self, from: usize, unsound: &[usize]) -> Result<(), LogError> {
        // Epochs from here on come from the records; the checkpoint may be older than they are, or newer.
        self.epochs.truncate_from_end(self.segments[from].base_offset());
        let mut index = from;
        while index < self.segments.len() {
            let was_cut = self.recover_one(index)?;
            // Sound indexes of the active segment stay as they are: each start rebuilds them while it is active.
            let is_closed = index + 1 < self.segments.len();
            let is_long = self.segments[index].has_many_unwritten_entries();
            if was_cut || is_closed || is_long || unsound.contains(&index) {
                self.segments[index].replace_indexes()?;
            }
            if self.next_base(index).is_some_and(|next| next < self.end_offset) {
                // As after a truncation that was not flushed.
                return self.end_after(index);
            }
            index += 1;
        }
        Ok(())
    }

    /// Recovers one segment: all whole batches stay, what is damaged goes into files of its own. Whether bytes were cut.
    pub(super) fn recover_one(&mut self, index: usize) -> Result<bool, LogError> {
        let has_gaps = self.config.cleanup_policy.compact;
        let mut replayed = self.replay_segment(index, has_gaps)?;
        self.report_repaired(index, &replayed.repaired);
        if self.is_replica
            && let Some(loss) = self.first_loss(index, &replayed)?
        {
            return self.end_before_loss(index, loss).map(|()| true);
        }
        let has_holes = !replayed.holes.is_empty();
        if let Some(hole) = replayed.holes.first() {
            self.ensure_may_cut(self.segments[index].path(), hole.bytes.start)?;
            if index + 1 == self.segments.len() {
                // Its name marks the end of the log, whatever is missing before.
                let damaged_to = replayed.rest.as_ref().and_then(|rest| rest.damaged_to);
                self.begin_behind(damaged_to.unwrap_or(replayed.end_offset))?;
            }
            self.take_out(index, &replayed.holes)?;
            replayed = self.replay_segment(index, true)?;
        }
        self.end_offset = replayed.end_offset;
        let was_cut = self.end_segment(index, replayed.rest.as_ref())?;
        if let Some(next) = self.next_base(index).filter(|next| has_holes || *next > replayed.end_offset) {
            self.keep_transactions_open(self.segments[index].base_offset(), next)?;
        }
        Ok(was_cut)
    }

    /// A segment with missing batches may have lost a marker. A later snapshot would still count that transaction as ended, and
    /// consumers would then read its records as committed. Without those snapshots it is open, as it is in Kafka after a truncation.
    fn keep_transactions_open(&mut self, base_offset: i64, next_base: i64) -> Result<(), LogError> {
        let mut open = self.open_transactions_at(base_offset)?;
        self.observe_transactions(&mut open, base_offset, next_base)?;
        if open.is_empty() { Ok(()) } else { self.remove_snapshots(|snapshot| snapshot > base_offset) }
    }

    pub(super) fn replay_segment(&mut self, index: usize, has_gaps: bool) -> Result<Replayed, LogError> {
        let base_offset = self.segments[index].base_offset();
        let mut open = self.open_transactions_at(base_offset)?;
        let next = self.segments.get(index + 1);
        let first = next.map(|next| next.scanner(0)?.next_readable()).transpose();
        let context = RecoveryContext {
            flushed_end: self.recovery_point,
            epoch: self.epochs.epoch_at(base_offset - 1),
            stored_epochs: self.stored_epochs.clone(),
            next_offset: next.map(Segment::base_offset),
            // Damage there is reported when that segment is recovered.
            next_epoch: first.ok().flatten().flatten().map(|first| first.header.partition_leader_epoch),
            has_gaps,
        };
        let Self { segments, epochs, config, .. } = self;
        segments[index].recover(config.index_interval_bytes, context, &mut |batch, index| {
            note_epoch(epochs, batch.header());
            note_transaction(&mut open, batch, index);
        })
    }

    pub(super) fn next_base(&self, index: usize) -> Option<i64> {
        self.segments.get(index + 1).map(Segment::base_offset)
    }

    /// Removes the segments after `index`, the newest first.
    pub(super) fn end_after(&mut self, index: usize) -> Result<(), LogError> {
        let removed = self.segments.split_off(index + 1);
        removed.iter().rev().try_for_each(|segment| self.quarantine_segment(segment))?;
        self.sync_names()
    }

    fn open_transactions_at(&mut self, offset: i64) -> Result<OpenTransactions, LogError> {
        let snapshot = self.snapshot_before(offset)?;
        let from = snapshot.as_ref().map_or(self.segments[0].base_offset(), |(offset, _)| *offset);
        let mut open = snapshot
            .map_or_else(OpenTransactions::default, |(_, entries)| OpenTransactions::from_snapshot(&entries));
        if from < offset {
            self.observe_transactions(&mut open, from, offset)?;
        }
        Ok(open)
    }

    fn observe_transactions(&self, open: &mut OpenTransactions, from: i64, to: i64) -> Result<(), LogError> {
        self.walk(from, to, &mut |header, marker| {
            open.observe(header, marker);
            Ok(())
        })
    }
}

pub(super) fn note_epoch(epochs: &mut LeaderEpochs, header: &BatchHeader) {
    if epochs.latest().is_none_or(|latest| header.partition_leader_epoch > latest.epoch) {
        epochs.assign(header.partition_leader_epoch, header.base_offset);
    }
}

/// A marker that compaction emptied ends nothing.
fn note_transaction(open: &mut OpenTransactions, batch: &ClosedBatch, index: &mut TransactionIndex) {
    let marker = match batch.header().attributes.is_control() {
        true => control_record(batch).map(Some),
        false => Ok(None),
    };
    if let Some(aborted) = marker.ok().and_then(|marker| open.observe(batch.header(), marker)) {
        index.push(aborted);
    }
}
