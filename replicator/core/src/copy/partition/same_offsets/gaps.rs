//! Source offsets without a record. The queue has a *gap* for those that markers will take. The holes of a compacted topic have no
//! item: they are what is missing before or inside a batch.

use super::SameOffsets;
use super::doubt::{LATE_REQUEST_MS, STAND_STILL_MS};
use crate::copy::partition::copied::Copied;
use crate::copy::partition::outcome::Interruption;
use crate::copy::partition::rules::Rules;
use crate::copy::partition::window::Window;
use crate::copy::pieces;
use crate::offset_map::OffsetMap;
use crate::rewrite::{Prepared, PreparedKind, SkipReason};

impl SameOffsets {
    /// Queues an item that the target does not have yet, and the gap before it.
    pub(in crate::copy::partition) fn enqueue(
        &mut self,
        item: Prepared,
        window: &mut Window,
        copied: &mut Copied,
        rules: &Rules,
    ) -> Result<(), Interruption> {
        let Some(batch) = item.batch() else {
            let is_hole = item.source_base > window.queue_end(&copied.position)
                || matches!(item.kind, PreparedKind::Skipped(SkipReason::Empty | SkipReason::BelowPosition));
            if is_hole && rules.write.source_is_compacted {
                return Ok(());
            }
            return self.enqueue_gap(item.source_next, item.leader_epoch, window, copied, rules);
        };
        if batch.header().attributes.is_transactional() {
            self.require_markers()?;
        }
        if rules.is_old(&item) {
            // The target may expire the producer, and would then write a late request a second time.
            self.doubt.require_quiet(LATE_REQUEST_MS)?;
        }
        if rules.write.source_is_compacted {
            return self.enqueue_with_holes(without_trailing_hole(item), window, copied);
        }
        let cuts = item.runs().iter().skip(1).map(|run| run.source_base).collect();
        for piece in pieces::cut(item, &cuts, rules.settings.decompression_limit)? {
            self.enqueue_gap(piece.source_base, piece.leader_epoch, window, copied, rules)?;
            window.queue.push_back(without_trailing_hole(piece));
        }
        Ok(())
    }

    fn enqueue_with_holes(
        &mut self,
        item: Prepared,
        window: &mut Window,
        copied: &mut Copied,
    ) -> Result<(), Interruption> {
        let filled_until = window.queue_end(&copied.position).max(self.remote.end);
        if copied.note_holes(&item, filled_until) {
            self.doubt.require_quiet(LATE_REQUEST_MS)?;
        }
        window.queue.push_back(item);
        self.pass_filled(window, copied);
        if std::mem::take(&mut self.needs_anchor) {
            self.must_store = true;
            copied.position.target_offset = copied.position.target_offset.max(self.remote.end);
        }
        Ok(())
    }

    /// A hole at the end of the source has no next record, so markers take it.
    pub(in crate::copy::partition) fn enqueue_trailing_hole(
        &self,
        window: &mut Window,
        copied: &mut Copied,
        rules: &Rules,
    ) -> Result<(), Interruption> {
        if window.fetch_offset < rules.source_end || window.uncounted.total() > 0 {
            return Ok(());
        }
        self.enqueue_gap(window.fetch_offset, window.fetched_epoch, window, copied, rules)
    }

    /// Markers will take the offsets from the end of the queue to `end`, unless the target has them by then.
    fn enqueue_gap(
        &self,
        end: i64,
        leader_epoch: i32,
        window: &mut Window,
        copied: &mut Copied,
        rules: &Rules,
    ) -> Result<(), Interruption> {
        let begin = window.queue_end(&copied.position);
        if end <= begin {
            return Ok(());
        }
        if end > self.remote.end {
            self.require_markers()?;
            // After a crash, the offsets of a compacted topic are trusted and not counted, so no marker may ever come twice.
            let quiet_ms = if rules.write.source_is_compacted { LATE_REQUEST_MS } else { STAND_STILL_MS };
            self.doubt.require_quiet(quiet_ms)?;
        }
        let last_gap = window.queue.iter_mut().next_back().filter(|last| last.is_gap());
        match last_gap {
            Some(gap) => (gap.source_next, gap.leader_epoch) = (end, leader_epoch),
            None => window.queue.push_back(Prepared::skipped(begin, end, leader_epoch, SkipReason::Gap)),
        }
        self.pass_filled(window, copied);
        Ok(())
    }

    /// Moves the position over the offsets without a record that the target has already, when nothing is in flight before them.
    pub(in crate::copy::partition) fn pass_filled(&self, window: &mut Window, copied: &mut Copied) {
        let Some(front) = window.queue.iter_mut().next().filter(|_| window.in_flight.is_empty()) else {
            return;
        };
        let end = self.remote.end.min(if front.is_gap() { front.source_next } else { front.source_base });
        if end <= copied.position.source_offset {
            return;
        }
        front.source_base = front.source_base.max(end);
        (copied.position.source_offset, copied.position.leader_epoch) = (end, front.leader_epoch);
        copied.position.target_offset = copied.position.target_offset.max(end);
        // An offset without a record is translated to itself, unless late records have taken it.
        let first = copied.map.end().source.max(copied.map.end().target);
        if copied.may_have_unmapped_from(first) {
            // No record is early, so a group that continues here skips none.
            copied.map = OffsetMap::new(end, end);
        } else if first < end && copied.map.push(first, first, end - first).is_err() {
            copied.restart_map();
        }
        copied.on_moved();
        if front.is_gap() && front.source_next == end {
            window.queue.pop_skipped();
            self.pass_filled(window, copied);
        }
    }
}

/// The batch, ending behind its last record.
pub(super) fn without_trailing_hole(item: Prepared) -> Prepared {
    let source_next = item.runs().last().map_or(item.source_next, |run| run.source_base + run.count);
    Prepared { source_next, ..item }
}
