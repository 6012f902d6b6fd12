//! Decides which topics an operation moves.

use std::collections::BTreeSet;

use strait_replicator_core::selection::TopicFilter;

use crate::active_side::ActiveRecord;
use crate::operation::{Operation, OperationKind, Side};
use crate::returning_topics::ReturningTopics;
use crate::topic_set::TopicSet;
use crate::way_back::CopiedTopics;

/// What is known about the operation's flow and its pair.
#[derive(Clone, Copy, Debug)]
pub struct Scope<'a> {
    /// What the user has given as `--topics`.
    patterns: &'a [String],
    pub record: Option<&'a ActiveRecord>,
    /// Strait has derived the flow.
    pub is_derived: bool,
    /// The flow is held, and a failover has stopped the opposite one.
    pub is_held_since_failover: bool,
    /// The flow copies all topics that the opposite one has moved.
    pub is_copying_back: bool,
}

/// Why the topics cannot be those that the user has named.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WrongTopics {
    InvalidPattern {
        reason: String,
    },
    NoMatch {
        pattern: String,
    },
    /// A reverse copies back all topics that have moved.
    InReverse,
    /// Planned moves of single topics belong to the configured flow.
    InDerivedFlow,
    /// The other topics would be copied to a cluster that no reverse has examined.
    TargetOutdated,
    /// The flow will leave the moved topics out by patterns, whose size is limited.
    TooMany,
}

impl WrongTopics {
    /// What the user may give instead for a flow and its target.
    pub fn allowed(&self, flow: &str, target: &str) -> String {
        match self {
            Self::InvalidPattern { reason } => format!("regular expressions ({reason})"),
            Self::NoMatch { pattern } => format!(
                "patterns of copied topics whose clients have yet to move, but `{pattern}` matches none"
            ),
            Self::InReverse => {
                "no topics, because a reverse copies back all topics that have moved".to_owned()
            }
            Self::InDerivedFlow => format!(
                "no topics for a planned operation of the reverse flow {flow}; `strait move` can move single topics once both clusters \
                 are up to date"
            ),
            Self::TargetOutdated => format!(
                "no topics, because Strait was not keeping {target} up to date, so all topics fail over to it together"
            ),
            Self::TooMany => "fewer topics, or none in order to move them all".to_owned(),
        }
    }
}

impl<'a> Scope<'a> {
    pub fn new(patterns: &'a [String]) -> Self {
        Self {
            patterns,
            record: None,
            is_derived: false,
            is_held_since_failover: false,
            is_copying_back: false,
        }
    }

    fn at_target(&self, operation: &Operation) -> TopicSet {
        self.record
            .filter(|record| record.flow() == operation.flow)
            .map_or(TopicSet::NONE, ActiveRecord::at_target)
    }

    /// Whether the patterns may name topics that were created at the target, which only the opposite flow has copied.
    pub fn includes_topics_of_target(&self, operation: &Operation) -> bool {
        operation.kind == OperationKind::Failback
            && !self.patterns.is_empty()
            && self.at_target(operation).is_open_ended()
    }

    /// Gives an operation its topics. `copied` has those that the flows have copied, by their names at the source.
    pub fn apply(&self, operation: &mut Operation, mut copied: BTreeSet<String>) -> Result<(), WrongTopics> {
        let (at_target, is_return) = (self.at_target(operation), operation.kind.leaves() == Side::Target);
        copied.extend(at_target.names().iter().cloned());
        let is_at_source = |record: &ActiveRecord| {
            record.has_all_at(if record.flow() == operation.flow { &record.source } else { &record.target })
        };
        let is_target_outdated = self.is_held_since_failover && self.record.is_some_and(is_at_source);
        operation.topics = match self.patterns {
            [] if is_return && !at_target.is_open_ended() => at_target.names().clone(),
            [] => BTreeSet::new(),
            _ if self.is_derived => return Err(WrongTopics::InDerivedFlow),
            _ if is_target_outdated && operation.is_emergency() => {
                return Err(WrongTopics::TargetOutdated);
            }
            _ if operation.kind == OperationKind::Reverse => return Err(WrongTopics::InReverse),
            _ => {
                let candidates = copied.iter().filter(|topic| at_target.contains(topic) == is_return);
                self.matching(&candidates.map(|topic| (topic.clone(), topic.clone())).collect())?
            }
        };
        operation.begin_with(&at_target, &copied);
        check_size(operation)
    }

    /// The same for a failover from a cluster to which the opposite flow has moved the topics.
    pub fn apply_to_return(
        &self,
        failover: &mut Operation,
        topics: &ReturningTopics,
    ) -> Result<(), WrongTopics> {
        topics.scope(failover, self.matching(topics.lost())?);
        if !failover.topics.is_empty() && !self.is_copying_back {
            return Err(WrongTopics::TargetOutdated);
        }
        check_size(failover)
    }

    /// Those of the `candidates` that a pattern matches under either of their names.
    fn matching(&self, candidates: &CopiedTopics) -> Result<BTreeSet<String>, WrongTopics> {
        let mut named = BTreeSet::new();
        for pattern in self.patterns {
            let filter = TopicFilter::new(std::slice::from_ref(pattern), &[])
                .map_err(|error| WrongTopics::InvalidPattern { reason: error.reason })?;
            let mut matching = candidates
                .iter()
                .filter(|(topic, other)| filter.includes(topic) || filter.includes(other))
                .peekable();
            if matching.peek().is_none() {
                return Err(WrongTopics::NoMatch { pattern: pattern.clone() });
            }
            named.extend(matching.map(|(topic, _)| topic.clone()));
        }
        Ok(named)
    }
}

fn check_size(operation: &Operation) -> Result<(), WrongTopics> {
    let fits = |topics: TopicSet| TopicFilter::new(&[], &topics.exclusions()).is_ok();
    (fits(operation.others_at_target()) && fits(operation.all_at_target()))
        .then_some(())
        .ok_or(WrongTopics::TooMany)
}

#[cfg(test)]
mod tests {
    use super::OperationKind::{Failback, Failover, Promote, Reverse};
    use super::*;
    use crate::operation::Options;

    fn names(letters: &str) -> BTreeSet<String> {
        letters.chars().map(String::from).collect()
    }

    fn begun(kind: OperationKind) -> Operation {
        Operation::new("east--west", kind, Options::default(), 1)
    }

    #[test]
    fn patterns_name_only_topics_whose_clients_have_yet_to_move() {
        let home = ActiveRecord::of(&begun(Promote), ("east", "west"), None);
        let split = ActiveRecord { moved_topics: names("a"), ..home.clone() };
        let away = ActiveRecord::of(&begun(Reverse), ("east", "west"), None);
        let only = |letters| Ok(TopicSet::only(names(letters)));
        for (record, kind, pattern, expected) in [
            (&home, Promote, None, Ok(TopicSet::ALL)),
            (&home, Promote, Some("[ab]"), only("ab")),
            (&split, Promote, Some("[ab]"), only("b")),
            (&split, Promote, None, Ok(TopicSet::all_but(names("a")))),
            (&split, Promote, Some("a"), Err(WrongTopics::NoMatch { pattern: "a".to_owned() })),
            (&split, Failback, None, only("a")),
            (&split, Reverse, Some("a"), Err(WrongTopics::InReverse)),
            (&away, Failback, Some("c"), only("c")),
        ] {
            let (patterns, mut operation) = (Vec::from_iter(pattern.map(str::to_owned)), begun(kind));
            let scoped =
                Scope { record: Some(record), ..Scope::new(&patterns) }.apply(&mut operation, names("abc"));
            assert_eq!(scoped.map(|()| operation.moving()), expected, "{kind:?} of {pattern:?}");
        }
    }

    #[test]
    fn single_topics_move_only_to_a_cluster_that_is_kept_up_to_date() {
        let (patterns, arrived) =
            (["a".to_owned()], ActiveRecord::of(&begun(Reverse), ("west", "east"), None));
        let scope = Scope { record: Some(&arrived), ..Scope::new(&patterns) };
        for (scope, kind, expected) in [
            (scope, Failover, Ok(())),
            (Scope { is_held_since_failover: true, ..scope }, Failover, Err(WrongTopics::TargetOutdated)),
            (Scope { is_derived: true, ..scope }, Promote, Err(WrongTopics::InDerivedFlow)),
        ] {
            assert_eq!(scope.apply(&mut begun(kind), names("ab")), expected, "{scope:?}");
        }
        let copied = CopiedTopics::from_iter(names("ab").into_iter().zip(names("ab")));
        let topics = ReturningTopics::new(&copied, &TopicSet::ALL, None, String::clone);
        for (is_copying_back, expected) in [(true, Ok(())), (false, Err(WrongTopics::TargetOutdated))] {
            assert_eq!(
                Scope { is_copying_back, ..scope }.apply_to_return(&mut begun(Failover), &topics),
                expected
            );
        }
    }
}
