//! The keys of the configuration, as `strait_replicator::config` defines them: finding, checking, explaining.

// Whether a file has known keys with allowed values.
pub(crate) mod check;
// Former names of keys.
pub(crate) mod former;
// docs/configuration.md, which a test writes and compares.
#[cfg(test)]
mod reference;
// A file without what is wrong in it.
mod remaining;
// What `strait config explain` prints without a key.
mod table;
// `strait config explain --template` and docs/strait.toml.
mod template;

use serde_json::Value;
use strait_replicator::config::KEYS;
pub(crate) use strait_replicator::config::{Key, Kind};

pub(crate) use remaining::remaining;
pub(crate) use table::table;
pub(crate) use template::template;

/// Names closer than this are offered as what was meant.
const SIMILAR: f64 = 0.7;

/// All keys, table by table.
pub(crate) fn all() -> impl Iterator<Item = &'static Key> {
    KEYS.iter().copied().flatten()
}

/// The keys of one table, such as `flows[]`, without those of tables in it.
pub(crate) fn of_table(table: &str) -> impl Iterator<Item = &'static Key> {
    all().filter(move |key| below(table, key.name()) == key.path)
}

pub(crate) fn below(path: &str, name: &str) -> String {
    if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") }
}

/// The key of a concrete path such as `flows[0].topics` or `clusters.east.bootstrap`, by its name or a former one.
pub(crate) fn find(path: &str) -> Option<&'static Key> {
    let wanted = general_form(path);
    let is_wanted = |key: &&Key| key.path == wanted || key.former_path().is_some_and(|path| path == wanted);
    all().find(is_wanted)
}

/// The current name of a key below `path`, if `name` is a former one.
pub(crate) fn current_name(path: &str, name: String) -> String {
    let key = find(&below(path, &name)).filter(|key| key.is_named(&name));
    key.map_or(name, |key| key.name().to_owned())
}

/// Whether a secret is at a concrete path, alone or in a table of them.
pub(crate) fn is_secret(path: &str) -> bool {
    let wanted = general_form(path);
    all().any(|key| match key.kind {
        Kind::Secret => key.path == wanted,
        Kind::Secrets => wanted.strip_prefix(key.path).is_some_and(|rest| rest.starts_with('.')),
        _ => false,
    })
}

/// `flows[0].topics` as `flows[].topics`, `clusters.east.tls.ca_file` as `clusters.ALIAS.tls.ca_file`.
pub(crate) fn general_form(path: &str) -> String {
    if let Some(rest) = path.strip_prefix("clusters.") {
        let key = all().filter_map(|key| key.path.strip_prefix("clusters.ALIAS"));
        // An alias may contain dots, so the longest ending that is a key decides.
        let ending = key.filter(|ending| rest.ends_with(ending)).max_by_key(|ending| ending.len());
        if let Some(ending) = ending {
            return format!("clusters.ALIAS{ending}");
        }
    }
    match path.strip_prefix("flows[").and_then(|rest| rest.split_once(']')) {
        Some((index, rest)) if index.bytes().all(|byte| byte.is_ascii_digit()) => format!("flows[]{rest}"),
        _ => path.to_owned(),
    }
}

/// Keys that a person may have meant by `word`, the nearest first.
pub(crate) fn nearest_paths(word: &str, count: usize) -> Vec<&'static str> {
    let (path, name) = (general_form(word), word.rsplit('.').next().unwrap_or(word));
    let score = |key: &Key| {
        let names = [key.name(), key.former_name().unwrap_or_default()]
            .map(|known| strsim::jaro_winkler(name, known));
        names.into_iter().fold(strsim::jaro_winkler(&path, key.path), f64::max)
    };
    let mut scored: Vec<(f64, &str)> = all().map(|key| (score(key), key.path)).collect();
    scored.sort_by(|left, right| right.0.total_cmp(&left.0));
    scored.into_iter().filter(|(score, _)| *score >= SIMILAR).map(|(_, path)| path).take(count).collect()
}

/// The word that is most like `word`, when one is like it at all.
pub(crate) fn nearest<'a>(word: &str, words: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let scored = words.into_iter().map(|name| (strsim::jaro_winkler(word, name), name));
    let best = scored.max_by(|left, right| left.0.total_cmp(&right.0))?;
    (best.0 >= SIMILAR).then_some(best.1)
}

/// The word that `word` becomes by a letter or two.
pub(crate) fn misspelled<'a>(word: &str, words: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let scored = words.into_iter().map(|name| (strsim::damerau_levenshtein(word, name), name));
    scored.filter(|(letters, _)| *letters <= 2).min_by_key(|(letters, _)| *letters).map(|(_, name)| name)
}

/// Warns of an unknown key in a file, with the one that was perhaps meant.
pub(crate) fn tell_meaningless(key: &str, line: Option<usize>, meant: Option<&str>) {
    match meant {
        Some(meant) => {
            tracing::warn!(key, line, "this key means nothing here and is ignored; did you mean {meant}?")
        }
        None => tracing::warn!(key, line, "this key means nothing here and is ignored"),
    }
}

/// The default of a key as a TOML file has it; `None` where a key is not set by default. Patterns are in single quotes,
/// as they are full of backslashes.
pub(crate) fn default_of(key: &Key) -> Option<String> {
    default_in(key, if key.kind == Kind::Patterns { '\'' } else { '"' })
}

/// The same with texts in these quotes.
fn default_in(key: &Key, quote: char) -> Option<String> {
    let default = key.default?();
    let is_set = !default.is_null() && default.as_array().is_none_or(|items| !items.is_empty());
    is_set.then(|| toml(&default, quote))
}

/// Defaults have no characters that need an escape in single quotes, and no table has members.
fn toml(value: &Value, quote: char) -> String {
    match value {
        Value::String(text) => format!("{quote}{text}{quote}"),
        Value::Array(items) => {
            let items: Vec<String> = items.iter().map(|item| toml(item, quote)).collect();
            format!("[{}]", items.join(", "))
        }
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests;
