//! Offsets of partitions: at the ends, at a timestamp, at the end of a leader epoch.

use strait_wire::message::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic,
};

use crate::cluster::{ByTopic, Cluster, PartitionResults, TopicPartition};
use crate::error::{ClientError, check_code};
use strait_wire::message::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};

/// The replica id of consumers.
const CONSUMER: i32 = -1;

/// Which offset to list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListOffsetsAt {
    Earliest,
    Latest,
    /// First record at or after this time, milliseconds since 1970.
    Timestamp(i64),
}

/// Whether records of open and aborted transactions are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IsolationLevel {
    ReadUncommitted,
    ReadCommitted,
}

/// An offset as its leader listed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OffsetAt {
    pub offset: i64,
    pub leader_epoch: i32,
    pub timestamp: i64,
}

/// The result for each partition.
pub type PartitionOffsets = PartitionResults<OffsetAt>;

/// The end of a leader epoch, or of the largest one before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EpochEnd {
    /// -1 for an unknown epoch.
    pub leader_epoch: i32,
    /// The offset after its last record; -1 for an unknown epoch.
    pub end_offset: i64,
}

impl Cluster {
    /// Lists an offset of each partition, in one request to each leader.
    pub async fn list_offsets(
        &self,
        partitions: &[TopicPartition],
        at: ListOffsetsAt,
        isolation: IsolationLevel,
    ) -> Result<PartitionOffsets, ClientError> {
        self.list_offsets_within(self.config().operation_timeout, partitions, at, isolation).await
    }

    /// The same, but a partition that its leader keeps refusing is retried only for this long, and then has its last error.
    pub async fn list_offsets_within(
        &self,
        patience: std::time::Duration,
        partitions: &[TopicPartition],
        at: ListOffsetsAt,
        isolation: IsolationLevel,
    ) -> Result<PartitionOffsets, ClientError> {
        let partitions = partitions.iter().map(|partition| (partition.clone(), ())).collect();
        let build = |partitions: &ByTopic<()>| list_request(partitions, at, isolation);
        self.call_leaders_within(patience, partitions, build, read_response).await
    }

    /// The end of a leader epoch in each partition's log.
    pub async fn offset_for_leader_epoch(
        &self,
        partitions: &[(TopicPartition, i32)],
    ) -> Result<PartitionResults<EpochEnd>, ClientError> {
        let partitions = partitions.iter().cloned().collect();
        self.call_leaders(partitions, epoch_request, |response| {
            let topics = response.topics.into_iter();
            let ends = topics.flat_map(|topic| {
                topic.partitions.into_iter().map(move |partition| {
                    let end =
                        EpochEnd { leader_epoch: partition.leader_epoch, end_offset: partition.end_offset };
                    let answer = check_code(partition.error_code, None).map(|()| end);
                    ((topic.topic.clone(), partition.partition), answer)
                })
            });
            ends.collect()
        })
        .await
    }
}

fn list_request(
    partitions: &ByTopic<()>,
    at: ListOffsetsAt,
    isolation: IsolationLevel,
) -> ListOffsetsRequest {
    let timestamp = match at {
        ListOffsetsAt::Latest => -1,
        ListOffsetsAt::Earliest => -2,
        ListOffsetsAt::Timestamp(timestamp) => timestamp,
    };
    let topics = partitions.iter().map(|(name, partitions)| ListOffsetsTopic {
        name: name.clone(),
        partitions: partitions
            .iter()
            .map(|(partition, ())| ListOffsetsPartition {
                partition_index: *partition,
                current_leader_epoch: -1,
                timestamp,
            })
            .collect(),
    });
    ListOffsetsRequest {
        replica_id: CONSUMER,
        isolation_level: i8::from(isolation == IsolationLevel::ReadCommitted),
        topics: topics.collect(),
        ..ListOffsetsRequest::default()
    }
}

fn read_response(response: ListOffsetsResponse) -> PartitionOffsets {
    let topics = response.topics.into_iter();
    let offsets = topics.flat_map(|topic| {
        topic.partitions.into_iter().map(move |partition| {
            let found = OffsetAt {
                offset: partition.offset,
                leader_epoch: partition.leader_epoch,
                timestamp: partition.timestamp,
            };
            let answer = check_code(partition.error_code, None).map(|()| found);
            ((topic.name.clone(), partition.partition_index), answer)
        })
    });
    offsets.collect()
}

fn epoch_request(epochs: &ByTopic<i32>) -> OffsetForLeaderEpochRequest {
    let topics = epochs.iter().map(|(topic, partitions)| OffsetForLeaderTopic {
        topic: topic.clone(),
        partitions: partitions
            .iter()
            .map(|(partition, leader_epoch)| OffsetForLeaderPartition {
                partition: *partition,
                current_leader_epoch: -1,
                leader_epoch: *leader_epoch,
            })
            .collect(),
    });
    OffsetForLeaderEpochRequest { replica_id: CONSUMER, topics: topics.collect() }
}
