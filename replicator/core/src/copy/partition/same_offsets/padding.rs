//! Fills the remote partition up to a position that lies beyond its end: at the first start, after a retention gap, and after a reset.
//!
//! Fillers are written under the flow's sequence, so none is written twice. They are not counted: while the position says `is_padding`,
//! a restart takes over whatever sequence the target has. The position is therefore stored before and after padding.
//! A topic that is only compacted refuses DeleteRecords, so it gets the fillers of a hole.

use strait_wire::error_code::ErrorCode;

use super::doubt::{LATE_REQUEST_MS, STAND_STILL_MS};
use super::{MOST_BATCH_RECORDS, SameOffsets};
use crate::copy::identity::Origin;
use crate::copy::partition::copied::Copied;
use crate::copy::partition::outcome::Interruption;
use crate::copy::partition::rules::Rules;
use crate::copy::partition::window::Window;
use crate::copy::position::{Position, Sequence};
use crate::rewrite::Prepared;

/// Fillers are deleted whenever there are this many, which frees their segments.
const DELETE_EVERY: i64 = 50_000_000;

/// How far padding has come since the target's end was read, and how large its batches may be.
#[derive(Debug)]
pub(super) struct Padding {
    /// Padding begins only when a fetch response has shown no need for an ability that the target lacks.
    has_fetched: bool,
    /// DeleteRecords has succeeded for this offset.
    deleted_below: Option<i64>,
    /// The timestamp of the first record behind the padding. A later one would hide that record's segment from lookups by time.
    pub(super) timestamp: Option<i64>,
    /// The most fillers in a batch. It shrinks if the target refuses their size, which it measures in its own codec.
    pub(super) most_fillers: i64,
}

impl Default for Padding {
    fn default() -> Self {
        Self { has_fetched: false, deleted_below: None, timestamp: None, most_fillers: MOST_BATCH_RECORDS }
    }
}

impl Padding {
    pub(super) fn start_over(&mut self) {
        *self = Self { most_fillers: self.most_fillers, ..Self::default() };
    }

    pub(super) fn on_deleted(&mut self, below: i64) {
        self.deleted_below = Some(below);
    }

    pub(super) fn on_fillers_refused(&mut self, code: ErrorCode) {
        if [ErrorCode::MESSAGE_TOO_LARGE, ErrorCode::RECORD_LIST_TOO_LARGE].contains(&code) {
            self.most_fillers = (self.most_fillers / 4).max(1);
        }
    }
}

impl SameOffsets {
    /// While the partition is padded: where the remote partition ends, and the offset that it has to reach.
    pub(in crate::copy::partition) fn padding(&self, position: &Position) -> Option<(i64, i64)> {
        let goal = position.source_offset;
        position.alignment.as_ref()?.is_padding.then(|| (self.remote.end.min(goal), goal))
    }

    /// Begins padding if the position has jumped beyond what was written. Returns true if the target's end must therefore be read.
    pub(in crate::copy::partition) fn pad_if_behind(&mut self, copied: &mut Copied) -> bool {
        let position = &copied.position;
        let is_behind = position.target_offset < position.source_offset && position.alignment.is_some();
        if is_behind {
            self.must_store = true;
            copied.forget_sequences();
            let padded = Some((copied.position.target_offset, copied.position.source_offset));
            copied.change_alignment(|alignment| {
                // An unfinished padding has written nothing if the target already reached its goal.
                alignment.has_no_fillers |=
                    !alignment.is_padding || alignment.padded.is_some_and(|(from, to)| from == to);
                (alignment.is_padding, alignment.padded) = (true, padded);
            });
        }
        is_behind
    }

    /// Lets padding begin behind whatever the target held before, which would otherwise pass for fillers and be deleted with them.
    pub(super) fn pad_behind_present_records(&mut self, copied: &mut Copied) {
        let position = &mut copied.position;
        if !position.alignment.as_ref().is_some_and(|alignment| alignment.has_no_fillers) {
            return;
        }
        if self.remote.start < self.remote.end {
            position.target_offset = position.target_offset.max(self.remote.end.min(position.source_offset));
        }
        let padded = Some((position.target_offset, position.source_offset));
        copied.change_alignment(|alignment| (alignment.has_no_fillers, alignment.padded) = (false, padded));
        self.must_store = true;
    }

    /// Whether a fetch has been examined and padding is not finished. Another fetch would only be dropped.
    pub(in crate::copy::partition) fn is_writing_padding(&self, position: &Position) -> bool {
        self.padding.has_fetched && self.padding(position).is_some()
    }

    /// Checks that the target can do what the padding and the first fetched records need, before anything is written.
    pub(in crate::copy::partition) fn prepare_padding(
        &mut self,
        fetched: &[Prepared],
        window: &Window,
        copied: &mut Copied,
        rules: &Rules,
    ) -> Result<(), Interruption> {
        let has_gaps = !rules.write.source_is_compacted && fetched.iter().any(|item| item.records() == 0);
        let mut batches = fetched.iter().filter_map(Prepared::batch);
        if has_gaps || batches.any(|batch| batch.header().attributes.is_transactional()) {
            self.require_markers()?;
        }
        if !self.pads_with_fillers(&copied.position) {
            self.require_markers()?;
            self.doubt.require_quiet(STAND_STILL_MS)?;
        } else if let (true, Err(reason)) = (self.rules.may_delete, &self.rules.abilities.fillers) {
            let offset = copied.position.source_offset;
            return Err(Interruption::poisoned(format!(
                "`offsets = \"same\"` needs fillers and DeleteRecords to begin at offset {offset}, but {reason}"
            )));
        }
        let first = fetched.iter().find(|item| item.records() > 0);
        if first.is_some_and(|first| rules.is_old(first)) {
            self.doubt.require_quiet(LATE_REQUEST_MS)?;
        }
        self.padding.has_fetched = true;
        self.padding.timestamp = first.and_then(Prepared::batch).map(|batch| batch.header().base_timestamp);
        self.finish_padding_if_done(window, copied);
        Ok(())
    }

    pub(super) fn pads_with_fillers(&self, position: &Position) -> bool {
        let has_no_records = self.remote.start >= position.target_offset;
        self.rules.pads_with_fillers(has_no_records, position.source_offset - position.target_offset)
    }

    /// The offset below which fillers are to be deleted now. The first call deletes none, but shows that it is allowed.
    pub(super) fn due_deletion(&self, position: &Position) -> Option<i64> {
        let (end, goal) = self.padding(position)?;
        let is_due = |below: i64| end - below >= DELETE_EVERY || end == goal && below < goal;
        let deletes = self.rules.may_delete && self.pads_with_fillers(position);
        (deletes && self.padding.deleted_below.is_none_or(is_due)).then_some(end)
    }

    pub(super) fn finish_padding_if_done(&mut self, window: &Window, copied: &mut Copied) {
        let position = &mut copied.position;
        let is_done = |(end, goal): &(i64, i64)| end == goal && self.due_deletion(position).is_none();
        let Some((_, goal)) = self.padding(position).filter(is_done) else { return };
        let has_no_records = self.pads_with_fillers(position);
        let sequence = window.sequences.next_sequence(Origin::SOURCE, position);
        position.sequences.set(Origin::SOURCE, sequence);
        position.target_offset = goal;
        if has_no_records {
            position.sequence_shift = Sequence::from_offset(goal - i64::from(sequence.value()));
            copied.restart_map();
        }
        let last_filler = (has_no_records && !self.rules.may_delete).then_some(goal - 1);
        copied.change_alignment(|alignment| {
            (alignment.is_padding, alignment.last_copy) = (false, alignment.last_copy.max(last_filler));
        });
        (copied.adopts_sequences, self.must_store) = (false, true);
    }
}
