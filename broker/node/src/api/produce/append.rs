//! Appends the records of requests to one partition; they are validated before its lock is taken.

use std::sync::Arc;

use strait_broker_core::produce_validation::{
    Depth, ProduceError, ValidBatch, Validation, only_batch, validate,
};
use strait_broker_core::producer_state::{Append, Origin};
use strait_wire::batch::DecompressionLimit;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::produce::{BatchIndexAndErrorMessage, PartitionProduceResponse};

use super::by_partition::PartitionRecords;
use super::{ALL, Pending, failed, transaction};
use crate::state::partition::{AppendError, Partition};
use crate::system::clock::now_ms;

/// How much larger than the longest batch of its topic a decompressed batch may be: so much, but at least and at
/// most these bytes, where the most is never less than a few of the longest batches.
const EXPANSION: usize = 100;
const ALWAYS_OPENED: usize = 16 << 20;
const MOST_OPENED: usize = 64 << 20;
const LONGEST_BATCHES: usize = 4;

/// Why a batch is refused.
enum Refusal {
    Content(ProduceError),
    /// The transaction coordinator refuses the batch.
    Transaction(ErrorCode),
}

/// Appends all records, and writes the outcomes into the responses. Returns whether anything was appended.
pub(super) fn append(
    partition: &Arc<Partition>,
    produced: Vec<PartitionRecords>,
    pending: &mut [Pending<'_>],
) -> bool {
    let now_ms = now_ms();
    let (mut batches, mut slots) = (Vec::new(), Vec::new());
    for records in produced {
        let slot = records.slot;
        let request = &mut pending[slot.request];
        if let Err(error) = partition.check_append(request.acks == ALL) {
            *request.answer(slot) = failed(partition.index, error);
            continue;
        }
        match valid(request, partition, &records, now_ms) {
            Ok((valid, append)) => {
                slots.push((slot, valid.log_append_time_ms));
                batches.push((valid.batch, append));
            }
            Err(Refusal::Content(error)) => *request.answer(slot) = refused(partition.index, &error),
            Err(Refusal::Transaction(error)) => *request.answer(slot) = failed(partition.index, error),
        }
    }
    let mut is_appended = false;
    let appended = partition.append_all(&batches, now_ms).into_iter().zip(&batches);
    for ((slot, log_append_time_ms), (appended, (batch, _))) in slots.into_iter().zip(appended) {
        let request = &mut pending[slot.request];
        match appended {
            Ok(appended) => {
                is_appended = true;
                if appended.duplicate_timestamp.is_none() {
                    partition.traffic.written(batch.header().records_count, batch.size());
                }
                *request.answer(slot) = PartitionProduceResponse {
                    index: partition.index,
                    base_offset: appended.base_offset,
                    // As in Kafka a duplicate has the time of its first, also where that is its producer's.
                    log_append_time_ms: appended.duplicate_timestamp.unwrap_or(log_append_time_ms),
                    log_start_offset: appended.log_start_offset,
                    ..Default::default()
                };
                if let Some(offset) = appended.flush_to {
                    request.unflushed.add((slot.topic, slot.partition), partition, offset);
                }
                if partition.is_replicated && request.acks == ALL {
                    request.unreplicated.add(slot, partition, appended.end);
                }
            }
            Err(AppendError::Replica(error)) => *request.answer(slot) = failed(partition.index, error),
            Err(error) => *request.answer(slot) = not_appended(request, partition, &error),
        }
    }
    is_appended
}

/// The batch as it is to be appended.
fn valid(
    request: &Pending<'_>,
    partition: &Partition,
    PartitionRecords { records, verified, .. }: &PartitionRecords,
    now_ms: i64,
) -> Result<(ValidBatch, Append), Refusal> {
    let context = request.context;
    let topic = partition.produce_rules();
    let limit = opened(topic.max_message_bytes);
    let (depth, version) = (Depth::Full, context.version);
    let validation = Validation { topic: &topic, depth, version, now_ms, decompression_limit: limit };
    // As in Kafka the coordinator verifies it before the records are validated.
    let batch = only_batch(records, &validation).map_err(Refusal::Content)?;
    let guard = transaction::verified(request, partition, batch.header(), *verified);
    let append = Append { origin: Origin::Client, guard: guard.map_err(Refusal::Transaction)? };
    let valid = context.node.decompressors.open(limit, |decompressor, decompression_limit| {
        validate(&batch, &Validation { decompression_limit, ..validation }, decompressor)
    });
    Ok((valid.map_err(Refusal::Content)?, append))
}

/// The limit for the decompressed size of one batch, against decompression bombs.
fn opened(max_message_bytes: usize) -> DecompressionLimit {
    let most = max_message_bytes.saturating_mul(LONGEST_BATCHES).max(MOST_OPENED);
    DecompressionLimit(max_message_bytes.saturating_mul(EXPANSION).clamp(ALWAYS_OPENED, most))
}

fn not_appended(
    request: &Pending<'_>,
    partition: &Partition,
    error: &AppendError,
) -> PartitionProduceResponse {
    let Partition { topic, index, .. } = partition;
    let client = &request.context.client_id;
    tracing::warn!(topic, partition = index, client, %error, "failed to append a produced batch to the partition's log");
    failed(*index, error.code())
}

fn refused(index: i32, error: &ProduceError) -> PartitionProduceResponse {
    let records = error.record_errors().iter().map(|record| BatchIndexAndErrorMessage {
        batch_index: record.index,
        batch_index_error_message: Some(record.message.clone()),
    });
    PartitionProduceResponse {
        record_errors: records.collect(),
        error_message: error.message(),
        ..failed(index, error.code())
    }
}
