//! Errors of batches.

/// A wrong checksum.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the batch at offset {base_offset} is corrupt: its stored CRC is {stored:#010x}, but the computed CRC is {computed:#010x}"
)]
pub struct CorruptBatchError {
    pub base_offset: i64,
    pub stored: u32,
    pub computed: u32,
}

/// A record that is larger than the limit of a batch.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the record at offset {offset} needs a batch of {size} bytes, which exceeds the limit of {limit} bytes"
)]
pub struct RecordTooLargeError {
    pub offset: i64,
    pub size: usize,
    pub limit: usize,
}

/// An invalid batch, or one that can't be decoded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BatchError {
    #[error(transparent)]
    Corrupt(#[from] CorruptBatchError),
    #[error(transparent)]
    RecordTooLarge(#[from] RecordTooLargeError),
    #[error("batch at offset {base_offset} has the invalid length {length}")]
    InvalidLength { base_offset: i64, length: i32 },
    #[error("the batch at offset {base_offset} has an unknown message format (magic {magic})")]
    UnknownMagic { base_offset: i64, magic: i8 },
    #[error(
        "the batch at offset {base_offset} has an invalid record count ({count}) for its last offset delta ({last_offset_delta})"
    )]
    InvalidCount { base_offset: i64, count: i32, last_offset_delta: i32 },
    #[error("unknown compression codec {codec}")]
    UnknownCodec { codec: i16 },
    #[error("invalid {codec} data: {reason}")]
    Decompression { codec: &'static str, reason: String },
    #[error("{codec} compression failed: {reason}")]
    Compression { codec: &'static str, reason: String },
    #[error("{codec} data exceeds the limit of {limit} bytes after decompression")]
    DecompressionLimit { codec: &'static str, limit: usize },
    #[error("record {index} of the batch at offset {base_offset} is truncated or malformed: {what}")]
    InvalidRecord { base_offset: i64, index: i32, what: &'static str },
    #[error("too many records for one batch: {count}")]
    TooManyRecords { count: usize },
    #[error("a record batch must contain at least one record")]
    Empty,
}
