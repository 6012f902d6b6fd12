//! Batches and records that can't be copied, each with its offsets in the source's log.

use strait_wire::batch::{BatchError, CorruptBatchError};

/// Why copying can't continue past an offset.
#[derive(Debug, thiserror::Error)]
pub enum Poison {
    #[error("source batch at {base_offset} is damaged: {source}")]
    CorruptBatch { base_offset: i64, last_offset: i64, source: CorruptBatchError },
    #[error("source batch at {base_offset} can't be opened: {source}")]
    UnreadableBatch { base_offset: i64, last_offset: i64, source: BatchError },
    #[error("source batch at {base_offset} holds records out of order or outside of its range at {offset}")]
    MisplacedRecord { base_offset: i64, last_offset: i64, offset: i64 },
    #[error(
        "source record at {offset} needs a batch of {size} bytes, the target takes {limit} by `max.message.bytes` or its limit on requests"
    )]
    RecordTooLarge { offset: i64, size: usize, limit: usize },
    #[error("source records from {offset} can't be encoded: {source}")]
    Encoding { offset: i64, source: BatchError },
    /// The record is sound, so the partition waits for the schema, whatever `on_refused` says.
    #[error("the source record at {offset} has schema id {id}, for which no id at the target is known")]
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
