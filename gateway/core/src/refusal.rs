//! The responses with which the gateway refuses a request itself. They have an error and no data.

use bytes::Bytes;
use strait_wire::api_key::ApiKey;
use strait_wire::codec::Request;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::add_offsets_to_txn::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse};
use strait_wire::message::add_partitions_to_txn::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
    AddPartitionsToTxnTopicResult,
};
use strait_wire::message::end_txn::{EndTxnRequest, EndTxnResponse};
use strait_wire::message::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use strait_wire::message::join_group::{JoinGroupRequest, JoinGroupResponse};
use strait_wire::message::offset_commit::{
    OffsetCommitRequest, OffsetCommitResponse, OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use strait_wire::message::produce::{
    PartitionProduceResponse, ProduceRequest, ProduceResponse, TopicProduceResponse,
};
use strait_wire::message::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitResponse, TxnOffsetCommitResponsePartition,
    TxnOffsetCommitResponseTopic,
};

use crate::request::Incoming;

/// With a log start offset of -1 or more, Java retries after UNKNOWN_PRODUCER_ID instead of aborting.
const NO_RETRY: i64 = -2;

/// A request that can be refused as a whole.
pub(crate) trait Refusable: Request {
    fn refused(&self, code: ErrorCode) -> Self::Response;
}

/// Tells a client to send a request again, because its cluster has changed. `None` if the request has no such error, so that
/// only closing the connection can tell it.
pub(crate) fn moved(incoming: &Incoming) -> Option<Vec<Bytes>> {
    fn refuse<R: Refusable>(
        incoming: &Incoming,
        code: impl FnOnce(&R) -> Option<ErrorCode>,
    ) -> Option<Vec<Bytes>> {
        let request: R = incoming.body().ok()?;
        incoming.answer::<R>(&request.refused(code(&request)?)).ok()
    }
    fn not_coordinator<R: Refusable>(incoming: &Incoming) -> Option<Vec<Bytes>> {
        refuse::<R>(incoming, |_| Some(ErrorCode::NOT_COORDINATOR))
    }
    fn try_later<R: Refusable>(incoming: &Incoming) -> Option<Vec<Bytes>> {
        refuse::<R>(incoming, |_| Some(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS))
    }
    match incoming.key() {
        ApiKey::PRODUCE => refuse::<ProduceRequest>(incoming, |request| {
            (request.acks != 0).then_some(ErrorCode::NOT_LEADER_OR_FOLLOWER)
        }),
        // A producer without a transactional id has no coordinator to look for.
        ApiKey::INIT_PRODUCER_ID => refuse::<InitProducerIdRequest>(incoming, |request| {
            Some(if request.transactional_id.is_some() {
                ErrorCode::NOT_COORDINATOR
            } else {
                ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
            })
        }),
        ApiKey::ADD_PARTITIONS_TO_TXN => not_coordinator::<AddPartitionsToTxnRequest>(incoming),
        ApiKey::ADD_OFFSETS_TO_TXN => not_coordinator::<AddOffsetsToTxnRequest>(incoming),
        ApiKey::TXN_OFFSET_COMMIT => not_coordinator::<TxnOffsetCommitRequest>(incoming),
        ApiKey::END_TXN => not_coordinator::<EndTxnRequest>(incoming),
        // After NOT_COORDINATOR, librdkafka 2.6 forgets the address of this connection. If it has no other one left, it still
        // queues FindCoordinator here, and its session expires before that request does.
        ApiKey::OFFSET_COMMIT => try_later::<OffsetCommitRequest>(incoming),
        ApiKey::JOIN_GROUP => try_later::<JoinGroupRequest>(incoming),
        _ => None,
    }
}

macro_rules! with_one_error {
    ($($request:ty: $response:ident,)+) => { $(
        impl Refusable for $request {
            fn refused(&self, code: ErrorCode) -> $response {
                $response { error_code: code.0, ..$response::default() }
            }
        }
    )+ };
}

with_one_error! {
    InitProducerIdRequest: InitProducerIdResponse,
    AddOffsetsToTxnRequest: AddOffsetsToTxnResponse,
    EndTxnRequest: EndTxnResponse,
}

impl Refusable for JoinGroupRequest {
    fn refused(&self, code: ErrorCode) -> JoinGroupResponse {
        JoinGroupResponse {
            error_code: code.0,
            protocol_name: Some(String::new()),
            member_id: self.member_id.clone(),
            ..JoinGroupResponse::default()
        }
    }
}

pub(crate) fn refused_partition(index: i32, code: ErrorCode) -> PartitionProduceResponse {
    let log_start_offset = if code == ErrorCode::UNKNOWN_PRODUCER_ID { NO_RETRY } else { -1 };
    PartitionProduceResponse {
        index,
        error_code: code.0,
        base_offset: -1,
        log_start_offset,
        ..Default::default()
    }
}

impl Refusable for ProduceRequest {
    fn refused(&self, code: ErrorCode) -> ProduceResponse {
        let topics = self.topic_data.iter().map(|topic| TopicProduceResponse {
            name: topic.name.clone(),
            topic_id: topic.topic_id,
            partition_responses: topic
                .partition_data
                .iter()
                .map(|partition| refused_partition(partition.index, code))
                .collect(),
        });
        ProduceResponse { responses: topics.collect(), ..ProduceResponse::default() }
    }
}

impl Refusable for AddPartitionsToTxnRequest {
    fn refused(&self, code: ErrorCode) -> AddPartitionsToTxnResponse {
        let refused = |index: &i32| AddPartitionsToTxnPartitionResult {
            partition_index: *index,
            partition_error_code: code.0,
        };
        let topics = self.v3_and_below_topics.iter().map(|topic| AddPartitionsToTxnTopicResult {
            name: topic.name.clone(),
            results_by_partition: topic.partitions.iter().map(refused).collect(),
        });
        AddPartitionsToTxnResponse { results_by_topic_v3_and_below: topics.collect(), ..Default::default() }
    }
}

impl Refusable for OffsetCommitRequest {
    fn refused(&self, code: ErrorCode) -> OffsetCommitResponse {
        let refused = |partition_index| OffsetCommitResponsePartition { partition_index, error_code: code.0 };
        let topics = self.topics.iter().map(|topic| OffsetCommitResponseTopic {
            name: topic.name.clone(),
            topic_id: topic.topic_id,
            partitions: topic.partitions.iter().map(|partition| refused(partition.partition_index)).collect(),
        });
        OffsetCommitResponse { topics: topics.collect(), ..Default::default() }
    }
}

impl Refusable for TxnOffsetCommitRequest {
    fn refused(&self, code: ErrorCode) -> TxnOffsetCommitResponse {
        let refused =
            |partition_index| TxnOffsetCommitResponsePartition { partition_index, error_code: code.0 };
        let topics = self.topics.iter().map(|topic| TxnOffsetCommitResponseTopic {
            name: topic.name.clone(),
            partitions: topic.partitions.iter().map(|partition| refused(partition.partition_index)).collect(),
        });
        TxnOffsetCommitResponse { topics: topics.collect(), ..Default::default() }
    }
}
