//! The metadata of an Apache Kafka cluster, as its controllers write it into `__cluster_metadata`.

// A map that is cheap to copy and to compare.
mod shared_map;
// The metadata at one offset.
mod image;
// Batches of the log and of snapshots.
mod batch;
mod snapshot;
// From committed batches to images, by whole transactions.
mod loader;
// The features that this broker registers with.
mod supported_features;
// What would keep it from joining.
mod join_check;
// Restrictions that it does not enforce.
mod unenforced;
// Backups: whether an image is consistent, and what a restore makes of it.
mod invariants;
mod restore;
// The first image of a cluster that grows from a single node.
mod single_node;
#[cfg(test)]
mod tests;

pub use batch::{LoadError, LoadProblem, LogPosition, checked_batches, decode_batch};
pub use image::{
    BrokerRegistration, ClusterImage, Digest, ImageChanges, NO_LEADER, PartitionRegistration, QuotaEntity,
    ReplayError, TOPIC_RESOURCE, TopicChange, TopicImage, acl_binding,
};
pub use invariants::{Violations, check_invariants, unknown_levels};
pub use join_check::{Applicant, Finding, FolderOrigin, SHARED_CONFIGS};
pub use loader::MetadataLoader;
pub use restore::{RestoreError, restored_image};
pub use single_node::SingleNode;
pub use snapshot::{SnapshotWriteError, read_snapshot, snapshot_batches, snapshot_voters, write_snapshot};
pub use supported_features::supported_features;
pub use unenforced::{unenforced_acls_and_quotas, unenforced_topic_configs};
