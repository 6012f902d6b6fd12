//! Saves the records that are set aside in topics of their own at the active side.

use std::ops::Range;
use std::sync::Arc;

use strait_failover::Place;
use strait_failover::aside::{Aside, SAVED};
use strait_failover::report::Findings;
use strait_replicator_core::rewrite::{RecordRules, SchemaParts};
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_wire::batch::Record;

use super::super::outcome::NotDone;
use super::super::producer::produce;
use super::super::progress::{Leg, read_from};
use super::super::saved_topic::{self, with_origin};
use super::super::steps::Steps;
use super::store;

/// The records that were saved for one partition of the standby.
pub(super) struct Saved {
    pub(super) reader: PartitionReader,
    /// The offset of the first.
    pub(super) from: i64,
    partition: i32,
}

impl Saved {
    /// A record as it was at the standby, with the offset that it has there. `None` if it belongs to another partition.
    pub(super) fn original(&self, record: Record) -> Option<Record> {
        saved_topic::original(record, self.partition)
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
    (place @ (topic, _), offsets): (&Place, Range<i64>),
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
    let with_headers = |record| Ok(Some(with_origin(record, place)));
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
    let remote = leg.remote_topic(topic);
    let name = format!("{remote}{SAVED}");
    let partitions = leg.source.metadata().await.topics.get(topic).map_or(1, |topic| topic.partitions.len());
    let partitions = saved_topic::ensure(steps, leg, (&remote, &name), partitions, findings).await?;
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
