//! Partitions that cannot be copied because a cluster has no leader for them, or too few in-sync replicas.

use std::collections::BTreeMap;

use strait_client::{Metadata, Partition};
use strait_replicator_core::copy::{PartitionState, Side};
use tokio::time::Instant;

use super::{Planner, Selected};
use crate::status::WithoutLeader;

impl Planner {
    pub(super) fn show_without_leader(&self, selected: &[Selected<'_>], target: &Metadata) {
        let mut found = BTreeMap::new();
        for Selected { topic, remote } in selected {
            let remote_partitions = target.topics.get(remote).map(|topic| &topic.partitions);
            for (index, partition) in &topic.partitions {
                let remote_partition = remote_partitions.and_then(|partitions| partitions.get(index));
                let side = match remote_partition {
                    _ if partition.leader < 0 => Side::Source,
                    Some(remote_partition) if remote_partition.leader < 0 => Side::Target,
                    Some(_) | None => continue,
                };
                if self.context.shard.has(&topic.name, *index) {
                    let missing = WithoutLeader { remote_topic: remote.clone(), side, since: Instant::now() };
                    found.insert((topic.name.clone(), *index), missing);
                }
            }
        }
        self.context.status.set_without_leader(&self.context.shard, found);
    }
}

/// Since Kafka 3.7, a partition needs no more in-sync replicas than it has replicas.
pub(super) fn below_min_isr(remote: &Partition, minimum: Option<usize>) -> Option<PartitionState> {
    let (in_sync, minimum) = (remote.in_sync_replicas.len(), minimum?);
    // Some services report no replicas at all.
    (1..minimum.min(remote.replicas.len())).contains(&in_sync).then(|| PartitionState::Unreachable {
        detail: format!(
            "the remote partition has fewer in-sync replicas ({in_sync}) than its `min.insync.replicas` ({minimum}), so the target \
             refuses writes to it"
        ),
    })
}
