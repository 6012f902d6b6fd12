//! Finds the copies in a standby's logs by the offset map of the flow that has written them.

use std::collections::BTreeMap;
use std::sync::Arc;

use strait_failover::copies::Copies;
use strait_failover::operation::Direction;

use super::aside;
use super::outcome::NotDone;
use super::progress::{Leg, Offsets, Place, READ_AT_ONCE, selection_of, starts_at};
use super::steps::Steps;
use crate::failover::records::NO_PRODUCER_ID;

/// A probe takes one round trip and the memory of one batch.
const PROBED_AT_ONCE: usize = 4 * READ_AT_ONCE;

/// The copies behind the positions of a resting flow. `opposite` is the direction of the flow that has written them.
pub(super) async fn behind_positions(
    steps: &Steps,
    leg: &Leg,
    opposite: Direction,
) -> Result<BTreeMap<Place, Copies>, NotDone> {
    let (writer, context) = (steps.leg(opposite).await?, &steps.context);
    let (positions, ends) = (leg.stored_as(|at| at.source_offset).await?, leg.ends_to_copy().await?);
    let mut written = steps.offset_map(opposite).await?.written().await?;
    let set_aside = aside::stored(context, &leg.flow)?.unwrap_or_default().last_offsets();
    let opened = match opposite {
        Direction::Back => steps.switch_point()?,
        Direction::Forward => steps.opposite_switch_point()?.unwrap_or_default(),
    };
    let is_anonymous = !writer.flow.has_producer_id();
    let running = context.applied_flow(&writer.flow.id()).filter(|flow| !flow.paused);
    let running = running.as_ref().map(selection_of).transpose()?;

    let (mut found, mut lasts) = (BTreeMap::new(), Offsets::new());
    for (place, end) in ends {
        let original = (leg.remote_topic(&place.0), place.1);
        let (position, behind_aside) =
            (positions.get(&place).copied().unwrap_or(0), set_aside.get(&place).map_or(0, |last| last + 1));
        // A map with equal offsets also covers the jump of a failover, in which the unsent records lie.
        let first = match writer.flow.keeps_offsets(&original.0) {
            true => opened.end_of(&original.0, original.1).unwrap_or(0).max(behind_aside).max(position),
            false => position,
        };
        let mut copies = written.remove(&original).unwrap_or_default().within(first..end);
        lasts.extend(copies.span().map(|span| (place.clone(), span.end - 1)));
        // Copies without a producer id look like the records of applications. So those that a crash has doubled must not be read either,
        // nor those that no stored map has yet.
        if is_anonymous && steps.is_examined(leg) {
            let span = copies.span().unwrap_or(position..position);
            let is_growing = running.as_ref().is_some_and(|selection| selection.moves(&original.0));
            let unmapped = span.start.max(behind_aside)..if is_growing { end } else { span.end };
            copies = copies.ranges().iter().cloned().chain([unmapped]).collect();
        }
        found.extend(copies.span().map(|_| (place, copies)));
    }
    for place in overwritten(leg, lasts, is_anonymous).await? {
        found.remove(&place);
    }
    Ok(found)
}

/// The partitions that have another record in the place of their last copy. A log loses records from its end, so that copy vouches for the
/// earlier ones.
async fn overwritten(leg: &Leg, mut lasts: Offsets, is_anonymous: bool) -> Result<Vec<Place>, NotDone> {
    if lasts.is_empty() {
        return Ok(Vec::new());
    }
    let starts = starts_at(&leg.source, &leg.flow.source, &Vec::from_iter(lasts.keys().cloned())).await?;
    lasts.retain(|place, last| starts.get(place) <= Some(last));
    let mut writers = leg.returning_producers().await?;
    writers.extend(is_anonymous.then_some(NO_PRODUCER_ID));
    let writers = &Arc::new(writers);
    let probed =
        leg.read_each_from(leg.flow.isolation.into(), lasts, PROBED_AT_ONCE, |(place, last)| async move {
            let reader =
                leg.source_reader(&place).with_isolation(leg.flow.isolation.into()).without(writers.clone());
            let no_leader = || NotDone::not_yet(format!("{}-{} has no leader", place.0, place.1));
            let leader = reader.known_leader().await.ok_or_else(no_leader)?;
            let batch = reader.batch_at(&leader, last).await.map_err(NotDone::not_yet)?;
            Ok(batch
                .is_none_or(|batch| batch.records.iter().any(|record| record.offset <= last))
                .then_some(place))
        });
    Ok(probed.await?.into_iter().flatten().collect())
}
