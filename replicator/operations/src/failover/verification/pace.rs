//! How fast a verification may read: within its limit, and while the copy is behind only a small part of what that reads. The
//! status shows a backlog late, so beside a copy the rate begins low and doubles while that keeps up.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use strait_replicator_flow::status::DaemonStatus;
use tokio::time::{Instant, sleep_until};

/// Between looks at the flow.
const LOOK_INTERVAL: Duration = Duration::from_millis(500);
/// While the copy is behind: the part of its rate at which is read beside it, and at least so many bytes a second.
const PART_OF_COPY: f64 = 0.05;
const LEAST_RATE: f64 = 1_000_000.0;
const FIRST_RATE: f64 = 4_000_000.0;
/// The copy is behind with more records than it copies in this time.
const BEHIND_SECONDS: f64 = 1.0;
/// A flow that copies little is behind with more records than this.
const BEHIND_RECORDS: f64 = 5_000.0;

/// Shared by the partitions of a verification.
pub(super) struct Pace {
    status: DaemonStatus,
    flow: String,
    /// Bytes a second; 0 is no limit.
    limit: u64,
    known: Mutex<Known>,
}

#[derive(Clone, Copy)]
struct Known {
    /// Nothing more is read before this time.
    due: Instant,
    looked_at: Option<Instant>,
    /// Bytes a second beside a copy.
    beside: Option<f64>,
}

impl Pace {
    pub(super) fn new(status: DaemonStatus, flow: String, limit: u64) -> Self {
        let known = Known { due: Instant::now(), looked_at: None, beside: None };
        Self { status, flow, limit, known: Mutex::new(known) }
    }

    /// Waits as long as so many bytes of one side take.
    pub(super) async fn after(&self, bytes: usize) {
        let due = self.due_after(bytes);
        if due > Instant::now() {
            sleep_until(due).await;
        } else {
            // Other partitions, and the fetches, have their turn.
            tokio::task::yield_now().await;
        }
    }

    fn due_after(&self, bytes: usize) -> Instant {
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now();
        if known.looked_at.is_none_or(|at| now.duration_since(at) >= LOOK_INTERVAL) {
            (known.looked_at, known.beside) = (Some(now), self.beside_copy(known.beside));
        }
        let limit = (self.limit > 0).then_some(self.limit as f64);
        let rate = match (limit, known.beside) {
            (Some(limit), Some(beside)) => limit.min(beside),
            (limit, beside) => match limit.or(beside) {
                Some(rate) => rate,
                None => return now,
            },
        };
        known.due = known.due.max(now) + Duration::from_secs_f64(bytes as f64 / rate);
        known.due
    }

    /// Nothing where the flow does not run here.
    fn beside_copy(&self, before: Option<f64>) -> Option<f64> {
        let flow = self.status.summary(&self.flow)?;
        let lag = flow.lag_records.unwrap_or_default() as f64;
        let is_behind = lag > (flow.records_per_second * BEHIND_SECONDS).max(BEHIND_RECORDS);
        Some(next_rate(before, (is_behind && flow.bytes_per_second > 0.0).then_some(flow.bytes_per_second)))
    }
}

/// `catching_up` is the rate of a copy that is behind.
fn next_rate(before: Option<f64>, catching_up: Option<f64>) -> f64 {
    match catching_up {
        Some(rate) => (rate * PART_OF_COPY).max(LEAST_RATE),
        None => before.map_or(FIRST_RATE, |rate| (2.0 * rate).min(f64::MAX)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_doubles_until_the_copy_is_behind() {
        assert_eq!(
            [next_rate(None, None), next_rate(Some(4e6), None), next_rate(Some(1e9), Some(1e8))],
            [4e6, 8e6, 5e6]
        );
    }

    #[test]
    fn a_limit_holds_for_all_partitions_together() {
        let pace = |limit| Pace::new(DaemonStatus::default(), "a--b".to_owned(), limit);
        let limited = pace(1_000);
        let (first, second) = (limited.due_after(1_000), limited.due_after(2_000));
        assert_eq!(second.duration_since(first).as_secs(), 2);
        assert!(pace(0).due_after(usize::MAX) <= Instant::now());
    }
}
