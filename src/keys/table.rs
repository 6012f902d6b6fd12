//! What `strait config explain` prints without a key: one line for each name that a file may have, former ones too.
//! Scripts compare it between releases, so its terms for types and values do not change.

use std::fmt::Write as _;

use strait_replicator::config::{Key, Kind};

use super::{all, default_in};

/// All keys as a table in Markdown.
pub(crate) fn table() -> String {
    let mut text = "| key | type | default | allowed | what it does |\n|---|---|---|---|---|\n".to_owned();
    for key in all() {
        line(&mut text, key.path, key, key.documentation());
        if let Some(former) = key.former_path() {
            line(&mut text, &former, key, &format!("Former name of `{}`, which still works.", key.name()));
        }
    }
    text
}

fn line(text: &mut String, path: &str, key: &Key, what: &str) {
    let quote = if key.path.starts_with("flows") { '\'' } else { '"' };
    let default = default_in(key, quote).map_or(String::new(), |default| format!("`{default}`"));
    let _ = writeln!(
        text,
        "| `{path}` | {} | {default} | {} | {what} |",
        released_type(key.kind),
        released_values(key)
    );
}

fn released_type(kind: Kind) -> &'static str {
    match kind {
        Kind::Text => "text",
        Kind::Secret => "text, secret",
        Kind::Integer => "whole number",
        Kind::Boolean => "boolean",
        Kind::TextList | Kind::Patterns | Kind::Addresses => "list of texts",
        Kind::Start => "text, a start",
        Kind::Starts => "table of starts",
        Kind::Secrets => "table of secrets",
        Kind::Texts => "table of texts",
        Kind::Limits => "table of numbers",
        Kind::Tables => "list of tables",
        Kind::Enum(_) => "text, one word of several",
    }
}

fn released_values(key: &Key) -> String {
    match key.kind {
        Kind::Patterns => "regular expressions that match whole names; look-around is understood".to_owned(),
        Kind::Starts => "regular expressions, each with a start".to_owned(),
        _ => key.allowed(),
    }
}
