//! The broker's own topics: their batches read one after the other, their records written as one batch.

use bytes::Bytes;
use strait_broker_core::internal_record::{EncodedRecord, RecordDecodeError};
use strait_broker_log::ReadLimits;
use strait_wire::batch::{
    BatchBuilder, BatchError, ClosedBatch, Compression, DecompressionLimit, Entry, Record, Stamp,
    closed_batches,
};
use strait_wire::codec::EncodeError;
use strait_wire::error_code::ErrorCode;

use crate::state::leadership::Leadership;
use crate::state::partition::{AppendError, Isolation, ReadError};
use crate::system::clock::now_ms;

/// A topic of the broker's own can't be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum InternalReadError {
    #[error("cannot read partition {partition}: {reason}")]
    Read { partition: i32, reason: String },
    #[error("cannot decode a record batch: {0}")]
    Batch(#[from] BatchError),
    #[error("invalid record at offset {offset}: {source}")]
    Record { offset: i64, source: RecordDecodeError },
}

/// Records were not written.
#[derive(Debug, thiserror::Error)]
pub(crate) enum InternalWriteError {
    #[error(transparent)]
    Append(#[from] AppendError),
    #[error(transparent)]
    Encode(#[from] EncodeError),
    #[error(transparent)]
    Batch(#[from] BatchError),
}

impl InternalWriteError {
    /// Whether the partition has another leader or too few replicas, which is no fault of this broker.
    pub(crate) fn is_of_replication(&self) -> bool {
        let codes = [ErrorCode::NOT_LEADER_OR_FOLLOWER, ErrorCode::NOT_ENOUGH_REPLICAS];
        matches!(self, Self::Append(error) if codes.contains(&error.code()))
    }
}

const READ: ReadLimits = ReadLimits::in_memory(4 << 20);
const OPENED: DecompressionLimit = DecompressionLimit(256 << 20);

/// Shows every batch from the start of the log to its end.
pub(crate) fn each_batch(
    leadership: &Leadership,
    mut visit: impl FnMut(&ClosedBatch) -> Result<(), InternalReadError>,
) -> Result<(), InternalReadError> {
    let partition = &leadership.partition;
    // A new leader's high watermark may be behind what its predecessor acknowledged.
    let isolation = if leadership.is_replicated() { Isolation::Replica } else { Isolation::Uncommitted };
    let failed = |error: ReadError| {
        let (partition, reason) = (partition.index, error.to_string());
        InternalReadError::Read { partition, reason }
    };
    let mut offset = partition.offsets().map_err(|absent| failed(absent.into()))?.log_start;
    loop {
        let read = partition.read(offset, isolation, READ).map_err(failed)?;
        if read.size == 0 {
            return Ok(());
        }
        let bytes: Bytes = read.batches.concat().into();
        for entry in closed_batches(bytes) {
            let Entry::Closed(batch) = entry? else { continue };
            offset = offset.max(batch.header().next_offset());
            visit(&batch)?;
        }
    }
}

/// The records of a batch.
pub(crate) fn open(batch: &ClosedBatch) -> Result<Vec<Record>, InternalReadError> {
    Ok(strait_wire::batch::open(batch, OPENED)?)
}

/// Whether a write needs `min.insync.replicas` before it is appended. Its response waits for the ISR in both cases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Acks {
    /// It does not, as in Kafka's group coordinator (`CoordinatorPartitionWriter`): the response times out, but the groups
    /// of the partition stay loaded.
    One,
    /// It does, as in Kafka's transaction coordinator.
    All,
}

/// Writes records as one batch, if there are any.
pub(crate) fn write(
    leadership: &Leadership,
    records: impl Iterator<Item = Result<EncodedRecord, EncodeError>>,
    stamp: Stamp,
    acks: Acks,
) -> Result<(), InternalWriteError> {
    let now_ms = now_ms();
    let mut builder = BatchBuilder::new(Compression::None, now_ms);
    for record in records {
        let EncodedRecord { key, value } = record?;
        builder.push(now_ms, Some(&key), value.as_ref(), &[]);
    }
    if !builder.is_empty() {
        leadership.partition.append_in_epoch(
            &builder.finish(stamp, 0)?,
            leadership.epoch,
            acks == Acks::All,
            now_ms,
        )?;
    }
    Ok(())
}
