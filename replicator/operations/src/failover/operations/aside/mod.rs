//! Sets the unsent records of a failover aside, and keeps flows from copying them. `strait-failover` has the rules.
//!
//! In this folder, a `leg` is that of the resting flow, so its source is the standby and its target the active side.

// The active side's values for compacted keys.
mod keys;
// Saved records that are produced again.
mod replay;
// The topics for saved records.
mod save;
// Schema ids that differ between the two sides.
mod schema_ids;

use std::collections::{BTreeMap, BTreeSet};

use strait_failover::aside::{Aside, Counted};
use strait_failover::operation::{OperationKind, Side, Unsent};
use strait_failover::repair::Repair;
use strait_failover::report::{Findings, UnsentPartition};
use strait_replicator_core::copy::{Loss, StateName};
use strait_replicator_flow::configuration::Flow;

pub(super) use replay::{Topics, replay};

use super::deleted_topics::begin_recreated;
use super::late_batches::rule_out_late_batches;
use super::outcome::NotDone;
use super::progress::{Leg, Offsets, lacks_partition};
use super::starting::Starting;
use super::steps::Steps;
use crate::control::Document;
use crate::failover::context::FailoverContext;

const ASIDE: &Document<Aside> = &Document::new(Aside::DOCUMENT);

/// What is set aside at the source of a flow. `None` if no count has ever found unsent records there.
pub(super) fn stored(context: &FailoverContext, flow: &Flow) -> Result<Option<Aside>, NotDone> {
    Ok(context.control.document_at(&flow.source, &flow.pair_id(), ASIDE).transpose()?.flatten())
}

/// The same for a caller that may have read that cluster long ago.
pub(super) async fn read(context: &FailoverContext, flow: &Flow) -> Result<Aside, NotDone> {
    context.control.read_documents_at(&flow.source, &flow.id()).await.map_err(NotDone::not_yet)?;
    Ok(stored(context, flow)?.unwrap_or_default())
}

async fn store(context: &FailoverContext, flow: &Flow, aside: &Aside) -> Result<(), NotDone> {
    if stored(context, flow)?.as_ref() == Some(aside) {
        return Ok(());
    }
    context
        .control
        .write_document_at(&flow.source, &flow.pair_id(), ASIDE, aside)
        .await
        .map_err(NotDone::not_yet)
}

/// Sets the `unsent` records aside, which a count has found behind the `forks`. Returns all that is set aside at the standby.
pub(super) async fn set_aside(
    steps: &Steps,
    leg: &Leg,
    (forks, repair): (&Offsets, Option<&Repair>),
    unsent: &[UnsentPartition],
    findings: &mut Findings,
) -> Result<Aside, NotDone> {
    let (context, flow) = (&steps.context, &leg.flow);
    let mut aside = read(context, flow).await?;
    if unsent.is_empty() && aside == Aside::default() {
        return Ok(aside);
    }
    let standby = leg.source.metadata().await;
    let active = leg.target.refresh(None).await.map_err(|error| NotDone::at_cluster(&flow.target, &error))?;
    // In a two-way pair that renames its topics, nobody else writes to the copies, so the flow simply continues them.
    let is_two_way = steps.is_two_way().await?;
    let unsent = BTreeMap::from_iter(
        unsent.iter().filter(|_| !is_two_way).map(|one| ((one.topic.clone(), one.partition), one)),
    );
    let earlier = aside.last_offsets().into_keys().filter(|(topic, _)| leg.selection().moves(topic));
    for place in BTreeSet::from_iter(earlier.chain(unsent.keys().cloned())) {
        let found =
            unsent.get(&place).filter(|_| !lacks_partition(&active, &leg.remote_topic(&place.0), place.1));
        let counted = Counted {
            topic_id: standby.topics.get(&place.0).map(|topic| topic.id.to_string()).unwrap_or_default(),
            fork: forks.get(&place).copied().unwrap_or(0),
            is_damaged: repair.is_some_and(|repair| repair.damage(&place).is_some()),
            unsent: found.map(|one| (one.first_offset..one.last_offset + 1, one.records)),
        };
        aside.count(&place, counted);
    }
    store(context, flow, &aside).await?;
    let is_returning = steps.asked.kind == OperationKind::Failback;
    for place in aside.last_offsets().into_keys().filter(|_| steps.asked.options.unsent != Unsent::Drop) {
        let Some(range) = aside.get(&place).filter(|range| !range.unsaved().is_empty()) else { continue };
        match save::save(steps, leg, (&place, range.unsaved()), &mut aside, findings).await {
            Err(error) if error.is_lasting && is_returning => {
                return Err(NotDone::lasting(format!(
                    "{error}; to move without saving them, add `--unsent drop`"
                )));
            }
            // The other partitions need their copy, and the move back tries again.
            Err(error) if error.is_lasting => findings.note_gap(error.reason),
            saved => saved?,
        }
    }
    keys::restore(steps, leg, &aside, findings).await?;
    Ok(aside)
}

/// Enters what is set aside into the ledger of a flow that is about to copy again, so that it leaves these records out.
pub(super) async fn leave_out(
    steps: &Steps,
    Starting { leg, opened, .. }: &Starting,
    findings: &mut Findings,
) -> Result<(), NotDone> {
    let (context, flow, listed) = (&steps.context, &leg.flow, leg.source.metadata().await);
    let mut others = read(context, flow).await?;
    let starting = others.take(|topic| leg.selection().moves(topic));
    if starting == Aside::default() {
        return Ok(());
    }
    rule_out_late_batches(leg, steps.last_failover_ms(flow)).await?;
    let ranges = Vec::from_iter(starting.ranges().filter_map(|(place, range)| {
        let topic_id = listed.topics.get(&place.0)?.id.to_string();
        let offsets = range.left_out(&topic_id, opened.end_of(&place.0, place.1))?;
        Some((place, offsets.start, offsets.end - 1))
    }));
    begin_recreated(context, leg, ranges.iter().map(|(place, ..)| place).collect()).await?;
    leg.record_losses(StateName::Refused, ranges, Loss::unsent).await?;
    if steps.asked.kind == OperationKind::Promote {
        findings.unsent_at_target = Some(starting.records());
    }
    store(context, flow, &others).await
}

impl Steps {
    /// When a failover has last stopped a flow, as far as that is known.
    pub(super) fn last_failover_ms(&self, flow: &Flow) -> i64 {
        let id = flow.id();
        let departure = self.context.reported_operations(&id).find(|one| one.kind.leaves() == Side::Source);
        // The placement also changes when single topics return.
        let record = self.context.control.placement(flow).ok().flatten().map(|record| record.since_ms());
        departure.and_then(|one| one.ended_at_ms).into_iter().chain(record).min().unwrap_or(0)
    }
}
