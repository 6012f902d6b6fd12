//! A commit that fails makes its shard restart, and leaves aborted records at the target. If that repeats, the shard waits before its next
//! transaction, and meanwhile copies the records that need none.

/// The wait after each number of failures in a row. The last one also applies to higher numbers.
const BACKOFF_MS: [u64; 5] = [0, 0, 2_000, 8_000, 30_000];

/// The commits that have failed since a shard's last successful one. This outlives the restarts of the shard.
#[derive(Debug, Default)]
pub struct FailedCommits {
    in_a_row: usize,
    last_error: String,
}

impl FailedCommits {
    pub fn on_failure(&mut self, error: String) {
        (self.in_a_row, self.last_error) = (self.in_a_row.saturating_add(1), error);
    }

    pub fn on_success(&mut self) {
        self.in_a_row = 0;
    }

    /// The last error, if a shard that has run for this long must not begin a transaction yet.
    pub fn reason_to_wait(&self, running_ms: u64) -> Option<&str> {
        let backoff_ms = BACKOFF_MS[self.in_a_row.min(BACKOFF_MS.len() - 1)];
        (running_ms < backoff_ms).then_some(self.last_error.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wait_grows_with_each_failure_and_ends_with_a_success() {
        for (failures, running_ms, waits) in
            [(1, 0, false), (2, 1_999, true), (2, 2_000, false), (9, 29_999, true), (9, 30_000, false)]
        {
            let mut commits = FailedCommits::default();
            (0..failures).for_each(|_| commits.on_failure("refused".to_owned()));
            assert_eq!(commits.reason_to_wait(running_ms), waits.then_some("refused"));
            commits.on_success();
            assert_eq!(commits.reason_to_wait(running_ms), None);
        }
    }
}
