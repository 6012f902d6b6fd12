//! The flow that copies back. Strait derives it from the flow, except in a two-way pair.

use serde_json::{Map, Value};
use strait_failover::topic_set::TopicSet;
use strait_failover::way_back::{CopiedTopics, WayBack, is_moved_pattern, literal};
use strait_replicator_core::selection::FlowSelection;
use strait_replicator_flow::configuration::{Flow, Offsets};

use super::FailoverContext;
use crate::control::way_back::{derive, restores_names, with_inverse_names, with_translated_offsets};

/// The keys that decide which topics return, under which names and with which schemas, and who may move them. They always follow the flow.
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
    /// Whether a user has configured the opposite flow only as the way back, so that the next move takes it for the settings of that.
    pub(super) fn has_own_way_back(&self, flow: &Flow) -> bool {
        let id = flow.reversed().id();
        let is_home =
            self.control.newest_placement(flow).is_none_or(|placement| placement.home() == flow.source);
        is_home
            && self.flow_of_file(&id).is_none_or(|of_file| of_file.paused)
            && self
                .control
                .flow(&id)
                .is_some_and(|back| back.is_paused_by_user && restores_names(flow, &back.flow))
    }

    /// The reverse flow for the topics that `flow` selects, of which it has copied `copied`.
    pub(super) fn reverse_of(&self, flow: &Flow, copied: &CopiedTopics) -> Result<Reverse, String> {
        let (id, applied) = (flow.reversed().id(), self.control.applied_flows());
        let existing = applied.flows.iter().find(|other| other.id() == id).cloned();
        let is_derived = existing.is_none() || self.control.is_derived(&id) || self.has_own_way_back(flow);
        let has_own_offsets =
            || self.control.flow(&id).is_some_and(|desired| desired.changed.contains_key("offsets"));
        let reverse = match &existing {
            Some(existing) if !is_derived => with_moved_topics(existing.clone()),
            Some(existing) if existing.offsets == Offsets::Translated && has_own_offsets() => {
                with_inverse_names(existing.clone(), &with_translated_offsets(flow), copied)?
            }
            Some(existing) => with_inverse_names(existing.clone(), flow, copied)?,
            None => derive(flow, copied)?,
        };
        let way_back = WayBack::of(copied, &selection_of(&reverse)?, reverse.name_of_source());
        Ok(Reverse { flow: reverse, existing, is_derived, way_back })
    }
}

/// The changes that take back those of a user's `changed` keys on which the way back depends.
pub(super) fn corrections(changed: &Flow, keys: impl Iterator<Item = String>) -> Map<String, Value> {
    // Giving up equal offsets is the way out if a topic has stopped because of its offsets, so no operation may undo it.
    let is_taken_back = |key: &String| {
        UPDATED_KEYS.contains(&key.as_str()) && (key != "offsets" || changed.offsets != Offsets::Translated)
    };
    keys.filter(is_taken_back).map(|key| (key, Value::Null)).collect()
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
    use strait_replicator_flow::configuration::Rename;

    use super::*;
    use crate::control::way_back::names_to_keep;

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

            let mut kept = names_to_keep(&flow, &copied).expect("names");
            kept.remove(strait_failover::way_back::PROBE);
            assert_eq!(derive(&flow, &kept), Ok(reverse), "case {case}");
        }
    }
}
