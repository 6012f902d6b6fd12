//! Which of a source's topics and groups a flow selects, and which names to test where the source shows none. Pure.

use std::collections::{BTreeMap, BTreeSet};

use strait_replicator_core::rename::is_canary_topic;
use strait_replicator_core::selection::{IdlePattern, TopicFilter};
use strait_replicator_flow::configuration::Flow;

use super::report::{Finding, Level, MatchingTopic};
use crate::control::way_back::derive;
use crate::permissions::comparison::{Access, Answers};
use crate::permissions::needs::{Name, ResourceType, Selected};

/// What a cluster lets the principal see.
#[derive(Default)]
pub(super) struct Listing {
    /// With their numbers of partitions, and without Kafka's internal topics.
    pub(super) topics: BTreeMap<String, usize>,
    pub(super) groups: Vec<String>,
}

/// A flow's view of its source.
#[derive(Default)]
pub(super) struct Matches {
    pub(super) topics: Vec<MatchingTopic>,
    /// Topics that the flow names in full and the source does not list.
    unlisted: Vec<String>,
    idle_patterns: Vec<IdlePattern>,
    pub(super) selected: Selected,
}

pub(super) fn select(flow: &Flow, source: &Listing) -> Matches {
    let selection = flow.policy().ok().and_then(|policy| flow.selection(policy).ok());
    let (Some(selection), Ok(group_filter)) =
        (selection, TopicFilter::new(&flow.groups, &flow.excluded_groups()))
    else {
        return Matches::default();
    };
    let topics = source
        .topics
        .iter()
        .filter(|(topic, _)| selection.selects(topic).is_selected() && !is_canary_topic(topic));
    let topics: Vec<MatchingTopic> = topics
        .map(|(topic, partitions)| MatchingTopic {
            flow: flow.id(),
            topic: topic.clone(),
            remote_topic: selection.policy.remote_topic(flow.name_of_source(), topic),
            partitions: *partitions,
        })
        .collect();
    let listed: BTreeSet<&str> = source.topics.keys().map(String::as_str).collect();
    let unlisted = selection.named_topics_missing_from(&listed);
    let names = topics.iter().map(|one| &one.topic).chain(&unlisted);
    let groups = source.groups.iter().filter(|group| group_filter.includes(group));
    let selected =
        Selected { topics: with_samples(names, &flow.topics), groups: with_samples(groups, &flow.groups) };
    Matches { topics, unlisted, idle_patterns: selection.idle_patterns(&listed), selected }
}

/// The flow that an operation runs to copy back, with the names that it reads at the target. It is the configured one if there is one.
pub(super) fn reverse_of(flow: &Flow, selected: &Selected, flows: &[Flow]) -> Option<(Flow, Selected)> {
    let policy = flow.policy().ok()?;
    let remote = |topic: &str| policy.remote_topic(flow.name_of_source(), topic);
    let topics: Vec<&Name> =
        selected.topics.iter().filter(|topic| !policy.is_heartbeats_topic(&topic.text)).collect();
    let reverse = match flows.iter().find(|other| other.id() == flow.reversed().id()) {
        Some(configured) => configured.clone(),
        None => derive(flow, &topics.iter().map(|topic| (topic.text.clone(), remote(&topic.text))).collect())
            .ok()?,
    };
    let selection = reverse.selection(reverse.policy().ok()?).ok()?;
    let returning = topics.into_iter().filter_map(|topic| {
        let copy = Name::of_copy(remote(&topic.text));
        // In a two-way pair, producers use the original names at the target.
        [copy, topic.clone()].into_iter().find(|name| selection.selects(&name.text).is_selected())
    });
    Some((reverse, Selected { topics: returning.collect(), groups: selected.groups.clone() }))
}

/// Kafka hides what the principal may not describe, so an empty list may mean that permissions are missing.
fn with_samples<'a>(names: impl Iterator<Item = &'a String>, patterns: &[String]) -> Vec<Name> {
    let names: Vec<Name> = names.map(|name| Name::literal(name)).collect();
    if names.is_empty() {
        patterns.iter().filter_map(|pattern| Name::matching(pattern)).collect()
    } else {
        names
    }
}

impl Matches {
    /// `source` has the source's answers about permissions, which tell a hidden topic from one that does not exist.
    pub(super) fn findings(&self, flow: &Flow, source: &Answers) -> Vec<Finding> {
        let finding = |level, found| Finding::new(level, &flow.id(), "topics", found);
        let is_missing = |topic: &&String| {
            matches!(
                source.get(&(ResourceType::Topic, (*topic).clone())),
                Some(Access::Operations { exists: false, .. })
            )
        };
        let missing = self.unlisted.iter().filter(is_missing).map(|topic| {
            let found = format!("`topics` names {topic}, but {} has no such topic", flow.source);
            finding(Level::Failure, found)
                .with_fix("Correct the name in `topics`, or create the topic.".to_owned())
        });
        let mut findings: Vec<Finding> = missing.collect();
        for topic in &self.unlisted {
            if let Some(Access::Unknown(reason)) = source.get(&(ResourceType::Topic, topic.clone())) {
                let what =
                    format!("whether the topic {topic} is missing at {} or hidden by ACLs", flow.source);
                findings.push(Finding::untested(&flow.id(), "topics", &what, reason));
            }
        }
        findings.extend(self.idle_patterns.iter().map(|idle| {
            finding(Level::Warning, idle.problem(&flow.source))
                .with_fix(format!("In the flow, {}.", idle.fix()))
        }));
        let names: Vec<&str> = self.topics.iter().map(|one| one.topic.as_str()).collect();
        findings.extend(flow.unused_topic_settings(&names).map(|patterns| {
            let found = format!(
                "the `topic_settings` entry for `{}` matches no topic of the flow",
                patterns.join("`, `")
            );
            finding(Level::Warning, found).with_fix(
                "Correct `topics` in that table, unless its topics will be created later.".to_owned(),
            )
        }));
        let partitions: usize = self.topics.iter().map(|topic| topic.partitions).sum();
        findings.push(match self.topics.len() {
            0 => finding(
                Level::Warning,
                format!(
                    "the flow matches none of the topics that Strait is allowed to see on {}",
                    flow.source
                ),
            )
            .with_fix("Correct `topics` and `topics_exclude`, or grant Read on the topics.".to_owned()),
            1 => finding(Level::Ok, format!("1 topic matches; partitions: {partitions}")),
            count => finding(Level::Ok, format!("{count} topics match; partitions: {partitions}")),
        });
        findings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_derived_way_back_reads_the_remote_topics() {
        let selected = Selected { topics: vec![Name::literal("orders")], groups: Vec::new() };
        let (_, returning) = reverse_of(&Flow::new("east", "west"), &selected, &[]).expect("a way back");
        assert_eq!(returning.topics, [Name::literal("east.orders")]);
    }
}
