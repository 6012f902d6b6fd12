//! Which topics of the source are copied, and under which name. What is left out is told where somebody may miss it.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::{Metadata, Topic};
use strait_replicator_core::selection::{ExclusionReason, Selection};
use strait_replicator_core::topic_origin::TopicOrigins;
use tracing::warn;

use super::PlannerContext;
use crate::status::{TopicNotCopied, TopicState};

/// Topics that one line of the log names.
const NAMED_TOPICS: usize = 10;

/// Why a topic is left out; nothing where nobody misses it.
type LeftOut = Option<(TopicState, String)>;

/// Decides about topics. What follows from a name alone is decided once.
#[derive(Default)]
pub(super) struct Selector {
    by_name: BTreeMap<String, ByName>,
    said: BTreeSet<String>,
}

#[derive(Clone)]
struct ByName {
    remote: String,
    is_named: bool,
    left_out: Option<LeftOut>,
}

/// What topics are held against.
struct Rules<'a> {
    context: &'a PlannerContext,
    origins: &'a TopicOrigins,
    unused_leftovers: &'a BTreeSet<String>,
    /// Where source and target are one cluster: remote names of its topics.
    copies: BTreeSet<String>,
}

impl Selector {
    /// Names of the topics to copy with those of their remote topics, and why others are not copied.
    pub(super) fn select(
        &mut self,
        context: &PlannerContext,
        source: &Metadata,
        origins: &TopicOrigins,
        unused_leftovers: &BTreeSet<String>,
    ) -> (Vec<(String, String)>, Vec<TopicNotCopied>) {
        self.by_name.retain(|topic, _| source.topics.contains_key(topic));
        let rules = Rules { context, origins, unused_leftovers, copies: copies_beside(context, source) };
        let (mut selected, mut not_copied) = (Vec::new(), Vec::new());
        for (name, topic) in &source.topics {
            let known = self.by_name.entry(name.clone()).or_insert_with(|| by_name(context, topic));
            let remote_topic = known.remote.clone();
            match known.left_out.clone().or_else(|| rules.leave_out(topic, known)) {
                None => selected.push((name.clone(), remote_topic)),
                Some(Some((state, reason))) => {
                    not_copied.push(TopicNotCopied { topic: name.clone(), remote_topic, state, reason });
                }
                Some(None) => {}
            }
        }
        self.say(context, &not_copied);
        (selected, not_copied)
    }

    /// Names topics in the log once, some at most: all are in the flow's list.
    fn say(&mut self, context: &PlannerContext, not_copied: &[TopicNotCopied]) {
        let mut news = Vec::new();
        // What a pattern of the flow leaves out is as it was asked for.
        for topic in not_copied.iter().filter(|topic| topic.state != TopicState::Excluded) {
            if self.said.insert(format!("{}: {}", topic.topic, topic.reason)) {
                news.push(topic);
            }
        }
        let Some(first) = news.first() else { return };
        let topics: Vec<&str> = news.iter().take(NAMED_TOPICS).map(|topic| topic.topic.as_str()).collect();
        warn!(
            flow = %context.flow.id(), count = news.len(), topics = topics.join(", "), reason = first.reason,
            "some source topics are not copied; see `strait status topics`"
        );
    }
}

fn by_name(context: &PlannerContext, topic: &Topic) -> ByName {
    let selection = &context.selection;
    let name = &topic.name;
    let selected = match selection.selects(name) {
        Selection::Selected if topic.is_internal => Selection::Excluded(ExclusionReason::Internal),
        selected => selected,
    };
    let left_out = match selected {
        Selection::Selected => None,
        Selection::Excluded(reason) => {
            Some(selection.is_missed(name, &reason).then(|| (state_of(&reason), reason.to_string())))
        }
    };
    let remote = selection.policy.remote_topic(context.flow.name_of_source(), name);
    ByName { remote, is_named: selection.filter.names(name), left_out }
}

impl Rules<'_> {
    /// What does not follow from the name alone.
    fn leave_out(&self, topic: &Topic, known: &ByName) -> Option<LeftOut> {
        if !topic.error.is_ok() {
            return Some(Some((TopicState::Waiting, format!("the source returned {}", topic.error))));
        }
        if self.unused_leftovers.contains(&topic.name) {
            let reason = format!(
                "{} was deleted at the target before clients moved, so this topic is copied only if an application writes to it",
                known.remote
            );
            return Some(Some((TopicState::FromTarget, reason)));
        }
        let from_target = |reason: String| Some(known.is_named.then_some((TopicState::FromTarget, reason)));
        let target = &self.context.target_cluster_id;
        if let Some(original) = self.origins.original_at(target, &topic.name, &known.remote) {
            return from_target(format!("it is a copy of the target's topic {original}"));
        }
        if self.copies.contains(&topic.name) {
            return from_target(
                "it is itself a remote topic, and the source and the target are the same cluster".to_owned(),
            );
        }
        let is_itself = self.context.is_one_cluster && topic.name == known.remote;
        is_itself.then(|| {
            let reason = "source and target are one cluster: it would be copied into itself".to_owned();
            Some((TopicState::Conflict, reason))
        })
    }
}

fn copies_beside(context: &PlannerContext, source: &Metadata) -> BTreeSet<String> {
    if !context.is_one_cluster {
        return BTreeSet::new();
    }
    let remotes = source.topics.keys().map(|topic| {
        let remote = context.selection.policy.remote_topic(context.flow.name_of_source(), topic);
        (remote != *topic).then_some(remote)
    });
    remotes.flatten().collect()
}

fn state_of(reason: &ExclusionReason) -> TopicState {
    match reason {
        ExclusionReason::Internal => TopicState::Internal,
        ExclusionReason::Cycle { .. } => TopicState::FromTarget,
        ExclusionReason::Undecided { .. } => TopicState::Conflict,
        ExclusionReason::NotIncluded | ExclusionReason::ExcludedBy { .. } => TopicState::Excluded,
    }
}
