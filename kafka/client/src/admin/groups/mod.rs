//! Administration of groups and of their committed offsets.

// Calls to the coordinators of many groups.
mod coordinators;
// Lists, descriptions, deletions.
mod describe;
// What members read.
mod assignments;
// Committed offsets, and commits for groups without members.
mod committer;
mod offsets;

use crate::error::BrokerError;

pub use committer::GroupCommitter;
pub use describe::{GroupDescription, GroupListing, GroupMember};
pub use offsets::{CommittedOffset, CommittedOffsets};

/// The result for each group.
pub type GroupResults<T> = Vec<(String, Result<T, BrokerError>)>;
