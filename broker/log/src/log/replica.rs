//! What differs where the log is one replica of several: the caller sets the high watermark, a leader's batches are
//! appended unchanged, and the log has every record below its end, since a fetch from there says so to the leader.

use strait_wire::batch::ClosedBatch;

use super::{AppendInfo, PartitionLog, PlacedBatch};
use crate::damage::Damage;
use crate::error::{At, LogError};
use crate::segment::{Replayed, Segment};

impl PartitionLog {
    /// Sets the high watermark of a replica, within the bounds of the log.
    pub fn set_high_watermark(&mut self, offset: i64) {
        self.high_watermark = offset.max(self.start_offset).min(self.end_offset);
    }

    /// The leader epoch of the last record.
    pub fn last_record_epoch(&self) -> Option<i32> {
        self.epoch_at(self.end_offset - 1).filter(|_| self.start_offset < self.end_offset)
    }

    /// As [`PartitionLog::append_run`], for batches that a leader sent.
    pub fn append_replicated(
        &mut self,
        batches: &[ClosedBatch],
        now_ms: i64,
    ) -> Result<Vec<AppendInfo>, LogError> {
        // Records of an older epoch may follow one in which this replica led and wrote nothing.
        self.epochs.truncate_from_end(self.end_offset);
        let placed = batches
            .iter()
            .map(|batch| PlacedBatch { header: batch.header(), slices: std::slice::from_ref(batch.bytes()) });
        let appended = self.append_run(&placed.collect::<Vec<_>>(), now_ms);
        // A batch in memory would hold the whole response there.
        self.recent_batches.clear();
        appended
    }

    /// Refuses all changes, and a clean close, until the log is opened again.
    pub fn set_offline(&mut self) {
        self.is_offline = true;
    }

    /// Flushes a segment that is about to be closed, where a recovery would not notice that it lost its end: compaction
    /// leaves the same gaps, and after a truncation the checkpoint may still have a higher recovery point.
    pub(super) fn flush_replica_before_roll(&mut self) -> Result<(), LogError> {
        let is_unchecked =
            self.config.cleanup_policy.compact || self.end_offset <= self.former_recovery_point;
        if self.is_replica && is_unchecked { self.flush() } else { Ok(()) }
    }

    /// Position and offset of the first record that a recovered segment has lost. The torn end of the last write is none.
    pub(super) fn first_loss(
        &self,
        index: usize,
        replayed: &Replayed,
    ) -> Result<Option<(u64, i64)>, LogError> {
        // A repair takes a leader epoch from the checkpoint, which may be older than records that were not flushed.
        let guessed = replayed.repaired.iter().filter(|batch| batch.offsets.start >= self.recovery_point);
        if let Some(hole) = replayed.holes.iter().chain(guessed).min_by_key(|range| range.bytes.start) {
            return Ok(Some((hole.bytes.start, hole.offsets.start)));
        }
        let (end, damage) = (replayed.end_offset, replayed.rest.as_ref().filter(|rest| !rest.is_zeros));
        let is_lost = match self.next_base(index) {
            Some(next) if next <= end => false,
            Some(_) => {
                damage.is_some() || !(self.config.cleanup_policy.compact || self.was_quarantined(end)?)
            }
            None => damage.is_some_and(|damage| damage.damaged_to.is_some()),
        };
        Ok(is_lost.then_some((self.segments[index].size(), end)))
    }

    /// Ends the log at a position of a segment. What follows goes to quarantine files, and the damage last: a start that
    /// is interrupted finds it again.
    pub(super) fn end_before_loss(
        &mut self,
        index: usize,
        (position, from): (u64, i64),
    ) -> Result<(), LogError> {
        let path = self.segments[index].path().to_owned();
        let to = self.next_base(index).unwrap_or(from);
        self.end_after(index)?;
        let file = self.store.open_to_write(&path).at("open", &path, 0)?;
        let length = file.length().at("stat", &path, 0)?;
        if position < length {
            let quarantine = self.copy_to_quarantine(index, position..length, from)?;
            file.truncate(position).and_then(|()| file.sync()).at("truncate", &path, position)?;
            self.damages.push(Damage::Quarantined { path, position, from, quarantine });
        } else {
            self.damages.push(Damage::Missing { path, position, from, to });
        }
        self.lower_recovery_point(from);
        self.epochs.truncate_from_end(from);
        self.end_offset = self.replay_segment(index, true)?.end_offset;
        Ok(())
    }

    /// Reads the epochs of records before the first known one. They were deleted, but the new start was not yet in the
    /// checkpoint.
    pub(super) fn find_earlier_epochs(&mut self) -> Result<(), LogError> {
        let Some(known_from) = self.epochs.start_offset().filter(|first| *first > self.start_offset) else {
            return Ok(());
        };
        let known: Vec<_> = self.epochs.newest_first().collect();
        self.read_epochs(known_from)?;
        known.iter().rev().for_each(|known| self.epochs.assign(known.epoch, known.start_offset));
        Ok(())
    }

    /// Removes all files of records and producers, the newest first, so that a crash leaves a log without a hole.
    pub(super) fn remove_from_the_end(&mut self) -> Result<(), LogError> {
        self.remove_snapshots(|_| true)?;
        let files: Vec<_> = self.segments.iter().rev().flat_map(Segment::files).collect();
        self.discard(&files)
    }
}
