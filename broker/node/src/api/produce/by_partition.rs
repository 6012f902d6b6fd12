//! Records of requests by partition, each with the place of its response, and the errors of topics that can't be written.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use strait_broker_core::acl::{Operation, ResourceType};
use strait_broker_core::producer_state::VerificationGuard;
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::produce::{
    PartitionProduceData, PartitionProduceResponse, TopicProduceData, TopicProduceResponse,
};

use super::failed;
use crate::request::RequestContext;
use crate::state::partition::Partition;
use crate::state::topics::{Topic, is_internal};

/// What is a smaller part than this of its request is copied: the newest batches stay in memory, and would hold all of
/// the request there.
const SMALL_PART: usize = 8;
/// First version with topics by id.
const BY_ID: i16 = 13;

/// The place of a partition's response: indexes of request, topic and partition.
#[derive(Clone, Copy, Debug)]
pub(super) struct ResponseSlot {
    pub(super) request: usize,
    pub(super) topic: usize,
    pub(super) partition: usize,
}

/// What a request has for a partition.
#[derive(Debug)]
pub(super) struct PartitionRecords {
    pub(super) slot: ResponseSlot,
    pub(super) records: Bytes,
    /// In a cluster: what the coordinator said of a transactional batch.
    pub(super) verified: Option<Result<VerificationGuard, ErrorCode>>,
}

/// What requests have for partitions, in the order in which it came.
#[derive(Debug, Default)]
pub(super) struct RecordsByPartition {
    partitions: Vec<(Arc<Partition>, Vec<PartitionRecords>)>,
    /// By the address of the partition.
    indexes: HashMap<usize, usize>,
}

impl RecordsByPartition {
    pub(super) fn into_partitions(self) -> Vec<(Arc<Partition>, Vec<PartitionRecords>)> {
        self.partitions
    }

    fn add(&mut self, partition: &Arc<Partition>, records: PartitionRecords) {
        let index = *self.indexes.entry(Arc::as_ptr(partition).addr()).or_insert(self.partitions.len());
        match self.partitions.get_mut(index) {
            Some((_, known)) => known.push(records),
            None => self.partitions.push((Arc::clone(partition), vec![records])),
        }
    }

    /// Takes the records of request number `request` for a topic. Returns the response, into which the outcome of each
    /// partition is still to be written.
    pub(super) fn take(
        &mut self,
        context: &RequestContext,
        (request, topic): (usize, usize),
        data: TopicProduceData,
    ) -> TopicProduceResponse {
        let TopicProduceData { name, topic_id, partition_data } = data;
        let (found, unknown) = match context.version >= BY_ID {
            true => (context.node.topics.by_id(topic_id), ErrorCode::UNKNOWN_TOPIC_ID),
            false => (context.node.topics.by_name(&name), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
        };
        let known = found.as_ref().map_or(name.as_str(), |topic| &topic.name);
        // An id that is not known names nothing that could be refused.
        let is_unknown_id = found.is_none() && context.version >= BY_ID;
        let is_allowed = is_unknown_id || context.may(Operation::Write, ResourceType::Topic, known);
        let answered = partition_data.into_iter().enumerate().map(|(partition, data)| match &found {
            _ if !is_allowed => failed(data.index, ErrorCode::TOPIC_AUTHORIZATION_FAILED),
            // Clients then refresh their metadata, which sends them to the other cluster.
            Some(found) if context.is_sent_away_from(found) => {
                failed(data.index, ErrorCode::NOT_LEADER_OR_FOLLOWER)
            }
            Some(found) => {
                self.take_partition(context, ResponseSlot { request, topic, partition }, found, data)
            }
            None => failed(data.index, unknown),
        });
        let partition_responses = answered.collect();
        let topic_id = if context.version >= BY_ID { topic_id } else { Uuid::ZERO };
        TopicProduceResponse { name, topic_id, partition_responses }
    }

    fn take_partition(
        &mut self,
        context: &RequestContext,
        slot: ResponseSlot,
        topic: &Topic,
        data: PartitionProduceData,
    ) -> PartitionProduceResponse {
        let index = data.index;
        let Some(partition) = topic.partition(index) else {
            return failed(index, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        };
        if is_internal(&topic.name) {
            return failed(index, ErrorCode::INVALID_TOPIC_EXCEPTION);
        }
        if let Err(error) = partition.check_append(false) {
            return failed(index, error);
        }
        let mut records = data.records.unwrap_or_default().into_bytes();
        if records.len().saturating_mul(SMALL_PART) < context.request_bytes {
            records = Bytes::copy_from_slice(&records);
        }
        self.add(partition, PartitionRecords { slot, records, verified: None });
        PartitionProduceResponse { index, ..Default::default() }
    }
}

/// Of a partition that is named several times only the last entry counts, as in Kafka.
pub(super) fn without_repeats(topics: Vec<TopicProduceData>) -> Vec<TopicProduceData> {
    // The usual request needs no look-up.
    if let [only] = topics.as_slice()
        && only.partition_data.is_sorted_by(|before, after| before.index < after.index)
    {
        return topics;
    }
    let mut places = HashMap::new();
    let mut kept: Vec<TopicProduceData> = Vec::with_capacity(topics.len());
    for mut data in topics {
        let partitions = std::mem::take(&mut data.partition_data);
        let place = *places.entry((data.name.clone(), data.topic_id)).or_insert(kept.len());
        if place == kept.len() {
            kept.push(data);
        }
        merge(&mut kept[place].partition_data, partitions);
    }
    kept
}

fn merge(kept: &mut Vec<PartitionProduceData>, partitions: Vec<PartitionProduceData>) {
    let mut places: HashMap<i32, usize> =
        (0..).zip(&*kept).map(|(place, data)| (data.index, place)).collect();
    for data in partitions {
        match places.get(&data.index) {
            Some(place) => kept[*place] = data,
            None => {
                places.insert(data.index, kept.len());
                kept.push(data);
            }
        }
    }
}
