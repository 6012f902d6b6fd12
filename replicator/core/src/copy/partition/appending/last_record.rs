//! A remote partition that has caught up ends with a record, and not with the marker of the flow's transaction.
//!
//! Debezium, Karapace and others read a topic until they have seen the offset before its end, so they fail on a copy
//! that ends with a marker. The last record therefore stays out of the transaction, whose position points at that
//! record and begins a stretch. The coordinator writes markers only after it has answered the commit,
//! so the record is sent when a look at the target's end has shown the marker.

use super::Appending;
use crate::copy::partition::copied::Copied;
use crate::copy::partition::rules::Rules;
use crate::copy::partition::window::{LastRecord, Uncommitted, Window};
use crate::copy::pieces;
use crate::copy::position::Position;
use crate::rewrite::{Prepared, PreparedKind, SkipReason};

/// This many offsets before the source's end may all be markers, so the record before them counts as the last one.
/// Without such a limit every batch of a backlog would be opened to split a record off.
const TRAILING_OFFSETS: i64 = 64;

/// An abort adds a marker to the remote partition, which must not be taken for that of the next commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Abort {
    Seen,
    Begun,
    Completed,
}

impl Appending {
    /// Whether only an old last record is queued, which must wait because it would expire the producer too early.
    pub(in crate::copy::partition) fn delays_last_record(&self, window: &Window, rules: &Rules) -> bool {
        let is_old_record = |next: &Prepared| next.transactional && next.records() == 1 && rules.is_old(next);
        window.queue.batches() == 1
            && self.late.may_repeat_recent_batch()
            && rules.ends_with_record()
            && !window.holds_last_record()
            && window.queue.next_data().is_some_and(is_old_record)
            && has_fetched_all(window, rules)
    }

    /// Returns what is sent of `item`, which was just taken from the queue. The partition's last record goes back there.
    pub(super) fn without_last_record(
        &self,
        item: Prepared,
        window: &mut Window,
        copied: &mut Copied,
        rules: &Rules,
    ) -> Option<Prepared> {
        let is_last = has_fetched_all(window, rules);
        let may_be_last = is_last || window.may_end_early && !self.late.may_repeat_recent_batch();
        if !item.transactional || window.queue.batches() > 0 || !rules.ends_with_record() || !may_be_last {
            return Some(item);
        }
        // A batch that cannot be opened is still copied.
        let Ok((others, last)) = pieces::split_last(&item, rules.settings.decompression_limit) else {
            return Some(item);
        };
        window.last_record = match is_last {
            _ if rules.is_old(&last) && self.late.may_repeat_recent_batch() => LastRecord::NotHeld,
            true => LastRecord::Held,
            false => LastRecord::HeldForNow,
        };
        let (offset, leader_epoch) = (last.source_base, last.leader_epoch);
        if last.source_next > offset + 1 {
            window.queue.push_front(Prepared::skipped(
                offset + 1,
                last.source_next,
                leader_epoch,
                SkipReason::Empty,
            ));
        }
        window.queue.push_front(Prepared { source_next: offset + 1, ..last });
        if others.is_none() && window.holds_last_record() {
            if window.is_settled() {
                window.uncommitted =
                    Some(Uncommitted::at(offset, leader_epoch, self.known_log_end(&copied.position)));
            }
            window.pass_behind(&Prepared::skipped(offset, offset, leader_epoch, SkipReason::Empty), copied);
        }
        others
    }

    /// The least that the remote partition's end can be while the partition is in a transaction: it could only join
    /// after the marker of the previous one was written.
    fn known_log_end(&self, position: &Position) -> i64 {
        self.log_end.max(position.target_offset + i64::from(position.marker_follows))
    }

    /// A transaction that had nothing of this partition leaves a marker in it all the same.
    pub(super) fn on_empty_commit(&self, window: &Window, position: &mut Position, rules: &Rules) {
        if rules.ends_with_record() && window.queue.next_data().is_some_and(|next| next.transactional) {
            (position.target_offset, position.marker_follows) = (self.known_log_end(position), true);
        }
    }

    /// Whether the batch `next` must wait for a look at the target's end.
    pub(super) fn waits_for_look(
        &self,
        next: &Prepared,
        window: &Window,
        position: &Position,
        rules: &Rules,
    ) -> bool {
        if window.looks.is_required() {
            true
        } else if next.transactional {
            window.looks.is_reading()
                || self.abort == Abort::Completed
                || self.delays_last_record(window, rules)
        } else {
            position.marker_follows
        }
    }

    /// Whether a running partition needs a look, now or later.
    pub(in crate::copy::partition) fn needs_look(
        &self,
        window: &Window,
        position: &Position,
        rules: &Rules,
    ) -> bool {
        window.is_settled()
            && window.queue.next_data().is_some_and(|next| self.waits_for_look(next, window, position, rules))
    }

    /// Whether the look is to begin now.
    pub(in crate::copy::partition) fn poll_look(
        &self,
        window: &mut Window,
        position: &Position,
        rules: &Rules,
        now_ms: u64,
    ) -> bool {
        let is_early = self.delays_last_record(window, rules) && self.late.may_arrive_at(now_ms);
        self.needs_look(window, position, rules) && !is_early && window.looks.begin(now_ms)
    }
}

/// Takes note of an item that is about to be queued.
pub(super) fn on_fetched(item: &Prepared, window: &mut Window) {
    let is_transactional = item.batch().is_some_and(|batch| batch.header().attributes.is_transactional());
    window.may_end_early |= is_transactional || is_left_out(item);
    let is_sealed = window.uncommitted.as_ref().is_some_and(Uncommitted::is_sealed);
    if window.last_record == LastRecord::HeldForNow && item.records() > 0 && !is_sealed {
        window.last_record = LastRecord::NotHeld;
    }
}

/// Whether no record is expected behind those that are queued.
fn has_fetched_all(window: &Window, rules: &Rules) -> bool {
    rules.source_end - window.fetch_offset <= TRAILING_OFFSETS
        || window.is_draining
        || window.queue.items().back().is_some_and(is_left_out)
}

fn is_left_out(item: &Prepared) -> bool {
    matches!(
        item.kind,
        PreparedKind::Skipped(SkipReason::Aborted | SkipReason::Returning | SkipReason::Filtered)
    )
}
