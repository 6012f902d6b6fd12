//! Topics through librdkafka: made, widened, reconfigured, emptied, deleted.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use rdkafka::admin::{
    AdminClient, AdminOptions, AlterConfig, NewPartitions, NewTopic, ResourceSpecifier, TopicReplication,
};
use rdkafka::client::DefaultClientContext;
use rdkafka::groups::GroupInfo;
use rdkafka::metadata::MetadataTopic;
use rdkafka::{Offset, TopicPartitionList};
use tokio::runtime::Runtime;

use crate::kafka::Kafka;
use crate::wait::Attempt;
use crate::{topic, wait};

const PATIENCE: Duration = Duration::from_secs(60);
const COORDINATOR_TOPICS: [&str; 2] = ["__consumer_offsets", "__transaction_state"];

struct Admin {
    client: AdminClient<DefaultClientContext>,
    runtime: Runtime,
    options: AdminOptions,
}

impl Admin {
    fn of(kafka: &Kafka) -> Result<Self> {
        Ok(Self {
            client: topic::client(&kafka.address()).create()?,
            runtime: tokio::runtime::Builder::new_current_thread().build()?,
            options: AdminOptions::new().operation_timeout(Some(Duration::from_secs(50))),
        })
    }
}

/// Makes a topic, with configs such as `cleanup.policy=compact`, and waits until it has leaders.
pub fn create(kafka: &Kafka, topic: &str, partitions: i32, configs: &[&str]) -> Result<()> {
    create_as(kafka, NewTopic::new(topic, partitions, TopicReplication::Fixed(1)), configs)
}

/// Makes a topic of one partition that only this broker has.
pub fn create_at(kafka: &Kafka, topic: &str, broker: i32) -> Result<()> {
    create_on(kafka, topic, &[broker], &[])
}

/// Makes a topic of one partition with replicas on these brokers.
pub fn create_on(kafka: &Kafka, topic: &str, brokers: &[i32], configs: &[&str]) -> Result<()> {
    create_as(kafka, NewTopic::new(topic, 1, TopicReplication::Variable(&[brokers])), configs)
}

fn create_as<'a>(kafka: &Kafka, mut wanted: NewTopic<'a>, configs: &[&'a str]) -> Result<()> {
    let (topic, partitions) = (wanted.name, wanted.num_partitions);
    for config in configs {
        let (key, value) = config.split_once('=').with_context(|| format!("{config} is not key=value"))?;
        wanted = wanted.set(key, value);
    }
    let admin = Admin::of(kafka)?;
    let outcomes = admin.runtime.block_on(admin.client.create_topics([&wanted], &admin.options))?;
    for outcome in outcomes {
        outcome.map_err(|(name, code)| anyhow!("creating {name}: {code}"))?;
    }
    topic::wait_for_partitions(kafka, topic, partitions)
}

/// Deletes a topic that a running flow will create again, perhaps before anybody can see that it was gone.
pub fn delete_without_waiting(kafka: &Kafka, topic: &str) -> Result<()> {
    let admin = Admin::of(kafka)?;
    for outcome in admin.runtime.block_on(admin.client.delete_topics(&[topic], &admin.options))? {
        outcome.map_err(|(name, code)| anyhow!("deleting {name}: {code}"))?;
    }
    Ok(())
}

/// Deletes a topic and waits until it is gone.
pub fn delete(kafka: &Kafka, topic: &str) -> Result<()> {
    delete_without_waiting(kafka, topic)?;
    wait::until(&format!("{topic} is gone"), PATIENCE, || {
        Ok(match topic::names(kafka)?.contains(topic) {
            false => Attempt::Done(()),
            true => Attempt::NotYet("it is there".to_owned()),
        })
    })
}

/// Deletes a group without members, with its offsets.
pub fn delete_group(kafka: &Kafka, group: &str) -> Result<()> {
    let admin = Admin::of(kafka)?;
    for outcome in admin.runtime.block_on(admin.client.delete_groups(&[group], &admin.options))? {
        outcome.map_err(|(name, code)| anyhow!("deleting {name}: {code}"))?;
    }
    Ok(())
}

/// Deletes all groups, and all topics other than those of Kafka's coordinators.
pub(crate) fn delete_everything(kafka: &Kafka) -> Result<()> {
    let admin = Admin::of(kafka)?;
    let listed = admin.client.inner().fetch_group_list(None, PATIENCE)?;
    let groups: Vec<&str> = listed.groups().iter().map(GroupInfo::name).collect();
    if !groups.is_empty() {
        for outcome in admin.runtime.block_on(admin.client.delete_groups(&groups, &admin.options))? {
            outcome.map_err(|(name, code)| anyhow!("deleting the group {name}: {code}"))?;
        }
    }
    wait::until("all topics are gone", PATIENCE, || {
        let metadata = admin.client.inner().fetch_metadata(None, PATIENCE)?;
        let names = metadata.topics().iter().map(MetadataTopic::name);
        let topics: Vec<&str> = names.filter(|name| !COORDINATOR_TOPICS.contains(name)).collect();
        if topics.is_empty() {
            return Ok(Attempt::Done(()));
        }
        admin.runtime.block_on(admin.client.delete_topics(&topics, &admin.options))?;
        Ok(Attempt::NotYet(topics.join(", ")))
    })
}

/// Gives a topic this many partitions in all.
pub fn widen(kafka: &Kafka, topic: &str, partitions: i32) -> Result<()> {
    let wanted = NewPartitions::new(topic, usize::try_from(partitions)?);
    let admin = Admin::of(kafka)?;
    let outcomes = admin.runtime.block_on(admin.client.create_partitions([&wanted], &admin.options))?;
    for outcome in outcomes {
        outcome.map_err(|(name, code)| anyhow!("widening {name}: {code}"))?;
    }
    topic::wait_for_partitions(kafka, topic, partitions)
}

/// Deletes a partition's records below an offset.
pub fn delete_records(kafka: &Kafka, topic: &str, partition: i32, before: i64) -> Result<()> {
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition_offset(topic, partition, Offset::Offset(before))?;
    let admin = Admin::of(kafka)?;
    let answer = admin.runtime.block_on(admin.client.delete_records(&offsets, &admin.options))?;
    for element in answer.elements() {
        element.error().with_context(|| format!("deleting records of {topic}-{partition}"))?;
    }
    Ok(())
}

/// Replaces all settings that a topic has of its own.
pub fn configure(kafka: &Kafka, topic: &str, configs: &[(&str, &str)]) -> Result<()> {
    let mut wanted = AlterConfig::new(ResourceSpecifier::Topic(topic));
    for (key, value) in configs {
        wanted = wanted.set(key, value);
    }
    let admin = Admin::of(kafka)?;
    for outcome in admin.runtime.block_on(admin.client.alter_configs([&wanted], &admin.options))? {
        outcome.map_err(|(resource, code)| anyhow!("configuring {resource:?}: {code}"))?;
    }
    Ok(())
}

/// The settings in force at a topic, its own and defaults.
pub fn configs(kafka: &Kafka, topic: &str) -> Result<BTreeMap<String, String>> {
    let admin = Admin::of(kafka)?;
    let asked = [ResourceSpecifier::Topic(topic)];
    let mut configs = BTreeMap::new();
    for outcome in admin.runtime.block_on(admin.client.describe_configs(&asked, &admin.options))? {
        let resource = outcome.map_err(|code| anyhow!("settings of {topic}: {code}"))?;
        configs.extend(resource.entries.into_iter().filter_map(|entry| Some((entry.name, entry.value?))));
    }
    Ok(configs)
}
