//! What a partition remembers of its failures: how long it waits, and what it shows meanwhile.

use crate::copy::state::PartitionState;

/// Milliseconds between a failure and the next look at the target's end: doubled from the first to the last.
const BACKOFF_MS: (u64, u64) = (50, 5_000);
/// After this many failures in a row, their cause is shown.
const LASTING_FAILURES: u32 = 3;

/// What each recovery leaves for the next one.
#[derive(Debug)]
pub(super) struct Attempts {
    /// Failures since the target last accepted something.
    failures: u32,
    /// Their cause, and the source offset at which it holds the partition up.
    trouble: Option<(i64, PartitionState)>,
    /// The target has refused a producer id as retired, so the partition needs another serial number.
    pub(super) is_retired: bool,
    /// Nothing was ever written for the position, so the target's log is not searched for records beyond it.
    pub(super) is_new_at_target: bool,
    /// The next look at the target's end shall find our batches beyond the position.
    pub(super) searches_batches: bool,
}

impl Attempts {
    pub(super) fn new(is_new_at_target: bool) -> Self {
        Self { failures: 0, trouble: None, is_retired: false, is_new_at_target, searches_batches: false }
    }

    /// Returns the milliseconds until the next attempt.
    pub(super) fn on_failure(&mut self) -> u64 {
        let backoff_ms = (BACKOFF_MS.0 << self.failures.min(10)).min(BACKOFF_MS.1);
        self.failures = self.failures.saturating_add(1);
        backoff_ms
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
