//! Repairs a source that returns shorter than its copy, or empty.
//!
//! The damage is found before anything is copied back, and is stored until the flow runs again. The reverse flow refills the
//! source from the target. The flow then continues at the first offset that the source had lost.

use strait_client::IsolationLevel;
use strait_failover::damage_search::Finding;
use strait_failover::operation::{Direction, Side};
use strait_failover::repair::{Damage, Repair, SourceSurvey, Survey};
use strait_failover::report::Findings;
use strait_failover::topic_set::TopicSet;
use strait_failover::way_back::WayBack;
use strait_replicator_core::copy::StateName;
use strait_replicator_core::state_record::{Key, State, StoredPosition, Value};
use strait_replicator_flow::configuration::Start;
use strait_replicator_flow::flow::Leftovers;
use strait_replicator_flow::partition_reader::ReadAhead;
use strait_replicator_flow::state_topic::Isolation;

use super::compared_logs::ComparedLogs;
use super::deleted_topics;
use super::outcome::NotDone;
use super::progress::{
    Leg, Offsets, Place, equal_offsets, has_topic, lacks_partition, named, newest_positions, position_at,
    read_each,
};
use super::steps::Steps;
use crate::control::Document;
use crate::failover::FailoverContext;

const REPAIR: &Document<Repair> = &Document::new("pair-repair");

/// How a source differs from what was copied from it.
struct Comparison {
    is_rebuilt: bool,
    damages: Vec<(Place, Damage)>,
    /// The first and last offset of the records whose copies the target had lost instead.
    lost_at_target: Vec<(Place, i64, i64)>,
    /// The intact partitions of topics that were created again since the flow last saw them, each with the end of its old copy.
    recreated: Offsets,
}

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
    pub(super) async fn find_damage(
        &self,
        leg: &Leg,
        findings: &mut Findings,
    ) -> Result<Option<Repair>, NotDone> {
        let source_cluster_id = leg.source.cluster_id().unwrap_or_default();
        let ends = leg.ends(&leg.topics().await?, IsolationLevel::ReadUncommitted).await?;
        // The source may have lost its data once more, together with the positions of its refill.
        let is_emptied_again = |repair: &Repair| {
            repair.is_refill_begun && !self.asked.reverse_ran && ends.values().all(|end| *end == 0)
        };
        if let Some(repair) = self
            .pending_repair()?
            .filter(|repair| repair.source_cluster_id == source_cluster_id && !is_emptied_again(repair))
        {
            return Ok(Some(repair));
        }
        let logs = &ComparedLogs::open(self, leg, &ends).await?;
        let Comparison { is_rebuilt, damages, lost_at_target, recreated } =
            self.compare_source(leg, logs, &ends).await?;
        if let Some(lost) = leg.report_losses(&self.context, StateName::Truncated, lost_at_target).await? {
            findings.note_gap(format!("{} had lost copies before clients failed over to it, so it lacks up to this many offsets: {lost}", leg.flow.target));
        }
        let recreated =
            recreated.into_iter().map(|(place, copied_until)| (place, copied_until, -1)).collect();
        leg.report_losses(&self.context, StateName::Recreated, recreated).await?;
        if is_rebuilt && self.context.control.wanted(&self.id).at_target != TopicSet::ALL {
            deleted_topics::check_staying_topics_exist(self, leg).await?;
        }
        let Some(repair) = Repair::of(source_cluster_id, is_rebuilt, damages.into_iter()) else {
            return Ok(None);
        };
        if !is_rebuilt && self.context.control.has_derived_flow(&leg.flow) {
            self.report_passed(logs, leg, &repair, findings).await?;
        }
        if is_rebuilt && self.switch_point()?.is_unplanned {
            // The topics of a cluster that has lost its data looked deleted.
            deleted_topics::store(self, &leg.flow.reversed(), &Leftovers::default()).await?;
        }
        if self.is_two_way().await? {
            // No flow takes these records back, so the ledger names them, as it does if a running flow finds its source shorter.
            let copied = leg.stored_as(|position| position.source_offset).await?;
            let lost = repair.places().filter_map(|(place, damage)| {
                let until = *copied.get(&place).filter(|until| **until > damage.lost_from)?;
                Some((place, damage.lost_from, until - 1))
            });
            leg.report_losses(&self.context, StateName::Truncated, lost.collect()).await?;
        }
        self.store(REPAIR, &repair).await?;
        Ok(Some(repair))
    }

    /// Whether each flow of the pair writes to copies of its own.
    pub(super) async fn is_two_way(&self) -> Result<bool, NotDone> {
        Ok(self.reverse_for(&self.flow()?).await?.way_back == WayBack::TwoWay)
    }

    /// Whether the source still has everything that was copied from it. This stores nothing.
    pub(super) async fn is_source_intact(&self) -> Result<bool, NotDone> {
        let leg = &self.leg(Direction::Forward).await?;
        let ends = &leg.ends(&leg.topics().await?, IsolationLevel::ReadUncommitted).await?;
        Ok(self
            .compare_source(leg, &ComparedLogs::open(self, leg, ends).await?, ends)
            .await?
            .damages
            .is_empty())
    }

    /// A promote also begins to copy back the topics that have failed over before it. Only their reverse can refill the source.
    pub(super) async fn check_earlier_topics_need_no_refill(&self) -> Result<(), NotDone> {
        let (id, wanted, moved) =
            (&self.id, self.context.control.wanted(&self.id), self.asked.others_at_target());
        let awaits_reverse = match self.pending_repair()? {
            Some(repair) => !repair.is_refill_begun,
            None => wanted.has_unsent && wanted.unsent_records.is_none(),
        };
        if !awaits_reverse
            || moved == TopicSet::NONE
            || Self::watching(self.context.clone(), id, &moved).is_source_intact().await?
        {
            return Ok(());
        }
        Err(NotDone::lasting(format!(
            "{} has lost records of the topics that have failed over; run `strait failover reverse {id}` first",
            self.alias(Side::Source)?
        )))
    }

    async fn compare_source(
        &self,
        leg: &Leg,
        logs: &ComparedLogs<'_>,
        ends: &Offsets,
    ) -> Result<Comparison, NotDone> {
        let (metadata, copied) = (leg.source.metadata().await, self.copied_by(&leg.flow).await?);
        let mut positions = leg.newest_stored().await?;
        let at_target =
            leg.target.refresh(None).await.map_err(|error| NotDone::at_cluster(&leg.flow.target, &error))?;
        positions.retain(|(topic, partition), _| {
            copied.get(topic).is_some_and(|remote| !lacks_partition(&at_target, remote, *partition))
        });
        let is_intact = |(topic, _): &Place, position: &StoredPosition| {
            has_topic(&metadata, topic, position.source_topic_id)
        };
        let leftovers = self.context.leftovers(&leg.flow.reversed())?;
        let back = self.leg(Direction::Back).await?;
        let returned = back.stored().await?;
        let has_copies = returned.iter().any(|((topic, partition), at)| {
            let end = ends.get(&(back.remote_topic(topic), *partition));
            at.lost_at_target().is_none() && end.is_some_and(|end| (1..=*end).contains(&at.target_offset))
        });
        let source = SourceSurvey {
            is_unknown_cluster: leg.stored_topics().await?.is_empty(),
            keeps_moved_topic: has_copies || positions.iter().any(|(place, at)| is_intact(place, at)),
            keeps_any_topic: newest_positions(&*leg.target_state().await?, &self.id)
                .any(|(place, at)| leg.selection().is_of_applications(&place.0) && is_intact(&place, at)),
            were_moved_topics_deleted: copied.values().all(|remote| leftovers.contains(remote)),
            is_emptied: ends.values().max() == Some(&0)
                && self.switch_point()?.is_unplanned
                && leg.is_source_emptied().await?,
        };
        let is_rebuilt = source.is_rebuilt();
        let vanished = &deleted_topics::vanished_around_failover(self, leg, &at_target, &leftovers).await?;
        let recreated = &self.recreated_topics().await?;
        let reported = deleted_topics::recreated_partitions(leg).await?;
        let renewed = positions.iter().filter(|(place @ (topic, partition), at)| {
            let remote = (leg.remote_topic(topic), *partition);
            // A recopy of the way back also gives the source a new topic.
            let is_recopy = returned
                .get(&remote)
                .is_some_and(|back| back.target_offset <= ends.get(place).copied().unwrap_or(0));
            !is_rebuilt
                && !is_intact(place, at)
                && ends.contains_key(place)
                && at.source_offset > 0
                && !(is_recopy || reported.contains(place) || recreated.contains(&remote.0))
        });
        let mut renewed = Offsets::from_iter(renewed.map(|(place, at)| (place.clone(), at.source_offset)));
        let (positions, mut found) = (Vec::from_iter(positions), Vec::new());
        for some in positions.chunks(ReadAhead::PARTITIONS) {
            let beyond = &if is_rebuilt { Offsets::new() } else { logs.read_ahead(some).await };
            let searched = read_each(some.to_vec(), |(place, position)| async move {
                let survey = Survey {
                    is_same_topic: is_intact(&place, &position),
                    end: ends.get(&place).copied(),
                    is_copy_recreated: recreated.contains(&leg.remote_topic(&place.0)),
                    may_be_wiped: vanished.len() > 1 && vanished.contains(&place.0),
                };
                let finding = logs
                    .examine(&place, &position, survey.need(is_rebuilt), beyond.get(&place).copied())
                    .await?;
                Ok((finding != Finding::Intact).then_some((place, finding, position.source_offset)))
            })
            .await;
            leg.source_ahead.clear();
            leg.target_ahead.clear();
            found.extend(searched?);
        }
        let (mut damages, mut lost_at_target) = (Vec::new(), Vec::new());
        for (place, finding, position) in found.into_iter().flatten() {
            renewed.remove(&place);
            match finding {
                Finding::Intact => {}
                Finding::Damaged(damage) => damages.push((place, damage)),
                Finding::LostAtTarget => lost_at_target.push((place, 0, position - 1)),
                Finding::Unmapped { lost_from } => {
                    return Err(NotDone::lasting(format!(
                        "{}-{} has lost its records from offset {lost_from} on, and the offset map does not reach back that far; \
                         to restore it completely, rebuild the source and run `strait failover reverse` again",
                        place.0, place.1
                    )));
                }
            }
        }
        Ok(Comparison { is_rebuilt, damages, lost_at_target, recreated: renewed })
    }

    /// Enters the records into the ledger of the opposite flow that its refill will pass.
    async fn report_passed(
        &self,
        logs: &ComparedLogs<'_>,
        leg: &Leg,
        repair: &Repair,
        findings: &mut Findings,
    ) -> Result<(), NotDone> {
        let back = self.leg(Direction::Back).await?;
        let positions = &back.stored().await?;
        let passed = read_each(Vec::from_iter(repair.places()), |(place, damage)| async move {
            let remote = (leg.remote_topic(&place.0), place.1);
            let Some(position) = positions.get(&remote) else { return Ok(None) };
            let offsets = logs.passed_by_refill(&place, position.source_offset, damage).await?;
            Ok(offsets.map(|offsets| (remote, offsets.start, offsets.end - 1)))
        });
        let passed = Vec::from_iter(passed.await?.into_iter().flatten());
        if let Some(lacking) = back.report_losses(&self.context, StateName::Truncated, passed).await? {
            findings.note_gap(format!("{} lacks records that an earlier failover had left unsent, even if they were replayed since. Strait does not copy \
                 them behind newer records; `strait status {} losses` lists their offsets: {lacking}", leg.flow.source, back.flow.id()));
        }
        Ok(())
    }

    /// A failover may open a cluster that the flow was still refilling. The records that it lacks are then no unsent ones, so no later count
    /// includes them.
    pub(super) async fn note_unfinished_refill(&self, findings: &mut Findings) -> Result<(), NotDone> {
        let (alias, target) = (self.alias(Side::Target)?, self.cluster(Side::Target).await?);
        let known = self.state(&alias);
        let state = known.read(&target, &alias, Isolation::OutsideTransactions).await?;
        self.note_stored_losses(&state, findings)?;
        let mut missing = unrefilled(&state, &self.id);
        drop(state);
        // Reading committed positions can wait for a transaction, which a failover does only if it must.
        if !missing.is_empty() {
            missing = unrefilled(&*known.read(&target, &alias, Isolation::Committed).await?, &self.id);
        }
        let moving = self.asked.moving();
        missing.retain(|(topic, _), _| moving.contains(topic));
        if !missing.is_empty() {
            findings.note_gap(format!("{alias} had lost records and was still being refilled, so it lacks up to this many offsets: {}", named(&missing)));
        }
        Ok(())
    }

    /// Finishes the repair of some topics of either flow of the pair.
    pub(super) async fn finish_repair_of(&self, flow: &str, topics: &TopicSet) -> Result<(), NotDone> {
        // This operation has already identified both clusters.
        Self::watching(self.context.clone(), flow, topics).finish_repair().await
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
        let source_cluster_id = leg.source_id().await?;
        let is_moved = |topic: &str| leg.selection().selects(topic).is_selected();
        let returned = self.leg(Direction::Back).await?.stored().await?;
        let has_third_flow = self
            .context
            .control
            .applied_flows()
            .flows
            .iter()
            .any(|other| other.target == leg.flow.source && other.source != leg.flow.target);
        let is_two_way = self.is_two_way().await?;
        let is_hub = has_third_flow && is_two_way;
        let at_target =
            leg.target.refresh(None).await.map_err(|error| NotDone::at_cluster(&leg.flow.target, &error))?;
        let (mut positions, mut written) = (Vec::new(), Vec::new());
        let (earlier, mut removed) = (leg.stored().await?, Vec::new());
        for (place, position) in &earlier {
            if metadata.topics.get(&place.0).is_some_and(|topic| topic.id != position.source_topic_id) {
                repair.add_replaced(place);
            }
        }
        for (place, damage) in repair.places().filter(|((topic, _), _)| is_moved(topic)) {
            let topic_id = metadata.topics.get(&place.0).map(|topic| topic.id);
            let Some(source_topic_id) =
                topic_id.or(earlier.get(&place).map(|earlier| earlier.source_topic_id))
            else {
                continue;
            };

            let remote = (leg.remote_topic(&place.0), place.1);
            let is_deleted = lacks_partition(&at_target, &remote.0, remote.1);
            // A flow from a third cluster may have brought the lost records again, and a new partition recognizes their copies.
            let is_refilled_by_others = damage.lost_from == 0
                && is_hub
                && !returned.contains_key(&remote)
                && matches!(leg.flow.start_of(&place.0), Start::Earliest);
            // The flow then begins this partition as a new one.
            if is_deleted || is_refilled_by_others {
                removed.push(leg.position_key(&source_cluster_id, place));
                continue;
            }
            // With equal offsets the two logs agree as far as the refill has got.
            let refilled = returned.get(&remote).filter(|_| leg.flow.keeps_offsets(&place.0));
            let position = match refilled {
                Some(refilled) => StoredPosition {
                    alignment: Some(equal_offsets()),
                    ..position_at(source_topic_id, refilled.target_offset, refilled.source_offset)
                },
                None => position_at(
                    source_topic_id,
                    damage.lost_from,
                    leg.target_reader(&place).uncommitted_end().await.map_err(NotDone::not_yet)?,
                ),
            };
            positions.push((place.clone(), position.replacing(earlier.get(&place))));
        }
        for (key, value) in leg.target_state().await?.iter().filter(|(key, _)| key.flow() == self.id) {
            match (key, value) {
                // The ledger would make the flow skip the new records at these offsets.
                (
                    Key::Loss { source_cluster_id: of, topic, partition, .. },
                    Value::Loss { last_offset, reason, .. },
                ) if *of == source_cluster_id
                    && !(is_two_way && reason == StateName::Truncated.as_str())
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

        leg.store_positions(positions).await?;
        match repair.without(is_moved) {
            None => self.context.control.remove_document(&self.id, REPAIR).await.map_err(NotDone::not_yet),
            Some(repair) => self.store(REPAIR, &repair).await,
        }
    }
}

/// Whether the source of a flow has lost all its topics, and the flow has not run since.
pub(super) fn is_source_rebuilt(context: &FailoverContext, flow: &str) -> Result<bool, NotDone> {
    Ok(context.control.document(flow, REPAIR)?.is_some_and(|repair| repair.is_rebuilt))
}

/// The number of offsets that a flow has yet to refill in each partition.
fn unrefilled(state: &State, flow: &str) -> Offsets {
    let left = newest_positions(state, flow)
        .map(|(place, position)| (place, position.refill().end - position.source_offset));
    left.filter(|(_, offsets)| *offsets > 0).collect()
}
