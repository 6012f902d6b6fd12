//! The source is killed under load. What the reports say of loss and replay is compared, record for record, with both logs and with the
//! offsets that both clusters hold. Then clients return: only new records come back, and groups continue at the same ones.
//!
//! `STRAIT_COUNTED_FAILOVERS` (1; by hand 20) is how often, `STRAIT_FAILOVER_PARTITIONS` (4; 100) how many partitions and groups there
//! are, `STRAIT_FAILBACK_RECORDS` (1,000; 100,000) how many records are new. Both sides are `strait broker` unless `STRAIT_SOURCE` is set.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::Duration;

use rdkafka::Message;
use rdkafka::producer::BaseRecord;
use serde_json::{Value, json};
use strait_client::{ClientConfig, Cluster, CommittedOffset};
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{self, Kafka, OURS};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{numbered, reader, settings, topic};
use tokio::runtime::Runtime;

const ORDERS: &str = "orders";
const LIMIT: Duration = Duration::from_secs(60);
/// Records between two commits of all groups.
const BURST: u64 = 500;

/// The number of the record at each offset, by partition.
type Log = BTreeMap<i32, BTreeMap<i64, u64>>;
/// By group and partition.
type Committed = BTreeMap<String, BTreeMap<i32, i64>>;

/// What a cluster holds.
struct Held {
    log: Log,
    committed: Committed,
}

impl Held {
    fn numbers(&self) -> BTreeSet<u64> {
        let all: Vec<u64> = self.log.values().flat_map(BTreeMap::values).copied().collect();
        let numbers = BTreeSet::from_iter(all.iter().copied());
        assert_eq!(numbers.len(), all.len(), "records are there twice");
        numbers
    }

    fn unread_by(&self, group: &str) -> BTreeSet<u64> {
        let unread =
            self.log.iter().flat_map(|(partition, log)| log.range(self.committed[group][partition]..));
        unread.map(|(_, number)| *number).collect()
    }
}

/// Producers and groups that work at either side.
struct Clients {
    runtime: Runtime,
    partitions: u64,
    groups: Vec<String>,
    next_number: u64,
}

impl Clients {
    fn connect(&self, kafka: &Kafka) -> Cluster {
        let config = ClientConfig { bootstrap: vec![kafka.address()], ..ClientConfig::default() };
        self.runtime.block_on(Cluster::connect(config)).expect("connected")
    }

    fn send(&mut self, writer: &mut Writer, count: u64) {
        for number in self.next_number..self.next_number + count {
            let (value, partition) = (number.to_string(), (number % self.partitions) as i32);
            writer
                .send(BaseRecord::<str, str>::to(ORDERS).partition(partition).payload(&value))
                .expect("sent");
        }
        self.next_number += count;
    }

    /// Writes records, and lets the groups read up to different places near the end. Gives what they committed.
    fn work(&mut self, kafka: &Kafka, writer: &mut Writer, count: u64) -> Committed {
        self.send(writer, count);
        writer.flush().expect("acknowledged");
        let ends = topic::ends(kafka, ORDERS).expect("ends");
        let behind = |by: i64| ends.iter().map(|(partition, end)| (*partition, end - by)).collect();
        let committed: Committed = self.groups.iter().cloned().zip((0..4).cycle().map(behind)).collect();
        self.commit(kafka, &committed);
        committed
    }

    fn commit(&self, kafka: &Kafka, committed: &Committed) {
        let at = |offset| CommittedOffset { offset, leader_epoch: -1, metadata: String::new() };
        let commits = committed.iter().map(|(group, offsets)| {
            let offsets = offsets.iter().map(|(partition, offset)| (*partition, at(*offset))).collect();
            (group.clone(), BTreeMap::from([(ORDERS.to_owned(), offsets)]))
        });
        let (commits, cluster) = (commits.collect(), self.connect(kafka));
        let commit = || {
            for (_, answer) in self.runtime.block_on(cluster.group_committer().commit(&commits))? {
                answer?.into_iter().try_for_each(|(_, result)| result)?;
            }
            Ok(Attempt::Done(()))
        };
        wait::until("groups have committed", LIMIT, commit).expect("committed");
    }

    fn committed(&self, kafka: &Kafka) -> Committed {
        let cluster = self.connect(kafka);
        let read = || {
            let mut all = Committed::new();
            for (group, topics) in self.runtime.block_on(cluster.committed_offsets(&self.groups))? {
                all.insert(
                    group,
                    topics?.into_values().flatten().map(|(partition, at)| (partition, at.offset)).collect(),
                );
            }
            Ok(Attempt::Done(all))
        };
        wait::until("offsets of groups", LIMIT, read).expect("offsets")
    }

    fn held(&self, kafka: &Kafka) -> Held {
        let mut log = Log::new();
        let read = reader::every(kafka, ORDERS, |message| {
            let number = String::from_utf8_lossy(message.payload().unwrap_or_default()).parse();
            log.entry(message.partition()).or_default().insert(message.offset(), number.expect("a number"));
        });
        read.expect("read");
        Held { log, committed: self.committed(kafka) }
    }
}

fn pause_partitions(strait: &Strait, partitions: &[&str]) {
    strait
        .change("PATCH", &format!("/v1/flows/{FLOW}"), &json!({ "paused_topics": partitions }))
        .expect("changed");
}

/// With `is_behind` one partition is not copied for some time before, so that a loss does not depend on chance.
fn kill_under_load(clients: &mut Clients, east: &Kafka, strait: &mut Strait, is_behind: bool) {
    let mut writer = Writer::open(&east.address(), &[("linger.ms", "1")]).expect("a producer");
    let committed = clients.work(east, &mut writer, BURST);
    let (group, offsets) = committed.last_key_value().expect("a group");
    let is_synced = |found: &Value| {
        found["group"]["state"] == "synced" && found["partitions"][0]["source_offset"] == offsets[&0]
    };
    strait.wait_answer(&format!("/v1/flows/{FLOW}/groups/{group}"), is_synced).expect("synced");
    if is_behind {
        pause_partitions(strait, &["orders:0"]);
        strait.wait_partition(FLOW, (ORDERS, 0), "paused", LIMIT).expect("paused");
    }
    clients.work(east, &mut writer, BURST);
    thread::scope(|scope| {
        let mut killing = None;
        for burst in 0.. {
            clients.send(&mut writer, 10);
            thread::sleep(Duration::from_millis(1));
            if burst >= 100
                && killing.get_or_insert_with(|| scope.spawn(|| east.kill().expect("killed"))).is_finished()
            {
                break;
            }
        }
    });
}

/// The records in the ranges that a report names as lost.
fn reported_loss(report: &Value, source: &Held) -> BTreeSet<u64> {
    let unsent = report["findings"]["unsent"].as_array().expect("counted");
    let numbers = unsent.iter().flat_map(|one| {
        let number = |key: &str| one[key].as_i64().expect("a number");
        let records =
            source.log[&(number("partition") as i32)].range(number("first_offset")..=number("last_offset"));
        assert_eq!(one["records"], records.clone().count(), "{one}");
        records.map(|(_, number)| *number)
    });
    numbers.collect()
}

/// No group skips a record, and each reads as many again as the report says. Gives the sum.
fn compare_replay(report: &Value, (source, target): (&Held, &Held), lost: &BTreeSet<u64>) -> usize {
    let groups = report["findings"]["groups"].as_array().expect("groups");
    assert_eq!(groups.len(), source.committed.len());
    let replayed = groups.iter().map(|reported| {
        let group = reported["group"].as_str().expect("a group");
        let (before, after) = (source.unread_by(group), target.unread_by(group));
        assert!((&before - &after).is_subset(lost), "{group} skips records");
        let replayed = after.difference(&before).count();
        assert_eq!(reported["replayed"], replayed, "{reported}");
        replayed
    });
    replayed.sum()
}

fn is_level(answer: &Value) -> bool {
    answer["partitions"]
        .as_array()
        .is_some_and(|all| !all.is_empty() && all.iter().all(|one| one["lag_records"] == 0))
}

#[test]
fn reports_equal_an_independent_count() {
    let world = World::enter();
    let releases =
        std::env::var_os("STRAIT_SOURCE").map_or([OURS; 2], |_| [kafka::source(), kafka::target()]);
    let [east, west] = releases.map(|release| Kafka::start(release).expect("a cluster"));
    let partitions = settings::number("STRAIT_FAILOVER_PARTITIONS", 4);
    topic::create(&east, ORDERS, partitions as i32, &[]).expect("a topic");
    let plan = Plan::one_flow(&east.address(), &west.address(), ORDERS);
    let mut strait =
        Strait::start(world.folder(), &plan.with("rename = \"identity\"\ngroup_interval_ms = 3000"))
            .expect("strait");
    let groups = (0..partitions).map(|index| format!("group-{index}")).collect();
    let mut clients =
        Clients { runtime: Runtime::new().expect("a runtime"), partitions, groups, next_number: 0 };
    let mut dropped = BTreeSet::new();
    for round in 1..=settings::number("STRAIT_COUNTED_FAILOVERS", 1) {
        let is_behind = round % 2 == 1;
        kill_under_load(&mut clients, &east, &mut strait, is_behind);
        let failover = strait.operate(FLOW, "failover", &json!({})).expect("a failover");
        let time = |key: &str| failover["operation"][key].as_i64().expect("a time");
        pause_partitions(&strait, &[]);
        let target = clients.held(&west);
        let (first_new, new) = (clients.next_number, settings::number("STRAIT_FAILBACK_RECORDS", 1_000));
        clients.work(&west, &mut Writer::open(&west.address(), &[]).expect("a producer"), new);

        east.restart().expect("it is back");
        topic::wait_for_partitions(&east, ORDERS, partitions as i32).expect("leaders");
        let source = clients.held(&east);
        let lost = &(&source.numbers() - &target.numbers()) - &dropped;
        assert!(!is_behind || !lost.is_empty(), "the paused partition was copied");
        let reverse = strait.operate(FLOW, "reverse", &json!({})).expect("reversed");
        assert_eq!(reported_loss(&reverse, &source), lost);
        let replayed = compare_replay(&reverse, (&source, &target), &lost);

        let failback = strait
            .operate(FLOW, "failback", &json!({ "unsent": "drop", "quiet_ms": 200 }))
            .expect("a failback");
        assert_eq!(reported_loss(&failback, &source), lost);
        strait
            .wait_answer(&format!("/v1/flows/{FLOW}/partitions"), is_level)
            .expect("the flow has passed what was dropped");
        let (returned, left) = (clients.held(&east), clients.held(&west));
        assert!(
            (&returned.numbers() - &source.numbers()).into_iter().eq(first_new..first_new + new),
            "other records came back"
        );
        assert!(left.numbers().is_disjoint(&lost), "dropped records were copied");
        for group in &clients.groups {
            assert_eq!(returned.unread_by(group), left.unread_by(group), "{group} continues elsewhere");
        }
        println!(
            "round {round}: failover in {} ms, {} records lost, {replayed} read again, {new} copied back",
            time("ended_at_ms") - time("started_at_ms"),
            lost.len()
        );
        dropped.extend(lost);
    }
}

/// Neither what a killed daemon copied after its last stored position, nor what it committed with a position, counts as lost.
#[test]
fn what_a_killed_daemon_copied_is_not_unsent() -> anyhow::Result<()> {
    let world = World::enter();
    let (east, west, topics) = (Kafka::start(OURS)?, Kafka::start(OURS)?, [ORDERS, "compacted"]);
    topic::create(&east, topics[0], 1, &[])?;
    topic::create(&east, topics[1], 1, &["cleanup.policy=compact"])?;
    let fill = |numbers: std::ops::Range<u32>| {
        let mut writer = Writer::open(&east.address(), &[])?;
        for value in numbers.map(|number| number.to_string()) {
            topics
                .iter()
                .try_for_each(|topic| writer.send(BaseRecord::to(topic).key(&value).payload(&value)))?;
        }
        writer.flush()
    };
    let wait_for = |numbers: Vec<u32>| {
        let expected: Vec<_> = numbers.iter().map(u32::to_string).collect();
        wait::until("the target has the records", LIMIT, || {
            for topic in topics {
                let found = numbered::values(&west, topic)?;
                anyhow::ensure!(found == expected, "{topic}: {found:?}");
            }
            Ok(Attempt::Done(()))
        })
    };
    let plan = Plan::one_flow(&east.address(), &west.address(), &topics.join("|"));
    let mut strait =
        Strait::start(world.folder(), &plan.with("rename = \"identity\"\nposition_interval_ms = 60000"))?;
    fill(0..10)?;
    wait_for((0..10).collect())?;
    strait.kill()?;
    fill(10..13)?;
    east.kill()?;
    strait.restart().and_then(|()| strait.wait_up())?;
    strait.operate(FLOW, "failover", &json!({ "force": true }))?;
    east.restart()?;
    let report = strait.operate(FLOW, "failback", &json!({ "unsent": "drop", "quiet_ms": 200 }))?;
    let unsent = report["findings"]["unsent"].as_array().expect("counted");
    let ranges: Vec<_> = unsent.iter().map(|one| json!([one["first_offset"], one["records"]])).collect();
    assert_eq!(ranges, [json!([10, 3]), json!([10, 3])]);
    fill(13..30)?;
    wait_for((0..10).chain(13..30).collect())
}
