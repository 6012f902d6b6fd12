//! Verifications as they are kept at the target and shown: how far each is, and what it found.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;
use utoipa::ToSchema;

use super::VerificationResult;
use super::difference::DifferenceKind;
use super::scope::Scope;
use super::tally::Tally;

/// How far a verification is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr, ToSchema)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum VerificationState {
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
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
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
    /// Why it can't be compared, or what of it was not; empty where all was.
    pub reason: String,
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
    }

    /// What readiness and reports need of it, once it is done.
    pub fn result(&self) -> Option<VerificationResult> {
        Some(VerificationResult {
            ended_at_ms: self.ended_at_ms.filter(|_| self.state == VerificationState::Done)?,
            records: self.records,
            differences: self.differences,
            is_full: self.scope.is_full() && self.partitions > 0 && self.partitions_not_comparable == 0,
        })
    }
}
