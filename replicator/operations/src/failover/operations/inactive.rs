//! Shows in the status of a flow that its clients have left. `strait-failover` says what is shown.

use strait_failover::absence::Absence;
use strait_failover::operation::OperationKind;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::status::Inactive;

use super::FailoverOperations;
use crate::failover::reports::REPORT;

impl FailoverOperations {
    /// Gathers the facts about a flow for one question.
    fn ask<T>(&self, flow: &Flow, question: impl FnOnce(&Absence) -> T) -> T {
        let (context, id) = (&self.context, flow.id());
        let (placement, source_id) =
            (context.control.placement(flow).ok(), context.status.cluster_id(&flow.source));
        let running = self.running_of(flow);
        let mut absence = Absence::new(&flow.source, &flow.target);
        (absence.placement, absence.source_id) =
            (placement.as_ref().and_then(Option::as_ref), source_id.as_deref());
        (absence.has_never_moved, absence.running) = (placement == Some(None), running.as_ref());
        (absence.is_paused, absence.is_derived) = (flow.paused, context.control.is_derived(&id));
        absence.is_opposite_running =
            context.applied_flow(&flow.reversed().id()).is_some_and(|reverse| !reverse.paused);
        question(&absence)
    }

    /// Whether the reverse flow copies all topics that have moved to this flow's target.
    pub(super) fn is_copied_back(&self, flow: &Flow) -> bool {
        self.ask(flow, |absence| absence.is_copied_back())
    }

    /// Whether the flow has nothing to copy, because its clients work at its target.
    pub(super) fn has_left_source(&self, flow: &Flow) -> bool {
        self.ask(flow, |absence| absence.has_left())
    }

    /// Brings a flow's status in line with the active side of its pair.
    pub(super) fn show_active_side(&self, flow: &Flow) {
        let (id, Flow { source, target, .. }) = (flow.id(), flow);
        let shown = self.ask(flow, |absence| {
            let failure = absence.lacks_copy().then(|| self.last_failed_reverse(&id));
            let inactive = absence.has_left().then(|| {
                let since_ms = absence.placement.map_or(0, |placement| placement.since_ms());
                let next_step = absence.next_step() + failure.as_deref().unwrap_or_default();
                let mut inactive = Inactive::new(absence.is_failed_over(), since_ms, next_step);
                inactive.lacks_copy = failure.is_some();
                inactive
            });
            let problem = failure.filter(|_| absence.is_split()).map(|failure| format!(
                "new records of topics that have moved to {target} have no copy; when {source} answers, run `strait failover reverse {id}` unless \
                 that operation has already begun{failure}"
            ));
            let arrived_at_ms = absence.placement.and_then(|placement| placement.arrival_ms(source));
            (inactive, absence.holds_groups(), problem, arrived_at_ms)
        });
        self.context.status.update(&id, |status| {
            (status.inactive, status.holds_groups, status.moved_topics_problem, status.arrived_at_ms) = shown;
        });
    }

    /// A sentence to append to a next step, or nothing. Nobody watches a reverse that Strait has begun itself.
    fn last_failed_reverse(&self, flow: &str) -> String {
        let control = &self.context.control;
        let id = control
            .document_ids(flow, REPORT)
            .pop()
            .filter(|id| id.ends_with(OperationKind::Reverse.as_str()));
        let reason = id.and_then(|id| self.context.reported_operation(flow, &id)?.aborted_because);
        reason.map_or_else(String::new, |reason| format!(". The last attempt was aborted: {reason}"))
    }
}
