//! ListOffsets (2), versions 1 to 11. Nothing is tiered: -4 is the start of the log, -5 and -6 are unknown.

use std::collections::BTreeSet;

use strait_broker_core::acl::{Operation, ResourceType};
use strait_broker_log::{LogError, PartitionLog};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse,
    ListOffsetsTopic, ListOffsetsTopicResponse,
};

use crate::request::RequestContext;
use crate::state::partition::{Absent, Isolation, Partition};

const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const MAX_TIMESTAMP: i64 = -3;
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;
const EARLIEST_PENDING_UPLOAD: i64 = -6;
/// First version with leader epochs.
const WITH_EPOCH: i16 = 4;
/// First version whose clients know `OFFSET_NOT_AVAILABLE` (KIP-207).
const WITH_NOT_AVAILABLE: i16 = 5;
/// Replica ids: of consumers, and of tools that may ask followers too.
const CONSUMER: i32 = -1;
const DEBUGGING: i32 = -2;

/// Timestamp, offset and leader epoch; -1 where there is none.
type ListedOffset = (i64, i64, i32);
const NOTHING: ListedOffset = (-1, -1, -1);

pub(crate) async fn handle(context: &RequestContext, request: ListOffsetsRequest) -> ListOffsetsResponse {
    let isolation = match request.replica_id != CONSUMER && context.node.replication.get().is_some() {
        true => Isolation::Replica,
        false => Isolation::of_level(request.isolation_level),
    };
    let needs_leader = request.replica_id != DEBUGGING;
    let topics = request.topics.into_iter().map(|ListOffsetsTopic { name, partitions }| {
        let topic = context.node.topics.by_name(&name);
        let is_allowed = context.may(Operation::Describe, ResourceType::Topic, &name);
        let repeated = repeated(&partitions);
        let refused = repeated.iter().map(|index| failed(*index, ErrorCode::INVALID_REQUEST));
        let once = partitions.iter().filter(|wanted| !repeated.contains(&wanted.partition_index));
        let answered = once.map(|wanted| {
            let partition = topic.as_ref().and_then(|topic| topic.partition(wanted.partition_index));
            match partition {
                _ if !is_allowed => failed(wanted.partition_index, ErrorCode::TOPIC_AUTHORIZATION_FAILED),
                Some(partition) => partition
                    .in_epoch(wanted.current_leader_epoch, needs_leader, || {
                        one(context, partition, wanted, isolation)
                    })
                    .unwrap_or_else(|error| failed(wanted.partition_index, error)),
                None => failed(wanted.partition_index, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
            }
        });
        let partitions = answered.chain(refused).collect();
        ListOffsetsTopicResponse { name, partitions }
    });
    ListOffsetsResponse { throttle_time_ms: 0, topics: topics.collect() }
}

/// Partitions that are named more than once.
fn repeated(partitions: &[ListOffsetsPartition]) -> BTreeSet<i32> {
    let mut seen = BTreeSet::new();
    let indexes = partitions.iter().map(|wanted| wanted.partition_index);
    indexes.filter(|index| !seen.insert(*index)).collect()
}

fn failed(partition_index: i32, error: ErrorCode) -> ListOffsetsPartitionResponse {
    ListOffsetsPartitionResponse { partition_index, error_code: error.0, ..Default::default() }
}

fn one(
    context: &RequestContext,
    partition: &Partition,
    wanted: &ListOffsetsPartition,
    isolation: Isolation,
) -> Result<ListOffsetsPartitionResponse, ErrorCode> {
    let least_version = match wanted.timestamp {
        MAX_TIMESTAMP => 7,
        EARLIEST_LOCAL => 8,
        LATEST_TIERED => 9,
        EARLIEST_PENDING_UPLOAD => 11,
        other if other < EARLIEST_PENDING_UPLOAD => i16::MAX,
        _ => 0,
    };
    if context.version < least_version {
        return Err(ErrorCode::UNSUPPORTED_VERSION);
    }
    let offsets = partition.offsets().map_err(Absent::code)?;
    let end = offsets.readable_end(isolation);
    let found = partition.look(|log, _| find(log, wanted.timestamp, end, partition.leader_epoch()));
    let (timestamp, offset, leader_epoch) = found.map_err(Absent::code)?.map_err(|error| {
        tracing::warn!(topic = partition.topic, partition = partition.index, %error, "failed to read the partition's log for a ListOffsets request");
        ErrorCode::KAFKA_STORAGE_ERROR
    })?;
    let depends_on_end =
        matches!(wanted.timestamp, LATEST | MAX_TIMESTAMP) || (wanted.timestamp >= 0 && offset < 0);
    let is_behind =
        partition.look_at_replica(|replica| replica.is_high_watermark_behind(offsets.high_watermark));
    if depends_on_end && isolation != Isolation::Replica && is_behind == Some(true) {
        let is_known = context.version >= WITH_NOT_AVAILABLE;
        return Err(if is_known { ErrorCode::OFFSET_NOT_AVAILABLE } else { ErrorCode::LEADER_NOT_AVAILABLE });
    }
    let leader_epoch = if context.version >= WITH_EPOCH { leader_epoch } else { -1 };
    Ok(ListOffsetsPartitionResponse {
        partition_index: partition.index,
        error_code: 0,
        timestamp,
        offset,
        leader_epoch,
    })
}

fn find(log: &PartitionLog, timestamp: i64, end: i64, leader_epoch: i32) -> Result<ListedOffset, LogError> {
    let record = match timestamp {
        LATEST => return Ok((-1, end, leader_epoch)),
        EARLIEST | EARLIEST_LOCAL => {
            let start = log.start_offset();
            let empty = if start == log.end_offset() { leader_epoch } else { -1 };
            return Ok((-1, start, log.epoch_at(start).unwrap_or(empty)));
        }
        LATEST_TIERED | EARLIEST_PENDING_UPLOAD => return Ok(NOTHING),
        MAX_TIMESTAMP => log.offset_of_max_timestamp(end)?,
        timestamp => log.offset_for_timestamp(timestamp, end)?,
    };
    Ok(record.map_or(NOTHING, |record| (record.timestamp, record.offset, record.leader_epoch)))
}
