//! What MirrorMaker 2 leaves where its target was lost or went back, and where its transactions did not end. Only what the
//! target holds counts: each record is there once afterwards. The brokers are ours, and the test writes what MirrorMaker 2
//! would have.

use std::fs;
use std::sync::LazyLock;
use std::time::{Duration, SystemTime};

use rdkafka::producer::BaseRecord;
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::mirror_maker::ONE_BROKER;
use strait_cluster_tests::numbered::{expected, values};
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{admin, topic};
use strait_wire::mm2::OffsetSync;

const LIMIT: Duration = Duration::from_secs(60);
const RECORDS: i64 = 300;
const POSITIONS: &str = "mm2-offsets.east.internal";
const SYNCS: &str = "mm2-offset-syncs.west.internal";
/// Time of the first record, some minutes ago: each is a second later than the one before.
static BEGUN_MS: LazyLock<i64> = LazyLock::new(|| {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("after 1970");
    i64::try_from(now.as_millis()).expect("a time") - 1_000 * RECORDS
});

/// What there is of a topic before Strait comes.
struct Leftover {
    topic: &'static str,
    /// Records that are copied, and records behind them that an aborted transaction copied.
    copied: i64,
    aborted: i64,
    /// The last copied offset, as positions at the target and offset syncs at the source have it.
    stored: Option<i64>,
    synced: Option<i64>,
}

const LEFTOVERS: [Leftover; 6] = [
    Leftover { topic: "rebuilt", copied: 0, aborted: 0, stored: None, synced: Some(RECORDS - 1) },
    Leftover { topic: "deleted", copied: 0, aborted: 0, stored: Some(199), synced: Some(199) },
    Leftover { topic: "restored", copied: 100, aborted: 0, stored: Some(99), synced: Some(199) },
    Leftover { topic: "aborted", copied: 100, aborted: 80, stored: Some(99), synced: Some(99) },
    Leftover { topic: "killed", copied: 180, aborted: 0, stored: Some(99), synced: Some(149) },
    Leftover { topic: "unstored", copied: 150, aborted: 0, stored: None, synced: None },
];
/// Its last records are in a transaction that is open.
const OPEN: Leftover = Leftover { topic: "open", copied: 100, aborted: 0, stored: Some(99), synced: None };

#[test]
fn only_what_the_target_holds_counts_as_copied() {
    let world = World::enter();
    let (east, west) = (Kafka::start(OURS).expect("east"), Kafka::start(OURS).expect("west"));
    admin::create(&west, POSITIONS, 1, &["cleanup.policy=compact"]).expect("a topic");
    // Positions of all these topics do not fit into a batch.
    let small = ["cleanup.policy=compact", "max.message.bytes=600"];
    admin::create(&west, "__strait_state", 1, &small).expect("a topic");
    admin::create(&east, SYNCS, 1, &["cleanup.policy=compact"]).expect("a topic");
    for leftover in LEFTOVERS.iter().chain([&OPEN]) {
        leftover.make(&east, &west);
    }
    let writer = Writer::transactional(&west.address(), "copier", &[]).expect("a producer");
    let writer = copy(writer, OPEN.topic, 100..150);
    writer.flush().expect("acknowledged");
    let file = world.folder().join("mm2.properties");
    let (from, to) = (east.address(), west.address());
    let properties = format!(
        "clusters = east, west
east.bootstrap.servers = {from}
west.bootstrap.servers = {to}
east->west.enabled = true
topics = .*
{ONE_BROKER}"
    );
    fs::write(&file, properties).expect("written");
    let mut strait = Strait::start_on_properties(world.folder(), &file).expect("strait");
    for leftover in &LEFTOVERS {
        assert_whole(&mut strait, &west, leftover.topic);
    }
    let blocked = strait.wait("the partition waits", LIMIT, |strait| {
        let partition = strait.partition(FLOW, OPEN.topic, 0)?;
        let is_blocked = partition["state"] == "blocked_by_transaction";
        Ok(if is_blocked { Attempt::Done(()) } else { Attempt::NotYet(partition.to_string()) })
    });
    blocked.expect("shown");
    writer.abort().expect("aborted");
    assert_whole(&mut strait, &west, OPEN.topic);
    drop(writer);
    // The target is recreated: offset syncs of Strait's own are at the source now.
    assert_eq!(strait.stop(LIMIT).expect("stopped"), Some(0));
    let nothing = world.folder().join("nothing");
    fs::create_dir(&nothing).expect("a folder");
    west.stop().expect("stopped");
    west.load_data(&nothing).expect("emptied");
    west.restart().expect("started");
    strait.restart().expect("started");
    for leftover in LEFTOVERS.iter().chain([&OPEN]) {
        assert_whole(&mut strait, &west, leftover.topic);
    }
}

impl Leftover {
    fn make(&self, east: &Kafka, west: &Kafka) {
        topic::create(east, self.topic, 1, &[]).expect("a topic");
        let source = Writer::open(&east.address(), &[]).expect("a producer");
        send(source, self.topic, self.topic, 0..RECORDS).flush().expect("acknowledged");
        if self.copied > 0 {
            topic::create(west, &format!("east.{}", self.topic), 1, &[]).expect("a topic");
            let copier = Writer::open(&west.address(), &[]).expect("a producer");
            send(copier, self.topic, &format!("east.{}", self.topic), 0..self.copied)
                .flush()
                .expect("copied");
        }
        if self.aborted > 0 {
            let copier = Writer::transactional(&west.address(), self.topic, &[]).expect("a producer");
            copy(copier, self.topic, self.copied..self.copied + self.aborted).abort().expect("aborted");
        }
        if let Some(offset) = self.stored {
            let key = format!(
                r#"["MirrorSourceConnector",{{"cluster":"east","partition":0,"topic":"{}"}}]"#,
                self.topic
            );
            write(west, POSITIONS, key.as_bytes(), format!(r#"{{"offset":{offset}}}"#).as_bytes());
        }
        if let Some(offset) = self.synced {
            let (topic, partition) = (self.topic.to_owned(), 0);
            let sync =
                OffsetSync { topic, partition, upstream_offset: offset, downstream_offset: offset }.encode();
            write(east, SYNCS, &sync.key, &sync.value);
        }
    }
}

/// Sends copies in a transaction that stays open.
fn copy(writer: Writer, name: &str, numbers: std::ops::Range<i64>) -> Writer {
    writer.begin().expect("begun");
    send(writer, name, &format!("east.{name}"), numbers)
}

/// Sends numbered records with times of their own.
fn send(mut writer: Writer, word: &str, topic: &str, numbers: std::ops::Range<i64>) -> Writer {
    for (number, value) in numbers.clone().zip(expected(word, numbers)) {
        let record = BaseRecord::<str, str>::to(topic).partition(0).key("key").payload(&value);
        writer.send(record.timestamp(*BEGUN_MS + 1_000 * number)).expect("sent");
    }
    writer
}

fn write(kafka: &Kafka, topic: &str, key: &[u8], value: &[u8]) {
    let mut writer = Writer::open(&kafka.address(), &[]).expect("a producer");
    writer.send(BaseRecord::<[u8], [u8]>::to(topic).partition(0).key(key).payload(value)).expect("sent");
    writer.flush().expect("acknowledged");
}

/// Waits until all records are at the target, each once and in order.
fn assert_whole(strait: &mut Strait, west: &Kafka, name: &str) {
    let last = expected(name, RECORDS - 1..RECORDS);
    let found = strait.wait(&format!("all of {name}"), LIMIT, |_| {
        let found = values(west, &format!("east.{name}"))?;
        let is_whole = found.last() == last.last();
        Ok(if is_whole { Attempt::Done(found) } else { Attempt::NotYet(format!("{} records", found.len())) })
    });
    assert_eq!(found.expect("copied"), expected(name, 0..RECORDS), "{name}");
}
