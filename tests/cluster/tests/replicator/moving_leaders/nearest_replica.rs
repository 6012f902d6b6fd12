//! The daemon is in the rack of one of the source's three brokers. Leaders move, and that broker falls behind as a follower and dies.
//! Bytes are counted on the daemon's lines, so they include everything that it asks the source.

use std::mem;
use std::process::Command;
use std::time::Duration;

use rdkafka::Message;
use rdkafka::producer::BaseRecord;
use serde_json::json;
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::random::Random;
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{binary, reader, topic};

use super::site::Site;

const NEAR: i32 = 3;
const PARTITIONS: i64 = 6;
const VALUE_BYTES: usize = 10_000;
const ROUND: i64 = 1_500;

struct Run {
    strait: Strait,
    writer: Writer,
    written: i64,
    west: Kafka,
    east: Site,
}

impl Run {
    fn write(&mut self, records: i64) {
        for number in self.written..self.written + records {
            let value = format!("{number:0VALUE_BYTES$}");
            self.writer
                .send(
                    BaseRecord::<(), str>::to("orders")
                        .partition((number % PARTITIONS) as i32)
                        .payload(&value),
                )
                .expect("sent");
        }
        self.written += records;
    }

    fn catch_up(&mut self) {
        self.writer.flush().expect("acknowledged");
        let look = |_: &Strait| {
            let copied: i64 = topic::ends(&self.west, "east.orders")?.values().sum();
            Ok(if copied >= self.written {
                Attempt::Done(())
            } else {
                Attempt::NotYet(format!("{copied} records"))
            })
        };
        self.strait.wait("all records are copied", wait::HANG, look).expect("copied");
    }

    /// Waits until the near broker is in the ISR of all partitions, or of fewer.
    fn await_in_sync(&self, is_in_sync: bool) {
        let look = || {
            Ok(if self.east.is_in_sync("orders", NEAR)? == is_in_sync {
                Attempt::Done(())
            } else {
                Attempt::NotYet(String::new())
            })
        };
        wait::until("the ISR has changed", wait::HANG, look).expect("changed");
    }

    /// Returns the share of the near broker in the bytes of some work.
    fn measure(&mut self, name: &str, work: impl FnOnce(&mut Self)) -> f64 {
        let before = self.east.bytes();
        work(self);
        let bytes =
            Vec::from_iter(self.east.bytes().into_iter().zip(before).map(|(after, before)| after - before));
        let share = bytes[NEAR as usize - 1] as f64 / bytes.iter().sum::<u64>() as f64;
        println!("{name}: {:.1} % of {bytes:?} bytes in the daemon's rack", 100.0 * share);
        share
    }

    fn copy_while_leaders_move(&mut self, random: &mut Random) {
        let mut moved = 0;
        for round in 0..6 {
            self.write(ROUND);
            moved += self.east.move_leaders(random);
            if round == 3 {
                self.strait.kill().and_then(|()| self.strait.restart()).expect("restarted");
            }
            self.catch_up();
        }
        assert!(moved > 0);
    }

    /// A follower that is out of sync still answers fetches, with an end that stands still.
    fn copy_while_follower_lags(&mut self) {
        // With acks=all, a leader would append only one batch while it waits for the frozen follower, which would catch up at once.
        let settings = [("batch.size", "100000"), ("enable.idempotence", "false"), ("acks", "1")];
        let hasty = Writer::open(&self.east.broker().address(), &settings).expect("a producer");
        let usual = mem::replace(&mut self.writer, hasty);
        // The throttle applies only to a follower that has already fallen behind.
        self.east.throttle_replication("orders", 1);
        self.east.cluster().broker(NEAR).signal("STOP").expect("stopped");
        self.write(ROUND / 5);
        self.await_in_sync(false);
        self.east.cluster().broker(NEAR).signal("CONT").expect("continued");
        mem::replace(&mut self.writer, usual).flush().expect("acknowledged");
        for _ in 0..3 {
            self.catch_up();
            self.write(ROUND / 25);
        }
        self.catch_up();
        assert!(!self.east.is_in_sync("orders", NEAR).expect("metadata"), "the follower did not lag");
        self.east.throttle_replication("orders", 1 << 40);
        self.await_in_sync(true);
    }
}

#[test]
#[ignore = "starts four Kafka nodes; `tests/run long` runs it"]
fn records_come_from_the_own_rack_and_arrive_once() {
    let (world, mut random) = (World::enter(), Random::announced("nearest_replica"));
    let east = Site::start(&[
        "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
        "replica.lag.time.max.ms=10000",
        "replica.fetch.max.bytes=20000",
    ]);
    east.set_round_trip(Duration::ZERO);
    east.create_topic_with("orders", PARTITIONS as i32, &[]);
    let west = Kafka::start(OURS).expect("a broker");
    let mut plan = Plan::one_flow(&east.far_address(), &west.address(), "orders");
    plan.cluster_lines.insert("east".to_owned(), format!("client_rack = 'rack-{NEAR}'"));
    let writer = Writer::open(&east.broker().address(), &[("batch.size", "100000")]).expect("a producer");
    let mut copy =
        Run { strait: Strait::start(world.folder(), &plan).expect("strait"), writer, written: 0, west, east };

    let share = copy.measure("in all", |copy| {
        copy.measure("with moving leaders", |copy| copy.copy_while_leaders_move(&mut random));
        copy.measure("with a lagging follower", Run::copy_while_follower_lags);
        copy.east.set_round_trip(Duration::from_millis(40));
        copy.measure("with moving leaders, 40 ms away", |copy| copy.copy_while_leaders_move(&mut random));
    });
    assert!(share >= 0.95);
    let share = copy.measure("strait consume", |copy| {
        let arguments = format!("tools consume orders --from beginning --max-messages 2000 --set client.rack=rack-{NEAR} --bootstrap {}", copy.east.far_address());
        let output = Command::new(binary::path()).args(arguments.split(' ')).output().expect("it ran");
        assert!(output.stdout.len() > 2_000 * VALUE_BYTES, "{}", String::from_utf8_lossy(&output.stderr));
    });
    assert!(share >= 0.95);
    copy.east.cluster().broker(NEAR).stop().expect("stopped");
    copy.write(ROUND / 5);
    copy.catch_up();

    let mut next = Vec::from_iter(0..PARTITIONS);
    let count = |record: &rdkafka::message::BorrowedMessage<'_>| {
        let expected = &mut next[record.partition() as usize];
        assert_eq!(String::from_utf8_lossy(record.payload().unwrap_or_default()).parse(), Ok(*expected));
        *expected += PARTITIONS;
    };
    reader::every(&copy.west, "east.orders", count).expect("read");
    assert_eq!(next, Vec::from_iter(copy.written..copy.written + PARTITIONS));
    assert_eq!(
        copy.strait.get(&format!("/v1/flows/{FLOW}/ledger")).expect("the ledger")["ledger"],
        json!([])
    );
    println!("{} records arrived once and in order", copy.written);
}
