//! Why a batch or marker is refused, with the code that Kafka answers.

use strait_wire::error_code::ErrorCode;

/// What is wrong with a batch or a marker.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Rejection {
    /// A client aborts its transaction and tries again: not the fatal `PRODUCER_FENCED`.
    #[error("producer epoch {epoch} is older than the last seen epoch {current}")]
    OldEpoch { epoch: i16, current: i16 },
    #[error(
        "the first batch of the new producer epoch {epoch} must have sequence number 0, but has {sequence} (previous epoch: {current})"
    )]
    NewEpochNotAtZero { sequence: i32, epoch: i16, current: i16 },
    #[error("out of order sequence number {sequence}: the last sequence number was {last}")]
    OutOfOrder { sequence: i32, last: i32 },
    /// A batch with a lower sequence waits for the coordinator's answer (KIP-890).
    #[error(
        "out of order sequence number {sequence}: the batch with sequence number {lowest} has not been written yet"
    )]
    BeforeVerified { sequence: i32, lowest: i32 },
    /// A producer whose epoch grows with each transaction starts each at 0 (KIP-890).
    #[error("the first batch of a transaction must have sequence number 0, but has {sequence}")]
    TransactionNotAtZero { sequence: i32 },
    #[error(
        "received a non-transactional batch while the producer has a transaction open since offset {open_since}"
    )]
    OutsideTransaction { open_since: i64 },
    #[error("received a transactional batch, but the producer has no ongoing transaction on this partition")]
    NotVerified,
    #[error(
        "the transaction marker has coordinator epoch {epoch}, which is older than the current coordinator epoch {current}"
    )]
    OldCoordinator { epoch: i32, current: i32 },
    #[error(
        "the transaction marker has producer epoch {epoch}, which must be greater than the current epoch {current}"
    )]
    MarkerEpochNotRaised { epoch: i16, current: i16 },
}

/// A batch or marker that the producer's state does not allow.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("rejected a write of producer {producer_id} at offset {offset}: {rejection}")]
pub struct ProducerStateError {
    pub producer_id: i64,
    pub offset: i64,
    pub rejection: Rejection,
}

impl ProducerStateError {
    /// The code of `ProducerAppendInfo`'s exceptions.
    pub fn code(&self) -> ErrorCode {
        match self.rejection {
            Rejection::OldEpoch { .. } | Rejection::MarkerEpochNotRaised { .. } => {
                ErrorCode::INVALID_PRODUCER_EPOCH
            }
            Rejection::NewEpochNotAtZero { .. }
            | Rejection::OutOfOrder { .. }
            | Rejection::BeforeVerified { .. }
            | Rejection::TransactionNotAtZero { .. } => ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER,
            Rejection::OutsideTransaction { .. } | Rejection::NotVerified => ErrorCode::INVALID_TXN_STATE,
            Rejection::OldCoordinator { .. } => ErrorCode::TRANSACTION_COORDINATOR_FENCED,
        }
    }
}
