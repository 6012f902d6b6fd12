//! Rules over remote names: what can be seen to be wrong before any cluster is asked.

use std::collections::{BTreeMap, BTreeSet};

use strait_replicator_core::copy;
use strait_replicator_core::copy::Route;
use strait_replicator_core::rename::ReplicationPolicy;
use strait_replicator_core::selection::TopicFilter;

use super::{Configuration, Delivery, Flow, NAME_CHARACTERS, Problem, Rename, is_name, problem};

/// Everything that is wrong with aliases, separators and remote names.
pub(super) fn validate(configuration: &Configuration, problems: &mut Vec<Problem>) {
    for alias in configuration.clusters.keys().filter(|alias| alias.is_empty() || !is_name(alias)) {
        problems.push(problem(&format!("clusters.{alias}"), alias, NAME_CHARACTERS));
    }
    for (index, flow) in configuration.flows.iter().enumerate() {
        let key = format!("flows[{index}]");
        if !is_name(&flow.separator) {
            problems.push(problem(&format!("{key}.separator"), &flow.separator, NAME_CHARACTERS));
        }
        for (name, alias) in [("source_alias", &flow.source_alias), ("target_alias", &flow.target_alias)] {
            if let Some(alias) = alias.as_ref().filter(|alias| !is_name(alias)) {
                problems.push(problem(&format!("{key}.{name}"), alias, NAME_CHARACTERS));
            }
        }
        let mut remote_names = BTreeSet::new();
        for (topic, remote) in &flow.remote_topic_names {
            let key = format!("{key}.remote_topic_names.{topic}");
            if remote.is_empty() || !is_name(remote) {
                problems.push(problem(&key, remote, NAME_CHARACTERS));
            } else if !remote_names.insert(remote) {
                problems.push(problem(&key, remote, "a name that no other topic has"));
            }
        }
        if is_one_cluster(configuration, flow)
            && let Some(kept) = kept_name(flow)
        {
            let allowed = format!("a rule that renames {kept}, as source and target are one cluster");
            problems.push(problem(&format!("{key}.rename"), flow.rename.name(), &allowed));
        }
    }
}

/// Flows of several sources may feed one topic: each knows its own records by its producer. But a group has one offset
/// there, and the flow whose part is read furthest decides it.
pub(super) fn shared_topics(configuration: &Configuration) -> Vec<String> {
    let mut by_target: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for (index, flow) in configuration.flows.iter().enumerate() {
        for other in &configuration.flows[..index] {
            if flow.sync_groups && other.sync_groups && write_to_one_topic(flow, other) {
                by_target.entry(&flow.target).or_default().extend([flow.id(), other.id()]);
            }
        }
    }
    let warning = |(target, flows): (&str, BTreeSet<String>)| {
        let flows: Vec<String> = flows.into_iter().collect();
        format!(
            "{} may write to the same topics of {target}: a group that reads such a topic at several sources could skip \
             records at {target}, so set sync_group_offsets = false unless their topics differ",
            flows.join(", ")
        )
    };
    by_target.into_iter().map(warning).collect()
}

/// As far as names and patterns show it.
fn write_to_one_topic(one: &Flow, other: &Flow) -> bool {
    let (Ok(policy), Ok(other_policy)) = (one.policy(), other.policy()) else { return false };
    let is_same = |topic: &str| {
        policy.remote_topic(&one.source, topic) == other_policy.remote_topic(&other.source, topic)
    };
    let is_taken = |topic: &String, flow: &Flow| {
        let filter = TopicFilter::new(&flow.topics, &flow.topics_exclude);
        filter.is_ok_and(|filter| filter.includes(topic)) && is_same(topic)
    };
    one.target == other.target
        && (!known_remote_names(one).is_disjoint(&known_remote_names(other))
            || literals(one).any(|topic| is_taken(&topic, other))
            || literals(other).any(|topic| is_taken(&topic, one))
            || one.topics.iter().any(|topics| other.topics.contains(topics)) && is_same("any"))
}

/// Both aliases name a common address.
fn is_one_cluster(configuration: &Configuration, flow: &Flow) -> bool {
    let addresses = |alias: &str| {
        let cluster = configuration.clusters.get(alias);
        let addresses = cluster.map_or(&[][..], |cluster| &cluster.bootstrap);
        addresses.iter().map(|address| address.to_lowercase()).collect::<BTreeSet<_>>()
    };
    !addresses(&flow.source).is_disjoint(&addresses(&flow.target))
}

impl Flow {
    /// Whether the flow's batches carry its producer id. If topics keep their names, nothing else shows a flow in the opposite direction
    /// which records are copies.
    pub fn has_producer_id(&self) -> bool {
        self.delivery != Delivery::AtLeastOnce || kept_name(self).is_some()
    }

    /// The flow between the clusters that have these ids.
    pub fn route(&self, source_cluster_id: String, target_cluster_id: String) -> Route {
        let extends_names = matches!(self.rename, Rename::Default | Rename::Template)
            && self.remote_topic_names.is_empty()
            && kept_name(self).is_none();
        let affixes = extends_names.then(|| self.policy().ok()).flatten().and_then(|policy| {
            let name = policy.remote_topic(self.name_of_source(), "{topic}");
            name.split_once("{topic}").map(|(prefix, suffix)| (prefix.to_owned(), suffix.to_owned()))
        });
        Route { flow: self.id(), source_cluster_id, target_cluster_id, affixes }
    }

    /// How the rules of the copy treat what the target holds beyond a position.
    pub(crate) fn copy_delivery(&self) -> copy::Delivery {
        if self.has_producer_id() { copy::Delivery::Once } else { copy::Delivery::AtLeastOnce }
    }
}

/// Which topics keep their names, in words; `None` when each gets another one.
pub(crate) fn kept_name(flow: &Flow) -> Option<String> {
    match flow.rename {
        Rename::Default => {
            let has_prefix = !flow.name_of_source().is_empty() || !flow.separator.is_empty();
            (!has_prefix).then(|| "every topic".to_owned())
        }
        Rename::Identity => Some("every topic".to_owned()),
        Rename::Template => (flow.rename_template == "{topic}").then(|| "every topic".to_owned()),
        Rename::Regex => {
            let policy = flow.policy().ok()?;
            let outside = flow
                .topics
                .iter()
                .find(|topics| literal(topics).is_none() && topics.as_str() != flow.rename_pattern);
            let kept =
                || literals(flow).find(|topic| policy.remote_topic(flow.name_of_source(), topic) == *topic);
            let all = flow.rename_replacement == "${0}" || flow.rename_replacement == "$0";
            match outside {
                _ if all => Some("every topic".to_owned()),
                Some(topics) => Some(format!("each topic of `{topics}`")),
                None => kept().map(|topic| format!("`{topic}`")),
            }
        }
    }
}

/// Remote names that do not depend on what topics the source has.
fn known_remote_names(flow: &Flow) -> BTreeSet<String> {
    let Ok(policy) = flow.policy() else { return BTreeSet::new() };
    let mut names: BTreeSet<String> =
        literals(flow).map(|topic| policy.remote_topic(flow.name_of_source(), &topic)).collect();
    if let ReplicationPolicy::Regex { replacement, .. } = &policy
        && is_name(replacement)
    {
        names.insert(replacement.clone());
    }
    names
}

fn literals(flow: &Flow) -> impl Iterator<Item = String> {
    flow.topics.iter().filter_map(|topics| literal(topics))
}

/// The only name that a pattern matches, when it is a name and no more. A bare dot matches other names too.
fn literal(pattern: &str) -> Option<String> {
    let name = pattern.replace(r"\.", ".");
    let is_plain = !pattern.replace(r"\.", "").contains('.') && !pattern.is_empty() && is_name(&name);
    is_plain.then_some(name)
}
