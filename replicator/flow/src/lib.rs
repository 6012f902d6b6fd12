//! One flow of the replicator: the steps of the copy that need I/O. Its rules live in `strait-replicator-core`.
//!
//! This crate is a layer of the daemon and may change in any version. Programs should use `strait-replicator`, which
//! re-exports the stable names.

// The typed configuration.
pub mod configuration;
// One flow: plan, fetch, rewrite, produce.
pub mod flow;
// The status that flows write and that REST and metrics read.
pub mod status;

// The state that must survive a restart, stored on the target.
pub mod state_topic;
// A local copy of the state topic, which makes a start faster.
pub mod store;

// An ACL of topics as requests have it.
mod acl_request;
// Changes the configs of topics.
pub mod alter_configs;
// The id of a cluster in the state topic.
pub mod cluster_id;
// Creates Strait's own topics.
pub mod create_topic;
// ACLs that close topics for applications.
pub mod denials;
// MirrorMaker 2's internal topics.
pub mod internal_topic;
// Builds the batches for Strait's and MirrorMaker 2's internal topics.
mod keyed_batches;
// Reads one partition outside the copy tasks.
pub mod partition_reader;
// Copies schemas between two Schema Registries, and switches their modes.
pub mod schema_registry;
// The names of Strait's own topics.
pub mod topic_names;

// The time of day.
pub mod clock;
// Logs a repeating failure only once.
pub mod last_failure;
// Threads with an event loop of their own.
pub mod thread;
