//! The running phase. A [`Window`] opens when the target's end is known, and holds everything that lies between the position and the
//! fetch offset. A reset discards it whole, except for the batches in flight.

// Batches that wait to be sent.
mod queue;
// Writing by sequence.
mod sequences;

use strait_wire::batch::{ClosedBatch, Stamp};

use super::copied::{Copied, placed};
use super::in_flight::{InFlight, Sent};
use super::outcome::{Outgoing, Progress, Wants};
use super::read_back::ReadBack;
use super::rules::Rules;
use super::uncounted::Uncounted;
use crate::copy::position::{Position, TargetFingerprint};
use crate::rewrite::Prepared;
use queue::Queue;
pub use queue::RequestRoom;
use sequences::SequenceWriter;

/// The source offsets of a running partition beyond its position, in the order in which they pass the fields.
#[derive(Debug)]
pub(super) struct Window {
    pub(super) fetch_offset: i64,
    /// Leader epoch of the last batch before `fetch_offset`.
    pub(super) fetched_epoch: i32,
    pub(super) read_back: ReadBack,
    pub(super) uncounted: Uncounted,
    pub(super) queue: Queue,
    /// The queued batches from this source offset on wait until the stored position has a layout that fits them.
    pub(super) uncleared_from: Option<i64>,
    /// Nothing more is fetched until everything in the window has been copied.
    pub(super) is_draining: bool,
    pub(super) sequences: SequenceWriter,
    pub(super) in_flight: InFlight,
}

impl Window {
    pub(super) fn open(
        position: &Position,
        uncounted: Uncounted,
        read_back: ReadBack,
        in_flight: InFlight,
    ) -> Self {
        Self {
            fetch_offset: position.source_offset,
            fetched_epoch: position.leader_epoch,
            read_back,
            uncounted,
            queue: Queue::default(),
            uncleared_from: None,
            is_draining: false,
            sequences: SequenceWriter::default(),
            in_flight,
        }
    }

    pub(super) fn fetch_from(&mut self, position: &Position) {
        (self.fetch_offset, self.fetched_epoch) = (position.source_offset, position.leader_epoch);
    }

    /// Nothing is queued or in flight.
    pub(super) fn is_idle(&self) -> bool {
        self.queue.items().is_empty() && self.in_flight.is_empty()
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
        let may_follow = |last: &Sent| {
            last.origin == next.origin
                && self.in_flight.len() < rules.settings.window
                && self.sequences.is_proven(last.origin, rules.old_before_ms)
        };
        if self.in_flight.newest().is_none_or(may_follow) { Wants::Produce } else { Wants::Nothing }
    }

    /// The batch is in flight from now on.
    pub(super) fn send(&mut self, batch: &ClosedBatch, sent: Sent, stamp: Stamp) -> Outgoing {
        let outgoing = Outgoing { batch: batch.restamp(stamp), size: sent.size, records: sent.records };
        self.in_flight.push(Sent { producer_id: stamp.producer_id, ..sent });
        outgoing
    }

    /// The target has acknowledged `sent`, which was the oldest batch in flight.
    pub(super) fn on_acked(&mut self, sent: &Sent, base_offset: i64, copied: &mut Copied) -> Progress {
        let position = &mut copied.position;
        self.sequences.on_acked(sent, self.in_flight.is_empty(), position);
        (position.source_offset, position.leader_epoch) = (sent.source_next, sent.leader_epoch);
        position.target_offset = base_offset + sent.records;
        position.target_fingerprint = Some(TargetFingerprint {
            offset: position.target_offset - 1,
            producer_id: Some(sent.producer_id),
        });
        self.read_back.last_record = None;
        copied.map_runs(placed(&sent.runs, base_offset));
        copied.on_written(&sent.runs);
        copied.on_moved();
        Progress { records: sent.records, bytes: sent.size }
    }

    /// A skipped range moves the position together with what is before it.
    pub(super) fn pass_behind(&mut self, item: &Prepared, copied: &mut Copied) {
        if let Some(last) = self.in_flight.newest_mut() {
            (last.source_next, last.leader_epoch) = (item.source_next, item.leader_epoch);
        } else {
            copied.pass(item);
        }
    }

    /// Moves the position over skipped ranges at the front, when nothing before them is in flight.
    pub(super) fn settle_skipped(&mut self, copied: &mut Copied) {
        while self.in_flight.is_empty()
            && let Some(item) = self.queue.pop_skipped()
        {
            copied.pass(&item);
        }
    }

    /// `is_truncated` means that the fetch offset may have been taken back to a truncation of the source.
    pub(super) fn check_invariants(&self, position: &Position, is_truncated: bool) {
        self.queue.check_invariants();
        self.uncounted.check_invariants();
        let ends = [position.source_offset]
            .into_iter()
            .chain(self.in_flight.iter().map(|sent| sent.source_next))
            .chain(self.queue.items().iter().map(|item| item.source_next))
            .chain((!is_truncated).then_some(self.fetch_offset));
        assert!(
            ends.is_sorted(),
            "position, batches in flight, queue and fetch offset are in this order: {position:?}, {self:?}"
        );
        if let Some(newest) = self.in_flight.newest() {
            assert!(
                self.in_flight.len() == 1 || self.sequences.is_proven(newest.origin, i64::MIN),
                "one batch is in flight until the target has acknowledged one"
            );
        }
    }
}
