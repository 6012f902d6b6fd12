//! Waits for a condition that nothing announces, by testing it at an interval.
//!
//! The condition is tested before the deadline is, so it is tested at least once, and a wait never ends with a pause.

use std::time::Duration;

use tokio::time::{Instant, sleep};

pub(crate) struct Wait {
    interval: Duration,
    deadline: Option<Instant>,
}

impl Wait {
    /// Without [`Self::at_most`], something else has to bound the wait, such as another branch of a `select!`.
    pub(crate) fn every(interval: Duration) -> Self {
        Self { interval, deadline: None }
    }

    /// The limit counts from now.
    pub(crate) fn at_most(self, limit: Duration) -> Self {
        Self { deadline: Some(Instant::now() + limit), ..self }
    }

    /// Pauses before the next test, for a caller whose test has to ask a cluster. Returns false at once if the deadline has passed.
    #[must_use]
    pub(crate) async fn pause(&self) -> bool {
        let has_time = self.deadline.is_none_or(|deadline| Instant::now() < deadline);
        if has_time {
            sleep(self.interval).await;
        }
        has_time
    }

    /// The first thing that `find` returns, or `None` if the deadline has passed.
    pub(crate) async fn until_some<T>(self, mut find: impl FnMut() -> Option<T>) -> Option<T> {
        loop {
            let found = find();
            if found.is_some() || !self.pause().await {
                return found;
            }
        }
    }

    /// Returns whether the condition holds.
    pub(crate) async fn until(self, mut holds: impl FnMut() -> bool) -> bool {
        self.until_some(|| holds().then_some(())).await.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[tokio::test(start_paused = true)]
    async fn a_wait_ends_with_the_first_test_that_passes_or_that_follows_the_deadline() {
        for (limit, holds_after, holds, tested_at) in [
            (5, 0, true, &[0][..]),
            (5, 2, true, &[0, 2]),
            (5, 6, true, &[0, 2, 4, 6]),
            (5, 7, false, &[0, 2, 4, 6]),
            (4, 7, false, &[0, 2, 4]),
            (0, 7, false, &[0]),
        ] {
            let (begun, mut tests) = (Instant::now(), Vec::new());
            let wait = Wait::every(2 * SECOND).at_most(limit * SECOND).until(|| {
                tests.push(begun.elapsed().as_secs());
                begun.elapsed() >= holds_after * SECOND
            });
            assert_eq!(wait.await, holds);
            assert_eq!(tests, tested_at);
            assert_eq!(tests.last(), Some(&begun.elapsed().as_secs()));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_time_of_a_slow_test_counts() {
        let wait = Wait::every(SECOND).at_most(5 * SECOND);
        assert!(wait.pause().await);
        tokio::time::advance(4 * SECOND).await;
        assert!(!wait.pause().await);
    }

    #[tokio::test(start_paused = true)]
    async fn a_wait_without_a_limit_lasts_until_something_is_found() {
        let begun = Instant::now();
        let find = || Some(begun.elapsed().as_secs()).filter(|seconds| *seconds >= 1_000);
        assert_eq!(Wait::every(SECOND).until_some(find).await, Some(1_000));
    }
}
