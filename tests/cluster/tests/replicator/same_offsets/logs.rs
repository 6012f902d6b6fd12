//! Writes the logs that have gaps, and compares both sides as librdkafka reads them.

use std::fs;
use std::ops::Range;
use std::time::{Duration, SystemTime};

use anyhow::Result;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::KafkaError;
use rdkafka::producer::BaseRecord;
use rdkafka::{Message, Offset, TopicPartitionList};
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::topic;
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::writer::Writer;

/// A record of partition 0: its offset, timestamp, key and value.
pub(super) type Entry = (i64, i64, String, String);

/// Creates a topic whose one partition begins at an offset, as a broker does if its folder has an empty segment of that name.
pub(super) fn create_at_offset(kafka: &Kafka, name: &str, offset: u64) {
    let folder = kafka.folder().expect("a folder").join(format!("data/{name}-0"));
    fs::create_dir(&folder)
        .and_then(|()| fs::write(folder.join(format!("{offset:020}.log")), ""))
        .expect("a segment");
    topic::create(kafka, name, 1, &[topic::KEPT]).expect("a topic");
    assert_eq!(topic::bounds(kafka, name).expect("the bounds")[&0].0, offset as i64);
}

pub(super) fn write(writer: &mut Writer, topic: &str, numbers: Range<u64>, age: Duration) {
    let time = (SystemTime::now() - age).duration_since(SystemTime::UNIX_EPOCH).expect("after 1970");
    let timestamp = i64::try_from(time.as_millis()).expect("small");
    for text in numbers.map(|number| number.to_string()) {
        let record = BaseRecord::<str, str>::to(topic).partition(0).key(&text).payload(&text);
        writer.send(record.timestamp(timestamp)).expect("sent");
    }
    writer.flush().expect("acknowledged");
}

pub(super) fn write_now(kafka: &Kafka, topic: &str, numbers: Range<u64>) {
    write(&mut Writer::open(&kafka.address(), &[]).expect("a producer"), topic, numbers, Duration::ZERO);
}

/// Pairs of overlapping transactions with one to three records each. Every fourth is aborted.
pub(super) fn write_transactions(kafka: &Kafka, topic: &str, pairs: Range<u64>) {
    let open =
        |name| Writer::transactional(&kafka.address(), &format!("{topic}-{name}"), &[("linger.ms", "0")]);
    let mut writers = [open("a").expect("a producer"), open("b").expect("a producer")];
    for pair in pairs {
        for (first, writer) in (pair * 10..).step_by(5).zip(&mut writers) {
            writer.begin().expect("begun");
            write(writer, topic, first..first + 1 + pair % 3, Duration::ZERO);
        }
        writers[0].commit().expect("committed");
        if pair % 2 == 0 { writers[1].abort() } else { writers[1].commit() }.expect("ended");
    }
}

pub(super) fn read(kafka: &Kafka, topic: &str, isolation: &str) -> Result<Vec<Entry>> {
    let mut config = topic::client(&kafka.address());
    config
        .set("group.id", "same-offsets")
        .set("enable.auto.commit", "false")
        .set("enable.partition.eof", "true");
    let consumer: BaseConsumer =
        config.set("isolation.level", isolation).set("fetch.wait.max.ms", "10").create()?;
    let mut assignment = TopicPartitionList::new();
    assignment.add_partition_offset(topic, 0, Offset::Beginning)?;
    consumer.assign(&assignment)?;
    let text = |bytes: Option<&[u8]>| bytes.map_or("null".into(), String::from_utf8_lossy).into_owned();
    let mut entries = Vec::new();
    loop {
        match consumer.poll(wait::HANG).ok_or_else(|| anyhow::anyhow!("{topic} has no end"))? {
            Ok(one) => entries.push((
                one.offset(),
                one.timestamp().to_millis().unwrap_or(-1),
                text(one.key()),
                text(one.payload()),
            )),
            Err(KafkaError::PartitionEOF(_)) => return Ok(entries),
            Err(error) => return Err(error.into()),
        }
    }
}

pub(super) fn committed(kafka: &Kafka, topic: &str) -> Vec<Entry> {
    read(kafka, topic, "read_committed").expect("the records")
}

/// Waits until the copy has the start and the end of the original.
pub(super) fn wait_for_bounds(strait: &mut Strait, [from, to]: [&Kafka; 2], topic: &str, limit: Duration) {
    let look = |_: &Strait| {
        let bounds = (topic::bounds(from, topic)?, topic::bounds(to, topic)?);
        Ok(if bounds.0 == bounds.1 { Attempt::Done(()) } else { Attempt::NotYet(format!("{bounds:?}")) })
    };
    strait.wait(&format!("{topic} has the same bounds"), limit, look).expect("equal bounds");
}

/// At either isolation level, the copy has the committed records of the original at their offsets, and nothing else.
pub(super) fn assert_equal(strait: &mut Strait, [from, to]: [&Kafka; 2], topic: &str) {
    wait_for_bounds(strait, [from, to], topic, wait::HANG);
    let original = committed(from, topic);
    assert!(!original.is_empty(), "{topic} is empty");
    for isolation in ["read_committed", "read_uncommitted"] {
        let copy = read(to, topic, isolation).expect("the copy");
        let difference = original.iter().zip(&copy).find(|(one, other)| one != other);
        assert_eq!((difference, original.len()), (None, copy.len()), "{topic}, {isolation}");
    }
}

/// The same for Kafka's Java consumer, after `assert_equal`.
pub(super) fn assert_equal_for_java([from, to]: [&Kafka; 2], topic: &str) {
    let original = committed(from, topic);
    let line = |(offset, timestamp, key, value): &Entry| {
        format!("CreateTime:{timestamp}\tOffset:{offset}\t{key}\t{value}")
    };
    for isolation in ["read_committed", "read_uncommitted"] {
        let printed = ["timestamp", "offset", "key"]
            .map(|part| format!("--formatter-property print.{part}=true"))
            .join(" ");
        let arguments = format!(
            "--bootstrap-server {} --topic {topic} --partition 0 --offset earliest --isolation-level {isolation} \
             --max-messages {} --timeout-ms 60000 {printed}",
            to.address(),
            original.len()
        );
        let copy =
            to.tool("org.apache.kafka.tools.consumer.ConsoleConsumer", &Vec::from_iter(arguments.split(' ')));
        let copy = copy.expect("the copy");
        let difference = original.iter().map(line).zip(copy.lines()).find(|(one, other)| one != other);
        assert_eq!((difference, original.len()), (None, copy.lines().count()), "{topic}, {isolation}");
    }
}
