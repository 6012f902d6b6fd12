//! Gives the flow that starts after a move its positions. `strait-failover` has the rule.
//!
//! As in that rule, *home* is the flow's target, which clients have left, and the *remote* partitions are those of its source.

use std::collections::BTreeSet;
use std::ops::Range;

use strait_client::{IsolationLevel, ListOffsetsAt};
use strait_failover::operation::Direction;
use strait_failover::repair::Damage;
use strait_failover::report::Findings;
use strait_failover::reverse_start::{PartitionFacts, Point};
use strait_replicator_core::copy::StateName;
use strait_replicator_core::state_record::StoredPosition;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::lacks_latest_ends;
use strait_replicator_flow::partition_reader::first_in;
use strait_wire::ids::Uuid;

use super::deleted_topics::recreated_partitions;
use super::late_batches::note_anonymous_batches;
use super::lost_offsets;
use super::outcome::NotDone;
use super::progress::{Leg, Offsets, Place, equal_offsets, named, places_of, position_at, starts_at};
use super::starting::Starting;
use super::steps::Steps;

/// The positions that a flow needs.
#[derive(Default)]
struct Chosen {
    /// Of partitions that begin somewhere else than the flow has stored.
    starts: Vec<(Place, StoredPosition)>,
    /// Of the others, if they take over a shift that the opposite flow has reported until now.
    shifted: Vec<(Place, StoredPosition)>,
    /// Partitions whose stored position means nothing any more, and which begin as new ones do.
    discarded: Vec<Place>,
}

/// Lets the flow begin where the copy ended, or where its target has to be refilled.
pub(super) async fn set(steps: &Steps, starting: &Starting, findings: &mut Findings) -> Result<(), NotDone> {
    let (Starting { leg, opposite, opened, .. }, refill) = (starting, starting.refill());
    let home_ends = ends_of(opposite).await?;
    // Home may also have lost records that were never copied, which only its end shows.
    if refill.is_some() || opened.is_unplanned {
        let mut intact_until = home_ends.clone();
        let damaged = refill.iter().flat_map(|repair| repair.places());
        intact_until.extend(damaged.map(|(place, damage)| (place, damage.lost_from)));
        lost_offsets::rewind_at_source(steps, &intact_until).await?;
    }
    if !starting.is_inverse {
        let Some(repair) = refill else { return Ok(()) };
        findings.note_gap(
            "Strait does not restore lost records between clusters that replicate in both \
             directions, so the source still lacks the records that it lost"
                .to_owned(),
        );
        return steps.note_refill_begun(repair.clone()).await;
    }
    let Chosen { mut starts, shifted, discarded } = choose(steps, starting, &home_ends, findings).await?;

    if !opposite.flow.has_producer_id() {
        note_anonymous_batches(opposite, findings).await?;
        let (id, offsets) =
            (leg.flow.id(), starts.iter().map(|(place, at)| (place.clone(), at.source_offset)).collect());
        let withdrawn =
            steps.context.control.withdraw_resets(&id, &offsets).await.map_err(NotDone::not_yet)?;
        if !withdrawn.is_empty() {
            findings.note(format!("resets of {id} from before the move were withdrawn, because they would have copied records back to their origin: {}", named(&withdrawn)));
        }
    }
    starts.extend(shifted);
    leg.remove_positions(discarded).await?;
    leg.store_positions(starts).await?;
    match refill {
        Some(repair) => steps.note_refill_begun(repair.clone()).await,
        None => Ok(()),
    }
}

/// Gathers the facts of each partition, and asks the rule.
async fn choose(
    steps: &Steps,
    starting: &Starting,
    home_ends: &Offsets,
    findings: &mut Findings,
) -> Result<Chosen, NotDone> {
    let Starting { leg, opposite, opened, .. } = starting;
    let remote_ends = ends_of(leg).await?;
    let (metadata, begun, copied) =
        (leg.source.metadata().await, leg.stored().await?, opposite.newest_stored().await?);
    let kept = Vec::from_iter(remote_ends.keys().filter(|(topic, _)| leg.flow.keeps_offsets(topic)).cloned());
    // Records that an earlier failover left unsent must not be passed without an entry in the ledger.
    let remote_starts = match kept.is_empty() || starting.has_unsent {
        true => Offsets::new(),
        false => starts_at(&leg.source, &leg.flow.source, &kept).await?,
    };
    // A refill also brings the records of a transaction that has lost its marker, which the flow aborts if it lies behind the position.
    let stable_ends = match starting.refill().is_some() {
        true => opposite.ends(&opposite.topics().await?, IsolationLevel::ReadCommitted).await?,
        false => Offsets::new(),
    };
    let mut emptied = emptied_during_move(steps, starting, home_ends, &remote_ends).await?;
    let home_of = |(topic, partition): &Place| (leg.remote_topic(topic), *partition);
    // A rebuilt home also needs the copies in a partition whose positions the remote cluster has lost, as it can in a power loss.
    let unrecorded = remote_ends.iter().filter(|(remote, end)| {
        let home = home_of(remote);
        **end > 0
            && !copied.contains_key(&home)
            && !begun.contains_key(remote)
            && home_ends.get(&home) <= Some(&0)
    });
    let unrecorded = Vec::from_iter(unrecorded.map(|(remote, _)| remote.clone()));
    if starting.refill().is_some_and(|repair| repair.is_rebuilt) && !unrecorded.is_empty() {
        emptied.extend(starts_at(&leg.source, &leg.flow.source, &unrecorded).await?);
    }
    let is_new_cluster = opposite.stored_topics().await?.is_empty();
    let recreated = recreated_partitions(opposite).await?;
    let of_flow = PartitionFacts {
        may_have_unsent: starting.has_unsent || steps.was_two_way()?,
        has_anonymous_copies: !opposite.flow.has_producer_id(),
        had_anonymous_copies: steps.context.has_copied_anonymously(&opposite.flow),
        was_copying: starting.was_copying,
        begins_at_latest: lacks_latest_ends(&leg.flow, &*leg.target_state().await?),
        can_recopy: !steps.context.control.is_derived(&leg.flow.id()),
        ..PartitionFacts::default()
    };
    let returning =
        remote_ends.keys().filter(|remote| of_flow.begins_at_latest || emptied.contains_key(remote));
    let returning = Vec::from_iter(returning.map(home_of));
    let (mut chosen, mut copied_twice) = (Chosen::default(), Offsets::new());
    for place in BTreeSet::from_iter(copied.keys().chain(home_ends.keys()).chain(&returning)) {
        let remote = (opposite.remote_topic(&place.0), place.1);
        let (Some(topic), Some(end)) = (metadata.topics.get(&remote.0), remote_ends.get(&remote)) else {
            continue;
        };
        let (stored, opened_id, mut facts) = (begun.get(&remote), opened.topic_id(&remote.0), of_flow);
        facts.keeps_offsets = leg.flow.keeps_offsets(&remote.0);
        // A position in an earlier topic of this name, as after a recopy, means nothing.
        let valid = stored.filter(|known| match facts.keeps_offsets {
            true => has_begun(known, topic.id),
            false => {
                known.source_topic_id == topic.id
                    || opened_id.is_none_or(|id| *id == known.source_topic_id.to_string())
            }
        });
        facts.copied = copied.get(place).map(|at| Point::new(at.source_offset, at.target_offset));
        facts.returned = valid.map(|at| Point::new(at.target_offset, at.source_offset));
        let damage = starting.refill().and_then(|repair| repair.damage(place));
        let damage = damage.or(emptied.get(&remote).map(|start| Damage::new(0, *start)));
        facts.lost = damage.map(|damage| Point::new(damage.lost_from, damage.refill_from));
        facts.is_refilling =
            damage.is_none() && starting.repair.as_ref().is_some_and(|repair| repair.damage(place).is_some());
        facts.switched_at = opened.end_of(&remote.0, remote.1);
        // Without a stored id, a position that had to be discarded is the only sign.
        let is_discarded = facts.copied.is_some() && valid.is_none() && stored.is_some();
        facts.is_recreated = opened_id.map_or(is_discarded, |id| *id != topic.id.to_string());
        facts.is_home_recreated = recreated.contains(place);
        facts.is_home_replaced = starting.replaced.contains(&place.0);
        facts.is_home_missing = !home_ends.contains_key(place);
        facts.home_end = home_ends.get(place).copied().unwrap_or(0);
        facts.remote_start = remote_starts.get(&remote).copied();
        facts.has_refilled = is_new_cluster || stored.is_some_and(|known| known.refill().end > 0);
        let earlier_refill = valid.map(StoredPosition::refill).unwrap_or_default();
        facts.refilled_until = damage
            .filter(|damage| earlier_refill.start <= damage.kept_copies_until.unwrap_or(damage.refill_from))
            .map(|_| earlier_refill.end);

        let shifted = copied.get(place).filter(|_| facts.takes_over_shift());
        let Some(start) = facts.start() else {
            let position = valid.zip(shifted).and_then(|(position, copied)| position.with_shifts_of(copied));
            chosen.discarded.extend(is_discarded.then(|| remote.clone()));
            chosen.shifted.extend(position.map(|position| (remote, position)));
            continue;
        };
        note_recreation(&leg.flow, (&remote.0, &place.0), &facts, findings);
        let refill = match damage.filter(|_| start.refills) {
            Some(damage) => damage.kept_copies_until.filter(|_| !facts.is_recreated).unwrap_or(0)..*end,
            None => earlier_refill,
        };
        copied_twice.extend((start.repeated > 0).then(|| (place.clone(), start.repeated)));
        // A flow may have written behind the damage without storing a position there, or from a third cluster.
        let behind_damage =
            damage.map(|damage| damage.lost_from..facts.home_end).filter(|offsets| !offsets.is_empty());
        if let Some(offsets) = behind_damage.filter(|_| start.repeated == 0)
            && begins_with_copy(opposite, place, offsets.clone()).await?
        {
            copied_twice.insert(place.clone(), offsets.end - offsets.start);
        }
        let map = stored.filter(|_| facts.keeps_map(start)).map(|earlier| earlier.map.clone());
        let home_end = stable_ends.get(place).filter(|_| start.refills).copied().unwrap_or(facts.home_end);
        let position = StoredPosition {
            alignment: facts.aligns().then(equal_offsets),
            map: map.unwrap_or_default(),
            ..position_at(topic.id, start.remote_offset, home_end)
        }
        .replacing(stored)
        .refilling(refill);

        let position = shifted.and_then(|copied| position.with_shifts_of(copied)).unwrap_or(position);
        chosen.starts.push((remote, position));
    }
    if !copied_twice.is_empty() {
        findings.note_gap(format!("flows had written to {} before the refill began, so the records at some offsets may be there twice: {}", leg.flow.target, named(&copied_twice)));
    }
    Ok(chosen)
}

/// The log start of each remote partition that home needs again, because it has lost all its records during a planned move.
async fn emptied_during_move(
    steps: &Steps,
    Starting { leg, opposite, direction, repair, .. }: &Starting,
    home_ends: &Offsets,
    remote_ends: &Offsets,
) -> Result<Offsets, NotDone> {
    let is_emptied = match direction {
        // The target stores the operation, which it has then lost too.
        Direction::Forward => steps.placement()?.request().is_some_and(|request| request.has_lost_journal),
        Direction::Back => repair.is_none() && home_ends.is_empty() && opposite.is_source_emptied().await?,
    };
    if !is_emptied {
        return Ok(Offsets::new());
    }
    let is_empty =
        |(topic, partition): &&Place| home_ends.get(&(leg.remote_topic(topic), *partition)) <= Some(&0);
    starts_at(&leg.source, &leg.flow.source, &Vec::from_iter(remote_ends.keys().filter(is_empty).cloned()))
        .await
}

/// Reports a topic that was created again at either cluster, because the two logs then differ.
fn note_recreation(
    flow: &Flow,
    (remote, home): (&str, &str),
    facts: &PartitionFacts,
    findings: &mut Findings,
) {
    let (id, Flow { source, target, .. }) = (flow.id(), flow);
    if facts.is_recreated {
        findings.note_gap(format!(
            "{remote} was created again after the move, so all its records are appended to {home} at {target}"
        ));
    } else if facts.is_home_replaced {
        let advice = match facts.can_recopy {
            true => format!("; to copy them, run `strait repair recopy {id} {remote}`"),
            false => String::new(),
        };
        findings.note_gap(format!(
            "{home} was created again at {target}, so it lacks the older records that {source} still has{advice}"
        ));
    }
}

/// With equal offsets, moves a flow that has unsent records of its own over the offsets that its source has deleted. It would otherwise
/// take all that lies behind its position at home for its own fillers, and delete the records that exist only there.
pub(super) async fn pass_expired_jump(steps: &Steps, starting: &Starting) -> Result<(), NotDone> {
    let Starting { leg, opposite, opened, .. } = starting;
    if !leg.flow.may_keep_offsets() {
        return Ok(());
    }
    let home_ends = ends_of(opposite).await?;
    let mut places = places_of(&leg.source, &leg.topics().await?).await;
    places.retain(|(topic, _)| leg.flow.keeps_offsets(topic));
    let (copied, begun) = (opposite.stored().await?, leg.stored().await?);
    let (mut records, mut losses) = (Vec::new(), Vec::new());
    for (remote, start) in starts_at(&leg.source, &leg.flow.source, &places).await? {
        let home = (leg.remote_topic(&remote.0), remote.1);
        let (Some(copied), Some(earlier), Some(home_end)) =
            (copied.get(&home), begun.get(&remote), home_ends.get(&home))
        else {
            continue;
        };
        let facts = PartitionFacts {
            copied: Some(Point::new(copied.source_offset, copied.target_offset)),
            returned: Some(Point::new(earlier.target_offset, earlier.source_offset)),
            home_end: *home_end,
            remote_start: Some(start),
            keeps_offsets: true,
            switched_at: opened.end_of(&remote.0, remote.1),
            ..PartitionFacts::default()
        };
        let Some(start) = facts.start() else { continue };
        losses.extend(
            (earlier.source_offset < copied.target_offset)
                .then(|| (remote.clone(), earlier.source_offset, copied.target_offset - 1)),
        );
        let position = StoredPosition {
            alignment: Some(equal_offsets()),
            ..position_at(earlier.source_topic_id, start.remote_offset, *home_end)
        };
        records.push((remote, position.replacing(Some(earlier)).refilling(earlier.refill())));
    }
    leg.report_losses(&steps.context, StateName::RetentionGap, losses).await?;
    leg.store_positions(records).await
}

/// Whether the running reverse flow has yet to begin a partition with equal offsets, which it may be unable to do automatically.
pub(super) async fn are_missing_in_reverse(steps: &Steps) -> Result<bool, NotDone> {
    if !steps.flow()?.may_keep_offsets() {
        return Ok(false);
    }
    let (forward, back) = (steps.leg(Direction::Forward).await?, steps.leg(Direction::Back).await?);
    let (topics, begun, metadata) =
        (back.topics().await?, back.stored().await?, back.source.metadata().await);
    let home_ends = ends_of(&forward).await?;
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

async fn ends_of(leg: &Leg) -> Result<Offsets, NotDone> {
    leg.ends(&leg.topics().await?, IsolationLevel::ReadUncommitted).await
}

/// Whether a flow has written the first record at these offsets of the source.
async fn begins_with_copy(leg: &Leg, place: &Place, offsets: Range<i64>) -> Result<bool, NotDone> {
    let all = leg.source_reader(place).committed();
    let log_start = all.offset(ListOffsetsAt::Earliest).await.map_err(NotDone::not_yet)?;
    let Some(first) =
        first_in(&all, offsets.start.max(log_start)..offsets.end).await.map_err(NotDone::not_yet)?
    else {
        return Ok(false);
    };
    let originals = all.without(leg.producers_at_source().await?.into());
    Ok(first_in(&originals, first.offset..first.offset + 1).await.map_err(NotDone::not_yet)?.is_none())
}

/// A flow stores a position before it has found out whether it can keep the offsets of a partition.
fn has_begun(position: &StoredPosition, topic_id: Uuid) -> bool {
    [topic_id, Uuid::ZERO].contains(&position.source_topic_id)
        && (position.source_offset > 0 || position.alignment.is_some())
}
