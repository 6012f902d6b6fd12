//! A benchmark: Strait and a Kafka broker of the same cluster take turns in the same role. It prints figures and judges none.
//! `STRAIT_JOINED_SPEED` (0) is the number of turns of each; `STRAIT_JOINED_SCENARIOS` names some roles.

mod producer;

use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use strait_cluster_tests::mixed::{Layout, MixedCluster};
use strait_cluster_tests::usage::Usage;
use strait_cluster_tests::{admin, settings};

use crate::joined::{STRAIT, is_chosen, partitions};
use producer::Load;

const KAFKA: i32 = 4;
const PARTITIONS: i32 = 12;
const MANY_PARTITIONS: i32 = 4_000;
const BULK: Load = Load { records: 500_000, record_bytes: 1_024, per_second: u32::MAX };
const IDLE: Duration = Duration::from_secs(15);
const PROPERTIES: &[&str] = &[
    "auto.leader.rebalance.enable=false",
    "log.segment.delete.delay.ms=100",
    "log.initial.task.delay.ms=100",
];

type Figures = Vec<(&'static str, f64)>;

fn turns() -> usize {
    settings::number("STRAIT_JOINED_SPEED", 3) as usize
}

#[test]
#[ignore = "a benchmark; run it by hand on a release build"]
fn strait_beside_a_kafka_broker() -> Result<()> {
    let mut cluster = MixedCluster::start(Layout { properties: PROPERTIES, ..Layout::default() })?;
    cluster.add_strait(STRAIT, &[])?;
    cluster.add_kafka(KAFKA, &[])?;
    if is_chosen("replica") {
        partitions::create(&cluster, "filled", PARTITIONS, &[1])?;
        let load = Load { records: 2 * BULK.records, ..BULK };
        load.produce(&cluster.addresses(), "filled")?;
        compare("new replica", |id, _| new_replica(&cluster, id, load))?;
        admin::delete(cluster.broker(1), "filled")?;
    }
    if is_chosen("leader") {
        compare("leader", |id, turn| under_load(&cluster, &format!("led-{turn}"), (id, id), BULK))?;
    }
    for record_bytes in [1_024, 100].into_iter().filter(|_| is_chosen("follower")) {
        let load = Load { records: 120_000, record_bytes, per_second: 20_000 };
        compare(&format!("follower, {record_bytes} B"), |id, turn| {
            under_load(&cluster, &format!("followed-{record_bytes}-{turn}"), (id, 1), load)
        })?;
    }
    if is_chosen("many") { many_partitions(&cluster) } else { Ok(()) }
}

/// Prints all figures of both, sorted. They take turns as in ABBA, after one turn of Kafka that warms it up.
fn compare(role: &str, measure: impl Fn(i32, usize) -> Result<Figures>) -> Result<()> {
    let names = measure(KAFKA, 0)?;
    let order = [KAFKA, STRAIT, STRAIT, KAFKA].into_iter().cycle().zip(1..=2 * turns());
    let measured = order.map(|(id, turn)| Ok((id, measure(id, turn)?))).collect::<Result<Vec<_>>>()?;
    for (index, (name, _)) in names.iter().enumerate() {
        let [strait, kafka] = [STRAIT, KAFKA].map(|id| {
            let mut values: Vec<_> =
                measured.iter().filter(|(of, _)| *of == id).map(|(_, all)| all[index].1).collect();
            values.sort_by(f64::total_cmp);
            values
        });
        let ratio = strait[turns() / 2] / kafka[turns() / 2];
        println!("{role}, {name}: Strait {strait:.2?}, Kafka {kafka:.2?}, medians x{ratio:.2}");
    }
    Ok(())
}

fn usage(cluster: &MixedCluster, id: i32) -> Result<Usage> {
    Usage::of(cluster.broker(id).pid()?)
}

/// The rate of some work, and what it costs a broker.
fn cost(
    cluster: &MixedCluster,
    id: i32,
    load: Load,
    work: impl FnOnce() -> Result<Figures>,
) -> Result<Figures> {
    let (before, began) = (usage(cluster, id)?, Instant::now());
    let mut figures = work()?;
    figures.push(("MB/s", 1e3 * load.gigabytes() / began.elapsed().as_secs_f64()));
    figures.push(("CPU-s/GB", (usage(cluster, id)?.cpu_seconds - before.cpu_seconds) / load.gigabytes()));
    Ok(figures)
}

fn new_replica(cluster: &MixedCluster, id: i32, load: Load) -> Result<Figures> {
    let assign = |brokers: &[i32]| {
        partitions::reassign(cluster, &["filled"], |replicas| *replicas = brokers.to_vec())?;
        partitions::wait_for(cluster.broker(2), "all are in sync", &["filled"], |one| {
            one.isr_nodes == brokers
        })
    };
    let figures = cost(cluster, id, load, || assign(&[1, id]).map(|()| Vec::new()))?;
    assign(&[1])?;
    wait_for_removal(cluster, &[id], "filled").map(|()| figures)
}

fn under_load(cluster: &MixedCluster, name: &str, (id, leader): (i32, i32), load: Load) -> Result<Figures> {
    partitions::create(cluster, name, PARTITIONS, &[1, 2, id])?;
    partitions::lead(cluster, &[name], leader)?;
    // When these are acknowledged, all followers have found their leader.
    Load { records: 100, ..load }.produce(&cluster.addresses(), name)?;
    let figures = cost(cluster, id, load, || {
        Ok(vec![("p99 in ms", 1e3 * load.produce(&cluster.broker(leader).address(), name)?.as_secs_f64())])
    })?;
    admin::delete(cluster.broker(1), name)?;
    wait_for_removal(cluster, &[1, 2, id], name).map(|()| figures)
}

/// So that each turn finds as much free memory.
fn wait_for_removal(cluster: &MixedCluster, brokers: &[i32], topic: &str) -> Result<()> {
    brokers.iter().try_for_each(|id| {
        let data = cluster.broker(*id).folder()?.join("data");
        partitions::eventually("replicas are removed", || {
            let mut names = std::fs::read_dir(&data)?.flatten().map(|entry| entry.file_name());
            anyhow::ensure!(
                !names.any(|name| name.to_string_lossy().starts_with(topic)),
                "not at broker {id}"
            );
            Ok(())
        })
    })
}

fn many_partitions(cluster: &MixedCluster) -> Result<()> {
    partitions::create(cluster, "many", MANY_PARTITIONS, &[1])?;
    partitions::reassign(cluster, &["many"], |replicas| *replicas = vec![1, STRAIT, KAFKA])?;
    partitions::wait_for(cluster.broker(2), "all are in sync", &["many"], |one| one.isr_nodes.len() == 3)?;
    for (name, id) in [("Strait", STRAIT), ("Kafka", KAFKA)] {
        let before = usage(cluster, id)?;
        thread::sleep(IDLE);
        let after = usage(cluster, id)?;
        let percent = 100.0 * (after.cpu_seconds - before.cpu_seconds) / IDLE.as_secs_f64();
        println!(
            "{MANY_PARTITIONS} partitions, {name}: {percent:.1} % of a core, at most {:.0} MiB",
            after.peak_mib
        );
    }
    for (name, id) in [("Strait", STRAIT), ("Kafka", KAFKA)] {
        cluster.broker(id).stop()?;
        // Longer than the old session.
        thread::sleep(Duration::from_secs(6));
        let began = Instant::now();
        cluster.broker(id).restart()?;
        partitions::wait_for(cluster.broker(2), "it is unfenced", &["many"], |one| {
            one.offline_replicas.is_empty()
        })?;
        println!("{MANY_PARTITIONS} partitions, {name}: unfenced {:.1?} after its start", began.elapsed());
    }
    Ok(())
}
