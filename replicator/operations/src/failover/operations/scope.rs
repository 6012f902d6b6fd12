//! Gathers what decides the topics of an operation, and turns that operation into a request of its pair. `strait-failover` has the rules.

use strait_failover::operation::{Operation, OperationKind, Side};
use strait_failover::placement::{Opposite, Request, Wanted};
use strait_failover::scope::Scope;
use strait_failover::topic_set::TopicSet;
use strait_failover::way_back::CopiedTopics;
use strait_replicator_flow::configuration::Flow;

use super::outcome::NotDone;
use super::progress::remote_set;
use super::{Asked, FailoverOperations, OperationError};
use crate::control::ControlError;
use crate::control::way_back::restores_names;

impl FailoverOperations {
    /// The operation that is asked for, before its time and its author are filled in.
    pub(super) async fn scoped(
        &self,
        flow: &Flow,
        asked: &Asked,
        copied: &CopiedTopics,
    ) -> Result<Operation, OperationError> {
        let (id, control) = (flow.id(), &self.context.control);
        let mut operation =
            Operation { is_drill: asked.is_drill, ..Operation::new(&id, asked.kind, asked.options, 0) };
        let mut wanted = control.wanted(&id);
        let is_way_back = wanted.is_derived || self.context.applied_flow(&id).is_none();
        if asked.kind == OperationKind::Reverse {
            wanted = Wanted { at_target: self.standby_topics(flow), ..wanted };
        }
        let (scope, mut known) =
            (Scope { patterns: &asked.topics, wanted: &wanted, is_way_back }, copied.clone());
        let has_other_topics =
            scope.includes_topics_of_target(&operation) || is_way_back && !asked.topics.is_empty();
        if let Some(opposite) = self.context.applied_flow(&flow.reversed().id()).filter(|_| has_other_topics)
        {
            let others = match is_way_back {
                // Its source may be lost, so only the placement knows the topics that it has yet to copy.
                true => remote_pairs(&opposite, control.wanted(&opposite.id()).at_target)?,
                false => self.copied_topics(&opposite).await?,
            };
            known.extend(others.into_iter().map(|(there, here)| (here, there)));
        }
        scope
            .apply(&mut operation, &known)
            .map_err(|wrong| asked.wrong_topics(wrong.allowed(&id, &flow.target)))?;
        Ok(operation)
    }

    /// The topics for which a flow's source has to become the standby. Those of a way back are the ones that have failed over along it,
    /// because the configured flow looks after all others.
    pub(super) fn standby_topics(&self, flow: &Flow) -> TopicSet {
        let (control, opposite) = (&self.context.control, self.context.applied_flow(&flow.reversed().id()));
        let wanted = control.wanted(&flow.id());
        let unfed = opposite.filter(|_| wanted.is_derived).and_then(|opposite| {
            let Wanted { unfed, blocked_by, .. } = control.wanted(&opposite.id());
            let blocked = blocked_by.into_iter().filter(|_| wanted.split().is_some()).map(|open| open.topic);
            Some(remote_set(&opposite, &unfed).ok()?.with(&TopicSet::only(blocked.collect())))
        });
        unfed.filter(|topics| !topics.is_empty()).unwrap_or(wanted.at_target)
    }

    /// An operation of this flow, as the placement of its pair keeps it.
    pub(super) fn request_of(&self, flow: &Flow, operation: &Operation) -> Result<Request, ControlError> {
        let (context, control, is_outbound) =
            (&self.context, &self.context.control, operation.kind.leaves() == Side::Source);
        let invalid = |error: NotDone| ControlError::Configuration(error.reason);
        let topics =
            match control.newest_placement(flow).is_some_and(|placement| placement.home() != flow.source) {
                true => remote_set(flow, &operation.moving()).map_err(invalid)?,
                false => operation.moving(),
            };
        let request = Request::new(operation, if is_outbound { &flow.source } else { &flow.target }, topics);
        let opposite =
            control.flow(&flow.reversed().id()).filter(|opposite| !control.is_derived(&opposite.flow.id()));
        let Some(opposite) = opposite else { return Ok(request) };
        if control.is_derived(&flow.id()) {
            return Ok(request.along_way_back());
        }
        Ok(request.beside(match context.has_own_way_back(flow) {
            true => Opposite::Own(CopiedTopics::new()),
            false => Opposite::TwoWay { renames: !restores_names(flow, &opposite.flow) },
        }))
    }
}

/// The members of a set of a flow's topics, as far as it names them, each with its remote name.
fn remote_pairs(flow: &Flow, topics: TopicSet) -> Result<CopiedTopics, OperationError> {
    let policy = flow.policy().map_err(|problem| OperationError::Target(problem.allowed))?;
    let members = topics.names().iter().filter(|_| !topics.is_open_ended());
    Ok(members.map(|topic| (topic.clone(), policy.remote_topic(flow.name_of_source(), topic))).collect())
}

impl Asked {
    pub(super) fn wrong_topics(&self, allowed: impl Into<String>) -> OperationError {
        OperationError::Option { key: "topics", value: self.topics.join(", "), allowed: allowed.into() }
    }
}
