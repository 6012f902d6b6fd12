//! Operations and drills as pages take them.

use std::cmp::Reverse;

use strait_console::view::{self, Abort, Event, EventKind, Loss, Progress, ReportStep};
use strait_failover::aside::SAVED;
use strait_failover::flow_id;
use strait_failover::operation::{Operation, OperationKind, OperationState, Side, StepRecord, Unsent};
use strait_failover::reconcile::planned_steps;
use strait_failover::report::{Drill, DrillStep, Outcome, Report};
use strait_replicator_core::copy::UNSENT;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::status::FlowStatus;
use strait_replicator_operations::failover::Failover;
use strait_replicator_operations::failover::operations::Whereabouts;

use super::history::HOUR_MS;

/// The operation of the flow's pair that has not ended.
fn unfinished(failover: &Failover, flow: &FlowStatus) -> Option<Operation> {
    failover.operations.current(&flow.id).filter(|current| !current.state.has_ended())
}

/// The flow of that operation, and how far it is.
pub(super) fn progress(failover: &Failover, flow: &FlowStatus) -> Option<(String, Progress)> {
    let operation = unfinished(failover, flow)?;
    let (begun, steps) = (&operation.steps, planned_steps(&operation));
    let progress = Progress {
        requested_by: operation.requested_by.clone(),
        started_at_ms: operation.started_at_ms,
        step: begun.last().filter(|last| last.ended_at_ms.is_none()).map(|last| last.step.as_str()),
        steps_done: begun.iter().filter(|one| one.ended_at_ms.is_some()).count(),
        steps: steps.len(),
    };
    Some((operation.flow, progress))
}

fn destination(flow: &FlowStatus, operation: &Operation) -> String {
    if operation.kind.leaves() == Side::Source { &flow.target } else { &flow.source }.clone()
}

/// The flow's newest operation, if it was aborted within the last hour, and the pair has had none since.
pub(super) fn abort(failover: &Failover, flow: &FlowStatus) -> Option<Abort> {
    let operation =
        failover.operations.latest(&flow.id).filter(|latest| latest.state == OperationState::Aborted)?;
    let opposite = failover.operations.latest(&flow_id::of(&flow.target, &flow.source));
    let is_newest = opposite.is_none_or(|opposite| opposite.started_at_ms < operation.started_at_ms);
    Some(Abort {
        at_ms: operation.ended_at_ms.filter(|at_ms| is_newest && *at_ms > unix_ms() - HOUR_MS)?,
        kind: operation.kind.as_str(),
        to: destination(flow, &operation),
        reason: operation.aborted_because.unwrap_or_default(),
        flow: operation.flow,
    })
}

/// Says where the records are that a failover has left unsent.
pub(super) fn locate_unsent(
    failover: &Failover,
    flow: &FlowStatus,
    found: &Whereabouts,
    losses: &mut [Loss<'_>],
) {
    if losses.iter().all(|loss| loss.reason != UNSENT) {
        return;
    }
    name_saved(failover, flow, losses);
    for loss in losses.iter_mut().filter(|loss| loss.reason == UNSENT) {
        loss.saved_in.take_if(|topic| found.saved_topics.as_ref().is_some_and(|all| !all.contains(topic)));
        loss.is_still_there = match &loss.saved_in {
            Some(_) => found.saved_topics.as_ref().map(|_| true),
            None => found.log_starts.as_ref().map(|starts| {
                starts
                    .get(&(loss.topic.to_owned(), loss.partition))
                    .is_some_and(|start| *start <= loss.first_offset)
            }),
        };
    }
}

/// Only the reports know which ranges were saved.
fn name_saved(failover: &Failover, flow: &FlowStatus, losses: &mut [Loss<'_>]) {
    let reports = failover.operations.reports(&flow.id).into_iter().flatten();
    for report in reports.filter(|report| report.operation.flow == flow.id) {
        let Operation { kind, state, options, .. } = &report.operation;
        // A failback is aborted if it cannot save them, whereas a reverse only reports a gap.
        let has_saved = *state == OperationState::Done
            && options.unsent != Unsent::Drop
            && (*kind == OperationKind::Failback || report.result == Outcome::Passed);
        for unsent in report.findings.unsent.iter().flatten() {
            let is_same = |loss: &&mut Loss<'_>| {
                loss.reason == UNSENT
                    && (loss.topic, loss.partition) == (unsent.topic.as_str(), unsent.partition)
                    && loss.first_offset <= unsent.last_offset
                    && unsent.first_offset <= loss.last_offset
            };
            for loss in losses.iter_mut().filter(is_same) {
                let copied = flow.partitions.iter().find(|one| has_saved && one.topic == loss.topic);
                loss.saved_in =
                    loss.saved_in.take().or(copied.map(|one| format!("{}{SAVED}", one.remote_topic)));
            }
        }
    }
}

/// The flow's operations that have ended in the last hour.
pub(super) fn events(failover: &Failover, flow: &FlowStatus) -> Vec<Event> {
    let since_ms = unix_ms() - HOUR_MS;
    // Reports are large, so they are read only if one of them can be recent.
    let latest = failover.operations.latest(&flow.id);
    if latest.is_none_or(|latest| latest.ended_at_ms.is_some_and(|at_ms| at_ms <= since_ms)) {
        return Vec::new();
    }
    let reports = failover.operations.reports(&flow.id).into_iter().flatten();
    let events = reports.filter(|report| report.operation.flow == flow.id).filter_map(|report| {
        let (result, operation) = (result(&report), report.operation);
        let at_ms = operation.ended_at_ms.filter(|at_ms| *at_ms > since_ms)?;
        let cluster = destination(flow, &operation);
        let kind = EventKind::Operation {
            kind: operation.kind.as_str(),
            caller: operation.requested_by,
            cluster,
            result,
            reason: operation.aborted_because.unwrap_or_default(),
        };
        Some(Event { at_ms, flow: operation.flow, kind })
    });
    events.collect()
}

/// `pair` is the flow with its opposite one.
pub(super) fn of_pair(failover: &Failover, flow: &FlowStatus, pair: &[&FlowStatus]) -> view::Failover {
    let mut drills =
        Vec::from_iter(pair.iter().flat_map(|flow| failover.drills.reports(&flow.id)).map(drill));
    drills.sort_by_key(|drill| Reverse(drill.started_at_ms));
    let current = unfinished(failover, flow);
    view::Failover {
        can_abort: current.as_ref().is_some_and(|current| failover.operations.can_abort(current).is_ok()),
        current: current.as_ref().map(operation),
        operations: failover.operations.reports(&flow.id).into_iter().flatten().map(report).collect(),
        drills,
    }
}

fn operation(operation: &Operation) -> view::Report {
    // For a flow, `running` means that all is well.
    let state =
        if operation.state == OperationState::Running { "in_progress" } else { operation.state.as_str() };
    let step = |begun: &StepRecord| ReportStep {
        name: begun.step.as_str().to_owned(),
        state: match begun.ended_at_ms {
            _ if begun.is_undone => "taken_back",
            _ if begun.is_incomplete => "incomplete",
            Some(_) => "done",
            None => state,
        },
        took_ms: begun.ended_at_ms.map(|end| end - begun.started_at_ms),
        found: if begun.ended_at_ms.is_some() { &begun.found } else { &operation.waits_for }.clone(),
    };
    view::Report {
        flow: operation.flow.clone(),
        id: operation.id.clone(),
        kind: operation.kind.as_str().to_owned(),
        state,
        started_at_ms: operation.started_at_ms,
        summary: vec![("Asked for by", operation.requested_by.clone()), ("Reason", operation.reason.clone())],
        steps: operation.steps.iter().map(step).collect(),
        not_covered: Vec::new(),
    }
}

fn result(report: &Report) -> &'static str {
    match report.result {
        _ if report.operation.state != OperationState::Done => report.operation.state.as_str(),
        result => result.as_str(),
    }
}

fn report(report: Report) -> view::Report {
    let shown = operation(&report.operation);
    view::Report {
        state: result(&report),
        summary: report.summary(),
        not_covered: report.findings.not_covered,
        ..shown
    }
}

fn drill(drill: Drill) -> view::Report {
    let state = |has_passed| if has_passed { "passed" } else { "failed" };
    let step = |DrillStep { name, has_passed, took_ms, found }| ReportStep {
        name,
        state: state(has_passed),
        took_ms: Some(took_ms),
        found,
    };
    view::Report {
        state: state(drill.result().has_passed),
        summary: drill.summary(),
        flow: drill.flow,
        id: drill.id,
        kind: drill.mode,
        started_at_ms: drill.started_at_ms,
        steps: drill.steps.into_iter().map(step).collect(),
        not_covered: drill.not_covered,
    }
}
