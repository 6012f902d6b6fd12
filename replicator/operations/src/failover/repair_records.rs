//! Writes the records with which Strait corrects the keys of a compacted partition.

use std::time::Duration;

use bytes::Bytes;
use strait_client::{ProduceOutcome, produce_once};
use strait_failover::verification::REPAIR_HEADER;
use strait_replicator_flow::partition_reader::{Leader, PartitionReader};
use strait_wire::batch::{BatchBuilder, Compression, Header, Record, Stamp};
use strait_wire::error_code::ErrorClass;
use strait_wire::record_data::RecordData;

const BATCH_BYTES: usize = 16 << 10;
const WRITE_LIMIT: Duration = Duration::from_secs(10);

/// Why not all records were written.
#[derive(Debug, thiserror::Error)]
#[error("{reason}")]
pub(super) struct NotWritten {
    reason: String,
    /// The last request has had no response, and may still arrive.
    pub(super) is_in_doubt: bool,
    /// The partition would refuse the records again.
    pub(super) is_final: bool,
}

/// Appends the records, each with the [`REPAIR_HEADER`]. Nothing is sent twice, because a request that arrives late could replace a newer
/// value. `stamp` is that of the first batch.
pub(super) async fn write(
    target: &PartitionReader,
    leader: &Leader,
    mut stamp: Stamp,
    records: &[Record],
) -> Result<(), NotWritten> {
    let (topic, partition) = (&target.topic, target.partition);
    let failed = |reason: &dyn ToString| NotWritten {
        reason: reason.to_string(),
        is_in_doubt: false,
        is_final: false,
    };
    let connection = target.cluster.connection_to(leader.id).await.map_err(|error| failed(&error))?;
    let mut records = records.iter().peekable();
    while let Some(first) = records.peek() {
        let (mut batch, mut count) = (BatchBuilder::new(Compression::None, first.timestamp), 0);
        while let Some(record) = records.next_if(|_| batch.size_estimate() < BATCH_BYTES) {
            let mark = Header { key: Bytes::from_static(REPAIR_HEADER.as_bytes()), value: None };
            let headers = [&record.headers[..], &[mark]].concat();
            batch.push(record.timestamp, record.key.as_ref(), record.value.as_ref(), &headers);
            count += 1;
        }
        let batch = batch.finish(stamp, 0).map_err(|error| failed(&error))?;
        if stamp.base_sequence >= 0 {
            stamp.base_sequence += count;
        }
        let data = RecordData::single(batch.bytes().clone());
        match produce_once(&connection, topic, leader.topic_id, partition, data, WRITE_LIMIT).await {
            ProduceOutcome::Acked { .. } => {}
            ProduceOutcome::Refused { code, .. } => {
                return Err(NotWritten { is_final: code.class() == ErrorClass::Fatal, ..failed(&code) });
            }
            ProduceOutcome::NotSent { error } => return Err(failed(&error)),
            ProduceOutcome::Ambiguous { error } => {
                return Err(NotWritten { is_in_doubt: true, ..failed(&error) });
            }
        }
    }
    Ok(())
}
