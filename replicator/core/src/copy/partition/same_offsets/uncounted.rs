//! Records that the target has beyond the position are normally counted off at the source, which shows whether they are late. A reset,
//! a retention gap, a truncation or a changed filter makes the partition pass over them instead.
//!
//! No record is early, so their offsets are proven equal if they fill the target without a gap from the position's source offset on.
//! Otherwise a marker or a foreign record among them may have taken a record's offset, and all of them are reported as late.

use super::super::{PartitionReplicator, Sequence, TargetEnd};
use crate::copy::alignment::{LateRange, LeftPosition};
use crate::copy::identity::Origin;

impl PartitionReplicator {
    /// The source offsets of the uncounted records, unless they are proven to be equal.
    pub(super) fn uncounted_range(&self) -> Option<LateRange> {
        let records = Some(self.uncounted_records()).filter(|records| *records > 0)?;
        possibly_late(self.position.source_offset, records, self.target_end())
    }

    /// Call this before the position passes over records that the target has beyond it.
    pub(in crate::copy::partition) fn report_uncounted(&mut self) {
        self.report_possibly_late(self.uncounted_range());
    }

    /// The search of the target's log did not find records that are counted off. That is harmless if the target has deleted them.
    pub(in crate::copy::partition) fn report_unplaced(&mut self) {
        if self.same.as_ref().is_some_and(|same| same.log_start <= self.position.target_offset) {
            self.report_uncounted();
        }
    }

    pub(super) fn report_possibly_late(&mut self, range: Option<LateRange>) {
        if let Some(range) = range.filter(|_| self.keeps_offsets()) {
            self.change_alignment(|alignment| alignment.add_late(range, false));
        }
    }

    /// Whether records that were passed over may be at this target offset or behind it. The offset map does not know them.
    pub(super) fn may_have_unmapped_from(&self, offset: i64) -> bool {
        let mut ranges = self.position.alignment.iter().flat_map(|alignment| &alignment.late);
        ranges.any(|late| late.last_offset >= offset)
    }

    /// The position is about to jump before the target's end was read. It remembers where it was, for a later instance too.
    pub(in crate::copy::partition) fn leave_position(&mut self) {
        // No record is written while sequences remain to be taken over.
        if !self.adopt_sequences {
            let sequence = self.position.sequences.get(Origin::SOURCE).value();
            let left = LeftPosition { source_offset: self.position.source_offset, sequence };
            self.change_alignment(|alignment| alignment.left_position = Some(left));
        }
    }

    pub(in crate::copy::partition) fn has_left_position(&self) -> bool {
        self.position.alignment.as_ref().is_some_and(|alignment| alignment.left_position.is_some())
    }

    pub(super) fn report_beyond_left_position(&mut self, tail: &TargetEnd) {
        let left = self.position.alignment.as_mut().and_then(|alignment| alignment.left_position.take());
        let (Some(left), Some(same)) = (left, &mut self.same) else { return };
        // After a restart, fillers would pass for such records.
        (same.must_store, self.position_changed) = (true, true);
        let (before, room) =
            (Sequence::from_offset(left.sequence.into()), tail.log_end - self.position.target_offset);
        let own = tail.sequences.iter().find(|(origin, _)| *origin == Origin::SOURCE);
        // More records than offsets mean that the target has lost some, or that the sequence was only a lower bound.
        let records = own.map_or(0, |(_, next)| next.since(before)).min(room);
        let has_other_origins = tail.sequences.iter().any(|(origin, _)| origin != Origin::SOURCE);
        if records > 0 || has_other_origins && room > 0 {
            self.report_possibly_late(possibly_late(left.source_offset, records, tail.log_end));
        }
    }
}

/// The range of so many records from a source offset on, which the target has somewhere below `target_end`.
fn possibly_late(first_offset: i64, records: i64, target_end: i64) -> Option<LateRange> {
    let shift = target_end - first_offset - records;
    (shift > 0).then_some(LateRange { first_offset, last_offset: target_end - 1, shift })
}
