//! Counts off what the target already holds beyond the position, as the same source offsets are fetched again.
//!
//! Records are counted one by one, which is exact as long as the source still has all of them. Where compaction may have removed some,
//! source offsets are counted instead: those of the position's layout, or all of them if offsets are equal.

use strait_wire::batch::{BatchError, Record, open};

use super::copied::Copied;
use super::outcome::Interruption;
use super::read_back::{Comparison, Subject};
use super::rules::Rules;
use super::window::Window;
use super::writer::Writer;
use crate::copy::identity::Origin;
use crate::copy::pieces;
use crate::copy::state::PartitionState;
use crate::rewrite::{Prepared, PreparedKind, SkipReason, SourceRun};

/// Moves the position of a running partition over records without writing them.
pub(super) struct Counter<'a> {
    pub(super) window: &'a mut Window,
    pub(super) copied: &'a mut Copied,
    pub(super) writer: &'a mut Writer,
    pub(super) rules: &'a Rules,
}

/// What becomes of a fetched item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Admission {
    /// It is counted off or queued.
    Admitted,
    /// The position passes it only with a later record that both sides have.
    PassedBy,
    /// It is fetched again when the target was read.
    Postponed,
    /// The target has other records in its place.
    Replaced,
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

    /// Compares an item with the copies that it would be counted off for.
    pub(super) fn compare(&mut self, item: &Prepared) -> Admission {
        if self.window.uncounted.total() == 0 {
            return Admission::Admitted;
        }
        let (counted, written_end) = (self.counted_records(item), self.written_end());
        // Only a later leader epoch gives a reason for doubt where nothing is left to compare.
        let is_suspect = item.leader_epoch > self.copied.position.leader_epoch && self.window.is_idle();
        let read_back = &mut self.window.read_back;
        match (read_back.compare(item.origin, &counted), written_end) {
            (Comparison::Unread, _) => {
                read_back.ask(Subject::Counted);
                return Admission::Postponed;
            }
            (Comparison::Other, _) => return Admission::Replaced,
            (Comparison::Same(copy), _) => {
                (self.copied.position.target_fingerprint, read_back.last_record) = (Some(copy), None);
            }
            (Comparison::NothingInCommon, _) if !is_suspect => {}
            (Comparison::NothingInCommon, None) if item.records() == 0 => return Admission::PassedBy,
            (Comparison::NothingInCommon, None)
                if counted.is_empty() && self.window.uncounted.of(item.origin) == 0 =>
            {
                return Admission::Replaced;
            }
            (Comparison::NothingInCommon, None) => {}
            // If the target's cleaner has removed a true copy, both sides have the later record that replaced it.
            (Comparison::NothingInCommon, Some(end)) => {
                read_back.has_skipped |=
                    item.records() > 0 && item.source_base < end && !read_back.is_incomplete;
                if read_back.has_skipped || item.records() == 0 && item.source_next < end {
                    let is_last = item.source_next >= end.min(self.rules.source_end) && read_back.has_skipped;
                    return if is_last { Admission::Replaced } else { Admission::PassedBy };
                }
            }
        }
        Admission::Admitted
    }

    /// The records of an item that the target should have, each with the sequence of its copy, or with its offset if that is the same.
    fn counted_records(&self, item: &Prepared) -> Vec<(i64, Record)> {
        let position = &self.copied.position;
        let sequence =
            |index: usize| i64::from(position.sequences.get(item.origin).advance(index as i64).value());
        let (written_end, written) = (self.written_end(), self.window.uncounted.of(item.origin));
        let laid_out = written_end.zip(position.layout.as_ref()).map(|(end, layout)| {
            let spans = layout.spans(position.source_offset..end.min(item.source_next));
            Vec::from_iter(spans.filter(|(origin, _)| *origin == item.origin).flat_map(|(_, span)| span))
        });
        let offsets = item.runs().into_iter().flat_map(|run| run.source_base..run.source_end());
        let keys = offsets.enumerate().map(|(index, offset)| match (&laid_out, written_end) {
            (Some(laid_out), _) => laid_out.binary_search(&offset).ok().map(sequence),
            (None, Some(end)) => (offset < end).then_some(offset),
            (None, None) => ((index as i64) < written).then(|| sequence(index)),
        });
        keys.zip(self.records_of(item)).filter_map(|(key, record)| Some((key?, record))).collect()
    }

    /// None if the item is a range without data, or a batch that can't be opened.
    pub(super) fn records_of(&self, item: &Prepared) -> Vec<Record> {
        let limit = self.rules.settings.decompression_limit;
        item.batch().and_then(|batch| open(batch, limit).ok()).unwrap_or_default()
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

/// The runs of the first `records` records.
fn first_of(mut runs: Vec<SourceRun>, records: i64) -> Vec<SourceRun> {
    runs.retain_mut(|run| {
        run.count = run.count.min(records - run.index);
        run.count > 0
    });
    runs
}
