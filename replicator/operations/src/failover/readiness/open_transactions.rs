//! Transactions that an earlier version of Strait has left open at the target.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::{Cluster, TopicPartition};
use strait_failover::readiness::facts::{Known, OpenTransaction};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::state_topic::StateView;

use crate::failover::producers::published_at;

/// Partitions in one look; all are looked at in turn.
const MOST_PARTITIONS: usize = 2_000;

#[derive(Default)]
pub(super) struct OpenTransactions {
    next: usize,
    /// For each partition in which a flow has a transaction open: its first offset, and when it was first seen.
    open: BTreeMap<TopicPartition, (i64, i64)>,
    flows: Option<StateView>,
}

impl OpenTransactions {
    pub(super) async fn look(&mut self, cluster: Cluster, partitions: Vec<TopicPartition>) -> Known<()> {
        let names = BTreeSet::from_iter(&partitions);
        self.open.retain(|place, _| names.contains(place));
        let begin = if self.next < partitions.len() { self.next } else { 0 };
        let Some(asked) = partitions.get(begin..).unwrap_or_default().chunks(MOST_PARTITIONS).next() else {
            return Ok(());
        };
        self.next = begin + asked.len();
        let described = cluster.describe_producers(asked).await.map_err(|error| error.to_string())?;
        let described =
            Vec::from_iter(described.into_iter().filter_map(|(place, found)| Some((place, found.ok()?))));
        let has_open =
            described.iter().flat_map(|(_, all)| all).any(|one| one.transaction_start_offset.is_some());
        let own = if has_open { self.producers_of_flows(cluster).await? } else { BTreeSet::new() };
        for (place, producers) in described {
            let own = producers.iter().filter(|producer| own.contains(&producer.producer_id));
            match (own.filter_map(|producer| producer.transaction_start_offset).min(), self.open.get(&place))
            {
                (None, _) => drop(self.open.remove(&place)),
                (Some(offset), Some((known, _))) if offset == *known => {}
                (Some(offset), _) => drop(self.open.insert(place, (offset, unix_ms()))),
            }
        }
        Ok(())
    }

    /// Those that were open at the last look.
    pub(super) fn found(&self) -> Vec<OpenTransaction> {
        let open = self.open.iter().map(|((topic, partition), &(first_offset, since_ms))| OpenTransaction {
            remote_topic: topic.clone(),
            partition: *partition,
            first_offset,
            since_ms,
        });
        open.collect()
    }

    async fn producers_of_flows(&mut self, cluster: Cluster) -> Known<BTreeSet<i64>> {
        let view = self.flows.get_or_insert_with(StateView::of_producers);
        published_at(cluster, view).await.map_err(|error| error.to_string())
    }
}
