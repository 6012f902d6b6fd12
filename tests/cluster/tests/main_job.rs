//! The main job on Apache Kafka, from the first copy to a failback. This is the test with real clusters that `tests/run`
//! runs; librdkafka reads both sides, so no result depends on what Strait reports. It is a test binary of its own, so
//! that the first tier need not compile the other tests.

use rdkafka::producer::BaseRecord;
use serde_json::json;
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::copied::Pair;
use strait_cluster_tests::digest::{Contents, Timestamps};
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::produce::{self, Load, Stream};
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::{Attempt, HANG};
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{groups, topic};

const ORDERS: &str = "orders";
const PAYMENTS: &str = "payments";
const REMOTE_ORDERS: &str = "east.orders";
const REMOTE_PAYMENTS: &str = "east.payments";
const GROUP: &str = "billing";
const PARTITIONS: i32 = 3;
const CODECS: [&str; 5] = ["none", "gzip", "snappy", "lz4", "zstd"];
const RECORDS_PER_CODEC: u64 = 1_000;
const RECORDS_PER_TRANSACTION: usize = 20;

#[test]
fn the_main_job_moves_topics_and_groups_to_the_target_and_back() {
    let bridge = Bridge::shared();
    let (east, west) = (&*bridge.east, &*bridge.west);
    topic::create(east, ORDERS, PARTITIONS, &[]).expect("a topic");
    topic::create(east, PAYMENTS, 1, &[]).expect("a topic");
    for codec in CODECS {
        produce::all(load(east, ORDERS, codec), RECORDS_PER_CODEC).expect("produced");
    }
    pay(east, PAYMENTS, 0..6);

    println!("copy, and kill the daemon while records arrive");
    let mut strait = bridge.strait("main", "orders|payments", "");
    let stream = Stream::start(load(east, ORDERS, "lz4"), 500).expect("a producer");
    wait_for_more_orders(&mut strait, west);
    strait.kill().expect("killed");
    strait.restart().expect("started again");
    wait_for_more_orders(&mut strait, west);
    stream.finish().expect("produced");
    assert_same(&mut strait, east, west);

    println!("sync a group that is behind an aborted transaction");
    let next_payment = 2 * RECORDS_PER_TRANSACTION + 5;
    let (at_east, at_west) =
        (offset_of(east, PAYMENTS, next_payment), offset_of(west, REMOTE_PAYMENTS, next_payment));
    assert_ne!(at_east, at_west, "markers and aborted records make the offsets differ");
    groups::commit(east, GROUP, &[(PAYMENTS, 0, at_east)]).expect("committed");
    wait_for_group(&mut strait, west, REMOTE_PAYMENTS, at_west);

    println!("promote the target, and work there");
    strait.operate(FLOW, "promote", &json!({})).expect("promoted");
    produce::all(load(west, REMOTE_ORDERS, "zstd"), RECORDS_PER_CODEC).expect("produced");
    pay(west, REMOTE_PAYMENTS, 6..9);
    let next_payment = 5 * RECORDS_PER_TRANSACTION + 5;
    groups::commit(west, GROUP, &[(REMOTE_PAYMENTS, 0, offset_of(west, REMOTE_PAYMENTS, next_payment))])
        .expect("committed");

    println!("fail back, and work at the source again");
    let report = strait.operate(FLOW, "failback", &json!({})).expect("failed back");
    assert_eq!(report["result"], "passed", "{report:#}");
    assert_same(&mut strait, east, west);
    wait_for_group(&mut strait, east, PAYMENTS, offset_of(east, PAYMENTS, next_payment));
    produce::all(load(east, ORDERS, "none"), RECORDS_PER_CODEC).expect("produced");
    assert_same(&mut strait, east, west);
}

fn load(kafka: &Kafka, topic: &str, codec: &'static str) -> Load {
    Load {
        address: kafka.address(),
        topic: topic.to_owned(),
        partitions: PARTITIONS,
        codec,
        batch_bytes: 16_384,
    }
}

/// Writes one transaction for each number, and aborts the second of every three.
fn pay(kafka: &Kafka, topic: &str, transactions: std::ops::Range<u32>) {
    let mut writer = Writer::transactional(&kafka.address(), "payer", &[]).expect("a producer");
    for transaction in transactions {
        writer.begin().expect("begun");
        for number in 0..RECORDS_PER_TRANSACTION {
            let value = format!("payment {number} of transaction {transaction}");
            writer.send(BaseRecord::<str, str>::to(topic).partition(0).payload(&value)).expect("sent");
        }
        if transaction % 3 == 1 { writer.abort() } else { writer.commit() }.expect("ended");
    }
}

fn wait_for_more_orders(strait: &mut Strait, kafka: &Kafka) {
    let before = topic::span(kafka, REMOTE_ORDERS);
    let has_grown = |_: &Strait| {
        let span = topic::span(kafka, REMOTE_ORDERS);
        Ok(if span > before { Attempt::Done(()) } else { Attempt::NotYet(format!("{span} offsets")) })
    };
    strait.wait("more orders at the target", HANG, has_grown).expect("it copies");
}

/// Both clusters have the same committed records in the same order, once `west` has caught up.
fn assert_same(strait: &mut Strait, east: &Kafka, west: &Kafka) {
    for (topic, remote) in [(ORDERS, REMOTE_ORDERS), (PAYMENTS, REMOTE_PAYMENTS)] {
        let pair = Pair { source: (east, topic), target: (west, remote), flow: FLOW };
        pair.assert_copied(strait, Timestamps::Compared, HANG).expect("copied");
    }
}

/// The offset of the committed payment with this index.
fn offset_of(kafka: &Kafka, topic: &str, index: usize) -> i64 {
    Contents::read(kafka, topic).expect("the payments").partitions[&0][index].offset
}

fn wait_for_group(strait: &mut Strait, kafka: &Kafka, topic: &str, offset: i64) {
    let is_there = |_: &Strait| {
        let committed: Vec<i64> = groups::committed(kafka, GROUP, &[(topic, 0)])?.into_values().collect();
        Ok(if committed == [offset] { Attempt::Done(()) } else { Attempt::NotYet(format!("{committed:?}")) })
    };
    strait.wait(&format!("{GROUP} at offset {offset}"), HANG, is_there).expect("synced");
}
