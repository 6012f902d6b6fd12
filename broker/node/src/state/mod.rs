//! What the broker holds on disk and in memory, for all connections. Nothing here knows of requests.

// All of it together.
pub(crate) mod node;
// Partitions, and the topics that they belong to.
pub(crate) mod partition;
pub(crate) mod topics;
// Following leaders and keeping ISRs, in a cluster.
pub(crate) mod replication;
// The cluster's metadata: its log and its controller.
pub(crate) mod controller;
pub(crate) mod metadata;
// The Apache Kafka cluster that was joined.
pub(crate) mod cluster;
// ACLs, quotas and settings of groups in force.
pub(crate) mod authorizer;
pub(crate) mod client_quotas;
pub(crate) mod group_configs;
// Groups and transactions, over the broker's internal topics.
pub(crate) mod groups;
mod internal_log;
mod leadership;
mod shards;
pub(crate) mod transactions;
// What clients fetch again and again.
pub(crate) mod fetch_session;
// Memory for requests, responses and decompression.
pub(crate) mod decompressors;
pub(crate) mod memory;
// For metrics.
pub(crate) mod counters;
