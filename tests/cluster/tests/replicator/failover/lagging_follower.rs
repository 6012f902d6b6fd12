//! A leader acknowledges records with `acks=1` before its followers have them, and no consumer can read them until they do.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::digest::Contents;
use strait_cluster_tests::kafka::{self, Kafka};
use strait_cluster_tests::mixed::{Layout, MixedCluster};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{admin, produce, topic, wait};

/// This follower stays in sync, but gets new records only every 25 s.
const SLOW_FOLLOWER: [&str; 2] = ["replica.fetch.min.bytes=1000000", "replica.fetch.wait.max.ms=25000"];

#[test]
#[ignore = "starts three nodes of Apache Kafka, and waits for a slow follower"]
fn a_planned_move_waits_for_records_above_the_high_watermark() -> Result<()> {
    let world = World::enter();
    let layout = Layout { brokers: &[&[], &SLOW_FOLLOWER], is_joinable: false, ..Layout::default() };
    let (east, west) = (MixedCluster::start(layout)?, Kafka::start(kafka::OURS)?);
    let leader = east.broker(1);
    admin::create_on(leader, "orders", &[1, 2], &[])?;
    let mut strait =
        Strait::start(world.folder(), &Plan::one_flow(&east.addresses(), &west.address(), "orders"))?;
    let write = |acks, numbers| {
        let mut writer = Writer::open(&leader.address(), &[("enable.idempotence", "false"), ("acks", acks)])?;
        produce::send_keyed(&mut writer, ("orders", 1), numbers, Duration::ZERO)?;
        writer.flush()
    };
    strait.wait_state(FLOW, "running", wait::HANG)?;

    // The first records are acknowledged when the follower begins its next wait.
    write("all", 0..10)?;
    write("1", 10..20)?;
    ensure!(topic::ends(leader, "orders")?[&0] == 10, "the follower does not lag");
    let report = strait.operate(FLOW, "move", &json!({ "to": "west" }))?;

    ensure!(report["result"] == "passed", "{report:#}");
    let copied = Contents::read(&west, "east.orders")?.count();
    ensure!(copied == 20, "the move passed with {copied} of 20 records");
    Ok(())
}
