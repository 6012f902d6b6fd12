//! What differs where the log is one replica of several: the caller sets the high watermark, a leader's batches are
//! appended unchanged, and the log has every record below its end, since a fetch from there says so to the leader.

use strait_wire::batch::ClosedBatch;

use super::{AppendInfo, PartitionLog, PlacedBatch};
use crate::damage::Damage;
use crate::error::LogError;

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

    /// Ends a recovered log before the first record that it lost. What follows is moved to quarantine files.
    pub(super) fn end_before_first_hole(&mut self) -> Result<(), LogError> {
        let holes = self.damages.iter().filter_map(|damage| match *damage {
            Damage::Unreadable { from, to, .. } | Damage::Missing { from, to, .. } => {
                (to > self.start_offset && to > from).then_some(from)
            }
            Damage::Repaired { .. } | Damage::Quarantined { .. } => None,
        });
        let Some(hole) = holes.min().filter(|hole| *hole < self.end_offset) else { return Ok(()) };
        let index = self.segment_of(hole);
        self.end_after(index)?;
        self.quarantine_from(index, hole)?;
        if hole < self.start_offset { self.truncate_fully(self.start_offset) } else { self.truncate_to(hole) }
    }
}
