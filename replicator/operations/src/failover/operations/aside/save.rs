//! Saves the records that are set aside in topics of their own at the active side. Headers say where each one came from.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use strait_client::NewTopic;
use strait_failover::Place;
use strait_failover::aside::{Aside, SAVED, acls_for_saved};
use strait_failover::operation::Side;
use strait_failover::permissions::FirstAcls;
use strait_failover::report::Findings;
use strait_replicator_core::acl_plan::Permission;
use strait_replicator_core::rewrite::{RecordRules, SchemaParts};
use strait_replicator_flow::create_topic::{Wishes, create_missing_topic};
use strait_replicator_flow::flow::acl_as_request;
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_wire::batch::{Header, Record};
use strait_wire::error_code::ErrorClass;

use super::super::created_acls::create_acls;
use super::super::grants::read_acls;
use super::super::lock_out::{await_everywhere, keep_access};
use super::super::outcome::NotDone;
use super::super::progress::{Leg, read_from};
use super::super::steps::Steps;
use super::producer::produce;
use super::store;
use crate::failover::cluster_acls::likely_own_principal;

/// The records keep their timestamps, and may be unsent just because they are too large. The broker's defaults could delete or refuse them.
const CONFIGS: Wishes<'_> =
    &[("cleanup.policy", "delete"), ("retention.ms", "-1"), ("max.message.bytes", "8388608")];
/// These follow a record's own headers.
const HEADERS: [&str; 3] = ["strait.topic", "strait.partition", "strait.offset"];

/// The records that were saved for one partition of the standby.
pub(super) struct Saved {
    pub(super) reader: PartitionReader,
    /// The offset of the first.
    pub(super) from: i64,
    partition: i32,
}

impl Saved {
    /// A record as it was at the standby, with the offset that it has there. `None` if it belongs to another partition.
    pub(super) fn original(&self, mut record: Record) -> Option<Record> {
        let added = record.headers.split_off(record.headers.len().checked_sub(HEADERS.len())?);
        let number = |index: usize| {
            let header = added.get(index).filter(|header| header.key == HEADERS[index])?;
            str::from_utf8(header.value.as_ref()?).ok()?.parse::<i64>().ok()
        };
        (number(1)? == i64::from(self.partition)).then_some(Record { offset: number(2)?, ..record })
    }

    pub(super) async fn read(&self, mut take: impl FnMut(Record)) -> Result<(), NotDone> {
        read_from(&self.reader, self.from, |record| {
            self.original(record).into_iter().for_each(&mut take);
            true
        })
        .await
    }
}

/// Saves those of a partition's records at these `offsets` that are not saved yet.
pub(super) async fn save(
    steps: &Steps,
    leg: &Leg,
    (place, offsets): (&Place, Range<i64>),
    aside: &mut Aside,
    findings: &mut Findings,
) -> Result<(), NotDone> {
    // Saved records are never saved again.
    if !place.0.ends_with(SAVED) {
        let saved = Box::pin(save_missing(steps, leg, (place, offsets), aside, findings)).await;
        saved.map_err(|error| NotDone {
            reason: format!("failed to save the unsent records of {}-{}: {error}", place.0, place.1),
            ..error
        })?;
    }
    aside.get_mut(place).into_iter().for_each(|range| range.note_saved());
    store(&steps.context, &leg.flow, aside).await
}

async fn save_missing(
    steps: &Steps,
    leg: &Leg,
    (place @ (topic, partition), offsets): (&Place, Range<i64>),
    aside: &mut Aside,
    findings: &mut Findings,
) -> Result<(), NotDone> {
    let saved = open(steps, leg, place, aside, findings).await?;
    let mut next = offsets.start;
    saved.read(|record| next = next.max(record.offset + 1)).await?;
    // Saved records keep the schema ids of the standby.
    let rules = RecordRules { schema_parts: SchemaParts::default(), ..leg.flow.record_rules(topic) };
    let copies = Arc::new(leg.producers_at_source().await?);
    let reader = leg.source_reader(place).with_record_rules(rules).committed().without(copies);
    let destination = (saved.reader.topic, saved.reader.partition);
    let with_headers = |mut record: Record| {
        let values = [topic.clone(), partition.to_string(), record.offset.to_string()];
        let header = |(key, value): (&'static str, String)| Header {
            key: Bytes::from(key),
            value: Some(value.into()),
        };
        record.headers.extend(HEADERS.into_iter().zip(values).map(header));
        Ok(Some(record))
    };
    produce(steps, (&reader, next..offsets.end), (&leg.flow.target, &destination), with_headers)
        .await
        .map(drop)
}

/// Creates the topic for a partition's saved records if it is missing, and stores where those begin.
pub(super) async fn open(
    steps: &Steps,
    leg: &Leg,
    place @ (topic, partition): &Place,
    aside: &mut Aside,
    findings: &mut Findings,
) -> Result<Saved, NotDone> {
    let (remote, alias) = (leg.remote_topic(topic), &leg.flow.target);
    let name = format!("{remote}{SAVED}");
    let count = async || {
        let listed = leg.target.refresh(Some(std::slice::from_ref(&name))).await;
        let listed = listed.map_err(|error| NotDone::at_cluster(alias, &error))?;
        Ok::<_, NotDone>(
            listed
                .topics
                .get(&name)
                .and_then(|topic| i32::try_from(topic.partitions.len()).ok())
                .filter(|count| *count > 0),
        )
    };
    let partitions = match count().await? {
        Some(partitions) => partitions,
        None => {
            close(steps, leg, &remote, findings).await?;
            let partitions =
                leg.source.metadata().await.topics.get(topic).map_or(1, |topic| topic.partitions.len());
            create(leg, &name, i32::try_from(partitions).unwrap_or(1)).await?;
            count().await?.ok_or_else(|| NotDone::not_yet(format!("{alias} does not list {name} yet")))?
        }
    };
    let reader = PartitionReader::new(leg.target.clone(), name, partition % partitions).committed();
    let end = reader
        .uncommitted_end()
        .await
        .map_err(|error| NotDone { is_lasting: error.is_unauthorized(), ..NotDone::not_yet(&error) })?;
    // Somebody may have deleted the topic since.
    let from = aside.get(place).and_then(|range| range.saved_at).map_or(end, |from| from.min(end));
    aside.get_mut(place).into_iter().for_each(|range| range.saved_at = Some(from));
    store(&steps.context, &leg.flow, aside).await?;
    Ok(Saved { reader, from, partition: *partition })
}

async fn create(leg: &Leg, name: &str, partitions: i32) -> Result<(), NotDone> {
    let (alias, replication_factor) = (&leg.flow.target, leg.flow.replication_factor);
    let topic = NewTopic { name: name.to_owned(), partitions, replication_factor, configs: BTreeMap::new() };
    let created = create_missing_topic(&leg.target, &topic, &[CONFIGS, &CONFIGS[..2], &CONFIGS[..1]]).await;
    created.map_err(|error| NotDone::at_cluster(alias, &error))?.map_err(|error| NotDone {
        is_lasting: error.code.class() == ErrorClass::Fatal,
        ..NotDone::not_yet(format!("{alias} does not create {name}: {error}"))
    })
}

/// Keeps those who may not read the `remote` topic from reading its saved records.
async fn close(steps: &Steps, leg: &Leg, remote: &str, findings: &mut Findings) -> Result<(), NotDone> {
    let alias = &leg.flow.target;
    let Some(present) = read_acls(&leg.target, alias).await?.map(|acls| acls.of_topics) else {
        return Ok(());
    };
    let own = likely_own_principal(&steps.context.control.configuration(), alias).await;
    let wanted = acls_for_saved(&present, remote, own.as_deref());
    let Some(last) = wanted.last() else { return Ok(()) };
    if wanted.iter().all(|acl| acl.permission == Permission::Deny) {
        let side = if leg.flow.id() == steps.id { Side::Target } else { Side::Source };
        let first = FirstAcls::new(Vec::new(), &present, wanted.iter());
        if !keep_access(steps, side, &present, first, &BTreeSet::new(), findings).await?.is_empty() {
            return Err(NotDone::lasting(format!(
                "everybody could read them at {alias}, or Strait could not write them; set clusters.{alias}.principal"
            )));
        }
    }
    create_acls(&leg.target, alias, &Vec::from_iter(wanted.iter().map(acl_as_request))).await?;
    await_everywhere(&leg.target, alias, last, true).await;
    Ok(())
}
