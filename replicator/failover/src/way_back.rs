//! The topic names of the way back: whatever applications write to a remote topic must return to the topic that it is a copy of.

use std::collections::BTreeMap;

use strait_replicator_core::acl_plan::EVERY_TOPIC;
use strait_replicator_core::rename::{HEARTBEATS_TOPIC, ReplicationPolicy};
use strait_replicator_core::selection::{ExclusionReason, FlowSelection, Selection, TopicFilter, full_match};

/// Topics of the source, each with its remote topic.
pub type CopiedTopics = BTreeMap<String, String>;

/// No topic name contains it, so its place in a remote name shows what a rule puts before and after every name.
pub const PROBE: &str = "\u{1}";
/// Names in one pattern, which keeps each pattern cheap to compile.
const NAMES_PER_PATTERN: usize = 20;

/// How a flow selects and names topics.
#[derive(Clone, Copy, Debug)]
pub struct ForwardNames<'a> {
    pub policy: &'a ReplicationPolicy,
    pub source_alias: &'a str,
    pub topics: &'a [String],
    pub topics_exclude: &'a [String],
    /// Topics that the flow itself keeps at the target, such as its dead-letter topic.
    pub own_topics: &'a [String],
    pub copied: &'a CopiedTopics,
}

/// The settings with which a reverse flow selects and names topics.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InverseNames {
    pub topics: Vec<String>,
    pub topics_exclude: Vec<String>,
    /// A pattern whose first group is the original name; `None` if topics keep their names.
    pub rename_pattern: Option<String>,
    pub remote_topic_names: BTreeMap<String, String>,
}

impl InverseNames {
    /// Inverts the flow's rule if it adds a prefix or a suffix, so that topics created at the target return as well. Any other
    /// rule is inverted by listing the topics that it has copied.
    pub fn of(forward: ForwardNames<'_>) -> Self {
        Self::by_rule(forward).filter(|names| names.invert(forward.copied)).unwrap_or_else(|| {
            let renamed = forward.copied.iter().filter(|(topic, remote)| topic != remote);
            Self {
                topics: forward.copied.values().map(|remote| literal(remote)).collect(),
                remote_topic_names: renamed.map(|(topic, remote)| (remote.clone(), topic.clone())).collect(),
                ..Self::default()
            }
        })
    }

    fn by_rule(forward: ForwardNames<'_>) -> Option<Self> {
        let probed = forward.policy.remote_topic(forward.source_alias, PROBE);
        let (before, after) = probed.split_once(PROBE)?;
        let keeps_names = before.is_empty() && after.is_empty();
        let (before, after) = (literal(before), literal(after));
        let mut names = Self {
            rename_pattern: (!keeps_names).then(|| format!("{before}(.+){after}")),
            ..Self::default()
        };
        let remote =
            |patterns: &[String]| patterns.iter().map(|pattern| names.remote_pattern(pattern)).collect();
        (names.topics, names.topics_exclude) = (remote(forward.topics), remote(forward.topics_exclude));
        if !keeps_names {
            names.topics_exclude.push(format!(r"{before}(?:.*[._-])?{HEARTBEATS_TOPIC}{after}"));
            names.topics_exclude.extend(forward.own_topics.iter().map(|topic| literal(topic)));
        }
        if let ReplicationPolicy::Named { names: single, otherwise } = forward.policy {
            for (topic, remote) in single.iter().filter(|(topic, _)| forward.copied.contains_key(*topic)) {
                names.topics.push(literal(remote));
                names.topics_exclude.push(literal(&otherwise.remote_topic(forward.source_alias, topic)));
                names.remote_topic_names.insert(remote.clone(), topic.clone());
            }
        }
        Some(names)
    }

    /// A pattern for the remote names of the topics that `pattern` matches, except for those in `remote_topic_names`.
    pub fn remote_pattern(&self, pattern: &str) -> String {
        let inner = pattern.trim().trim_start_matches('^').trim_end_matches('$');
        self.rename_pattern
            .as_ref()
            .map_or_else(|| pattern.to_owned(), |rule| rule.replacen("(.+)", &format!("(?:{inner})"), 1))
    }

    fn invert(&self, copied: &CopiedTopics) -> bool {
        if copied.is_empty() {
            return true;
        }

        let filter = TopicFilter::new(&self.topics, &self.topics_exclude);
        let pattern = full_match(self.rename_pattern.as_deref().unwrap_or("(.+)"));
        let (Ok(filter), Ok(pattern)) = (filter, pattern) else { return false };
        let by_rule = ReplicationPolicy::Regex { pattern: Box::new(pattern), replacement: "${1}".to_owned() };
        let policy =
            ReplicationPolicy::Named { names: self.remote_topic_names.clone(), otherwise: Box::new(by_rule) };
        copied
            .iter()
            .all(|(topic, remote)| filter.includes(remote) && policy.remote_topic("", remote) == *topic)
    }
}

/// How a reverse flow relates to the flow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WayBack {
    /// It copies each remote topic back into its original.
    Inverse,
    /// Producers write to the original names at both sides, and each flow gives its copies a prefix.
    TwoWay,
    /// Records that are written at the target would not reach the topic that applications read at the source.
    Unfit { reason: String },
}

impl WayBack {
    /// Judges a reverse flow by what it does with the topics that the flow has copied.
    pub fn of(copied: &CopiedTopics, reverse: &FlowSelection, reverse_alias: &str) -> Self {
        let copy_of = |topic: &str| {
            reverse.selects(topic).is_selected().then(|| reverse.policy.remote_topic(reverse_alias, topic))
        };
        let misfit = copied.iter().find(|(topic, remote)| copy_of(remote).as_ref() != Some(*topic));
        let Some((topic, remote)) = misfit else { return Self::Inverse };
        let is_two_way = |(topic, remote): (&String, &String)| {
            topic != remote && copy_of(topic).is_some_and(|copy| copy != *topic)
        };
        if copied.iter().all(is_two_way) {
            return Self::TwoWay;
        }
        let reason = match copy_of(remote) {
            Some(copy) => format!("it copies {remote} to {copy} and not to {topic}"),
            None => format!("it does not copy {remote} back to {topic}"),
        };
        Self::Unfit { reason }
    }
}

/// A pattern that matches exactly this name. The dot is the only special character that a topic name can contain.
pub fn literal(name: &str) -> String {
    name.replace('.', r"\.")
}

/// The patterns with which an operation excludes moved topics from a flow. Their double group tells them from a user's.
pub fn moved_patterns<'a>(topics: impl IntoIterator<Item = &'a String>) -> Vec<String> {
    let names: Vec<String> = topics.into_iter().map(|topic| literal(topic)).collect();
    names.chunks(NAMES_PER_PATTERN).map(|names| format!("(?:(?:{}))", names.join("|"))).collect()
}

/// The pattern with which an operation excludes every topic except those that have returned.
pub(crate) fn pattern_of_all_but<'a>(topics: impl IntoIterator<Item = &'a String>) -> String {
    let names = Vec::from_iter(topics.into_iter().map(|topic| literal(topic)));
    format!("(?!(?:(?:{}))$).*", names.join("|"))
}

/// Whether a pattern is one with which an operation excludes moved topics.
pub fn is_moved_pattern(pattern: &str) -> bool {
    let list = pattern.strip_prefix("(?!").and_then(|rest| rest.strip_suffix("$).*")).unwrap_or(pattern);
    let names = list.strip_prefix("(?:(?:").and_then(|rest| rest.strip_suffix("))"));
    names.is_some_and(|names| !names.contains(['(', '[', '*', '+', '?']))
}

/// Whether a flow leaves a topic out because its clients have moved to the target.
pub fn has_moved(selection: &FlowSelection, topic: &str) -> bool {
    topic != EVERY_TOPIC
        && matches!(selection.selects(topic), Selection::Excluded(ExclusionReason::ExcludedBy { pattern }) if is_moved_pattern(&pattern))
}

#[cfg(test)]
mod tests {
    use strait_replicator_core::rename::TopicTemplate;
    use strait_replicator_core::selection::DEFAULT_EXCLUDES;

    use super::*;

    fn identity() -> ReplicationPolicy {
        let dot = || ".".to_owned();
        let renamed = Default::default();
        ReplicationPolicy::Identity {
            has_heartbeats: true,
            source_alias: "x".to_owned(),
            separator: dot(),
            internal_separator: dot(),
            renamed,
        }
    }

    fn regex(pattern: &str, replacement: &str) -> ReplicationPolicy {
        let pattern = Box::new(full_match(pattern).expect("a pattern"));
        ReplicationPolicy::Regex { pattern, replacement: replacement.to_owned() }
    }

    fn selection(topics: &[String], exclude: &[String], policy: ReplicationPolicy) -> FlowSelection {
        let filter = TopicFilter::new(topics, exclude).expect("patterns");
        FlowSelection { filter, policy, target_alias: "east".to_owned(), heartbeats: false }
    }

    fn copied(policy: &ReplicationPolicy) -> CopiedTopics {
        ["orders-v1", "pay.eu"].map(|topic| (topic.to_owned(), policy.remote_topic("east", topic))).into()
    }

    fn derived(policy: &ReplicationPolicy) -> FlowSelection {
        let names = InverseNames::of(ForwardNames {
            policy,
            source_alias: "east",
            topics: &["^.*$".to_owned()],
            topics_exclude: &DEFAULT_EXCLUDES.map(str::to_owned),
            own_topics: &["east.dead-letter".to_owned()],
            copied: &copied(policy),
        });
        let by_rule = names.rename_pattern.map_or_else(identity, |pattern| regex(&pattern, "${1}"));
        let policy =
            ReplicationPolicy::Named { names: names.remote_topic_names, otherwise: Box::new(by_rule) };
        selection(&names.topics, &names.topics_exclude, policy)
    }

    #[test]
    fn every_rule_has_an_exact_inverse() {
        let template = TopicTemplate::parse_template("dr-{topic}.{source}").expect("a template");
        let named = |otherwise| ReplicationPolicy::Named {
            names: [("pay.eu".to_owned(), "payments".to_owned())].into(),
            otherwise: Box::new(otherwise),
        };
        // Whether a topic that is created at the target returns too.
        for (policy, returns_new_topics) in [
            (ReplicationPolicy::mirror_maker_default(), true),
            (
                ReplicationPolicy::Default { separator: "-".to_owned(), internal_separator: ".".to_owned() },
                true,
            ),
            (identity(), true),
            (ReplicationPolicy::Template { template, source_alias: "east".to_owned() }, true),
            (regex("(.*)", "${1}-dr"), true),
            (regex("(.*)-v1", "${1}-v2"), false),
            (named(identity()), true),
            (named(ReplicationPolicy::mirror_maker_default()), true),
        ] {
            let reverse = derived(&policy);
            assert_eq!(WayBack::of(&copied(&policy), &reverse, "west"), WayBack::Inverse, "{policy:?}");
            let new = [("new".to_owned(), policy.remote_topic("east", "new"))].into();
            assert_eq!(
                WayBack::of(&new, &reverse, "west") == WayBack::Inverse,
                returns_new_topics,
                "{policy:?}"
            );
        }
    }

    #[test]
    fn only_copies_of_application_topics_return() {
        let reverse = derived(&ReplicationPolicy::mirror_maker_default());
        for topic in [
            "local",
            "east.heartbeats",
            "east.north.heartbeats",
            "east.dead-letter",
            "east.checkpoints.internal",
        ] {
            assert!(!reverse.selects(topic).is_selected(), "{topic}");
        }
    }

    #[test]
    fn a_reverse_flow_of_the_user_is_judged_by_where_records_arrive() {
        let default = ReplicationPolicy::mirror_maker_default;
        let unfit = |reason: &str| WayBack::Unfit { reason: reason.to_owned() };
        for (forward, topics, back, expected) in [
            (identity(), ".*", identity(), WayBack::Inverse),
            (default(), ".*", default(), WayBack::TwoWay),
            (
                identity(),
                ".*",
                default(),
                unfit("it copies orders-v1 to west.orders-v1 and not to orders-v1"),
            ),
            (identity(), "orders.*", identity(), unfit("it does not copy pay.eu back to pay.eu")),
            (
                default(),
                ".*",
                identity(),
                unfit("it copies east.orders-v1 to east.orders-v1 and not to orders-v1"),
            ),
        ] {
            let reverse = selection(&[topics.to_owned()], &[], back);
            assert_eq!(WayBack::of(&copied(&forward), &reverse, "west"), expected);
        }
    }

    #[test]
    fn patterns_of_moved_topics_match_them_and_are_recognized() {
        let topics: Vec<String> = (0..45).map(|number| format!("a.{number}")).collect();
        let patterns = moved_patterns(&topics);
        let filter = TopicFilter::new(&patterns, &[]).expect("patterns");
        assert!(topics.iter().all(|topic| filter.includes(topic)) && !filter.includes("ax1"));
        assert!(patterns.iter().all(|pattern| is_moved_pattern(pattern)));
        assert!(!is_moved_pattern("(?:a|b)") && !is_moved_pattern("(?:(?:a.*))"));
    }
}
