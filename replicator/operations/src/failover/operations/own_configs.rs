//! The configs that a topic has and its copy lacks. They are stored at the standby, because a deleted topic cannot be asked for them.

use std::collections::BTreeMap;

use strait_replicator_flow::status::ConfigState;

use super::outcome::NotDone;
use super::producer_configs;
use super::progress::Leg;
use crate::control::{Document, Sides};
use crate::failover::FailoverContext;

/// By topic and config.
const OWN_CONFIGS: &Document<BTreeMap<String, BTreeMap<String, String>>> = &Document::new("uncopied-configs");

/// Stores what the flow has found in its last comparison. The topics that are gone, or are being restored, keep their entries.
pub(super) async fn store(context: &FailoverContext, leg: &Leg) -> Result<(), NotDone> {
    let (id, control) = (leg.flow.id(), &context.control);
    let Some(compared) = context.status.summary(&id).map(|status| status.configs).filter(|one| one.at_ms > 0)
    else {
        return Ok(());
    };
    let (before, at_target) =
        (control.intact_document(&id, OWN_CONFIGS).unwrap_or_default(), leg.target.metadata().await);
    // This list is newer than the comparison, so a topic that is in it had not been deleted then.
    let at_source = leg.source.refresh(None).await.map_err(|error| leg.source_failed(&error))?;
    let is_current =
        |topic: &String| at_source.topics.contains_key(topic) && !leg.flow.paused_topics.contains(topic);
    let mut all = before.clone();
    all.retain(|topic, _| !is_current(topic) && at_target.topics.contains_key(&leg.remote_topic(topic)));
    for row in compared.configs.iter().filter(|row| is_current(&row.topic)) {
        let is_uncopied = ![ConfigState::Written, ConfigState::SetAtTarget].contains(&row.state);
        if let Some(value) = row.source_value.clone().filter(|_| is_uncopied) {
            all.entry(row.topic.clone()).or_default().insert(row.setting.clone(), value);
        }
    }
    if all == before {
        return Ok(());
    }
    control.write_document(&id, OWN_CONFIGS, &all).await.map_err(NotDone::not_yet)
}

/// The configs with which a deleted topic is created again.
pub(super) async fn of_deleted(
    context: &FailoverContext,
    sides: &Sides,
    (topic, remote): (&str, &str),
) -> Result<BTreeMap<String, String>, NotDone> {
    let mut configs = sides.configs_set_on(remote).await.map_err(NotDone::lasting)?;
    for (name, value) in producer_configs::due_at_standby(context, &sides.flow, remote) {
        match value {
            Some(value) => configs.insert(name, value),
            None => configs.remove(&name),
        };
    }
    let stored = context.control.intact_document(&sides.flow.id(), OWN_CONFIGS);
    configs.extend(stored.unwrap_or_default().remove(topic).unwrap_or_default());
    Ok(configs)
}
