//! Answers about comparisons of a flow's two sides.

use serde::Deserialize;
use strait_failover::verification::OffsetPair;

#[derive(Debug, Deserialize)]
pub(crate) struct VerificationList {
    /// The newest is first.
    pub(crate) verifications: Vec<Verification>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Verification {
    pub(crate) id: String,
    pub(crate) state: String,
    pub(crate) error: String,
    pub(crate) records: u64,
    pub(crate) differences: u64,
    pub(crate) partitions: usize,
    pub(crate) partitions_done: usize,
    #[serde(default)]
    pub(crate) partitions_incomplete: usize,
    #[serde(default)]
    pub(crate) is_complete: bool,
    #[serde(default)]
    pub(crate) offsets_not_yet_copied: u64,
    #[serde(default)]
    pub(crate) unmatched_topics: Vec<String>,
    /// Only the details of one verification have these.
    #[serde(default)]
    pub(crate) by_partition: Vec<PartitionVerification>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct PartitionVerification {
    pub(crate) topic: String,
    pub(crate) partition: i32,
    pub(crate) reason: String,
    #[serde(default)]
    pub(crate) not_compared: Vec<String>,
    pub(crate) source_records: u64,
    pub(crate) known_losses: u64,
    pub(crate) next: Option<OffsetPair>,
    pub(crate) end: Option<OffsetPair>,
}
