//! Decides which topics fail over from a cluster to which the opposite flow has moved them. It goes by the roles, which a daemon knows even
//! if it has never reached the lost cluster.

use std::collections::BTreeSet;

use crate::operation::Operation;
use crate::topic_set::TopicSet;
use crate::way_back::CopiedTopics;

/// Where the topics of a pair are, by their names at the lost cluster.
#[derive(Clone, Debug)]
pub struct ReturningTopics<'a> {
    copied: &'a CopiedTopics,
    at_target: TopicSet,
    has_returned_some: bool,
    lost: CopiedTopics,
}

impl<'a> ReturningTopics<'a> {
    /// `moved` has the topics that the opposite flow has moved, by the names that `rename` turns into those of the lost cluster.
    /// `returned` has the ones at the target, if some have failed over to it since.
    pub fn new(
        copied: &'a CopiedTopics,
        moved: &TopicSet,
        returned: Option<TopicSet>,
        rename: impl Fn(&String) -> String,
    ) -> Self {
        let has_returned_some = returned.is_some();
        let at_target = returned.unwrap_or_else(|| moved.renamed(&rename).complement());
        let mut lost = copied.clone();
        if !moved.is_open_ended() {
            lost.extend(moved.names().iter().map(|topic| (rename(topic), topic.clone())));
        }
        lost.retain(|topic, _| !at_target.contains(topic));
        Self { copied, at_target, has_returned_some, lost }
    }

    /// The known topics whose clients work at the lost cluster, each with its name at the target.
    pub fn lost(&self) -> &CopiedTopics {
        &self.lost
    }

    /// Limits the failover to the `named` topics, unless these are none or the last ones of a split flow.
    pub fn scope(&self, failover: &mut Operation, named: BTreeSet<String>) {
        let takes_all =
            named.is_empty() || named.len() == self.lost.len() && self.at_target != TopicSet::NONE;
        if !takes_all {
            failover.topics = named;
        }
        if !takes_all || self.has_returned_some || !self.at_target.is_open_ended() {
            failover.begin_with(&self.at_target, self.copied.keys());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operation::{OperationKind, Options};

    #[test]
    fn only_the_named_topics_fail_over_until_none_is_left() {
        let names = |names: &str| BTreeSet::from_iter(names.chars().map(String::from));
        let only = |topics| TopicSet::only(names(topics));
        let copied = CopiedTopics::from_iter(names("AB").into_iter().zip(names("ab")));
        for (moved, returned, named, moving, at_target) in [
            (TopicSet::ALL, None, "", TopicSet::ALL, TopicSet::ALL),
            (TopicSet::ALL, None, "A", only("A"), only("A")),
            (TopicSet::ALL, None, "AB", only("AB"), only("AB")),
            (TopicSet::ALL, Some(only("A")), "B", only("A").complement(), TopicSet::ALL),
            (only("ac"), None, "C", only("C"), only("A").complement()),
            (only("ac"), None, "AC", TopicSet::ALL, TopicSet::ALL),
        ] {
            let mut failover = Operation::new("west--east", OperationKind::Failover, Options::default(), 0);
            ReturningTopics::new(&copied, &moved, returned, |topic| topic.to_uppercase())
                .scope(&mut failover, names(named));
            assert_eq!(
                (failover.moving(), failover.all_at_target()),
                (moving, at_target),
                "{named} of {moved:?}"
            );
        }
    }
}
