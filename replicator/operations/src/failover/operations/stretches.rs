//! Finds out which cluster has which offsets of a source that clients have left. `strait-failover` has the rule.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use strait_failover::operation::Direction;
use strait_failover::repair::Repair;
use strait_failover::report::Findings;
use strait_failover::reverse_start::Point;
use strait_failover::stretches::{Stretches, Whereabouts};
use strait_replicator_core::copy::StateName;
use strait_replicator_flow::flow::Direction::{ToSource, ToTarget};
use strait_replicator_flow::partition_reader::PartitionReader;
use tokio::sync::OnceCell;

use super::aside;
use super::outcome::NotDone;
use super::progress::{Leg, Offsets, Place, ends_at, has_topic, read_from, selection_of};
use super::steps::Steps;

/// Divides each partition, and enters the offsets that the target will never get into the ledger and the report.
pub(super) async fn account(
    steps: &Steps,
    leg: &Leg,
    (starts, ends): (&Offsets, &Offsets),
    copied_until: Offsets,
    repair: Option<&Repair>,
    findings: &mut Findings,
) -> Result<BTreeMap<Place, Stretches>, NotDone> {
    let (id, source, target) = (&steps.id, &leg.flow.source, &leg.flow.target);
    // Clients may have failed over to a cluster that was rebuilt since the opposite flow copied from it.
    let (sent, received) = (leg.stored().await?, steps.leg(Direction::Back).await?.newest_stored().await?);
    let (opposite, opened) = (steps.context.applied_flow(&leg.flow.reversed().id()), steps.switch_point()?);
    // The opposite flow can run for other topics than those that have failed over.
    let receiving = opposite.as_ref().filter(|flow| !flow.paused).map(selection_of).transpose()?;
    let is_way_back = steps.context.control.is_derived(id);
    let back = steps.context.control.wanted(&leg.flow.reversed().id());
    let was_target_lost = back.is_held && back.has_unsent;
    let arrival = steps.opposite_switch_point()?.filter(|_| is_way_back);
    // A failover finds its topics by their positions, so it notes no ends if a wiped target has yet to get those again.
    let metadata = leg.source.metadata().await;
    let is_unnoted = |place: &Place| {
        sent.get(place).is_some_and(|at| has_topic(&metadata, &place.0, at.source_topic_id))
            && !opened.ends.contains_key(&leg.remote_topic(&place.0))
    };
    let readable = match opened.is_unplanned && (is_way_back || ends.keys().any(is_unnoted)) {
        true => readable_ends(leg, ends).await?,
        false => Offsets::new(),
    };
    let aside = aside::stored(&steps.context, &leg.flow)?.unwrap_or_default();
    let (mut found, mut ended_refills, returning) = (BTreeMap::new(), Vec::new(), OnceCell::new());
    for (place, copied_until) in copied_until {
        let remote = (leg.remote_topic(&place.0), place.1);
        let (sent, received) = (sent.get(&place), received.get(&remote));
        let is_receiving =
            receiving.as_ref().is_some_and(|selection| selection.selects(&remote.0).is_selected());
        // A recopy has replaced the topic, so the position describes another log.
        let sent = sent.filter(|at| !is_receiving || has_topic(&metadata, &place.0, at.source_topic_id));
        let (start, end) = starts.get(&place).zip(ends.get(&place)).ok_or_else(|| {
            NotDone::not_yet(format!("{source} did not list the offsets of {}-{}", place.0, place.1))
        })?;
        let mut facts = Whereabouts {
            log: *start..*end,
            copied_until,
            is_unplanned: opened.is_unplanned,
            is_damaged: repair.is_some_and(|repair| repair.damage(&place).is_some()),
            sent: sent.map(|at| Point::new(at.source_offset, at.target_offset)),
            refills_until: sent.map_or(0, |at| at.refill().end),
            received: received.map(|at| Point::new(at.target_offset, at.source_offset)),
            is_receiving,
            has_anonymous_copies: opposite.as_ref().is_some_and(|flow| !flow.has_producer_id()),
            arrived_at: arrival.as_ref().and_then(|point| point.end_of(&place.0, place.1)),
            ..Whereabouts::default()
        };
        // A configured flow can have run after its target was opened, so only a loss that it or the failover has noticed counts, unless
        // the target has lost its position too.
        let opened_at =
            received.filter(|_| is_way_back || sent.is_none() && was_target_lost).and_then(|at| {
                let is_same_topic =
                    sent.is_some() || opened.may_have_opened(&remote.0, &at.source_topic_id.to_string());
                opened.end_of(&remote.0, remote.1).map(|end| if is_same_topic { end } else { 0 })
            });
        let readable_end = readable.get(&remote).copied();
        // Applications may have created a missing topic again since the failover, but so may a replay, which leaves no shorter log.
        let was_missing = opened.is_unplanned
            && is_unnoted(&place)
            && opened.lacks(&remote.0)
            && readable_end < sent.map(|at| at.target_offset);
        let readable_until =
            was_missing.then_some(0).or(readable_end.filter(|_| opened_at.is_some() || is_unnoted(&place)));
        facts.remote_end =
            [sent.and_then(|at| at.lost_at_target()), opened.short_end(&remote), opened_at, readable_until]
                .into_iter()
                .flatten()
                .min();
        if let Some((position, room)) = facts.room_for_originals() {
            let producers =
                returning.get_or_try_init(async || leg.returning_producers().await.map(Arc::new)).await?;
            let copies = leg.source_reader(&place).committed().only(producers.clone());
            facts.without_originals = offsets_behind(&copies, position, room).await?;
        }
        let kept_until = match facts.remote_loss() {
            Some(end) => counterpart(steps, &place, &remote, end).await?,
            None => None,
        };
        ended_refills.extend(
            sent.zip(facts.interrupted_refill())
                .map(|(at, _)| (place.clone(), at.clone().refilling(at.refill().start..at.source_offset))),
        );
        let mut stretches = facts.stretches(kept_until);
        // Records that have been saved are not gone.
        let saved_until = aside.get(&place).map_or(0, |range| range.unsaved().start);
        stretches.gone =
            stretches.gone.map(|gone| gone.start.max(saved_until)..gone.end).filter(|gone| !gone.is_empty());
        found.insert(place, stretches);
    }
    if let Some(lost) =
        report(steps, leg, StateName::Truncated, &found, |one| one.lost_remotely.clone()).await?
    {
        findings.note_gap(format!(
            "{target} had lost records when clients failed over to it. Their copies exist only at {source}, and Strait does not \
             copy them back behind newer records; `strait status {id} losses` lists their offsets: {lost}"));
    }
    if let Some(gone) = report(steps, leg, StateName::RetentionGap, &found, |one| one.gone.clone()).await? {
        findings.note_gap(format!("{source} has deleted offsets that were never copied, so their records are at neither cluster and cannot be counted: {gone}"));
    }
    let status = steps.context.status.summary(id).filter(|_| repair.is_none());
    let mut recreated = status
        .iter()
        .flat_map(|status| status.ledger())
        .filter(|one| one.reason == StateName::Recreated.to_string());
    if let Some(one) = recreated.find(|one| found.contains_key(&(one.topic.clone(), one.partition))) {
        findings.note(format!("topics such as {} were created again at {source}, and this operation does not copy their earlier records back from {target}; \
             `strait status {id} losses` lists these topics", one.topic));
    }
    leg.store_positions(ended_refills).await?;
    Ok(found)
}

/// Where consumers stop in the remote partitions. A log that has lost a commit marker has also lost the records of that transaction,
/// because it can only be aborted.
async fn readable_ends(leg: &Leg, at_source: &Offsets) -> Result<Offsets, NotDone> {
    let mut topics = Vec::from_iter(at_source.keys().map(|(topic, _)| leg.remote_topic(topic)));
    topics.dedup();
    ends_at(&leg.target, &leg.flow.target, &topics, leg.flow.isolation.into()).await
}

/// The offsets of the reader's records from `position` on, apart from the first `passed` of them.
async fn offsets_behind(
    reader: &PartitionReader,
    position: i64,
    passed: i64,
) -> Result<Option<Range<i64>>, NotDone> {
    let (mut seen, mut found) = (0, None::<Range<i64>>);
    read_from(reader, position, |record| {
        seen += 1;
        if seen > passed {
            found.get_or_insert(record.offset..0).end = record.offset + 1;
        }
        true
    })
    .await?;
    Ok(found)
}

/// The source offset for an offset of the target, by the maps of both flows.
async fn counterpart(
    steps: &Steps,
    place: &Place,
    remote: &Place,
    offset: i64,
) -> Result<Option<i64>, NotDone> {
    let original = steps.offset_map(Direction::Forward).await?.translate_one(ToSource, place, offset).await?;
    let copy = steps.offset_map(Direction::Back).await?.translate_one(ToTarget, remote, offset).await?;
    Ok(original.exact().into_iter().chain(copy.exact()).min().or(copy.offset()))
}

/// Enters one kind of stretch into the ledger. Returns its partitions for a person, if there are any.
async fn report(
    steps: &Steps,
    leg: &Leg,
    reason: StateName,
    found: &BTreeMap<Place, Stretches>,
    kind: fn(&Stretches) -> Option<Range<i64>>,
) -> Result<Option<String>, NotDone> {
    let ranges =
        Vec::from_iter(found.iter().filter_map(|(place, one)| {
            kind(one).map(|offsets| (place.clone(), offsets.start, offsets.end - 1))
        }));
    leg.report_losses(&steps.context, reason, ranges).await
}
