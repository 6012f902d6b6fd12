//! What the end of the remote partition means for a partition that keeps its offsets.
//!
//! The end alone is not the position: if a stray marker took a record's offset, resuming there would lose that record. So the records
//! beyond the position are counted by their sequences, as in every partition. A compacted source cannot be counted. There the
//! *offsets* are counted instead, which is exact if the target's log shows only our batches and markers, and if no marker can have
//! come twice. The partition ensures the latter by waiting until no earlier request can arrive before it fills a gap.

use super::SameOffsets;
use super::doubt::Doubt;
use crate::copy::alignment::{Alignment, LateRange};
use crate::copy::identity::Origin;
use crate::copy::partition::copied::Copied;
use crate::copy::partition::end_verdict::EndVerdict;
use crate::copy::partition::rules::Rules;
use crate::copy::partition::uncounted::{CountedOffsets, RemoteLog, Uncounted, possibly_late};
use crate::copy::position::{Position, Sequence, TargetEnd};
use crate::copy::state::PartitionState;
use crate::offset_map::OffsetMap;

impl SameOffsets {
    /// Takes in the end that a recovery has read. Returns `None` if it remains to be judged as in every partition.
    pub(in crate::copy::partition) fn on_target_end(
        &mut self,
        tail: &TargetEnd,
        copied: &mut Copied,
        rules: &Rules,
        is_new_at_target: bool,
    ) -> Option<EndVerdict> {
        let Some(extent) = tail.extent.filter(|extent| extent.leader_end == tail.log_end) else {
            return Some(EndVerdict::AwaitReplicas);
        };
        self.remote = RemoteLog { start: extent.log_start, end: tail.log_end };
        self.padding.start_over();
        if copied.position.alignment.is_none() {
            // A partition that has lost its copies looks like a new one, and padding would hide that loss.
            let missing = copied.position.target_offset - tail.log_end;
            if missing > 0 && !copied.adopts_sequences {
                return Some(EndVerdict::truncated(&copied.position, missing));
            }
            if let Some(detail) = self.obstacle(tail, copied) {
                return Some(EndVerdict::Stop(PartitionState::Diverged { detail }));
            }
            self.begin_keeping_offsets(copied, is_new_at_target);
        }
        if let Some(verdict) = self.judge_fillers(tail, &copied.position) {
            return Some(verdict);
        }
        self.report_beyond_left_position(tail, copied);
        if tail.log_end == 0 {
            copied.forget_differences();
        }
        let position = &copied.position;
        // Padding would hide that loss, and delete the remaining records too.
        let has_lost_records = copied.is_unused
            && self.padding(position).is_none()
            && tail.log_end < position.target_offset.min(position.source_offset);
        if !copied.adopts_sequences || has_lost_records {
            return None;
        }
        self.adopt_sequences(tail, copied, rules);
        self.pad_behind_present_records(copied);
        Some(EndVerdict::Adopted)
    }

    /// Whatever has arrived since padding began is deleted with the fillers, so it must not include another producer's records.
    fn judge_fillers(&self, tail: &TargetEnd, position: &Position) -> Option<EndVerdict> {
        let has_begun = position.alignment.as_ref().is_some_and(|one| one.is_padding && !one.has_no_fillers);
        let first = self.remote.start.max(position.target_offset);
        if !(has_begun && self.rules.may_delete && self.pads_with_fillers(position) && first < tail.log_end) {
            return None;
        }
        if tail.batches.is_none() {
            return Some(EndVerdict::SearchLog);
        }
        (tail.foreign_end > first).then(|| {
            let detail = format!(
                "another producer has written to the remote partition while Strait was padding it, for example at its offset {}. Stop that \
                 producer. `strait repair recopy` then saves its records, and copies the topic again",
                tail.foreign_end - 1
            );
            EndVerdict::Stop(PartitionState::Diverged { detail })
        })
    }

    fn is_remote_empty_at(&self, source_offset: i64) -> bool {
        self.remote.start == self.remote.end && self.remote.end <= source_offset
    }

    /// Why a position that was stored without this mode cannot continue in it: the remote partition has records at other offsets.
    fn obstacle(&self, tail: &TargetEnd, copied: &Copied) -> Option<String> {
        let (source_offset, target_offset) = (copied.position.source_offset, copied.position.target_offset);
        let is_continued =
            tail.log_end == target_offset || !copied.adopts_sequences && !tail.sequences.is_empty();
        if source_offset == target_offset && is_continued && !self.is_remote_empty_at(source_offset) {
            // A marker of the flow's own can make up for an offset that the source lacks.
            return (!copied.map.has_equal_offsets()).then(|| {
                "`offsets = \"same\"` is not possible: the remote partition ends at the same offset as its source, but has earlier records \
                 at other offsets. `strait repair recopy` copies the topic again"
                    .to_owned()
            });
        }
        let is_possible = self.is_remote_empty_at(source_offset);
        (!is_possible).then(|| {
            format!(
                "`offsets = \"same\"` is not possible, because the existing copy has not kept the source's offsets: the source's \
                 next record has offset {source_offset}, and would get offset {} at the target. `strait repair recopy` copies the topic again",
                tail.log_end
            )
        })
    }

    fn begin_keeping_offsets(&mut self, copied: &mut Copied, is_new_at_target: bool) {
        let position = &mut copied.position;
        let is_empty = self.is_remote_empty_at(position.source_offset);
        let is_padding = is_empty && self.remote.end < position.source_offset;
        // Records that the offset map does not know were copied by somebody else, or before the map was lost.
        let (first_offset, last_offset) = (self.remote.start, copied.map.translates_from().target - 1);
        let unchecked = (!is_empty && first_offset <= last_offset).then_some(LateRange {
            first_offset,
            last_offset,
            shift: 0,
        });
        position.alignment = Some(Alignment {
            is_padding,
            padded: is_padding.then_some((self.remote.end, position.source_offset)),
            late: unchecked.into_iter().collect(),
            ..Alignment::default()
        });
        position.layout = None;
        self.must_store = true;
        if is_empty {
            (position.target_offset, copied.adopts_sequences) = (self.remote.end, true);
            position.restart_sequences();
            copied.map = OffsetMap::new(position.source_offset, position.source_offset);
        }
        if is_empty && is_new_at_target {
            self.doubt = Doubt::None;
        }
    }

    fn report_beyond_left_position(&mut self, tail: &TargetEnd, copied: &mut Copied) {
        let left = copied.position.alignment.as_mut().and_then(|alignment| alignment.left_position.take());
        let Some(left) = left else { return };
        // After a restart, fillers would pass for such records.
        self.must_store = true;
        copied.mark_changed();
        let (before, room) =
            (Sequence::from_offset(left.sequence.into()), tail.log_end - copied.position.target_offset);
        let own = tail.sequences.iter().find(|(origin, _)| *origin == Origin::SOURCE);
        // More records than offsets mean that the target has lost some, or that the sequence was only a lower bound.
        let records = own.map_or(0, |(_, next)| next.since(before)).min(room);
        let has_other_origins = tail.sequences.iter().any(|(origin, _)| origin != Origin::SOURCE);
        if records > 0 || has_other_origins && room > 0 {
            copied.report_late(possibly_late(left.source_offset, records, tail.log_end));
        }
    }

    fn adopt_sequences(&mut self, tail: &TargetEnd, copied: &mut Copied, rules: &Rules) {
        copied.is_unused = false;
        tail.sequences.iter().for_each(|(origin, sequence)| copied.position.sequences.set(origin, sequence));
        let (source_offset, target_offset) = (copied.position.source_offset, copied.position.target_offset);
        if self.padding(&copied.position).is_none() {
            if !tail.sequences.is_empty() {
                copied.add_repeated(tail.log_end - target_offset);
            }
            // A position that lists no sequence would be adopted again after a restart.
            copied.position.sequences.advance(Origin::SOURCE, 0);
            (copied.position.target_offset, copied.adopts_sequences) =
                (tail.log_end.min(source_offset), false);
            copied.mark_changed();
            copied.map = OffsetMap::new(source_offset, source_offset);
            self.on_counted(Uncounted::default(), tail, copied, rules);
        } else if tail.log_end > target_offset {
            // Records that the map does not know may follow the old position, and those beyond the padding are written again.
            copied.add_repeated(tail.log_end - source_offset);
            copied.map = OffsetMap::new(source_offset, source_offset);
        }
    }

    /// The target has the `written` records beyond the position. Returns what is counted off: in a compacted topic, their offsets.
    pub(in crate::copy::partition) fn on_counted(
        &mut self,
        written: Uncounted,
        tail: &TargetEnd,
        copied: &mut Copied,
        rules: &Rules,
    ) -> Uncounted {
        let markers = tail.extent.and_then(|extent| extent.own_markers).unwrap_or(0);
        if !rules.write.source_is_compacted {
            copied.report_late(early(&copied.position, written.total(), tail.log_end - markers));
            return written;
        }
        let position = &mut copied.position;
        let (source_offset, target_offset, end) =
            (position.source_offset, position.target_offset, tail.log_end);
        let (all, records, has_seen_excess) =
            (written.total(), written.of(Origin::SOURCE), self.rounds.take_excess());
        self.needs_anchor = all == 0 && end > target_offset;
        if all == 0 {
            return written;
        }
        for (origin, sequence) in tail.sequences.iter().filter(|(origin, _)| *origin != Origin::SOURCE) {
            position.sequences.set(origin, sequence);
        }
        let next_sequence = position.sequences.get(Origin::SOURCE).advance(records);
        if !has_seen_excess && end - target_offset <= all + markers && target_offset == source_offset {
            return Uncounted::offsets(end - source_offset, CountedOffsets { next_sequence, records });
        }
        // It is unknown which records these are. Writing them again in order leaves each key with its right value.
        self.must_store = true;
        position.sequences.set(Origin::SOURCE, next_sequence);
        position.target_offset = end;
        copied.add_repeated(records);
        let shift = (end - source_offset - records).max(target_offset - source_offset);
        copied.report_late(Some(LateRange { first_offset: source_offset, last_offset: end - 1, shift }));
        Uncounted::default()
    }
}

/// The range of the `records` beyond the position, if they do not fit between it and `end`, the end of the log without the markers
/// there. The target then accepted the first of them after it had lost earlier markers.
fn early(position: &Position, records: i64, end: i64) -> Option<LateRange> {
    let (first_offset, shift) = (position.source_offset, end - records - position.source_offset);
    let is_early = records > 0 && end - records < position.target_offset && shift != 0;
    is_early.then_some(LateRange { first_offset, last_offset: first_offset + records - 1, shift })
}
