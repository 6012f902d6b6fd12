//! The flow that copies back. Strait derives it from the flow, unless the user has configured one.

use serde_json::{Map, Value};
use strait_failover::role::DerivedFlow;
use strait_failover::topic_set::TopicSet;
use strait_failover::way_back::{
    CopiedTopics, ForwardNames, InverseNames, WayBack, is_moved_pattern, literal,
};
use strait_replicator_core::selection::FlowSelection;
use strait_replicator_flow::configuration::{Delivery, Flow, Offsets, Rename, TopicPatterns, TopicSettings};

use super::FailoverContext;
use super::pair::SWITCH_POINT;
use crate::control::inherited::{differences, inheriting};

/// The keys that decide which topics return, under which names and with which schemas, and who may move them. Each operation updates them.
const UPDATED_KEYS: [&str; 14] = [
    "offsets",
    "topics",
    "topics_exclude",
    "rename",
    "rename_pattern",
    "rename_replacement",
    "remote_topic_names",
    "operations_need_approval",
    "sync_schemas",
    "schema_ids",
    "subjects",
    "source_schema_context",
    "target_schema_context",
    "topic_settings",
];

/// The reverse flow of a pair.
pub(super) struct Reverse {
    /// As it is to run.
    pub(super) flow: Flow,
    /// As it is configured now, if it exists.
    pub(super) existing: Option<Flow>,
    pub(super) is_derived: bool,
    pub(super) way_back: WayBack,
}

impl FailoverContext {
    /// The reverse flow for the topics that `flow` selects, of which it has copied `copied`.
    pub(super) fn reverse_of(&self, flow: &Flow, copied: &CopiedTopics) -> Result<Reverse, String> {
        let (id, applied) = (flow.reversed().id(), self.control.applied_flows());
        let existing = applied.flows.iter().find(|other| other.id() == id).cloned();
        let is_derived = existing.is_none() || self.control.is_derived(&id);
        let has_own_offsets =
            || self.control.flow(&id).is_some_and(|desired| desired.changed.contains_key("offsets"));
        let reverse = match &existing {
            Some(existing) if !is_derived => with_moved_topics(existing.clone()),
            // Giving up equal offsets is the way out if a topic has stopped because of its offsets, so no operation may undo it.
            Some(existing) if existing.offsets == Offsets::Translated && has_own_offsets() => {
                with_inverse_names(existing.clone(), &with_translated_offsets(flow), copied)?
            }
            Some(existing) => with_inverse_names(existing.clone(), flow, copied)?,
            None => derive(flow, copied)?,
        };
        let way_back = WayBack::of(copied, &selection_of(&reverse)?, reverse.name_of_source());
        Ok(Reverse { flow: reverse, existing, is_derived, way_back })
    }

    /// A moved topic that the derived way back leaves out, as it does after the flow's selection has grown, or further topics have failed
    /// over. A flow with invalid settings reports these itself.
    pub(super) fn topic_without_way_back(&self, flow: &Flow) -> Option<String> {
        let (role, derived) =
            (self.control.role(&flow.id()), self.control.role(&flow.reversed().id()).derived?);
        let split = role.split();
        if split.as_ref().map_or(!role.is_held, TopicSet::is_open_ended) {
            return None;
        }
        let back = Flow::new(&derived.source, &derived.target).with_settings(derived.settings).ok()?;
        let (outbound, returning) =
            (selection_of(&with_moved_topics(flow.clone())).ok()?, selection_of(&back).ok()?);
        let remote_name = |topic: &String| outbound.policy.remote_topic(flow.name_of_source(), topic);
        let opened = match split {
            Some(moved) => Vec::from_iter(moved.names().iter().map(remote_name)),
            None => Vec::from_iter(
                self.control.remembered_document(&flow.id(), SWITCH_POINT).ok()??.ends.keys().cloned(),
            ),
        };
        opened.into_iter().find(|remote| {
            let topic = returning.policy.remote_topic(back.name_of_source(), remote);
            !returning.moves(remote) && outbound.moves(&topic) && remote_name(&topic) == *remote
        })
    }
}

impl Reverse {
    /// New values for those of the `changed` keys that a user must not keep, because the way back depends on them.
    pub(super) fn corrections(&self, changed: impl Fn(&str) -> bool) -> Map<String, Value> {
        let existing = self.existing.as_ref().filter(|_| self.is_derived);
        let mut settings = existing.map(|existing| differences(existing, &self.flow)).unwrap_or_default();
        settings.retain(|name, _| UPDATED_KEYS.contains(&name.as_str()) && changed(name));
        settings
    }
}

/// The reverse flow in the form in which its role has it.
pub(super) fn derive_for_role(flow: &Flow, copied: &CopiedTopics) -> Result<DerivedFlow, String> {
    let settings = differences(&Flow::new(&flow.target, &flow.source), &derive(flow, copied)?);
    Ok(DerivedFlow::new(flow.target.clone(), flow.source.clone(), settings))
}

/// A reverse flow with the inverse names and the same groups and policies. Limits, initial offsets and secrets are not taken
/// over, because they were chosen for one direction. Neither is `retention_gap_padding`, whose fillers would delete original records.
pub(crate) fn derive(flow: &Flow, copied: &CopiedTopics) -> Result<Flow, String> {
    let mut reverse = inheriting(flow.reversed(), flow);
    reverse.source_alias = flow.target_alias.clone();
    reverse.target_alias = flow.source_alias.clone();
    reverse.separator = flow.separator.clone();
    reverse.internal_topic_separator_enabled = flow.internal_topic_separator_enabled;
    reverse.replication_factor = flow.replication_factor;
    reverse.copy_heartbeats = flow.copy_heartbeats;
    // Without a producer id, the flow could not tell the returned records from new ones.
    reverse.delivery =
        if flow.delivery == Delivery::AtLeastOnce { Delivery::ExactlyOnce } else { flow.delivery };
    reverse.isolation = flow.isolation;
    reverse.timestamps = flow.timestamps;
    with_inverse_names(reverse, flow, copied)
}

fn with_inverse_names(mut reverse: Flow, flow: &Flow, copied: &CopiedTopics) -> Result<Flow, String> {
    let policy = selection_of(flow)?.policy;
    let names = InverseNames::of(ForwardNames {
        policy: &policy,
        source_alias: flow.name_of_source(),
        topics: &flow.topics,
        topics_exclude: &flow.topics_exclude,
        own_topics: &[flow.dead_letter_topic(), policy.checkpoints_topic(flow.name_of_source())],
        copied,
    });
    // The user may have given the way back a `delivery` that rules out equal offsets.
    let flow =
        if reverse.delivery == Delivery::AtLeastOnce { with_translated_offsets(flow) } else { flow.clone() };
    reverse = with_topic_settings(reverse, &flow, &names, copied)?;
    let InverseNames { topics, topics_exclude, rename_pattern, remote_topic_names } = names;
    let (rename, replacement) =
        if rename_pattern.is_some() { (Rename::Regex, "${1}") } else { (Rename::Identity, "") };
    reverse.offsets = flow.offsets;
    reverse.topics = topics;
    reverse.topics_exclude = topics_exclude;
    reverse.rename = rename;
    reverse.rename_pattern = rename_pattern.unwrap_or_default();
    reverse.rename_replacement = replacement.to_owned();
    reverse.remote_topic_names = remote_topic_names;
    reverse.operations_need_approval = flow.operations_need_approval;
    Ok(reverse)
}

fn with_translated_offsets(flow: &Flow) -> Flow {
    let mut flow = flow.clone();
    flow.offsets = Offsets::Translated;
    flow.topic_settings.iter_mut().for_each(|table| table.offsets = None);
    flow
}

/// A remote topic keeps its offsets and has its schema ids translated on the way back if its original does. Patterns also cover the topics
/// that are created while the target is active, so single topics are listed only if some have names of their own.
fn with_topic_settings(
    mut reverse: Flow,
    flow: &Flow,
    names: &InverseNames,
    copied: &CopiedTopics,
) -> Result<Flow, String> {
    let patterns = |list: Vec<String>| TopicPatterns::try_from(list).map_err(|error| error.to_string());
    reverse.topic_settings.retain(|table| table.offsets.is_none());
    let listed = if names.remote_topic_names.is_empty() { &CopiedTopics::new() } else { copied };
    let is_exception = |topic: &str| flow.keeps_offsets(topic) != (flow.offsets == Offsets::Same);
    let exceptions = Vec::from_iter(
        listed.iter().filter(|(topic, _)| is_exception(topic)).map(|(_, remote)| literal(remote)),
    );
    if !exceptions.is_empty() {
        let offsets = Some(if flow.offsets == Offsets::Same { Offsets::Translated } else { Offsets::Same });
        reverse.topic_settings.push(offsets_table(patterns(exceptions)?, offsets));
    }
    reverse = reverse.returning_schemas_of(flow, listed);
    for table in flow
        .topic_settings
        .iter()
        .filter(|table| table.offsets.is_some() || table.translate_schema_ids.is_some())
    {
        let topics =
            patterns(table.topics.patterns().iter().map(|pattern| names.remote_pattern(pattern)).collect())?;
        // A name of its own must not bring a topic under a table that does not apply to its original.
        if listed.iter().all(|(topic, remote)| {
            !topics.includes(remote)
                || table.topics.includes(topic)
                    && table.offsets.is_none_or(|offsets| is_exception(topic) || offsets == flow.offsets)
        }) {
            let mut returning = offsets_table(topics, table.offsets);
            returning.translate_schema_ids = table.translate_schema_ids;
            reverse.topic_settings.push(returning);
        }
    }
    Ok(reverse)
}

fn offsets_table(topics: TopicPatterns, offsets: Option<Offsets>) -> TopicSettings {
    TopicSettings { topics, offsets, ..TopicSettings::default() }
}

pub(super) fn selection_of(flow: &Flow) -> Result<FlowSelection, String> {
    let policy = flow
        .policy()
        .map_err(|problem| format!("{} of {}: expected {}", problem.key, flow.id(), problem.allowed))?;
    flow.selection(policy).map_err(|error| error.to_string())
}

/// The flow with all its topics, including those that an operation has excluded because they have moved.
pub(super) fn with_moved_topics(mut flow: Flow) -> Flow {
    flow.topics_exclude.retain(|pattern| !is_moved_pattern(pattern));
    flow
}

/// The flow as if it selected only these topics.
pub(super) fn narrowed(flow: Flow, topics: &TopicSet) -> Flow {
    let (mut flow, names) = (with_moved_topics(flow), topics.names().iter().map(|topic| literal(topic)));
    match topics.is_open_ended() {
        true => flow.topics_exclude.extend(names),
        false => (flow.topics, flow.topics_exclude) = (names.collect(), Vec::new()),
    }
    flow
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_derived_flow_is_valid_and_inverts_every_naming() {
        type Change = fn(&mut Flow);
        let namings: [Change; 7] = [
            |_| {},
            |flow| flow.rename = Rename::Identity,
            |flow| (flow.source_alias, flow.separator) = (Some("lab".to_owned()), "_".to_owned()),
            |flow| (flow.source_alias, flow.separator) = (Some(String::new()), String::new()),
            |flow| {
                (flow.rename, flow.rename_template) = (Rename::Template, "{topic}.from-{source}".to_owned())
            },
            |flow| {
                flow.rename = Rename::Regex;
                (flow.rename_pattern, flow.rename_replacement) = ("ord(.*)".to_owned(), "dr${1}".to_owned());
            },
            |flow| flow.remote_topic_names = [("orders".to_owned(), "orders-eu".to_owned())].into(),
        ];
        for (case, change) in namings.into_iter().enumerate() {
            let mut flow = Flow::new("east", "west");
            flow.operations_need_approval = true;
            change(&mut flow);
            let policy = flow.policy().expect("a policy");
            let remote = |topic: &str| (topic.to_owned(), policy.remote_topic(flow.name_of_source(), topic));
            let copied = ["orders", "pay.eu"].map(remote).into();
            let reverse = derive(&flow, &copied).expect("derived");
            let selection = selection_of(&reverse).expect("valid");
            assert_eq!(
                WayBack::of(&copied, &selection, reverse.name_of_source()),
                WayBack::Inverse,
                "case {case}"
            );
            assert!(reverse.operations_need_approval);

            let stored =
                flow.reversed().with_settings(derive_for_role(&flow, &copied).expect("derived").settings);
            assert_eq!(stored.map(|stored| stored.changed_keys(&reverse).len()), Ok(0), "case {case}");
        }
    }
}
