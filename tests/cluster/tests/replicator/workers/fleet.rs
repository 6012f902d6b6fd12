//! Twenty workers copy to three brokers of Apache Kafka with its default timeouts, while workers are added, killed and frozen, and the
//! leader of the state topic is killed and frozen. The test prints the longest time for which a partition stood still after each fault.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rdkafka::Message;
use rdkafka::consumer::{BaseConsumer, Consumer};
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::copied::Pair;
use strait_cluster_tests::digest::Timestamps;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::mixed::{Layout, MixedCluster};
use strait_cluster_tests::produce::{Load, Stream};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::world::World;
use strait_cluster_tests::{reader, topic};

use super::{REMOTE, TOPIC};

const PARTITIONS: i32 = 96;
const RECORDS_PER_SECOND: u64 = 200;
const LONGEST_STANDSTILL: Duration = Duration::from_secs(15);
const LIMIT: Duration = Duration::from_secs(240);
const STATE_TOPIC: &str = "__strait_state";
const PROPERTIES: [&str; 7] = [
    // Kafka's default. An election takes this long, and up to an eighth more.
    "broker.session.timeout.ms=9000",
    "default.replication.factor=3",
    "min.insync.replicas=2",
    "offsets.topic.replication.factor=3",
    "offsets.topic.num.partitions=3",
    "transaction.state.log.replication.factor=3",
    "transaction.state.log.num.partitions=3",
];
/// The target stamps each record with the time of its arrival, which is what the test measures by.
const ARRIVAL_TIMES: &str = "message.timestamp.type=LogAppendTime";

/// A fault, from its beginning until all is well again, in milliseconds since 1970.
struct Phase {
    name: &'static str,
    times_ms: std::ops::Range<i64>,
    /// The partitions that a frozen broker led wait for the timeout of their requests.
    excused: BTreeSet<i32>,
}

struct Fleet {
    workers: BTreeMap<usize, Strait>,
    phases: Vec<Phase>,
    client: BaseConsumer,
    east: Kafka,
    west: MixedCluster,
    world: World,
}

#[test]
#[ignore = "runs 20 daemons and four nodes of Apache Kafka for minutes"]
fn twenty_workers_outlast_the_loss_of_workers_and_of_the_state_topic_leader() -> Result<()> {
    let mut fleet = Fleet::start()?;
    let load = Load {
        address: fleet.east.address(),
        topic: TOPIC.to_owned(),
        partitions: PARTITIONS,
        codec: "lz4",
        batch_bytes: 65_536,
    };
    let stream = Stream::start(load, RECORDS_PER_SECOND)?;
    fleet.add(0..6)?;
    fleet.wait_until_well(6)?;

    fleet.phase("14 workers are added", 20, |fleet| fleet.add(6..20))?;
    fleet.phase("two workers are killed", 18, |fleet| {
        [3, 11].iter().try_for_each(|number| fleet.worker(*number)?.kill())
    })?;
    fleet.phase("they start again", 20, |fleet| {
        [3, 11].iter().try_for_each(|number| fleet.worker(*number)?.restart())
    })?;
    fleet.phase("two workers are frozen", 18, |fleet| {
        [5, 17].iter().try_for_each(|number| fleet.worker(*number)?.suspend())
    })?;
    fleet.phase("they wake up", 20, |fleet| {
        [5, 17].iter().try_for_each(|number| fleet.worker(*number)?.resume())
    })?;
    let killed = fleet.leaders(STATE_TOPIC)?[&0];
    fleet.phase("the state topic's leader is killed", 20, |fleet| fleet.west.broker(killed).kill())?;
    fleet.phase("it starts again", 20, |fleet| {
        fleet.west.broker(killed).restart()?;
        fleet.wait_until_in_sync()
    })?;
    let frozen = fleet.leaders(STATE_TOPIC)?[&0];
    let led = fleet
        .leaders(REMOTE)?
        .into_iter()
        .filter(|(_, leader)| *leader == frozen)
        .map(|(partition, _)| partition)
        .collect();
    fleet
        .phase("the state topic's leader is frozen", 20, |fleet| fleet.west.broker(frozen).signal("STOP"))?;
    fleet.phases.last_mut().context("a phase")?.excused = led;
    fleet.west.broker(frozen).signal("CONT")?;
    fleet.wait_until_in_sync()?;

    let sent = stream.finish()?;
    let pair = Pair { source: (&fleet.east, TOPIC), target: (fleet.west.broker(killed), REMOTE), flow: FLOW };
    pair.assert_copied(fleet.workers.get_mut(&0).context("a worker")?, Timestamps::Ignored, LIMIT)?;
    println!("{sent} records arrived once and in order");
    fleet.check_standstills(killed)
}

impl Fleet {
    fn start() -> Result<Self> {
        let (world, east) = (World::enter(), Kafka::start(OURS)?);
        let west = MixedCluster::start(Layout {
            controllers: 1,
            brokers: &[&[], &[], &[]],
            properties: &PROPERTIES,
            is_joinable: false,
        })?;
        topic::create(&east, TOPIC, PARTITIONS, &[])?;
        let (partitions, name) = (PARTITIONS.to_string(), "org.apache.kafka.tools.TopicCommand");
        let address = west.addresses();
        west.broker(1).tool(
            name,
            &[
                "--bootstrap-server",
                &address,
                "--create",
                "--topic",
                REMOTE,
                "--partitions",
                &partitions,
                "--config",
                ARRIVAL_TIMES,
            ],
        )?;
        let client = topic::client(&address).create()?;
        Ok(Self { workers: BTreeMap::new(), phases: Vec::new(), client, east, west, world })
    }

    fn add(&mut self, numbers: std::ops::Range<usize>) -> Result<()> {
        for number in numbers {
            let instance = format!("worker-{number}");
            let folder = self.world.folder().join(&instance);
            std::fs::create_dir_all(&folder)?;
            let plan = Plan::one_flow(&self.east.address(), &self.west.addresses(), TOPIC);
            let plan = plan.with("replication_factor = 3\nsync_topic_configs = false");
            let plan = Plan { instance, worker_group: "strait".to_owned(), has_no_folder: true, ..plan };
            self.workers.insert(number, Strait::start(&folder, &plan)?);
        }
        Ok(())
    }

    fn worker(&mut self, number: usize) -> Result<&mut Strait> {
        self.workers.get_mut(&number).context("no such worker")
    }

    fn phase(
        &mut self,
        name: &'static str,
        workers: usize,
        begin: impl FnOnce(&mut Self) -> Result<()>,
    ) -> Result<()> {
        let began_ms = now_ms()?;
        begin(self)?;
        self.wait_until_well(workers).context(name)?;
        self.phases.push(Phase { name, times_ms: began_ms..now_ms()?, excused: BTreeSet::new() });
        Ok(())
    }

    /// Waits until so many workers have shards, and then until every partition has got further records.
    fn wait_until_well(&mut self, workers: usize) -> Result<()> {
        self.worker(0)?.wait(&format!("{workers} workers with shards"), LIMIT, |strait| {
            let answer = strait.get("/v1/workers")?;
            let rows = answer["workers"].as_array().context("workers")?;
            let is_even =
                rows.len() == workers && rows.iter().all(|row| row["share_count"].as_u64() >= Some(2));
            Ok(if is_even { Attempt::Done(()) } else { Attempt::NotYet(answer.to_string()) })
        })?;
        let before = wait::until("the ends of the copy", LIMIT, || self.ends().map(Attempt::Done))?;
        wait::until("more records in every partition", LIMIT, || {
            let standing =
                self.ends()?.iter().zip(&before).filter(|(now, before)| **now < **before + 5).count();
            Ok(if standing == 0 {
                Attempt::Done(())
            } else {
                Attempt::NotYet(format!("{standing} partitions stand still"))
            })
        })
    }

    fn ends(&self) -> Result<Vec<i64>> {
        // librdkafka would otherwise ask a lost leader for minutes.
        self.client.fetch_metadata(Some(REMOTE), Duration::from_secs(2))?;
        let mut asked = rdkafka::TopicPartitionList::new();
        (0..PARTITIONS)
            .try_for_each(|partition| asked.add_partition_offset(REMOTE, partition, rdkafka::Offset::End))?;
        let answer = self.client.offsets_for_times(asked, Duration::from_secs(2))?;
        answer
            .elements()
            .iter()
            .map(|end| end.offset().to_raw().filter(|end| *end >= 0).context("no end"))
            .collect()
    }

    fn leaders(&self, topic: &str) -> Result<BTreeMap<i32, i32>> {
        let metadata = self.client.fetch_metadata(Some(topic), LIMIT)?;
        Ok(metadata
            .topics()
            .iter()
            .flat_map(|topic| topic.partitions())
            .map(|one| (one.id(), one.leader()))
            .collect())
    }

    fn wait_until_in_sync(&self) -> Result<()> {
        wait::until("three replicas in sync", LIMIT, || {
            let metadata = self.client.fetch_metadata(None, Duration::from_secs(2))?;
            let mut partitions = metadata.topics().iter().flat_map(|topic| topic.partitions());
            Ok(if partitions.all(|one| one.isr().len() == 3) {
                Attempt::Done(())
            } else {
                Attempt::NotYet("some are not".to_owned())
            })
        })
    }

    /// A standstill belongs to the phase in which it ended.
    fn check_standstills(&self, broker: i32) -> Result<()> {
        let (mut last_ms, mut longest_ms) = (BTreeMap::new(), vec![0; self.phases.len()]);
        reader::every(self.west.broker(broker), REMOTE, |record| {
            let (partition, at_ms) =
                (record.partition(), record.timestamp().to_millis().expect("the time of arrival"));
            let before_ms = last_ms.insert(partition, at_ms).unwrap_or(at_ms);
            for (phase, longest_ms) in self.phases.iter().zip(&mut longest_ms) {
                if phase.times_ms.contains(&at_ms) && !phase.excused.contains(&partition) {
                    *longest_ms = (at_ms - before_ms).max(*longest_ms);
                }
            }
        })?;
        let longest =
            Vec::from_iter(longest_ms.into_iter().map(|ms| Duration::from_millis(ms.unsigned_abs())));
        self.phases.iter().zip(&longest).for_each(|(phase, longest)| {
            println!("{}: a partition stood still for at most {longest:.1?}", phase.name)
        });
        ensure!(
            longest.iter().all(|one| !one.is_zero() && *one <= wait::enforced(LONGEST_STANDSTILL)),
            "{longest:?}"
        );
        Ok(())
    }
}

fn now_ms() -> Result<i64> {
    Ok(std::time::UNIX_EPOCH.elapsed()?.as_millis().try_into()?)
}
