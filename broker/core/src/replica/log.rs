//! What replication asks of a log and does to it. The files are the caller's.

use strait_wire::batch::ClosedBatch;

/// The bounds of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogOffsets {
    pub start: i64,
    pub high_watermark: i64,
    /// Records below may be acknowledged: all, but with `flush.messages=1` only those that were flushed.
    pub stored_end: i64,
    pub end: i64,
}

/// A leader epoch and the offset after its last record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EpochEnd {
    pub epoch: i32,
    pub end_offset: i64,
}

impl EpochEnd {
    /// None for Kafka's undefined epoch or offset.
    pub fn known((epoch, end_offset): (i32, i64)) -> Option<Self> {
        (epoch >= 0 && end_offset >= 0).then_some(Self { epoch, end_offset })
    }
}

/// The log of a replica.
pub trait ReplicaLog {
    type Error;

    fn offsets(&self) -> LogOffsets;

    /// The leader epoch of the last record.
    fn last_epoch(&self) -> Option<i32>;

    /// The end of `epoch`, or of the newest epoch before it.
    fn epoch_end(&self, epoch: i32) -> Option<EpochEnd>;

    /// Notes that `epoch` begins at the end of the log.
    fn begin_epoch(&mut self, epoch: i32);

    /// A follower's may fall, to that of a new leader.
    fn set_high_watermark(&mut self, offset: i64);

    /// Raises the log start offset.
    fn set_start(&mut self, offset: i64) -> Result<(), Self::Error>;

    /// Appends a leader's batches unchanged.
    fn append(&mut self, batches: &[ClosedBatch]) -> Result<(), Self::Error>;

    /// Removes the batches that reach `offset`.
    fn truncate_to(&mut self, offset: i64) -> Result<(), Self::Error>;

    /// Removes everything; the log then begins at `start`.
    fn truncate_fully(&mut self, start: i64) -> Result<(), Self::Error>;
}
