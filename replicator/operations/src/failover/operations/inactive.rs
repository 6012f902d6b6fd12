//! Shows in the status of a flow that its clients have left, whether their records are copied back, and what to do next.

use strait_failover::active_side::ActiveRecord;
use strait_failover::operation::{Operation, OperationKind, Side};
use strait_failover::topic_set::TopicSet;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::status::Inactive;

use super::FailoverOperations;
use crate::failover::reports::REPORT;

impl FailoverOperations {
    /// Whether the reverse flow copies all topics that have moved to this flow's target.
    pub(super) fn is_copied_back(&self, flow: &Flow) -> bool {
        // After single topics have moved, the reverse flow selects only those, and a failover does not widen it.
        let has_outgrown_it = |last: Operation| {
            last.kind == OperationKind::Failover
                && last.others_at_target() != TopicSet::NONE
                && self
                    .context
                    .active_record(flow)
                    .is_ok_and(|record| record.is_some_and(|record| record.operation == last.id))
        };
        // The reverse of a way back's single topics ends with a record of the configured flow.
        let awaits_reverse = self.context.control.is_derived(&flow.id())
            && self.context.active_record(flow).is_ok_and(|record| {
                record.is_some_and(|record| record.flow() == flow.id() && record.is_split())
            });
        self.context.applied_flow(&flow.reversed().id()).is_some_and(|reverse| !reverse.paused)
            && !awaits_reverse
            && !self.coverage.has_gap(&self.context, flow)
            && !self.stored(&flow.id()).is_some_and(has_outgrown_it)
    }

    /// Whether new records at the flow's target have no copy. A planned move has such a moment, which needs nobody's attention.
    fn lacks_copy(&self, flow: &Flow) -> bool {
        self.running_of(flow)
            .map_or_else(|| !self.is_copied_back(flow), |running| running.kind == OperationKind::Reverse)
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

    /// Whether only its pause keeps a flow from copying to the active cluster, as after a move by version 0.3.0.
    pub fn relies_on_pause(&self, flow: &str) -> bool {
        self.context.control.role(flow).generation == 0
            && self.latest(flow).is_some_and(|operation| operation.is_open(Side::Target))
    }

    /// Brings a flow's status in line with the active side of its pair.
    pub(super) fn show_active_side(&self, flow: &Flow) {
        let record = self.context.active_record(flow).ok().flatten();
        let inactive = record.as_ref().and_then(|record| self.inactive(flow, record));
        // While an operation moves groups it commits their offsets itself, and a flow would move them forward again.
        let is_moving_groups =
            self.running_of(flow).zip(record.as_ref()).is_some_and(|(operation, record)| {
                record.writes_at() != Some(&flow.source)
                    || operation.kind == OperationKind::Failback && operation.flow == flow.id()
                    || operation.already_returned.is_some()
            });
        let holds_groups =
            is_moving_groups || inactive.as_ref().is_some_and(|inactive| inactive.is_failed_over);
        let (id, Flow { source, target, .. }) = (flow.id(), flow);
        let is_split = record.is_some_and(|record| record.flow() == id && record.is_split());
        let problem = (is_split && self.lacks_copy(flow)).then(|| format!(
"new records of topics that have moved to {target} have no copy; when {source} answers, run `strait failover reverse {id}` unless \
                 that operation has already begun{}", self.last_failed_reverse(&id)));
        self.context.status.update(&id, |status| {
            (status.inactive, status.holds_groups, status.moved_topics_problem) =
                (inactive, holds_groups, problem);
        });
    }

    /// Whether the flow has nothing to copy, because its clients work at its target.
    pub(super) fn has_left_source(&self, flow: &Flow) -> bool {
        let record = self.context.active_record(flow).ok().flatten();
        record.is_some_and(|record| self.inactive(flow, &record).is_some())
    }

    fn inactive(&self, flow: &Flow, record: &ActiveRecord) -> Option<Inactive> {
        let (id, is_failed_over) = (record.flow(), record.flow() == flow.id());
        // In a two-way pair the other flow keeps running.
        if record.writes_at() != Some(&flow.target)
            || if is_failed_over { record.is_split() } else { !flow.paused }
        {
            return None;
        }
        let (Flow { source, target, .. }, copies_back) = (flow, self.is_copied_back(flow));
        let is_move = self.stored(&id).is_some_and(|operation| operation.is_move);
        let is_reversing =
            self.running_of(flow).is_some_and(|running| running.kind == OperationKind::Reverse);
        let next_step = match (is_failed_over, copies_back, is_move) {
            (false, ..) => format!("nothing to do; the next move to {source} resumes this flow"),
            (true, false, _) if is_reversing => {
                format!(
                    "Strait is bringing {source} up to date; `strait status {id} operation` shows what it is waiting for"
                )
            }
            (true, true, true) if let Some(records @ 1..) = self.context.control.role(&id).unsent_records => {
                format!(
                    "{records} records exist only at {source} and wait for your decision; to move clients there, run \
                 `strait move {id} --to {source} --unsent drop`, `export` or `replay`"
                )
            }
            (true, true, _) => {
                format!("to move clients back to {source}, run `strait move {id} --to {source}`")
            }
            (true, false, true)
                if self
                    .context
                    .status
                    .cluster_id(source)
                    .zip(record.cluster_ids.get(source))
                    .is_some_and(|(now, before)| now != *before) =>
            {
                format!(
                    "{source} has returned with a new cluster id; to fill it, run `strait move {id} --to {target}`"
                )
            }
            (true, false, true) => format!(
                "Strait copies back to {source} when it returns; if it has a new cluster id, or that does not begin, run \
                 `strait move {id} --to {target}`"
            ),
            (true, false, false) => format!("when {source} is back, run `strait failover reverse {id}`"),
        };
        let mut inactive = Inactive::new(is_failed_over, record.since_ms, next_step);
        inactive.lacks_copy = is_failed_over && self.lacks_copy(flow);
        if inactive.lacks_copy {
            inactive.next_step += &self.last_failed_reverse(&id);
        }
        Some(inactive)
    }
}
