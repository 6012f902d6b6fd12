//! Every rule of the broker, without I/O: time and randomness come in as arguments, effects go out.

// `#[derive(Message)]` names these as `crate::codec` and `crate::schema`.
use strait_wire::{codec, schema};

// A batch's header as bytes, with assigned offset and new checksum.
pub mod batch_header;
// Whether a produced batch may be appended, and as what.
pub mod produce_validation;
// The producers of a partition.
pub mod producer_state;
// Leaders and followers of a partition in a cluster.
pub mod replica;
// Markers as batches.
pub mod control_batch;
// Records of the internal topics, in Kafka's schemas.
pub mod internal_record;
// Deadlines by name.
mod timers;
// The wall clock and the monotonic clock.
pub mod clocks;
// Responses of coordinators, with what is to be written for them.
mod outcome;
// What groups committed.
pub mod group_offsets;
// The groups of one partition of `__consumer_offsets`.
pub mod group;
// Topics with partitions, and which partition coordinates a group or transaction.
pub mod topic_partition;
// The transactions of one partition of `__transaction_state`.
pub mod transactions;
// The settings that a topic can have.
pub mod topic_config;
// Features and their levels.
pub mod features;
// A broker's registration with the controllers of a cluster.
pub mod lifecycle;
// Quotas of clients.
pub mod quota;
// Limits for connections.
pub mod connection_limits;
// ACLs.
pub mod acl;
// The name in a client's certificate.
pub mod principal;
// The metadata of an Apache Kafka cluster.
pub mod metadata;
