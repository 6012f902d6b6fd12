//! Sequences protect the copy in a new remote partition, and after the target has expired the flow's producer.

use std::ops::Range;
use std::time::{Duration, SystemTime};

use anyhow::Result;
use rdkafka::Message;
use rdkafka::producer::BaseRecord;
use strait_client::{ClientConfig, Connection};
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{admin, reader, topic};
use strait_wire::message::describe_producers::{DescribeProducersRequest, TopicRequest};

const LIMIT: Duration = Duration::from_secs(30);
const HOUR_MS: i64 = 3_600_000;

/// Writes one batch that is too large to be combined with others. The keys are the numbers.
fn write_batch(writer: &mut Writer, topic: &str, numbers: Range<i64>, ahead_ms: impl Fn(i64) -> i64) {
    let now = SystemTime::UNIX_EPOCH.elapsed().expect("after 1970");
    let now_ms = i64::try_from(now.as_millis()).expect("small");
    for number in numbers {
        let (key, value) = (number.to_string(), "v".repeat(1_000));
        let record = BaseRecord::<str, str>::to(topic).key(&key).payload(&value);
        writer.send(record.timestamp(now_ms + ahead_ms(number))).expect("sent");
    }
    writer.flush().expect("acknowledged");
}

fn wait_for_keys(strait: &mut Strait, target: &Kafka, topic: &str, expected: &[i64]) {
    let expected: Vec<String> = expected.iter().map(i64::to_string).collect();
    let look = |_: &Strait| {
        let mut keys = Vec::new();
        reader::every(target, topic, |record| {
            keys.push(String::from_utf8_lossy(record.key().unwrap_or_default()).into_owned());
        })?;
        Ok(if keys == expected { Attempt::Done(()) } else { Attempt::NotYet(keys.join(" ")) })
    };
    strait.wait("the expected records", LIMIT, look).expect("copied");
}

/// The last sequence of each producer that partition 0 remembers.
fn last_sequences(kafka: &Kafka, topic: &str) -> Result<Vec<i32>> {
    let topics = vec![TopicRequest { name: topic.to_owned(), partition_indexes: vec![0] }];
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let response = runtime.block_on(async {
        let connection = Connection::open(&ClientConfig::default(), &kafka.address()).await?;
        connection.call(&DescribeProducersRequest { topics }).await
    })?;
    let partitions = response.topics.into_iter().flat_map(|topic| topic.partitions);
    let producers = partitions.flat_map(|partition| partition.active_producers);
    Ok(producers.map(|producer| producer.last_sequence).collect())
}

#[test]
fn a_copy_from_a_later_offset_begins_with_sequence_zero_and_survives_a_kill() {
    let bridge = Bridge::enter_ours(&[], &[]);
    topic::create(&bridge.east, "orders", 1, &[]).expect("a topic");
    let mut writer = Writer::open(&bridge.east.address(), &[]).expect("a producer");
    write_batch(&mut writer, "orders", 0..12, |_| 0);
    admin::delete_records(&bridge.east, "orders", 0, 8).expect("deleted");
    let mut strait = bridge.strait("orders", "orders", "position_interval_ms = 3600000");
    wait_for_keys(&mut strait, &bridge.west, "east.orders", &[8, 9, 10, 11]);
    assert_eq!(last_sequences(&bridge.west, "east.orders").expect("described"), [3]);

    strait.kill().expect("killed");
    write_batch(&mut writer, "orders", 12..14, |_| 0);
    strait.restart().expect("started again");
    wait_for_keys(&mut strait, &bridge.west, "east.orders", &[8, 9, 10, 11, 12, 13]);
    assert_eq!(last_sequences(&bridge.west, "east.orders").expect("described"), [5]);
}

#[test]
fn only_the_refused_record_is_missing_after_the_producer_has_expired() {
    const REFUSED: i64 = 12;
    let east = ["log.message.timestamp.after.max.ms=86400000"];
    let west = ["producer.id.expiration.ms=6000", "producer.id.expiration.check.interval.ms=200"];
    let bridge = Bridge::enter_ours(&east, &west);
    topic::create(&bridge.east, "orders", 1, &[]).expect("a topic");
    let mut strait = bridge.strait("orders", "orders", "on_refused = \"skip\"");
    strait.wait_state(FLOW, "running", LIMIT).expect("running");
    // A transaction makes its batches visible together, so that the flow has all of them ready to send.
    let mut writer = Writer::transactional(&bridge.east.address(), "shop", &[]).expect("a producer");
    let mut write = |batches: &[Range<i64>]| {
        writer.begin().expect("begun");
        for numbers in batches {
            let ahead_ms = |number| if number == REFUSED { 2 * HOUR_MS } else { 0 };
            write_batch(&mut writer, "orders", numbers.clone(), ahead_ms);
        }
        writer.commit().expect("committed");
    };
    write(&[0..4, 4..8]);
    wait_for_keys(&mut strait, &bridge.west, "east.orders", &Vec::from_iter(0..8));
    wait::until("the target expires the producer", LIMIT, || {
        let known = last_sequences(&bridge.west, "east.orders")?;
        Ok(if known.is_empty() { Attempt::Done(()) } else { Attempt::NotYet(format!("{known:?}")) })
    })
    .expect("expired");

    write(&[8..16, 16..24, 24..32]);
    let expected: Vec<i64> = (0..32).filter(|number| *number != REFUSED).collect();
    wait_for_keys(&mut strait, &bridge.west, "east.orders", &expected);
    let losses = strait.losses(FLOW, "orders", 0).expect("the ledger");
    // The marker of the first transaction takes one source offset.
    assert_eq!(Vec::from_iter(losses.iter().map(|loss| loss.offsets)), [(REFUSED + 1, REFUSED + 1)]);
}
