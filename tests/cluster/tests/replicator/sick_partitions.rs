//! One of 100 partitions with old or compacted records is in turn forbidden, below its minimum ISR, without a leader, and given an
//! oversized record. The other 99 keep up and the one shows its cause, both before and after a restart of the daemon.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::Result;
use rdkafka::Message;
use rdkafka::producer::BaseRecord;
use strait_client::{Acl, ClientConfig, Cluster};
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::cases::Cases;
use strait_cluster_tests::copied::Pair;
use strait_cluster_tests::digest::{Contents, Timestamps};
use strait_cluster_tests::kafka::{self, Kafka};
use strait_cluster_tests::mixed::{self, Layout, MixedCluster};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{admin, produce, reader, topic};

const COMPACTED: &str = "cleanup.policy=compact";
const TWO_DAYS: Duration = Duration::from_secs(2 * 86_400);
/// The name, number of partitions, config and age of the records of each healthy topic.
const HEALTHY: [(&str, i32, &str, Duration); 2] =
    [("tables", 49, COMPACTED, Duration::ZERO), ("history", 50, topic::KEPT, TWO_DAYS)];
const SICK: &str = "sick";
const REMOTE: &str = "east.sick";
/// It is shorter than the timeout of a request and than the wait for late requests, so neither may hold up the healthy partitions.
const KEEP_UP: Duration = Duration::from_secs(25);
const ROUND_INTERVAL: Duration = Duration::from_millis(200);
const PROPERTIES: [&str; 4] = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found=true",
    // The cleaner would hide records that were written twice.
    "log.cleaner.enable=false",
    "auto.leader.rebalance.enable=false",
];

#[test]
#[ignore = "starts four nodes of Apache Kafka and takes minutes"]
fn one_sick_partition_holds_up_no_other() {
    let world = World::enter();
    let mut sites = Sites::start(&world).expect("the clusters and the flow");
    let mut cases = Cases::begin();
    cases.run("forbidden", || forbidden(&mut sites));
    cases.run("below its minimum ISR, then without a leader", || without_replicas(&mut sites));
    cases.run("oversized record", || oversized(&mut sites));
    sites.finish();
    cases.finish();
}

fn forbidden(sites: &mut Sites) {
    forbid_writes(sites.west.broker(1), true).expect("forbidden");
    sites.assert_isolated("unauthorized", "AUTHORIZATION_FAILED");
    forbid_writes(sites.west.broker(1), false).expect("allowed");
    sites.assert_recovers();
}

fn without_replicas(sites: &mut Sites) {
    sites.west.broker(3).stop().expect("stopped");
    sites.assert_isolated("unreachable", "min.insync.replicas");
    sites.west.broker(2).stop().expect("stopped");
    sites.assert_isolated("unreachable", "the target has no leader");
    mixed::start_all([2, 3].map(|id| sites.west.broker(id))).expect("started again");
    sites.assert_recovers();
}

fn oversized(sites: &mut Sites) {
    let (mut writer, value) =
        (Writer::open(&sites.east.address(), &[]).expect("a producer"), "x".repeat(40_000));
    writer.send(BaseRecord::to(SICK).key("oversized").payload(&value)).expect("sent");
    writer.flush().expect("acknowledged");
    sites.assert_isolated("refused", "is too large");

    // Exactly the records before the refused one are committed.
    let mut offset = None;
    reader::every(&sites.east, SICK, |message| {
        offset = offset.or((message.key() == Some(b"oversized")).then(|| message.offset()));
    })
    .expect("the source");
    let mut before = Contents::read(&sites.east, SICK).expect("the source");
    let offset = offset.expect("the oversized record");
    before.partitions.values_mut().for_each(|entries| entries.retain(|entry| entry.offset < offset));
    before.assert_same(&Contents::read(sites.west.broker(1), REMOTE).expect("the target"));
}

/// Creates or deletes the ACLs that allow everything on the remote topic except writing.
fn forbid_writes(broker: &Kafka, is_forbidden: bool) -> Result<()> {
    let ((all, write), (deny, allow)) = ((2, 4), (2, 3));
    let acls = [(all, allow), (write, deny)].map(|(operation, permission)| Acl {
        resource_type: 2,
        resource_name: REMOTE.to_owned(),
        pattern_type: 3,
        principal: "User:ANONYMOUS".to_owned(),
        host: "*".to_owned(),
        operation,
        permission,
    });
    let config = ClientConfig { bootstrap: vec![broker.address()], ..ClientConfig::default() };
    let results = tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        let cluster = Cluster::connect(config).await?;
        if is_forbidden { cluster.create_acls(&acls).await } else { cluster.delete_acls(&acls).await }
    })?;
    Ok(results.into_iter().collect::<Result<(), _>>()?)
}

/// A producer that commits one record to each of the 100 partitions in every round. The markers leave gaps in the compacted topics.
struct Load {
    rounds: Arc<AtomicU64>,
    stop: mpsc::Sender<()>,
    thread: JoinHandle<Result<()>>,
}

impl Load {
    fn start(east: &Kafka) -> Result<Self> {
        let mut writer = Writer::transactional(&east.address(), "load", &[])?;
        let (rounds, (stop, stopped)) = (Arc::new(AtomicU64::new(0)), mpsc::channel());
        let committed = Arc::clone(&rounds);
        let thread = thread::spawn(move || {
            while stopped.recv_timeout(ROUND_INTERVAL) == Err(mpsc::RecvTimeoutError::Timeout) {
                let round = committed.load(Ordering::Relaxed);
                writer.begin()?;
                for (name, partitions, _, age) in
                    HEALTHY.into_iter().chain([(SICK, 1, COMPACTED, Duration::ZERO)])
                {
                    let count = u64::from(partitions.unsigned_abs());
                    produce::send_keyed(
                        &mut writer,
                        (name, partitions),
                        round * count..(round + 1) * count,
                        age,
                    )?;
                }
                writer.commit()?;
                committed.fetch_add(1, Ordering::Relaxed);
            }
            Ok(())
        });
        Ok(Self { rounds, stop, thread })
    }

    fn rounds(&self) -> usize {
        self.rounds.load(Ordering::Relaxed) as usize
    }

    /// Returns the number of rounds.
    fn finish(self) -> usize {
        drop(self.stop);
        self.thread.join().expect("no panic").expect("produced");
        self.rounds.load(Ordering::Relaxed) as usize
    }
}

/// The sick partition is on brokers 2 and 3 of the target. Everything else, including the coordinators, is on broker 1.
struct Sites {
    strait: Strait,
    load: Load,
    east: Kafka,
    west: MixedCluster,
}

impl Sites {
    fn start(world: &World) -> Result<Self> {
        let east = Kafka::start(kafka::OURS)?;
        let layout = Layout { controllers: 1, brokers: &[&[]], properties: &PROPERTIES, is_joinable: false };
        let mut west = MixedCluster::start(layout)?;
        for (name, partitions, config, _) in HEALTHY {
            topic::create(&east, name, partitions, &[config])?;
            topic::create(west.broker(1), &format!("east.{name}"), partitions, &[config])?;
        }
        topic::create(&east, SICK, 1, &[COMPACTED])?;
        let (from, to) = (east.address(), west.addresses());
        let plan = |topics| Plan::one_flow(&from, &to, topics).with("sync_topic_configs = false");
        let (mut strait, load) =
            (Strait::start(world.folder(), &plan("tables|history"))?, Load::start(&east)?);
        // Once a record has been copied and read, the internal topics of Kafka and of Strait exist.
        wait_for_rounds(&mut strait, west.broker(1), "east.history", 1, wait::HANG);
        strait.stop(wait::HANG)?;
        west.add_kafka(2, &[])?;
        west.add_kafka(3, &[])?;
        admin::create_on(
            west.broker(1),
            REMOTE,
            &[2, 3],
            &[COMPACTED, "min.insync.replicas=2", "max.message.bytes=20000"],
        )?;
        strait.restart_with(&plan("tables|history|sick"))?;
        let mut sites = Self { strait, load, east, west };
        sites.assert_recovers();
        Ok(sites)
    }

    fn assert_isolated(&mut self, state: &str, cause: &str) {
        self.assert_shown(state, cause);
        self.assert_others_keep_up("before the restart");
        let begun = Instant::now();
        assert_eq!(self.strait.stop(wait::HANG).expect("stopped"), Some(0), "exit code");
        println!("  the daemon stopped in {:.1?}", begun.elapsed());
        self.strait.restart().expect("started again");
        self.assert_others_keep_up("after the restart");
        self.assert_shown(state, cause);
    }

    fn assert_shown(&mut self, state: &str, cause: &str) {
        let look = |strait: &Strait| {
            let status = strait.partition(FLOW, SICK, 0)?;
            let is_shown = status["state"] == state && status["detail"].to_string().contains(cause);
            Ok(if is_shown { Attempt::Done(status) } else { Attempt::NotYet(status.to_string()) })
        };
        let begun = Instant::now();
        let status =
            self.strait.wait(&format!("{state} with `{cause}`"), wait::HANG, look).expect("the cause");
        println!("  {state} after {:.1?}: {}", begun.elapsed(), status["detail"]);
    }

    /// Every healthy partition gets records that the source does not have yet.
    fn assert_others_keep_up(&mut self, moment: &str) {
        let (begun, rounds) = (Instant::now(), self.load.rounds() + 10);
        for (name, ..) in HEALTHY {
            wait_for_rounds(&mut self.strait, self.west.broker(1), &format!("east.{name}"), rounds, KEEP_UP);
        }
        println!("  {moment}, the other 99 had ten more rounds after {:.1?}", begun.elapsed());
    }

    fn assert_recovers(&mut self) {
        wait_for_rounds(&mut self.strait, self.west.broker(1), REMOTE, self.load.rounds() + 1, wait::HANG);
    }

    /// The healthy topics have each record once and in order.
    fn finish(mut self) {
        let (rounds, west) = (self.load.finish(), self.west.broker(1));
        for (name, partitions, ..) in HEALTHY {
            let remote = format!("east.{name}");
            let pair = Pair { source: (&self.east, name), target: (west, &remote), flow: FLOW };
            pair.assert_copied(&mut self.strait, Timestamps::Compared, wait::HANG).expect("copied");
            let records = rounds * partitions as usize;
            pair.assert_same(records as u64).expect("compared");
            let written = reader::count_written(west, &remote).expect("the target");
            assert_eq!(written, records, "what a consumer with read_uncommitted gets from {remote}");
        }
    }
}

/// Waits until every partition of a remote topic has this many committed records.
fn wait_for_rounds(strait: &mut Strait, west: &Kafka, remote: &str, rounds: usize, limit: Duration) {
    let look = |_: &Strait| {
        let least = Contents::read(west, remote)?.partitions.values().map(Vec::len).min();
        Ok(if least >= Some(rounds) {
            Attempt::Done(())
        } else {
            Attempt::NotYet(format!("{least:?} in one partition"))
        })
    };
    strait.wait(&format!("{rounds} records in each partition of {remote}"), limit, look).expect("copied");
}
