//! Who writes to remote topics besides flows: producers that leaders know, and last records that are nobody's.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use strait_client::{
    ActiveProducer, Cluster, IsolationLevel, ListOffsetsAt, PartitionOffsets, PartitionResults,
    TopicPartition,
};
use strait_failover::operation::{OperationKind, OperationState};
use strait_failover::readiness::facts::{Known, OpenTransaction, OtherWriter};
use strait_replicator_core::copy::Identity;
use strait_replicator_core::state_record::Value;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_replicator_flow::state_topic::{Isolation, StateTopic, StateView};

use crate::failover::FailoverContext;

/// Partitions in one look; all are looked at in turn.
const MOST_PARTITIONS: usize = 2_000;
/// Batches that are read in one look.
const MOST_BATCHES: usize = 20;
/// Brokers forget a producer after a day.
const REMEMBERED_MS: i64 = 24 * 3_600 * 1_000;

/// A remote partition.
#[derive(Clone, Debug)]
pub(super) struct RemotePartition {
    pub(super) place: TopicPartition,
    /// Behind the last record that was copied; nothing while records are on their way, or have no producer id of ours.
    pub(super) end: Option<i64>,
}

#[derive(Default)]
pub(super) struct Writers {
    /// Another task reads the target's records to detect a split brain. A producer whose last write is a marker is left to it, because a
    /// coordinator writes one long after the producer has gone.
    pub(super) is_watched: bool,
    flows: Option<StateView>,
    /// Producer ids of flows, also of before.
    own: Arc<BTreeSet<i64>>,
    next: usize,
    /// By partition, then producer id; -1 is one without.
    found: BTreeMap<TopicPartition, BTreeMap<i64, OtherWriter>>,
    /// For each partition in which a flow has a transaction open: its first offset, and when it was first seen.
    open: BTreeMap<TopicPartition, (i64, i64)>,
}

impl Writers {
    /// `is_copied_back`: the reverse flow copies what others write there.
    pub(super) async fn look(
        &mut self,
        cluster: Cluster,
        partitions: Vec<RemotePartition>,
        is_copied_back: bool,
    ) -> Known<Vec<OtherWriter>> {
        let names: BTreeSet<&TopicPartition> = partitions.iter().map(|partition| &partition.place).collect();
        self.found.retain(|place, writers| !writers.is_empty() && names.contains(place));
        self.open.retain(|place, _| names.contains(place));
        let begin = if self.next < partitions.len() { self.next } else { 0 };
        let asked = partitions.get(begin..).unwrap_or_default();
        let asked = asked.get(..MOST_PARTITIONS).unwrap_or(asked);
        self.next = begin + asked.len();
        let places: Vec<TopicPartition> = asked.iter().map(|partition| partition.place.clone()).collect();
        if places.is_empty() {
            return Ok(Vec::new());
        }
        // Flows publish a producer id before they use it, so who is seen here is known afterwards.
        let described = cluster.describe_producers(&places).await.map_err(|error| error.to_string())?;
        let ends =
            cluster.list_offsets(&places, ListOffsetsAt::Latest, IsolationLevel::ReadUncommitted).await;
        self.learn_own(&cluster).await?;
        self.see_producers(described)?;
        self.see_ends(&cluster, asked, ends.unwrap_or_default()).await;
        let (now_ms, mut found) = (unix_ms(), Vec::new());
        for writers in self.found.values_mut() {
            writers.retain(|_, writer| now_ms - writer.at_ms < REMEMBERED_MS);
            found.extend(writers.values().cloned().map(|writer| OtherWriter { is_copied_back, ..writer }));
        }
        Ok(found)
    }

    /// The transactions of flows that were open at the last look.
    pub(super) fn open_transactions(&self) -> Vec<OpenTransaction> {
        let open = self.open.iter().map(|((topic, partition), &(first_offset, since_ms))| OpenTransaction {
            remote_topic: topic.clone(),
            partition: *partition,
            first_offset,
            since_ms,
        });
        open.collect()
    }

    /// Takes in the producers that leaders know.
    fn see_producers(&mut self, described: PartitionResults<Vec<ActiveProducer>>) -> Known<()> {
        for (place, producers) in described {
            let producers = match producers {
                Ok(producers) => producers,
                Err(error) if error.code.is_authorization() => return Err(format!("{}: {error}", place.0)),
                // It is asked again.
                Err(_) => continue,
            };
            let own = producers.iter().filter(|producer| self.own.contains(&producer.producer_id));
            match (own.filter_map(|producer| producer.transaction_start_offset).min(), self.open.get(&place))
            {
                (None, _) => drop(self.open.remove(&place)),
                (Some(offset), Some((known, _))) if offset == *known => {}
                (Some(offset), _) => drop(self.open.insert(place.clone(), (offset, unix_ms()))),
            }
            let known = self.found.entry(place.clone()).or_default();
            known.retain(|producer_id, _| *producer_id < 0);
            let is_ours = |producer_id| {
                self.own.contains(&Identity::published_id(producer_id))
                    || Identity::is_of_markers(producer_id)
            };
            for producer in producers.iter().filter(|producer| {
                !(is_ours(producer.producer_id) || producer.ends_with_marker && self.is_watched)
            }) {
                let at_ms = if producer.last_timestamp < 0 { unix_ms() } else { producer.last_timestamp };
                known.insert(producer.producer_id, writer(&place, Some(producer.producer_id), at_ms));
            }
        }
        Ok(())
    }

    /// Who has no producer id is known by the last record, where that is not ours.
    async fn see_ends(&mut self, cluster: &Cluster, asked: &[RemotePartition], ends: PartitionOffsets) {
        let copied: BTreeMap<&TopicPartition, i64> =
            asked.iter().filter_map(|partition| Some((&partition.place, partition.end?))).collect();
        let ends = ends.into_iter().filter_map(|(place, end)| Some((place, end.ok()?.offset)));
        let grown = ends.filter(|(place, end)| copied.get(place).is_some_and(|copied| end > copied));
        for (place, end) in grown.take(MOST_BATCHES) {
            let known = self.found.get(&place);
            let has_id = known.is_some_and(|writers| writers.keys().any(|producer_id| *producer_id >= 0));
            // One with a producer id was found by that.
            if !has_id && let Some(at_ms) = self.foreign_record(cluster, &place, end - 1).await {
                let writer = writer(&place, None, at_ms);
                self.found.entry(place).or_default().insert(-1, writer);
            }
        }
    }

    /// Reads which producer ids flows published at the target.
    async fn learn_own(&mut self, cluster: &Cluster) -> Known<()> {
        let mut topic = StateTopic::of(cluster.clone());
        if !topic.exists().await.map_err(|error| error.to_string())? {
            return Ok(());
        }
        let view = self.flows.get_or_insert_with(StateView::of_producers);
        topic.catch_up(view, Isolation::OutsideTransactions).await.map_err(|error| error.to_string())?;
        let own = Arc::make_mut(&mut self.own);
        own.extend(view.state.iter().filter_map(|(_, value)| match value {
            Value::Producer { producer_id, .. } => Some(*producer_id),
            _ => None,
        }));
        Ok(())
    }

    /// The time of the record at an offset, if no flow wrote it and it is no marker.
    async fn foreign_record(&self, cluster: &Cluster, place: &TopicPartition, offset: i64) -> Option<i64> {
        let reader =
            PartitionReader::new(cluster.clone(), place.0.clone(), place.1).without(self.own.clone());
        let batch = reader.batch_at(&reader.known_leader().await?, offset).await.ok()??;
        batch.records.last().map(|record| record.timestamp)
    }
}

/// Leaves out the producers that wrote while the flow's target was the active side. A failback of the flow, or a promote of its reverse
/// flow, has copied their records to the flow's source, and a reverse has counted them.
pub(super) fn since_clients_left(
    context: &FailoverContext,
    flow: &Flow,
    mut writers: Vec<OtherWriter>,
) -> Vec<OtherWriter> {
    if !writers.is_empty() {
        let last_ended = |flow: &str, kind: OperationKind| {
            let operations = context.reported_operations(flow);
            let done = operations.filter(|one| one.kind == kind && one.state == OperationState::Done);
            done.filter_map(|one| one.ended_at_ms).max()
        };
        let left_at_ms = last_ended(&flow.id(), OperationKind::Failback)
            .max(last_ended(&flow.reversed().id(), OperationKind::Promote))
            .max(last_ended(&flow.reversed().id(), OperationKind::Reverse));
        // Unlike the reports, the record survives the loss of either cluster.
        // Clients may also have come to the target along another flow.
        let applied = context.control.applied_flows();
        let inbound = applied.flows.iter().filter(|other| other.target == flow.target).chain([flow]);
        let departures = inbound.filter_map(|flow| {
            let record = context.active_record(flow).ok()??;
            (record.has_all_at(&flow.source) && record.term > 0).then_some(record.since_ms)
        });
        let left_at_ms = left_at_ms.max(departures.max());
        writers.retain(|writer| Some(writer.at_ms) > left_at_ms);
    }
    writers
}

fn writer(place: &TopicPartition, producer_id: Option<i64>, at_ms: i64) -> OtherWriter {
    let (remote_topic, partition) = place.clone();
    OtherWriter { remote_topic, partition, producer_id, at_ms, is_copied_back: false }
}
