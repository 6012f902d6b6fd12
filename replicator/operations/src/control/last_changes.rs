//! Keeps each cluster's changes in the cache, so that a flow that was created by REST is still shown after a start during which its
//! target is unreachable. Nothing is copied by them: a flow waits until its target has been read.

use std::collections::BTreeMap;

use strait_replicator_core::state_record::Setting;
use strait_replicator_flow::configuration::Configuration;
use strait_replicator_flow::store::Store;
use tracing::warn;

use super::Known;
use super::desired::{EXISTENCE, SettingsOfFlows, is_override};
use super::effective::Changes;

/// Flow, name, value, author, reason and time of a record.
type Row = (String, String, String, String, String, i64);

/// The addresses are part of the name, because an alias may stand for another cluster after a restart.
fn cache_key(configuration: &Configuration, alias: &str) -> Option<String> {
    Some(format!("{alias}/{}", configuration.clusters.get(alias)?.bootstrap.join(",")))
}

pub(super) fn save(known: &Known, alias: &str, flows: &SettingsOfFlows) {
    let (Some(store), Some(key)) = (&known.flows.common.store, cache_key(&known.configuration, alias)) else {
        return;
    };
    let mut rows: Vec<Row> = Vec::new();
    for (id, settings) in flows {
        for (name, setting) in settings.iter().filter(|(name, _)| is_override(name) || *name == EXISTENCE) {
            let Setting { value, changed_by, reason, at_ms } = setting.clone();
            rows.push((id.clone(), name.clone(), value, changed_by, reason, at_ms));
        }
    }
    if let Err(error) = store.save_last_changes(&key, &serde_json::to_vec(&rows).unwrap_or_default()) {
        warn!(cluster = alias, %error, "failed to write the latest flow changes to the local cache");
    }
}

pub(super) fn load(store: Option<&Store>, configuration: &Configuration) -> Changes {
    let mut changes: Changes = BTreeMap::new();
    let Some(store) = store else { return changes };
    for alias in configuration.clusters.keys() {
        let rows =
            read(store, &cache_key(configuration, alias).unwrap_or_default()).unwrap_or_else(|error| {
                warn!(cluster = alias, error, "failed to read the stored flow changes from the local cache");
                Vec::new()
            });
        for (id, name, value, changed_by, reason, at_ms) in rows {
            let of_flow = changes.entry(alias.clone()).or_default().entry(id).or_default();
            of_flow.insert(name, Setting { value, changed_by, reason, at_ms });
        }
    }
    changes
}

fn read(store: &Store, key: &str) -> Result<Vec<Row>, String> {
    let Some(bytes) = store.last_changes(key).map_err(|error| error.to_string())? else {
        return Ok(Vec::new());
    };
    serde_json::from_slice(&bytes).map_err(|error| error.to_string())
}
