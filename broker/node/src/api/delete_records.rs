//! DeleteRecords (21), versions 0 to 2. In a cluster the response waits until all live replicas have deleted the records.

use std::sync::Arc;

use futures_util::future::join_all;
use strait_broker_core::acl::{Operation, ResourceType};
use strait_broker_log::{CleanupPolicy, LogError};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::delete_records::{
    DeleteRecordsPartitionResult, DeleteRecordsRequest, DeleteRecordsResponse, DeleteRecordsTopic,
    DeleteRecordsTopicResult,
};
use tokio::time::Instant;

use super::deadline_after;
use crate::request::RequestContext;
use crate::state::partition::Partition;
use crate::state::topics::is_internal;
use crate::system::threads::blocking;

/// Means the high watermark.
const ALL: i64 = -1;

pub(crate) async fn handle(context: &RequestContext, request: DeleteRecordsRequest) -> DeleteRecordsResponse {
    let deadline = deadline_after(request.timeout_ms);
    let topics = request.topics.into_iter().map(|DeleteRecordsTopic { name, partitions }| {
        let is_allowed = context.may(Operation::Delete, ResourceType::Topic, &name);
        let topic = context.node.topics.by_name(&name);
        let partitions = partitions.iter().map(|wanted| {
            let partition = topic.as_ref().and_then(|topic| topic.partition(wanted.partition_index));
            let deleted = match partition {
                _ if !is_allowed => Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED),
                Some(_) if is_internal(&name) => Err(ErrorCode::INVALID_TOPIC_EXCEPTION),
                Some(found) => found.in_epoch(-1, true, || delete(found, wanted.offset)),
                None => Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
            };
            let (low_watermark, error) = match deleted {
                Ok(start) => (start, ErrorCode::NONE),
                Err(error) => (-1, error),
            };
            let (partition_index, error_code) = (wanted.partition_index, error.0);
            DeleteRecordsPartitionResult { partition_index, low_watermark, error_code }
        });
        let partitions = partitions.collect();
        DeleteRecordsTopicResult { name, partitions }
    });
    let mut topics: Vec<_> = topics.collect();
    // Files are removed later; the new log starts are on disk before the response is sent.
    if let Err(error) = blocking(|| context.node.controller.checkpoint_log_starts()) {
        tracing::error!(%error, "failed to checkpoint the log start offsets; deleted records may reappear after a restart");
    }
    // All partitions wait at once, so that each keeps its outcome if its leader changes while another is still waiting.
    let mut waits = Vec::new();
    for DeleteRecordsTopicResult { name, partitions } in &mut topics {
        for result in partitions.iter_mut().filter(|result| result.error_code == 0) {
            if let Some(partition) = context.node.topics.partition(name, result.partition_index) {
                waits.push(wait_for_followers(partition, result, deadline));
            }
        }
    }
    join_all(waits).await;
    DeleteRecordsResponse { throttle_time_ms: 0, topics }
}

async fn wait_for_followers(
    partition: Arc<Partition>,
    result: &mut DeleteRecordsPartitionResult,
    deadline: Instant,
) {
    match partition.low_watermark_reached(result.low_watermark, deadline).await {
        Ok(low_watermark) => result.low_watermark = low_watermark,
        Err(error) => (result.low_watermark, result.error_code) = (-1, error.0),
    }
}

/// Returns the new start of the log.
fn delete(partition: &Partition, offset: i64) -> Result<i64, ErrorCode> {
    let deleted = partition.change(|log, producers| {
        // Without any policy everything is kept, but for what is deleted by hand.
        let CleanupPolicy { delete, compact } = log.config().cleanup_policy;
        if compact && !delete {
            return Err(ErrorCode::POLICY_VIOLATION);
        }
        let offset = if offset == ALL { log.high_watermark() } else { offset };
        if offset < 0 {
            return Err(ErrorCode::OFFSET_OUT_OF_RANGE);
        }
        if offset > log.high_watermark() {
            return Err(ErrorCode::OFFSET_OUT_OF_RANGE);
        }
        log.delete_until(offset).map_err(|error| match error {
            LogError::OffsetOutOfRange { .. } => ErrorCode::OFFSET_OUT_OF_RANGE,
            _ => ErrorCode::KAFKA_STORAGE_ERROR,
        })?;
        producers.log_start_moved(log.start_offset());
        Ok(log.start_offset())
    });
    deleted.unwrap_or_else(|absent| Err(absent.code()))
}
