//! The timer of all shards: sleeps until the next deadline of any.

use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use tokio::sync::Notify;

use crate::system::clock::monotonic_ms;

/// The next deadline, on the monotonic clock.
#[derive(Debug)]
pub(super) struct DeadlineTimer {
    deadline_ms: AtomicI64,
    earlier: Notify,
}

impl Default for DeadlineTimer {
    fn default() -> Self {
        Self { deadline_ms: AtomicI64::new(i64::MAX), earlier: Notify::new() }
    }
}

impl DeadlineTimer {
    /// Wakes [`Self::run`] at this time or before.
    pub(super) fn set(&self, deadline_ms: i64) {
        if self.deadline_ms.fetch_min(deadline_ms, Ordering::AcqRel) > deadline_ms {
            self.earlier.notify_one();
        }
    }

    /// Sleeps until each deadline, without end. `expire` does what is due and gives the next deadline.
    pub(super) async fn run(&self, expire: impl Fn() -> Option<i64>) {
        loop {
            let wait = self.deadline_ms.load(Ordering::Acquire).saturating_sub(monotonic_ms());
            let wait = Duration::from_millis(u64::try_from(wait).unwrap_or(0));
            // An earlier deadline ends the sleep.
            if tokio::time::timeout(wait, self.earlier.notified()).await.is_ok() {
                continue;
            }
            self.deadline_ms.store(i64::MAX, Ordering::Release);
            if let Some(deadline) = expire() {
                self.deadline_ms.fetch_min(deadline, Ordering::AcqRel);
            }
        }
    }
}
