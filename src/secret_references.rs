//! Keeps references from revealing secrets. REST, the log and error messages show the resolved value of every key that
//! is not itself a secret.

use std::path::{Path, PathBuf};

use serde_json::Value;
use strait_replicator::config::Problem;

use crate::keys::{self, former};
use crate::references::{self, Provider, Reference};

/// Endings of the keys that name a file with a secret in it.
const SECRET_FILE_KEYS: [&str; 9] = [
    "password_file",
    "secret_file",
    "assertion_file",
    "keytab_file",
    "token_file",
    "tokens_file",
    "key_file",
    "keystore_file",
    "otlp_headers_file",
];

/// Finds keys that would show what the same configuration uses as a secret.
pub(crate) fn shared_with_secrets(configuration: &Value) -> Vec<Problem> {
    let texts = texts(configuration);
    let secrets: Vec<_> = texts.iter().filter(|(key, _)| keys::is_secret(key)).collect();
    let files: Vec<_> =
        texts.iter().filter(|(key, _)| SECRET_FILE_KEYS.iter().any(|end| key.ends_with(end))).collect();
    let reveals = |reference: &Reference<'_>| {
        let secret =
            secrets.iter().find(|(_, text)| references::all(text).any(|one| is_same_source(&one, reference)));
        let holder = secret.or_else(|| files.iter().find(|(_, path)| reads_file(reference, path)));
        holder.map(|(key, _)| format!("a reference to something other than the secret of `{key}`"))
    };
    problems(&texts, reveals)
}

/// Finds references in a configuration from a REST client that the daemon's `own` one does not already show. Resolving
/// them would let the client read any variable or file of the daemon.
pub(crate) fn unknown_to_daemon(sent: &Value, own: &Value) -> Vec<Problem> {
    let (sent, own) = (with_current_names(sent), with_current_names(own));
    let own = texts(&own);
    let shown: Vec<Reference<'_>> = shown_references(&own).map(|(_, reference)| reference).collect();
    problems(&texts(&sent), |reference| {
        (!shown.iter().any(|known| known.text == reference.text)).then(|| {
            "a value, or a reference that the daemon's own file has too, because the plan would reveal what a new \
             reference resolves to; to plan with it, edit the daemon's file and run `strait config plan` without a file"
                .to_owned()
        })
    })
}

/// Whether a configuration holds a secret itself, and not just a reference to it.
pub(crate) fn has_plain_secret(configuration: &Value) -> bool {
    fn is_below(value: &Value, path: &str) -> bool {
        match value {
            Value::Object(table) => {
                table.iter().any(|(name, value)| is_below(value, &keys::below(path, name)))
            }
            Value::Array(items) => {
                items.iter().enumerate().any(|(at, item)| is_below(item, &format!("{path}[{at}]")))
            }
            Value::String(text)
                if references::first(text).is_some_and(|reference| reference.text == text) =>
            {
                false
            }
            _ => keys::is_secret(path),
        }
    }
    is_below(&with_current_names(configuration), "")
}

/// Reports each shown key that has a reference for which `expected_instead` returns a text.
fn problems(
    texts: &[(String, &str)],
    expected_instead: impl Fn(&Reference<'_>) -> Option<String>,
) -> Vec<Problem> {
    let problem = |(key, reference): (&str, Reference<'_>)| {
        let allowed = expected_instead(&reference)?;
        Some(Problem { key: key.to_owned(), value: reference.text.to_owned(), allowed, nearest: None })
    };
    shown_references(texts).filter_map(problem).collect()
}

fn shown_references<'a>(texts: &'a [(String, &str)]) -> impl Iterator<Item = (&'a str, Reference<'a>)> {
    let shown = texts.iter().filter(|(key, text)| references::first(text).is_some() && !keys::is_secret(key));
    shown.flat_map(|(key, text)| references::all(text).map(move |reference| (key.as_str(), reference)))
}

fn is_same_source(one: &Reference<'_>, other: &Reference<'_>) -> bool {
    match (file_of(one), file_of(other)) {
        (None, None) => (one.provider, one.key) == (other.provider, other.key),
        // A properties file may hold both a user name and a password, but `dir` reads all of it.
        (Some(file), Some(other_file)) => {
            let is_key = |reference: &Reference<'_>| {
                references::own_provider(reference.provider) == Some(Provider::File)
            };
            file == other_file && !(is_key(one) && is_key(other) && one.key != other.key)
        }
        _ => false,
    }
}

fn reads_file(reference: &Reference<'_>, path: &str) -> bool {
    let resolved = || references::resolve(path, references::own_provider).unwrap_or_else(|_| path.to_owned());
    file_of(reference).is_some_and(|file| file == canonical(Path::new(&resolved())))
}

fn file_of(reference: &Reference<'_>) -> Option<PathBuf> {
    match references::own_provider(reference.provider)? {
        Provider::Environment => None,
        Provider::File => Some(canonical(Path::new(reference.path))),
        Provider::Folder => Some(canonical(&Path::new(reference.path).join(reference.key))),
    }
}

fn canonical(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}

fn with_current_names(configuration: &Value) -> Value {
    let mut renamed = configuration.clone();
    former::rename(&mut renamed, &mut Vec::new());
    renamed
}

/// The strings of a configuration that have a reference or name a file, each with the path of its key.
fn texts(configuration: &Value) -> Vec<(String, &str)> {
    let (mut texts, mut pending) = (Vec::new(), vec![(String::new(), configuration)]);
    while let Some((path, value)) = pending.pop() {
        match value {
            Value::Object(table) => {
                pending.extend(table.iter().map(|(name, value)| (keys::below(&path, name), value)))
            }
            Value::Array(items) => {
                pending
                    .extend(items.iter().enumerate().map(|(index, item)| (format!("{path}[{index}]"), item)));
            }
            Value::String(text) if path.ends_with("_file") || references::first(text).is_some() => {
                texts.push((path, text.as_str()));
            }
            _ => {}
        }
    }
    texts.reverse();
    texts
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn configuration(password: &str, dead_letter_topic: &str) -> Value {
        json!({
            "http": { "tokens_file": "/etc/strait/tokens" },
            "clusters": { "east": { "client_id": "${env:POD}", "sasl": { "password": password } } },
            "flows": [{ "dead_letter_topic": dead_letter_topic }],
        })
    }

    fn keys_of(problems: Vec<Problem>) -> Vec<String> {
        problems.into_iter().map(|problem| problem.key).collect()
    }

    #[test]
    fn a_shown_key_must_not_refer_to_a_secret() {
        for (password, topic, is_refused) in [
            ("${env:PASSWORD}", "dead-${env:PASSWORD}", true),
            ("${env:PASSWORD}", "${env:other:PASSWORD}", true),
            ("${env:PASSWORD}", "${env:TOPIC}", false),
            ("${file:/run/east:password}", "${file:/run/east:password}", true),
            ("${file:/run/east:password}", "${file:/run/east:topic}", false),
            ("${file:/run/east:password}", "${dir:/run:east}", true),
            ("${dir:/run:password}", "${dir:/run/:password}", true),
            ("${dir:/run:password}", "${dir:/:run/password}", true),
            ("${dir:/run:password}", "${dir:/run:topic}", false),
            ("text", "${dir:/etc/strait:tokens}", true),
            ("text", "${file:/etc/strait/tokens:alice}", true),
        ] {
            let expected = Vec::from_iter(is_refused.then_some("flows[0].dead_letter_topic"));
            assert_eq!(keys_of(shared_with_secrets(&configuration(password, topic))), expected, "{topic}");
        }
    }

    #[test]
    fn a_client_can_use_only_the_references_that_the_daemon_already_shows() {
        let own = configuration("${env:PASSWORD}", "dead");
        for (password, topic, is_refused) in [
            ("${env:PASSWORD}", "${env:POD}", false),
            ("${env:NEW_PASSWORD}", "dead", false),
            ("text", "${env:PASSWORD}", true),
            ("text", "${env:POD}-${env:HOME}", true),
        ] {
            let expected = Vec::from_iter(is_refused.then_some("flows[0].dead_letter_topic"));
            assert_eq!(
                keys_of(unknown_to_daemon(&configuration(password, topic), &own)),
                expected,
                "{topic}"
            );
        }
    }
}
