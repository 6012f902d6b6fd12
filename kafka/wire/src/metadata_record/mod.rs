//! The records of the metadata log `__cluster_metadata` and of its snapshots.

mod cluster;
pub mod control;
mod markers;
mod nodes;
mod security;
mod topics;
// Any of them, with type and version before it.
mod frame;

pub use cluster::*;
pub use frame::{MetadataRecord, MetadataRecordError};
pub use markers::*;
pub use nodes::*;
pub use security::*;
pub use topics::*;
