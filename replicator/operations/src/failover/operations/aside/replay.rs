//! Produces saved records again at the active side, from where they are copied like any others.

use strait_failover::Place;
use strait_failover::aside::{Aside, Replay, SAVED};
use strait_failover::operation::{Direction, Unsent};
use strait_failover::report::Findings;

use strait_replicator_core::matching::Timestamps;
use strait_replicator_flow::partition_reader::PartitionReader;

use super::super::outcome::{NotDone, counted};
use super::super::producer::produce;
use super::super::progress::{Leg, lacks_partition, listed, read_from};
use super::super::steps::Steps;
use super::super::topic_configs::compacted_topics;
use super::super::topic_configs::topics_with_config;
use super::schema_ids::SchemaIds;
use super::{read, save, store};
use crate::control::SWITCH_POINT;

/// The topics whose records one call replays.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::failover::operations) enum Topics {
    Plain,
    /// Only while the active side is closed is it known which keys have newer values there.
    Compacted,
}

/// Replays what is set aside at the side to which clients move, if the operator has asked for that. Returns what was done, if anything.
pub(in crate::failover::operations) async fn replay(
    steps: &Steps,
    topics: Topics,
    findings: &mut Findings,
) -> Result<Option<String>, NotDone> {
    if steps.asked.options.unsent != Unsent::Replay {
        return Ok(None);
    }
    let leg = &steps.leg(steps.asked.kind.leaves().other().outgoing()).await?;
    let mut aside = read(&steps.context, &leg.flow).await?;
    let mut places = Vec::from_iter(aside.last_offsets().into_keys());
    places.retain(|(topic, _)| leg.selection().moves(topic) && !topic.ends_with(SAVED));
    let compacted = compacted_topics(leg, places.iter().map(|(topic, _)| topic.clone()).collect()).await?;
    places.retain(|(topic, _)| compacted.contains(topic) == (topics == Topics::Compacted));
    if places.is_empty() {
        return Ok(None);
    }
    let alias = &leg.flow.target;
    let active = leg.target.refresh(None).await.map_err(|error| NotDone::at_cluster(alias, &error))?;
    let mut records = 0;
    for place @ (topic, partition) in &places {
        let name = leg.remote_topic(topic);
        if lacks_partition(&active, &name, *partition) {
            findings.note(format!("the unsent records of {topic}-{partition} are not replayed, because {alias} has no {name}-{partition}"));
            continue;
        }
        let replayed =
            Box::pin(replay_partition(steps, leg, (place, name), topics, &mut aside, findings)).await;
        records += replayed.map_err(|error| NotDone {
            reason: format!("failed to replay the unsent records of {topic}-{partition}: {error}"),
            ..error
        })?;
    }
    if topics == Topics::Compacted {
        findings.note(format!(
            "an unsent record of a compacted topic is replayed only if its key has no newer value at {alias}; that concerns {}",
            listed(&Vec::from_iter(compacted))
        ));
    }
    Ok(Some(format!(
        "produced {records} unsent records of {} again at {alias}",
        counted(places.len(), "partition")
    )))
}

async fn replay_partition(
    steps: &Steps,
    leg: &Leg,
    (place, name): (&Place, String),
    topics: Topics,
    aside: &mut Aside,
    findings: &mut Findings,
) -> Result<u64, NotDone> {
    let Some(offsets) = aside.get(place).map(|range| range.offsets()) else { return Ok(0) };
    // Somebody may have deleted the saved records.
    save::save(steps, leg, (place, offsets), aside, findings).await?;
    let saved = save::open(steps, leg, place, aside, findings).await?;
    let active = PartitionReader::new(leg.target.clone(), name.clone(), place.1).committed();
    let end = active.uncommitted_end().await.map_err(NotDone::not_yet)?;
    let replayed_at = aside.get_mut(place).map_or(end, |range| *range.replayed_at.get_or_insert(end));
    store(&steps.context, &leg.flow, aside).await?;
    let at_active = (&leg.target, leg.flow.target.as_str());
    let appends =
        topics_with_config(at_active, [name.clone()].into(), ("message.timestamp.type", "LogAppendTime"))
            .await?;
    let timestamps = if appends.is_empty() { Timestamps::Kept } else { Timestamps::Replaced };
    let ids = SchemaIds::read(steps, leg, &place.0, Direction::Forward).await?;
    let (mut replay, mut translated) = (Replay::new(timestamps, topics == Topics::Compacted), Ok(()));
    saved
        .read(|mut record| {
            translated = std::mem::replace(&mut translated, Ok(())).and(ids.translate(&mut record));
            replay.add_saved(&record);
        })
        .await?;
    translated?;
    let newer_from = match topics {
        Topics::Plain => replayed_at,
        Topics::Compacted => {
            let opened = steps.context.control.remembered_document(&leg.flow.id(), SWITCH_POINT)?;
            opened.and_then(|opened| opened.end_of(&name, place.1)).unwrap_or(0).min(replayed_at)
        }
    };
    read_from(&active, newer_from, |record| {
        replay.add_active(&record);
        true
    })
    .await?;
    let missing = |record| {
        let Some(mut record) = saved.original(record) else { return Ok(None) };
        ids.translate(&mut record)?;
        Ok(replay.take(&record).then_some(record))
    };
    produce(steps, (&saved.reader, saved.from..i64::MAX), (&leg.flow.target, &(name, place.1)), missing).await
}
