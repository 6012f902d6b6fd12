//! Counts off what the target already holds beyond the position, as the same source offsets are fetched again.
//!
//! Records are counted one by one, which is exact as long as the source still has all of them. Where compaction may have removed some,
//! source offsets are counted instead: those of the position's layout, or all of them if offsets are equal.

use strait_wire::batch::BatchError;

use super::comparison::EpochStart;
use super::copied::Copied;
use super::outcome::Interruption;
use super::rules::Rules;
use super::window::Window;
use super::writer::Writer;
use crate::copy::identity::Origin;
use crate::copy::pieces;
use crate::copy::position::Position;
use crate::copy::state::PartitionState;
use crate::rewrite::{Prepared, PreparedKind, SkipReason, SourceRun};

/// Moves the position of a running partition over records without writing them.
pub(super) struct Counter<'a> {
    pub(super) window: &'a mut Window,
    pub(super) copied: &'a mut Copied,
    pub(super) writer: &'a mut Writer,
    pub(super) rules: &'a Rules,
}

/// What retention has deleted beyond the position.
pub(super) struct RetentionGap {
    /// The first and last source offset that never reached the target. The range may be empty.
    pub(super) lost: (i64, i64),
    /// The position must still jump to the source's first offset.
    pub(super) needs_jump: bool,
}

impl Counter<'_> {
    /// The source offset up to which the target holds a compacted topic beyond the position, if its offsets are counted.
    pub(super) fn written_end(&self) -> Option<i64> {
        let (uncounted, position) = (&self.window.uncounted, &self.copied.position);
        match self.writer {
            _ if !self.rules.write.source_is_compacted => None,
            Writer::Appending(_) => uncounted.layout_end(position),
            Writer::SameOffsets(_) => {
                let written = Some(uncounted.of(Origin::SOURCE)).filter(|written| *written > 0);
                written.map(|written| position.source_offset + written)
            }
        }
    }

    /// Whether `item` may be counted off or queued. Otherwise it begins a leader epoch that must first be compared with the target.
    pub(super) fn admits(&mut self, item: &Prepared) -> bool {
        let (position, limit) = (&self.copied.position, self.rules.settings.decompression_limit);
        if self.window.epoch_check.is_comparing() {
            return false;
        }
        let (written_end, keeps_offsets) = (self.written_end(), self.writer.same_offsets().is_some());
        if self.window.epoch_check.is_searching(position) {
            let uncounted = &self.window.uncounted;
            let counted = |offset: i64| match written_end.filter(|end| offset < *end) {
                Some(_) if keeps_offsets => Some(offset),
                Some(_) => uncounted.target_offset(item.origin, counted_below(offset, position), position),
                None => None,
            };
            self.window.epoch_check.search_in(item, counted, limit);
            return false;
        }
        if item.leader_epoch <= position.leader_epoch || !self.window.is_idle() {
            return true;
        }
        // The target holds these records, although compaction has removed them at the source.
        let compacted = written_end.map_or(0, |end| counted_below(end.min(item.source_base), position));
        if self.window.uncounted.total() <= compacted {
            return true;
        }
        let target_offset = match written_end.filter(|_| keeps_offsets) {
            Some(_) => Some(item.source_base),
            None => self.window.uncounted.target_offset(item.origin, compacted, position),
        };
        // A range without records must not take the position into the later epoch: the next record will. A batch that can't be opened
        // can only be passed on closed, so the count is all there is.
        item.batch().is_some() && !self.window.epoch_check.begin(item, target_offset, limit)
    }

    /// Whether a search has shown that both sides have no offset with a record in common.
    pub(super) fn has_searched_in_vain(&self) -> bool {
        let is_passed = |end: i64| self.window.fetch_offset >= end.min(self.rules.source_end);
        self.window.epoch_check.is_searching(&self.copied.position)
            && self.written_end().is_some_and(is_passed)
    }

    /// The target has the records of a later leader epoch, so the count continues in it.
    pub(super) fn enter_epoch(&mut self, EpochStart { source_offset, leader_epoch }: EpochStart) {
        if let Some(end) = self.written_end() {
            self.count_offsets(end.min(source_offset), leader_epoch);
        }
        (self.copied.position.source_offset, self.copied.position.leader_epoch) =
            (source_offset, leader_epoch);
        self.copied.on_moved();
        self.window.fetch_from(&self.copied.position);
    }

    /// Moves the position over what the target already holds of `item`, and returns the rest.
    pub(super) fn without_written(&mut self, mut item: Prepared) -> Result<Option<Prepared>, BatchError> {
        let limit = self.rules.settings.decompression_limit;
        self.drop_layout_if_refuted(&item);
        if let Some(written_end) = self.written_end() {
            self.count_offsets(written_end.min(item.source_next), item.leader_epoch);
            if item.source_next <= written_end {
                return Ok(None);
            }
            item = pieces::from_offset(item, written_end, limit)?;
        }
        let written = self.window.uncounted.of(item.origin).min(item.records());
        if written == 0 {
            return Ok(Some(item));
        }
        let first = usize::try_from(written).unwrap_or(usize::MAX);
        let rest =
            (written < item.records()).then(|| pieces::without_first(&item, first, limit)).transpose()?;
        let counted = first_of(item.runs(), written);
        self.count_off(item.origin, &counted);
        let position = &mut self.copied.position;
        position.source_offset = rest.as_ref().map_or(item.source_next, |rest| rest.source_base);
        position.leader_epoch = item.leader_epoch;
        if self.writer.same_offsets().is_some() {
            // The offsets behind the last record that was counted may not be filled yet.
            position.source_offset =
                counted.last().map_or(item.source_base, |run| run.source_base + run.count);
            position.target_offset = position.target_offset.max(position.source_offset);
        }
        self.copied.on_moved();
        Ok(rest)
    }

    fn count_off(&mut self, origin: Origin, runs: &[SourceRun]) {
        self.window.uncounted.count_off(origin, runs, self.copied, self.writer.remote());
    }

    /// The target holds a record for each counted source offset below `end`, whether or not the source still has it.
    fn count_offsets(&mut self, end: i64, leader_epoch: i32) {
        let offsets = self.copied.position.source_offset..end;
        if offsets.is_empty() {
            return;
        }
        let spans = match &self.copied.position.layout {
            Some(layout) => layout.spans(offsets).collect(),
            None => vec![(Origin::SOURCE, offsets)],
        };
        for (origin, span) in spans {
            self.count_off(
                origin,
                &[SourceRun { source_base: span.start, index: 0, count: span.end - span.start }],
            );
        }
        let position = &mut self.copied.position;
        (position.source_offset, position.leader_epoch) = (end, leader_epoch);
        self.window.uncounted.correct_for_markers(position, self.writer.remote());
        self.copied.on_moved();
    }

    /// No record was written for an offset that has a marker. A layout that says otherwise is not the one that was stored last, because
    /// the state topic has lost its end.
    fn drop_layout_if_refuted(&mut self, item: &Prepared) {
        if matches!(item.kind, PreparedKind::Skipped(SkipReason::Control))
            && self.window.uncounted.layout_end(&self.copied.position) >= Some(item.source_next)
        {
            let offsets = item.source_next - 1..item.source_next;
            self.copied.position.layout.take_if(|layout| layout.records_in(offsets) > 0);
        }
    }

    /// The source no longer yields the records that the target holds beyond the position, and counting on would drop later ones in
    /// their place. Unless offsets are counted, the rest is copied again and reported as repeated.
    pub(super) fn give_up(&mut self) {
        if self.window.uncounted.total() > 0 && self.written_end().is_none() {
            let repeated = self.window.uncounted.pass_over(self.copied, self.writer.remote());
            self.copied.add_repeated(repeated);
            self.copied.mark_changed();
        }
    }

    /// Fails while a late request could take the sequences of the records behind a jump. With equal offsets it would show as a shift.
    pub(super) fn prepare_jump(&mut self) -> Result<(), Interruption> {
        self.writer.appending_mut().map_or(Ok(()), |appending| appending.late.rule_out())
    }

    /// The position is about to jump. What the target holds beyond it is not what comes next at another place.
    pub(super) fn abandon(&mut self) {
        if self.window.uncounted.pass_over(self.copied, self.writer.remote()) > 0 {
            self.copied.break_map();
        }
    }

    /// The source holds nothing below `log_start`, which is beyond the fetch offset of an idle partition.
    pub(super) fn on_retention_gap(&mut self, log_start: i64) -> Result<RetentionGap, Interruption> {
        if let Some(written_end) =
            self.written_end().or(self.window.uncounted.layout_end(&self.copied.position))
        {
            self.count_offsets(written_end.min(log_start), -1);
            (self.window.fetch_offset, self.window.fetched_epoch) = (self.copied.position.source_offset, -1);
        }
        let mut lost = (self.window.fetch_offset, log_start - 1);
        if self.window.fetch_offset == log_start {
            return Ok(RetentionGap { lost, needs_jump: false });
        }
        self.prepare_jump()?;
        if self.window.uncounted.total() > 0 {
            self.count_deleted(lost)?;
            lost.0 = lost.0.max(self.copied.position.source_offset);
        }
        Ok(RetentionGap { lost, needs_jump: true })
    }

    /// The target holds records beyond the position, and the source has deleted offsets by which they would be counted.
    /// Sequences can't tell how many of these were markers or aborted records. A partition that never had a gap is taken to have none
    /// there: no record is skipped by that, and those that come twice if it is wrong count as repeated. Any other partition stops,
    /// unless it keeps its offsets and the records fill the target without a gap, which proves that they had none at the source.
    fn count_deleted(&mut self, (first, last): (i64, i64)) -> Result<(), Interruption> {
        let (written, source_base) = (self.window.uncounted.total(), self.copied.position.source_offset);
        let has_other_origins =
            self.window.uncounted.has_other_origins() || self.window.sequences.has_other_origins();
        let is_proven = self.writer.remote().is_some_and(|remote| remote.end == source_base + written);
        if !(is_proven || self.copied.position.is_gap_free()) || has_other_origins {
            let detail = format!(
                "source records {first} to {last} were deleted, and {written} of the records after source offset {source_base} are \
                 already at the target; if you reset the partition to the earliest offset, up to {written} records are copied twice"
            );
            return Err(Interruption::Stop(PartitionState::Diverged { detail }));
        }
        self.window.uncounted.report(self.copied, self.writer.remote());
        // The others are still at the source, and are counted when they are fetched.
        let count = written.min(last + 1 - source_base);
        self.count_off(Origin::SOURCE, &[SourceRun { source_base, index: 0, count }]);
        self.copied.position.source_offset += count;
        if !is_proven {
            self.copied.add_repeated(count);
        }
        self.copied.on_moved();
        Ok(())
    }
}

/// How many of the source offsets between the position and `end` are counted.
fn counted_below(end: i64, position: &Position) -> i64 {
    let all = (end - position.source_offset).max(0);
    position.layout.as_ref().map_or(all, |layout| layout.records_in(position.source_offset..end))
}

/// The runs of the first `records` records.
fn first_of(mut runs: Vec<SourceRun>, records: i64) -> Vec<SourceRun> {
    runs.retain_mut(|run| {
        run.count = run.count.min(records - run.index);
        run.count > 0
    });
    runs
}
