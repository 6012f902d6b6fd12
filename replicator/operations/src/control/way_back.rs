//! The flow that copies back, as a function of the configured flow. It is never stored. Pure.

use std::collections::BTreeMap;

use strait_failover::way_back::{CopiedTopics, ForwardNames, InverseNames, PROBE, literal};
use strait_replicator_core::rename::ReplicationPolicy;
use strait_replicator_core::state_record::Setting;
use strait_replicator_flow::configuration::{Delivery, Flow, Offsets, Rename, TopicPatterns, TopicSettings};

/// What the placement keeps for the way back of a flow that has copied these topics.
pub(crate) fn names_to_keep(flow: &Flow, copied: &CopiedTopics) -> Result<CopiedTopics, String> {
    let mut names = if derive(flow, copied)? == derive(flow, &CopiedTopics::new())? {
        CopiedTopics::new()
    } else {
        copied.clone()
    };
    names.insert(PROBE.to_owned(), policy_of(flow)?.remote_topic(flow.name_of_source(), PROBE));
    Ok(names)
}

/// The way back of a flow, to which a user's `changes` have yet to be applied. It keeps the `names` under which moved clients work, even if
/// a daemon has started with others. If the file has a table of its `own` for that direction, the pair decides only on topics, names and
/// offsets.
pub(super) fn of_pair(
    flow: &Flow,
    own: Option<&Flow>,
    names: &CopiedTopics,
    changes: &BTreeMap<String, Setting>,
) -> Flow {
    let is = |key: &str, value: &str| {
        changes.get(key).is_some_and(|change| change.value.trim_matches('"') == value)
    };
    let shifts = is("offsets", "translated") || is("delivery", "at_least_once");
    let mut flow = if shifts { with_translated_offsets(flow) } else { flow.clone() };
    let mut listed = names.clone();
    let rule = listed.remove(PROBE).unwrap_or_default();
    let has_names = flow.policy().is_ok_and(|policy| {
        names.iter().all(|(topic, remote)| policy.remote_topic(flow.name_of_source(), topic) == *remote)
    });
    if !has_names {
        (flow.rename, flow.rename_template) = (
            Rename::Template,
            if listed.is_empty() { rule.replace(PROBE, "{topic}") } else { "{topic}".to_owned() },
        );
        flow.remote_topic_names.clone_from(&listed);
        if !listed.is_empty() {
            (flow.topics, flow.topics_exclude) =
                (listed.keys().map(|topic| literal(topic)).collect(), Vec::new());
        }
    }
    let way_back = match own {
        Some(own) => with_inverse_names(own.clone(), &flow, &listed),
        None => derive(&flow, &listed),
    };
    way_back.unwrap_or_else(|_| {
        let mut unusable = flow.reversed();
        unusable.paused = true;
        unusable
    })
}

/// Whether a topic that both flows copy in turn ends with its own name.
pub(crate) fn restores_names(flow: &Flow, back: &Flow) -> bool {
    const TOPIC: &str = "topic";
    let remote =
        |flow: &Flow, topic: &str| Some(flow.policy().ok()?.remote_topic(flow.name_of_source(), topic));
    remote(flow, TOPIC).and_then(|copy| remote(back, &copy)).is_some_and(|returned| returned == TOPIC)
}

fn policy_of(flow: &Flow) -> Result<ReplicationPolicy, String> {
    flow.policy().map_err(|problem| format!("{} of {}: expected {}", problem.key, flow.id(), problem.allowed))
}

/// A reverse flow with the inverse names and the same groups and policies. Limits, initial offsets and secrets are not taken
/// over, because they were chosen for one direction. Neither is `retention_gap_padding`, whose fillers would delete original records.
pub(crate) fn derive(flow: &Flow, copied: &CopiedTopics) -> Result<Flow, String> {
    let mut reverse = flow.reversed();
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
    if flow.standby {
        (reverse.standby, reverse.offset_syncs) = (true, flow.offset_syncs);
        (reverse.follow_deletions_after_ms, reverse.fills_originals) = (flow.follow_deletions_after_ms, true);
    }
    with_inverse_names(reverse, flow, copied)
}

pub(crate) fn with_inverse_names(
    mut reverse: Flow,
    flow: &Flow,
    copied: &CopiedTopics,
) -> Result<Flow, String> {
    let policy = policy_of(flow)?;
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

pub(crate) fn with_translated_offsets(flow: &Flow) -> Flow {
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
