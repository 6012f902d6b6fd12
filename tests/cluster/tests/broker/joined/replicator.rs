//! The replicator between two clusters of two Kafka brokers and Strait. `STRAIT_JOINED_MOVES` (0) is how often all leaders of
//! both move, 10 s apart.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use strait_cluster_tests::random::Random;
use strait_cluster_tests::settings;
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::world::World;

use crate::joined::load::{java_numbers, numbers, transactional_copy};
use crate::joined::{STRAIT, partitions, three_brokers};

const PARTITIONS: i32 = 6;
const INTERVAL: Duration = Duration::from_secs(10);
const TOPICS: [&str; 2] = ["plain", "transactions"];

#[test]
#[ignore = "takes five minutes; `tests/run long` runs it"]
fn each_record_is_copied_once_while_leaders_move() -> Result<()> {
    let moves = settings::number("STRAIT_JOINED_MOVES", 30);
    let world = World::enter();
    let (east, west, mut random) = (three_brokers()?, three_brokers()?, Random::announced("joined"));
    TOPICS.iter().try_for_each(|topic| partitions::create(&east, topic, PARTITIONS, &[1, 2, STRAIT]))?;
    let mut producer = java_numbers::start(&east.addresses(), TOPICS[0], PARTITIONS, numbers::rate());
    let mut copy = transactional_copy::start(&east.addresses(), TOPICS.into(), PARTITIONS, random.bits());
    let plan =
        Plan::one_flow(&east.broker(STRAIT).address(), &west.broker(STRAIT).address(), &TOPICS.join("|"));
    let _replicator = Strait::start(world.folder(), &plan.with("replication_factor = 3"))?;
    partitions::in_sync(&west, &["east.plain", "east.transactions"])?;
    let mut leaders = [1, STRAIT];
    for _ in 0..moves {
        let began = Instant::now();
        for (cluster, leader) in [&east, &west].into_iter().zip(&mut leaders) {
            *leader = (*leader + i32::try_from(random.between(0, 2))?) % 3 + 1;
            partitions::lead(cluster, &[], *leader)?;
        }
        thread::sleep(INTERVAL.saturating_sub(began.elapsed()));
    }
    let history = producer.stop()?;
    copy.reach(history.records())?;
    println!("{moves} moves, {} records in each topic, transactions {:?}", history.records(), copy.stop()?);
    TOPICS.iter().try_for_each(|topic| history.check(&west.addresses(), &format!("east.{topic}")))
}
