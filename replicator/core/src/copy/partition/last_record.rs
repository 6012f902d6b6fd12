//! A remote partition that has caught up ends with a record, and not with the marker of the flow's transaction.
//!
//! Debezium, Karapace and others read a topic until they have seen the offset before its end, so they fail on a copy
//! that ends with a marker. The last record therefore stays out of the transaction, whose position points at that
//! record and begins a stretch (see `routing`). The coordinator writes markers only after it has answered the commit,
//! so the record is sent when a look at the target's end has shown the marker.

use super::{PartitionReplicator, Phase, Progress, Stretch, TargetEnd, TransactionUse, Uncommitted};
use crate::copy::pieces;
use crate::rewrite::{Prepared, PreparedKind, SkipReason};

/// This many offsets before the source's end may all be markers, so the record before them counts as the last one.
/// Without such a limit every batch of a backlog would be opened to split a record off.
const TRAILING_OFFSETS: i64 = 64;
/// The pause between two looks for a marker doubles up to this time.
const LONGEST_PAUSE_MS: u64 = 500;
/// After this many looks, about half a minute, the partition continues without having seen the marker.
const MOST_LOOKS: u32 = 70;

/// The looks at the target's end that a running partition makes without dropping its queue.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Look {
    is_reading: bool,
    retry_at_ms: u64,
    attempts: u32,
    /// The end of the remote partition when it was last read.
    log_end: i64,
    abort: Abort,
}

/// An abort adds a marker to the remote partition, which must not be taken for that of the next commit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Abort {
    #[default]
    Seen,
    Begun,
    Completed,
}

impl Look {
    pub(super) fn start_over(&mut self) {
        *self = Self { log_end: self.log_end, abort: self.abort, ..Self::default() };
    }

    pub(super) fn on_aborted(&mut self) {
        self.abort = Abort::Begun;
    }

    /// The coordinator gives out a new epoch only after it has written the markers of the abort.
    pub(super) fn on_new_epoch(&mut self) {
        if self.abort == Abort::Begun {
            self.abort = Abort::Completed;
        }
    }

    pub(super) fn on_reading_end(&mut self) {
        if self.abort == Abort::Completed {
            self.abort = Abort::Seen;
        }
    }
}

impl PartitionReplicator {
    /// Whether the partition adds nothing more to the open transaction, and waits for its commit.
    pub fn holds_last_record(&self) -> bool {
        self.holds_last_record
    }

    /// Whether the partition asks for the target's end only to learn its offset, and not to find records of ours.
    pub fn needs_log_end_only(&self) -> bool {
        matches!(self.phase, Phase::Running)
    }

    /// Whether joining a transaction would only put a marker behind the partition's last record.
    pub(crate) fn avoids_transaction(&self) -> bool {
        self.ends_with_record() && !self.next_data().is_some_and(|next| next.transactional)
    }

    pub(super) fn ends_with_record(&self) -> bool {
        self.rules.transactions == TransactionUse::WhereNeeded
    }

    /// Whether no record is expected behind those that are queued.
    fn has_fetched_all(&self) -> bool {
        let is_in_left_out_range = self.queue.back().is_some_and(|item| {
            matches!(
                item.kind,
                PreparedKind::Skipped(SkipReason::Aborted | SkipReason::Returning | SkipReason::Filtered)
            )
        });
        self.source_end - self.fetch_offset <= TRAILING_OFFSETS || is_in_left_out_range
    }

    /// Whether only an old last record is queued, which must wait because it would expire the producer too early.
    pub(super) fn delays_last_record(&self) -> bool {
        self.queued_data == 1
            && self.may_repeat_recent_batch()
            && self.ends_with_record()
            && !self.holds_last_record
            && self
                .next_data()
                .is_some_and(|next| next.transactional && next.records() == 1 && self.is_old(next))
            && self.has_fetched_all()
    }

    /// Returns what is sent of `item`, which was just taken from the queue. The partition's last record goes back there.
    pub(super) fn without_last_record(&mut self, item: Prepared) -> Option<Prepared> {
        if !item.transactional || self.queued_data > 0 || !self.ends_with_record() || !self.has_fetched_all()
        {
            return Some(item);
        }
        // A batch that cannot be opened is still copied.
        let Ok((others, last)) = pieces::split_last(&item, self.settings.decompression_limit) else {
            return Some(item);
        };
        self.holds_last_record = !(self.is_old(&last) && self.may_repeat_recent_batch());
        let (offset, leader_epoch) = (last.source_base, last.leader_epoch);
        if last.source_next > offset + 1 {
            self.push_front(Prepared::skipped(offset + 1, last.source_next, leader_epoch, SkipReason::Empty));
        }
        self.push_front(Prepared { source_next: offset + 1, ..last });
        if others.is_none() && self.holds_last_record {
            if self.in_flight.is_empty() && self.uncommitted.is_none() {
                let (target_offset, progress) = (self.known_log_end(), Progress::default());
                self.uncommitted =
                    Some(Uncommitted { source_next: offset, leader_epoch, target_offset, progress });
            }
            self.pass_behind(&Prepared::skipped(offset, offset, leader_epoch, SkipReason::Empty));
        }
        others
    }

    /// The least that the remote partition's end can be while the partition is in a transaction: it could only join
    /// after the marker of the previous one was written.
    fn known_log_end(&self) -> i64 {
        self.look.log_end.max(self.position.target_offset + i64::from(self.position.marker_follows))
    }

    /// A transaction that had nothing of this partition leaves a marker in it all the same.
    pub(super) fn on_empty_commit(&mut self) {
        if self.ends_with_record() && self.next_data().is_some_and(|next| next.transactional) {
            (self.position.target_offset, self.position.marker_follows) = (self.known_log_end(), true);
        }
    }

    /// The position was committed. If it begins a stretch, queued batches may no longer need a transaction.
    pub(super) fn route_after_commit(&mut self) {
        self.holds_last_record = false;
        self.look.start_over();
        self.stretch = Stretch::starting_at(&self.position);
        let mut queue = std::mem::take(&mut self.queue);
        let is_routed = self.stretch.is_none() || queue.iter_mut().all(|item| self.route(item).is_ok());
        self.queue = queue;
        if !is_routed {
            self.wait_out_late_requests();
        }
    }

    /// Whether the next batch must wait for a look at the target's end.
    pub(super) fn waits_for_look(&self) -> bool {
        let Some(next) = self.next_data() else { return false };
        if next.transactional {
            self.look.is_reading || self.look.abort == Abort::Completed || self.delays_last_record()
        } else {
            self.position.marker_follows
        }
    }

    /// Whether a running partition needs a look, now or later.
    pub(super) fn needs_look(&self) -> bool {
        self.in_flight.is_empty() && self.uncommitted.is_none() && self.waits_for_look()
    }

    pub(super) fn poll_look(&mut self, now_ms: u64) -> bool {
        let is_early = self.delays_last_record() && self.late.is_some_and(|late| !late.is_over(now_ms));
        let is_due =
            self.needs_look() && !is_early && !self.look.is_reading && now_ms >= self.look.retry_at_ms;
        self.look.is_reading |= is_due;
        is_due
    }

    /// Takes in the end of the remote partition, whatever it was read for.
    pub(super) fn on_log_end(&mut self, tail: &TargetEnd) {
        self.look.log_end = tail.log_end;
        if self.position.marker_follows && tail.log_end > self.position.target_offset {
            self.position.target_offset += 1;
            self.position.marker_follows = false;
        }
    }

    pub(super) fn on_looked(&mut self, now_ms: u64) {
        self.look.is_reading = false;
        if self.position.marker_follows {
            self.look.attempts += 1;
            self.look.retry_at_ms = now_ms + (1 << self.look.attempts.min(10)).min(LONGEST_PAUSE_MS);
            self.position.marker_follows = self.look.attempts < MOST_LOOKS;
        }
    }
}
