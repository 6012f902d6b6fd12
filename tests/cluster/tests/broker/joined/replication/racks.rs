//! Consumers of librdkafka with `client.rack`. Each broker is a rack of its own, named by its id.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use anyhow::{Result, ensure};
use rdkafka::consumer::{BaseConsumer, Consumer, ConsumerContext};
use rdkafka::{ClientContext, Offset, Statistics, TopicPartitionList};
use strait_cluster_tests::mixed::MixedCluster;
use strait_cluster_tests::topic::client;
use strait_cluster_tests::wait::{self, Attempt};
use strait_wire::batch::Stamp;

use super::topic::{PATIENCE, Topic, batch};
use super::{KAFKA, OTHER_KAFKA, OTHER_STRAIT, STRAIT};

const BATCHES: usize = 10;
const RECORDS: usize = 20;
const VALUE_BYTES: usize = 10_000;

/// Received bytes by broker.
#[derive(Default)]
struct Received(Mutex<BTreeMap<i32, u64>>);

impl ClientContext for Received {
    fn stats(&self, statistics: Statistics) {
        *self.0.lock().expect("the bytes") =
            statistics.brokers.values().map(|broker| (broker.nodeid, broker.rxbytes)).collect();
    }
}

impl ConsumerContext for Received {}

pub(super) fn consumers_read_the_replica_of_their_rack(cluster: &MixedCluster) -> Result<()> {
    for replicas in [[STRAIT, KAFKA, OTHER_STRAIT], [KAFKA, STRAIT, OTHER_STRAIT]] {
        let topic = Topic::create(cluster, "racks", &replicas, &["min.insync.replicas=3"])?;
        for _ in 0..BATCHES {
            topic.write(replicas[0], &batch(&"v".repeat(VALUE_BYTES), RECORDS, Stamp::NONE)?)?;
        }
        for rack in [KAFKA, OTHER_KAFKA, STRAIT, OTHER_STRAIT] {
            let (received, leader) = (read_all(cluster, &topic, rack)?, replicas[0]);
            let expected = if replicas.contains(&rack) { rack } else { leader };
            let share = received[&expected] as f64 / received.values().sum::<u64>() as f64;
            println!("leader {leader}, rack {rack}: {:.2} % from broker {expected}", 100.0 * share);
            ensure!(share >= 0.99, "{received:?}");
        }
    }
    Ok(())
}

fn read_all(cluster: &MixedCluster, topic: &Topic<'_>, rack: i32) -> Result<BTreeMap<i32, u64>> {
    let mut config = client(&cluster.addresses());
    config.set("client.rack", rack.to_string()).set("statistics.interval.ms", "200");
    config.set("group.id", "racks").set("enable.auto.commit", "false");
    let consumer: BaseConsumer<_> = config.create_with_context(Received::default())?;
    let mut partitions = TopicPartitionList::new();
    partitions.add_partition_offset(&topic.name, 0, Offset::Beginning)?;
    consumer.assign(&partitions)?;
    let mut read = 0;
    wait::until("all is read and counted", PATIENCE, || {
        read += std::iter::from_fn(|| consumer.poll(Duration::from_millis(20))).flatten().count();
        let received = consumer.context().0.lock().expect("the bytes").clone();
        let is_done =
            read == BATCHES * RECORDS && received.values().sum::<u64>() > (read * VALUE_BYTES) as u64;
        Ok(if is_done { Attempt::Done(received) } else { Attempt::NotYet(format!("{read} records")) })
    })
}
