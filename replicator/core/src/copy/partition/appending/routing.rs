//! Decides for each fetched batch whether it is written in a transaction or protected by its sequence.
//!
//! Sequences fail in two cases. The target may expire the producer of an old batch at once, and then accepts a repeat.
//! And after a crash the records beyond the position are counted at the source, where compaction may have removed some.
//! Such batches go in a transaction together with the position, unless they belong to a [`Stretch`].

use super::Appending;
use crate::copy::identity::Origin;
use crate::copy::partition::late_requests::LateRequests;
use crate::copy::partition::outcome::Interruption;
use crate::copy::partition::rules::{Rules, TransactionUse};
use crate::copy::partition::stretch::Stretch;
use crate::copy::position::Position;
use crate::rewrite::{Prepared, PreparedKind, SkipReason};

/// Kafka's default of `producer.id.expiration.ms`.
pub const DEFAULT_PRODUCER_EXPIRATION_MS: i64 = 24 * 60 * 60 * 1_000;

/// The age from which on sequences no longer protect a record, because the target expires a producer by the timestamp of its last
/// batch. It is half of the target's expiration, and at most half a day.
pub fn old_after_ms(producer_expiration_ms: i64) -> i64 {
    producer_expiration_ms.min(DEFAULT_PRODUCER_EXPIRATION_MS) / 2
}

/// Routes the items behind a position. It must see all of them, in the order of the source's log.
pub(super) struct Router<'a> {
    stretch: &'a mut Stretch,
    late: &'a mut LateRequests,
    position: &'a Position,
    rules: &'a Rules,
}

impl Appending {
    pub(super) fn router<'a>(
        &'a mut self,
        stretch: &'a mut Stretch,
        position: &'a Position,
        rules: &'a Rules,
    ) -> Router<'a> {
        Router { stretch, late: &mut self.late, position, rules }
    }
}

impl Router<'_> {
    /// Sets whether `item` is transactional. Fails if a late request may still write its records in another way.
    pub(super) fn route(&mut self, item: &mut Prepared) -> Result<(), Interruption> {
        let is_own = item.records() > 0 && item.origin == Origin::SOURCE;
        match self.rules.write.transactions {
            TransactionUse::WhereNeeded if is_own => return self.route_own(item),
            TransactionUse::WhereNeeded => return self.route_gap(item),
            // The transactional producer stands for the source, so it does not write records of other origins.
            TransactionUse::Always => item.transactional = is_own,
            TransactionUse::Never => {}
        }
        *self.stretch = Stretch::None;
        Ok(())
    }

    fn route_own(&mut self, item: &mut Prepared) -> Result<(), Interruption> {
        let (is_old, stretch_next) = (self.rules.is_old(item), self.stretch.open_end());
        if !is_old && !self.rules.write.source_is_compacted {
            // This batch takes the sequence of any late request for the stretch.
            self.stretch.finish(self.late);
            item.transactional = false;
            return Ok(());
        }
        let is_consecutive =
            stretch_next == Some(item.source_base) && item.source_base + item.records() == item.source_next;
        if is_consecutive && !is_old {
            *self.stretch = Stretch::Open { next: item.source_next };
            item.transactional = false;
            return Ok(());
        }
        self.late.rule_out(stretch_next.unwrap_or(item.source_base))?;
        let is_alone = item.records() == 1 && item.source_base == self.position.source_offset;
        item.transactional = !(is_consecutive && is_alone && !self.late.may_repeat_recent_batch());
        if item.transactional {
            self.stretch.close();
        } else {
            *self.stretch = Stretch::Closed { next: item.source_next };
        }
        Ok(())
    }

    /// Offsets that hold none of the source's own records end the stretch.
    fn route_gap(&mut self, item: &Prepared) -> Result<(), Interruption> {
        let Some(next) = self.stretch.open_end().filter(|next| item.source_next > *next) else {
            return Ok(());
        };
        let was_compacted = item.source_base > next
            || matches!(item.kind, PreparedKind::Skipped(SkipReason::Empty | SkipReason::BelowPosition));
        if was_compacted {
            self.late.rule_out(next)?;
        }
        self.stretch.finish(self.late);
        Ok(())
    }
}
