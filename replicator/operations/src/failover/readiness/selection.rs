//! Whether the source has the topics that a flow asks for.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::Metadata;
use strait_failover::readiness::facts::{Known, SelectionFacts, UncopiedTopic, WhyUncopied};
use strait_replicator_core::selection::FlowSelection;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::{Leftovers, Monitored, selected_topics};
use strait_replicator_flow::status::{FlowStatus, TopicNotCopied, TopicState};

use super::clusters::Clusters;

/// The topic rules of a flow. Compiling its patterns is expensive, so they are kept until the flow changes.
#[derive(Default)]
pub(super) struct CompiledSelection(Option<(Flow, Known<FlowSelection>)>);

impl CompiledSelection {
    pub(super) fn of(&mut self, flow: &Flow) -> &Known<FlowSelection> {
        self.0.take_if(|(compiled_for, _)| compiled_for != flow);
        let compile = || {
            let policy =
                flow.policy().map_err(|problem| format!("{}: expected {}", problem.key, problem.allowed))?;
            flow.selection(policy).map_err(|error| error.to_string())
        };
        &self.0.get_or_insert_with(|| (flow.clone(), compile())).1
    }
}

/// `copied` has the topics of applications that this instance copies. The source is asked only if they leave a doubt. The flow need not
/// copy `leftovers`, so they do not count as its topics.
pub(super) async fn look(
    clusters: &Clusters,
    source: &str,
    selection: &Known<FlowSelection>,
    copied: &BTreeSet<&str>,
    leftovers: &Leftovers,
) -> Known<SelectionFacts> {
    let selection = selection.as_ref().map_err(String::clone)?;
    let among = |topics: &BTreeSet<&str>| SelectionFacts {
        has_topics: topics
            .iter()
            .any(|topic| selection.is_of_applications(topic) && !leftovers.contains(topic)),
        missing_topics: selection.named_topics_missing_from(topics),
        idle_patterns: selection.idle_patterns(topics),
        stranded_topics: Vec::new(),
    };
    let found = among(copied);
    if found.has_topics && found.missing_topics.is_empty() && found.idle_patterns.is_empty() {
        return Ok(found);
    }
    let all = async |cluster: strait_client::Cluster| {
        cluster.refresh(None).await.map_err(|error| error.to_string())
    };
    let metadata = clusters.ask(source, all).await?;
    Ok(among(&selected_topics(selection, &metadata).map(|topic| topic.name.as_str()).collect()))
}

/// The topics of which the flow copies nothing, or not all partitions.
pub(super) fn uncopied(
    selection: &Known<FlowSelection>,
    configured: &Monitored,
    flow: &Flow,
    status: &FlowStatus,
) -> Vec<UncopiedTopic> {
    let is_mistaken = |topic: &str| {
        selection.as_ref().is_ok_and(|selection| is_mistaken_for_copy(topic, selection, configured, flow))
    };
    let uncopied =
        status.not_copied.iter().filter_map(|TopicNotCopied { topic, remote_topic, state, reason }| {
            let why = match state {
                TopicState::Conflict | TopicState::Refused => WhyUncopied::Refused,
                TopicState::FromTarget if is_mistaken(topic) => WhyUncopied::MistakenForCopy,
                TopicState::Waiting => WhyUncopied::Waiting,
                TopicState::Orphaned => WhyUncopied::Deleted,
                TopicState::Excluded | TopicState::Internal => WhyUncopied::LeftOut,
                TopicState::Copied | TopicState::FromTarget | TopicState::Renamed => return None,
            };
            Some(UncopiedTopic {
                name: topic.clone(),
                remote_topic: remote_topic.clone(),
                why,
                reason: reason.clone(),
            })
        });
    uncopied.collect()
}

/// Whether a selected topic is left out as a copy from the target, although its name begins with the alias of no known cluster.
fn is_mistaken_for_copy(topic: &str, selection: &FlowSelection, configured: &Monitored, flow: &Flow) -> bool {
    let is_alias = |name: &str| {
        name == selection.target_alias
            || configured.clusters.contains_key(name)
            || configured.flows.iter().chain([flow]).any(|other| other.name_of_source() == name)
    };
    selection.policy.is_cycle(topic, &selection.target_alias)
        && selection.filter.includes(topic)
        && !selection.is_housekeeping(topic)
        && !selection.policy.topic_source(topic).is_some_and(is_alias)
}

/// The topics that are named like changelogs of Kafka Streams, each with whether the flow selects it.
pub(super) fn changelogs(selection: &FlowSelection, source: &Metadata) -> BTreeMap<String, bool> {
    let names = source.topics.keys().filter(|topic| topic.ends_with("-changelog"));
    names.map(|topic| (topic.clone(), selection.selects(topic).is_selected())).collect()
}
