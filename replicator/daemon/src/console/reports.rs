//! Operations and drills as pages take them.

use strait_console::view::{self, Event, EventKind, Progress, ReportStep};
use strait_failover::operation::{Operation, OperationState, Side, StepRecord};
use strait_failover::reconcile::planned_steps;
use strait_failover::report::{Drill, DrillStep, Outcome, Report};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::status::FlowStatus;
use strait_replicator_operations::failover::Failover;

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
        let cluster =
            if operation.kind.leaves() == Side::Source { &flow.target } else { &flow.source }.clone();
        let kind = EventKind::Operation {
            kind: operation.kind.as_str(),
            caller: operation.requested_by,
            cluster,
            result,
        };
        Some(Event { at_ms, flow: operation.flow, kind })
    });
    events.collect()
}

pub(super) fn of_flow(failover: &Failover, flow: &FlowStatus) -> view::Failover {
    let current = unfinished(failover, flow);
    view::Failover {
        can_abort: current.as_ref().is_some_and(|current| failover.operations.can_abort(current).is_ok()),
        current: current.as_ref().map(operation),
        operations: failover.operations.reports(&flow.id).into_iter().flatten().map(report).collect(),
        drills: failover.drills.reports(&flow.id).into_iter().map(drill).collect(),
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
        Outcome::Passed => "passed",
        Outcome::Incomplete => "incomplete",
        Outcome::Failed => "failed",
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
        id: drill.id,
        kind: drill.mode,
        started_at_ms: drill.started_at_ms,
        steps: drill.steps.into_iter().map(step).collect(),
        not_covered: drill.not_covered,
    }
}
