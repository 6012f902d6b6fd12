//! The running phase. A [`Window`] opens when the target's end is known, and holds everything that lies between the position and the
//! fetch offset. A reset discards it whole, except for the batches in flight.

// Looks for the marker of a transaction.
mod look;
// Batches that wait to be sent.
mod queue;
// Writing by sequence.
mod sequences;
// Writing in a transaction.
mod transaction;

use strait_wire::batch::{ClosedBatch, Stamp};

use super::comparison::EpochCheck;
use super::copied::{Copied, placed};
use super::in_flight::{InFlight, Sent};
use super::outcome::{Outgoing, Progress, Wants};
use super::rules::Rules;
use super::stretch::Stretch;
use super::uncounted::Uncounted;
use crate::copy::position::Position;
use crate::rewrite::{Prepared, SkipReason};
pub(super) use look::Looks;
use queue::Queue;
pub use queue::RequestRoom;
use sequences::SequenceWriter;
pub(super) use transaction::Uncommitted;

/// The source offsets of a running partition beyond its position, in the order in which they pass the fields.
#[derive(Debug)]
pub(super) struct Window {
    pub(super) fetch_offset: i64,
    /// Leader epoch of the last batch before `fetch_offset`.
    pub(super) fetched_epoch: i32,
    pub(super) epoch_check: EpochCheck,
    pub(super) uncounted: Uncounted,
    pub(super) stretch: Stretch,
    pub(super) queue: Queue,
    /// Nothing more is fetched until everything in the window has been copied.
    pub(super) is_draining: bool,
    pub(super) last_record: LastRecord,
    /// Records were fetched that are not copied, or that belong to a transaction. Any record may therefore turn out to be the last one.
    pub(super) may_end_early: bool,
    pub(super) looks: Looks,
    pub(super) sequences: SequenceWriter,
    pub(super) in_flight: InFlight,
    pub(super) uncommitted: Option<Uncommitted>,
}

/// Whether the first queued record stays out of the open transaction. If it does, the partition adds nothing more to that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LastRecord {
    NotHeld,
    /// Only until a later record is fetched.
    HeldForNow,
    Held,
}

impl Window {
    pub(super) fn open(position: &Position, uncounted: Uncounted, in_flight: InFlight) -> Self {
        Self {
            fetch_offset: position.source_offset,
            fetched_epoch: position.leader_epoch,
            epoch_check: EpochCheck::default(),
            uncounted,
            stretch: Stretch::starting_at(position),
            queue: Queue::default(),
            is_draining: false,
            last_record: LastRecord::NotHeld,
            may_end_early: false,
            looks: Looks::default(),
            sequences: SequenceWriter::default(),
            in_flight,
            uncommitted: None,
        }
    }

    pub(super) fn fetch_from(&mut self, position: &Position) {
        (self.fetch_offset, self.fetched_epoch) = (position.source_offset, position.leader_epoch);
    }

    pub(super) fn holds_last_record(&self) -> bool {
        self.last_record != LastRecord::NotHeld
    }

    /// Whether the target has acknowledged a batch in the open transaction. From then on it needs no verification by the coordinator,
    /// and checks the sequence of each batch.
    pub(super) fn is_verified(&self) -> bool {
        self.uncommitted.as_ref().is_some_and(Uncommitted::has_records)
    }

    /// Nothing is in flight or uncommitted.
    pub(super) fn is_settled(&self) -> bool {
        self.in_flight.is_empty() && self.uncommitted.is_none()
    }

    /// Nothing is queued either.
    pub(super) fn is_idle(&self) -> bool {
        self.queue.items().is_empty() && self.is_settled()
    }

    /// The source offset behind what is acknowledged or in flight.
    pub(super) fn sent_end(&self, position: &Position) -> i64 {
        self.in_flight.newest().map_or(position.source_offset, |sent| sent.source_next)
    }

    /// The source offset behind what is queued.
    pub(super) fn queue_end(&self, position: &Position) -> i64 {
        self.queue.items().back().map_or(self.sent_end(position), |last| last.source_next)
    }

    /// What the batch `next` needs, given the batches before it.
    pub(super) fn wants(&self, next: &Prepared, rules: &Rules) -> Wants {
        if let Some(last) = self.in_flight.newest() {
            let is_ordered = match last.transactional {
                true => self.is_verified(),
                false => self.sequences.is_proven(last.origin, rules.old_before_ms),
            };
            let is_alike = last.transactional == next.transactional && last.origin == next.origin;
            if !is_ordered || !is_alike || self.in_flight.len() >= rules.settings.window {
                return Wants::Nothing;
            }
        }
        match (next.transactional, self.uncommitted.is_some()) {
            (true, _) => Wants::Transaction,
            (false, true) => Wants::Nothing,
            (false, false) => Wants::Produce,
        }
    }

    /// The batch is in flight from now on.
    pub(super) fn send(&mut self, batch: &ClosedBatch, sent: Sent, stamp: Stamp) -> Outgoing {
        let outgoing = Outgoing { batch: batch.restamp(stamp), size: sent.size, records: sent.records };
        self.in_flight.push(sent);
        outgoing
    }

    /// The target has acknowledged `sent`, which was the oldest batch in flight. Progress in a transaction is reported by its commit.
    pub(super) fn on_acked(&mut self, sent: &Sent, base_offset: i64, copied: &mut Copied) -> Progress {
        if sent.transactional {
            let begin = || Uncommitted::at(sent.source_base, sent.leader_epoch, base_offset);
            self.uncommitted.get_or_insert_with(begin).on_acked(sent, base_offset);
            return Progress::default();
        }
        let position = &mut copied.position;
        self.sequences.on_acked(sent, self.in_flight.is_empty(), position);
        (position.source_offset, position.leader_epoch) = (sent.source_next, sent.leader_epoch);
        position.target_offset = base_offset + sent.records;
        copied.map_runs(placed(&sent.runs, base_offset));
        copied.on_moved(self.stretch);
        Progress { records: sent.records, bytes: sent.size }
    }

    /// The target has not written `refused`, so it will refuse the batches behind it too. All of them go back to the queue. Returns
    /// the number of their records.
    pub(super) fn take_back(&mut self, refused: &mut Sent) -> i64 {
        let (begin, mut records) = (refused.source_base, 0);
        for sent in self.in_flight.iter_mut().rev().chain([refused]) {
            let Some(item) = sent.item.take() else { continue };
            let end = std::mem::replace(&mut sent.source_next, begin);
            if end > item.source_next {
                self.queue.push_front(Prepared::skipped(
                    item.source_next,
                    end,
                    sent.leader_epoch,
                    SkipReason::Empty,
                ));
            }
            self.queue.push_front(item);
            records += sent.records;
        }
        self.last_record = LastRecord::NotHeld;
        records
    }

    /// A skipped range moves the position together with what is before it.
    pub(super) fn pass_behind(&mut self, item: &Prepared, copied: &mut Copied) {
        if let Some(last) = self.in_flight.newest_mut() {
            (last.source_next, last.leader_epoch) = (item.source_next, item.leader_epoch);
        } else if let Some(uncommitted) = &mut self.uncommitted {
            (uncommitted.source_next, uncommitted.leader_epoch) = (item.source_next, item.leader_epoch);
        } else {
            copied.pass(item, self.stretch);
        }
    }

    /// Moves the position over skipped ranges at the front, when nothing before them is in flight.
    pub(super) fn settle_skipped(&mut self, copied: &mut Copied) {
        while self.is_settled()
            && let Some(item) = self.queue.pop_skipped()
        {
            copied.pass(&item, self.stretch);
        }
    }

    /// `is_truncated` means that the fetch offset may have been taken back to a truncation of the source.
    pub(super) fn check_invariants(&self, position: &Position, is_truncated: bool) {
        self.queue.check_invariants();
        self.uncounted.check_invariants();
        let ends = [position.source_offset]
            .into_iter()
            .chain(self.uncommitted.as_ref().map(|uncommitted| uncommitted.source_next))
            .chain(self.in_flight.iter().map(|sent| sent.source_next))
            .chain(self.queue.items().iter().map(|item| item.source_next))
            .chain((!is_truncated).then_some(self.fetch_offset));
        assert!(
            ends.is_sorted(),
            "position, transaction, batches in flight, queue and fetch offset are in this order: {position:?}, {self:?}"
        );
        if let Some(newest) = self.in_flight.newest().filter(|newest| !newest.transactional) {
            assert!(self.uncommitted.is_none(), "no batch overtakes the commit of earlier ones");
            assert!(
                self.in_flight.len() == 1 || self.sequences.is_proven(newest.origin, i64::MIN),
                "one batch is in flight until the target has acknowledged one"
            );
        }
        assert!(!self.holds_last_record() || self.queue.batches() > 0, "the last record waits in the queue");
    }
}
