//! Whether a file has known keys with allowed values; everything that is wrong at once.

use std::collections::BTreeSet;

use serde_json::{Map, Value};
use strait_replicator::config::Problem;

use super::{Key, Kind, all, below, find, nearest, nearest_paths, of_table};

/// Everything that is wrong with single keys of `root`.
pub(crate) fn problems(root: &Value) -> Vec<Problem> {
    let mut problems = Vec::new();
    node(root, "", "", &mut problems);
    problems
}

/// `path` is where `value` is, `form` the same with `ALIAS` and `[]`.
fn node(value: &Value, path: &str, form: &str, problems: &mut Vec<Problem>) {
    if let Some(key) = all().find(|key| key.path == form) {
        problems.extend(
            allowed_instead(value, key).map(|allowed| problem(path, &shown(value, key.kind), &allowed)),
        );
        return;
    }
    match (value, form) {
        (Value::Array(items), "flows") => {
            for (index, item) in items.iter().enumerate() {
                node(item, &format!("{path}[{index}]"), "flows[]", problems);
            }
        }
        (_, "flows") => problems.push(problem(path, &outline(value), "a list of flows: [[flows]]")),
        (Value::Object(table), "clusters") => {
            for (alias, cluster) in table {
                node(cluster, &format!("{path}.{alias}"), "clusters.ALIAS", problems);
            }
        }
        (Value::Object(table), _) => members(table, path, form, problems),
        (_, _) => problems.push(problem(path, &outline(value), "a table of keys")),
    }
}

fn members(table: &Map<String, Value>, path: &str, form: &str, problems: &mut Vec<Problem>) {
    let known = names_under(form);
    for (name, value) in table {
        let path = below(path, name);
        if known.contains(name.as_str()) {
            node(value, &path, &below(form, name), problems);
        } else {
            problems.push(unknown(&path, name, form, &known));
        }
    }
    for name in known.iter().filter(|name| !table.contains_key(**name)) {
        let form_of_name = below(form, name);
        let required = all().any(|key| key.path == form_of_name && key.is_required());
        if required || form.is_empty() && (*name == "clusters" || *name == "flows") {
            problems.push(problem(&below(path, name), "missing", "a value; this key is required"));
        }
    }
}

fn unknown(path: &str, name: &str, form: &str, known: &BTreeSet<&'static str>) -> Problem {
    let former = of_table(form).filter_map(Key::former_name);
    let here = nearest(&name.to_lowercase(), known.iter().copied().chain(former));
    let current = here.map(|name| find(&below(form, name)).map_or(name, Key::name));
    Problem {
        key: path.to_owned(),
        value: "unknown key".to_owned(),
        allowed: known.iter().copied().collect::<Vec<_>>().join(", "),
        nearest: current.or_else(|| nearest_paths(name, 1).first().copied()).map(str::to_owned),
    }
}

/// The names that a table of this form may hold.
fn names_under(form: &str) -> BTreeSet<&'static str> {
    let rest = all().filter_map(|key| match form {
        "" => Some(key.path),
        form => key.path.strip_prefix(form)?.strip_prefix('.'),
    });
    rest.map(|rest| rest.split(['.', '[']).next().unwrap_or(rest)).collect()
}

/// What is allowed, when `value` is not.
pub(crate) fn allowed_instead(value: &Value, key: &Key) -> Option<String> {
    match (key.is_of_type(value), key.is_in_range(value)) {
        (true, true) => None,
        (true, false) => Some(key.allowed()),
        (false, _) => Some(format!("{} ({})", key.allowed(), key.kind.name())),
    }
}

/// Describes a value that should be a table, without showing its content, which may include passwords.
fn outline(value: &Value) -> String {
    match value {
        Value::Object(_) => "a table".to_owned(),
        Value::Array(_) => "a list".to_owned(),
        Value::String(_) => "a text".to_owned(),
        Value::Null | Value::Bool(_) | Value::Number(_) => value.to_string(),
    }
}

fn shown(value: &Value, kind: Kind) -> String {
    match kind {
        Kind::Secret | Kind::Secrets => "(secret)".to_owned(),
        _ => value.to_string(),
    }
}

fn problem(key: &str, value: &str, allowed: &str) -> Problem {
    Problem { key: key.to_owned(), value: value.to_owned(), allowed: allowed.to_owned(), nearest: None }
}
