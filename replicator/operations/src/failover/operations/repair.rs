//! Repairs a source that returns shorter than its copy, or empty.
//!
//! The damage is found before anything is copied back, and is stored until the flow runs again. The reverse flow refills the
//! source from the target. The flow then continues at the first offset that the source had lost.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::{StreamExt, TryStreamExt, stream};
use serde::{Deserialize, Serialize};
use strait_client::{IsolationLevel, ListOffsetsAt};
use strait_failover::operation::Direction;
use strait_replicator_core::state_record::{Key, StoredPosition, Value};
use strait_replicator_flow::flow::Direction::{ToSource, ToTarget};
use strait_replicator_flow::partition_reader::PartitionReader;

use super::offset_map::OffsetMap;
use super::outcome::NotDone;
use super::progress::{Leg, Offsets, Place, READ_AT_ONCE, read_from};
use super::steps::Steps;
use crate::failover::records::{are_same, first_at};

const REPAIR: &str = "pair-repair";
/// How many offsets before the position are tried to find a record that was copied. The others are markers or aborted records.
const PROBED_OFFSETS: i64 = 4;

/// What a source has lost.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Repair {
    pub(super) source_cluster_id: String,
    /// It has none of the topics that were copied.
    pub(super) is_rebuilt: bool,
    /// By topic and partition of the source.
    damages: BTreeMap<String, BTreeMap<i32, Damage>>,
    /// The reverse flow has the positions at which it refills the source.
    pub(super) is_refill_begun: bool,
}

/// What one partition has lost.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Damage {
    /// The first source offset that no longer holds the record which was copied from it.
    pub(super) lost_from: i64,
    /// The target offset of that record.
    pub(super) refill_from: i64,
}

impl Repair {
    pub(super) fn damage(&self, (topic, partition): &Place) -> Option<Damage> {
        self.damages.get(topic)?.get(partition).copied()
    }

    pub(super) fn places(&self) -> impl Iterator<Item = (Place, Damage)> {
        let topics = self.damages.iter();
        topics.flat_map(|(topic, damages)| {
            damages.iter().map(move |(partition, damage)| ((topic.clone(), *partition), *damage))
        })
    }
}

impl Steps {
    /// The repair that has begun and not ended.
    pub(super) fn pending_repair(&self) -> Option<Repair> {
        self.context.control.document(&self.id, REPAIR)
    }

    pub(super) async fn note_refill_begun(&self, repair: Repair) -> Result<(), NotDone> {
        self.store(REPAIR, &Repair { is_refill_begun: true, ..repair }).await
    }

    /// Compares the source with what was copied from it, and stores what it has lost.
    pub(super) async fn find_damage(&self, leg: &Leg) -> Result<Option<Repair>, NotDone> {
        let source_cluster_id = leg.source.cluster_id().unwrap_or_default();
        if let Some(repair) =
            self.pending_repair().filter(|repair| repair.source_cluster_id == source_cluster_id)
        {
            return Ok(Some(repair));
        }
        let ends = leg.ends(&leg.topics().await?, IsolationLevel::ReadUncommitted).await?;
        let (metadata, copied) = (leg.source.metadata().await, self.copied_by(&leg.flow).await?);
        let mut positions = leg.newest_stored().await?;
        positions.retain(|(topic, _), _| copied.contains_key(topic));
        let is_intact = |(topic, _): &Place, position: &StoredPosition| {
            metadata.topics.get(topic).is_some_and(|topic| topic.id == position.source_topic_id)
        };
        let is_rebuilt =
            leg.stored().await?.is_empty() || !positions.iter().any(|(place, at)| is_intact(place, at));
        // On a cluster that has kept other topics, a missing one was deleted on purpose.
        positions.retain(|place, position| is_rebuilt || is_intact(place, position));
        let accounts = self.accounts(Direction::Forward, &Offsets::new(), Some(&ends)).await?.into_iter();
        let search = Search {
            leg,
            ledger: accounts.map(|one| ((one.topic, one.partition), one.not_copied)).collect(),
            forward: self.offset_map(Direction::Forward).await?,
            back: self.offset_map(Direction::Back).await?,
            copies_at_source: Arc::new(leg.producers_at_source().await?),
            may_have_crashed: self.switch_point().is_unplanned,
        };
        let (search, ends) = (&search, &ends);
        let found = stream::iter(positions).map(|(place, position)| async move {
            let damage = match ends.get(&place).filter(|_| !is_rebuilt) {
                Some(end) => search.damage(&place, &position, *end).await?,
                None => Some(Damage { lost_from: 0, refill_from: search.target_start(&place).await? }),
            };
            Ok::<_, NotDone>(damage.map(|damage| (place, damage)))
        });
        let found: Vec<_> = found.buffered(READ_AT_ONCE).try_collect().await?;
        let mut repair = Repair { source_cluster_id, is_rebuilt, ..Repair::default() };
        for ((topic, partition), damage) in found.into_iter().flatten() {
            repair.damages.entry(topic).or_default().insert(partition, damage);
        }
        if repair.damages.is_empty() {
            return Ok(None);
        }
        self.store(REPAIR, &repair).await?;
        Ok(Some(repair))
    }

    /// Moves the flow's positions to where the source has lost records. Nobody may write for the flow meanwhile.
    pub(super) async fn finish_repair(&self) -> Result<(), NotDone> {
        let Some(mut repair) = self.pending_repair() else { return Ok(()) };
        let leg = self.leg(Direction::Forward).await?;
        let metadata = leg.source.refresh(None).await.map_err(|error| leg.source_failed(&error))?;
        let (source_cluster_id, generation) = (leg.source_id().await?, leg.next_generation().await?);
        let is_moved = |topic: &str| leg.selection().selects(topic).is_selected();
        let (earlier, mut written, mut removed) = (leg.stored().await?, Vec::new(), Vec::new());
        for (place, damage) in repair.places().filter(|((topic, _), _)| is_moved(topic)) {
            let Some(topic) = metadata.topics.get(&place.0) else { continue };
            let position = StoredPosition {
                generation,
                source_topic_id: topic.id,
                leader_epoch: -1,
                source_offset: damage.lost_from,
                target_offset: leg.target_reader(&place).uncommitted_end().await.map_err(NotDone::not_yet)?,
                ..StoredPosition::default()
            }
            .replacing(earlier.get(&place));
            let (flow, source_cluster_id, (topic, partition)) =
                (self.id.clone(), source_cluster_id.clone(), place);
            written.push((
                Key::Position { flow, source_cluster_id, topic, partition },
                Value::Position(position),
            ));
        }
        for (key, value) in leg.target_state().await?.iter().filter(|(key, _)| key.flow() == self.id) {
            match (key, value) {
                // The ledger would make the flow skip the new records at these offsets.
                (
                    Key::Loss { source_cluster_id: of, topic, partition, .. },
                    Value::Loss { last_offset, .. },
                ) if *of == source_cluster_id
                    && is_moved(topic)
                    && repair
                        .damage(&(topic.clone(), *partition))
                        .is_some_and(|damage| *last_offset >= damage.lost_from) =>
                {
                    removed.push(key.clone());
                }
                // Without this record the flow would take the remote topic for the original, and leave its configs alone.
                (Key::RemoteTopic { flow, source_cluster_id: of, remote_topic }, _)
                    if *of != source_cluster_id =>
                {
                    let (flow, remote_topic) = (flow.clone(), remote_topic.clone());
                    let key =
                        Key::RemoteTopic { flow, source_cluster_id: source_cluster_id.clone(), remote_topic };
                    written.push((key, value.clone()));
                }
                _ => {}
            }
        }
        leg.write_state(written, &removed).await?;
        repair.damages.retain(|topic, _| !is_moved(topic));
        match repair.damages.is_empty() {
            true => self.context.control.remove_document(&self.id, REPAIR).await.map_err(NotDone::not_yet),
            false => self.store(REPAIR, &repair).await,
        }
    }
}

/// Looks for the first record that a partition of the source has lost.
struct Search<'a> {
    leg: &'a Leg,
    /// The first and last offset of each range that the flow has left out on purpose.
    ledger: BTreeMap<Place, Vec<(i64, i64)>>,
    forward: OffsetMap,
    back: OffsetMap,
    copies_at_source: Arc<BTreeSet<i64>>,
    /// A source that has crashed may have written new records in the place of lost ones, so its end proves nothing.
    may_have_crashed: bool,
}

impl Search<'_> {
    async fn damage(
        &self,
        place: &Place,
        position: &StoredPosition,
        end: i64,
    ) -> Result<Option<Damage>, NotDone> {
        let mut lost_from = position.source_offset.min(end);
        if self.may_have_crashed {
            lost_from = self.first_replaced(place, lost_from).await?;
        }
        if lost_from == position.source_offset {
            return if self.may_have_crashed { self.lost_beyond(place, position).await } else { Ok(None) };
        }
        let copied = self.forward.translate_one(ToTarget, place, lost_from).await?.offset();
        let returned =
            self.back.next_copied_one(&(self.leg.remote_topic(&place.0), place.1), lost_from).await?;
        let refill_from = copied.into_iter().chain(returned.exact()).min().ok_or_else(|| {
            NotDone::lasting(format!(
                "{}-{} has lost its records from offset {lost_from} on, and the offset map does not reach back that far; \
                 to restore it completely, rebuild the source and run `strait flow reverse` again",
                place.0, place.1
            ))
        })?;
        Ok(Some(Damage { lost_from, refill_from: refill_from.max(self.target_start(place).await?) }))
    }

    /// The first offset below `until` whose record differs from its copy; `until` if the last copied record is the same.
    async fn first_replaced(&self, place: &Place, until: i64) -> Result<i64, NotDone> {
        let start =
            self.leg.source_reader(place).offset(ListOffsetsAt::Earliest).await.map_err(NotDone::not_yet)?;
        let mut differing = until;
        for offset in (start.max(until - PROBED_OFFSETS)..until).rev() {
            match self.differs(place, offset, until).await? {
                Some(true) => differing = offset,
                Some(false) => {}
                None => continue,
            }
            break;
        }
        let mut same_below = if differing == until { until } else { start };
        while same_below < differing {
            let middle = same_below + (differing - same_below) / 2;
            match self.differs(place, middle, until).await? {
                Some(true) => differing = middle,
                Some(false) | None => same_below = middle + 1,
            }
        }
        Ok(differing)
    }

    /// Whether the first record at or after an offset differs from its copy. `None` if there is no copy to compare it with.
    async fn differs(&self, place: &Place, offset: i64, until: i64) -> Result<Option<bool>, NotDone> {
        let source = self.leg.copied_reader(place).committed().without(self.copies_at_source.clone());
        let record = first_at(&source, offset).await.map_err(NotDone::not_yet)?;
        let Some(record) = record.filter(|record| record.offset < until) else { return Ok(None) };
        let Some(at) = self.forward.translate_one(ToTarget, place, record.offset).await?.exact() else {
            return Ok(None);
        };
        // An offset that was skipped translates to the next record that was copied.
        let Some(copied) = self.forward.translate_one(ToSource, place, at).await?.exact() else {
            return Ok(None);
        };
        if copied != record.offset {
            // Unless the ledger explains it, the offset held a marker or an aborted record when the flow passed it.
            let mut left_out = self.ledger.get(place).into_iter().flatten();
            let is_explained = left_out.any(|(first, last)| (*first..=*last).contains(&record.offset));
            return Ok((!is_explained).then_some(true));
        }
        if at < self.target_start(place).await? {
            return Ok(None);
        }
        let copy =
            first_at(&self.leg.target_reader(place).committed(), at).await.map_err(NotDone::not_yet)?;
        Ok(copy.filter(|copy| copy.offset == at).map(|copy| !are_same(&record, &copy)))
    }

    /// A daemon that was killed has copied more than its stored position says, and the source may have lost just these records.
    async fn lost_beyond(&self, place: &Place, position: &StoredPosition) -> Result<Option<Damage>, NotDone> {
        let copied = self.leg.copied_beyond(place, position).await?;
        let source = self.leg.copied_reader(place).committed().without(self.copies_at_source.clone());
        let (kept, lost_from) = pass(&source, position.source_offset, copied).await?;
        if kept == copied {
            return Ok(None);
        }
        let (_, refill_from) =
            pass(&self.leg.target_reader(place).committed(), position.target_offset, kept).await?;
        Ok(Some(Damage { lost_from, refill_from }))
    }

    async fn target_start(&self, place: &Place) -> Result<i64, NotDone> {
        self.leg.target_reader(place).offset(ListOffsetsAt::Earliest).await.map_err(NotDone::not_yet)
    }
}

/// Reads up to `records` records. Returns how many there were, and the offset that follows them.
pub(super) async fn pass(reader: &PartitionReader, from: i64, records: i64) -> Result<(i64, i64), NotDone> {
    let (mut passed, mut next) = (0, from);
    if records > 0 {
        read_from(reader, from, |record| {
            (passed, next) = (passed + 1, record.offset + 1);
            passed < records
        })
        .await?;
    }
    Ok((passed, next))
}
