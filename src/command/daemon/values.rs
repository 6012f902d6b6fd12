//! Settings of a replicator with where each is from.

use serde_json::Value;

use super::{Answer, show};
use crate::command::kafka::{Columns, Output};
use crate::{Cause, Failure, output};

const COLUMNS: Columns =
    Columns { all: &["key", "value", "origin", "at_ms", "by", "reason"], table: &["key", "origin", "value"] };

/// Shows settings below a path, all or only those that are `changed` from their default.
pub(in crate::command) fn show_values(
    output: Output,
    answer: Answer,
    changed: bool,
    below: &str,
) -> Result<(), Failure> {
    let Answer { mut body, etag, .. } = answer;
    if let Some(values) = body["values"].as_array_mut() {
        let is_below = |value: &Value| value["key"].as_str().is_some_and(|key| key.starts_with(below));
        if !below.is_empty() && !values.iter().any(is_below) {
            let message = format!("no key begins with `{below}`; `strait config show` lists all keys");
            return Err(Failure::known(Cause::NotFound, message));
        }
        values.retain(|value| is_below(value) && (!changed || value["origin"] != "default"));
    }
    match etag {
        Some(etag) if output.is_whole() => body["etag"] = etag.into(),
        Some(etag) => output::tell(&format!("ETag: {etag}")),
        None => {}
    }
    show(output, &body, "values", &COLUMNS)
}
