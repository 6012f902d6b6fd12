//! Finds the topics that an operation moves.

use std::collections::BTreeSet;

use strait_failover::active_side::ActiveRecord;
use strait_failover::operation::{Operation, OperationKind, Side};
use strait_failover::returning_topics::ReturningTopics;
use strait_failover::topic_set::TopicSet;
use strait_failover::way_back::CopiedTopics;
use strait_replicator_core::selection::TopicFilter;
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
        let mut operation = Operation {
            is_drill: asked.is_drill,
            is_move: asked.is_move,
            ..Operation::new(&id, asked.kind, asked.options, 0)
        };
        let control = &self.context.control;
        if let Some(opposite) = opposite.as_ref().filter(|opposite| {
            asked.is_emergency()
                && (control.is_derived(&id) || control.role(&opposite.id()).split().is_some())
        }) {
            self.scope_return(&mut operation, opposite, asked, copied)?;
            return asked.unless_too_long(operation);
        }
        if !asked.topics.is_empty() && control.is_derived(&id) {
            return Err(asked.wrong_topics(format!("no topics for a planned operation of the reverse flow {id}; `strait move` can move single topics once both \
                 clusters are up to date")));
        }
        let is_outdated = control.role(&id).is_held
            && control.role(&flow.reversed().id()).has_unsent
            && record.is_some_and(|record| record.has_all_at(&flow.source));
        if is_outdated && asked.is_move && asked.is_emergency() && !asked.topics.is_empty() {
            return Err(asked.needs_all_topics(&flow.target));
        }
        let at_target =
            record.filter(|record| record.flow() == id).map_or(TopicSet::NONE, ActiveRecord::at_target);
        let mut known = BTreeSet::from_iter(copied.keys().chain(at_target.names()).cloned());
        if let Some(opposite) = opposite.filter(|_| {
            asked.kind == OperationKind::Failback && at_target.is_open_ended() && !asked.topics.is_empty()
        }) {
            // Only the reverse flow has copied the topics that were created at the target.
            known.extend(self.copied_topics(&opposite).await?.into_values());
        }
        operation.topics = asked.named_topics(&known, &at_target)?;
        operation.begin_with(&at_target, &known);
        asked.unless_too_long(operation)
    }

    /// Finds the topics of a failover from a cluster to which the `opposite` flow has moved them.
    fn scope_return(
        &self,
        failover: &mut Operation,
        opposite: &Flow,
        asked: &Asked,
        copied: &CopiedTopics,
    ) -> Result<(), OperationError> {
        let (control, flow) = (&self.context.control, opposite.reversed());
        let moved = control.role(&opposite.id()).split().unwrap_or(TopicSet::ALL);
        let is_copying = control.is_derived(&flow.id()) && self.is_copied_back(opposite);
        let own_split = control
            .role(&flow.id())
            .split()
            .filter(|_| control.is_derived(&flow.id()) && !control.role(&flow.id()).is_held);
        let policy = selection_of(opposite).map_err(OperationError::Target)?.policy;
        let topics = ReturningTopics::new(copied, &moved, own_split, |topic| {
            policy.remote_topic(opposite.name_of_source(), topic)
        });
        topics.scope(failover, asked.matching(topics.lost())?);
        if !failover.topics.is_empty() && !is_copying {
            return Err(asked.needs_all_topics(&flow.target));
        }
        Ok(())
    }
}

impl Asked {
    pub(super) fn wrong_topics(&self, allowed: impl Into<String>) -> OperationError {
        OperationError::Option { key: "topics", value: self.topics.join(", "), allowed: allowed.into() }
    }

    /// The other topics would be copied to a cluster that no reverse has examined.
    fn needs_all_topics(&self, cluster: &str) -> OperationError {
        self.wrong_topics(format!("no topics, because Strait was not keeping {cluster} up to date, so all topics fail over to it together"))
    }

    /// The flow will leave the moved topics out by patterns, whose size is limited.
    fn unless_too_long(&self, operation: Operation) -> Result<Operation, OperationError> {
        let fits = |topics: TopicSet| TopicFilter::new(&[], &topics.exclusions()).is_ok();
        match fits(operation.others_at_target()) && fits(operation.all_at_target()) {
            true => Ok(operation),
            false => Err(self.wrong_topics("fewer topics, or none in order to move them all")),
        }
    }

    /// Those of the `candidates` that a pattern matches under either of their names.
    fn matching(&self, candidates: &CopiedTopics) -> Result<BTreeSet<String>, OperationError> {
        let mut named = BTreeSet::new();
        for pattern in &self.topics {
            let filter = TopicFilter::new(std::slice::from_ref(pattern), &[])
                .map_err(|error| self.wrong_topics(format!("regular expressions ({})", error.reason)))?;
            let mut matching = candidates
                .iter()
                .filter(|(topic, other)| filter.includes(topic) || filter.includes(other))
                .peekable();
            if matching.peek().is_none() {
                return Err(self.wrong_topics(format!(
                    "patterns of copied topics whose clients have yet to move, but `{pattern}` matches none"
                )));
            }
            named.extend(matching.map(|(topic, _)| topic.clone()));
        }
        Ok(named)
    }

    /// See [`Operation::topics`].
    fn named_topics(
        &self,
        known: &BTreeSet<String>,
        at_target: &TopicSet,
    ) -> Result<BTreeSet<String>, OperationError> {
        let is_return = self.kind.leaves() == Side::Target;
        if self.topics.is_empty() && is_return && !at_target.is_open_ended() {
            return Ok(at_target.names().clone());
        }
        if !self.topics.is_empty() && self.kind == OperationKind::Reverse {
            return Err(
                self.wrong_topics("no topics, because a reverse copies back all topics that have moved")
            );
        }
        let candidates = known.iter().filter(|topic| at_target.contains(topic) == is_return);
        self.matching(&candidates.map(|topic| (topic.clone(), topic.clone())).collect())
    }
}
