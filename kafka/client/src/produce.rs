//! Produces one batch with one outcome, without retries.

use std::time::Duration;

use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use strait_wire::record_data::RecordData;

use crate::connection::Connection;
use crate::error::ConnectionError;

/// From this version on topics are identified by id.
const TOPIC_ID_VERSION: i16 = 13;

/// The outcome of a produce request.
#[derive(Debug)]
pub enum ProduceOutcome {
    Acked {
        base_offset: i64,
        log_append_time: i64,
    },
    Refused {
        code: ErrorCode,
        message: Option<String>,
    },
    /// It may have been written.
    Ambiguous {
        error: ConnectionError,
    },
    /// It was not sent.
    NotSent {
        error: ConnectionError,
    },
}

/// Produces `records`, one closed batch, to a partition, and waits for all in-sync replicas.
pub async fn produce_once(
    connection: &Connection,
    topic: &str,
    topic_id: Uuid,
    partition: i32,
    records: RecordData,
    timeout: Duration,
) -> ProduceOutcome {
    let version = match connection.version_of::<ProduceRequest>() {
        Ok(highest) if topic_id.is_zero() => highest.min(TOPIC_ID_VERSION - 1),
        Ok(highest) => highest,
        Err(error) => return ProduceOutcome::NotSent { error: error.into() },
    };
    let mut data = TopicProduceData {
        partition_data: vec![PartitionProduceData { index: partition, records: Some(records) }],
        ..TopicProduceData::default()
    };
    if version >= TOPIC_ID_VERSION {
        data.topic_id = topic_id;
    } else {
        topic.clone_into(&mut data.name);
    }
    let timeout_ms = i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX);
    let request =
        ProduceRequest { acks: -1, timeout_ms, topic_data: vec![data], ..ProduceRequest::default() };
    let response = match connection.call_at(&request, version).await {
        Ok(response) => response,
        Err(error) if error.is_ambiguous() => return ProduceOutcome::Ambiguous { error },
        Err(error) => return ProduceOutcome::NotSent { error },
    };
    let result = response.responses.into_iter().flat_map(|topic| topic.partition_responses).next();
    match result {
        Some(result) if result.error_code == 0 => {
            let (base_offset, log_append_time) = (result.base_offset, result.log_append_time_ms);
            ProduceOutcome::Acked { base_offset, log_append_time }
        }
        Some(result) => {
            ProduceOutcome::Refused { code: ErrorCode(result.error_code), message: result.error_message }
        }
        None => {
            let address = connection.address().to_owned();
            let reason = "the response does not include the requested partition".to_owned();
            ProduceOutcome::Ambiguous { error: ConnectionError::Closed { address, reason } }
        }
    }
}
