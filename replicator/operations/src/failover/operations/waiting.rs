//! Unsent records at the target of the configured flow, which a failover of the way back has left there.
//!
//! A planned move of single topics is an operation of the configured flow, so a promote applies `--unsent` to these records. It relies on the
//! count of the last reverse.

use std::collections::BTreeSet;

use strait_failover::operation::{Operation, OperationKind, OperationState, Side};
use strait_failover::report::{Findings, Report, UnsentPartition};
use strait_failover::settlement::choices_after_drop;
use strait_failover::topic_set::TopicSet;
use strait_replicator_core::selection::TopicFilter;
use strait_replicator_flow::configuration::Flow;

use super::outcome::NotDone;
use super::progress::{Leg, remote_set};
use super::steps::Steps;

use super::findings;
use crate::failover::FailoverContext;

/// The records that wait for a decision, by their names at the target.
#[derive(Default)]
pub(super) struct Waiting {
    pub(super) moving: Vec<UnsentPartition>,
    pub(super) others: Vec<UnsentPartition>,
    /// The way back had stopped by then.
    pub(super) counted_at_ms: i64,
    /// Further records wait, but the report that says where they are is missing or damaged.
    pub(super) is_incomplete: bool,
}

impl Waiting {
    pub(super) fn of(context: &FailoverContext, flow: &Flow, moving: &TopicSet) -> Result<Self, NotDone> {
        let id = flow.reversed().id();
        let role = context.control.role(&id);
        let Some(count) = role.unsent_records.and_then(|_| last_count(context, &id)) else {
            return Ok(Self {
                is_incomplete: role.derived.is_some() && role.unsent_records > Some(0),
                ..Self::default()
            });
        };
        let remote = remote_set(flow, moving)?;
        let (moving, others) = role
            .waiting(count.findings.unsent.unwrap_or_default())
            .into_iter()
            .partition(|one| remote.contains(&one.topic));
        Ok(Self { moving, others, counted_at_ms: count.operation.started_at_ms, is_incomplete: false })
    }

    /// Those of an operation.
    pub(super) fn at(steps: &Steps) -> Result<Self, NotDone> {
        Self::of(&steps.context, &steps.configured_flow()?, &steps.asked.moving())
    }

    pub(super) fn records(&self) -> u64 {
        self.moving.iter().map(|one| one.records).sum()
    }
}

/// The records that an earlier reverse of this way back has counted in other topics than those of `leg`, and that it has not passed since.
pub(super) async fn of_other_topics(steps: &Steps, leg: &Leg) -> Result<Vec<UnsentPartition>, NotDone> {
    if steps.asked.kind != OperationKind::Reverse || !steps.context.control.is_derived(&steps.id) {
        return Ok(Vec::new());
    }
    let earlier = steps
        .context
        .reported_operations(&steps.id)
        .find(|one| one.state == OperationState::Done && one.kind != OperationKind::Failover);
    let mut unsent = earlier
        .filter(|one| one.kind == OperationKind::Reverse)
        .and_then(|one| steps.context.report_of(&steps.id, &one)?.findings.unsent)
        .unwrap_or_default();
    unsent.retain(|one| !leg.selection().moves(&one.topic));
    if unsent.is_empty() {
        return Ok(unsent);
    }
    let topics = BTreeSet::from_iter(unsent.iter().map(|one| one.topic.clone()));
    let others = leg.of_other_topics(&steps.context, topics)?;
    let (ends, positions) = (others.ends_to_copy().await?, others.stored().await?);
    unsent.retain(|one| {
        let place = (one.topic.clone(), one.partition);
        ends.get(&place) > Some(&one.last_offset)
            && positions.get(&place).is_none_or(|position| position.source_offset <= one.first_offset)
    });
    Ok(unsent)
}

/// The report of a reverse, if that was the last operation of the flow to finish.
pub(super) fn last_count(context: &FailoverContext, flow: &str) -> Option<Report> {
    context.report_of(flow, &last_finished(context, flow).filter(|last| last.kind == OperationKind::Reverse)?)
}

/// The unsent records that the last reverse of a flow has counted, even if it could not end.
pub(super) fn counted(context: &FailoverContext, flow: &str) -> Vec<UnsentPartition> {
    let reverse = context.control.operation(flow).filter(|last| last.kind == OperationKind::Reverse);
    let unfinished = reverse.and_then(|reverse| findings::kept(context, &reverse).unsent);
    unfinished.or_else(|| last_count(context, flow)?.findings.unsent).unwrap_or_default()
}

pub(super) fn last_finished(context: &FailoverContext, flow: &str) -> Option<Operation> {
    context.reported_operations(flow).find(|one| one.state == OperationState::Done)
}

/// The unsent records of the topics that match `patterns`, if the last reverse still says how many they are.
pub(super) fn counted_in(context: &FailoverContext, flow: &str, patterns: &[String]) -> Option<u64> {
    let (filter, unsent) =
        (TopicFilter::new(patterns, &[]).ok()?, last_count(context, flow)?.findings.unsent?);
    Some(unsent.iter().filter(|one| filter.includes(&one.topic)).map(|one| one.records).sum())
}

/// Whether unsent records at a flow's source are in topics with equal offsets, which rules out a replay. Before they are counted, it
/// is enough that they could be.
pub(super) fn have_equal_offsets(context: &FailoverContext, flow: &Flow) -> bool {
    flow.may_keep_offsets() && {
        let unsent = counted(context, &flow.id());
        unsent.is_empty() || unsent.iter().any(|one| flow.keeps_offsets(&one.topic))
    }
}

/// The refusal of a move along `inbound` without `--unsent`.
pub(super) fn undecided(context: &FailoverContext, records: u64, inbound: &Flow) -> String {
    let outbound = context.applied_flow(&inbound.reversed().id());
    let choices = choices_after_drop(
        outbound.map_or(inbound.may_keep_offsets(), |flow| have_equal_offsets(context, &flow)),
    );
    format!("{records} records exist only at {}; add `--unsent drop`{choices}", inbound.target)
}

/// The unsent records at the side to which an operation moves clients. A failback has counted them itself.
pub(super) fn at_destination(steps: &Steps, findings: &Findings) -> Result<Vec<UnsentPartition>, NotDone> {
    Ok(match steps.asked.kind.leaves() {
        Side::Source => Waiting::at(steps)?.moving,
        Side::Target => findings.unsent.clone().unwrap_or_default(),
    })
}
