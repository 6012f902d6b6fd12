//! Tells whether a group is still reading at the side that clients leave.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use strait_failover::group_round::Reader;
use tokio::time::Instant;

/// A group without members, such as that of a Flink job, counts as reading for this long after its last commit.
const READS_AFTER_COMMIT: Duration = Duration::from_secs(5);

/// For each group the sum of its offsets at the side that clients leave, and when that sum was seen to change.
#[derive(Default)]
pub(super) struct GroupProgress(Mutex<BTreeMap<String, (i64, Option<Instant>)>>);

impl GroupProgress {
    /// Takes in a group's offsets, and tells whether it is still reading.
    pub(super) fn is_reading(&self, reader: &Reader) -> bool {
        let sum = reader.offsets.values().copied().fold(0, i64::wrapping_add);
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (before, changed_at) = known.entry(reader.id.clone()).or_insert((sum, None));
        if *before != sum {
            (*before, *changed_at) = (sum, Some(Instant::now()));
        }
        reader.has_members || changed_at.is_some_and(|at| at.elapsed() < READS_AFTER_COMMIT)
    }
}
