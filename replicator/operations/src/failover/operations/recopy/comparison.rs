//! Reads both logs of each partition of a topic. `strait-failover` has the rule.

use strait_client::{ListOffsetsAt, Topic};
use strait_failover::surplus::{ActiveRecords, Surplus, SurplusSearch};
use strait_replicator_core::matching::Timestamps;
use strait_replicator_flow::configuration::Isolation;
use strait_replicator_flow::partition_reader::PartitionReader;

use super::super::outcome::NotDone;
use super::super::producer::partitions_of;
use super::super::progress::{Leg, read_from};
use super::super::topic_configs::topics_with_config;

/// The records that only the copy of a topic has.
pub(super) struct Comparison {
    pub(super) topic: String,
    /// 0 if the active side has no such topic.
    pub(super) active_partitions: i32,
    pub(super) remote: Topic,
    pub(super) is_compacted: bool,
    pub(super) partitions: Vec<Partition>,
}

pub(super) struct Partition {
    /// Reads the records as they are.
    pub(super) standby: PartitionReader,
    /// Where the logs ended before they were read.
    pub(super) standby_end: i64,
    pub(super) active_end: i64,
    pub(super) active_start: i64,
    pub(super) surplus: Surplus,
}

impl Comparison {
    pub(super) async fn of(leg: &Leg, topic: &str) -> Result<Self, NotDone> {
        let (flow, name) = (&leg.flow, leg.remote_topic(topic));
        let active_partitions = partitions_of(&leg.source, &flow.source, topic).await?.unwrap_or(0);
        let listed = leg.target.refresh(Some(std::slice::from_ref(&name))).await;
        let remote =
            listed.map_err(|error| NotDone::at_cluster(&flow.target, &error))?.topics.get(&name).cloned();
        let remote =
            remote.ok_or_else(|| NotDone::not_yet(format!("{} does not list {name}", flow.target)))?;

        let is_compacted = has_config(leg, topic, ("cleanup.policy", "compact")).await?;
        let timestamps = match has_config(leg, topic, ("message.timestamp.type", "LogAppendTime")).await? {
            true => Timestamps::Replaced,
            false => Timestamps::Kept,
        };
        let (rules, mut partitions) = (flow.record_rules(topic), Vec::new());
        for &partition in remote.partitions.keys() {
            let active = (partition < active_partitions).then(|| {
                let all = PartitionReader::new(leg.source.clone(), topic.to_owned(), partition)
                    .without_schema_ids(&rules);
                if flow.isolation == Isolation::ReadCommitted { all.committed() } else { all }
            });
            let standby = PartitionReader::new(leg.target.clone(), name.clone(), partition).committed();
            let copies = standby.clone().without_schema_ids(&rules);
            partitions.push(
                compare(active, (standby, copies), SurplusSearch::new(timestamps, is_compacted)).await?,
            );
        }
        Ok(Self { topic: topic.to_owned(), active_partitions, remote, is_compacted, partitions })
    }

    /// Fails if the standby has records that were not compared.
    pub(super) async fn check_standby_is_unchanged(&self, leg: &Leg) -> Result<(), NotDone> {
        for Partition { standby, standby_end, .. } in &self.partitions {
            let all = PartitionReader::new(leg.target.clone(), standby.topic.clone(), standby.partition);
            if has_records_from(&all, *standby_end).await? {
                return Err(NotDone::not_yet(format!(
                    "{}-{} has new records or an open transaction; stop the producer that writes to it, and try again",
                    standby.topic, standby.partition
                )));
            }
        }
        Ok(())
    }
}

/// Whether a config of the topic or of its copy contains a word.
async fn has_config(leg: &Leg, topic: &str, config: (&str, &str)) -> Result<bool, NotDone> {
    let Leg { flow, source, target, .. } = leg;
    let at_source = topics_with_config((source, &flow.source), [topic.to_owned()].into(), config).await?;
    let at_target =
        topics_with_config((target, &flow.target), [leg.remote_topic(topic)].into(), config).await?;
    Ok(!at_source.is_empty() || !at_target.is_empty())
}

pub(super) async fn has_records_from(reader: &PartitionReader, offset: i64) -> Result<bool, NotDone> {
    let mut has_records = false;
    read_from(reader, offset, |_| {
        has_records = true;
        false
    })
    .await?;
    Ok(has_records)
}

/// `copies` reads the standby's records in the form in which `active` reads their originals.
async fn compare(
    active: Option<PartitionReader>,
    (standby, copies): (PartitionReader, PartitionReader),
    mut search: SurplusSearch,
) -> Result<Partition, NotDone> {
    // The standby's end comes first, so that a running flow adds no copy of a record that has not been read.
    let standby_end = standby.offset(ListOffsetsAt::Latest).await.map_err(NotDone::not_yet)?;
    let (mut active_start, mut active_end) = (0, 0);
    if let Some(active) = &active {
        active_end = active.uncommitted_end().await.map_err(NotDone::not_yet)?;
    }
    loop {
        if let Some(active) = &active {
            read_from(active, 0, |record| {
                search.add_active(&record);
                true
            })
            .await?;
            active_start = active.offset(ListOffsetsAt::Earliest).await.map_err(NotDone::not_yet)?;
        }
        read_from(&copies, 0, |record| {
            let is_compared = record.offset < standby_end;
            if is_compared {
                search.add_standby(&record);
            }
            is_compared
        })
        .await?;
        if !search.end_pass() {
            break;
        }
    }
    let mut surplus = search.finish(active_start);
    // The records of an open transaction have not been read.
    if let Some(active) = &active
        && active.offset(ListOffsetsAt::Latest).await.map_err(NotDone::not_yet)? != active_end
    {
        surplus.active = ActiveRecords::Own;
    }
    Ok(Partition { standby, standby_end, active_end, active_start, surplus })
}
