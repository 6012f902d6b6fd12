//! Strait takes over from MirrorMaker 1, which chooses a new partition for each record. Every record reaches the target once.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use rdkafka::Message;
use rdkafka::producer::BaseRecord;
use strait_cluster_tests::bridge::Bridge;
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::mirror_maker::MirrorMaker;
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{admin, binary, groups, reader, topic};

use crate::mirror_maker::LIMIT;

const PARTITIONS: i32 = 4;
/// Each topic with the number of its remote partitions.
const TOPICS: [(&str, i32); 3] = [("mm1-keyed", 4), ("mm1-keyless", 3), ("mm1-mixed", 6)];

/// Writes numbered records to all topics.
struct Load {
    writer: Writer,
    written: i32,
}

impl Load {
    fn write(&mut self, count: i32) {
        for number in self.written..self.written + count {
            let (key, value) = ((number % 97).to_string(), number.to_string());
            for ((topic, _), has_key) in TOPICS.into_iter().zip([true, false, number % 3 == 0]) {
                let record = BaseRecord::to(topic).payload(&value).partition(number % 97 % PARTITIONS);
                self.writer.send(if has_key { record.key(&key) } else { record }).expect("sent");
            }
        }
        self.written += count;
    }

    fn write_until(&mut self, what: &str, count: i32, is_done: impl Fn() -> bool) {
        let done = wait::until(what, LIMIT, || {
            self.write(count);
            Ok(if is_done() {
                Attempt::Done(())
            } else {
                Attempt::NotYet(format!("{} written", self.written))
            })
        });
        done.expect(what);
    }
}

#[test]
fn a_killed_mirror_maker_1_is_continued_without_losses_or_duplicates() {
    let bridge = Bridge::enter(&[]);
    let (east, west, folder) = (&bridge.east, &bridge.west, bridge.folder("mm1"));
    for (topic, remote_partitions) in TOPICS {
        admin::create(east, topic, PARTITIONS, &[]).expect("a topic");
        admin::create(west, topic, remote_partitions, &[]).expect("a remote topic");
    }
    let file = |name: &str, text: String| {
        fs::write(folder.join(name), text).expect("written");
        folder.join(name).display().to_string()
    };
    let consumer = file(
        "consumer.properties",
        format!("bootstrap.servers={}\ngroup.id=mm1\nauto.offset.reset=earliest", east.address()),
    );
    let producer = file("producer.properties", format!("bootstrap.servers={}", west.address()));
    let options = ["--consumer.config", &consumer, "--producer.config", &producer, "--include", "mm1-.*"];
    let mirror_maker = MirrorMaker::start_version_1("killed", &options).expect("MirrorMaker 1");
    let mut load = Load { writer: Writer::open(&east.address(), &[]).expect("a producer"), written: 0 };
    let has_committed =
        || groups::committed(east, "mm1", &[("mm1-keyed", 0)]).is_ok_and(|found| !found.is_empty());
    load.write_until("MirrorMaker 1 commits after a minute", 50, has_committed);
    let preview = || run(&folder, &[&["tools", "migrate", "--dry-run", "-o", "csv"], &options[..]].concat());
    assert_eq!(preview().matches("waits until the group has no members").count(), 12);

    // Strait waits for as long as MirrorMaker 1 runs.
    let imported = run(&folder, &[&["config", "import"], &options[..]].concat());
    let (_, keys) = imported.split_once("topics = [\"mm1-.*\"]").expect("a flow");
    let mut strait = bridge.strait("mm1", "mm1-.*", keys);
    strait.wait_log("group still has members", LIMIT).expect("a warning");
    let enough = i64::from(load.written) + 20_000;
    load.write_until("MirrorMaker 1 copies beyond its commit", 10_000, || {
        topic::span(west, "mm1-keyed") > enough
    });
    std::thread::scope(|scope| {
        load.write(20_000);
        scope.spawn(|| mirror_maker.kill().expect("killed"));
        load.write(20_000);
    });
    let previewed = preview();
    println!("{previewed}");
    assert!(
        previewed.contains("after the group's offset")
            && previewed.contains("these keys change their partition")
    );
    assert!(!previewed.contains("twice"));
    load.write_until("Strait resumes", 50, || strait.log().contains("resumes where the copy ends"));
    load.write(1_000);
    load.writer.flush().expect("acknowledged");
    for (topic, _) in TOPICS {
        assert_each_once(&mut strait, west, topic, load.written);
    }
}

/// A real kill leaves holes only by chance, so this copy is written by hand. Without a commit, it is also what uReplicator leaves.
#[test]
fn holes_in_a_scattered_copy_are_filled_across_a_kill() {
    const RECORDS: i32 = 40_000;
    let bridge = Bridge::shared();
    let (east, west) = (&bridge.east, &bridge.west);
    let topics = [("holes-old", Some(500)), ("holes-ahead", Some(9_000)), ("holes-uncommitted", None)];
    let [mut originals, mut copies] =
        [east, west].map(|kafka| Writer::open(&kafka.address(), &[]).expect("a producer"));
    let now = i64::try_from(std::time::UNIX_EPOCH.elapsed().expect("a clock").as_millis()).expect("a time");
    for (topic, committed) in topics {
        admin::create(east, topic, PARTITIONS, &[]).expect("a topic");
        admin::create(west, topic, 3, &[]).expect("a remote topic");
        for number in 0..RECORDS {
            let value = format!("{number:0200}");
            let record =
                || BaseRecord::<(), _>::to(topic).payload(&value).timestamp(now + i64::from(number / 50));
            originals.send(record().partition(number % PARTITIONS)).expect("sent");
            // Each remote partition ends at another place.
            let (partition, end) = [(0, 4_000), (1, 20_000), (2, 38_000)][number as usize / 7 % 3];
            if number < end {
                copies.send(record().partition(partition)).expect("sent");
            }
        }
        if let Some(offset) = committed {
            let offsets = Vec::from_iter((0..PARTITIONS).map(|partition| (topic, partition, offset)));
            groups::commit(east, "holes", &offsets).expect("committed");
        }
    }
    originals.flush().and(copies.flush()).expect("acknowledged");
    let span = || topics.iter().map(|(topic, _)| topic::span(west, topic)).sum::<i64>();
    let plan = || {
        bridge
            .plan("holes-.*")
            .with("rename = \"identity\"\nimport_offsets_from_group = \"holes\"\nshards = 2")
    };
    let before = span();
    let mut strait = bridge.start("holes", &plan().with("rate_limit_bytes = 100000"));
    let begun = strait.wait("Strait fills the first holes", LIMIT, |_| {
        Ok(if span() > before { Attempt::Done(()) } else { Attempt::NotYet("no new record".to_owned()) })
    });
    begun.and_then(|()| strait.kill()).expect("killed while it copies");
    println!("killed after {} of {} missing records", span() - before, i64::from(3 * RECORDS) - before);
    strait.restart_with(&plan()).expect("restarted");
    for (topic, _) in topics {
        assert_each_once(&mut strait, west, topic, RECORDS);
    }
}

/// By default, MirrorMaker 1 also copies the records of aborted and open transactions.
#[test]
fn a_copy_with_uncommitted_records_is_continued() {
    const TOPIC: &str = "dirty-reads";
    let bridge = Bridge::shared();
    let (east, west) = (&bridge.east, &bridge.west);
    [east, west].into_iter().for_each(|kafka| admin::create(kafka, TOPIC, 1, &[]).expect("a topic"));
    let mut originals = Writer::transactional(&east.address(), TOPIC, &[]).expect("a producer");
    let mut copies = Writer::open(&west.address(), &[]).expect("a producer");
    let now = i64::try_from(std::time::UNIX_EPOCH.elapsed().expect("a clock").as_millis()).expect("a time");
    let write = |writer: &mut Writer, numbers: std::ops::Range<i64>| {
        for number in numbers {
            let value = number.to_string();
            writer
                .send(BaseRecord::<(), _>::to(TOPIC).payload(&value).timestamp(now + number))
                .expect("sent");
        }
        writer.flush().expect("acknowledged");
    };
    let transaction = |writer: &mut Writer, numbers| {
        writer.begin().expect("begun");
        write(writer, numbers);
    };
    transaction(&mut originals, 0..10);
    originals.commit().expect("committed");
    transaction(&mut originals, 10..20);
    originals.abort().expect("aborted");
    transaction(&mut originals, 20..30);
    write(&mut copies, 0..25);
    groups::commit(east, TOPIC, &[(TOPIC, 0, 5)]).expect("committed");
    let keys = format!("rename = \"identity\"\nimport_offsets_from_group = \"{TOPIC}\"");
    let mut strait = bridge.start(TOPIC, &bridge.plan(TOPIC).with(&keys));
    strait.wait_log("resumes where the copy ends", LIMIT).expect("a take-over");
    originals.commit().expect("committed");
    assert_each_once(&mut strait, west, TOPIC, 30);
}

fn run(folder: &Path, arguments: &[&str]) -> String {
    let output =
        Command::new(binary::path()).current_dir(folder).args(arguments).output().expect("Strait runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn assert_each_once(strait: &mut Strait, target: &Kafka, topic: &str, records: i32) {
    let counts = strait.wait(&format!("{topic} has all {records} records"), LIMIT, |_| {
        let mut counts = BTreeMap::<_, u32>::new();
        reader::every(target, topic, |record| {
            *counts.entry(record.payload().map(<[u8]>::to_vec)).or_default() += 1
        })?;
        Ok(match counts.len() == records as usize {
            true => Attempt::Done(counts),
            false => Attempt::NotYet(format!("{} records", counts.len())),
        })
    });
    let duplicates: u32 =
        counts.unwrap_or_else(|error| panic!("{error:#}")).values().map(|count| count - 1).sum();
    println!("{topic}: {records} records, {duplicates} duplicates");
    assert_eq!(duplicates, 0, "{topic}: {}", strait.log_tail());
}
