//! Why a batch is refused, with the code that Kafka answers.

use strait_wire::batch::BatchError;
use strait_wire::error_code::ErrorCode;

/// A record that was refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordError {
    /// Which record of the batch, from 0.
    pub index: i32,
    pub message: String,
}

/// What is wrong with one partition's part of a Produce request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProduceError {
    #[error("a Produce request must contain a record batch for each partition that it names")]
    NoBatch,
    #[error("a Produce request must contain only one record batch per partition")]
    SeveralBatches,
    #[error("a Produce request must contain only record batches in message format 2 (magic 2)")]
    OldMagic,
    #[error("version {version} of the Produce request does not allow zstd compression")]
    ZstdTooEarly { version: i16 },
    #[error("the base offset of a produced record batch must be 0, but is {base_offset}")]
    BaseOffset { base_offset: i64 },
    #[error("the record batch is {size} bytes, which exceeds max.message.bytes ({limit})")]
    TooLarge { size: usize, limit: usize },
    #[error("the record batch is {size} bytes, which exceeds segment.bytes ({limit})")]
    LargerThanSegment { size: usize, limit: usize },
    #[error("Invalid record size: {size} exceeds the configured maximum record size of {limit}.")]
    RecordTooLarge { size: usize, limit: usize },
    #[error("corrupt record batch: invalid format or CRC mismatch")]
    Corrupt,
    #[error(
        "invalid record batch header: the record count {count} must be positive and one more than the last \
         offset delta {last_offset_delta}"
    )]
    Count { count: i32, last_offset_delta: i32 },
    #[error("clients are not allowed to write control batches")]
    Control,
    #[error("the record batch has a producer id, but its base sequence {sequence} is negative")]
    Sequence { sequence: i32 },
    #[error("the record batch has producer id {producer_id}, but no producer epoch")]
    Epoch { producer_id: i64 },
    #[error("the offset deltas of the records in the batch must be consecutive and start at 0")]
    Numbering,
    #[error("record {index} of the batch is truncated or malformed: {what}")]
    MalformedRecord { index: i32, what: &'static str },
    #[error("cannot decompress or rebuild the record batch: {0}")]
    Unreadable(BatchError),
    /// Of `total` records that were refused the first are listed. `timestamp` is true when one was refused for its time.
    #[error("{}", records_message(*.timestamp, *.total, .errors))]
    Records { timestamp: bool, total: usize, errors: Vec<RecordError> },
}

/// Errors of single records that the message lists.
const ERRORS_SHOWN: usize = 3;

fn records_message(timestamp: bool, total: usize, errors: &[RecordError]) -> String {
    if timestamp {
        return "One or more records have been rejected due to invalid timestamp".to_owned();
    }
    let shown: Vec<String> = errors
        .iter()
        .take(ERRORS_SHOWN)
        .map(|error| format!("RecordError(batchIndex={}, message='{}')", error.index, error.message))
        .collect();
    format!(
        "One or more records have been rejected due to {total} record errors in total, and only showing the first three \
         errors at most: [{}]",
        shown.join(", ")
    )
}

impl ProduceError {
    /// Kafka's code.
    pub fn code(&self) -> ErrorCode {
        match self {
            Self::NoBatch
            | Self::SeveralBatches
            | Self::OldMagic
            | Self::BaseOffset { .. }
            | Self::Count { .. }
            | Self::Control
            | Self::Sequence { .. }
            | Self::Epoch { .. }
            | Self::Numbering
            | Self::RecordTooLarge { .. }
            | Self::MalformedRecord { .. }
            | Self::Records { timestamp: false, .. } => ErrorCode::INVALID_RECORD,
            Self::Records { timestamp: true, .. } => ErrorCode::INVALID_TIMESTAMP,
            Self::ZstdTooEarly { .. } => ErrorCode::UNSUPPORTED_COMPRESSION_TYPE,
            Self::TooLarge { .. } | Self::Unreadable(BatchError::DecompressionLimit { .. }) => {
                ErrorCode::MESSAGE_TOO_LARGE
            }
            Self::LargerThanSegment { .. } => ErrorCode::RECORD_LIST_TOO_LARGE,
            Self::Corrupt => ErrorCode::CORRUPT_MESSAGE,
            // Where a codec of Kafka throws what has no code of its own, it answers UNKNOWN_SERVER_ERROR.
            Self::Unreadable(_) => ErrorCode::INVALID_RECORD,
        }
    }

    /// The records named in the response, from version 8 on.
    pub fn record_errors(&self) -> &[RecordError] {
        match self {
            Self::Records { errors, .. } => errors,
            _ => &[],
        }
    }

    /// The message in the response, from version 8 on: Kafka sends one only for errors of single records.
    pub fn message(&self) -> Option<String> {
        matches!(self, Self::Records { .. } | Self::RecordTooLarge { .. }).then(|| self.to_string())
    }
}
