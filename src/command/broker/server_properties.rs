//! Kafka's `server.properties`, and variables of its container images: every key gets its value, or is told to have no
//! effect.

use std::path::Path;

use strait_broker::Settings;

use crate::properties::{self, Entry};
use crate::providers::{self, Providers};
use crate::{Failure, keys, load, references};

/// Where Kafka has its records.
const DATA_KEYS: [&str; 2] = ["log.dirs", "log.dir"];
/// Of variables. Those of the images themselves, such as `KAFKA_HEAP_OPTS`, are no keys.
const PREFIX: &str = "KAFKA_";

/// Takes the values of a file.
pub(super) fn read(path: &Path, settings: &mut Settings, listens_by_option: bool) -> Result<(), Failure> {
    let entries = properties::parse_settings(&load::bytes(path)?)
        .map_err(|error| load::wrong(path, &error.to_string()))?;
    properties::tell_repeated(&entries);
    take(entries, settings, listens_by_option).map_err(|wrong| load::wrong(path, &wrong))
}

/// Takes the values of variables: `KAFKA_NUM_PARTITIONS` is `num.partitions`. What is no key of Kafka is left alone.
pub(super) fn read_variables(
    variables: impl Iterator<Item = (String, String)>,
    settings: &mut Settings,
    listens_by_option: bool,
) -> Result<(), Failure> {
    let entries = variables.filter_map(|(name, value)| {
        let key = key_of(name.strip_prefix(PREFIX)?);
        let is_known = Settings::knows(&key) || providers::is_of_provider(&key);
        is_known.then_some(Entry { key, value, line: 0 })
    });
    take(entries.collect(), settings, listens_by_option)
        .map_err(|wrong| Failure::WrongInput(format!("error: variables {PREFIX}...: {wrong}")))
}

/// One `_` stands for a dot, two for themselves, three for a hyphen.
fn key_of(name: &str) -> String {
    name.to_lowercase().replace("___", "-").replace("__", "\0").replace('_', ".").replace('\0', "_")
}

/// What is found while values are taken.
struct Taking<'a> {
    settings: &'a mut Settings,
    providers: Providers,
    listens_by_option: bool,
    /// Keys of Kafka without effect.
    unused: Vec<String>,
}

/// Gives what is wrong, all of it.
fn take(entries: Vec<Entry>, settings: &mut Settings, listens_by_option: bool) -> Result<(), String> {
    let last =
        |key: &str| entries.iter().rev().find(|entry| entry.key == key).map(|entry| entry.value.as_str());
    let (providers, errors) = Providers::declared(last);
    let mut wrong: Vec<String> = errors.iter().map(|error| format!("\n  {error}")).collect();
    let mut taking = Taking { settings, providers, listens_by_option, unused: Vec::new() };
    for entry in entries {
        if let Err(error) = taking.take(&entry) {
            let place = if entry.line == 0 { String::new() } else { format!("line {}: ", entry.line) };
            wrong.push(format!("\n  {place}{error}"));
        }
    }
    if !taking.unused.is_empty() {
        tracing::info!(
            keys = taking.unused.join(", "),
            "these Kafka broker settings have no effect in Strait's broker and are ignored"
        );
    }
    match wrong.len() {
        0 => Ok(()),
        count => Err(format!("{count} wrong{}", wrong.concat())),
    }
}

impl Taking<'_> {
    fn take(&mut self, Entry { key, value, line }: &Entry) -> Result<(), String> {
        let line = Some(*line).filter(|line| *line > 0);
        if self.listens_by_option && key == "listeners" {
            tracing::warn!(
                line,
                "the `listeners` setting is ignored, because the option --listen overrides it"
            );
            return Ok(());
        }
        if providers::is_of_provider(key) {
            return Ok(());
        }
        // As in Kafka, a file without providers has no references.
        let is_literal = self.providers.is_empty();
        if is_literal && references::first(value).is_some() {
            tracing::warn!(
                line,
                key,
                "the ${{...}} reference in this value is not resolved and is used literally, because config.providers lists no providers"
            );
        }
        let value = match is_literal {
            true => value.clone(),
            false => self.providers.resolved(value).map_err(|error| format!("{key}: {error}"))?,
        };
        if self.settings.set(key, &value).map_err(|error| error.to_string())? {
            return Ok(());
        }
        if DATA_KEYS.contains(&key.as_str()) {
            tracing::info!(
                line,
                "{key} is ignored: the broker stores its records in the folder given by --data"
            );
        } else if Settings::knows(key) {
            self.unused.push(key.clone());
        } else {
            keys::tell_meaningless(key, line, keys::misspelled(key, Settings::names()));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_have_the_names_of_kafkas_images() {
        for (name, key) in [
            ("NUM_PARTITIONS", "num.partitions"),
            ("LISTENER_NAME_OUT__SIDE_SSL_CLIENT_AUTH", "listener.name.out_side.ssl.client.auth"),
            (
                "LISTENER_NAME_A_SCRAM___SHA___256_SASL_JAAS_CONFIG",
                "listener.name.a.scram-sha-256.sasl.jaas.config",
            ),
        ] {
            assert_eq!(key_of(name), key);
        }
    }

    #[test]
    fn variables_that_are_no_keys_are_left_alone() {
        let mut settings = Settings::new("data".into(), "127.0.0.1:0".to_owned());
        let mut read = |pairs: &[(&str, &str)]| {
            let pairs = pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
            read_variables(pairs, &mut settings, false)
        };
        read(&[("KAFKA_HEAP_OPTS", "-Xmx1g"), ("PATH", "/bin"), ("KAFKA_NUM_PARTITIONS", "3")])
            .expect("taken");
        let Err(Failure::WrongInput(wrong)) = read(&[("KAFKA_NUM_PARTITIONS", "many")]) else {
            panic!("taken")
        };
        assert!(wrong.contains("num.partitions = many"), "{wrong}");
    }
}
