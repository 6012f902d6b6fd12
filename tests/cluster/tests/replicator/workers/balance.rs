//! Four workers at the target's site and one at the source's share 1,000 partitions, of which ten carry half of the bytes. The ten
//! begin at one worker. The test prints what each worker copies and uses once the group has assigned by load.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use rdkafka::producer::BaseRecord;
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::copied::Pair;
use strait_cluster_tests::digest::Timestamps;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::topic;
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;

use super::{REMOTE, TOPIC, start_at_sites};

const PARTITIONS: i32 = 1_000;
const SITES: [&str; 5] = ["west", "west", "west", "west", "east"];
/// Each round writes a record to every partition, and as many to the busy ones.
const ROUND: Duration = Duration::from_millis(400);
const VALUE: [u8; 1_000] = [b'v'; 1_000];
/// The workers' rates are compared over this many bytes.
const MEASURED_BYTES: u64 = 50_000_000;
const LIMIT: Duration = Duration::from_secs(180);

#[test]
#[ignore = "waits until the workers have measured their loads"]
fn the_workers_at_the_target_share_a_skewed_load_evenly() -> Result<()> {
    let (world, east, west) = (World::enter(), Kafka::start(OURS)?, Kafka::start(OURS)?);
    topic::create(&east, TOPIC, PARTITIONS, &[])?;
    let mut workers = start_at_sites(&world, (&east, &west), &SITES)?;
    let is_over = AtomicBool::new(false);
    thread::scope(|scope| {
        let writer = scope.spawn(|| write_until(&east, &is_over));
        let measured = measure(&mut workers);
        is_over.store(true, Ordering::Relaxed);
        writer.join().expect("no panic").and(measured)
    })?;
    Pair { source: (&east, TOPIC), target: (&west, REMOTE), flow: FLOW }.assert_copied(
        &mut workers[0],
        Timestamps::Compared,
        LIMIT,
    )
}

fn write_until(kafka: &Kafka, is_over: &AtomicBool) -> Result<()> {
    let mut writer = Writer::open(&kafka.address(), &[("linger.ms", "50")])?;
    while !is_over.load(Ordering::Relaxed) {
        let began = Instant::now();
        // Every fourth partition is in a shard of the same worker.
        for partition in (0..PARTITIONS).chain((0..PARTITIONS).map(|number| number % 10 * 4)) {
            writer.send(BaseRecord::<str, [u8]>::to(TOPIC).partition(partition).payload(&VALUE[..]))?;
        }
        writer.poll();
        // This limits the load, and waits for nothing.
        thread::sleep(ROUND.saturating_sub(began.elapsed()));
    }
    writer.flush().map(drop)
}

fn measure(workers: &mut [Strait]) -> Result<()> {
    workers[0].wait("an assignment by load", LIMIT, |strait| {
        let answer = strait.get("/v1/workers")?;
        let rows = answer["workers"].as_array().context("workers")?;
        let loaded = rows
            .iter()
            .filter(|row| row["load_bytes_per_second"].as_u64() > Some(0) && row["site"] == "west");
        Ok(if loaded.count() == 4 { Attempt::Done(()) } else { Attempt::NotYet(answer.to_string()) })
    })?;
    // The first bytes include what the shards that have moved had to catch up.
    copied_bytes(workers)?;
    let (began, before) = (Instant::now(), workers.iter().map(Strait::usage).collect::<Result<Vec<_>>>()?);
    let (bytes, seconds) = (copied_bytes(workers)?, began.elapsed().as_secs_f64());
    for (((worker, before), bytes), site) in workers.iter().zip(before).zip(&bytes).zip(SITES) {
        let usage = worker.usage()?;
        let (rate, cpu) =
            (*bytes as f64 / seconds / 1e6, (usage.cpu_seconds - before.cpu_seconds) * 100.0 / seconds);
        println!("a worker at {site}: {rate:.2} MB/s, {cpu:.1} % of a core, {:.0} MiB", usage.peak_mib);
    }
    let ratio = *bytes.iter().max().context("workers")? as f64 * 4.0 / bytes.iter().sum::<u64>() as f64;
    println!("the busiest worker has {ratio:.2} times the mean");
    ensure!(bytes[4] == 0 && ratio <= 1.3, "{bytes:?}");
    Ok(())
}

/// What each worker copies until they have copied `MEASURED_BYTES` together.
fn copied_bytes(workers: &[Strait]) -> Result<Vec<u64>> {
    let totals = || {
        workers
            .iter()
            .map(|worker| worker.flow(FLOW)?["bytes_total"].as_u64().context("bytes_total"))
            .collect::<Result<Vec<_>>>()
    };
    let before = totals()?;
    strait_cluster_tests::wait::until("the copy", LIMIT, || {
        let copied = Vec::from_iter(
            totals()?.into_iter().zip(&before).map(|(now, before)| now.saturating_sub(*before)),
        );
        Ok(if copied.iter().sum::<u64>() >= MEASURED_BYTES {
            Attempt::Done(copied)
        } else {
            Attempt::NotYet(format!("{copied:?}"))
        })
    })
}
