//! Strait in a cluster whose controllers are Apache Kafka's. `STRAIT_JOINED_KAFKA` names a version of Kafka 4 other than 4.4.0.

// Commands of `strait`; leaders and replicas; applications with checks of their histories.
mod command;
mod load;
mod partitions;
// Restarts, reassignments and coordinators that move.
mod operations;
// Leaders and followers.
mod replication;
// Backup and restore of the metadata, and the check before a join.
mod metadata;
// A single node becomes a cluster.
mod growth;
// The replicator between two such clusters.
mod replicator;
// Strait beside a Kafka broker.
mod speed;

use std::time::Duration;

use anyhow::Result;
use strait_cluster_tests::mixed::{Layout, MixedCluster};
use strait_cluster_tests::settings;

const STRAIT: i32 = 3;
const PATIENCE: Duration = Duration::from_secs(180);
const PROPERTIES: &[&str] = &[
    "offsets.topic.replication.factor=3",
    "transaction.state.log.replication.factor=3",
    "transaction.state.log.min.isr=2",
    "min.insync.replicas=2",
    "auto.leader.rebalance.enable=false",
];

/// Two Kafka brokers and Strait under `STRAIT_JOINED_CONTROLLERS` (1) controllers. `STRAIT_JOINED_BASELINE=1` puts a third
/// Kafka broker in Strait's place, for comparison.
fn three_brokers() -> Result<MixedCluster> {
    let controllers = settings::number("STRAIT_JOINED_CONTROLLERS", 1).try_into()?;
    let mut cluster =
        MixedCluster::start(Layout { controllers, properties: PROPERTIES, ..Layout::default() })?;
    let is_baseline = settings::number("STRAIT_JOINED_BASELINE", 0) > 0;
    let add = if is_baseline { MixedCluster::add_kafka } else { MixedCluster::add_strait };
    add(&mut cluster, STRAIT, &["auto.create.topics.enable=true"])?;
    partitions::create_internal_topics(&cluster).map(|()| cluster)
}

/// Whether `STRAIT_JOINED_SCENARIOS` has this name between its commas, or is not set.
fn is_chosen(scenario: &str) -> bool {
    std::env::var("STRAIT_JOINED_SCENARIOS")
        .ok()
        .is_none_or(|names| names.split(',').any(|name| name == scenario))
}
