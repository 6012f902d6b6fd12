//! Decides which topics an operation moves.

use std::collections::BTreeSet;

use strait_replicator_core::selection::TopicFilter;

use crate::operation::{Operation, OperationKind, Side};
use crate::placement::Wanted;
use crate::topic_set::TopicSet;
use crate::way_back::CopiedTopics;

/// What is known about the operation's flow.
#[derive(Clone, Copy, Debug)]
pub struct Scope<'a> {
    /// What the user has given as `--topics`.
    pub patterns: &'a [String],
    pub wanted: &'a Wanted,
    /// The flow is a way back, whether or not a move has derived it yet.
    pub is_way_back: bool,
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

impl Scope<'_> {
    /// Whether the patterns may name topics that were created at the target, which only the opposite flow has copied.
    pub fn includes_topics_of_target(&self, operation: &Operation) -> bool {
        operation.kind == OperationKind::Failback
            && !self.patterns.is_empty()
            && self.wanted.at_target.is_open_ended()
    }

    /// Gives an operation its topics. `copied` has those that the flows have copied, each by its names at the source and at the target.
    pub fn apply(&self, operation: &mut Operation, copied: &CopiedTopics) -> Result<(), WrongTopics> {
        let (Wanted { at_target, unfed, is_held, .. }, is_return) =
            (self.wanted, operation.kind.leaves() == Side::Target);
        let mut known = copied.clone();
        for topic in at_target.names() {
            known.entry(topic.clone()).or_insert_with(|| topic.clone());
        }
        let candidates = known.iter().filter(|(topic, _)| at_target.contains(topic) == is_return);
        // People know the topics of a way back by their original names too.
        let candidates = CopiedTopics::from_iter(
            candidates
                .map(|(topic, other)| (topic.clone(), if self.is_way_back { other } else { topic }.clone())),
        );
        operation.topics = match self.patterns {
            [] if is_return && !at_target.is_open_ended() => at_target.names().clone(),
            [] => BTreeSet::new(),
            _ if self.is_way_back && !operation.is_emergency() => return Err(WrongTopics::InDerivedFlow),
            _ if operation.kind == OperationKind::Reverse => return Err(WrongTopics::InReverse),
            _ => self.matching(&candidates)?,
        };
        if self.is_way_back
            && !is_return
            && operation.topics.len() == candidates.len()
            && !at_target.is_empty()
        {
            // These are the last topics at that cluster.
            operation.topics.clear();
        }
        let is_fed = |topic: &String| {
            !unfed.contains(topic) && !(self.is_way_back && (*is_held || !self.wanted.is_derived))
        };
        if operation.is_emergency() && !operation.topics.iter().all(is_fed) {
            return Err(WrongTopics::TargetOutdated);
        }
        operation.begin_with(at_target, known.keys());
        check_size(operation)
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
    use crate::placement::tests::{Pair, names};

    #[test]
    fn patterns_name_only_topics_that_have_yet_to_move_and_have_a_copy() {
        let (home, split, away) =
            (Pair::new(), Pair::new().after(Promote, "a"), Pair::new().after(Promote, ""));
        let (lost, lost_again) =
            (Pair::new().after(Failover, ""), away.clone().after_along_way_back(Failover, ""));
        let only = |letters| Ok(TopicSet::only(names(letters)));
        for (pair, source, kind, pattern, expected) in [
            (&home, "east", Promote, None, Ok(TopicSet::ALL)),
            (&home, "east", Promote, Some("[ab]"), only("ab")),
            (&split, "east", Promote, Some("[ab]"), only("b")),
            (&split, "east", Promote, None, Ok(TopicSet::all_but(names("a")))),
            (&split, "east", Promote, Some("a"), Err(WrongTopics::NoMatch { pattern: "a".to_owned() })),
            (&split, "east", Failback, None, only("a")),
            (&split, "east", Reverse, Some("a"), Err(WrongTopics::InReverse)),
            (&split, "west", Failover, None, only("a")),
            (&away, "east", Failback, Some("c"), only("c")),
            (&away, "west", Failover, Some("a"), only("a")),
            (&away, "west", Promote, Some("a"), Err(WrongTopics::InDerivedFlow)),
            (&lost, "west", Failover, Some("a"), Err(WrongTopics::TargetOutdated)),
            (&lost_again, "east", Failover, Some("a"), Err(WrongTopics::TargetOutdated)),
        ] {
            let (patterns, wanted) = (Vec::from_iter(pattern.map(str::to_owned)), pair.wanted(source));
            let mut operation = Operation::new("", kind, Options::default(), 1);
            let scope = Scope { patterns: &patterns, wanted: &wanted, is_way_back: source == "west" };
            let scoped = scope.apply(&mut operation, &names("abc").into_iter().zip(names("abc")).collect());
            assert_eq!(
                scoped.map(|()| operation.moving()),
                expected,
                "{kind:?} of {pattern:?} from {source}"
            );
        }
    }
}
