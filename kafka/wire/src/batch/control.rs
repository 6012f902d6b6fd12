//! Control batches: commit and abort markers (KIP-98).

use super::closed::ClosedBatch;
use super::compress::DecompressionLimit;
use super::error::BatchError;
use super::record::open;

/// How a transaction ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ControlKind {
    Abort,
    Commit,
    /// Leader changes and others that do not belong to a transaction.
    Other(i16),
}

/// The record of a control batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ControlRecord {
    pub kind: ControlKind,
    /// -1 if the record does not have it.
    pub coordinator_epoch: i32,
}

/// Enough for every control record.
const LIMIT: DecompressionLimit = DecompressionLimit(64 << 10);

/// The marker of any batch of a log. A batch of data has none, and neither has a control batch that compaction has emptied.
pub fn marker_in(batch: &ClosedBatch) -> Result<Option<ControlRecord>, BatchError> {
    let header = batch.header();
    (header.attributes.is_control() && header.records_count > 0).then(|| control_record(batch)).transpose()
}

/// Decodes the record of a control batch. Its key is version and type, two bytes each.
pub fn control_record(batch: &ClosedBatch) -> Result<ControlRecord, BatchError> {
    let base_offset = batch.header().base_offset;
    let invalid = |what| BatchError::InvalidRecord { base_offset, index: 0, what };
    let record = open(batch, LIMIT)?.into_iter().next().ok_or_else(|| invalid("marker"))?;
    let key = record.key.ok_or_else(|| invalid("marker key"))?;
    let kind = key.get(2..4).and_then(|kind| kind.first_chunk::<2>()).ok_or_else(|| invalid("marker key"))?;
    let kind = match i16::from_be_bytes(*kind) {
        0 => ControlKind::Abort,
        1 => ControlKind::Commit,
        other => ControlKind::Other(other),
    };
    let epoch = record.value.as_ref().and_then(|value| value.get(2..6)?.first_chunk::<4>().copied());
    Ok(ControlRecord { kind, coordinator_epoch: epoch.map_or(-1, i32::from_be_bytes) })
}
