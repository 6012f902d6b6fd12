//! A flow that copies back into an original topic changes neither its configs nor its partitions.

use std::time::Duration;

use anyhow::Result;
use serde_json::{Value, json};
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::numbered::{expected, fill, values};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::world::World;
use strait_cluster_tests::{admin, topic};

const LIMIT: Duration = Duration::from_secs(60);

#[test]
fn the_way_back_leaves_an_original_as_it_is() -> Result<()> {
    let world = World::enter();
    let (east, west) = (Kafka::start(OURS)?, Kafka::start(OURS)?);
    admin::create(&east, "orders", 1, &[])?;
    fill(&east, "orders", "order", 0..10);
    let plan =
        Plan::one_flow(&east.address(), &west.address(), "orders|returns").with("rename = \"identity\"");
    let mut strait = Strait::start(world.folder(), &plan)?;
    wait_for_orders(&mut strait, &west, 10)?;
    let retention = admin::configs(&east, "orders")?.remove("retention.ms");
    admin::configure(&west, "orders", &[("retention.ms", "31536000000")])?;
    strait.operate(FLOW, "promote", &json!({ "send_clients_away": "never", "force": true }))?;

    admin::widen(&west, "orders", 3)?;
    admin::create(&west, "returns", 2, &["retention.ms=7654321"])?;
    fill(&west, "orders", "order", 10..20);
    wait_for_orders(&mut strait, &east, 20)?;
    let has = |rows: &Value, text: &str| rows.to_string().contains(text);
    strait.wait_answer("/v1/flows/west--east/topics", |topics| {
        has(topics, "strait tools topic alter orders --partitions 3")
    })?;
    strait.wait_answer("/v1/flows/west--east/configs", |configs| {
        has(configs, "never changes the configs of an original topic")
    })?;
    assert_eq!(admin::configs(&east, "orders")?.remove("retention.ms"), retention);
    assert_eq!(topic::bounds(&east, "orders")?.len(), 1);

    // A topic that was created at the standby is the original, so its copy follows it.
    topic::wait_for_partitions(&east, "returns", 2)?;
    admin::widen(&west, "returns", 4)?;
    topic::wait_for_partitions(&east, "returns", 4)?;
    assert_eq!(admin::configs(&east, "returns")?["retention.ms"], "7654321");

    // Once an operator has added the partitions, the flow copies them.
    admin::widen(&east, "orders", 3)?;
    strait.wait_partition("west--east", ("orders", 2), "running", LIMIT)?;
    Ok(())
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
