//! Tells whether a group is still reading at the side that clients leave.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use strait_failover::group_round::Reader;
use tokio::time::Instant;

/// Kafka's default for `auto.commit.interval.ms`. A group without members, such as that of a Flink job, counts as reading for this long
/// after its last commit.
const COMMIT_INTERVAL: Duration = Duration::from_secs(5);

struct Seen {
    first_at: Instant,
    /// The sum of the group's offsets, and when it was seen to change.
    sum: i64,
    changed_at: Option<Instant>,
}

/// By group.
#[derive(Default)]
pub(super) struct GroupProgress(Mutex<BTreeMap<String, Seen>>);

impl GroupProgress {
    /// Takes in a group's offsets, and tells whether it is still reading.
    pub(super) fn is_reading(&self, reader: &Reader) -> bool {
        let sum = reader.offsets.values().copied().fold(0, i64::wrapping_add);
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let seen = known.entry(reader.id.clone()).or_insert(Seen {
            first_at: Instant::now(),
            sum,
            changed_at: None,
        });
        if seen.sum != sum {
            (seen.sum, seen.changed_at) = (sum, Some(Instant::now()));
        }
        reader.has_members || seen.changed_at.is_some_and(|at| at.elapsed() < COMMIT_INTERVAL)
    }

    /// Whether the move has not yet given a group the time for a commit. A group that never commits must not use up the step's timeout.
    pub(super) fn is_new(&self, reader: &Reader, step_timeout_ms: u64) -> bool {
        let known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let patience = COMMIT_INTERVAL.min(Duration::from_millis(step_timeout_ms / 2));
        known.get(&reader.id).is_none_or(|seen| seen.first_at.elapsed() < patience)
    }
}
