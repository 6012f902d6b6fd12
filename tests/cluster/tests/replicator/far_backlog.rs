//! A backlog of two-day-old or compacted records in 64 partitions is copied to three Kafka brokers that are 80 ms away, with and without
//! a quota. Each record is committed once, and hardly any is written twice. The test prints the time next to that of fresh records.

use std::time::{Duration, Instant};

use anyhow::Result;
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::cases::Cases;
use strait_cluster_tests::copied::Pair;
use strait_cluster_tests::digest::Timestamps;
use strait_cluster_tests::kafka::{self, Kafka};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{produce, reader, topic};

use crate::moving_leaders::site::Site;
use crate::target_limits::set_quota;

const PARTITIONS: i32 = 64;
const RECORDS: u64 = 128_000;
const TRANSACTION_RECORDS: u64 = 6_400;
const TWO_DAYS: Duration = Duration::from_secs(2 * 86_400);
/// Bytes per second at each broker. A backlog has about 33 MB.
const QUOTA: f64 = 500_000.0;
const LIMIT: Duration = Duration::from_secs(300);

#[derive(Clone, Copy)]
struct Kind {
    name: &'static str,
    policy: &'static str,
    age: Duration,
}

const FRESH: Kind = Kind { name: "fresh", policy: "delete", age: Duration::ZERO };
const OLD: Kind = Kind { name: "old", policy: "delete", age: TWO_DAYS };
const COMPACTED: Kind = Kind { name: "compacted", policy: "compact", age: TWO_DAYS };

#[test]
#[ignore = "starts four nodes of Apache Kafka and takes minutes"]
fn a_far_target_gets_each_record_of_a_backlog_once() {
    // The cleaner would hide records that were written twice.
    let west = Site::start(&["log.cleaner.enable=false"]);
    let sites = Sites { east: Kafka::start(kafka::OURS).expect("the source"), west, world: World::enter() };
    sites.west.set_round_trip(Duration::from_millis(80));
    let mut cases = Cases::begin();
    // The first copy also pays for the internal topics and for the warm-up of the brokers.
    cases.run("first copy", || println!("first copy: {:.1?}", sites.copy(OLD, "first").expect("copied")));
    cases.run("without a quota", || sites.compare("free"));
    set_quota(&sites.west.broker().address(), QUOTA).expect("a quota");
    cases.run("with a quota", || sites.compare("limited"));
    cases.finish();
}

struct Sites {
    east: Kafka,
    west: Site,
    world: World,
}

impl Sites {
    fn compare(&self, case: &str) {
        let fresh = self.copy(FRESH, case).expect("copied");
        for kind in [OLD, COMPACTED] {
            let taken = self.copy(kind, case).expect("copied");
            let ratio = taken.div_duration_f64(fresh);
            println!(
                "{}-{case}: {taken:.1?}, which is {ratio:.2} times the {fresh:.1?} of fresh records",
                kind.name
            );
        }
    }

    /// All kinds are written in transactions, whose markers leave gaps as a log cleaner does.
    fn fill(&self, kind: Kind, name: &str) -> Result<()> {
        topic::create(&self.east, name, PARTITIONS, &[&format!("cleanup.policy={}", kind.policy)])?;
        let mut writer = Writer::transactional(&self.east.address(), name, &[])?;
        for first in (0..RECORDS).step_by(TRANSACTION_RECORDS as usize) {
            writer.begin()?;
            produce::send_keyed(
                &mut writer,
                (name, PARTITIONS),
                first..first + TRANSACTION_RECORDS,
                kind.age,
            )?;
            writer.commit()?;
        }
        Ok(())
    }

    /// Copies and checks a new topic. Returns the time from the start of the daemon until it reports no lag.
    fn copy(&self, kind: Kind, case: &str) -> Result<Duration> {
        let (name, west) = (format!("{}-{case}", kind.name), self.west.broker());
        let remote = format!("east.{name}");
        self.fill(kind, &name)?;
        self.west.create_topic_with(&remote, PARTITIONS, &[("cleanup.policy", kind.policy)]);
        let plan = Plan::one_flow(&self.east.address(), &self.west.far_address(), &name)
            .with("replication_factor = 3");
        let begun = Instant::now();
        let mut strait = Strait::start(self.world.folder(), &plan)?;
        strait.wait(&format!("no lag in {name}"), LIMIT, |strait| {
            let answer = strait.get(&format!("/v1/flows/{FLOW}/partitions"))?;
            let partitions = answer["partitions"].as_array().into_iter().flatten();
            let done = partitions.filter(|one| one["topic"] == name && one["lag_records"] == 0).count();
            Ok(if done == PARTITIONS as usize {
                Attempt::Done(())
            } else {
                Attempt::NotYet(format!("{done} partitions"))
            })
        })?;
        let taken = begun.elapsed();
        let pair = Pair { source: (&self.east, &name), target: (west, &remote), flow: FLOW };
        pair.assert_copied(&mut strait, Timestamps::Compared, LIMIT)?;
        strait.stop(LIMIT)?;
        pair.assert_same(RECORDS)?;
        let written = reader::count_written(west, &remote)? as u64;
        println!("{name}: {RECORDS} records committed, {written} written");
        assert!(written * 100 <= RECORDS * 105, "{name}: {written} were written for {RECORDS} records");
        Ok(taken)
    }
}
