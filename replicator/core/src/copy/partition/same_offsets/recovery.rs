//! What the end of the remote partition means for a partition that keeps its offsets.
//!
//! The end alone is not the position: if a stray marker took a record's offset, resuming there would lose that record. So the records
//! beyond the position are counted by their sequences, as in every partition. A compacted source cannot be counted. There the
//! *offsets* are counted instead, which is exact if the target's log shows only our batches and markers, and if no marker can have
//! come twice. The partition ensures the latter by waiting until no earlier request can arrive before it fills a gap.

use super::super::intake::IntakeError;
use super::super::{PartitionReplicator, Phase, Sequence, TargetEnd};
use crate::copy::alignment::{Alignment, LateRange};
use crate::copy::identity::Origin;
use crate::copy::state::PartitionState;
use crate::offset_map::OffsetMap;

/// How long the end of the remote partition must have been left alone before markers are written. Requests of a dead process or a
/// lost connection that are queued at the broker have been served by then.
pub(super) const STAND_STILL_MS: u64 = 2_000;
pub(super) use super::super::late_requests::LONGEST_DELAY_MS as LATE_REQUEST_MS;

/// A request without a response, or one of an earlier instance, may still reach the target.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Doubt {
    /// When the target's end was first read afterwards.
    since_ms: Option<u64>,
    /// How much later it was last read.
    waited_ms: u64,
}

/// The offsets of a compacted topic that the target holds beyond the position are being counted off.
#[derive(Clone, Copy, Debug)]
pub(super) struct Counting {
    /// The sequence behind them, and how many of them have a sequence.
    next_sequence: Sequence,
    records: i64,
}

impl PartitionReplicator {
    pub(in crate::copy::partition) fn doubt_again(&mut self) {
        if let Some(same) = &mut self.same {
            same.doubt = Some(Doubt::default());
        }
    }

    pub(in crate::copy::partition) fn on_reading_aligned_end(&mut self, now_ms: u64) {
        if let Some(doubt) = self.same.as_mut().and_then(|same| same.doubt.as_mut()) {
            doubt.waited_ms = now_ms.saturating_sub(*doubt.since_ms.get_or_insert(now_ms));
        }
    }

    /// Fails unless the target's end was read at least this long after the last request that may still arrive.
    pub(super) fn require_quiet(&self, duration_ms: u64) -> Result<(), IntakeError> {
        match self.same.as_ref().and_then(|same| same.doubt).filter(|doubt| doubt.waited_ms < duration_ms) {
            Some(doubt) => Err(IntakeError::InDoubtUntil(doubt.since_ms.unwrap_or(0) + duration_ms)),
            None => Ok(()),
        }
    }

    /// Takes in the target's end. Returns false if the records beyond the position remain to be counted.
    pub(in crate::copy::partition) fn on_aligned_end(&mut self, tail: &TargetEnd, now_ms: u64) -> bool {
        let Some(same) = &mut self.same else {
            self.stop_keeping_offsets();
            return false;
        };
        let Some(extent) = tail.extent.filter(|extent| extent.leader_end == tail.log_end) else {
            // The leader has offsets that its followers lack. They count when they are replicated or lost.
            self.reset(now_ms);
            return true;
        };
        (same.target_end, same.log_start) = (tail.log_end, extent.log_start);
        (same.deleted_below, same.has_fetched, same.counting) = (None, false, None);
        if self.position.alignment.is_none() && !self.begin_keeping_offsets(tail, extent.log_start) {
            return true;
        }
        self.report_beyond_left_position(tail);
        if !self.adopt_sequences {
            return false;
        }
        tail.sequences.iter().for_each(|(origin, sequence)| self.position.sequences.set(origin, sequence));
        if self.padding().is_none() {
            if !tail.sequences.is_empty() {
                self.repeated += (tail.log_end - self.position.target_offset).max(0).unsigned_abs();
            }
            self.position.sequences.set(Origin::SOURCE, self.position.sequences.get(Origin::SOURCE));
            self.position.target_offset = tail.log_end.min(self.position.source_offset);
            (self.adopt_sequences, self.position_changed) = (false, true);
            self.map = OffsetMap::new(self.position.source_offset, self.position.source_offset);
            self.on_counted(&[], tail);
        } else if tail.log_end > self.position.target_offset {
            // Records that the map does not know may follow the old position, and those beyond the padding are written again.
            let source_offset = self.position.source_offset;
            self.repeated += (tail.log_end - source_offset).max(0).unsigned_abs();
            self.map = OffsetMap::new(source_offset, source_offset);
        }
        self.tracks.clear();
        (self.phase, self.state) = (Phase::Running, PartitionState::Running);
        if self.padding().is_none() {
            self.pad_if_behind();
        }
        true
    }

    /// A position that was stored without this mode. Returns false if the remote partition has records at other offsets.
    fn begin_keeping_offsets(&mut self, tail: &TargetEnd, log_start: i64) -> bool {
        let (source_offset, target_offset) = (self.position.source_offset, self.position.target_offset);
        let is_empty = log_start == tail.log_end && tail.log_end <= source_offset;
        let is_continued =
            tail.log_end == target_offset || !self.adopt_sequences && !tail.sequences.is_empty();
        if !(is_empty || source_offset == target_offset && is_continued) {
            let detail = format!(
                "`offsets = \"same\"` is not possible: the copy continues at source offset {source_offset}, but the remote partition \
                 has offsets {log_start} to {}. `strait flow topic recopy` copies the topic again",
                tail.log_end - 1
            );
            self.stop(PartitionState::Diverged { detail });
            return false;
        }
        let is_padding = is_empty && tail.log_end < source_offset;
        self.position.alignment = Some(Alignment { is_padding, ..Alignment::default() });
        (self.position.marker_follows, self.position.continues_by_sequence) = (false, false);
        let is_first_start = self.is_new_at_target && is_empty;
        if is_empty {
            (self.position.target_offset, self.adopt_sequences) = (tail.log_end, true);
            self.position.restart_sequences();
            self.map = OffsetMap::new(source_offset, source_offset);
        }
        if let Some(same) = &mut self.same {
            same.must_store = true;
            same.doubt.take_if(|_| is_first_start);
        }
        true
    }

    /// The mode was switched off. The sequences beyond the position may be those of copies, which cannot be counted at the source.
    fn stop_keeping_offsets(&mut self) {
        if self.position.alignment.take().is_some() {
            self.position_changed = true;
            if self.rules.source_is_compacted {
                (self.position.sequences, self.adopt_sequences) = (Default::default(), true);
            }
        }
    }

    /// The target has `written` records of each origin beyond the position. In a compacted topic, their offsets are counted instead.
    pub(in crate::copy::partition) fn on_counted(&mut self, written: &[(Origin, i64)], tail: &TargetEnd) {
        let Some(same) = self.same.as_mut().filter(|_| self.rules.source_is_compacted) else { return };
        let (source_offset, target_offset, end) =
            (self.position.source_offset, self.position.target_offset, tail.log_end);
        let has_seen_excess = std::mem::take(&mut same.has_seen_excess);
        same.needs_anchor = written.is_empty() && end > target_offset;
        if written.is_empty() {
            return;
        }
        let all: i64 = written.iter().map(|(_, records)| records).sum();
        let records =
            written.iter().find(|(origin, _)| *origin == Origin::SOURCE).map_or(0, |(_, records)| *records);
        let markers = tail.extent.and_then(|extent| extent.own_markers).unwrap_or(0);
        let is_exact =
            !has_seen_excess && end - target_offset <= all + markers && target_offset == source_offset;
        let next_sequence = self.position.sequences.get(Origin::SOURCE).advance(records);
        same.counting = is_exact.then_some(Counting { next_sequence, records });
        same.must_store |= !is_exact;
        for (origin, sequence) in tail.sequences.iter().filter(|(origin, _)| *origin != Origin::SOURCE) {
            self.position.sequences.set(origin, sequence);
        }
        self.tracks.clear();
        self.written_batches = None;
        if is_exact {
            self.track(Origin::SOURCE).already_written = end - source_offset;
            return;
        }
        // It is unknown which records these are. Writing them again in order leaves each key with its right value.
        self.position.sequences.set(Origin::SOURCE, next_sequence);
        self.position.target_offset = end;
        self.repeated += records.unsigned_abs();
        let shift = (end - source_offset - records).max(target_offset - source_offset);
        let late = LateRange { first_offset: source_offset, last_offset: end - 1, shift };
        self.change_alignment(|alignment| alignment.add_late(late, false));
    }

    /// The position is about to jump. The offsets that are left to count include markers, so they are not a number of sequences.
    pub(in crate::copy::partition) fn stop_counting_offsets(&mut self) {
        let counting = self.same.as_mut().and_then(|same| same.counting.take());
        let Some(Counting { next_sequence, .. }) = counting.filter(|_| self.uncounted_records() > 0) else {
            return;
        };
        let track = self.track(Origin::SOURCE);
        (track.already_written, track.next_sequence) = (0, next_sequence);
        self.position.sequences.set(Origin::SOURCE, next_sequence);
        (self.position.target_offset, self.map_is_broken) = (self.target_end(), true);
    }

    /// Some offsets of a compacted topic were counted off. Markers among them have no sequence, so the position gets the lowest
    /// sequence that it can have.
    pub(in crate::copy::partition) fn on_offsets_counted(&mut self) {
        let Some(Counting { next_sequence, records }) = self.same.as_ref().and_then(|same| same.counting)
        else {
            return;
        };
        let left = self.track(Origin::SOURCE).already_written;
        let sequence = next_sequence.advance(-left.min(records));
        self.track(Origin::SOURCE).next_sequence = sequence;
        self.position.sequences.set(Origin::SOURCE, sequence);
        let most = self.target_end() - left.min(records);
        self.position.target_offset = if left == 0 { most } else { self.position.target_offset.min(most) };
    }
}
