//! Brokers are killed, lose power, are stopped, hand over their partitions and are replaced.

use std::fs::{self, OpenOptions};
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use strait_cluster_tests::random::Random;
use strait_cluster_tests::{admin, settings};

use super::workload::{PARTITIONS, Workload};
use super::{Run, STRAIT};
use crate::joined::load::{numbers, streams};
use crate::joined::partitions::{self, INTERNAL};

/// A broker that leads all partitions is killed, Strait and Kafka in turn.
pub(super) fn kills(run: &mut Run) -> Result<()> {
    let (mut load, mut spans) = (Workload::start(run, "kills")?, Vec::new());
    for _ in 0..run.rounds {
        for id in [STRAIT, i32::try_from(run.random.between(1, 3))?] {
            partitions::lead(&run.cluster, &load.all_topics(), id)?;
            load.advance()?;
            eprintln!("kills: broker {id}");
            let killed = Instant::now();
            run.cluster.broker(id).kill()?;
            run.cluster.broker(id).restart()?;
            spans.push((id, killed..Instant::now()));
            partitions::in_sync(&run.cluster, &[])?;
        }
    }
    let history = load.finish(&run.cluster)?.history;
    let gaps: Vec<_> = spans.iter().map(|(id, span)| (id, history.longest_delay(span))).collect();
    eprintln!("kills: gaps of writes by killed broker {gaps:.1?}");
    Ok(())
}

/// Leaders change 50 times in each round, under a producer that has several batches in flight.
pub(super) fn elections(run: &mut Run) -> Result<()> {
    const NAME: &str = "elections";
    let cluster = &run.cluster;
    partitions::create(cluster, NAME, PARTITIONS, &[1, 2, STRAIT])?;
    let mut producer = numbers::start(&cluster.addresses(), NAME, PARTITIONS);
    for (id, _) in [1, STRAIT, 2, 1, 2, STRAIT].into_iter().cycle().zip(0..50 * run.rounds) {
        partitions::lead(cluster, &[NAME], id)?;
        producer.reach(producer.done() + 60)?;
    }
    let mut history = producer.stop()?;
    history.allow_resends(cluster.broker(1), NAME)?;
    eprintln!("elections: {} records, {} resent in a new epoch", history.records(), history.resent());
    history.check(&cluster.addresses(), NAME)
}

/// Each controller is killed in turn, so also the active one, and leaders move afterwards.
pub(super) fn controller_kills(run: &mut Run) -> Result<()> {
    let mut load = Workload::start(run, "controllers")?;
    for controller in (0..run.rounds).flat_map(|_| &run.cluster.controllers) {
        controller.kill()?;
        load.advance()?;
        controller.restart()?;
        [1, STRAIT].into_iter().try_for_each(|id| partitions::lead(&run.cluster, &load.all_topics(), id))?;
    }
    load.finish(&run.cluster).map(drop)
}

/// With Kafka Streams beside the other applications, a random broker is killed each minute.
pub(super) fn endurance(run: &mut Run) -> Result<()> {
    const COUNTS: &str = "endurance-counts";
    let mut load = Workload::start(run, "endurance")?;
    let cluster = &run.cluster;
    partitions::create(cluster, COUNTS, PARTITIONS, &[1, 2, STRAIT])?;
    let mut counts = streams::start(&cluster.addresses(), ("endurance", COUNTS), PARTITIONS);
    counts.reach(1)?;
    let began = Instant::now();
    for minute in 1..=settings::number("STRAIT_JOINED_MINUTES", 3) {
        let id = i32::try_from(run.random.between(1, 4))?;
        cluster.broker(id).kill()?;
        load.advance()?;
        cluster.broker(id).restart()?;
        partitions::in_sync(cluster, &[])?;
        partitions::elect(cluster, &[])?;
        counts.reach(counts.done() + 1)?;
        eprintln!("endurance: minute {minute}, broker {id} is back, {} records counted", counts.done());
        thread::sleep(Duration::from_mins(minute).saturating_sub(began.elapsed()));
    }
    let history = load.finish(cluster)?.history;
    counts.reach(history.records())?;
    eprintln!("endurance: errors of Kafka Streams: {:#?}", counts.stop()?);
    history.check(&cluster.addresses(), COUNTS)
}

/// Strait is killed and its logs lose their ends. It has to fetch them again before it leads.
pub(super) fn power_losses(run: &mut Run) -> Result<()> {
    let mut load = Workload::start(run, "power")?;
    let strait = run.cluster.broker(STRAIT);
    for _ in 0..run.rounds {
        strait.kill()?;
        for folder in fs::read_dir(strait.folder()?.join("data"))? {
            let folder = folder?;
            if folder.file_name().to_string_lossy().starts_with("power-") {
                cut(&folder.path().join("00000000000000000000.log"), &mut run.random)?;
            }
        }
        strait.restart()?;
        partitions::lead(&run.cluster, &load.all_topics(), STRAIT)?;
        load.advance()?;
    }
    load.finish(&run.cluster).map(drop)
}

/// Cuts a segment anywhere in its records, behind which there may be zeros.
fn cut(segment: &Path, random: &mut Random) -> Result<()> {
    let written = fs::read(segment)?.iter().rposition(|byte| *byte != 0).unwrap_or_default();
    Ok(OpenOptions::new().write(true).open(segment)?.set_len(random.between(0, written as u64 + 1))?)
}

/// A rolling restart.
pub(super) fn controlled_shutdowns(run: &mut Run) -> Result<()> {
    let (mut load, mut times) = (Workload::start(run, "stops")?, Vec::new());
    for _ in 0..run.rounds {
        for (id, broker) in &run.cluster.brokers {
            partitions::lead(&run.cluster, &INTERNAL, *id)?;
            load.advance()?;
            let began = Instant::now();
            broker.stop()?;
            let (stopped, marker) = (Instant::now(), broker.folder()?.join("data/.kafka_cleanshutdown"));
            ensure!(marker.exists(), "broker {id} did not stop cleanly");
            broker.restart()?;
            ensure!(!marker.exists(), "broker {id} runs and is marked as stopped");
            partitions::in_sync(&run.cluster, &[])?;
            times.push((id, began..stopped, stopped.elapsed()));
        }
    }
    let history = load.finish(&run.cluster)?.history;
    for (id, stop, start) in times {
        eprintln!(
            "stops: broker {id}: longest write {:.1?}, in sync again after {start:.1?}",
            history.longest_delay(&stop)
        );
    }
    Ok(())
}

/// Each Kafka broker is replaced by Strait with its id and an empty folder, and then each Strait broker by Kafka.
pub(super) fn replacement(run: &mut Run) -> Result<()> {
    let mut load = Workload::start(run, "replacement")?;
    for (id, by_strait) in [(1, true), (2, true), (STRAIT, false), (1, false), (2, false)] {
        let cluster = &mut run.cluster;
        cluster.broker(id).stop()?;
        cluster.brokers.remove(&id);
        if by_strait { cluster.add_strait(id, &[]) } else { cluster.add_kafka(id, &[]) }?;
        partitions::in_sync(cluster, &[])?;
        partitions::lead(cluster, &INTERNAL, id)?;
        load.advance()?;
    }
    let failed = load.finish(&run.cluster)?.transactions.failed;
    ensure!(failed.is_empty(), "transactions have failed: {failed:?}");
    Ok(())
}

/// The same on the brokers' own data, also after a kill. A topic with one replica shows that nothing is copied.
pub(super) fn replacement_in_place(run: &mut Run) -> Result<()> {
    partitions::create(&run.cluster, "alone", 1, &[1])?;
    let mut alone = numbers::start(&run.cluster.addresses(), "alone", 1);
    let mut load = Workload::start(run, "in-place")?;
    let cluster = &mut run.cluster;
    for id in [1, 2, STRAIT, 1, 2, STRAIT] {
        if id == 2 { cluster.broker(id).kill() } else { cluster.broker(id).stop() }?;
        let began = Instant::now();
        cluster.replace_in_place(id)?;
        partitions::in_sync(cluster, &[])?;
        let broker = cluster.broker(id);
        eprintln!(
            "in-place: broker {id} ({}) is in sync after {:.1?}",
            broker.release().version,
            began.elapsed()
        );
        for entry in fs::read_dir(broker.folder()?.join("data"))? {
            let name = entry?.file_name();
            ensure!(!name.to_string_lossy().ends_with("-stray"), "{name:?}");
        }
        ensure!(!broker.log()?.contains("log damaged"), "{}", broker.log()?);
        partitions::lead(cluster, &load.all_topics(), id)?;
        load.advance()?;
    }
    alone.stop()?.check(&cluster.addresses(), "alone")?;
    admin::delete(cluster.broker(STRAIT), "alone")?;
    load.finish(cluster).map(drop)
}
