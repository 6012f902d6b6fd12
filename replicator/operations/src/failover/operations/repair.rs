//! Repairs a source that returns shorter than its copy, or empty.
//!
//! The damage is found before anything is copied back, and is stored until the flow runs again. The reverse flow refills the
//! source from the target. The flow then continues at the first offset that the source had lost.

use futures_util::{StreamExt, TryStreamExt, stream};
use strait_failover::repair::{Repair, Survey, end_of_unrepaired};
use strait_failover::reverse_start::Point;

use strait_client::IsolationLevel;
use strait_failover::operation::Direction;
use strait_failover::operation::{Operation, OperationKind, Options, Side};
use strait_failover::report::Findings;
use strait_replicator_core::copy::StateName;
use strait_replicator_core::state_record::{Key, StoredPosition, Value};
use strait_replicator_flow::flow::Direction::{ToSource, ToTarget};
use strait_replicator_flow::flow::Leftovers;
use strait_replicator_flow::flow::Refill;

use strait_replicator_flow::state_topic::Isolation;

use super::damage_search::Search;
use super::deleted_topics;
use super::outcome::NotDone;
use super::progress::{Leg, Offsets, Place, READ_AT_ONCE, equal_offsets, named, newest_source_id};
use super::steps::Steps;
use crate::control::Document;

const REPAIR: &Document<Repair> = &Document::new("pair-repair");

impl Steps {
    /// The repair that has begun and not ended.
    pub(super) fn pending_repair(&self) -> Result<Option<Repair>, NotDone> {
        self.pending_repair_of(&self.id)
    }

    pub(super) fn pending_repair_of(&self, flow: &str) -> Result<Option<Repair>, NotDone> {
        Ok(self.context.control.document(flow, REPAIR)?)
    }

    pub(super) async fn note_refill_begun(&self, mut repair: Repair) -> Result<(), NotDone> {
        repair.is_refill_begun = true;
        self.store(REPAIR, &repair).await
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
        let (recreated, search, ends) =
            (&self.recreated_topics().await?, &Search::open(self, leg, &ends).await?, &ends);
        let found = stream::iter(positions).map(|(place, position)| async move {
            let mut survey = Survey::default();
            (survey.is_same_topic, survey.end) = (is_intact(&place, &position), ends.get(&place).copied());
            survey.is_copy_recreated = recreated.contains(&leg.remote_topic(&place.0));
            let damage = search.damage(&place, &position, survey.need(is_rebuilt)).await?;
            Ok::<_, NotDone>(damage.map(|damage| (place, damage)))
        });
        let found: Vec<_> = found.buffered(READ_AT_ONCE).try_collect().await?;
        let Some(repair) = Repair::of(source_cluster_id, is_rebuilt, found.into_iter().flatten()) else {
            return Ok(None);
        };
        if is_rebuilt && self.switch_point()?.is_unplanned {
            // The topics of a cluster that has lost its data looked deleted.
            deleted_topics::store(self, &leg.flow.reversed(), &Leftovers::default()).await?;
        }
        self.store(REPAIR, &repair).await?;
        Ok(Some(repair))
    }

    /// A failover may have opened a cluster that had lost records, and was never refilled. Their copies then exist only at
    /// the flow's source. Copying them now would put them behind newer records, so they are entered into the ledger.
    pub(super) async fn report_unrepaired_target(
        &self,
        leg: &Leg,
        starts: &Offsets,
        findings: &mut Findings,
    ) -> Result<(), NotDone> {
        let (control, opened) = (&self.context.control, self.switch_point()?);
        let is_way_back = control.is_derived(&self.id);
        if !opened.is_unplanned {
            return Ok(());
        }
        let (opposite, returned) = (self.leg(Direction::Back).await?, leg.stored().await?);
        let map = self.offset_map(Direction::Back).await?;
        let (mut ranges, mut lost) = (Vec::new(), Offsets::new());
        // A refill that the failover has interrupted must not continue later.
        let (refills, switched) =
            (Refill::ends(&*leg.target_state().await?, &self.id)?, self.opposite_switch_point()?);
        let mut refilled = Offsets::new();
        for (name, until) in refills.into_iter().filter(|_| is_way_back) {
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
        for (place, position) in returned.iter().filter(|_| !is_way_back) {
            let Some((end, &start)) = position.lost_at_target().zip(starts.get(place)) else { continue };
            let kept_until =
                self.offset_map(Direction::Forward).await?.translate_one(ToSource, place, end).await?.exact();
            let first = kept_until.filter(|_| end > 0).unwrap_or(start).max(start);
            if first < position.source_offset {
                lost.insert(place.clone(), position.source_offset - first);
                ranges.push((place.clone(), first, position.source_offset - 1));
            }
        }
        for (original, copied) in opposite.stored().await?.into_iter().filter(|_| is_way_back) {
            let place = (opposite.remote_topic(&original.0), original.1);
            let (Some(&start), Some(end)) = (starts.get(&place), opened.end_of(&original.0, original.1))
            else {
                continue;
            };
            let is_same_topic = opened.may_have_opened(&original.0, &copied.source_topic_id.to_string());
            let returned = returned.get(&place).map(|at| Point::new(at.target_offset, at.source_offset));
            let Some(until) = end_of_unrepaired(
                Point::new(copied.source_offset, copied.target_offset),
                returned,
                end,
                is_same_topic,
            ) else {
                continue;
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
        let Some(repair) = self.pending_repair()? else { return Ok(()) };
        let leg = self.leg(Direction::Forward).await?;
        let metadata = leg.source.refresh(None).await.map_err(|error| leg.source_failed(&error))?;
        let (source_cluster_id, generation) = (leg.source_id().await?, leg.next_generation().await?);
        let is_moved = |topic: &str| leg.selection().selects(topic).is_selected();
        let returned = self.leg(Direction::Back).await?.stored().await?;
        let lost_from = repair.places().map(|(place, damage)| (place, damage.lost_from)).collect();
        let mut written = Refill::cut(&*leg.target_state().await?, &self.id, &lost_from)?;
        let (earlier, mut removed) = (leg.stored().await?, Vec::new());
        for (place, damage) in repair.places().filter(|((topic, _), _)| is_moved(topic)) {
            let topic_id = metadata.topics.get(&place.0).map(|topic| topic.id);
            let Some(source_topic_id) =
                topic_id.or(earlier.get(&place).map(|earlier| earlier.source_topic_id))
            else {
                continue;
            };
            let position =
                StoredPosition { generation, source_topic_id, leader_epoch: -1, ..StoredPosition::default() };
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
        match repair.without(is_moved) {
            None => self.context.control.remove_document(&self.id, REPAIR).await.map_err(NotDone::not_yet),
            Some(repair) => self.store(REPAIR, &repair).await,
        }
    }
}
