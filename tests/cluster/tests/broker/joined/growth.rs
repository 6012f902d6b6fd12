//! A single node becomes a cluster under load, and then leaves all to Kafka's brokers. Runs with `STRAIT_JOINED_ROUNDS`.

use std::fs;

use anyhow::{Result, ensure};
use strait_cluster_tests::admin;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::mixed::{FIRST_CONTROLLER_ID, Layout, MixedCluster, start_all};
use strait_cluster_tests::world::World;

use crate::joined::command::Commands;
use crate::joined::load::{member, numbers, transactional_copy};
use crate::joined::{STRAIT, partitions};

const PARTITIONS: i32 = 6;
const TOPICS: [&str; 2] = ["orders", "copy"];

#[test]
#[ignore = "takes several minutes; `tests/run long` runs it"]
fn a_single_node_grows_into_a_cluster() -> Result<()> {
    let world = World::enter();
    let mut single = Kafka::start_with(OURS, &["node.id=3"])?;
    let (address, commands) = (single.address(), Commands { folder: world.folder().to_owned() });
    TOPICS
        .iter()
        .try_for_each(|topic| admin::create(&single, topic, PARTITIONS, &["retention.ms=7770000"]))?;
    let mut producer = numbers::start(&address, TOPICS[0], PARTITIONS);
    let mut copy = transactional_copy::start(&address, TOPICS.into(), PARTITIONS, 1);
    let mut members =
        member::KINDS.map(|(kind, setting)| member::start(&address, (TOPICS[0], PARTITIONS), kind, setting));
    let mut consume = |records| {
        copy.reach(records)?;
        members.iter_mut().try_for_each(|member| member.reach(records))
    };
    consume(100)?;
    // Raises the leader epochs.
    single.kill().and_then(|()| single.restart())?;
    consume(producer.done() + 100)?;
    let (before, cluster_id) = (ids(&single)?, single.cluster_id()?);

    let options = format!("--data {} --node-id {STRAIT}", single.folder()?.join("data").display());
    commands.expect(&format!("tools cluster export {options} --to exported"), 5, "in use")?;
    single.stop()?;
    commands.expect(&format!("broker {options} --join {address}"), 1, "strait tools cluster export")?;
    commands.expect(&format!("tools cluster export {options} --to exported"), 0, &cluster_id)?;
    commands.expect(&format!("broker {options} --listen {address}"), 1, "--join")?;
    let mut cluster = MixedCluster::format(cluster_id, Layout { controllers: 3, ..Layout::default() })?;
    for (id, controller) in (FIRST_CONTROLLER_ID..).zip(&cluster.controllers) {
        let data = controller.folder()?.join("data");
        fs::remove_dir_all(&data)?;
        commands.expect(
            &format!("tools metadata restore --from exported --to {} --node-id {id}", data.display()),
            0,
            "",
        )?;
    }
    start_all(&cluster.controllers)?;
    single.join_at_restart(cluster.controller_addresses())?;
    cluster.brokers.insert(STRAIT, single);
    start_all(cluster.brokers.values())?;
    consume(producer.done() + 100)?;

    partitions::reassign(&cluster, &[], |replicas| *replicas = vec![STRAIT, 1, 2])?;
    partitions::wait_for(cluster.broker(1), "Kafka follows", &[], |one| one.isr_nodes.len() == 3)?;
    cluster.broker(STRAIT).stop()?;
    consume(producer.done() + 100)?;
    let (history, kafka) = (producer.stop()?, cluster.broker(1));
    consume(history.records())?;
    println!("{} records, transactions {:?}", history.records(), copy.stop()?);
    ensure!(ids(kafka)? == before, "{before:?}");
    ensure!(admin::configs(kafka, TOPICS[0])?["retention.ms"] == "7770000");
    TOPICS.iter().try_for_each(|topic| history.check(&kafka.address(), topic))
}

/// Of the cluster and its topics.
fn ids(broker: &Kafka) -> Result<Vec<String>> {
    let metadata = partitions::metadata(broker)?;
    let topics = metadata.topics.iter().map(|topic| format!("{:?} {}", topic.name, topic.topic_id));
    let mut ids: Vec<_> = topics.chain(metadata.cluster_id.clone()).collect();
    ids.sort();
    Ok(ids)
}
