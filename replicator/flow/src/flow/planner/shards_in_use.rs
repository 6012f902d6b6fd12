//! Counts the shards that share each rate limit. A shard without a partition under a limit would waste its part.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::Topic;
use strait_replicator_core::shares::Shard;

use crate::configuration::Flow;

/// The indexes of the shards that have partitions.
#[derive(Default)]
pub(super) struct ShardsInUse {
    of_flow: BTreeSet<u16>,
    /// By the index of the table in `topic_settings`.
    of_tables: BTreeMap<usize, BTreeSet<u16>>,
}

impl ShardsInUse {
    pub(super) fn of<'a>(flow: &Flow, shard: &Shard, topics: impl Iterator<Item = &'a Topic>) -> Self {
        let mut found = Self::default();
        let Some(share) = shard.share else { return found };
        for topic in topics {
            let shards = topic.partitions.keys().map(|partition| share.index_of(&topic.name, *partition));
            if let Some(table) = flow.rate_limit_of(&topic.name) {
                found.of_tables.entry(table).or_default().extend(shards.clone());
            }
            found.of_flow.extend(shards);
        }
        found
    }

    pub(super) fn of_flow(&self) -> u32 {
        count(&self.of_flow)
    }

    pub(super) fn of_table(&self, table: Option<usize>) -> u32 {
        table.and_then(|table| self.of_tables.get(&table)).map_or(1, count)
    }
}

fn count(shards: &BTreeSet<u16>) -> u32 {
    u32::try_from(shards.len().max(1)).unwrap_or(u32::MAX)
}
