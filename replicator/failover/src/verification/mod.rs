//! Whether both sides hold the same records.

// Where two streams agree again.
mod alignment;
// What the audit looks at next.
mod audit;
// Counts and checksums by time.
mod buckets;
// Both logs of a partition beside each other.
mod comparison;
// Records that are not the same.
mod difference;
// What the audit has found.
mod findings;
// Compacted topics.
mod last_values;
// Tombstones that the flow may have missed.
mod late_reads;
// Records that are looked for anywhere in the other log.
mod presence;
// Verifications as they are kept and shown.
mod progress;
// The flow's records outside its offset map.
mod repeats;
// What is compared.
mod scope;
// Records of one log in the other.
mod search;
// One of the logs.
mod side;
// What all verifications of a flow have found so far.
mod summary;
// What was counted.
mod tally;
// What the configs of a topic mean.
mod topic_settings;
// Records that only one side has at a place.
mod unmatched;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub use audit::{Deletions, Look, PartitionAudit};
pub use buckets::{Bucket, Buckets};
pub use comparison::{Comparison, End, Need, Rules};
pub use difference::{Difference, DifferenceKind, Differences};
pub use findings::{AuditFinding, AuditFindings, FindingKind, has_lasting_records};
pub use last_values::{Compacted, KeySlice, LastValues, REPAIR_HEADER};
pub use late_reads::{Began, Beginning, Compaction, LateRead};
pub use presence::{Doubt, Presence, UsedRecords};
pub use progress::{OffsetPair, PartitionProgress, PartitionVerification, Verification, VerificationState};
pub use repeats::Repeats;
pub use scope::{Scope, ScopeError};
pub use search::{Mark, Search, marks};
pub use summary::VerificationSummary;
pub use tally::Tally;
pub use topic_settings::TopicSettings;
pub use unmatched::Known;

/// The result of comparing the newest records of a flow, as operations and drills report it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct VerificationResult {
    /// Milliseconds since 1970.
    pub ended_at_ms: i64,
    /// Records that were compared.
    pub records: u64,
    /// Records that are lost, doubled, altered or in another order.
    pub differences: u64,
    /// Every record was compared, not only some.
    pub is_full: bool,
}

#[cfg(test)]
mod tests;
