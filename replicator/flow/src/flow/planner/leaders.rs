//! Partitions that are not copied since a cluster has no leader for them.

use std::collections::BTreeMap;

use strait_client::Metadata;
use strait_replicator_core::copy::Side;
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
