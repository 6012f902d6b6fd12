//! Groups and transactions while the topics that keep them are deleted, recreated and given more partitions.

use std::time::Duration;

use anyhow::{Result, anyhow};
use rdkafka::admin::{AdminClient, AdminOptions, NewPartitions};
use rdkafka::client::DefaultClientContext;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};
use rdkafka::producer::BaseRecord;
use rdkafka::{Offset, TopicPartitionList};
use strait_cluster_tests::topic;
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;

use crate::client;
use crate::process::Broker;

const GROUPS: &str = "__consumer_offsets";
const TRANSACTIONS: &str = "__transaction_state";
const LIMIT: Duration = Duration::from_secs(30);

fn administer<T>(
    address: &str,
    act: impl AsyncFnOnce(&AdminClient<DefaultClientContext>, &AdminOptions) -> Result<T>,
) -> Result<T> {
    let client: AdminClient<DefaultClientContext> = topic::client(address).create()?;
    let runtime = tokio::runtime::Builder::new_current_thread().build()?;
    runtime.block_on(act(&client, &AdminOptions::new()))
}

fn delete(address: &str, topics: &[&str]) -> Result<()> {
    administer(address, async |client, options| {
        for deleted in client.delete_topics(topics, options).await? {
            deleted.map_err(|(name, code)| anyhow!("deleting {name}: {code}"))?;
        }
        Ok(())
    })
}

fn widen(address: &str, topic: &str, count: usize) -> Result<()> {
    administer(address, async |client, options| {
        for widened in client.create_partitions([&NewPartitions::new(topic, count)], options).await? {
            widened.map_err(|(name, code)| anyhow!("widening {name}: {code}"))?;
        }
        Ok(())
    })
}

fn write_in_transaction(address: &str, id: &str) -> Result<()> {
    let mut writer = Writer::transactional(address, id, &[])?;
    writer.begin()?;
    writer.send(BaseRecord::<(), str>::to("t").payload("x"))?;
    writer.commit()
}

/// Reads a record that is written now, and commits.
fn keeps_reading(consumer: &BaseConsumer, address: &str) -> Result<()> {
    write_in_transaction(address, "writer")?;
    wait::until("a record", LIMIT, || {
        let polled = consumer.poll(Duration::from_millis(100)).transpose()?;
        Ok(polled.map_or_else(|| Attempt::NotYet("nothing".to_owned()), |_| Attempt::Done(())))
    })?;
    wait::until("a commit", LIMIT, || {
        Ok(match consumer.commit_consumer_state(CommitMode::Sync) {
            Ok(()) => Attempt::Done(()),
            // The member is on its way back into the group.
            Err(error) => {
                consumer.poll(Duration::from_millis(100)).transpose()?;
                Attempt::NotYet(error.to_string())
            }
        })
    })
}

fn groups(consumer: &BaseConsumer) -> Result<Vec<String>> {
    let listed = consumer.fetch_group_list(None, LIMIT)?;
    let mut names: Vec<String> = listed.groups().iter().map(|group| group.name().to_owned()).collect();
    names.sort();
    Ok(names)
}

/// Asks and commits for a group without being a member.
fn of_group(address: &str, group: &str) -> Result<BaseConsumer> {
    Ok(topic::client(address).set("group.id", group).create()?)
}

fn commit(address: &str, group: &str, offset: i64) -> Result<()> {
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition_offset("t", 0, Offset::Offset(offset))?;
    Ok(of_group(address, group)?.commit(&offsets, CommitMode::Sync)?)
}

fn committed(address: &str, group: &str) -> Result<Option<Offset>> {
    let mut wanted = TopicPartitionList::new();
    wanted.add_partition("t", 0);
    let found = of_group(address, group)?.committed_offsets(wanted, LIMIT)?;
    Ok(found.find_partition("t", 0).map(|partition| partition.offset()))
}

#[test]
fn coordinators_follow_their_topics() {
    let world = World::enter();
    let properties = [
        "group.initial.rebalance.delay.ms=0",
        "offsets.topic.num.partitions=3",
        "transaction.state.log.num.partitions=3",
        "transaction.abort.timed.out.transaction.cleanup.interval.ms=200",
    ];
    let mut broker = Broker::start(&world.folder().join("a"), &properties).expect("a broker");
    let address = broker.address();
    client::create(&address, "t", 1, &[]).expect("a topic");
    let consumer: BaseConsumer = topic::client(&address)
        .set("group.id", "runs")
        .set("auto.offset.reset", "earliest")
        .set("enable.auto.commit", "false")
        .set("heartbeat.interval.ms", "300")
        .create()
        .expect("a consumer");
    consumer.subscribe(&["t"]).expect("subscribed");
    keeps_reading(&consumer, &address).expect("read");

    delete(&address, &[GROUPS, TRANSACTIONS]).expect("deleted");
    assert_eq!(groups(&consumer).expect("listed"), [""; 0]);
    keeps_reading(&consumer, &address).expect("the same consumer continues");
    assert_eq!(groups(&consumer).expect("listed"), ["runs"]);

    // Recreated by hand, with other numbers of partitions.
    for name in [GROUPS, TRANSACTIONS] {
        // The running consumer can have the broker create the topic first.
        let recreate = || {
            delete(&address, &[name])?;
            client::create(&address, name, 2, &["cleanup.policy=compact"]).map(Attempt::Done)
        };
        wait::until("the topic is recreated", LIMIT, recreate).expect("recreated");
    }
    keeps_reading(&consumer, &address).expect("the same consumer continues");
    for name in [GROUPS, TRANSACTIONS] {
        widen(&address, name, 7).expect("widened");
    }
    keeps_reading(&consumer, &address).expect("the same consumer continues");
    for number in 0..4 {
        write_in_transaction(&address, &format!("after-{number}")).expect("written");
    }
    assert_eq!(groups(&consumer).expect("listed"), ["runs"]);

    // From the next start on other partitions coordinate most groups, with all that was committed.
    let kept: Vec<(String, i64)> = (1..7).map(|offset| (format!("kept-{offset}"), offset)).collect();
    for (group, offset) in &kept {
        commit(&address, group, *offset).expect("committed");
    }
    broker.stop().expect("a good end");
    broker.restart().expect("started again");
    for (group, offset) in &kept {
        assert_eq!(committed(&address, group).expect("asked"), Some(Offset::Offset(*offset)), "{group}");
    }
    keeps_reading(&consumer, &address).expect("the same consumer continues");
    let log = broker.log();
    let errors: Vec<&str> = log.lines().filter(|line| line.contains("ERROR")).collect();
    assert_eq!(errors, [""; 0]);
}
