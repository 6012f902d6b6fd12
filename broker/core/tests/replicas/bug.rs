//! Bugs that are planted to show that the simulation finds them. Each falsifies what a replica is told, or what its broker
//! does with the answer.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    /// A new follower truncates to its high watermark, as before KIP-101.
    TruncateToHighWatermark,
    /// The next fetch is sent before the records are written.
    FetchBeforeWrite,
    /// A smaller ISR counts before the controller confirmed it.
    ShrinkEarly,
    /// A larger ISR counts only once the controller confirmed it.
    ExpandLate,
    /// Fetches count whatever their broker epoch.
    KeepProgressOverRestart,
    /// A follower enters the ISR without having reached the leader's epoch.
    ForgetEpochStart,
    /// The clean shutdown file is written before the log is flushed.
    CleanFileFirst,
    /// A follower does not name the epoch of its last record.
    IgnoreDivergence,
    /// A recovery continues after lost records, as on a single node.
    KeepHoles,
    /// The high watermark rises below `min.insync.replicas`.
    IgnoreMinIsr,
    /// A former leader acknowledges by the high watermark that it has as a follower.
    AcknowledgeAsFollower,
    /// A follower applies the response to an earlier request.
    AcceptOutdatedResponse,
}

impl Bug {
    pub(crate) const ALL: [Self; 12] = [
        Self::TruncateToHighWatermark,
        Self::FetchBeforeWrite,
        Self::ShrinkEarly,
        Self::ExpandLate,
        Self::KeepProgressOverRestart,
        Self::ForgetEpochStart,
        Self::CleanFileFirst,
        Self::IgnoreDivergence,
        Self::KeepHoles,
        Self::IgnoreMinIsr,
        Self::AcknowledgeAsFollower,
        Self::AcceptOutdatedResponse,
    ];
}
