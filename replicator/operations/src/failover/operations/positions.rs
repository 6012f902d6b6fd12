//! Gives a flow the positions at which it continues after a move.

use std::collections::BTreeSet;
use std::ops::Range;

use strait_client::IsolationLevel;
use strait_failover::operation::{Direction, Side, Step};
use strait_failover::report::Findings;
use strait_failover::reverse_start::{PartitionFacts, Point};
use strait_replicator_core::copy::StateName;
use strait_replicator_core::state_record::StoredPosition;
use strait_replicator_flow::flow::reopened_record;
use strait_wire::ids::Uuid;

use super::deleted_topics::recreated_partitions;
use super::lost_offsets;
use super::outcome::NotDone;
use super::progress::{Leg, Offsets, Place, equal_offsets, named, places_of, position_at, starts_at};
use super::settle;
use super::settle::compacted_topics;
use super::steps::Steps;
use super::waiting::last_finished;
use crate::failover::records::first_in;

impl Steps {
    /// Gives the reverse flow its first positions: where the copy ended, or where the source has to be refilled.
    pub(super) async fn position_reverse(
        &self,
        is_inverse: bool,
        findings: &mut Findings,
    ) -> Result<(), NotDone> {
        let repair = self.pending_repair()?.filter(|repair| !repair.is_refill_begun);
        if !is_inverse {
            let Some(repair) = repair else { return Ok(()) };
            findings.note_gap(
                "Strait does not restore lost records between clusters that replicate in both \
                 directions, so the source still lacks the records that it lost"
                    .to_owned(),
            );
            return self.note_refill_begun(repair).await;
        }
        let (forward, back) = (self.leg(Direction::Forward).await?, self.leg(Direction::Back).await?);
        let home_ends = forward.ends(&forward.topics().await?, IsolationLevel::ReadUncommitted).await?;
        let remote_ends = back.ends(&back.topics().await?, IsolationLevel::ReadUncommitted).await?;
        let (metadata, point, begun) =
            (back.source.metadata().await, self.switch_point()?, back.stored().await?);
        let flow = back.flow.id();
        let copied = forward.newest_stored().await?;
        let kept =
            Vec::from_iter(remote_ends.keys().filter(|(topic, _)| back.flow.keeps_offsets(topic)).cloned());
        let has_unsent = self.context.control.role(&flow).has_unsent;
        let was_two_way = self.was_two_way()?;
        let was_copying = self.asked.reverse_ran
            && self.asked.kind.leaves() == Side::Target
            && last_finished(&self.context, &self.id)
                .is_some_and(|last| last.planned_steps().contains(&Step::RunReverse));
        // Records that an earlier failover left unsent must not be passed without an entry in the ledger.
        let remote_starts = match kept.is_empty() || has_unsent {
            true => Offsets::new(),
            false => starts_at(&back.source, &back.flow.source, &kept).await?,
        };
        let is_new_cluster = forward.stored_topics().await?.is_empty();
        let recreated = recreated_partitions(&forward).await?;
        let (mut copied_twice, mut records) = (Offsets::new(), Vec::new());
        let begins_at_latest = back.flow.may_begin_at_latest();
        let returning = remote_ends.keys().filter(|_| begins_at_latest);
        let returning =
            Vec::from_iter(returning.map(|(topic, partition)| (back.remote_topic(topic), *partition)));
        for place in BTreeSet::from_iter(copied.keys().chain(home_ends.keys()).chain(&returning)) {
            let remote = (forward.remote_topic(&place.0), place.1);
            let (Some(topic), Some(end)) = (metadata.topics.get(&remote.0), remote_ends.get(&remote)) else {
                continue;
            };
            let opened_id = point.topic_id(&remote.0);
            // A position in an earlier topic of this name, as after a recopy, means nothing.
            let is_valid = |known: &&StoredPosition| match back.flow.keeps_offsets(&remote.0) {
                true => has_begun(known, topic.id),
                false => {
                    known.source_topic_id == topic.id
                        || opened_id.is_none_or(|id| *id == known.source_topic_id.to_string())
                }
            };
            let mut facts = PartitionFacts::default();
            facts.copied = copied.get(place).map(|at| Point::new(at.source_offset, at.target_offset));
            facts.returned =
                begun.get(&remote).filter(is_valid).map(|at| Point::new(at.target_offset, at.source_offset));
            let damage = repair.as_ref().and_then(|repair| repair.damage(place));
            facts.lost = damage.map(|damage| Point::new(damage.lost_from, damage.refill_from));
            facts.switched_at = point.end_of(&remote.0, remote.1);
            // Without a stored id, a position that had to be discarded is the only sign.
            let is_discarded =
                facts.copied.is_some() && facts.returned.is_none() && begun.contains_key(&remote);
            facts.is_recreated = opened_id.map_or(is_discarded, |id| *id != topic.id.to_string());
            facts.is_home_recreated = recreated.contains(place);
            facts.home_end = home_ends.get(place).copied().unwrap_or(0);
            facts.remote_start = remote_starts.get(&remote).copied();
            facts.keeps_offsets = back.flow.keeps_offsets(&remote.0);
            facts.has_anonymous_copies = !forward.flow.has_producer_id();
            facts.may_have_unsent = has_unsent || was_two_way;
            facts.has_refilled =
                is_new_cluster || begun.get(&remote).is_some_and(|known| known.refill().end > 0);

            facts.was_copying = was_copying;
            facts.begins_at_latest = begins_at_latest;
            let earlier_refill =
                begun.get(&remote).filter(is_valid).map(StoredPosition::refill).unwrap_or_default();
            facts.refilled_until = damage
                .filter(|damage| {
                    earlier_refill.start <= damage.kept_copies_until.unwrap_or(damage.refill_from)
                })
                .map(|_| earlier_refill.end);
            let Some(start) = facts.start() else { continue };
            if facts.is_recreated {
                findings.note_gap(format!(
                    "{} was created again after the move, so all its records are appended to {} at {}",
                    remote.0, place.0, back.flow.target
                ));
            }
            let refill = match damage.filter(|_| start.refills) {
                Some(damage) => damage.kept_copies_until.filter(|_| !facts.is_recreated).unwrap_or(0)..*end,
                None => earlier_refill,
            };
            // Without the map of its earlier runs, a group that has yet to read their copies would be moved past them.
            let keeps_map = facts.has_anonymous_copies
                && !start.refills
                && facts.returned.is_some_and(|returned| returned.home <= facts.home_end);
            copied_twice.extend((start.repeated > 0).then(|| (place.clone(), start.repeated)));
            // A flow may have written behind the damage without storing a position there, or from a third cluster.
            let behind_damage =
                damage.map(|damage| damage.lost_from..facts.home_end).filter(|offsets| !offsets.is_empty());
            if let Some(offsets) = behind_damage.filter(|_| start.repeated == 0)
                && begins_with_copy(&forward, place, offsets.clone()).await?
            {
                copied_twice.insert(place.clone(), offsets.end - offsets.start);
            }
            let position = StoredPosition {
                sequences: if facts.keeps_offsets { equal_offsets() } else { Vec::new() },
                map: begun
                    .get(&remote)
                    .filter(|_| keeps_map)
                    .map(|earlier| earlier.map.clone())
                    .unwrap_or_default(),
                ..position_at(topic.id, start.remote_offset, facts.home_end)
            }
            .replacing(begun.get(&remote))
            .refilling(refill);
            // The flow that has reported a shift rests from now on. A complete refill repairs it.
            let shifted = copied
                .get(place)
                .filter(|_| !facts.is_recreated && facts.lost.is_none_or(|lost| lost.home > 0));
            let position = shifted.and_then(|copied| position.with_shifts_of(copied)).unwrap_or(position);
            records.push((remote, position));
        }
        if !copied_twice.is_empty() {
            findings.note_gap(format!("flows had written to {} before the refill began, so the records at some offsets may be there twice: {}", back.flow.target, named(&copied_twice)));
        }
        // The source may also have lost records that were never copied, which only its end shows.
        if repair.is_some() || point.is_unplanned {
            let mut intact_until = home_ends.clone();
            intact_until.extend(
                repair
                    .iter()
                    .flat_map(|repair| repair.places())
                    .map(|(place, damage)| (place, damage.lost_from)),
            );
            lost_offsets::rewind_at_source(self, &intact_until, findings).await?;
        }
        if has_unsent {
            let first_positions =
                records.iter().filter(|(place, at)| at.refill().is_empty() && !begun.contains_key(place));
            settle::record_passed(
                self,
                &back,
                &first_positions.map(|(place, at)| (place.clone(), at.source_offset)).collect(),
                findings,
            )
            .await?;
        }
        if let Some(repair) = &repair {
            settle::skip_outdated_refill(self, repair, findings).await?;
        }
        if !forward.flow.has_producer_id() {
            let starts = records.iter().map(|(place, at)| (place.clone(), at.source_offset)).collect();
            let withdrawn =
                self.context.control.withdraw_resets(&flow, &starts).await.map_err(NotDone::not_yet)?;
            if !withdrawn.is_empty() {
                findings.note(format!("resets of {flow} from before the move were withdrawn, because they would have copied records back to their origin: {}", named(&withdrawn)));
            }
        }
        back.store_positions(records).await?;
        match repair {
            Some(repair) => self.note_refill_begun(repair).await,
            None => Ok(()),
        }
    }

    /// With equal offsets, moves a reverse flow that has unsent records of its own over the offsets that its source has deleted. It would
    /// otherwise take all that lies behind its position at home for its own fillers, and delete the records that exist only there.
    pub(super) async fn pass_expired_jump(&self) -> Result<(), NotDone> {
        if !self.flow()?.may_keep_offsets() {
            return Ok(());
        }
        let (forward, back) = (self.leg(Direction::Forward).await?, self.leg(Direction::Back).await?);
        let home_ends = forward.ends(&forward.topics().await?, IsolationLevel::ReadUncommitted).await?;
        let mut places = places_of(&back.source, &back.topics().await?).await;
        places.retain(|(topic, _)| back.flow.keeps_offsets(topic));
        let (copied, begun, point) = (forward.stored().await?, back.stored().await?, self.switch_point()?);
        let (mut records, mut losses) = (Vec::new(), Vec::new());
        for (remote, start) in starts_at(&back.source, &back.flow.source, &places).await? {
            let home = (back.remote_topic(&remote.0), remote.1);
            let (Some(copied), Some(earlier), Some(home_end)) =
                (copied.get(&home), begun.get(&remote), home_ends.get(&home))
            else {
                continue;
            };
            let mut facts = PartitionFacts::default();
            facts.copied = Some(Point::new(copied.source_offset, copied.target_offset));
            facts.returned = Some(Point::new(earlier.target_offset, earlier.source_offset));
            (facts.home_end, facts.remote_start, facts.keeps_offsets) = (*home_end, Some(start), true);
            facts.switched_at = point.end_of(&remote.0, remote.1);
            let Some(start) = facts.start() else { continue };
            losses.extend(
                (earlier.source_offset < copied.target_offset)
                    .then(|| (remote.clone(), earlier.source_offset, copied.target_offset - 1)),
            );
            let position = StoredPosition {
                sequences: equal_offsets(),
                ..position_at(earlier.source_topic_id, start.remote_offset, *home_end)
            };
            records.push((remote, position.replacing(Some(earlier)).refilling(earlier.refill())));
        }
        back.report_losses(&self.context, StateName::RetentionGap, losses).await?;
        back.store_positions(records).await
    }

    /// Tells a flow since when its source has had anything new to copy. It would otherwise count the time of its rest as lag, and report
    /// missed tombstones.
    pub(super) async fn note_reopened(&self, direction: Direction) -> Result<(), NotDone> {
        let at_ms = match direction {
            Direction::Forward => Some(self.asked.started_at_ms),
            Direction::Back => self.switch_point()?.at_ms,
        };
        let (Some(at_ms), leg) = (at_ms, self.leg(direction).await?) else { return Ok(()) };
        // Without this note the flow is only more cautious, so hidden configs must not keep it from running.
        let mut topics =
            compacted_topics(&leg, leg.topics().await?.into_iter().collect()).await.unwrap_or_default();
        // A partition that has lost only some records needs older tombstones too.
        let repair = self.pending_repair()?.unwrap_or_default();
        let shortened = BTreeSet::from_iter(
            repair.places().filter(|(_, damage)| damage.lost_from > 0).map(|((topic, _), _)| topic),
        );
        topics.retain(|topic| !shortened.contains(&leg.remote_topic(topic)));
        leg.write_state(
            topics.iter().map(|topic| reopened_record(&leg.flow.id(), topic, at_ms)).collect(),
            &[],
        )
        .await
    }

    /// Whether the running reverse flow has yet to begin a partition with equal offsets, which it may be unable to do automatically.
    pub(super) async fn reverse_lacks_positions(&self) -> Result<bool, NotDone> {
        if !self.flow()?.may_keep_offsets() {
            return Ok(false);
        }
        let (forward, back) = (self.leg(Direction::Forward).await?, self.leg(Direction::Back).await?);
        let (topics, begun, metadata) =
            (back.topics().await?, back.stored().await?, back.source.metadata().await);
        let home_ends = forward.ends(&forward.topics().await?, IsolationLevel::ReadUncommitted).await?;
        Ok(places_of(&back.source, &topics).await.iter().any(|remote| {
            let place = (back.remote_topic(&remote.0), remote.1);
            back.flow.keeps_offsets(&remote.0)
                && home_ends.get(&place) > Some(&0)
                && !begun
                    .get(remote)
                    .zip(metadata.topics.get(&remote.0))
                    .is_some_and(|(known, topic)| has_begun(known, topic.id))
        }))
    }

    /// Gives the flow first positions for the partitions with equal offsets that were created while the target was active. The reverse
    /// flow has copied them to the source, and without a position the flow would refuse a remote partition that has records.
    pub(super) async fn position_new_partitions(&self) -> Result<(), NotDone> {
        if !self.flow()?.may_keep_offsets() {
            return Ok(());
        }
        let (forward, back) = (self.leg(Direction::Forward).await?, self.leg(Direction::Back).await?);
        let (topics, begun, returned) =
            (forward.topics().await?, forward.stored().await?, back.stored().await?);
        let metadata = forward.source.metadata().await;
        let mut records = Vec::new();
        for name in topics.into_iter().filter(|topic| forward.flow.keeps_offsets(topic)) {
            let Some(topic) = metadata.topics.get(&name) else { continue };
            let remote = forward.remote_topic(&name);
            for &partition in topic.partitions.keys() {
                let earlier = begun.get(&(name.clone(), partition));
                let copied =
                    returned.get(&(remote.clone(), partition)).filter(|copied| copied.alignment().is_some());
                let Some(copied) = copied else { continue };
                // The reverse flow has created a deleted topic again if applications have used its copy.
                let is_level = copied.source_offset == copied.target_offset;
                if earlier.is_some_and(|known| {
                    has_begun(known, if is_level { topic.id } else { known.source_topic_id })
                }) {
                    continue;
                }
                // After a shift, the flow passes the returned records between the two ends and fills their offsets.
                let offset = copied.source_offset.min(copied.target_offset);
                records.push((
                    (name.clone(), partition),
                    StoredPosition { sequences: equal_offsets(), ..position_at(topic.id, offset, offset) }
                        .replacing(earlier),
                ));
            }
        }
        forward.store_positions(records).await
    }

    /// Lets the flow continue behind what has returned from a recreated topic. Its old position and map would send groups to other records.
    pub(super) async fn position_recreated_topics(&self, findings: &mut Findings) -> Result<(), NotDone> {
        let recreated = self.recreated_topics().await?;
        if recreated.is_empty() {
            return Ok(());
        }
        let (forward, returned) =
            (self.leg(Direction::Forward).await?, self.leg(Direction::Back).await?.stored().await?);

        let mut records = Vec::new();
        for ((topic, partition), earlier) in forward.stored().await? {
            let remote = (forward.remote_topic(&topic), partition);
            let Some(returned) = returned.get(&remote).filter(|_| recreated.contains(&remote.0)) else {
                continue;
            };
            let (flow, source, target) = (self.id.clone(), &forward.flow.source, &forward.flow.target);
            // A reverse flow cannot recopy a topic, so it must not stop at the unequal offsets.
            let (advice, pads) = match self.context.control.is_derived(&flow) {
                true => (String::new(), forward.flow.keeps_offsets(&topic)),
                false => (format!("; to copy them, run `strait repair recopy {flow} {topic}`"), false),
            };
            findings.note_gap(format!(
                "{} was created again at {target}, so it lacks the older records that {source} still has{advice}",
                remote.0
            ));
            let source_offset = returned.target_offset.max(earlier.source_offset);
            let position = StoredPosition {
                sequences: if pads { equal_offsets() } else { Vec::new() },
                ..position_at(earlier.source_topic_id, source_offset, returned.source_offset)
            };
            records.push(((topic, partition), position.replacing(Some(&earlier))));
        }
        forward.store_positions(records).await
    }

    /// Has the flow report the records that the reverse flow has copied to other offsets, since that flow is paused from now on.
    pub(super) async fn carry_shifts_back(&self) -> Result<(), NotDone> {
        if !self.flow()?.may_keep_offsets() {
            return Ok(());
        }
        let (forward, back) = (self.leg(Direction::Forward).await?, self.leg(Direction::Back).await?);
        let returned = back.stored().await?;
        let records = forward.stored().await?.into_iter().filter_map(|((topic, partition), position)| {
            let position =
                position.with_shifts_of(returned.get(&(forward.remote_topic(&topic), partition))?)?;
            Some(((topic, partition), position))
        });
        forward.store_positions(records.collect()).await
    }
}

/// Whether a flow has written the first record at these offsets of the source.
async fn begins_with_copy(leg: &Leg, place: &Place, offsets: Range<i64>) -> Result<bool, NotDone> {
    let all = leg.source_reader(place).committed();
    let Some(first) = first_in(&all, offsets).await.map_err(NotDone::not_yet)? else { return Ok(false) };
    let originals = all.without(leg.producers_at_source().await?.into());
    Ok(first_in(&originals, first.offset..first.offset + 1).await.map_err(NotDone::not_yet)?.is_none())
}

/// A flow stores a position before it has found out whether it can keep the offsets of a partition.
fn has_begun(position: &StoredPosition, topic_id: Uuid) -> bool {
    [topic_id, Uuid::ZERO].contains(&position.source_topic_id)
        && (position.source_offset > 0 || position.alignment().is_some())
}
