//! The settings of a flow that copies back what another one copies.

use std::collections::BTreeMap;

use serde_json::{Map, Value};
use strait_replicator_flow::configuration::Flow;

/// Settings of a flow that copies back what this one copies.
pub(super) fn reverse_settings(flow: &Flow) -> Map<String, Value> {
    const SAME: [&str; 17] = [
        "topics",
        "topics_exclude",
        "rename",
        "separator",
        "internal_topic_separator_enabled",
        "replication_factor",
        "sync_topic_configs",
        "topic_configs_exclude",
        "sync_topic_acls",
        "groups",
        "groups_exclude",
        "sync_group_offsets",
        "checkpoints",
        "delivery",
        "isolation",
        "timestamps",
        "rpo_target_ms",
    ];
    let default = Flow::new(flow.source.clone(), flow.target.clone());
    let defaults: BTreeMap<&str, Value> =
        default.values().into_iter().map(|(key, value)| (key.name(), value)).collect();
    let values = flow.values().into_iter().map(|(key, value)| (key.name(), value));
    let differ = values.filter(|(name, value)| SAME.contains(name) && defaults.get(name) != Some(value));
    differ.map(|(name, value)| (name.to_owned(), value)).collect()
}
