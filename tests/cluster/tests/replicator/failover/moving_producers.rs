//! Java producers that `strait tools bootstrap` moves keep their producer ids. Young clusters hand out the same small ids, so the target
//! would take a moved producer's batch for a repeat of a new producer's batch, and acknowledge it without writing it.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;
use strait_cluster_tests::applications::{Application, Journal, Kind, Options, Role, compare};
use strait_cluster_tests::bootstrap::Bootstrap;
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::topic;
use strait_cluster_tests::wait::HANG;
use strait_cluster_tests::world::World;

const PRODUCERS: usize = 8;
const PARTITIONS: i32 = 2;

fn start_producers(name: &str, address: &str, at: &Kafka) -> Result<Vec<Application>> {
    let start = |number| {
        let options = Options::new(&format!("{name}-{number}"), &[address], &["orders"]);
        let options = Options { partitions: PARTITIONS, patience: Duration::from_secs(600), ..options };
        Application::start(Kind::Java, Role::Producer { rate: 10 }, options)
    };
    let producers = (0..PRODUCERS).map(start).collect::<Result<Vec<_>>>()?;
    await_records(&producers, at)?;
    Ok(producers)
}

fn await_records(producers: &[Application], at: &Kafka) -> Result<()> {
    let cluster = at.cluster_id()?;
    producers.iter().try_for_each(|producer| producer.wait_at(&cluster, 10, HANG))
}

#[test]
#[ignore = "starts 16 Java processes"]
fn moved_and_new_producers_lose_nothing() -> Result<()> {
    let (world, east, west) = (World::enter(), Kafka::start(OURS)?, Kafka::start(OURS)?);
    topic::create(&east, "orders", PARTITIONS, &[])?;
    let plan = Plan::one_flow(&east.address(), &west.address(), "orders").with("rename = 'identity'");
    let mut strait = Strait::start(world.folder(), &plan)?;
    strait.wait_partition(FLOW, ("orders", 0), "running", HANG)?;
    let arguments = [format!("--flow={FLOW}"), format!("--address={}", strait.address())];
    let bootstrap = Bootstrap::start_with(world.folder(), &arguments)?;
    let moved = start_producers("moved", &bootstrap.address(), &east)?;

    let report = strait.operate(FLOW, "promote", &json!({ "force": true }))?;
    ensure!(report["result"] == "passed", "{report:#}");
    let new = start_producers("new", &west.address(), &west)?;
    await_records(&moved, &west)?;
    let mut journals = new.into_iter().map(Application::stop).collect::<Result<Vec<_>>>()?;

    let report = strait.operate(FLOW, "failback", &json!({}))?;
    ensure!(report["result"] == "passed", "{report:#}");
    await_records(&moved, &east)?;
    for producer in moved {
        journals.push(producer.stop()?);
    }
    ensure!(journals.iter().all(|journal| journal.left.is_empty()), "a producer has replaced its client");
    let outcome = compare(&journals.iter().collect::<Vec<&Journal>>(), &[&east])?;
    println!("{outcome}");
    ensure!(outcome.is_exact(), "{outcome}");
    Ok(())
}
