//! Gathers what decides the topics of an operation. `strait-failover` has the rule.

use std::collections::BTreeSet;

use strait_failover::active_side::ActiveRecord;
use strait_failover::operation::Operation;
use strait_failover::returning_topics::ReturningTopics;
use strait_failover::scope::Scope;
use strait_failover::topic_set::TopicSet;
use strait_failover::way_back::CopiedTopics;

use strait_replicator_flow::configuration::Flow;

use super::{Asked, FailoverOperations, OperationError};
use crate::failover::way_back::selection_of;

impl FailoverOperations {
    /// The pair's record for a move of the `topics`. A planned move of single topics is an operation of the configured flow, even if a
    /// failback of its way back has brought clients to its target.
    pub(super) fn as_seen_by(&self, topics: &[String], record: Option<ActiveRecord>) -> Option<ActiveRecord> {
        let of_way_back = record
            .as_ref()
            .filter(|record| !topics.is_empty() && self.context.control.is_derived(&record.flow()));
        of_way_back.and_then(ActiveRecord::as_of_opposite_flow).or(record)
    }

    /// The operation that is asked for, before its time and its author are filled in.
    pub(super) async fn scoped(
        &self,
        flow: &Flow,
        asked: &Asked,
        record: Option<&ActiveRecord>,
        copied: &CopiedTopics,
    ) -> Result<Operation, OperationError> {
        let (id, opposite) = (flow.id(), self.context.applied_flow(&flow.reversed().id()));
        let mut operation =
            Operation { is_drill: asked.is_drill, ..Operation::new(&id, asked.kind, asked.options, 0) };
        let (control, opposite_id) = (&self.context.control, flow.reversed().id());
        let (role, opposite_role) = (control.role(&id), control.role(&opposite_id));
        let mut scope = Scope::new(&asked.topics);
        (scope.record, scope.is_derived) = (record, control.is_derived(&id));
        scope.is_held_since_failover = role.is_held && opposite_role.has_unsent;
        let is_return = asked.is_emergency() && (scope.is_derived || opposite_role.split().is_some());
        let scoped = match opposite {
            Some(opposite) if is_return => {
                scope.is_copying_back = scope.is_derived && self.is_copied_back(&opposite);
                let moved = opposite_role.split().unwrap_or(TopicSet::ALL);
                let returned = role.split().filter(|_| scope.is_derived && !role.is_held);
                let policy = selection_of(&opposite).map_err(OperationError::Target)?.policy;
                let topics = ReturningTopics::new(copied, &moved, returned, |topic| {
                    policy.remote_topic(opposite.name_of_source(), topic)
                });
                scope.apply_to_return(&mut operation, &topics)
            }
            _ => {
                let mut known = BTreeSet::from_iter(copied.keys().cloned());
                if let Some(opposite) = opposite.filter(|_| scope.includes_topics_of_target(&operation)) {
                    known.extend(self.copied_topics(&opposite).await?.into_values());
                }
                scope.apply(&mut operation, known)
            }
        };
        scoped.map_err(|wrong| asked.wrong_topics(wrong.allowed(&id, &flow.target)))?;
        Ok(operation)
    }
}

impl Asked {
    pub(super) fn wrong_topics(&self, allowed: impl Into<String>) -> OperationError {
        OperationError::Option { key: "topics", value: self.topics.join(", "), allowed: allowed.into() }
    }
}
