//! Brokers are killed, lose power, are stopped, hand over their partitions and are replaced.

use std::fs::{self, OpenOptions};
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use strait_cluster_tests::mixed::MixedCluster;
use strait_cluster_tests::random::Random;
use strait_cluster_tests::{admin, settings};

use super::workload::{PARTITIONS, Workload};
use super::{Run, STRAIT};
use crate::joined::load::numbers::History;
use crate::joined::load::{Application, java_numbers, numbers, streams};
use crate::joined::partitions::{self, INTERNAL};

/// The Java producer's records a second during elections: enough to keep several batches in flight.
const ELECTION_RATE: u64 = 1_000;

/// Counts up to the number in `variable`, or until the seconds in `STRAIT_JOINED_SECONDS` have passed.
fn repetitions(variable: &str, default: u64) -> impl Iterator<Item = u64> + use<> {
    let (began, seconds) = (Instant::now(), settings::number("STRAIT_JOINED_SECONDS", u64::MAX));
    (0..settings::number(variable, default)).take_while(move |_| began.elapsed().as_secs() < seconds)
}

/// Stops librdkafka's producer and checks its topic. It may repeat a batch only after an error during an election.
fn finish_librdkafka(
    mut producer: Application<History>,
    cluster: &MixedCluster,
    name: &str,
    is_election: impl Fn(Instant) -> bool,
) -> Result<()> {
    let mut history = producer.stop()?;
    partitions::in_sync(cluster, &[name])?;
    history.excuse_resends(cluster.broker(1), name, is_election)?;
    history.check(&cluster.addresses(), name)?;
    let (records, resent, epochs) = (history.records(), history.resent(), history.epoch_ends());
    eprintln!(
        "{name}: {records} records, {resent} of them resent after {epochs} changes of the producer epoch"
    );
    Ok(())
}

/// A broker that leads all partitions is killed, Strait and Kafka in turn, under both producers.
pub(super) fn kills(run: &mut Run) -> Result<()> {
    const LIBRDKAFKA: &str = "kills-librdkafka";
    let (mut load, mut spans) = (Workload::start(run, "kills")?, Vec::new());
    let cluster = &run.cluster;
    partitions::create(cluster, LIBRDKAFKA, PARTITIONS, &[1, 2, STRAIT])?;
    let mut librdkafka = numbers::start(&cluster.addresses(), LIBRDKAFKA, PARTITIONS);
    for kill in repetitions("STRAIT_JOINED_KILLS", 2 * run.rounds) {
        let id = if kill.is_multiple_of(2) { STRAIT } else { i32::try_from(run.random.between(1, 3))? };
        partitions::lead(cluster, &[&load.all_topics()[..], &[LIBRDKAFKA]].concat(), id)?;
        load.advance()?;
        librdkafka.reach(librdkafka.done() + 60)?;
        eprintln!("kills: broker {id}");
        let killed = Instant::now();
        cluster.broker(id).kill()?;
        cluster.broker(id).restart()?;
        spans.push((id, killed..Instant::now()));
        partitions::in_sync(cluster, &[])?;
    }
    let history = load.finish(cluster)?.history;
    let gaps: Vec<_> = spans.iter().map(|(id, span)| (id, history.longest_delay(span))).collect();
    eprintln!(
        "kills: {} in all; gaps of the Java producer's writes by killed broker {gaps:.1?}",
        spans.len()
    );
    finish_librdkafka(librdkafka, cluster, LIBRDKAFKA, |at| spans.iter().all(|(_, span)| !span.contains(&at)))
}

/// The leaders of all partitions change again and again, under both producers.
pub(super) fn elections(run: &mut Run) -> Result<()> {
    const TOPICS: [&str; 2] = ["elections-java", "elections-librdkafka"];
    let (cluster, mut count) = (&run.cluster, 0);
    TOPICS.iter().try_for_each(|topic| partitions::create(cluster, topic, PARTITIONS, &[1, 2, STRAIT]))?;
    let mut java = java_numbers::start(&cluster.addresses(), TOPICS[0], PARTITIONS, ELECTION_RATE);
    java.reach(1)?;
    let mut librdkafka = numbers::start(&cluster.addresses(), TOPICS[1], PARTITIONS);
    let leaders = [1, STRAIT, 2, 1, 2, STRAIT].into_iter().cycle();
    for (id, _) in leaders.zip(repetitions("STRAIT_JOINED_ELECTIONS", 50 * run.rounds)) {
        partitions::lead(cluster, &TOPICS, id)?;
        let (by_java, by_librdkafka) = (java.done(), librdkafka.done());
        java.reach(by_java + 60)?;
        librdkafka.reach(by_librdkafka + 30)?;
        count += 1;
    }
    let history = java.stop()?;
    history.check(&cluster.addresses(), TOPICS[0])?;
    eprintln!("{}: {count} elections, {} records, each once", TOPICS[0], history.records());
    finish_librdkafka(librdkafka, cluster, TOPICS[1], |_| true)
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
        ensure!(!broker.log()?.contains("found damaged data"), "{}", broker.log()?);
        partitions::lead(cluster, &load.all_topics(), id)?;
        load.advance()?;
    }
    alone.stop()?.check(&cluster.addresses(), "alone")?;
    admin::delete(cluster.broker(STRAIT), "alone")?;
    load.finish(cluster).map(drop)
}
