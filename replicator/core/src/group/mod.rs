//! Groups on both sides: which are followed, what is published of them, what is committed at the target.

// By topic and partition.
mod by_partition;
// When a checkpoint is published.
mod checkpoints;
// How often groups are synced.
mod interval;
// Where a group continues at the other side.
pub mod landing;
// Which groups are synced, and which are listed with a reason.
mod selection;
// What is committed at the target, and why not.
mod sync;
// Records that applications wrote at the target.
mod target_records;

pub use by_partition::{ByPartition, each, fitted};
pub use checkpoints::{CheckpointLog, PublishedTopic};
pub use interval::sync_interval_ms;
pub use selection::{GroupChoice, GroupKind, GroupSelection, NotSyncedReason};
pub use sync::{GroupOutcome, GroupState, PartitionSync, TargetGroup, Translated, sync_group};
pub use target_records::{MapAnswers, TargetRecords};
