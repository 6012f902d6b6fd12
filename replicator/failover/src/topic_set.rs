//! A part of a flow's topics. It can be open-ended, because topics are created while clients work at either side.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::way_back::{moved_patterns, pattern_of_all_but};

/// Topics, by their names at one cluster. The default has none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicSet {
    /// The set has every topic except the named ones, including those that are created later.
    is_open_ended: bool,
    names: BTreeSet<String>,
}

impl TopicSet {
    pub const NONE: Self = Self::only(BTreeSet::new());
    pub const ALL: Self = Self::all_but(BTreeSet::new());

    pub const fn only(names: BTreeSet<String>) -> Self {
        Self { is_open_ended: false, names }
    }

    pub const fn all_but(names: BTreeSet<String>) -> Self {
        Self { is_open_ended: true, names }
    }

    pub fn is_open_ended(&self) -> bool {
        self.is_open_ended
    }

    /// The members, or the exceptions if the set is open-ended.
    pub fn names(&self) -> &BTreeSet<String> {
        &self.names
    }

    pub fn contains(&self, topic: &str) -> bool {
        self.names.contains(topic) != self.is_open_ended
    }

    /// Whether it has this topic, or, without one, all topics that it does not name.
    pub fn covers(&self, topic: Option<&str>) -> bool {
        topic.map_or(self.is_open_ended, |topic| self.contains(topic))
    }

    pub fn is_empty(&self) -> bool {
        !self.is_open_ended && self.names.is_empty()
    }

    /// The same topics under their names at the other cluster.
    pub fn renamed(&self, name: impl Fn(&String) -> String) -> Self {
        Self { names: self.names.iter().map(name).collect(), ..*self }
    }

    pub fn complement(self) -> Self {
        Self { is_open_ended: !self.is_open_ended, ..self }
    }

    pub fn with(&self, other: &Self) -> Self {
        self.combined(other, |here, there| here || there)
    }

    pub fn without(&self, other: &Self) -> Self {
        self.combined(other, |here, there| here && !there)
    }

    fn combined(&self, other: &Self, is_member: fn(bool, bool) -> bool) -> Self {
        let is_open_ended = is_member(self.is_open_ended, other.is_open_ended);
        let mut names = &self.names | &other.names;
        names.retain(|topic| is_member(self.contains(topic), other.contains(topic)) != is_open_ended);
        Self { is_open_ended, names }
    }

    /// The patterns with which a running flow leaves these topics out. A flow that leaves out all topics is held instead.
    pub fn exclusions(&self) -> Vec<String> {
        match self.is_open_ended && !self.names.is_empty() {
            true => vec![pattern_of_all_but(&self.names)],
            false => moved_patterns(&self.names),
        }
    }
}

#[cfg(test)]
mod tests {
    use strait_replicator_core::selection::TopicFilter;

    use super::*;
    use crate::way_back::is_moved_pattern;

    const TOPICS: [&str; 5] = ["a", "a.b", "aab", "b", "new"];

    fn all_sets() -> Vec<TopicSet> {
        let lists: [&[&str]; 4] = [&[], &["a"], &["a.b"], &["a", "a.b"]];
        let sets = lists.map(|names| TopicSet::only(names.iter().map(ToString::to_string).collect()));
        sets.into_iter().flat_map(|set| [set.clone().complement(), set]).collect()
    }

    #[test]
    fn sets_are_combined_topic_by_topic() {
        for one in all_sets() {
            assert_eq!(one.without(&one), TopicSet::NONE);
            assert_eq!(one.with(&one.clone().complement()), TopicSet::ALL);
            for (other, topic) in all_sets().iter().flat_map(|other| TOPICS.map(|topic| (other, topic))) {
                let (here, there) = (one.contains(topic), other.contains(topic));
                assert_eq!(one.with(other).contains(topic), here || there);
                assert_eq!(one.without(other).contains(topic), here && !there);
            }
        }
    }

    #[test]
    fn a_flow_leaves_out_exactly_the_members() {
        for set in all_sets().into_iter().filter(|set| *set != TopicSet::ALL) {
            let filter = TopicFilter::new(&[".*".to_owned()], &set.exclusions()).unwrap();
            assert_eq!(TOPICS.map(|topic| !filter.includes(topic)), TOPICS.map(|topic| set.contains(topic)));
            assert!(set.exclusions().iter().all(|pattern| is_moved_pattern(pattern)));
        }
    }
}
