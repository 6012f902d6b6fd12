//! Batches of the metadata log and of its snapshots, and why one can't be loaded.

use bytes::Bytes;
use strait_wire::batch::{BatchError, ClosedBatch, DecompressionLimit, Entry, Record, closed_batches, open};
use strait_wire::codec::{Decoder, Message};
use strait_wire::metadata_record::{MetadataRecord, MetadataRecordError};

use super::image::ReplayError;

/// Controllers write batches of at most 8 MiB.
const LIMIT: DecompressionLimit = DecompressionLimit(64 << 20);

/// The end of a log or the id of a snapshot: the offset after the last record, and that record's leader epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct LogPosition {
    pub offset: i64,
    pub epoch: i32,
}

impl LogPosition {
    pub fn after(batch: &ClosedBatch) -> Self {
        Self { offset: batch.header().next_offset(), epoch: batch.header().partition_leader_epoch }
    }

    /// Offset and leader epoch are outside a batch's checksum, so they are checked by their order.
    pub(super) fn check_next(self, batch: &ClosedBatch) -> Result<(), LoadError> {
        let (offset, epoch) = (batch.header().base_offset, batch.header().partition_leader_epoch);
        if offset != self.offset {
            return Err(LoadError::at(self.offset, LoadProblem::UnexpectedOffset(offset)));
        }
        if epoch < self.epoch {
            return Err(LoadError::at(offset, LoadProblem::EpochGoesBack { from: self.epoch, to: epoch }));
        }
        Ok(())
    }
}

/// Metadata that can't be loaded. Offsets in a snapshot count from 0.
#[derive(Debug, thiserror::Error)]
#[error("offset {offset}: {problem}")]
pub struct LoadError {
    pub offset: i64,
    pub problem: LoadProblem,
}

impl LoadError {
    pub(super) fn at(offset: i64, problem: impl Into<LoadProblem>) -> Self {
        Self { offset, problem: problem.into() }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum LoadProblem {
    #[error(transparent)]
    Batch(#[from] BatchError),
    #[error("the batch is truncated after {0} bytes")]
    Truncated(usize),
    #[error("the batch is not in message format 2")]
    OldFormat,
    #[error("the offsets are not consecutive: the next batch begins at offset {0}")]
    UnexpectedOffset(i64),
    #[error("the leader epoch decreases from {from} to {to}")]
    EpochGoesBack { from: i32, to: i32 },
    #[error("the metadata snapshot has no header record")]
    NoHeader,
    #[error("the metadata snapshot has no footer record, so it may be incomplete")]
    NoFooter,
    #[error(transparent)]
    Record(#[from] MetadataRecordError),
    #[error(transparent)]
    Replay(#[from] ReplayError),
}

/// The intact batches that continue a log from `end`, and the reason if they are not all of `bytes`.
pub fn checked_batches(bytes: Bytes, mut end: LogPosition) -> (Vec<ClosedBatch>, Result<(), LoadError>) {
    let (mut entries, mut batches) = (closed_batches(bytes), Vec::new());
    let outcome = entries.try_for_each(|entry| {
        let batch = intact(entry).map_err(|problem| LoadError::at(end.offset, problem))?;
        end.check_next(&batch)?;
        end = LogPosition::after(&batch);
        batches.push(batch);
        Ok(())
    });
    let rest = match entries.truncated_bytes() {
        0 => Ok(()),
        bytes => Err(LoadError::at(end.offset, LoadProblem::Truncated(bytes))),
    };
    (batches, outcome.and(rest))
}

fn intact(entry: Result<Entry, BatchError>) -> Result<ClosedBatch, LoadProblem> {
    let Entry::Closed(batch) = entry? else { return Err(LoadProblem::OldFormat) };
    batch.verify_crc().map_err(BatchError::from)?;
    Ok(batch)
}

fn records(batch: &ClosedBatch) -> Result<Vec<Record>, LoadError> {
    open(batch, LIMIT).map_err(|error| LoadError::at(batch.header().base_offset, error))
}

/// The metadata records of a batch with their offsets; none for a control batch.
///
/// # Errors
/// A record is malformed, or of an unknown type or version.
pub fn decode_batch(batch: &ClosedBatch) -> Result<Vec<(i64, MetadataRecord)>, LoadError> {
    if batch.header().attributes.is_control() {
        return Ok(Vec::new());
    }
    let decode = |Record { offset, value, .. }| match MetadataRecord::decode(value.unwrap_or_default()) {
        Ok(record) => Ok((offset, record)),
        Err(error) => Err(LoadError::at(offset, error)),
    };
    records(batch)?.into_iter().map(decode).collect()
}

/// The key of a control record: version 0, and the type.
pub(super) fn control_key(kind: i16) -> Bytes {
    [[0; 2], kind.to_be_bytes()].concat().into()
}

/// The batch's control record of a type, if it has one.
pub(super) fn find_control<M: Message>(batch: &ClosedBatch, kind: i16) -> Result<Option<M>, LoadError> {
    if !batch.header().attributes.is_control() {
        return Ok(None);
    }
    let found = records(batch)?.into_iter().find(|record| record.key == Some(control_key(kind)));
    let Some(Record { offset, value, .. }) = found else { return Ok(None) };
    let decoded = M::decode(0, &mut Decoder::new(value.unwrap_or_default()));
    decoded.map(Some).map_err(|error| LoadError::at(offset, MetadataRecordError::from(error)))
}
