//! Batches and records that can't be copied, each with its offsets in the source's log.

use strait_wire::batch::{BatchError, CorruptBatchError};

/// Why copying can't continue past an offset.
#[derive(Debug, thiserror::Error)]
pub enum Poison {
    #[error("the source batch at offset {base_offset} is corrupt: {source}")]
    CorruptBatch { base_offset: i64, last_offset: i64, source: CorruptBatchError },
    #[error("failed to decompress or decode the source batch at offset {base_offset}: {source}")]
    UnreadableBatch { base_offset: i64, last_offset: i64, source: BatchError },
    #[error(
        "the source batch at offset {base_offset} is corrupt: its record at offset {offset} \
         is out of order, or outside the batch's offset range"
    )]
    MisplacedRecord { base_offset: i64, last_offset: i64, offset: i64 },
    #[error(
        "the source record at offset {offset} is too large: it needs a batch of {size} bytes, but the \
         target's `max.message.bytes` or request size limit allows only {limit}"
    )]
    RecordTooLarge { offset: i64, size: usize, limit: usize },
    #[error(
        "failed to encode the source records from offset {offset} on into a batch for the target: {source}"
    )]
    Encoding { offset: i64, source: BatchError },
    /// The record is sound, so the partition waits for the schema, whatever `on_refused` says.
    #[error(
        "the source record at offset {offset} has schema id {id}, and Strait does not know \
         the matching id in the target's Schema Registry yet"
    )]
    UnknownSchema { offset: i64, id: i32 },
}

impl Poison {
    /// The first and the last source offset that can't be copied.
    pub fn range(&self) -> (i64, i64) {
        match self {
            Self::CorruptBatch { base_offset, last_offset, .. }
            | Self::UnreadableBatch { base_offset, last_offset, .. }
            | Self::MisplacedRecord { base_offset, last_offset, .. } => (*base_offset, *last_offset),
            Self::RecordTooLarge { offset, .. }
            | Self::Encoding { offset, .. }
            | Self::UnknownSchema { offset, .. } => (*offset, *offset),
        }
    }
}
