//! The default way of writing: records are appended by sequence, at whichever offsets the target gives them.
//!
//! Sequences alone fail in two cases, for which a partition takes more care:
//!
//! - The target may expire the producer of an *old* batch at once, and then accepts any sequence. So such a batch is in flight alone,
//!   and is sent only when no [late request](super::late_requests) can arrive.
//! - Compaction may remove records before they are counted after a crash, and retention may do the same to old ones. So such records are
//!   sent only when the stored position has their offsets in its [`Layout`].

use strait_wire::batch::Stamp;

use super::copied::Copied;
use super::end_verdict::EndVerdict;
use super::in_flight::Sent;
use super::late_requests::LateRequests;
use super::outcome::{Interruption, Outgoing, Wants};
use super::rules::{Delivery, Rules};
use super::window::{RequestRoom, Window};
use crate::copy::identity::Identities;
use crate::copy::pieces;
use crate::copy::position::{Layout, TargetEnd};
use crate::rewrite::{Prepared, PreparedKind, SkipReason, SourceRun};

/// Kafka's default of `producer.id.expiration.ms`.
pub const DEFAULT_PRODUCER_EXPIRATION_MS: i64 = 24 * 60 * 60 * 1_000;
/// A layout takes no further batches once it has this size, so that a position stays far below a broker's limit for a record.
const MOST_LAYOUT_CHANGES: usize = 16_384;

/// The age from which on a record is old, because the target expires a producer by the timestamp of its last batch. It is half of the
/// target's expiration, and at most half a day.
pub fn old_after_ms(producer_expiration_ms: i64) -> i64 {
    producer_expiration_ms.min(DEFAULT_PRODUCER_EXPIRATION_MS) / 2
}

/// Whether the state topic has the position's layout. Only one new layout is on its way at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Storing {
    Done,
    Wanted,
    Begun,
}

/// The writer of a partition that does not keep its offsets. Its state is about the target, so it outlives resets.
#[derive(Debug)]
pub(super) struct Appending {
    pub(super) late: LateRequests,
    storing: Storing,
    /// The leader's log end when this recovery first saw it.
    awaited_end: Option<i64>,
}

impl Appending {
    pub(super) fn new(delivery: Delivery) -> Self {
        let late = if delivery == Delivery::Once { LateRequests::pending() } else { LateRequests::default() };
        Self { late, storing: Storing::Done, awaited_end: None }
    }

    /// Takes in the end that a recovery has read. Returns `None` if it remains to be judged as in every partition.
    pub(super) fn on_target_end(
        &mut self,
        tail: &TargetEnd,
        copied: &mut Copied,
        rules: &Rules,
        is_new_at_target: bool,
    ) -> Option<EndVerdict> {
        if copied.position.alignment.take().is_some() {
            copied.mark_changed();
            // Equal offsets were switched off. The sequences beyond the position may be those of copies, which cannot be counted at the source.
            if rules.write.source_is_compacted {
                copied.forget_sequences();
            }
        }
        if is_new_at_target && tail.sequences.is_empty() && !copied.position.is_redirected {
            self.late = LateRequests::default();
        }
        if copied.free_serial(tail).is_none() {
            self.late.give_up_markers();
        }
        copied.set_has_late_requests(self.late.is_pending());
        // A batch that is not replicated yet cannot be fetched, and the leader may have expired its producer already.
        let leader_end = tail.extent.map_or(tail.log_end, |extent| extent.leader_end);
        let awaited_end = self.awaited_end.map_or(leader_end, |end| end.min(leader_end));
        self.awaited_end = Some(awaited_end).filter(|end| *end > tail.log_end);
        self.awaited_end.map(|_| EndVerdict::AwaitReplicas)
    }

    /// Queues an item that the target does not have yet. Call [`Self::clear_queued`] after the last one.
    pub(super) fn enqueue(
        &mut self,
        item: Prepared,
        window: &mut Window,
        copied: &mut Copied,
        rules: &Rules,
    ) -> Result<(), Interruption> {
        if self.late.is_pending() && (rules.has_old_records(&item) || has_new_hole(&item, window, copied)) {
            self.late.rule_out()?;
        }
        if item.records() == 0 {
            // A range without data moves the position at once when nothing before it waits.
            if window.is_idle() {
                copied.pass(&item)
            } else {
                window.queue.push_back(item)
            }
            return Ok(());
        }
        if !rules.needs_layout(&item) && copied.position.layout.is_none() && self.storing == Storing::Done {
            window.queue.push_back(item);
            return Ok(());
        }
        window.uncleared_from.get_or_insert(item.source_base);
        match item.runs().len().div_ceil(MOST_LAYOUT_CHANGES / 2) {
            1 => window.queue.push_back(item),
            count => pieces::evenly(&item, count, rules.settings.decompression_limit)?
                .into_iter()
                .for_each(|piece| window.queue.push_back(piece)),
        }
        Ok(())
    }

    /// Lets the queued batches be sent that the stored layout has, and asks to store a new one for the others.
    pub(super) fn clear_queued(
        &mut self,
        window: &mut Window,
        copied: &mut Copied,
        rules: &Rules,
    ) -> Result<(), Interruption> {
        let Some(from) = window.uncleared_from.filter(|_| self.storing == Storing::Done) else {
            return Ok(());
        };
        window.uncleared_from = first_misfit(from, window, copied, rules);
        let Some(from) = window.uncleared_from else { return Ok(()) };
        let mut uncleared = window.queue.data().filter(|item| item.source_next > from);
        copied.position.layout = if uncleared.any(|item| rules.needs_layout(item)) {
            let Some(layout) = layout_beyond(from, window, copied) else { return Ok(()) };
            self.late.rule_out()?;
            Some(layout)
        } else {
            None
        };
        copied.set_has_late_requests(self.late.is_pending());
        self.storing = Storing::Wanted;
        Ok(())
    }

    /// Whether the caller must store the position for its layout. It is asked once.
    pub(super) fn take_unstored_layout(&mut self) -> bool {
        let is_wanted = self.storing == Storing::Wanted;
        if is_wanted {
            self.storing = Storing::Begun;
        }
        is_wanted
    }

    pub(super) fn on_position_stored(&mut self) {
        if self.storing == Storing::Begun {
            self.storing = Storing::Done;
        }
    }

    pub(super) fn wants(window: &Window, rules: &Rules) -> Wants {
        let is_cleared = |next: &&Prepared| window.uncleared_from.is_none_or(|from| next.source_next <= from);
        window.queue.next_data().filter(is_cleared).map_or(Wants::Nothing, |next| window.wants(next, rules))
    }

    pub(super) fn send(
        &mut self,
        window: &mut Window,
        copied: &mut Copied,
        rules: &Rules,
        identities: &Identities,
        room: RequestRoom,
    ) -> Result<Option<Outgoing>, Interruption> {
        while let Some(skipped) = window.queue.pop_skipped() {
            window.pass_behind(&skipped, copied);
        }
        let end = window.uncleared_from.unwrap_or(i64::MAX);
        let Some(item) = window.queue.pop_combined(room, end, rules) else { return Ok(None) };
        let Some(batch) = item.batch() else { return Ok(None) };
        if rules.is_old(&item) {
            self.late.rule_out()?;
        }
        let sent = Sent::of(&item, batch);
        let stamp = match rules.settings.delivery {
            Delivery::Once => window.sequences.stamp(&sent, &copied.position, identities),
            Delivery::AtLeastOnce => Stamp::NONE,
        };
        Ok(Some(window.send(batch, sent, stamp)))
    }
}

/// Whether compaction has removed records of the layout before or inside `item`. A late request may hold them, and they would be
/// counted at other offsets once the position has passed them.
fn has_new_hole(item: &Prepared, window: &Window, copied: &Copied) -> bool {
    let end = match item.kind {
        PreparedKind::Data { .. } | PreparedKind::Skipped(SkipReason::Empty | SkipReason::BelowPosition) => {
            item.source_next
        }
        PreparedKind::Skipped(_) => item.source_base,
    };
    let offsets = window.queue_end(&copied.position)..end;
    copied.position.layout.as_ref().is_some_and(|layout| layout.records_in(offsets) > item.records())
}

/// Where the first queued batch from an offset on begins that must not be sent under the position's layout.
fn first_misfit(from: i64, window: &Window, copied: &Copied, rules: &Rules) -> Option<i64> {
    let sent = window.in_flight.newest().and_then(|sent| sent.runs.last());
    let mut end = sent.map_or(copied.records_end(), SourceRun::source_end);
    let misfit = window.queue.data().find(|item| {
        let previous_end = std::mem::replace(&mut end, item.records_end());
        item.source_next > from
            && match &copied.position.layout {
                Some(layout) => !layout.begins_with(previous_end, item.origin, &item.runs()),
                None => rules.needs_layout(item),
            }
    });
    misfit.map(|item| item.source_base)
}

/// The layout of the batches in flight and in the queue, at least up to the one at `misfit`. `None` while too much precedes that one.
fn layout_beyond(misfit: i64, window: &Window, copied: &Copied) -> Option<Layout> {
    let (mut layout, mut end) = (Layout::default(), copied.records_end());
    for sent in window.in_flight.iter() {
        end = layout.add(end, sent.origin, &sent.runs);
    }
    for item in window.queue.data() {
        if item.source_base <= misfit && layout.changes() > MOST_LAYOUT_CHANGES / 2 {
            return None;
        }
        if layout.changes() >= MOST_LAYOUT_CHANGES {
            break;
        }
        end = layout.add(end, item.origin, &item.runs());
    }
    Some(layout)
}
