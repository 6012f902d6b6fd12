//! The settings that a way back takes from its flow at all times. Those that decide which records it copies change only with a move. Pure.

use serde_json::{Map, Value};
use strait_failover::role::DerivedFlow;
use strait_replicator_flow::configuration::Flow;

pub(crate) fn inheriting(mut reverse: Flow, flow: &Flow) -> Flow {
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
    reverse.failover_jump_ms = flow.failover_jump_ms;
    reverse.on_retention_gap = flow.on_retention_gap;
    reverse.on_recreated = flow.on_recreated;
    reverse.on_truncated = flow.on_truncated;
    reverse.on_diverged = flow.on_diverged;
    reverse.on_refused = flow.on_refused;
    reverse.refresh_interval_ms = flow.refresh_interval_ms;
    reverse.position_interval_ms = flow.position_interval_ms;
    reverse.rpo_target_ms = flow.rpo_target_ms;
    reverse
}

/// Replaces the values that the last move has stored. They count only if the flow is deleted.
pub(super) fn follow(derived: &mut DerivedFlow, flow: &Flow) {
    let defaults = Flow::new(&derived.source, &derived.target);
    if let Ok(stored) = defaults.with_settings(derived.settings.clone()) {
        derived.settings = differences(&defaults, &inheriting(stored, flow));
    }
}

/// The values of `flow` that differ from those of `baseline`.
pub(crate) fn differences(baseline: &Flow, flow: &Flow) -> Map<String, Value> {
    let changed = baseline.changed_keys(flow);
    let values =
        flow.values().into_iter().filter(|(key, _)| changed.iter().any(|one| one.name() == key.name()));
    values.map(|(key, value)| (key.name().to_owned(), value)).collect()
}
