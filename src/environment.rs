//! Keys that the environment overrides: `STRAIT_LIMITS__MEMORY_BYTES=67108864` sets `limits.memory_bytes`.

use std::collections::BTreeMap;

use serde_json::{Map, Value};
use strait_replicator::config::Problem;

use crate::keys::{self, Kind};

const PREFIX: &str = "STRAIT_";
/// Between the parts of a path. A variable without it is no key, except for a key at the top.
const SEPARATOR: &str = "__";

/// The variable behind each path that it set.
pub(crate) type Origins = BTreeMap<String, String>;

/// The parts of the key that a variable sets, if it sets one.
pub(crate) fn key_of(variable: &str) -> Option<Vec<&str>> {
    let rest = variable.strip_prefix(PREFIX)?;
    (rest.contains(SEPARATOR) || keys::find(&rest.to_lowercase()).is_some())
        .then(|| rest.split(SEPARATOR).collect())
}

/// Puts the values of variables into `root`, whose keys have their current names.
pub(crate) fn apply(
    root: &mut Value,
    variables: impl Iterator<Item = (String, String)>,
    problems: &mut Vec<Problem>,
) -> Origins {
    let mut origins = Origins::new();
    for (name, value) in variables {
        if let Some(parts) = key_of(&name) {
            let path = set(root, &parts, value);
            if let Some(other) = origins.insert(path.clone(), name.clone()) {
                let allowed = format!("only one of {other} and {name}");
                problems.push(Problem { key: path, value: "given twice".to_owned(), allowed, nearest: None });
            }
        }
    }
    origins
}

/// Sets the value and returns its path.
fn set(root: &mut Value, parts: &[&str], value: String) -> String {
    let mut path = String::new();
    let mut node = root;
    for part in parts {
        if node.as_array().is_some_and(|items| part.parse().is_ok_and(|index: usize| index < items.len())) {
            path = format!("{path}[{part}]");
            node = &mut node[part.parse::<usize>().unwrap_or_default()];
            continue;
        }
        if !node.is_object() {
            *node = Value::Object(Map::new());
        }
        let name = existing_name(node, part).unwrap_or_else(|| part.to_lowercase());
        let name = keys::current_name(&path, name);
        path = keys::below(&path, &name);
        node = &mut node[name];
    }
    let kind = keys::find(&path).map_or(Kind::Text, |key| key.kind);
    *node = typed(value, kind);
    path
}

/// An existing name that is `part` in capitals, such as the alias `us-east` for `US_EAST`.
fn existing_name(node: &Value, part: &str) -> Option<String> {
    let in_capitals = |name: &String| {
        let plain = name.chars().map(|letter| if letter.is_ascii_alphanumeric() { letter } else { '_' });
        plain.collect::<String>().to_uppercase()
    };
    node.as_object()?.keys().find(|name| in_capitals(name) == part.to_uppercase()).cloned()
}

/// The text as a value of the key's type. Other text stays text, which the check then reports.
pub(crate) fn typed(text: String, kind: Kind) -> Value {
    match kind {
        Kind::Integer => text.trim().parse::<i64>().map_or_else(|_| Value::String(text), Value::from),
        Kind::Boolean => text.trim().parse::<bool>().map_or_else(|_| Value::String(text), Value::from),
        Kind::TextList | Kind::Patterns | Kind::Addresses => {
            text.split(',').map(|item| Value::from(item.trim())).collect()
        }
        Kind::Text
        | Kind::Secret
        | Kind::Start
        | Kind::Starts
        | Kind::Secrets
        | Kind::Texts
        | Kind::Limits
        | Kind::Tables
        | Kind::Enum(_) => Value::String(text),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn applied(mut root: Value, name: &str, value: &str) -> (Value, Origins) {
        let variables = [(name.to_owned(), value.to_owned())];
        let origins = apply(&mut root, variables.into_iter(), &mut Vec::new());
        (root, origins)
    }

    #[test]
    fn a_value_takes_the_type_of_its_key() {
        let (root, origins) = applied(json!({}), "STRAIT_LIMITS__MEMORY_BYTES", "67108864");
        assert_eq!(root, json!({ "limits": { "memory_bytes": 67_108_864 } }));
        assert_eq!(origins["limits.memory_bytes"], "STRAIT_LIMITS__MEMORY_BYTES");
        let (root, _) = applied(json!({ "flows": [{}] }), "STRAIT_FLOWS__0__TOPICS", "a, b");
        assert_eq!(root, json!({ "flows": [{ "topics": ["a", "b"] }] }));
    }

    #[test]
    fn an_alias_is_found_by_its_letters() {
        let root = json!({ "clusters": { "us-East.1": {} } });
        let (root, origins) = applied(root, "STRAIT_CLUSTERS__US_EAST_1__CLIENT_ID", "x");
        assert_eq!(root, json!({ "clusters": { "us-East.1": { "client_id": "x" } } }));
        assert_eq!(origins.keys().next().map(String::as_str), Some("clusters.us-East.1.client_id"));
    }

    #[test]
    fn other_variables_are_left_alone() {
        for name in ["STRAIT_LOG_LEVEL", "STRAIT_BIN", "HOME"] {
            assert_eq!(applied(json!({}), name, "x").0, json!({}));
        }
        assert_eq!(applied(json!({}), "STRAIT_CACHE_DIR", "/x").0, json!({ "cache_dir": "/x" }));
    }

    #[test]
    fn a_former_name_sets_the_current_one() {
        assert_eq!(
            applied(json!({ "cache_dir": "/y" }), "STRAIT_DATA_DIR", "/x").0,
            json!({ "cache_dir": "/x" })
        );
        let (root, origins) = applied(json!({ "flows": [{}] }), "STRAIT_FLOWS__0__SHARES", "3");
        assert_eq!(root, json!({ "flows": [{ "shards": 3 }] }));
        assert_eq!(origins["flows[0].shards"], "STRAIT_FLOWS__0__SHARES");
    }

    #[test]
    fn two_variables_of_one_key_are_an_error() {
        let variables =
            ["STRAIT_INSTANCE", "STRAIT_INSTANCE_ID"].map(|name| (name.to_owned(), "a".to_owned()));
        let mut problems = Vec::new();
        apply(&mut json!({}), variables.into_iter(), &mut problems);
        assert_eq!(problems[0].allowed, "only one of STRAIT_INSTANCE and STRAIT_INSTANCE_ID");
    }
}
