//! Partitions that can't be copied since a cluster has no leader for them. They are shown as long as that lasts.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use strait_replicator_core::copy::{Side, StateName};
use strait_replicator_core::shares::Shard;
use tokio::time::Instant;

use super::{DaemonStatus, PartitionStatus};

/// An election takes less.
const ELECTED_WITHIN: Duration = Duration::from_secs(5);

/// Who has no leader for a partition.
#[derive(Clone, Debug)]
pub(crate) struct WithoutLeader {
    pub remote_topic: String,
    pub side: Side,
    pub since: Instant,
}

impl WithoutLeader {
    fn state(&self) -> StateName {
        match self.since.elapsed() < ELECTED_WITHIN {
            true => StateName::Waiting,
            false => StateName::Unreachable,
        }
    }
}

impl DaemonStatus {
    /// Replaces the partitions of a part that have no leader.
    pub(crate) fn set_without_leader(
        &self,
        shard: &Shard,
        mut found: BTreeMap<(String, i32), WithoutLeader>,
    ) {
        self.update_shard(shard, |shard| {
            for (name, missing) in &mut found {
                let before = shard.without_leader.get(name).filter(|before| before.side == missing.side);
                missing.since = before.map_or(missing.since, |before| before.since);
            }
            shard.without_leader = found;
        });
    }
}

/// Adds the partitions that have no leader, as they were seen last.
pub(super) fn with_leaderless(
    mut partitions: Vec<PartitionStatus>,
    seen: Option<&Vec<PartitionStatus>>,
    without_leader: &BTreeMap<(String, i32), WithoutLeader>,
) -> Vec<PartitionStatus> {
    if without_leader.is_empty() {
        return partitions;
    }
    let name = |partition: &PartitionStatus| (partition.topic.clone(), partition.partition);
    let known: BTreeMap<(String, i32), &PartitionStatus> =
        seen.into_iter().flatten().map(|partition| (name(partition), partition)).collect();
    let copied: BTreeSet<(String, i32)> = partitions.iter().map(name).collect();
    for (name, missing) in without_leader.iter().filter(|(name, _)| !copied.contains(*name)) {
        let place = (name.0.as_str(), name.1);
        let unknown = || PartitionStatus::new(place, &missing.remote_topic, None, None, missing.since);
        let partition = known.get(name).map_or_else(unknown, |partition| (*partition).clone());
        let detail = format!("the {} has no leader for this partition", missing.side);
        let was_unreachable = partition.state == StateName::Unreachable;
        let state = if was_unreachable { StateName::Unreachable } else { missing.state() };
        // Nothing fetches it any more, so the broker's answers say nothing about its end.
        partitions.push(partition.fetched_from(None).in_state(state, detail));
    }
    partitions
}
