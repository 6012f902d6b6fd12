//! Source offsets without a record. The queue has a *gap* for those that markers will take. The holes of a compacted topic have no
//! item: they are what is missing before or inside a batch.

use super::super::intake::IntakeError;
use super::super::{PartitionReplicator, data_of};
use super::recovery::{LATE_REQUEST_MS, STAND_STILL_MS};
use crate::copy::pieces;
use crate::offset_map::OffsetMap;
use crate::rewrite::{Prepared, PreparedKind, SkipReason};

impl PartitionReplicator {
    /// Queues an item that the target does not have yet, and the gap before it.
    pub(in crate::copy::partition) fn enqueue_aligned(&mut self, item: Prepared) -> Result<(), IntakeError> {
        let Some(batch) = data_of(&item) else {
            let is_hole = item.source_base > self.queue_end()
                || matches!(item.kind, PreparedKind::Skipped(SkipReason::Empty | SkipReason::BelowPosition));
            if is_hole && self.rules.source_is_compacted {
                return Ok(());
            }
            return self.enqueue_gap(item.source_next, item.leader_epoch);
        };
        if batch.header().attributes.is_transactional() {
            self.require_markers()?;
        }
        if self.is_old(&item) {
            // The target may expire the producer, and would then write a late request a second time.
            self.require_quiet(LATE_REQUEST_MS)?;
        }
        if self.rules.source_is_compacted {
            return self.enqueue_with_holes(without_trailing_hole(item));
        }
        let cuts = item.runs().iter().skip(1).map(|run| run.source_base).collect();
        for piece in pieces::cut(item, &cuts, self.settings.decompression_limit)? {
            self.enqueue_gap(piece.source_base, piece.leader_epoch)?;
            self.push_back(without_trailing_hole(piece));
        }
        Ok(())
    }

    fn enqueue_with_holes(&mut self, item: Prepared) -> Result<(), IntakeError> {
        let filled_until = self.queue_end().max(self.target_end());
        if self.note_holes(&item, filled_until) {
            self.require_quiet(LATE_REQUEST_MS)?;
        }
        self.push_back(item);
        self.pass_filled();
        if let Some(same) = self.same.as_mut().filter(|same| same.needs_anchor) {
            (same.needs_anchor, same.must_store) = (false, true);
            self.position.target_offset = self.position.target_offset.max(same.target_end);
        }
        Ok(())
    }

    /// A hole at the end of the source has no next record, so markers take it.
    pub(in crate::copy::partition) fn enqueue_trailing_hole(&mut self) -> Result<(), IntakeError> {
        let is_at_end = self.fetch_offset >= self.source_end && self.uncounted_records() == 0;
        if self.keeps_offsets() && is_at_end && self.history_allows_fetch() {
            self.enqueue_gap(self.fetch_offset, self.fetched_epoch)?;
        }
        Ok(())
    }

    /// Markers will take the offsets from the end of the queue to `end`, unless the target has them by then.
    fn enqueue_gap(&mut self, end: i64, leader_epoch: i32) -> Result<(), IntakeError> {
        let begin = self.queue_end();
        if end <= begin {
            return Ok(());
        }
        if end > self.target_end() {
            self.require_markers()?;
            // After a crash, the offsets of a compacted topic are trusted and not counted, so no marker may ever come twice.
            self.require_quiet(if self.rules.source_is_compacted {
                LATE_REQUEST_MS
            } else {
                STAND_STILL_MS
            })?;
        }
        match self.queue.back_mut().filter(|last| last.is_gap()) {
            Some(gap) => (gap.source_next, gap.leader_epoch) = (end, leader_epoch),
            None => self.push_back(Prepared::skipped(begin, end, leader_epoch, SkipReason::Gap)),
        }
        self.pass_filled();
        Ok(())
    }

    pub(super) fn require_markers(&self) -> Result<(), IntakeError> {
        let Some(Err(reason)) = self.same.as_ref().map(|same| &same.rules.abilities.markers) else {
            return Ok(());
        };
        Err(IntakeError::Unable(format!(
            "`offsets = \"same\"` needs markers for the source's transactions and gaps, but {reason}"
        )))
    }

    /// Moves the position over the offsets without a record that the target has already, when nothing is in flight before them.
    pub(in crate::copy::partition) fn pass_filled(&mut self) {
        let (target_end, is_free) = (self.target_end(), self.in_flight.is_empty());
        let Some(front) = self.queue.front_mut().filter(|_| is_free) else { return };
        let end = target_end.min(if front.is_gap() { front.source_next } else { front.source_base });
        if end <= self.position.source_offset {
            return;
        }
        front.source_base = front.source_base.max(end);
        (self.position.source_offset, self.position.leader_epoch) = (end, front.leader_epoch);
        self.position.target_offset = self.position.target_offset.max(end);
        // An offset without a record is translated to itself, unless late records have taken it.
        let first = self.map.end().source.max(self.map.end().target);
        if first < end && self.may_have_unmapped_from(first) {
            // No record is early, so a group that continues here skips none.
            self.map = OffsetMap::new(end, end);
        } else if first < end && self.map.push(first, first, end - first).is_err() {
            self.restart_map();
        }
        self.on_moved();
        if self.queue.pop_front_if(|front| front.is_gap() && front.source_next == end).is_some() {
            self.pass_filled();
        }
    }

    fn queue_end(&self) -> i64 {
        self.queue.back().map_or(self.sent_end(), |last| last.source_next)
    }

    pub(super) fn target_end(&self) -> i64 {
        self.same.as_ref().map_or(0, |same| same.target_end)
    }
}

/// The batch, ending behind its last record.
pub(super) fn without_trailing_hole(item: Prepared) -> Prepared {
    let source_next = item.runs().last().map_or(item.source_next, |run| run.source_base + run.count);
    Prepared { source_next, ..item }
}
