//! Operations and drills as pages take them.

use strait_console::view::{self, ReportStep};
use strait_failover::operation::{Operation, OperationState, StepRecord};
use strait_failover::report::{Drill, DrillStep, Outcome, Report};
use strait_replicator_flow::status::FlowStatus;
use strait_replicator_operations::failover::Failover;

pub(super) fn clients(failover: &Failover, flow: &FlowStatus) -> view::Clients {
    let mut clients = view::Clients::default();
    let current = failover.operations.latest(&flow.id).filter(|latest| !latest.state.has_ended());
    clients.operation = current.as_ref().map(|current| (current.kind.as_str(), current.state.as_str()));
    clients.next_step = flow.inactive.as_ref().map(|inactive| inactive.next_step.clone()).unwrap_or_default();
    if let Ok(active) = failover.operations.active(&flow.id, None) {
        clients.at = Some(active.cluster.unwrap_or_else(|| "neither side".to_owned()));
        (clients.since_ms, clients.split_brain_at_ms) = (active.since_ms, active.split_brain_at_ms);
        // For the reverse flow of the moved topics, the side of the other topics is the target.
        if active.side == Some("source") {
            clients.moved_topics = active.moved_topics.into_iter().collect();
        }
    }
    clients
}

pub(super) fn of_flow(failover: &Failover, flow: &FlowStatus) -> view::Failover {
    let active = failover.operations.active(&flow.id, None).ok();
    let unknown = || "not known".to_owned();
    let current = failover.operations.latest(&flow.id).filter(|latest| !latest.state.has_ended());
    view::Failover {
        producers_at: active.as_ref().map_or_else(|| Some(unknown()), |active| active.cluster.clone()),
        consumers_at: active.map_or_else(unknown, |active| {
            if active.groups_side == "source" { &flow.source } else { &flow.target }.clone()
        }),
        can_abort: current.as_ref().is_some_and(|current| current.can_abort().is_ok()),
        current: current.as_ref().map(operation),
        operations: failover.operations.reports(&flow.id).into_iter().flatten().map(report).collect(),
        drills: failover.drills.reports(&flow.id).into_iter().map(drill).collect(),
    }
}

fn operation(operation: &Operation) -> view::Report {
    let step = |begun: &StepRecord| ReportStep {
        name: begun.step.as_str().to_owned(),
        state: match begun.ended_at_ms {
            _ if begun.is_undone => "taken_back",
            _ if begun.is_incomplete => "incomplete",
            Some(_) => "done",
            None => operation.state.as_str(),
        },
        took_ms: begun.ended_at_ms.map(|end| end - begun.started_at_ms),
        found: if begun.ended_at_ms.is_some() { &begun.found } else { &operation.waits_for }.clone(),
    };
    view::Report {
        id: operation.id.clone(),
        kind: operation.kind.as_str().to_owned(),
        state: operation.state.as_str(),
        started_at_ms: operation.started_at_ms,
        summary: vec![("Asked for by", operation.requested_by.clone()), ("Reason", operation.reason.clone())],
        steps: operation.steps.iter().map(step).collect(),
        not_covered: Vec::new(),
    }
}

fn report(report: Report) -> view::Report {
    let shown = operation(&report.operation);
    view::Report {
        state: match report.result {
            _ if report.operation.state != OperationState::Done => shown.state,
            Outcome::Passed => "passed",
            Outcome::Incomplete => "incomplete",
            Outcome::Failed => "failed",
        },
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
