//! What a comparison counted.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::buckets::{At, Buckets};
use super::difference::Differences;
use super::unmatched::Explained;

/// What was compared of a partition, and what was found.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Tally {
    /// Records of the source.
    pub source_records: u64,
    /// Records of the target, without those of others.
    pub target_records: u64,
    /// Bytes of the source's batches.
    pub bytes: u64,
    /// Records of the target that others wrote to the same topic: no differences.
    pub other_records: u64,
    /// Where those are, unless the partition is compacted.
    #[serde(skip)]
    pub of_others: Differences,
    /// Records whose loss a person has chosen or accepted: no differences.
    pub known_losses: u64,
    pub differences: Differences,
    pub times: Buckets,
    /// In a compacted partition: the target offsets of the keys that the source has deleted.
    #[serde(skip)]
    pub kept_keys: Vec<i64>,
}

impl Tally {
    pub(super) fn add(&mut self, at: At, time_ms: i64, records: u64, checksum: u64) {
        self.source_records += if at == At::Target { 0 } else { records };
        self.target_records += if at == At::Source { 0 } else { records };
        self.times.add(at, time_ms, records, checksum);
    }

    pub(super) fn explain(&mut self, explained: Explained) {
        self.other_records += explained.of_others.len() as u64;
        explained.of_others.into_iter().for_each(|one| self.of_others.add(one));
        self.known_losses += explained.known_losses;
    }
}
