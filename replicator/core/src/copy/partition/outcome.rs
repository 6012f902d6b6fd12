//! What a partition wants to send, and what the target's answers mean.

use strait_wire::batch::{BatchError, StampedBatch};
use strait_wire::error_code::{ErrorClass, ErrorCode};

use crate::copy::state::PartitionState;

/// A batch to produce now.
#[derive(Clone, Debug)]
pub struct Outgoing {
    pub batch: StampedBatch,
    pub size: usize,
    pub records: i64,
}

/// The answer to one batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BatchOutcome {
    Acked {
        base_offset: i64,
    },
    Refused {
        code: ErrorCode,
    },
    /// It is unknown whether it was written.
    Ambiguous,
}

impl BatchOutcome {
    /// The meaning of a partition's part of a produce response.
    pub fn of(code: ErrorCode, base_offset: i64) -> Self {
        match code {
            ErrorCode::NONE if base_offset >= 0 => Self::Acked { base_offset },
            // With these errors the broker may have written the batch.
            ErrorCode::NONE
            | ErrorCode::REQUEST_TIMED_OUT
            | ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND
            | ErrorCode::UNKNOWN_SERVER_ERROR => Self::Ambiguous,
            code => Self::Refused { code },
        }
    }
}

/// What an acknowledgement moved.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    pub records: i64,
    pub bytes: usize,
}

/// What the next batch needs before it can be sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wants {
    /// Nothing can be sent now.
    Nothing,
    Produce,
    /// A [`Round`](super::Round), because the partition keeps its offsets.
    Round,
}

/// A single record that the target refuses for what it holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RefusedRecord {
    pub offset: i64,
    pub code: ErrorCode,
}

/// Why a running partition cannot continue with what it holds.
#[derive(Debug)]
pub(super) enum Interruption {
    /// The target's end must be read again at once.
    ReadEnd,
    /// An earlier request may still reach the target, whose end must be read again at this time.
    WaitUntil(u64),
    Stop(PartitionState),
}

impl Interruption {
    pub(super) fn poisoned(detail: String) -> Self {
        Self::Stop(PartitionState::Poisoned { detail })
    }
}

impl From<BatchError> for Interruption {
    fn from(error: BatchError) -> Self {
        Self::poisoned(error.to_string())
    }
}

/// The state that a partition shows at once while it retries after this refusal, because a person may have to act.
pub(super) fn state_after_refusal(code: ErrorCode) -> Option<PartitionState> {
    let is_fatal = code.class() == ErrorClass::Fatal && !is_about_sequence(code);
    (is_authorization(code) || is_fatal).then(|| PartitionState::after_refusal(code))
}

/// The target will never take this batch as it is.
pub(super) fn is_about_content(code: ErrorCode) -> bool {
    [
        ErrorCode::CORRUPT_MESSAGE,
        ErrorCode::MESSAGE_TOO_LARGE,
        ErrorCode::RECORD_LIST_TOO_LARGE,
        ErrorCode::INVALID_TIMESTAMP,
        ErrorCode::INVALID_RECORD,
        ErrorCode::UNSUPPORTED_COMPRESSION_TYPE,
        ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT,
    ]
    .contains(&code)
}

fn is_about_sequence(code: ErrorCode) -> bool {
    [
        ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER,
        ErrorCode::DUPLICATE_SEQUENCE_NUMBER,
        ErrorCode::UNKNOWN_PRODUCER_ID,
    ]
    .contains(&code)
}

fn is_authorization(code: ErrorCode) -> bool {
    [ErrorCode::TOPIC_AUTHORIZATION_FAILED, ErrorCode::CLUSTER_AUTHORIZATION_FAILED].contains(&code)
}
