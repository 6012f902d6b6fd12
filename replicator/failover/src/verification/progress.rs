//! Verifications as they are kept at the target and shown: how far each is, and what it found.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;
use utoipa::ToSchema;

use super::difference::DifferenceKind;
use super::scope::Scope;
use super::tally::Tally;

/// A partition names this many parts that were not compared. One is enough to make the verification incomplete.
const MOST_REASONS: usize = 5;

/// How far a verification is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr, ToSchema)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum VerificationState {
    #[default]
    Running,
    /// A person paused it.
    Paused,
    /// Everything was compared that can be.
    Done,
    /// It can't continue; `error` says why.
    Failed,
}

impl VerificationState {
    /// The name in REST and CLI.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// One verification of a flow.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Verification {
    pub id: String,
    pub flow: String,
    pub state: VerificationState,
    /// What is compared.
    pub scope: Scope,
    /// Who started it.
    pub author: String,
    /// The daemon that runs it.
    pub instance: String,
    /// Milliseconds since 1970.
    pub started_at_ms: i64,
    /// Milliseconds since 1970; null while it is not done.
    pub ended_at_ms: Option<i64>,
    pub partitions: usize,
    pub partitions_done: usize,
    /// Partitions that can't be compared; each says why.
    pub partitions_not_comparable: usize,
    /// Partitions that are done, but of which only a part could be compared. Their `not_compared` says which part is missing.
    #[serde(default)]
    pub partitions_incomplete: usize,
    /// Names and patterns in `scope.topics` that match no topic of the flow.
    #[serde(default)]
    pub unmatched_topics: Vec<String>,
    /// True if the verification is done, has compared at least one record, and has left out nothing that `scope` asks for.
    /// It has passed only if this is true and `differences` is 0.
    #[serde(default)]
    pub is_complete: bool,
    /// Source offsets beyond the end of the copy. The flow had not reached them when the verification began.
    #[serde(default)]
    pub offsets_not_yet_copied: u64,
    /// Records of the source that were compared.
    pub records: u64,
    /// Bytes of their batches.
    pub bytes: u64,
    /// Records that are not the same at both sides.
    pub differences: u64,
    /// The same by kind.
    pub differences_by_kind: BTreeMap<DifferenceKind, u64>,
    /// Why it does not continue; empty while it does.
    pub error: String,
}

/// How far the comparison of a partition is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr, ToSchema)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum PartitionProgress {
    #[default]
    Waiting,
    Running,
    Done,
    /// `reason` says why.
    NotComparable,
}

/// What was compared of a partition.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct PartitionVerification {
    /// Of the source.
    pub topic: String,
    pub partition: i32,
    pub remote_topic: String,
    pub progress: PartitionProgress,
    /// Why the partition cannot be compared, or a note on how it was compared; otherwise empty.
    pub reason: String,
    /// Parts of the partition that were asked for but could not be compared, each with its reason.
    #[serde(default)]
    pub not_compared: Vec<String>,
    /// The first and the last of the source offsets that have records, but no place at the target.
    #[serde(skip)]
    pub not_found: Option<(i64, i64)>,
    /// Source offsets beyond the end of the copy.
    #[serde(default)]
    pub offsets_not_yet_copied: u64,
    /// Source and target offset below which it is done; null before it began.
    pub next: Option<OffsetPair>,
    /// What the copy had reached when it began.
    pub end: Option<OffsetPair>,
    #[serde(flatten)]
    pub tally: Tally,
}

/// Offsets that belong together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OffsetPair {
    pub source: i64,
    pub target: i64,
}

impl PartitionVerification {
    /// Records that a part of the partition was asked for but not compared.
    pub fn leave_out(&mut self, reason: String) {
        if self.not_compared.len() < MOST_REASONS && !self.not_compared.contains(&reason) {
            self.not_compared.push(reason);
        }
    }

    /// The first reason why the partition was not compared completely.
    pub fn why_incomplete(&self) -> Option<&str> {
        match self.progress {
            PartitionProgress::Waiting | PartitionProgress::Running => Some("its comparison has not ended"),
            PartitionProgress::NotComparable => Some(&self.reason),
            PartitionProgress::Done => self.not_compared.first().map(String::as_str),
        }
    }
}

impl Verification {
    /// Takes in what its partitions say.
    pub fn sum_up(&mut self, partitions: &[PartitionVerification]) {
        let in_progress = |wanted| partitions.iter().filter(|one| one.progress == wanted).count();
        let tallies = || partitions.iter().map(|partition| &partition.tally);
        self.partitions = partitions.len();
        self.partitions_done = in_progress(PartitionProgress::Done);
        self.partitions_not_comparable = in_progress(PartitionProgress::NotComparable);
        self.records = tallies().map(|tally| tally.source_records).sum();
        self.bytes = tallies().map(|tally| tally.bytes).sum();
        self.differences = tallies().map(|tally| tally.differences.records()).sum();
        self.differences_by_kind.clear();
        for (kind, count) in tallies().flat_map(|tally| &tally.differences.counts) {
            *self.differences_by_kind.entry(*kind).or_default() += count;
        }
        let is_incomplete = |one: &&PartitionVerification| one.why_incomplete().is_some();
        let done = partitions.iter().filter(|one| one.progress == PartitionProgress::Done);
        self.partitions_incomplete = done.filter(is_incomplete).count();
        self.offsets_not_yet_copied = partitions.iter().map(|one| one.offsets_not_yet_copied).sum();
        self.is_complete = self.state == VerificationState::Done
            && self.records > 0
            && self.unmatched_topics.is_empty()
            && self.partitions_done == self.partitions
            && self.partitions_incomplete == 0;
    }
}
