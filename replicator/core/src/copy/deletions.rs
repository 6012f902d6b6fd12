//! `follow_deletions_after_ms`: when the source's log start moves forward, the remote partition's follows after a delay.
//!
//! DeleteRecords removes everything below an offset, and cannot be undone. So it is sent only while the copy is known to continue the
//! source's log, and never if the remote partition may hold the last copy of records that the source has *lost*.

use std::collections::VecDeque;

use super::ledger::PartitionLedger;
use super::state_name::StateName;

/// A partition remembers about this many deletions. One that follows another too closely is noted a little later.
const MOST_PENDING: u64 = 16;

/// A deletion at the source that the target has yet to follow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PendingDeletion {
    /// When it was noted, as Unix time, because the delay outlasts restarts.
    pub at_ms: i64,
    /// The target offset below which records are to be deleted.
    pub below: i64,
}

impl PendingDeletion {
    fn has_waited(&self, delay_ms: u64, now_ms: i64) -> bool {
        u64::try_from(now_ms.saturating_sub(self.at_ms)).is_ok_and(|waited_ms| waited_ms >= delay_ms)
    }
}

/// The deletions of one partition that wait for their time. The position stores the oldest, so that a flow which restarts more often
/// than its delay still follows them. After a restart, the others are noted again as one.
#[derive(Clone, Debug, Default)]
pub struct PendingDeletions {
    /// The source's log start that was noted last.
    noted_start: Option<i64>,
    /// The oldest is first.
    pending: VecDeque<PendingDeletion>,
}

impl PendingDeletions {
    /// Takes the first log start that is seen for no deletion. The log of a copy can begin where the copying began.
    pub fn begin_at(&mut self, log_start: i64) {
        self.noted_start.get_or_insert(log_start);
    }

    /// Continues with the deletion that the position has stored, unless others are waiting already.
    pub fn resume(&mut self, stored: Option<PendingDeletion>) {
        self.pending.extend(stored.filter(|_| self.pending.is_empty()));
    }

    pub fn oldest(&self) -> Option<PendingDeletion> {
        self.pending.front().copied()
    }

    /// Whether the source's log start is to be translated now, for [`Self::on_translated`].
    pub fn needs_translation(&self, log_start: i64, delay_ms: u64, now_ms: i64) -> bool {
        let is_due = self.oldest().is_some_and(|oldest| oldest.has_waited(delay_ms, now_ms));
        self.is_to_be_noted(log_start, delay_ms, now_ms) || is_due
    }

    fn is_to_be_noted(&self, log_start: i64, delay_ms: u64, now_ms: i64) -> bool {
        let is_spaced =
            self.pending.back().is_none_or(|last| last.has_waited(delay_ms / MOST_PENDING, now_ms));
        log_start > self.noted_start.unwrap_or(0) && is_spaced
    }

    /// The source's log starts at `log_start`, whose record is at `target_offset`. Returns the offset below which the target's records are
    /// to be deleted now. That is never more than the source lacks at this moment, even if the partition was copied again meanwhile.
    pub fn on_translated(
        &mut self,
        (log_start, target_offset): (i64, i64),
        delay_ms: u64,
        now_ms: i64,
    ) -> Option<i64> {
        let due = self.pending.iter().take_while(|one| one.has_waited(delay_ms, now_ms)).count();
        // The newest of these stays until it has been carried out.
        self.pending.drain(..due.saturating_sub(1));
        let below = self.oldest().filter(|_| due > 0).map(|oldest| target_offset.min(oldest.below));
        if self.is_to_be_noted(log_start, delay_ms, now_ms) {
            self.noted_start = Some(log_start);
            self.pending.push_back(PendingDeletion { at_ms: now_ms, below: target_offset });
        }
        below
    }

    /// The target has carried out what [`Self::on_translated`] returned.
    pub fn on_deleted(&mut self) {
        self.pending.pop_front();
    }
}

/// Why no records of this partition are deleted at the target. The ledger alone does not tell: it has no entry for a loss that an
/// operator has answered with a reset, and a later entry can replace one.
pub fn deletion_obstacle(outlives_source: bool, ledger: &PartitionLedger) -> Option<&'static str> {
    (outlives_source || ledger.losses().any(|loss| is_of_lost_log(loss.reason))).then_some(
        "a log has lost records, or may have, so the remote partition may hold the only copy of some",
    )
}

/// Whether a loss with this reason means that a cluster has lost records which it once had.
pub fn is_of_lost_log(reason: StateName) -> bool {
    matches!(reason, StateName::Truncated | StateName::Diverged | StateName::Recreated)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::copy::Loss;

    #[test]
    fn only_a_later_start_than_the_first_is_a_deletion() {
        let mut deletions = PendingDeletions::default();
        [500, 600].into_iter().for_each(|log_start| deletions.begin_at(log_start));
        assert_eq!(
            [500, 600].map(|log_start| deletions.needs_translation(log_start, 1_000, 0)),
            [false, true]
        );
    }

    const DELAY_MS: u64 = 16_000;

    /// One look, at a partition whose target offsets are 100 higher.
    fn look(deletions: &mut PendingDeletions, log_start: i64, now_ms: i64) -> Option<i64> {
        let is_needed = deletions.needs_translation(log_start, DELAY_MS, now_ms);
        is_needed.then(|| deletions.on_translated((log_start, log_start + 100), DELAY_MS, now_ms)).flatten()
    }

    #[test]
    fn each_deletion_waits_for_the_whole_delay_and_is_repeated_until_it_succeeds() {
        let mut deletions = PendingDeletions::default();
        for (log_start, now_ms, below) in
            [(0, 0, None), (10, 1_000, None), (30, 9_000, None), (30, 16_999, None), (30, 17_000, Some(110))]
        {
            assert_eq!(look(&mut deletions, log_start, now_ms), below, "at {now_ms}");
        }
        assert_eq!(look(&mut deletions, 30, 18_000), Some(110));
        deletions.on_deleted();
        assert_eq!([24_999, 25_000].map(|now_ms| look(&mut deletions, 30, now_ms)), [None, Some(130)]);
        deletions.on_deleted();
        assert!(!deletions.needs_translation(30, DELAY_MS, 100_000));
    }

    #[test]
    fn a_source_that_deletes_all_the_time_is_followed_with_bounded_memory() {
        let mut deletions = PendingDeletions::default();
        for now_ms in (0..200_000).step_by(100) {
            let log_start = now_ms;
            if let Some(below) = look(&mut deletions, log_start, now_ms) {
                assert!((16_000..=17_100).contains(&(log_start + 100 - below)), "{below} at {now_ms}");
            }
            assert!(deletions.pending.len() as u64 <= MOST_PENDING + 2);
        }
    }

    #[test]
    fn restarts_within_the_delay_neither_prevent_a_deletion_nor_hasten_one() {
        let (mut stored, mut deleted) = (None, Vec::new());
        for now_ms in (0..=40_000).step_by(4_000) {
            let mut deletions = PendingDeletions::default();
            deletions.resume(stored);
            if let Some(below) = look(&mut deletions, now_ms + 1, now_ms) {
                deleted.push((now_ms, below));
                deletions.on_deleted();
            }
            stored = deletions.oldest();
        }
        assert_eq!(deleted, [(16_000, 101), (32_000, 16_101)]);
    }

    #[test]
    fn a_clock_that_is_behind_the_stored_time_deletes_nothing() {
        let mut deletions = PendingDeletions::default();
        deletions.resume(Some(PendingDeletion { at_ms: 50_000, below: 110 }));
        assert_eq!([0, 66_000].map(|now_ms| look(&mut deletions, 10, now_ms)), [None, Some(110)]);
    }

    #[test]
    fn nothing_is_deleted_that_the_source_has_now() {
        let mut deletions = PendingDeletions::default();
        look(&mut deletions, 50, 0);
        assert_eq!(deletions.on_translated((50, 0), DELAY_MS, 16_000), Some(0));
    }

    #[test]
    fn a_lost_log_is_no_deletion() {
        for (reason, is_obstacle) in [
            (StateName::RetentionGap, false),
            (StateName::Refused, false),
            (StateName::Truncated, true),
            (StateName::Diverged, true),
            (StateName::Recreated, true),
        ] {
            let mut ledger = PartitionLedger::default();
            ledger.add(Loss::new(reason, (5, 9)), 0);
            assert_eq!(deletion_obstacle(false, &ledger).is_some(), is_obstacle, "{reason}");
        }
    }
}
