//! Decides for each fetched batch whether it is written in a transaction or protected by its sequence.
//!
//! Sequences fail in two cases. The target may expire the producer of an old batch at once, and then accepts a repeat.
//! And after a crash the records beyond the position are counted at the source, where compaction may have removed some.
//! Such batches go in a transaction together with the position, with one exception: a *stretch*.
//!
//! A stretch begins at a committed position that is marked `continues_by_sequence`, and covers consecutive source
//! offsets only. Its sequences therefore count offsets, whatever compaction removes later. It ends at the first gap,
//! and behind an old record, which it may hold only as a batch of its own with nothing else in flight.

use super::{Origin, PartitionReplicator, Position, TransactionUse};
use crate::rewrite::{Prepared, PreparedKind, SkipReason};

/// Kafka's default of `producer.id.expiration.ms`.
pub const DEFAULT_PRODUCER_EXPIRATION_MS: i64 = 24 * 60 * 60 * 1_000;

/// The age from which on sequences no longer protect a record, because the target expires a producer by the timestamp of its last
/// batch. It is half of the target's expiration, and at most half a day.
pub fn old_after_ms(producer_expiration_ms: i64) -> i64 {
    producer_expiration_ms.min(DEFAULT_PRODUCER_EXPIRATION_MS) / 2
}

/// The consecutive source offsets from the position on that are written outside of transactions.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stretch {
    /// The offset behind the last one.
    next: i64,
    /// The batch at `next` may still join it.
    is_open: bool,
}

impl Stretch {
    pub(super) fn starting_at(position: &Position) -> Option<Self> {
        position.continues_by_sequence.then_some(Self { next: position.source_offset, is_open: true })
    }

    /// Whether batches of the stretch may follow a position at this offset.
    pub(super) fn continues_at(self, source_offset: i64) -> bool {
        source_offset < self.next || self.is_open && source_offset == self.next
    }
}

/// A batch cannot be routed yet, because a late request may still write its records in another way.
pub(super) struct InDoubt;

impl PartitionReplicator {
    /// Sets whether `item` is transactional. It must be called for all items in the order of the source's log.
    pub(super) fn route(&mut self, item: &mut Prepared) -> Result<(), InDoubt> {
        let is_own = item.records() > 0 && item.origin == Origin::SOURCE;
        match self.rules.transactions {
            TransactionUse::WhereNeeded if is_own => return self.route_own(item),
            TransactionUse::WhereNeeded => return self.route_gap(item),
            // The transactional producer stands for the source, so it does not write records of other origins.
            TransactionUse::Always => item.transactional = is_own,
            TransactionUse::Never => {}
        }
        self.stretch = None;
        Ok(())
    }

    fn route_own(&mut self, item: &mut Prepared) -> Result<(), InDoubt> {
        let (is_old, stretch_next) = (self.is_old(item), self.open_stretch());
        if !is_old && !self.rules.source_is_compacted {
            // This batch takes the sequence of any late request for the stretch.
            self.finish_stretch();
            item.transactional = false;
            return Ok(());
        }
        let is_consecutive =
            stretch_next == Some(item.source_base) && item.source_base + item.records() == item.source_next;
        if is_consecutive && !is_old {
            self.stretch = Some(Stretch { next: item.source_next, is_open: true });
            item.transactional = false;
            return Ok(());
        }
        if self.may_arrive_late(stretch_next.unwrap_or(item.source_base)) {
            return Err(InDoubt);
        }
        let is_alone = item.records() == 1 && item.source_base == self.position.source_offset;
        item.transactional = !(is_consecutive && is_alone && !self.may_repeat_recent_batch());
        if item.transactional {
            self.close_stretch();
        } else {
            self.stretch = Some(Stretch { next: item.source_next, is_open: false });
        }
        Ok(())
    }

    /// Offsets that hold none of the source's own records end the stretch.
    fn route_gap(&mut self, item: &Prepared) -> Result<(), InDoubt> {
        let Some(next) = self.open_stretch().filter(|next| item.source_next > *next) else { return Ok(()) };
        let was_compacted = item.source_base > next
            || matches!(item.kind, PreparedKind::Skipped(SkipReason::Empty | SkipReason::BelowPosition));
        if was_compacted && self.may_arrive_late(next) {
            return Err(InDoubt);
        }
        self.finish_stretch();
        Ok(())
    }

    /// The offset at which the stretch can continue.
    pub(super) fn open_stretch(&self) -> Option<i64> {
        self.stretch.filter(|stretch| stretch.is_open).map(|stretch| stretch.next)
    }

    fn close_stretch(&mut self) {
        if let Some(stretch) = &mut self.stretch {
            stretch.is_open = false;
        }
    }

    /// Closes the stretch at a place where any earlier attempt has closed it too.
    pub(super) fn finish_stretch(&mut self) {
        if let (Some(next), Some(late)) = (self.open_stretch(), &mut self.late) {
            late.end_at(next);
        }
        self.close_stretch();
    }
}
