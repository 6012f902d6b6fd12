//! `strait config explain --template` and docs/strait.toml: a configuration to start from, with every key.

use std::fmt::Write as _;

use strait_replicator::config::{Key, Kind};

use super::{default_of, of_table};

const INTRODUCTION: &str = "\
# Strait configuration with every key. What is commented out is the default, or an example after `Example:`.
# `strait config explain KEY` explains a key in full.
# Values can be references: ${env:NAME}, ${file:PATH:KEY} (Java properties file), ${dir:PATH:FILE} (whole file).
";

/// The tables in the order of a file: header, path of their keys, and whether all of the table is commented out.
const TABLES: [(&str, &str, bool); 12] = [
    ("", "", false),
    ("[http]", "http", false),
    ("[http.tls]", "http.tls", true),
    ("[clusters.east]", "clusters.ALIAS", false),
    ("[clusters.west.tls]", "clusters.ALIAS.tls", true),
    ("[clusters.west.sasl]", "clusters.ALIAS.sasl", true),
    ("[clusters.west.schema_registry]", "clusters.ALIAS.schema_registry", true),
    ("[[flows]]", "flows[]", false),
    ("[metrics]", "metrics", true),
    ("[limits]", "limits", true),
    ("[gateway]", "gateway", true),
    ("[gateway.tls]", "gateway.tls", true),
];

/// The second cluster, of which TLS and SASL are shown.
const WEST: &str = "\n[clusters.west]\nbootstrap = [\"127.0.0.1:9192\"]\n";

/// A file that is valid as it is.
pub(crate) fn template() -> String {
    let mut text = INTRODUCTION.to_owned();
    for (header, path, is_commented) in TABLES {
        if header == "[clusters.west.tls]" {
            text.push_str(WEST);
        }
        if !header.is_empty() {
            let _ = writeln!(text, "\n{}{header}", if is_commented { "# " } else { "" });
        }
        let keys: Vec<&Key> = of_table(path).collect();
        let sections: Vec<&[&Key]> = keys.chunk_by(|one, next| one.section == next.section).collect();
        for section in &sections {
            if sections.len() > 1 {
                let _ = writeln!(text, "\n########## {} ##########", section[0].section);
            }
            section.iter().for_each(|key| add_key(&mut text, key, is_commented));
        }
        let former: Vec<&Key> = of_table(path).filter(|key| key.former_name().is_some()).collect();
        add_former(&mut text, &former);
    }
    text
}

fn add_key(text: &mut String, key: &Key, is_commented: bool) {
    let (value, is_default) = value_of(key);
    let is_active = !is_commented && (key.is_required() || key.name() == "topics");
    let (mark, value) = match (is_active, key.name()) {
        (true, "bootstrap") => ("", "[\"127.0.0.1:9092\"]".to_owned()),
        (true, _) => ("", key.example.to_owned()),
        (false, _) => ("# ", value),
    };
    let note = if is_default || is_active { "" } else { " Example:" };
    let summary = summary(key);
    let _ = write!(text, "\n# {summary}{note}\n{mark}{} = {value}\n", key.name());
}

fn add_former(text: &mut String, keys: &[&Key]) {
    if !keys.is_empty() {
        text.push_str("\n# Former names of keys, which still work:\n");
    }
    for key in keys {
        let line = format!("# {} = {}", key.former_name().unwrap_or_default(), value_of(key).0);
        let _ = writeln!(text, "{line:<50} # now {}", key.name());
    }
}

/// The default, or else an example, and which of them it is.
fn value_of(key: &Key) -> (String, bool) {
    let default = default_of(key).filter(|default| !matches!(default.as_str(), "\"\"" | "{}"));
    let is_default = default.is_some();
    (default.unwrap_or_else(|| key.example.to_owned()), is_default)
}

/// The first sentence of the documentation, and the values of an enum.
fn summary(key: &Key) -> String {
    let documentation = key.documentation();
    let first = documentation.split_once(". ").map_or(documentation, |(first, _)| first);
    let first = first.trim_end_matches('.');
    match key.kind {
        Kind::Enum(words) => format!("{first}. One of: {}.", words.join(", ")),
        _ => format!("{first}."),
    }
}
