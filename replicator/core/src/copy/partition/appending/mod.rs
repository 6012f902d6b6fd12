//! The default way of writing: records are appended at whichever offsets the target gives them, by sequence or in the flow's transaction.

// The last record of a partition is written after the commit marker.
mod last_record;
// Which batches are written in a transaction.
mod routing;

use strait_wire::batch::Stamp;

use super::copied::Copied;
use super::in_flight::Sent;
use super::late_requests::LateRequests;
use super::outcome::{Interruption, Outgoing, Progress, Wants};
use super::rules::{Delivery, Rules};
use super::stretch::Stretch;
use super::window::{LastRecord, Looks, RequestRoom, Uncommitted, Window};
use crate::copy::identity::{Identities, Identity, Origin};
use crate::copy::position::{Position, Sequence, TargetEnd};
use crate::offset_map::SealedChunk;
use crate::rewrite::Prepared;
use last_record::Abort;
pub use routing::{DEFAULT_PRODUCER_EXPIRATION_MS, old_after_ms};

/// The writer of a partition that does not keep its offsets. Its state is about the target, so it outlives resets.
#[derive(Debug)]
pub(super) struct Appending {
    pub(super) late: LateRequests,
    /// The next sequence of the transactional producer in its current epoch.
    transaction_sequence: Sequence,
    /// The end of the remote partition when it was last read.
    log_end: i64,
    abort: Abort,
}

impl Appending {
    pub(super) fn new(position: &Position) -> Self {
        let late = LateRequests::of_earlier_instance(position);
        Self { late, transaction_sequence: Sequence::FIRST, log_end: 0, abort: Abort::Seen }
    }

    /// The target's end is read now.
    pub(super) fn on_reading_end(&mut self, now_ms: u64) {
        self.late.on_reading_end(now_ms);
        if self.abort == Abort::Completed {
            self.abort = Abort::Seen;
        }
    }

    /// Takes in the end of the remote partition, whatever it was read for.
    pub(super) fn on_log_end(&mut self, log_end: i64) {
        self.log_end = log_end;
    }

    /// Takes in the end that a recovery has read, before it is judged.
    pub(super) fn on_target_end(&mut self, tail: &TargetEnd, copied: &mut Copied, rules: &Rules) {
        if copied.position.alignment.take().is_some() {
            copied.mark_changed();
            // Equal offsets were switched off. The sequences beyond the position may be those of copies, which cannot be counted at the source.
            if rules.write.source_is_compacted {
                copied.forget_sequences();
            }
        }
        if copied.adopts_sequences && tail.sequences.is_empty() {
            self.late.on_first_start();
        } else if tail.sequences.iter().any(|(origin, _)| origin == Origin::SOURCE) {
            self.late.on_recent_records();
        }
    }

    /// Queues an item that the target does not have yet.
    pub(super) fn enqueue(
        &mut self,
        mut item: Prepared,
        window: &mut Window,
        copied: &mut Copied,
        rules: &Rules,
    ) -> Result<(), Interruption> {
        self.router(&mut window.stretch, &copied.position, rules).route(&mut item)?;
        last_record::on_fetched(&item, window);
        // A range without data moves the position at once when nothing before it waits.
        if item.records() == 0 && window.is_idle() {
            copied.pass(&item, window.stretch);
        } else {
            window.queue.push_back(item);
        }
        Ok(())
    }

    pub(super) fn wants(&self, window: &Window, position: &Position, rules: &Rules) -> Wants {
        let is_free = |next: &&Prepared| {
            !window.holds_last_record() && !self.waits_for_look(next, window, position, rules)
        };
        window.queue.next_data().filter(is_free).map_or(Wants::Nothing, |next| window.wants(next, rules))
    }

    /// Sends the next batch, unless that is only the partition's last record.
    pub(super) fn send(
        &mut self,
        window: &mut Window,
        copied: &mut Copied,
        rules: &Rules,
        identities: &Identities,
        room: RequestRoom,
    ) -> Option<Outgoing> {
        while let Some(skipped) = window.queue.pop_skipped() {
            window.pass_behind(&skipped, copied);
        }
        let item = window.queue.pop_combined(room, rules)?;
        let item = self.without_last_record(item, window, copied, rules)?;
        let batch = item.batch()?;
        let sent = Sent::of(&item, batch);
        let stamp = match rules.settings.delivery {
            Delivery::Once if item.transactional => self.stamp_transactional(sent.records, identities),
            Delivery::Once => window.sequences.stamp(&sent, &copied.position, identities),
            Delivery::AtLeastOnce => Stamp::NONE,
        };
        if !item.transactional && item.origin == Origin::SOURCE && !rules.is_old(&item) {
            self.late.on_recent_records();
        }
        let kept = item.transactional.then(|| item.clone());
        Some(window.send(batch, Sent { item: kept, ..sent }, stamp))
    }

    /// The target has refused a batch of the transaction without writing it. The next one takes its sequence.
    pub(super) fn take_back(&mut self, refused: &mut Sent, window: &mut Window) {
        self.transaction_sequence = self.transaction_sequence.advance(-window.take_back(refused));
    }

    fn stamp_transactional(&mut self, records: i64, identities: &Identities) -> Stamp {
        let Identity { producer_id, producer_epoch } =
            identities.transactional().expect("a transaction is open only when its identity is known");
        let base_sequence = self.transaction_sequence.value();
        self.transaction_sequence = self.transaction_sequence.advance(records);
        Stamp { producer_id, producer_epoch, base_sequence, transactional: true }
    }

    /// The transaction is committed, which adds its progress. Call [`Self::route_after_commit`] if that is `Some`.
    pub(super) fn commit(&self, window: &mut Window, copied: &mut Copied, rules: &Rules) -> Option<Progress> {
        let Some(uncommitted) = window.uncommitted.take() else {
            self.on_empty_commit(window, &mut copied.position, rules);
            return None;
        };
        let position = committed_position(&uncommitted, window.holds_last_record(), &copied.position, rules);
        Some(uncommitted.commit(position, copied))
    }

    /// If the committed position begins a stretch, queued batches may no longer need a transaction.
    pub(super) fn route_after_commit(
        &mut self,
        window: &mut Window,
        copied: &mut Copied,
        rules: &Rules,
    ) -> Result<(), Interruption> {
        (window.last_record, window.looks) = (LastRecord::NotHeld, Looks::default());
        window.stretch = Stretch::starting_at(&copied.position);
        if copied.position.continues_by_sequence {
            let mut router = self.router(&mut window.stretch, &copied.position, rules);
            window.queue.iter_mut().try_for_each(|item| router.route(item))?;
        }
        window.settle_skipped(copied);
        Ok(())
    }

    pub(super) fn on_aborted(&mut self, rules: &Rules) {
        if rules.ends_with_record() {
            self.abort = Abort::Begun;
        }
    }

    /// The coordinator gives out a new epoch only after it has written the markers of an abort. Sequences begin at 0 in it.
    pub(super) fn on_new_epoch(&mut self) {
        self.transaction_sequence = Sequence::FIRST;
        if self.abort == Abort::Begun {
            self.abort = Abort::Completed;
        }
    }
}

/// The position that the open transaction stores, and chunks of its map that must be stored before it.
pub(super) fn uncommitted_position(
    window: &mut Window,
    copied: &mut Copied,
    rules: &Rules,
) -> Option<(Position, Vec<SealedChunk>)> {
    let holds_last_record = window.holds_last_record();
    let uncommitted = window.uncommitted.as_mut()?;
    let position = committed_position(uncommitted, holds_last_record, &copied.position, rules);
    Some(uncommitted.with_map(position, &mut copied.map))
}

/// A position that points at the last record begins a stretch.
fn committed_position(
    uncommitted: &Uncommitted,
    holds_last_record: bool,
    before: &Position,
    rules: &Rules,
) -> Position {
    Position {
        marker_follows: rules.ends_with_record(),
        continues_by_sequence: holds_last_record,
        ..uncommitted.advanced(before)
    }
}
