//! Finds the topics that an operation moves.

use std::collections::BTreeSet;

use strait_failover::active_side::ActiveRecord;
use strait_failover::operation::{Operation, OperationKind, Side};
use strait_failover::topic_set::TopicSet;
use strait_failover::way_back::CopiedTopics;
use strait_replicator_core::selection::TopicFilter;
use strait_replicator_flow::configuration::Flow;

use super::{Asked, FailoverOperations, OperationError};
use crate::failover::way_back::selection_of;

impl FailoverOperations {
    /// The pair's record for a move of the `topics`. Single topics always move by an operation of the configured flow, even if a failback
    /// of its way back has brought clients to its target.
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
        // Unlike the record, the role is known to a daemon that has never reached the lost cluster.
        let moved_here =
            self.context.control.role(&flow.reversed().id()).split().filter(|_| asked.is_emergency());
        if let Some((moved_here, opposite)) = moved_here.zip(opposite.as_ref()) {
            asked.check_names_all(&moved_here, copied)?;
            if moved_here.is_open_ended() {
                let policy = selection_of(opposite).map_err(OperationError::Target)?.policy;
                operation.already_moved = moved_here
                    .names()
                    .iter()
                    .map(|topic| policy.remote_topic(opposite.name_of_source(), topic))
                    .collect();
            }
            return Ok(operation);
        }
        if !asked.topics.is_empty() && self.context.control.is_derived(&id) {
            return Err(asked.wrong_topics(match asked.is_emergency() {
                true => format!("no topics, because all topics that have moved to {} fail over from it together", flow.source),
                false => format!("no topics for an operation of the reverse flow {id}; `strait move` can move single topics once both clusters are up to date"),
            }));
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
        // The flow will leave these topics out by patterns, whose size is limited.
        if [operation.others_at_target(), operation.all_at_target()]
            .iter()
            .any(|topics| TopicFilter::new(&[], &topics.exclusions()).is_err())
        {
            return Err(asked.wrong_topics("fewer topics, or none in order to move them all"));
        }
        Ok(operation)
    }
}

impl Asked {
    pub(super) fn wrong_topics(&self, allowed: impl Into<String>) -> OperationError {
        OperationError::Option { key: "topics", value: self.topics.join(", "), allowed: allowed.into() }
    }

    /// The topics that have `moved` to a cluster fail over from it together, so patterns must name them all.
    fn check_names_all(&self, moved: &TopicSet, copied_back: &CopiedTopics) -> Result<(), OperationError> {
        let filter = self.filter(&self.topics)?;
        let by_remote_name = BTreeSet::from_iter(
            copied_back.iter().filter(|(remote, _)| filter.includes(remote)).map(|(_, topic)| topic),
        );
        let mut moved =
            moved.names().iter().chain(copied_back.values()).filter(|topic| moved.contains(topic));
        let unnamed = moved.find(|topic| !filter.includes(topic) && !by_remote_name.contains(topic));
        let Some(topic) = unnamed.filter(|_| !self.topics.is_empty()) else { return Ok(()) };
        Err(self.wrong_topics(format!(
            "no topics, or patterns that also match {topic}, because all topics that have moved to the lost cluster fail over together"
        )))
    }

    fn filter(&self, patterns: &[String]) -> Result<TopicFilter, OperationError> {
        TopicFilter::new(patterns, &[])
            .map_err(|error| self.wrong_topics(format!("regular expressions ({})", error.reason)))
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
        let mut named = BTreeSet::new();
        for pattern in &self.topics {
            let filter = self.filter(std::slice::from_ref(pattern))?;
            let mut matching = known
                .iter()
                .filter(|topic| at_target.contains(topic) == is_return && filter.includes(topic))
                .peekable();
            if matching.peek().is_none() {
                let side = self.kind.leaves().as_str();
                return Err(self.wrong_topics(format!(
                    "patterns of copied topics whose clients use the {side}, but `{pattern}` matches none"
                )));
            }
            named.extend(matching.cloned());
        }
        Ok(named)
    }
}
