//! The records of the metadata log `__cluster_metadata` and of its snapshots.

mod cluster;
pub mod control;
mod markers;
mod nodes;
mod security;
mod topics;
// Any of them, with type and version before it.
mod frame;
// The same with the types that Kafka added after 4.3.
mod any;

pub use any::AnyMetadataRecord;
pub use cluster::*;
pub use frame::{MetadataRecord, MetadataRecordError};
pub use markers::*;
pub use nodes::*;
pub use security::*;
pub use topics::*;
