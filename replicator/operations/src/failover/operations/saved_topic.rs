//! A topic at a flow's target in which Strait saves records that exist nowhere else. Headers say where each one came from.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use strait_client::NewTopic;
use strait_failover::Place;
use strait_failover::aside::acls_for_saved;
use strait_failover::operation::Side;
use strait_failover::permissions::FirstAcls;
use strait_failover::report::Findings;
use strait_replicator_core::acl_plan::Permission;
use strait_replicator_flow::create_topic::{Wishes, create_missing_topic};
use strait_replicator_flow::denials::{await_everywhere, create_acls};
use strait_replicator_flow::flow::acl_as_request;
use strait_wire::batch::{Header, Record};
use strait_wire::error_code::ErrorClass;

use super::grants::read_acls;
use super::outcome::NotDone;
use super::own_access::keep_access;
use super::producer::{await_topic, partitions_of};
use super::progress::Leg;
use super::steps::Steps;
use crate::failover::cluster_acls::likely_own_principal;

/// The records keep their timestamps, and may be unsent just because they are too large. The broker's defaults could delete or refuse them.
const CONFIGS: Wishes<'_> =
    &[("cleanup.policy", "delete"), ("retention.ms", "-1"), ("max.message.bytes", "8388608")];
/// These follow a record's own headers.
const HEADERS: [&str; 3] = ["strait.topic", "strait.partition", "strait.offset"];

/// A record of this partition as it is saved.
pub(super) fn with_origin(mut record: Record, (topic, partition): &Place) -> Record {
    let values = [topic.clone(), partition.to_string(), record.offset.to_string()];
    let header =
        |(key, value): (&'static str, String)| Header { key: Bytes::from(key), value: Some(value.into()) };
    record.headers.extend(HEADERS.into_iter().zip(values).map(header));
    record
}

/// A saved record as it was, with the offset that it had. `None` if it belongs to another partition.
pub(super) fn original(mut record: Record, partition: i32) -> Option<Record> {
    let added = record.headers.split_off(record.headers.len().checked_sub(HEADERS.len())?);
    let number = |index: usize| {
        let header = added.get(index).filter(|header| header.key == HEADERS[index])?;
        str::from_utf8(header.value.as_ref()?).ok()?.parse::<i64>().ok()
    };
    (number(1)? == i64::from(partition)).then_some(Record { offset: number(2)?, ..record })
}

/// Creates the topic `name` for the records of a `remote` topic if it is missing. Returns the number of partitions that it has.
pub(super) async fn ensure(
    steps: &Steps,
    leg: &Leg,
    (remote, name): (&str, &str),
    partitions: usize,
    findings: &mut Findings,
) -> Result<i32, NotDone> {
    let alias = &leg.flow.target;
    if let Some(partitions) = partitions_of(&leg.target, alias, name).await? {
        return Ok(partitions);
    }
    close(steps, leg, (remote, name), findings).await?;
    create(leg, name, i32::try_from(partitions).unwrap_or(1)).await?;
    await_topic(&leg.target, alias, name).await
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
async fn close(
    steps: &Steps,
    leg: &Leg,
    (remote, name): (&str, &str),
    findings: &mut Findings,
) -> Result<(), NotDone> {
    let alias = &leg.flow.target;
    let Some(present) = read_acls(&leg.target, alias).await?.map(|acls| acls.of_topics) else {
        return Ok(());
    };
    let own = likely_own_principal(&steps.context.control.configuration(), alias).await;
    let wanted = acls_for_saved(&present, (remote, name), own.as_deref());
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
