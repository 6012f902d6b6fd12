//! Gives the keys of a file their current names before anything else reads it, and remembers its own names for error messages.

use std::collections::BTreeMap;

use serde_json::Value;
use strait_replicator::config::Problem;

use super::{below, of_table};

/// The path that a file has for each path whose key it has under a former name.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Written(BTreeMap<String, String>);

impl Written {
    /// How the file names what is at `path`.
    pub(crate) fn name_of(&self, path: &str) -> String {
        let found = self.0.iter().find_map(|(known, written)| {
            let rest = path.strip_prefix(known.as_str())?;
            (rest.is_empty() || rest.starts_with(['.', '['])).then(|| format!("{written}{rest}"))
        });
        found.unwrap_or_else(|| path.to_owned())
    }
}

/// Gives all keys of a file their current names.
pub(crate) fn rename(root: &mut Value, problems: &mut Vec<Problem>) -> Written {
    let mut written = Written::default();
    node(root, "", "", &mut written, problems);
    written
}

/// `path` is where `value` is, `form` the same with `ALIAS` and `[]`.
fn node(value: &mut Value, path: &str, form: &str, written: &mut Written, problems: &mut Vec<Problem>) {
    match value {
        Value::Array(items) if form == "flows" => {
            for (index, item) in items.iter_mut().enumerate() {
                node(item, &format!("{path}[{index}]"), "flows[]", written, problems);
            }
        }
        Value::Object(table) => {
            for key in of_table(form) {
                match key.rename_in(table) {
                    Ok(former) => {
                        written.0.extend(former.map(|former| (below(path, key.name()), below(path, former))))
                    }
                    Err(problem) => problems.push(Problem { key: below(path, &problem.key), ..problem }),
                }
            }
            for (name, value) in table {
                let form = if form == "clusters" { "clusters.ALIAS".to_owned() } else { below(form, name) };
                node(value, &below(path, name), &form, written, problems);
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn former_names_are_replaced_and_remembered() {
        let mut root = json!({
            "data_dir": "x",
            "clusters": { "start": { "client_id": "start" } },
            "flows": [{}, { "start": "latest", "topic_starts": { "start": "latest" } }],
        });
        let mut problems = Vec::new();
        let written = rename(&mut root, &mut problems);
        let expected = json!({
            "cache_dir": "x",
            "clusters": { "start": { "client_id": "start" } },
            "flows": [{}, { "initial_offset": "latest", "topic_initial_offsets": { "start": "latest" } }],
        });
        assert_eq!((root, problems), (expected, vec![]));
        for (path, name) in [
            ("cache_dir", "data_dir"),
            ("flows[1].topic_initial_offsets[0]", "flows[1].topic_starts[0]"),
            ("flows[0].initial_offset", "flows[0].initial_offset"),
        ] {
            assert_eq!(written.name_of(path), name);
        }
    }

    #[test]
    fn both_names_together_are_an_error() {
        let mut problems = Vec::new();
        rename(&mut json!({ "flows": [{ "shards": 1, "shares": 1 }] }), &mut problems);
        let found: Vec<&str> = problems.iter().map(|problem| problem.key.as_str()).collect();
        assert_eq!(found, ["flows[0].shards"]);
    }
}
