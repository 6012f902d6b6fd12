//! With equal offsets, the holes of a compacted topic hold copies until the target's log cleaner removes them, and no move can begin
//! before that. By default the cleaner may take a week, so such a remote topic gets a short `max.compaction.lag.ms` meanwhile.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use strait_client::ListOffsetsAt;
use strait_replicator_core::state_record::{Key, StoredPosition, Value};
use strait_replicator_core::topic_plan::{ConfigEntry, ConfigOrigin};
use tokio::time::Instant;

use super::Planner;

const MAX_COMPACTION_LAG: &str = "max.compaction.lag.ms";
const SHORT_LAG_MS: i64 = 60_000;
const LOOK_INTERVAL: Duration = Duration::from_secs(3);
/// The lag also limits the span of timestamps in a segment, so a backlog would be cut into thousands of segments.
const CAUGHT_UP_SECONDS: f64 = 10.0;

#[derive(Default)]
pub(super) struct TopicsWithCopies {
    remote_topics: BTreeSet<String>,
    looked_at: Option<Instant>,
}

impl TopicsWithCopies {
    /// Changes the configs that a remote topic is to have. A value that the source sets comes back afterwards.
    pub(super) fn shorten_lag(&self, remote: &str, configs: &mut [ConfigEntry]) {
        if !self.remote_topics.contains(remote) {
            return;
        }
        let number = |entry: &ConfigEntry| entry.value.as_deref()?.parse::<i64>().ok();
        let least_ms = configs.iter().find(|entry| entry.name == "min.compaction.lag.ms").and_then(number);
        let lag_ms = SHORT_LAG_MS.max(least_ms.unwrap_or(0));
        if let Some(entry) = configs.iter_mut().find(|entry| entry.name == MAX_COMPACTION_LAG) {
            let lag_ms = number(entry).map_or(lag_ms, |own_ms| own_ms.min(lag_ms));
            (entry.value, entry.origin) = (Some(lag_ms.to_string()), ConfigOrigin::Topic);
        }
    }
}

impl Planner {
    /// Returns whether the topics with copies have changed. The first shard looks for all.
    pub(super) fn look_for_copies(&mut self) -> bool {
        let (context, known) = (&self.context, &mut self.with_copies);
        let is_due = known.looked_at.is_none_or(|at| at.elapsed() >= LOOK_INTERVAL);
        if !is_due || !context.shard.is_first() || !context.flow.may_keep_offsets() {
            return false;
        }
        known.looked_at = Some(Instant::now());
        let Some(status) = context.status.flow(&context.flow.id()) else { return false };
        let (mut found, mut behind) = (BTreeSet::new(), BTreeSet::new());
        for partition in &status.partitions {
            if partition.same_offsets.as_ref().is_some_and(|offsets| offsets.has_copies) {
                found.insert(partition.remote_topic.clone());
            }
            if partition.lag_seconds.is_none_or(|seconds| seconds > CAUGHT_UP_SECONDS) {
                behind.insert(&partition.remote_topic);
            }
        }
        found.retain(|topic| !behind.contains(topic));
        std::mem::replace(&mut known.remote_topics, found) != known.remote_topics
    }
}
