//! Compares the keys of two configurations that are not part of a flow. Pure.

use std::collections::BTreeSet;

use serde::Serialize;
use serde_json::{Value, json};
use strait_replicator_flow::configuration::{Cluster, Configuration, Key, Limits};
use utoipa::ToSchema;

/// When a key outside the flows takes effect.
#[derive(Clone, Copy, Debug, Serialize, ToSchema, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
#[schema(as = KeyEffect)]
pub enum Effect {
    /// With the reload, which restarts the flows that use it.
    FlowRestart,
    /// Only with the next start of the process.
    ProcessRestart,
}

/// A key of a cluster, of `[limits]` or of the process that has another value. Secrets are stars.
#[derive(Clone, Debug, Serialize, ToSchema, PartialEq)]
pub struct ChangedKey {
    /// Its path, such as `clusters.west.bootstrap`.
    pub key: String,
    /// Null if it was not set.
    pub from: Value,
    /// Null if it is no longer set.
    pub to: Value,
    pub applied: Effect,
}

/// The values of a table; `None` if the configuration does not have the table.
type Values = Option<Vec<(&'static Key, Value)>>;

/// Every key outside the flows, with its path and value.
pub fn values_outside_flows(configuration: &Configuration) -> Vec<(String, &'static Key, Value)> {
    let mut tables =
        vec![(String::new(), configuration.values()), ("http".to_owned(), configuration.http.values())];
    tables.extend(configuration.http.tls.as_ref().map(|tls| ("http.tls".to_owned(), tls.values())));
    tables.push(("metrics".to_owned(), configuration.metrics.values()));
    tables.push(("limits".to_owned(), configuration.limits.values()));
    if let Some(gateway) = &configuration.gateway {
        tables.push(("gateway".to_owned(), gateway.values()));
        tables.extend(gateway.tls.as_ref().map(|tls| ("gateway.tls".to_owned(), tls.values())));
    }
    for (alias, cluster) in &configuration.clusters {
        tables.push((format!("clusters.{alias}"), cluster.values()));
        tables.extend(cluster.tls.as_ref().map(|tls| (format!("clusters.{alias}.tls"), tls.values())));
        tables.extend(cluster.sasl.as_ref().map(|sasl| (format!("clusters.{alias}.sasl"), sasl.values())));
        let registry = cluster.schema_registry.as_ref();
        tables.extend(
            registry.map(|registry| (format!("clusters.{alias}.schema_registry"), registry.values())),
        );
    }
    let of_table = |(table, values): (String, Vec<(&'static Key, Value)>)| {
        values.into_iter().map(move |(key, value)| (path(&table, key), key, value))
    };
    tables.into_iter().flat_map(of_table).collect()
}

fn path(table: &str, key: &Key) -> String {
    if table.is_empty() { key.name().to_owned() } else { format!("{table}.{}", key.name()) }
}

/// Compares two optional tables of any type that `keys!` has made.
macro_rules! compare {
    ($table:expr, $before:expr, $after:expr, $effect:expr) => {{
        let (before, after) = ($before, $after);
        let changed = before.zip(after).map(|(before, after)| before.changed_keys(after));
        differences(
            $table,
            (before.map(|table| table.values()), after.map(|table| table.values())),
            changed,
            $effect,
        )
    }};
}

pub(super) fn changed_keys(before: &Configuration, after: &Configuration) -> Vec<ChangedKey> {
    let mut keys = compare!("", Some(before), Some(after), Effect::ProcessRestart);
    keys.extend(compare!("http", Some(&before.http), Some(&after.http), Effect::ProcessRestart));
    keys.extend(compare!(
        "http.tls",
        before.http.tls.as_ref(),
        after.http.tls.as_ref(),
        Effect::ProcessRestart
    ));
    keys.extend(compare!("metrics", Some(&before.metrics), Some(&after.metrics), Effect::ProcessRestart));
    keys.extend(of_limits(&before.limits, &after.limits));
    let aliases: BTreeSet<&String> = before.clusters.keys().chain(after.clusters.keys()).collect();
    for alias in aliases {
        keys.extend(of_cluster(
            &format!("clusters.{alias}"),
            before.clusters.get(alias),
            after.clusters.get(alias),
        ));
    }
    keys
}

fn of_cluster(table: &str, before: Option<&Cluster>, after: Option<&Cluster>) -> Vec<ChangedKey> {
    let [tls_before, tls_after] = [before, after].map(|cluster| cluster?.tls.as_ref());
    let [sasl_before, sasl_after] = [before, after].map(|cluster| cluster?.sasl.as_ref());
    let mut keys = compare!(table, before, after, Effect::FlowRestart);
    keys.extend(compare!(&format!("{table}.tls"), tls_before, tls_after, Effect::FlowRestart));
    keys.extend(compare!(&format!("{table}.sasl"), sasl_before, sasl_after, Effect::FlowRestart));
    let [registry_before, registry_after] = [before, after].map(|cluster| cluster?.schema_registry.as_ref());
    keys.extend(compare!(
        &format!("{table}.schema_registry"),
        registry_before,
        registry_after,
        Effect::FlowRestart
    ));
    keys
}

/// A limit that is set no longer grows with the distance, so setting it to its default is a change too.
fn of_limits(before: &Limits, after: &Limits) -> Vec<ChangedKey> {
    let mut keys = compare!("limits", Some(before), Some(after), Effect::FlowRestart);
    for ((key, value), (_, other)) in before.values().into_iter().zip(after.values()) {
        let [from, to] =
            [before, after].map(|limits| limits.set_keys.contains(&key.name()).then(|| value.clone()));
        if value == other && from != to {
            let (from, to) = (from.unwrap_or_default(), to.unwrap_or_default());
            keys.push(ChangedKey { key: path("limits", key), from, to, applied: Effect::FlowRestart });
        }
    }
    keys
}

/// `changed` has the keys that differ if both tables exist. The values can't tell that, because all secrets look alike.
fn differences(
    table: &str,
    (before, after): (Values, Values),
    changed: Option<Vec<&'static Key>>,
    applied: Effect,
) -> Vec<ChangedKey> {
    let is_added_or_removed = before.is_some() != after.is_some();
    let changed = changed.unwrap_or_else(|| {
        let values = before.iter().chain(&after).flatten();
        values
            .filter(|(key, value)| key.default.is_none_or(|default| default() != *value))
            .map(|(key, _)| *key)
            .collect()
    });
    if changed.is_empty() && is_added_or_removed {
        let [from, to] = [&before, &after].map(|values| values.as_ref().map_or(Value::Null, |_| json!({})));
        return vec![ChangedKey { key: table.to_owned(), from, to, applied }];
    }
    let value = |values: &Values, wanted: &Key| {
        let found = values.iter().flatten().find(|(key, _)| key.path == wanted.path);
        found.map(|(_, value)| value.clone()).unwrap_or_default()
    };
    let row = |key: &Key| ChangedKey {
        key: path(table, key),
        from: value(&before, key),
        to: value(&after, key),
        applied,
    };
    changed.into_iter().map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_an_empty_table_and_a_default_are_changes_too() {
        let configuration = |password: &str, tls: Value, limits: Value| -> Configuration {
            let sasl = json!({ "mechanism": "PLAIN", "username": "u", "password": password });
            let mut east = json!({ "bootstrap": "a:1", "sasl": sasl });
            if !tls.is_null() {
                east["tls"] = tls;
            }
            serde_json::from_value(json!({ "clusters": { "east": east }, "limits": limits })).expect("valid")
        };
        let before = configuration("one", Value::Null, json!({}));
        let after = configuration("two", json!({}), json!({ "requests_in_flight": 5 }));
        let found = changed_keys(&before, &after);
        let found: Vec<String> =
            found.iter().map(|one| format!("{} {} {}", one.key, one.from, one.to)).collect();
        let expected = [
            "limits.requests_in_flight null 5",
            "clusters.east.tls null {}",
            r#"clusters.east.sasl.password "***" "***""#,
        ];
        assert_eq!(found, expected);
        assert_eq!(changed_keys(&after, &after), []);
    }
}
