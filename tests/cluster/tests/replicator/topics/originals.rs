//! An original topic follows its copy while clients work there, but never along a flow that a user has configured.

use std::time::Duration;

use anyhow::Result;
use serde_json::json;
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::numbered::{expected, fill, values};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::{self, Attempt, HANG};
use strait_cluster_tests::world::World;
use strait_cluster_tests::{admin, topic};

const LIMIT: Duration = Duration::from_secs(60);

#[test]
fn an_original_follows_what_is_changed_in_its_copy() -> Result<()> {
    let world = World::enter();
    let (east, west) = (Kafka::start(OURS)?, Kafka::start(OURS)?);
    let own = ["min.insync.replicas=1", "message.timestamp.type=LogAppendTime", "index.interval.bytes=8192"];
    admin::create(&east, "orders", 1, &own)?;
    fill(&east, "orders", "order", 0..10);
    let plan =
        Plan::one_flow(&east.address(), &west.address(), "orders|returns").with("rename = \"identity\"");
    let mut strait = Strait::start(world.folder(), &plan)?;
    wait_for_orders(&mut strait, &west, 10)?;
    strait.operate(FLOW, "promote", &json!({ "send_clients_away": "never", "force": true }))?;

    admin::configure(&west, "orders", &[("retention.ms", "31536000000")])?;
    admin::widen(&west, "orders", 3)?;
    admin::create(&west, "returns", 2, &["retention.ms=7654321"])?;
    fill(&west, "orders", "order", 10..20);
    wait_for_orders(&mut strait, &east, 20)?;
    strait.wait_partition("west--east", ("orders", 2), "running", LIMIT)?;
    wait_for_config(&east, "orders", "retention.ms", "31536000000")?;
    wait_for_config(&east, "orders", "index.interval.bytes", "4096")?;
    assert_eq!(admin::configs(&east, "orders")?["message.timestamp.type"], "LogAppendTime");

    // A topic that was created at the target has its original there, which follows it after the move back.
    topic::wait_for_partitions(&east, "returns", 2)?;
    assert_eq!(admin::configs(&east, "returns")?["retention.ms"], "7654321");
    strait.operate(FLOW, "failback", &json!({ "send_clients_away": "never", "force": true }))?;
    admin::widen(&east, "returns", 4)?;
    admin::configure(&east, "returns", &[("retention.ms", "87654321")])?;
    topic::wait_for_partitions(&west, "returns", 4)?;
    wait_for_config(&west, "returns", "retention.ms", "87654321")?;
    wait_for_config(&west, "orders", "retention.ms", "31536000000")
}

#[test]
fn a_configured_flow_leaves_an_original_as_it_is() -> Result<()> {
    let world = World::enter();
    let (east, west) = (Kafka::start(OURS)?, Kafka::start(OURS)?);
    admin::create(&east, "orders", 1, &[])?;
    fill(&east, "orders", "order", 0..10);
    let plan = Plan::one_flow(&east.address(), &west.address(), "orders").with("rename = \"identity\"");
    let mut strait = Strait::start(world.folder(), &plan)?;
    wait_for_orders(&mut strait, &west, 10)?;
    let retention = admin::configs(&east, "orders")?.remove("retention.ms");
    admin::configure(&west, "orders", &[("retention.ms", "31536000000")])?;
    admin::widen(&west, "orders", 3)?;
    let back = json!({ "source": "west", "target": "east", "topics": ["orders"], "rename": "identity" });
    strait.change("POST", "/v1/flows", &back)?;
    strait.wait_answer("/v1/flows/west--east/topics", |topics| {
        topics.to_string().contains("strait tools topic alter orders --partitions 3")
    })?;
    strait.wait_answer("/v1/flows/west--east/configs", |configs| {
        configs.to_string().contains("keeps its own value")
    })?;
    assert_eq!(admin::configs(&east, "orders")?.remove("retention.ms"), retention);
    assert_eq!(topic::bounds(&east, "orders")?.len(), 1);
    Ok(())
}

fn wait_for_config(kafka: &Kafka, topic: &str, name: &str, value: &str) -> Result<()> {
    wait::until(name, HANG, || {
        let found = admin::configs(kafka, topic)?.remove(name).unwrap_or_default();
        Ok(if found == value { Attempt::Done(()) } else { Attempt::NotYet(found) })
    })
}

fn wait_for_orders(strait: &mut Strait, kafka: &Kafka, count: i64) -> Result<()> {
    strait.wait("the orders are copied", LIMIT, |_| {
        let found = values(kafka, "orders")?;
        Ok(if found == expected("order", 0..count) {
            Attempt::Done(())
        } else {
            Attempt::NotYet(format!("{found:?}"))
        })
    })
}
