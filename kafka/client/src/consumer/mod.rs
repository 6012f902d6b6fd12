//! A consumer with Kafka's settings: records of topics, alone or in a group.
//!
//! `handle` is the API, and `poll` its event loop; every operation with a broker ends as an event. These have no I/O:
//! `subscription` (what is read, and its positions), `completed_fetch` (which records are returned), `assignor` (the
//! partitions of each member).

// Settings.
mod config;
// Records, errors.
mod error;
mod record;
// Subscriptions and positions.
mod subscription;
// Assignment strategies.
mod assignor;
// Membership in a group.
mod group;
// The API.
mod handle;
// The event loop.
mod events;
mod metadata;
mod poll;
mod positions;
mod rebalance;
// Fetches and fetched records.
mod completed_fetch;
mod fetch;
mod nearest_replica;

pub use assignor::Strategy;
pub use config::{AutoOffsetReset, ConsumerConfig, GroupId, GroupProtocol};
pub use error::ConsumerError;
pub use group::assigned_partitions;
pub use handle::Consumer;
pub use record::{ConsumerGroupMetadata, ConsumerRecord, OffsetAndMetadata, Offsets};
