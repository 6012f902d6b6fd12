//! Reads both logs to move a group whose offset no map covers. `strait-failover` has the rule.

use std::collections::BTreeMap;
use std::time::Duration;

use strait_client::ListOffsetsAt;
use strait_failover::unread_search::UnreadSearch;
use strait_replicator_core::group::landing::Landing;
use strait_replicator_core::matching::{Likeness, Timestamps};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use super::outcome::NotDone;
use super::progress::{Leg, Place, read_from};

/// All searches of an operation together take at most this long, because the other groups wait for them.
const TIME_LIMIT: Duration = Duration::from_secs(8);
/// It covers the timestamp, so that a newer record with the same content is not taken for the copy.
const LIKENESS: Likeness = Likeness::Whole(Timestamps::Kept);

type Landings = BTreeMap<(Place, i64), Landing>;

/// The results of an operation's searches, and the time that they have taken.
#[derive(Default)]
pub(super) struct UnmappedOffsets(Mutex<(Landings, Duration)>);

impl UnmappedOffsets {
    /// Replaces the unknown landings that the logs can settle. The source of `leg` must be closed and drained.
    pub(super) async fn resolve(&self, leg: &Leg, landings: &mut Landings) -> Result<(), NotDone> {
        let (found, spent) = &mut *self.0.lock().await;
        for (asked, landing) in landings.iter_mut().filter(|(_, landing)| **landing == Landing::Unknown) {
            if !found.contains_key(asked) && *spent < TIME_LIMIT {
                let began = Instant::now();
                let result = timeout(TIME_LIMIT.saturating_sub(*spent), search(leg, &asked.0, asked.1)).await;
                *spent += began.elapsed();
                // A search that fails is not repeated, so that it holds up the other groups only once.
                let entry = found.entry(asked.clone()).or_insert(Landing::Unknown);
                *entry = result.unwrap_or(Ok(Landing::Unknown))?;
            }
            *landing = found.get(asked).cloned().unwrap_or(Landing::Unknown);
        }
        Ok(())
    }
}

async fn search(leg: &Leg, place: &Place, offset: i64) -> Result<Landing, NotDone> {
    let (source, target) = (leg.copied_reader(place).committed(), leg.target_reader(place).committed());
    let mut search = UnreadSearch::default();
    read_from(&source, offset, |record| search.add_unread(LIKENESS.fingerprint(&record), record.timestamp))
        .await?;
    let Some(start_ms) = search.start_ms() else { return Ok(Landing::Unknown) };
    let start = target.offset(ListOffsetsAt::Timestamp(start_ms)).await.map_err(NotDone::not_yet)?;
    if start >= 0 {
        read_from(&target, start, |record| {
            search.add_candidate(LIKENESS.fingerprint(&record), record.offset)
        })
        .await?;
    }
    Ok(search.landing())
}
