//! Looks for the records that other producers have written to the copies to which clients move. The audit may not have seen them yet, and
//! no longer looks for them once clients write there.

use std::collections::BTreeMap;

use strait_client::IsolationLevel;
use strait_failover::operation::Direction;
use strait_failover::switch_point::SwitchPoint;
use strait_replicator_flow::configuration::Routes;

use super::outcome::NotDone;
use super::progress::{Leg, Offsets, Place, ends_at, lacks_partition, named, read_each, starts_at};
use super::steps::Steps;
use crate::failover::producers::producers_in;
use crate::failover::verification::{Losses, Strays, UncopiedOffsets};

/// When a move looks, which decides where the copies end.
#[derive(Clone, Copy)]
pub(super) enum Moment<'a> {
    /// The flow is still writing. What is read now need not be read while producers wait.
    BeforeClosing,
    Drained,
    AfterFailover(&'a SwitchPoint),
}

/// Enters such records among the flow's findings, and describes them.
pub(super) async fn find(
    steps: &Steps,
    direction: Direction,
    moment: Moment<'_>,
) -> Result<Option<String>, NotDone> {
    let leg = &steps.leg(direction).await?;
    // Copies without a producer id look like such records. At a side that a failover has left, they count as unsent.
    let is_anonymous = !leg.flow.has_producer_id() || steps.context.has_copied_anonymously(&leg.flow);
    if is_anonymous || steps.placement()?.site(&leg.flow.target).has_unsent {
        return Ok(None);
    }
    let mut uncopied = uncopied_offsets(steps, leg, moment).await?;
    let mut searched_until = steps.searched_for_strays.lock().await;
    uncopied.retain(|place, offsets| {
        offsets.begin_at(searched_until.get(place).copied().unwrap_or(0));
        !offsets.ranges.is_empty()
    });
    let ends =
        uncopied.iter().filter_map(|(place, offsets)| Some((place.clone(), offsets.ranges.last()?.end)));
    let ends = Offsets::from_iter(ends);
    if uncopied.is_empty() {
        return Ok(None);
    }
    // What clients wrote in an earlier stay has been copied to the other side.
    let stayed_until =
        steps.leg(direction.opposite()).await?.stored_as(|position| position.source_offset).await?;
    let is_first_stay = steps.placement()?.term() == u64::from(matches!(moment, Moment::AfterFailover(_)));
    // The flow of another daemon may copy them back.
    let has_way_back = is_first_stay && !leg.returning_producers().await?.is_empty();
    let remote_of = |place: &Place| (leg.remote_topic(&place.0), place.1);
    let at_target =
        leg.target.refresh(None).await.map_err(|error| NotDone::at_cluster(&leg.flow.target, &error))?;
    let mut existing = Vec::from_iter(uncopied.keys().map(remote_of));
    existing.retain(|(topic, partition)| !lacks_partition(&at_target, topic, *partition));
    let starts = starts_at(&leg.target, &leg.flow.target, &existing).await?;
    let uncopied = uncopied.into_iter().filter_map(|(place, mut offsets)| {
        let remote = remote_of(&place);
        let from = if is_first_stay { 0 } else { *stayed_until.get(&remote)? }.max(*starts.get(&remote)?);
        offsets.begin_at(from);
        (!has_way_back || offsets.remote_topic != place.0).then_some((place, offsets))
    });
    let of_flows = &producers_in(&*leg.target_state().await?);
    let strays = &Strays::new(&steps.context, leg.flow.id(), &leg.target, of_flows);
    let found = read_each(Vec::from_iter(uncopied), |(place, mut offsets)| async move {
        let first = strays.record(&place, &mut offsets).await.map_err(NotDone::not_yet)?;
        Ok(first.map(|first| ((offsets.remote_topic, place.1), first)))
    });
    let (found, id) = (Offsets::from_iter(found.await?.into_iter().flatten()), leg.flow.id());
    if found.is_empty() {
        searched_until.extend(ends);
        return Ok(None);
    }
    Ok(Some(format!(
        "another producer has written to copies at {} from these offsets on: {}; `strait status {id} losses` lists them",
        leg.flow.target,
        named(&found)
    )))
}

/// Describes those that were found when clients came to the side that they are now leaving. No check of the running flow shows them.
pub(super) fn unaccepted(losses: &Losses, resting: &str) -> Option<String> {
    let open = losses.open_strays(resting);
    (!open.is_empty()).then(|| {
        format!(
            "nobody has accepted the records that another producer wrote to copies before clients moved there: {}; \
             `strait status {resting} losses` lists them",
            named(&open)
        )
    })
}

/// The newest offsets of each remote partition that hold no copy of the flow.
async fn uncopied_offsets(
    steps: &Steps,
    leg: &Leg,
    moment: Moment<'_>,
) -> Result<BTreeMap<Place, UncopiedOffsets>, NotDone> {
    let (context, flow) = (&steps.context, &leg.flow);
    let mut outlines = leg
        .stored_as(|position| (position.offset_map().outline(position.target_offset), position.target_offset))
        .await?;
    let shown = context.status.flow(&flow.id()).filter(|_| !matches!(moment, Moment::AfterFailover(_)));
    for one in shown.into_iter().flat_map(|status| status.partitions) {
        let place = (one.topic, one.partition);
        if let Some(newer) = one.map.zip(one.target_offset).filter(|_| leg.selection().moves(&place.0)) {
            outlines.insert(place, newer);
        }
    }
    // In a ring or a two-way pair, applications rightly write there.
    let (applied, takes_turns) = (context.control.applied_flows(), steps.takes_turns()?);
    let routes =
        Routes::new(applied.flows.iter().filter(|other| other.pair_id() != flow.pair_id() || !takes_turns));
    outlines.retain(|(topic, _), _| routes.hops_back(flow, topic, &leg.remote_topic(topic)).is_none());
    let ends = match moment {
        Moment::BeforeClosing | Moment::AfterFailover(_) => Offsets::new(),
        Moment::Drained => {
            let mut topics = Vec::from_iter(outlines.keys().map(|(topic, _)| leg.remote_topic(topic)));
            topics.dedup();
            ends_at(&leg.target, &flow.target, &topics, IsolationLevel::ReadUncommitted).await?
        }
    };
    let uncopied = outlines.into_iter().filter_map(|(place, (outline, position))| {
        let remote = (leg.remote_topic(&place.0), place.1);
        let (end, last_end) = match moment {
            Moment::BeforeClosing => (position, position),
            Moment::Drained => (*ends.get(&remote)?, i64::MAX),
            Moment::AfterFailover(opened) => {
                (opened.end_of(&remote.0, remote.1)?, opened.long_end(&remote).unwrap_or(0))
            }
        };
        let ranges = outline.gaps.into_iter().rev().chain(Some(position..last_end));
        let ranges = ranges.map(|range| range.start..range.end.min(end)).filter(|range| !range.is_empty());
        Some((place, UncopiedOffsets { remote_topic: remote.0, ranges: ranges.collect() }))
    });
    Ok(uncopied.collect())
}
