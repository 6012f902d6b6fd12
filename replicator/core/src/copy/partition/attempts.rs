//! What a partition remembers of its failures: how long it waits, what it shows meanwhile, and whether it may share a transaction.

use crate::copy::state::PartitionState;

/// Milliseconds between a failure and the next look at the target's end: doubled from the first to the last.
const BACKOFF_MS: (u64, u64) = (50, 5_000);
/// The same from the second transaction in a row that the partition spoils. It grows faster, because each attempt may leave aborted
/// records in the remote partition.
const SPOILED_BACKOFF_MS: (u64, u64) = (500, 30_000);
/// After this many failures in a row, their cause is shown, and the partition no longer keeps its queue between attempts.
const LASTING_FAILURES: u32 = 3;

/// What each recovery leaves for the next one.
#[derive(Debug)]
pub(super) struct Attempts {
    /// Failures since the target last accepted something.
    failures: u32,
    /// Their cause, and the source offset at which it holds the partition up.
    trouble: Option<(i64, PartitionState)>,
    pub(super) spoiled: Spoiled,
    /// Nothing was ever written for the position, so the target's log is not searched for records beyond it.
    pub(super) is_new_at_target: bool,
    /// The next look at the target's end shall find our batches beyond the position.
    pub(super) searches_batches: bool,
}

/// A partition *spoils* a transaction when it no longer knows what that holds of it. The transaction must then be aborted.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Spoiled {
    pub(super) is_open_one: bool,
    /// The number of transactions since the last one in which the target accepted the partition's batches.
    pub(super) in_a_row: u32,
}

impl Spoiled {
    pub(super) fn add_open_one(&mut self) {
        if !std::mem::replace(&mut self.is_open_one, true) {
            self.in_a_row = self.in_a_row.saturating_add(1);
        }
    }

    fn backoff_ms(self) -> u64 {
        let repeats = self.in_a_row.checked_sub(2).filter(|_| self.is_open_one);
        repeats.map_or(0, |repeats| (SPOILED_BACKOFF_MS.0 << (2 * repeats.min(5))).min(SPOILED_BACKOFF_MS.1))
    }
}

impl Attempts {
    pub(super) fn new(is_new_at_target: bool) -> Self {
        Self {
            failures: 0,
            trouble: None,
            spoiled: Spoiled::default(),
            is_new_at_target,
            searches_batches: false,
        }
    }

    /// Returns the milliseconds until the next attempt.
    pub(super) fn on_failure(&mut self) -> u64 {
        let backoff_ms = (BACKOFF_MS.0 << self.failures.min(10)).min(BACKOFF_MS.1);
        self.failures = self.failures.saturating_add(1);
        backoff_ms.max(self.spoiled.backoff_ms())
    }

    pub(super) fn are_lasting(&self) -> bool {
        self.failures >= LASTING_FAILURES
    }

    pub(super) fn forget_failures(&mut self) {
        (self.failures, self.trouble) = (0, None);
    }

    /// Shows the cause until the target accepts a batch, or the position leaves this offset.
    pub(super) fn show(&mut self, source_offset: i64, cause: PartitionState) {
        self.trouble = Some((source_offset, cause));
    }

    pub(super) fn trouble_at(&self, source_offset: i64) -> Option<&PartitionState> {
        self.trouble.as_ref().filter(|(offset, _)| *offset == source_offset).map(|(_, cause)| cause)
    }
}
