//! Decides whether a flow that has rested may pass the offsets between its position and the records that were copied back.

use std::ops::Range;

use strait_replicator_core::copy::{PartitionLedger, StateName};

/// The offsets of a source partition that a failover has left unsent.
#[derive(Clone, Debug)]
pub struct UnsentRange {
    offsets: Range<i64>,
    log_start: i64,
    ledger: PartitionLedger,
}

impl UnsentRange {
    pub fn new(offsets: Range<i64>, log_start: i64, ledger: PartitionLedger) -> Self {
        Self { offsets, log_start, ledger }
    }

    pub fn is_empty(&self) -> bool {
        self.offsets.is_empty()
    }

    /// Whether retention has removed some of the offsets.
    pub fn has_expired(&self) -> bool {
        !self.is_empty() && self.log_start > self.offsets.start
    }

    /// The offsets that the log still has.
    pub fn kept(&self) -> Range<i64> {
        self.offsets.start.max(self.log_start)..self.offsets.end
    }

    /// The offset behind the range in which the user has dropped this record. `None` if the record has yet to be copied.
    pub fn behind_dropped(&self, record: i64) -> Option<i64> {
        self.ledger
            .refused()
            .find(|(first, last)| (*first..=*last).contains(&record))
            .map(|(_, last)| last + 1)
    }

    /// The deleted offsets, from the first one on that the ledger lacks.
    pub fn unreported_loss(&self) -> Option<Range<i64>> {
        let first = self.ledger.losses().fold(self.offsets.start, |next, loss| {
            let is_listed = [StateName::RetentionGap, StateName::Refused].contains(&loss.reason)
                && (loss.first_offset..=loss.last_offset).contains(&next);
            if is_listed { loss.last_offset + 1 } else { next }
        });
        Some(first..self.log_start.min(self.offsets.end)).filter(|lost| !lost.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use strait_replicator_core::copy::Loss;
    use strait_replicator_core::copy::StateName::{Refused, RetentionGap, Truncated};

    use super::*;

    fn unsent(log_start: i64, losses: &[(StateName, i64, i64)]) -> UnsentRange {
        let mut ledger = PartitionLedger::default();
        for &(reason, first, last) in losses {
            ledger.add(Loss::new(reason, (first, last)), 0);
        }
        UnsentRange::new(10..20, log_start, ledger)
    }

    #[test]
    fn deleted_offsets_are_reported_once() {
        let cases: [(_, &[_], _, _); 6] = [
            (10, &[], Some(10), None),
            (15, &[], Some(15), Some(10..15)),
            (50, &[], None, Some(10..20)),
            (50, &[(RetentionGap, 10, 14)], None, Some(15..20)),
            (50, &[(RetentionGap, 10, 14), (Refused, 15, 19)], None, None),
            (50, &[(Truncated, 10, 19)], None, Some(10..20)),
        ];
        for (log_start, losses, kept, lost) in cases {
            let range = unsent(log_start, losses);
            assert_eq!((range.kept().next(), range.unreported_loss()), (kept, lost), "{range:?}");
            assert_eq!(range.has_expired(), log_start > 10);
        }
    }

    #[test]
    fn only_a_range_that_was_dropped_whole_is_passed() {
        for (loss, is_dropped) in [
            ((Refused, 11, 19), true),
            ((Refused, 12, 19), false),
            ((Refused, 11, 18), false),
            ((RetentionGap, 11, 19), false),
        ] {
            assert_eq!(unsent(0, &[loss]).behind_dropped(11) >= Some(20), is_dropped, "{loss:?}");
        }
    }
}
