//! Gives the compacted keys whose last values are set aside the values of the active side, by appending those at the standby.
//!
//! These records have a producer id of their own, which the state topic lists as that of a flow from the active side. So everybody takes
//! them for copies, and the sequences of the reverse flow stay as they are.

use std::sync::Arc;
use std::time::Duration;

use strait_failover::Place;
use strait_failover::aside::{Aside, AsideKeys};
use strait_failover::operation::Direction;
use strait_failover::report::Findings;
use strait_replicator_core::copy::{Identity, Route, UnansweredRequests};
use strait_replicator_core::rewrite::{RecordRules, SchemaParts};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_wire::batch::{Record, Stamp};

use super::super::outcome::NotDone;
use super::super::progress::{Leg, lacks_partition, read_from};
use super::super::steps::Steps;
use super::super::topic_configs::compacted_topics;
use super::schema_ids::SchemaIds;
use crate::failover::repair_records;

pub(super) async fn restore(
    steps: &Steps,
    leg: &Leg,
    aside: &Aside,
    findings: &mut Findings,
) -> Result<(), NotDone> {
    let (mut places, active) = (aside.last_offsets(), leg.target.metadata().await);
    let compacted = compacted_topics(leg, places.keys().map(|(topic, _)| topic.clone()).collect()).await?;
    places.retain(|(topic, partition), _| {
        compacted.contains(topic) && !lacks_partition(&active, &leg.remote_topic(topic), *partition)
    });
    if places.is_empty() {
        return Ok(());
    }
    let (back, opened) = (&steps.leg(Direction::Back).await?, steps.switch_point()?);
    let reverse = steps.context.applied_flow(&back.flow.id());
    let may_be_copying = reverse.as_ref().filter(|_| !steps.context.control.wanted(&back.flow.id()).is_held);
    if let Some(reverse) = reverse.as_ref().filter(|_| may_be_copying.is_none()) {
        steps.halt(reverse).await?;
    }
    let (copied_back, mut identity) = (back.stored_as(|position| position.source_offset).await?, None);
    for (place, range) in aside.ranges().filter(|(place, _)| places.contains_key(place)) {
        let remote = (leg.remote_topic(&place.0), place.1);
        let opened_at = opened.end_of(&remote.0, remote.1);
        let is_copied_back = back.selection().moves(&remote.0) && back.remote_topic(&remote.0) == place.0;
        let copy_from = opened_at
            .filter(|_| is_copied_back)
            .map(|end| copied_back.get(&remote).map_or(end, |at| end.max(*at)));
        let restored = async {
            let records = active_values(steps, leg, (&place, range.offsets().start), copy_from).await?;
            let standby = leg.source_reader(&place);
            if records.is_empty() {
                return Ok(());
            }
            let end = standby.uncommitted_end().await.map_err(NotDone::not_yet)?;
            if leg.flow.keeps_offsets(&place.0) && Some(end + records.len() as i64) > opened_at {
                return Err(NotDone::lasting("it has no unused offsets left below those of newer records"));
            }
            if let Some(reverse) = may_be_copying.filter(|_| is_copied_back) {
                // It could copy a newer value just before the one that is written here.
                steps.halt(reverse).await?;
                return Err(NotDone::not_yet(format!("{} is stopping", reverse.id())));
            }
            let identity = match identity {
                Some(identity) => identity,
                None => *identity.insert(publish_identity(leg, back).await?),
            };
            write(&standby, identity, records).await
        };
        match Box::pin(restored).await {
            Err(error) if error.is_lasting => findings.note_gap(format!(
                "keys of {}-{} at {} keep unsent values that {} lacks, because {error}; produce these keys again",
                place.0, place.1, leg.flow.source, leg.flow.target
            )),
            restored => restored?,
        }
    }
    Ok(())
}

/// The records that a partition needs. The reverse flow is going to bring those of the active side from `copy_from` on.
async fn active_values(
    steps: &Steps,
    leg: &Leg,
    (place, first_offset): (&Place, i64),
    copy_from: Option<i64>,
) -> Result<Vec<Record>, NotDone> {
    let (mut keys, copies) = (AsideKeys::default(), Arc::new(leg.producers_at_source().await?));
    let rules = RecordRules { schema_parts: SchemaParts::default(), ..leg.flow.record_rules(&place.0) };
    let unsent = leg.source_reader(place).with_record_rules(rules).committed().without(copies.clone());
    read_all(&unsent, first_offset, |record| keys.add_aside(&record).map_err(NotDone::lasting)).await?;
    read_from(&leg.source_reader(place).committed().only(copies), first_offset, |record| {
        keys.add_copy(&record);
        !keys.is_empty()
    })
    .await?;
    if keys.is_empty() {
        return Ok(Vec::new());
    }
    let ids = SchemaIds::read(steps, leg, &place.0, Direction::Back).await?;
    let active = PartitionReader::new(leg.target.clone(), leg.remote_topic(&place.0), place.1).committed();
    read_all(&active, 0, |mut record| {
        let is_to_be_copied = copy_from.is_some_and(|from| record.offset >= from);
        match ids.translate(&mut record) {
            Err(error) if keys.has_key_of(&record) && !is_to_be_copied => Err(error),
            _ => keys.add_active(&record, is_to_be_copied).map_err(NotDone::lasting),
        }
    })
    .await?;
    Ok(keys.into_records())
}

/// Reads a partition from an offset to its end, unless `take` fails.
async fn read_all(
    reader: &PartitionReader,
    from: i64,
    mut take: impl FnMut(Record) -> Result<(), NotDone>,
) -> Result<(), NotDone> {
    let mut taken = Ok(());
    read_from(reader, from, |record| {
        taken = take(record);
        taken.is_ok()
    })
    .await?;
    taken
}

/// Each attempt takes a new producer id, so that its sequences begin at 0.
async fn publish_identity(leg: &Leg, back: &Leg) -> Result<Identity, NotDone> {
    let new = leg.source.init_producer_id().await.map_err(|error| leg.source_failed(&error))?;
    let route = Route {
        flow: format!("{}.keys-{}", back.flow.id(), new.producer_id),
        source_cluster_id: back.source_id().await?,
        target_cluster_id: leg.source_id().await?,
        affixes: None,
    };
    let identity =
        Identity { producer_id: new.producer_id, producer_epoch: new.producer_epoch }.set_apart(&route.flow);
    back.write_state(vec![route.producer_record(&route.source_cluster_id, identity)], &[]).await?;
    Ok(identity)
}

async fn write(
    standby: &PartitionReader,
    identity: Identity,
    mut records: Vec<Record>,
) -> Result<(), NotDone> {
    let leader = standby.leader().await.map_err(NotDone::not_yet)?;
    let leader = leader.ok_or_else(|| NotDone::not_yet(format!("{} has no leader", standby.topic)))?;
    // The topic may refuse old records, or expire them at once.
    records.iter_mut().for_each(|record| record.timestamp = unix_ms());
    let Identity { producer_id, producer_epoch } = identity;
    let stamp = Stamp { producer_id, producer_epoch, base_sequence: 0, transactional: false };
    let Err(error) = repair_records::write(standby, &leader, stamp, &records).await else { return Ok(()) };
    if error.is_in_doubt {
        // It must not arrive behind the newer values that the reverse flow is going to copy.
        tokio::time::sleep(Duration::from_millis(UnansweredRequests::LONGEST_DELAY_MS)).await;
    }
    Err(NotDone {
        is_lasting: error.is_final,
        ..NotDone::not_yet(format!("it does not accept their values: {error}"))
    })
}
