//! Settings of a replicator with where each is from.

use super::answers::configuration::{Setting, Settings};
use super::answers::parse;
use super::{Answer, retain_rows, show};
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
    let Settings { values } = parse(&body)?;
    if !below.is_empty() && !values.iter().any(|setting| setting.key.starts_with(below)) {
        let message = format!("no key begins with `{below}`; `strait config show` lists all keys");
        return Err(Failure::known(Cause::NotFound, message));
    }
    let is_shown =
        |setting: &Setting| setting.key.starts_with(below) && (!changed || setting.origin != "default");
    retain_rows(&mut body, "values", values.iter().map(is_shown));
    match etag {
        Some(etag) if output.is_whole() => body["etag"] = etag.into(),
        Some(etag) => output::tell(&format!("ETag: {etag}")),
        None => {}
    }
    show(output, &body, "values", &COLUMNS)
}
