//! What the moves between two clusters have made of a flow.
//!
//! The [`ActiveRecord`] says where clients work, and when a move has stopped each direction of copying. That alone cannot start a flow,
//! because a move must first bring the flow's stored state up to date. The role says how far that has got, and the record overrules an
//! older role. Every cluster that stores the record stores the role too.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::active_side::ActiveRecord;
use crate::aside::BlockingTransaction;
use crate::operation::OperationKind;
use crate::topic_set::TopicSet;
use crate::way_back::is_moved_pattern;

/// The default is the role of a flow whose clients have never moved.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Role {
    /// If the clusters disagree, the higher generation wins.
    pub generation: i64,
    /// The flow copies nothing, because clients work at its target or are being moved.
    pub is_held: bool,
    /// The flow leaves these topics out, because their clients work at its target.
    moved_topics: BTreeSet<String>,
    /// The flow copies only these topics, because the clients of all others work at its target.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    returned_topics: BTreeSet<String>,
    /// A failover has stopped the flow, so its source may hold records that are older than those at its target.
    pub has_unsent: bool,
    /// How many these are, once they were counted.
    pub unsent_records: Option<u64>,
    /// The flow leaves the topics of these transactions paused, which are open at its target.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub blocked_by: Vec<BlockingTransaction>,
    /// Set if the flow exists only as the way back of another flow.
    pub derived: Option<DerivedFlow>,
}

/// A reverse flow, as the last move has derived it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DerivedFlow {
    pub source: String,
    pub target: String,
    /// The keys that differ from their defaults.
    pub settings: Map<String, Value>,
}

impl DerivedFlow {
    pub fn new(source: String, target: String, settings: Map<String, Value>) -> Self {
        Self { source, target, settings }
    }
}

impl Role {
    /// Begins the names of the documents in the state topic. The id of the flow follows.
    pub const DOCUMENTS: &str = "role/";

    /// Stands for a stored role that cannot be parsed. Copying could overwrite newer records, so the flow waits for a person.
    pub fn unreadable() -> Self {
        Self { is_held: true, has_unsent: true, ..Self::default() }
    }

    /// The role that replaces this one. It wins even over a role that its daemon has never seen, if that one was stored earlier.
    pub fn changed(&self, now_ms: i64, change: impl FnOnce(&mut Self)) -> Self {
        let mut changed = self.clone();
        change(&mut changed);
        changed.unsent_records.take_if(|_| !changed.has_unsent);

        if changed != *self {
            changed.generation = self.generation.saturating_add(1).max(now_ms);
        }
        changed
    }

    /// Leaves out the topics that the flow's `record` has at its target, even if the role of that move was lost or never stored. Only a later
    /// decision overrules the record, such as a forced resume.
    pub fn obey(&mut self, record: &ActiveRecord) {
        let Some(stopped_at_ms) = record.flow_stopped_at_ms.filter(|at_ms| *at_ms > self.generation) else {
            return;
        };
        let at_target = record.at_target();
        if self.is_held || at_target.without(&self.split().unwrap_or(TopicSet::NONE)) == TopicSet::NONE {
            return;
        }
        *self = self.changed(stopped_at_ms, |role| {
            role.set_split(&at_target);
            (role.is_held, role.has_unsent, role.unsent_records) = (at_target == TopicSet::ALL, true, None);
        });
    }

    /// The same for the flow that is opposite to the one of the `record`, unless both are configured to run at once.
    pub fn obey_as_way_back(&mut self, record: &ActiveRecord) {
        if let Some(stopped_at_ms) = record.way_back_stopped_at_ms.filter(|at_ms| *at_ms > self.generation) {
            *self = self.changed(stopped_at_ms, |role| role.is_held = true);
        }
    }

    /// The topics that the flow leaves paused.
    pub fn blocked_topics(&self) -> BTreeSet<String> {
        self.blocked_by.iter().map(|one| one.remote_topic.clone()).collect()
    }

    /// Whether the flow is only a way back, and is known to have left no records behind.
    pub fn is_settled_way_back(&self) -> bool {
        self.derived.is_some() && !self.may_have_unsent()
    }

    /// Whether unsent records were counted at the flow's source, or have yet to be counted.
    pub fn may_have_unsent(&self) -> bool {
        self.has_unsent && self.unsent_records != Some(0)
    }

    /// The topics at the flow's target, if others are at its source.
    pub fn split(&self) -> Option<TopicSet> {
        let sets =
            [TopicSet::only(self.moved_topics.clone()), TopicSet::all_but(self.returned_topics.clone())];
        sets.into_iter().find(|set| !set.names().is_empty())
    }

    pub fn set_split(&mut self, at_target: &TopicSet) {
        (self.moved_topics, self.returned_topics) = at_target.clone().into_moved_and_returned();
    }

    /// Adds the moved topics to the flow's `topics_exclude`.
    pub fn exclude_moved(&self, patterns: &mut Vec<String>) {
        if let Some(at_target) = self.split() {
            patterns.retain(|pattern| !is_moved_pattern(pattern));
            patterns.extend(at_target.exclusions());
        }
    }
}

/// Whether an operation has given this reason for a change.
pub fn is_reason_of_operation(reason: &str) -> bool {
    let kinds = <OperationKind as strum::VariantArray>::VARIANTS;
    reason.split_once(": ").is_some_and(|(name, _)| kinds.iter().any(|kind| kind.as_str() == name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operation::{Next, Operation, Options, Step};

    #[test]
    fn each_change_has_a_higher_generation_whatever_the_clock_says() {
        let held = Role::default().changed(1_000, |role| role.is_held = true);
        assert_eq!(held.generation, 1_000);
        assert_eq!(held.changed(2_000, |role| role.is_held = true), held);
        assert_eq!(held.changed(5, |role| role.is_held = false).generation, 1_001);
    }

    #[test]
    fn moved_topics_replace_those_that_a_change_has_excluded() {
        let role = Role { moved_topics: ["a".to_owned(), "b.c".to_owned()].into(), ..Role::default() };
        let mut patterns = vec!["tmp.*".to_owned(), "(?:(?:a))".to_owned()];
        role.exclude_moved(&mut patterns);
        assert_eq!(patterns, ["tmp.*", r"(?:(?:a|b\.c))"]);
    }

    #[test]
    fn the_record_stops_a_flow_whose_role_is_older_than_the_move() {
        let record = |topics: &[&str], until: Step| {
            let mut promote = Operation::new("east--west", OperationKind::Promote, Options::default(), 100);
            promote.topics = topics.iter().map(ToString::to_string).collect();
            while let Next::Do(step) = promote.next()
                && step != until
            {
                promote.begin(step, 100);
                promote.finish(String::new(), true, 100);
            }
            ActiveRecord::of(&promote, ("east", "west"), None)
        };
        for (generation, record, is_held, moved) in [
            (0, record(&[], Step::RunReverse), true, 0),
            (50, record(&["orders"], Step::RunReverse), false, 1),
            (50, record(&[], Step::Compare), false, 0),
            (150, record(&[], Step::RunReverse), false, 0),
        ] {
            let mut role = Role { generation, ..Role::default() };
            role.obey(&record);
            assert_eq!((role.is_held, role.moved_topics.len()), (is_held, moved), "{record:?}");
            assert_eq!(role.has_unsent, is_held || moved > 0);
        }
    }

    #[test]
    fn the_record_stops_a_way_back_whose_role_is_older_than_the_failback() {
        let record = |topics: &[&str], until: Step| {
            let mut failback = Operation::new("east--west", OperationKind::Failback, Options::default(), 10);
            failback.topics = topics.iter().map(ToString::to_string).collect();
            failback.begin_with(&TopicSet::ALL, []);
            while let Next::Do(step) = failback.next()
                && step != until
            {
                failback.begin(step, 100);
                failback.finish(String::new(), true, 100);
            }
            ActiveRecord::of(&failback, ("east", "west"), None)
        };
        let promote = Operation::new("east--west", OperationKind::Promote, Options::default(), 200);
        for (generation, record, is_held) in [
            (50, record(&[], Step::RunFlow), true),
            (50, ActiveRecord::of(&promote, ("east", "west"), Some(&record(&[], Step::RunFlow))), true),
            (50, record(&[], Step::CompareBack), false),
            (50, record(&["orders"], Step::RunFlow), false),
            (150, record(&[], Step::RunFlow), false),
        ] {
            let mut role = Role { generation, ..Role::default() };
            role.obey_as_way_back(&record);
            assert_eq!(role.is_held, is_held, "{record:?}");
        }
    }
}
