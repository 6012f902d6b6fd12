//! The flow that copies back. Strait derives it from the flow, unless the user has configured one.

use serde_json::{Map, Value};
use strait_failover::way_back::{
    CopiedTopics, ForwardNames, InverseNames, WayBack, is_moved_pattern, literal,
};
use strait_replicator_core::selection::FlowSelection;
use strait_replicator_flow::configuration::{Delivery, Flow, Offsets, Rename, TopicPatterns, TopicSettings};

use super::FailoverContext;

/// Marks a reverse flow that an operation has created. It is a document of that flow, and is deleted with it.
pub(super) const DERIVED: &str = "derived";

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
        let is_derived = existing.is_none() || self.control.document::<bool>(&id, DERIVED).is_some();
        let reverse = match &existing {
            Some(existing) if !is_derived => with_moved_topics(existing.clone()),
            Some(existing) => with_inverse_names(existing.clone(), flow, copied)?,
            None => derive(flow, copied)?,
        };
        let way_back = WayBack::of(copied, &selection_of(&reverse)?, reverse.name_of_source());
        Ok(Reverse { flow: reverse, existing, is_derived, way_back })
    }
}

impl Reverse {
    /// The settings to store so that a derived flow runs as it should. `baseline` applies where nothing is stored.
    pub(super) fn settings_to_store(&self, baseline: &Flow) -> Map<String, Value> {
        let changed = self.existing.as_ref().unwrap_or(baseline).changed_keys(&self.flow);
        let is_stored = |name: &str| {
            changed.iter().any(|key| key.name() == name)
                && (self.existing.is_none() || UPDATED_KEYS.contains(&name))
        };
        let values =
            self.flow.values().into_iter().filter(|(key, _)| self.is_derived && is_stored(key.name()));
        values.map(|(key, value)| (key.name().to_owned(), value)).collect()
    }
}

/// A reverse flow with the inverse names and the same groups and policies. Limits, initial offsets and secrets are not taken
/// over, because they were chosen for one direction.
pub(crate) fn derive(flow: &Flow, copied: &CopiedTopics) -> Result<Flow, String> {
    let mut reverse = flow.reversed();
    reverse.source_alias = flow.target_alias.clone();
    reverse.target_alias = flow.source_alias.clone();
    reverse.separator = flow.separator.clone();
    reverse.internal_topic_separator_enabled = flow.internal_topic_separator_enabled;
    reverse.replication_factor = flow.replication_factor;
    reverse.sync_topic_configs = flow.sync_topic_configs;
    reverse.topic_configs_exclude = flow.topic_configs_exclude.clone();
    reverse.topic_defaults_from = flow.topic_defaults_from;
    reverse.sync_topic_acls = flow.sync_topic_acls;
    reverse.acl_interval_ms = flow.acl_interval_ms;
    reverse.groups = flow.groups.clone();
    reverse.groups_exclude = flow.groups_exclude.clone();
    reverse.sync_groups = flow.sync_groups;
    reverse.group_interval_ms = flow.group_interval_ms;
    reverse.checkpoints = flow.checkpoints;
    reverse.heartbeat_interval_ms = flow.heartbeat_interval_ms;
    reverse.copy_heartbeats = flow.copy_heartbeats;
    // Without a producer id, the flow could not tell the returned records from new ones.
    reverse.delivery =
        if flow.delivery == Delivery::AtLeastOnce { Delivery::ExactlyOnce } else { flow.delivery };
    reverse.retention_gap_padding = flow.retention_gap_padding;
    reverse.failover_jump_ms = flow.failover_jump_ms;
    reverse.isolation = flow.isolation;
    reverse.timestamps = flow.timestamps;
    reverse.on_retention_gap = flow.on_retention_gap;
    reverse.on_recreated = flow.on_recreated;
    reverse.on_truncated = flow.on_truncated;
    reverse.on_diverged = flow.on_diverged;
    reverse.on_refused = flow.on_refused;
    reverse.refresh_interval_ms = flow.refresh_interval_ms;
    reverse.position_interval_ms = flow.position_interval_ms;
    reverse.rpo_target_ms = flow.rpo_target_ms;
    with_inverse_names(reverse, flow, copied)
}

fn with_inverse_names(mut reverse: Flow, flow: &Flow, copied: &CopiedTopics) -> Result<Flow, String> {
    let policy = selection_of(flow)?.policy;
    let InverseNames { topics, topics_exclude, rename_pattern, remote_topic_names } =
        InverseNames::of(ForwardNames {
            policy: &policy,
            source_alias: flow.name_of_source(),
            topics: &flow.topics,
            topics_exclude: &flow.topics_exclude,
            own_topics: &[flow.dead_letter_topic(), policy.checkpoints_topic(flow.name_of_source())],
            copied,
        });
    let (rename, replacement) =
        if rename_pattern.is_some() { (Rename::Regex, "${1}") } else { (Rename::Identity, "") };
    // A remote topic keeps its offsets on the way back if its original does.
    let is_exception = |topic: &str| flow.keeps_offsets(topic) != (flow.offsets == Offsets::Same);
    let exceptions: Vec<String> =
        copied.iter().filter(|(topic, _)| is_exception(topic)).map(|(_, remote)| literal(remote)).collect();
    reverse.topic_settings.retain(|table| table.offsets.is_none());
    if flow.rename == Rename::Identity && copied.iter().all(|(topic, remote)| topic == remote) {
        // The patterns also cover topics that are created while the target is active.
        let tables = flow.topic_settings.iter().filter(|table| table.offsets.is_some());
        reverse.topic_settings.extend(tables.map(|table| offsets_table(table.topics.clone(), table.offsets)));
    } else if !exceptions.is_empty() {
        let offsets = Some(if flow.offsets == Offsets::Same { Offsets::Translated } else { Offsets::Same });
        let topics = exceptions.try_into().map_err(|error| format!("{error}"))?;
        reverse.topic_settings.push(offsets_table(topics, offsets));
    }
    reverse.offsets = flow.offsets;
    reverse.topics = topics;
    reverse.topics_exclude = topics_exclude;
    reverse.rename = rename;
    reverse.rename_pattern = rename_pattern.unwrap_or_default();
    reverse.rename_replacement = replacement.to_owned();
    reverse.remote_topic_names = remote_topic_names;
    reverse.operations_need_approval = flow.operations_need_approval;
    Ok(reverse.returning_schemas_of(flow, copied))
}

fn offsets_table(topics: TopicPatterns, offsets: Option<Offsets>) -> TopicSettings {
    let mut table = TopicSettings::default();
    (table.topics, table.offsets) = (topics, offsets);
    table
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
pub(super) fn narrowed<'a>(mut flow: Flow, topics: impl IntoIterator<Item = &'a String>) -> Flow {
    flow.topics = topics.into_iter().map(|topic| literal(topic)).collect();
    flow.topics_exclude.clear();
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

            let new = Reverse {
                flow: reverse.clone(),
                existing: None,
                is_derived: true,
                way_back: WayBack::Inverse,
            };
            let stored = flow.reversed().with_settings(new.settings_to_store(&flow.reversed()));
            assert_eq!(stored.map(|stored| stored.changed_keys(&reverse).len()), Ok(0), "case {case}");
        }
    }
}
