//! Bugs that such a program may really have. Each is a switch by which the model, or what stands between it and a core, does
//! something wrong.

/// A planted bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// After a lost answer batches are sent again without a look at the target's end.
    ResendsWithoutLook,
    /// A position counts batches that are sent and not acknowledged.
    PositionBeforeAcknowledgement,
    /// A position is stored with the sequence of the one before, as if dropped batches had none.
    SequenceStandsStill,
    /// Nobody looks whether the lease is still valid before writing.
    IgnoresLease,
    /// Fetched records of aborted transactions are copied.
    CopiesAborted,
    /// What came from the target is copied back.
    CopiesReturning,
    /// Positions are stored without their layouts.
    StoresNoLayout,
    /// Offsets in a chunk of the offset map that was lost are answered by where the next chunk begins.
    NeighbouringChunk,
    /// A group that is ahead of the copy is committed where it would be if the copy were there.
    GroupBeyondCopy,
    /// A position that was sent twice arrives once more, after a newer one.
    PositionsArriveAgain,
    /// When the source reports a truncation, the partition jumps there at once, although batches are queued or in flight.
    MovesBeforeDrain,
    /// Records beyond the position are counted off at the source without a check that it still has the same ones.
    CountsAcrossTruncation,
    /// Several batches are in flight although the target may have expired the producer, and would write them behind a refused one.
    TrustsExpiredProducer,
    /// Positions pass over losses that never reach the state topic.
    LosesLedgerEntries,
    /// A partition takes other producer ids without retiring the earlier ones.
    IgnoresLateRequests,
    /// The records of a compacted topic are counted after a crash as if none could vanish.
    CountsCompactedRecords,
    /// A source that was away is trusted to have the same log. Only a run with restores gets there.
    TrustsNewConnection,
    /// Nobody is told that records may be written twice after retention deleted what they are counted by. Few seeds get there.
    RepeatsInSilence,
}

impl Bug {
    /// Those that a few hundred seeds find.
    pub const ALL: [Self; 16] = [
        Self::ResendsWithoutLook,
        Self::PositionBeforeAcknowledgement,
        Self::SequenceStandsStill,
        Self::IgnoresLease,
        Self::CopiesAborted,
        Self::CopiesReturning,
        Self::StoresNoLayout,
        Self::NeighbouringChunk,
        Self::GroupBeyondCopy,
        Self::PositionsArriveAgain,
        Self::MovesBeforeDrain,
        Self::CountsAcrossTruncation,
        Self::TrustsExpiredProducer,
        Self::LosesLedgerEntries,
        Self::IgnoresLateRequests,
        Self::CountsCompactedRecords,
    ];
}
