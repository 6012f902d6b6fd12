//! Keeps the position's [`Alignment`] up to date. A position that is copied without `offsets = "same"` has none, and stays as it is.

use super::Copied;
use crate::copy::alignment::{Alignment, LateRange, LeftPosition};
use crate::copy::identity::Origin;
use crate::offset_map::Run;
use crate::rewrite::Prepared;

impl Copied {
    pub(in crate::copy::partition) fn change_alignment(&mut self, change: impl FnOnce(&mut Alignment)) {
        if let Some(alignment) = &mut self.position.alignment {
            change(alignment);
            self.is_changed = true;
        }
    }

    /// Records are known to be at the target.
    pub(super) fn note_shift(&mut self, Run { source_base, target_base, count }: Run) {
        if self.position.alignment.is_none() {
            return;
        }
        let continues = std::mem::replace(&mut self.is_shifted, target_base != source_base);
        if self.is_shifted {
            let (last_offset, shift) = (source_base + count - 1, target_base - source_base);
            let range = LateRange { first_offset: source_base, last_offset, shift };
            self.change_alignment(|alignment| alignment.add_late(range, continues));
        }
    }

    /// Records that were passed over may be late.
    pub(in crate::copy::partition) fn report_late(&mut self, range: Option<LateRange>) {
        if let Some(range) = range {
            self.change_alignment(|alignment| alignment.add_late(range, false));
        }
    }

    pub(in crate::copy::partition) fn forget_late_below(&mut self, source_offset: i64) {
        let is_equal_again = self.position.target_offset <= self.position.source_offset;
        let is_forgotten = |late: &LateRange| is_equal_again && late.last_offset < source_offset;
        if self.position.alignment.as_ref().is_some_and(|alignment| alignment.late.iter().any(is_forgotten)) {
            self.change_alignment(|alignment| alignment.late.retain(|late| !is_forgotten(late)));
        }
    }

    /// The remote partition is empty, as after a recopy, so it has no late records and no fillers.
    pub(in crate::copy::partition) fn forget_differences(&mut self) {
        self.is_shifted = false;
        let differs = |alignment: &Alignment| !alignment.late.is_empty() || alignment.last_copy.is_some();
        if self.position.alignment.as_ref().is_some_and(differs) {
            self.change_alignment(|alignment| (alignment.late, alignment.last_copy) = (Vec::new(), None));
        }
    }

    /// Whether records that were passed over may be at this target offset or behind it. The offset map does not know them.
    pub(in crate::copy::partition) fn may_have_unmapped_from(&self, offset: i64) -> bool {
        let mut ranges = self.position.alignment.iter().flat_map(|alignment| &alignment.late);
        ranges.any(|late| late.last_offset >= offset)
    }

    /// Notes the last hole before or inside a batch, from an offset on. Returns whether there is one.
    pub(in crate::copy::partition) fn note_holes(&mut self, item: &Prepared, from: i64) -> bool {
        let Some(hole) = item.runs().last().map(|run| run.source_base - 1).filter(|hole| *hole >= from)
        else {
            return false;
        };
        self.change_alignment(|alignment| alignment.last_copy = alignment.last_copy.max(Some(hole)));
        true
    }

    /// The position is about to jump before the target's end was read. It remembers where it was, for a later instance too.
    pub(in crate::copy::partition) fn leave_position(&mut self) {
        // No record is written while sequences remain to be taken over.
        if !self.adopts_sequences {
            let sequence = self.position.sequences.get(Origin::SOURCE).value();
            let left = LeftPosition { source_offset: self.position.source_offset, sequence };
            self.change_alignment(|alignment| alignment.left_position = Some(left));
        }
        self.forget_sequences();
    }

    pub(in crate::copy::partition) fn has_left_position(&self) -> bool {
        self.position.alignment.as_ref().is_some_and(|alignment| alignment.left_position.is_some())
    }
}
