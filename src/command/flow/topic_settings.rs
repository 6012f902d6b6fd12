//! Changes the settings of one topic in `topic_settings`, without affecting its other settings or any other topic.

use serde_json::{Map, Value, json};
use strait_replicator::config::{TopicPatterns, TopicSettings};

use super::settings::{key, setting, typed};
use crate::keys::Kind;

/// Reads `KEY=VALUE` and the keys to unset, which get null.
pub(super) fn changes(settings: &[String], unset: &[String]) -> Result<Map<String, Value>, String> {
    let unset = unset.iter().map(|name| Ok((name.as_str(), Value::Null)));
    let mut changes = Map::new();
    for change in settings.iter().map(|text| read(text)).chain(unset) {
        let (name, value) = change?;
        if name == "topics" {
            return Err("`topics` is not a setting of a single topic".to_owned());
        }
        serde_json::from_value::<TopicSettings>(json!({ "topics": [], name: value }))
            .map_err(|error| format!("{name} for a single topic: {error}"))?;
        if changes.insert(name.to_owned(), value).is_some() {
            return Err(format!("`{name}` is given twice"));
        }
    }
    Ok(changes)
}

fn read(text: &str) -> Result<(&str, Value), String> {
    let (name, value) = text.split_once('=').ok_or("expected KEY=VALUE")?;
    let kind = match name.trim() {
        name if key(name).is_ok() => return setting(text).map(|setting| (setting.key, setting.value)),
        "drop_headers" => Kind::Patterns,
        _ if value.trim().starts_with('[') => Kind::Tables,
        _ => Kind::Text,
    };
    Ok((name.trim(), typed(value.trim(), kind)?))
}

/// The first table that matches a topic and has a key decides it. So each value goes into a table that names the topic alone, and
/// that no deciding table precedes.
pub(super) fn with_changes(
    mut tables: Vec<Value>,
    topic: &str,
    changes: Map<String, Value>,
) -> Result<Vec<Value>, String> {
    if topic.is_empty() || !strait_replicator::config::has_only_name_characters(topic) {
        return Err(format!("--topic {topic}: expected the name of one topic"));
    }
    let pattern = json!([topic.replace('.', r"\.")]);
    let is_own = |table: &Value| table["topics"] == pattern || table["topics"] == json!([topic]);
    let matches = |table: &Value| {
        serde_json::from_value::<TopicPatterns>(table["topics"].clone())
            .is_ok_and(|topics| topics.includes(topic))
    };
    for (name, value) in changes {
        let deciding = tables.iter().position(|table| !table[&name].is_null() && matches(table));
        if value.is_null() {
            if let Some(shared) = deciding.filter(|index| !is_own(&tables[*index])) {
                return Err(format!(
                    "{topic} shares `{name}` with other topics in topic_settings[{shared}]; give it a value of its own instead"
                ));
            }
            for table in tables.iter_mut().filter(|table| is_own(table)).filter_map(Value::as_object_mut) {
                table.remove(&name);
            }
            continue;
        }
        let last = deciding.unwrap_or(tables.len());
        match tables.iter().take(last + 1).rposition(is_own) {
            Some(own) => tables[own][&name] = value,
            None => tables.insert(last, json!({ "topics": pattern, name: value })),
        }
    }
    tables.retain(|table| !is_own(table) || table.as_object().is_some_and(|keys| keys.len() > 1));
    Ok(tables)
}
