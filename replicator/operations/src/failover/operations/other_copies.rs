//! Copies that another replicator has written behind a flow's position, if a failover came before the flow had dealt with them. Their
//! originals are no unsent records, and the way back must not take them for new ones.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use strait_failover::reverse_start::Point;
use strait_failover::switch_point::SwitchPoint;
use strait_replicator_core::matching::{Likeness, Timestamps};
use strait_replicator_flow::partition_reader::{PartitionReader, first_in};

use super::outcome::NotDone;
use super::progress::{
    Leg, Offsets, has_topic, lacks_partition, named, places_of, position_at, read_each, read_from,
};
use crate::failover::producers::producers_in;

/// The copies that are kept in memory at a time.
const COMPARED_AT_ONCE: usize = 20_000;
/// The other replicator may have changed the timestamps.
const LIKENESS: Likeness = Likeness::Whole(Timestamps::Replaced);

/// Moves the positions of a held flow behind them. Describes the partitions in which that replicator has skipped records.
pub(super) async fn pass(
    leg: &Leg,
    topics: &[String],
    opened: &SwitchPoint,
) -> Result<Option<String>, NotDone> {
    let (stored, at_source, at_target) =
        (&leg.stored().await?, &leg.source.metadata().await, leg.target.metadata().await);
    let beyond = places_of(&leg.source, topics).await.into_iter().filter_map(|place| {
        let remote = (leg.remote_topic(&place.0), place.1);
        let (from, until) = match stored.get(&place) {
            Some(at) if !has_topic(at_source, &place.0, at.source_topic_id) => return None,
            Some(at) => (Point::new(at.source_offset, at.target_offset), opened.long_end(&remote)?),
            None => (Point::new(0, 0), opened.end_of(&remote.0, remote.1)?),
        };
        let can_have_copies =
            !leg.flow.keeps_offsets(&place.0) && !lacks_partition(&at_target, &remote.0, remote.1);
        (can_have_copies && from.remote < until).then_some((place, from, until))
    });
    let beyond = Vec::from_iter(beyond);
    if beyond.is_empty() {
        return Ok(None);
    }
    let of_flows = &Arc::new(producers_in(&*leg.target_state().await?));
    let returned = &Arc::new(leg.producers_at_source().await?);
    let passed = read_each(beyond, |(place, from, until)| async move {
        let copies = leg.target_reader(&place).committed();
        let of_others = first_in(&copies.clone().without(of_flows.clone()), from.remote..until).await;
        let Some(first) = of_others.map_err(NotDone::not_yet)? else { return Ok(None) };
        let originals = leg.copied_reader(&place).committed().without(returned.clone());
        let (end, has_hole) = ends_of_copy((&originals, from.home), (&copies, from.remote..until)).await?;
        let topic = at_source.topics.get(&place.0).filter(|_| end.remote > first.offset);
        let position =
            topic.map(|topic| position_at(topic.id, end.home, end.remote).replacing(stored.get(&place)));
        Ok::<_, NotDone>(position.map(|position| (place, position, has_hole)))
    });
    let passed = Vec::from_iter(passed.await?.into_iter().flatten());
    let holes = passed.iter().filter(|(.., has_hole)| *has_hole);
    let holes = Offsets::from_iter(holes.map(|(place, position, _)| (place.clone(), position.source_offset)));
    leg.store_positions(passed.into_iter().map(|(place, position, _)| (place, position)).collect()).await?;
    Ok((!holes.is_empty()).then(|| {
        format!(
            "another replicator has skipped records, so all from these offsets on count as unsent, although {} has some of them: {}",
            leg.flow.target,
            named(&holes)
        )
    }))
}

/// The first original that has no copy, and the first record among the `offsets` that has no original. Other replicators skip and repeat
/// records, so the logs need not agree up to there. Also returns whether a later original has a copy.
async fn ends_of_copy(
    (originals, from): (&PartitionReader, i64),
    (copies, offsets): (&PartitionReader, Range<i64>),
) -> Result<(Point, bool), NotDone> {
    let (mut end, mut searched_until, mut has_hole) =
        (Point::new(from, offsets.start), from - COMPARED_AT_ONCE as i64, false);
    loop {
        let mut part = Vec::new();
        read_from(copies, end.remote, |copy| {
            part.extend(offsets.contains(&copy.offset).then(|| (copy.offset, LIKENESS.fingerprint(&copy))));
            offsets.contains(&copy.offset) && part.len() < COMPARED_AT_ONCE
        })
        .await?;
        let mut unmatched = BTreeMap::new();
        part.iter().for_each(|(_, copy)| *unmatched.entry(*copy).or_insert(0) += 1);
        let (mut lacking, mut misses) = (BTreeSet::from_iter(unmatched.keys().copied()), 0);
        read_from(originals, searched_until, |original| {
            let fingerprint = LIKENESS.fingerprint(&original);
            match unmatched.get_mut(&fingerprint).filter(|copies| **copies > 0) {
                Some(copies) => {
                    (*copies, searched_until) = (*copies - 1, original.offset + 1);
                    lacking.remove(&fingerprint);
                    end.home = if has_hole { end.home } else { searched_until.max(from) };
                }
                None if original.offset < from => {}
                None if lacking.is_empty() => return false,
                None => (has_hole, misses) = (true, misses + 1),
            }
            misses < COMPARED_AT_ONCE
        })
        .await?;
        let copied = part.iter().take_while(|(_, copy)| !lacking.contains(copy));
        end.remote = copied.last().map_or(end.remote, |(offset, _)| offset + 1);
        if part.len() < COMPARED_AT_ONCE || !lacking.is_empty() {
            return Ok((end, end.home < searched_until));
        }
    }
}
