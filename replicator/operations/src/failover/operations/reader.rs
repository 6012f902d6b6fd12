//! A consumer group as an operation sees it at one side.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use strait_client::CommittedOffset;
use strait_replicator_core::group::NotSyncedReason;
use tokio::time::Instant;

use super::progress::Place;

/// A group without members, such as that of a Flink job, counts as reading for this long after its last commit.
const READS_AFTER_COMMIT: Duration = Duration::from_secs(5);

/// A group at one side.
pub(super) struct Reader {
    pub(super) id: String,
    pub(super) has_members: bool,
    /// Its offsets in the operation's topics.
    pub(super) offsets: BTreeMap<Place, CommittedOffset>,
    /// Why Strait does not move its offsets.
    pub(super) left_behind: Option<NotSyncedReason>,
}

/// For each group the sum of its offsets at the side that clients leave, and when that sum was seen to change.
#[derive(Default)]
pub(super) struct GroupProgress(Mutex<BTreeMap<String, (i64, Option<Instant>)>>);

impl GroupProgress {
    /// Takes in a group's offsets, and tells whether it is still reading.
    pub(super) fn is_reading(&self, reader: &Reader) -> bool {
        let sum = reader.offsets.values().map(|committed| committed.offset).fold(0, i64::wrapping_add);
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (before, changed_at) = known.entry(reader.id.clone()).or_insert((sum, None));
        if *before != sum {
            (*before, *changed_at) = (sum, Some(Instant::now()));
        }
        reader.has_members || changed_at.is_some_and(|at| at.elapsed() < READS_AFTER_COMMIT)
    }
}
