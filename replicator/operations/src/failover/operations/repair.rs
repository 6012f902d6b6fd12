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
use strait_failover::operation::{Operation, OperationKind, Options, Side};
use strait_failover::report::Findings;
use strait_replicator_core::copy::StateName;
use strait_replicator_core::state_record::{Key, StoredPosition, Value};
use strait_replicator_flow::flow::Direction::{ToSource, ToTarget};
use strait_replicator_flow::flow::Leftovers;
use strait_replicator_flow::flow::Refill;
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_replicator_flow::state_topic::Isolation;
use strait_wire::batch::Record;

use super::deleted_topics;
use super::offset_map::OffsetMap;
use super::outcome::NotDone;
use super::progress::{Leg, Offsets, Place, READ_AT_ONCE, equal_offsets, named, newest_source_id, read_from};
use super::steps::Steps;
use crate::control::Document;
use crate::failover::records::{are_same, first_at};

const REPAIR: &Document<Repair> = &Document::new("pair-repair");
/// How many offsets before the position are tried to find a record that was copied. The others are markers or aborted records.
const PROBED_OFFSETS: i64 = 4;
/// How many offsets from its timestamp on are searched for the original of a record.
const SEARCHED_OFFSETS: i64 = 100_000;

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
    pub(super) fn pending_repair(&self) -> Result<Option<Repair>, NotDone> {
        self.pending_repair_of(&self.id)
    }

    pub(super) fn pending_repair_of(&self, flow: &str) -> Result<Option<Repair>, NotDone> {
        Ok(self.context.control.document(flow, REPAIR)?)
    }

    pub(super) async fn note_refill_begun(&self, repair: Repair) -> Result<(), NotDone> {
        self.store(REPAIR, &Repair { is_refill_begun: true, ..repair }).await
    }

    /// Compares the source with what was copied from it, and stores what it has lost.
    pub(super) async fn find_damage(&self, leg: &Leg) -> Result<Option<Repair>, NotDone> {
        let source_cluster_id = leg.source.cluster_id().unwrap_or_default();
        if let Some(repair) =
            self.pending_repair()?.filter(|repair| repair.source_cluster_id == source_cluster_id)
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
        // On a cluster that has kept other topics, a missing one was deleted on purpose. One that was created again and is empty is refilled.
        positions.retain(|place, position| {
            is_rebuilt || is_intact(place, position) || ends.get(place) == Some(&0)
        });
        // A recreated remote topic has other records, so comparing it would blame the source.
        let recreated = self.recreated_topics().await?;
        positions.retain(|place, position| {
            is_rebuilt || !is_intact(place, position) || !recreated.contains(&leg.remote_topic(&place.0))
        });
        let accounts = self.accounts(Direction::Forward, &Offsets::new(), Some(&ends)).await?.into_iter();
        let search = Search {
            leg,
            back_leg: self.leg(Direction::Back).await?,
            ledger: accounts.map(|one| ((one.topic, one.partition), one.not_copied)).collect(),
            forward: self.offset_map(Direction::Forward).await?,
            back: self.offset_map(Direction::Back).await?,
            copies_at_source: Arc::new(leg.producers_at_source().await?),
            may_have_crashed: self.switch_point()?.is_unplanned,
        };
        let (search, ends) = (&search, &ends);
        let found = stream::iter(positions).map(|(place, position)| async move {
            let damage = match ends.get(&place).filter(|_| !is_rebuilt && is_intact(&place, &position)) {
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
        if is_rebuilt && search.may_have_crashed {
            // The topics of a cluster that has lost its data looked deleted.
            deleted_topics::store(self, &search.back_leg.flow, &Leftovers::default()).await?;
        }
        self.store(REPAIR, &repair).await?;
        Ok(Some(repair))
    }

    /// A failover of the way back may have opened a cluster that had lost records, and was never refilled. Their copies then exist only at
    /// the flow's source. Copying them now would put them behind newer records, so they are entered into the ledger.
    pub(super) async fn report_unrepaired_target(
        &self,
        leg: &Leg,
        starts: &Offsets,
        findings: &mut Findings,
    ) -> Result<(), NotDone> {
        let (control, opened) = (&self.context.control, self.switch_point()?);
        if !opened.is_unplanned || !control.is_derived(&self.id) {
            return Ok(());
        }
        let (opposite, returned) = (self.leg(Direction::Back).await?, leg.stored().await?);
        let map = self.offset_map(Direction::Back).await?;
        let (mut ranges, mut lost) = (Vec::new(), Offsets::new());
        // A refill that the failover has interrupted must not continue later.
        let (refills, switched) =
            (Refill::ends(&*leg.target_state().await?, &self.id)?, self.opposite_switch_point()?);
        let mut refilled = Offsets::new();
        for (name, until) in refills {
            let until = switched
                .as_ref()
                .and_then(|point| point.end_of(&name.topic, name.partition))
                .map_or(until, |end| end.min(until));
            let place = (name.topic, name.partition);
            let Some(first) = returned
                .get(&place)
                .zip(starts.get(&place))
                .map(|(position, start)| position.source_offset.max(*start))
                .filter(|first| *first < until)
            else {
                continue;
            };
            refilled.insert(place.clone(), first);
            lost.insert(place.clone(), until - first);
            ranges.push((place, first, until - 1));
        }
        for (original, copied) in opposite.stored().await? {
            let place = (opposite.remote_topic(&original.0), original.1);
            let (Some(&start), Some(end)) = (starts.get(&place), opened.end_of(&original.0, original.1))
            else {
                continue;
            };
            let is_same_topic = opened.may_have_opened(&original.0, &copied.source_topic_id.to_string());
            let until = match returned.get(&place) {
                // A way back that has a position was started by a reverse, which refills what was missing then.
                Some(position) if end < position.target_offset => position.source_offset,
                None if !is_same_topic || end < copied.source_offset => copied.target_offset,
                _ => continue,
            };
            let kept_until =
                map.translate_one(ToTarget, &original, end).await?.offset().filter(|_| is_same_topic);
            let first = kept_until.unwrap_or(start).max(start);
            if first < until {
                lost.insert(place.clone(), until - first);
                ranges.push((place, first, until - 1));
            }
        }
        if !lost.is_empty() {
            findings.note_gap(format!("{} had lost records when clients failed over to it. Their copies exist only at {}, and Strait does not copy them back behind \
                 newer records; `strait flow losses {}` lists their offsets: {}", leg.flow.target, leg.flow.source, self.id, named(&lost)));
        }
        leg.report_losses(&self.context, StateName::Truncated, ranges).await?;
        let cut = Refill::cut(&*leg.target_state().await?, &self.id, &refilled)?;
        leg.write_state(cut, &[]).await
    }

    /// A failover may open a cluster that the flow was still refilling. The records that it lacks are then no unsent ones, so no later count
    /// includes them.
    pub(super) async fn note_unfinished_refill(&self, findings: &mut Findings) -> Result<(), NotDone> {
        let (alias, target) = (self.alias(Side::Target)?, self.cluster(Side::Target).await?);
        let known = self.state(&alias);
        // Reading committed positions can wait for a transaction, which a failover does only if it must.
        if Refill::ends(&*known.read(&target, &alias, Isolation::OutsideTransactions).await?, &self.id)?
            .is_empty()
        {
            return Ok(());
        }
        let state = known.read(&target, &alias, Isolation::Committed).await?;
        let source_id = newest_source_id(&state, &self.id).unwrap_or_default();
        let missing =
            Offsets::from_iter(Refill::ends(&state, &self.id)?.into_iter().filter_map(|(name, end)| {
                let key = Key::Position {
                    flow: self.id.clone(),
                    source_cluster_id: source_id.clone(),
                    topic: name.topic.clone(),
                    partition: name.partition,
                };
                let Value::Position(position) = state.get(&key)? else { return None };
                (position.source_offset < end)
                    .then(|| ((name.topic, name.partition), end - position.source_offset))
            }));
        if !missing.is_empty() {
            findings.note_gap(format!("{alias} had lost records and was still being refilled, so it lacks up to this many offsets: {}", named(&missing)));
        }
        Ok(())
    }

    /// Finishes the repair of the opposite flow. Its failback would have, but clients have returned through an operation of this flow.
    pub(super) async fn finish_repair_of(&self, opposite: &str) -> Result<(), NotDone> {
        // This operation has already identified both clusters.
        let options = Options { force: true, ..Options::default() };
        let operation = Operation::new(opposite, OperationKind::Reverse, options, 0);
        Self::new(self.context.clone(), &operation).finish_repair().await
    }

    /// Forgets a repair that was never finished, although the flow has run since. It would hide the next damage.
    pub(super) async fn forget_outdated_repair(&self) -> Result<(), NotDone> {
        let control = &self.context.control;
        if self.asked.flow_ran && control.has_document(&self.id, REPAIR) {
            control.remove_document(&self.id, REPAIR).await.map_err(NotDone::not_yet)?;
        }
        Ok(())
    }

    /// Moves the flow's positions to where the source has lost records. Nobody may write for the flow meanwhile.
    pub(super) async fn finish_repair(&self) -> Result<(), NotDone> {
        let Some(mut repair) = self.pending_repair()? else { return Ok(()) };
        let leg = self.leg(Direction::Forward).await?;
        let metadata = leg.source.refresh(None).await.map_err(|error| leg.source_failed(&error))?;
        let (source_cluster_id, generation) = (leg.source_id().await?, leg.next_generation().await?);
        let is_moved = |topic: &str| leg.selection().selects(topic).is_selected();
        let returned = self.leg(Direction::Back).await?.stored().await?;
        let lost_from = repair.places().map(|(place, damage)| (place, damage.lost_from)).collect();
        let mut written = Refill::cut(&*leg.target_state().await?, &self.id, &lost_from)?;
        let (earlier, mut removed) = (leg.stored().await?, Vec::new());
        for (place, damage) in repair.places().filter(|((topic, _), _)| is_moved(topic)) {
            let Some(topic) = metadata.topics.get(&place.0) else { continue };
            let position = StoredPosition {
                generation,
                source_topic_id: topic.id,
                leader_epoch: -1,
                ..StoredPosition::default()
            };
            // With equal offsets nothing is replayed, and the two logs agree as far as the refill has got.
            let refilled = returned
                .get(&(leg.remote_topic(&place.0), place.1))
                .filter(|_| leg.flow.keeps_offsets(&place.0));
            let position = match refilled {
                Some(refilled) => StoredPosition {
                    source_offset: refilled.target_offset,
                    target_offset: refilled.source_offset,
                    sequences: equal_offsets(),
                    ..position
                },
                None => StoredPosition {
                    source_offset: damage.lost_from,
                    target_offset: leg
                        .target_reader(&place)
                        .uncommitted_end()
                        .await
                        .map_err(NotDone::not_yet)?,
                    ..position
                },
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
    back_leg: Leg,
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
        let kept = if lost_from == 0 { None } else { self.last_kept(place, lost_from).await? };
        let behind_copy = match &kept {
            Some(kept) => self.behind_last_kept(place, kept.offset).await?,
            None => (lost_from == 0).then_some(0),
        };
        let mut refill_from = [copied, returned.exact(), behind_copy].into_iter().flatten().min().ok_or_else(|| {
            NotDone::lasting(format!(
                "{}-{} has lost its records from offset {lost_from} on, and the offset map does not reach back that far; \
                 to restore it completely, rebuild the source and run `strait flow reverse` again",
                place.0, place.1
            ))
        })?;
        if behind_copy.is_none() && returned.exact() != Some(refill_from) {
            refill_from = self.behind_last_returned(place, kept, refill_from).await?.unwrap_or(refill_from);
        }
        Ok(Some(Damage { lost_from, refill_from: refill_from.max(self.target_start(place).await?) }))
    }

    /// The target offset behind the copy of the last record that the source has kept, if the flow has copied that record. The source has
    /// nothing that the target got later. Unlike the map of the reverse flow, this survives a restore of the source.
    async fn behind_last_kept(&self, place: &Place, offset: i64) -> Result<Option<i64>, NotDone> {
        let Some(at) = self.forward.translate_one(ToTarget, place, offset).await?.exact() else {
            return Ok(None);
        };
        Ok((self.forward.translate_one(ToSource, place, at).await?.exact() == Some(offset)).then_some(at + 1))
    }

    /// The target offset behind the original of the last record that the source has kept, if the reverse flow has brought that record.
    /// Whatever followed it at the source reached the target later. The source may have lost that flow's map, so the log is searched.
    async fn behind_last_returned(
        &self,
        place: &Place,
        kept: Option<Record>,
        from: i64,
    ) -> Result<Option<i64>, NotDone> {
        // A producer may have sent a dropped record to the target again.
        let Some(kept) = kept.filter(|kept| !self.is_left_out(place, kept.offset) && kept.timestamp >= 0)
        else {
            return Ok(None);
        };
        let (target, mut found) = (self.leg.target_reader(place).committed(), None);
        let from = from
            .max(target.offset(ListOffsetsAt::Timestamp(kept.timestamp)).await.map_err(NotDone::not_yet)?);
        read_from(&target, from, |record| {
            found =
                (record.timestamp == kept.timestamp && are_same(&record, &kept)).then_some(record.offset + 1);
            found.is_none() && record.offset < from + SEARCHED_OFFSETS
        })
        .await?;
        Ok(found)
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
            return Ok(self.replaces_copy(place, &record).await?.then_some(true));
        };
        // An offset that was skipped translates to the next record that was copied.
        let Some(copied) = self.forward.translate_one(ToSource, place, at).await?.exact() else {
            return Ok(None);
        };
        if copied != record.offset {
            // Unless the ledger explains it, the offset held a marker or an aborted record when the flow passed it.
            return Ok((!self.is_left_out(place, record.offset)).then_some(true));
        }
        // The target may have lost records too.
        let target_end = self.leg.target_reader(place).uncommitted_end().await.map_err(NotDone::not_yet)?;
        if !(self.target_start(place).await?..target_end).contains(&at) {
            return Ok(None);
        }
        let copy =
            first_at(&self.leg.target_reader(place).committed(), at).await.map_err(NotDone::not_yet)?;
        Ok(copy.filter(|copy| copy.offset == at).map(|copy| !are_same(&record, &copy)))
    }

    /// Whether an application's record has an offset to which the opposite flow has copied another record. A way back begins behind
    /// those copies, so its own map does not have them.
    async fn replaces_copy(&self, place: &Place, record: &Record) -> Result<bool, NotDone> {
        let remote = (self.leg.remote_topic(&place.0), place.1);
        let at = self.back.translate_one(ToSource, &remote, record.offset).await?.exact();
        let Some(at) = at.filter(|_| self.back_leg.flow.has_producer_id()) else { return Ok(false) };
        let reader = self.back_leg.copied_reader(&remote).committed();
        let offsets =
            self.target_start(place).await?..reader.uncommitted_end().await.map_err(NotDone::not_yet)?;
        let copy_of =
            async |at| Ok::<_, NotDone>(self.back.translate_one(ToTarget, &remote, at).await?.exact());
        // The end of a map translates too, although no record is there.
        if !offsets.contains(&at)
            || copy_of(at).await? != Some(record.offset)
            || copy_of(at + 1).await? <= Some(record.offset)
        {
            return Ok(false);
        }
        let original = first_at(&reader, at).await.map_err(NotDone::not_yet)?;
        Ok(original.is_some_and(|original| original.offset == at && !are_same(record, &original)))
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

    async fn last_kept(&self, place: &Place, lost_from: i64) -> Result<Option<Record>, NotDone> {
        let mut kept = None;
        read_from(&self.leg.source_reader(place).committed(), lost_from - PROBED_OFFSETS, |record| {
            let is_kept = record.offset < lost_from;
            if is_kept {
                kept = Some(record);
            }
            is_kept
        })
        .await?;
        Ok(kept)
    }

    fn is_left_out(&self, place: &Place, offset: i64) -> bool {
        self.ledger.get(place).into_iter().flatten().any(|(first, last)| (*first..=*last).contains(&offset))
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
