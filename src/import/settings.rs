//! Settings as they stand in a file, and their values with references to providers resolved.

use std::collections::BTreeMap;

use crate::properties::{self, Entry};
use crate::providers::{self, Providers};

use super::names::{self, Effect};
use super::patterns::patterns;
use super::report::{MISSING, Report};

/// A value with the key under which it stands in the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Setting {
    pub(super) key: String,
    pub(super) value: String,
}

/// Settings by the name that a connector or client knows them by.
pub(super) type Settings = BTreeMap<String, Setting>;

/// Those of a properties file, where the last one of a key counts.
pub(super) fn of_file(entries: Vec<Entry>, report: &mut Report) -> Settings {
    for (key, lines) in properties::repeated(&entries) {
        let lines: Vec<String> = lines.iter().map(usize::to_string).collect();
        report
            .note(key, format!("given more than once, in lines {}: the last one applies", lines.join(", ")));
    }
    let setting = |Entry { key, value, .. }: Entry| (key.clone(), Setting { key, value });
    entries.into_iter().map(setting).collect()
}

/// Returns the providers that `config.providers` names. Their limits are only noted, because Strait's files have none.
pub(super) fn declared_providers(all: &Settings, report: &mut Report) -> Providers {
    let value = |key: &str| {
        all.get(key).filter(|_| !providers::is_parameter(key)).map(|setting| setting.value.as_str())
    };
    let (declared, errors) = Providers::declared(value);
    for error in errors {
        report.refuse(&error.key, value(&error.key).unwrap_or(MISSING), error.reason);
    }
    for key in all.keys().filter(|key| providers::is_parameter(key)) {
        report.note(key, "Strait does not restrict what a provider may read");
    }
    declared
}

/// Adds what a checkpoint or heartbeat connector decides to the settings of the source connector, which win. Only the
/// source connector decides which topics are copied, how and under which names.
pub(super) fn take_over(settings: &mut Settings, beside: Settings, report: &mut Report) {
    const OWN: [&str; 4] = ["groups", "emit.checkpoints.", "emit.heartbeats.", "sync.group.offsets."];
    const OF_EACH: [&str; 4] = ["connector.class", "enabled", "source.cluster.alias", "target.cluster.alias"];
    for (name, setting) in beside {
        if OWN.iter().any(|start| name.starts_with(start)) {
            settings.entry(name).or_insert(setting);
        } else if names::connector(&name) == Some(Effect::Taken)
            && !OF_EACH.contains(&name.as_str())
            && settings.get(&name).is_none_or(|own| own.value.trim() != setting.value.trim())
        {
            report.note(
                &setting.key,
                "it differs from the setting or default of the MirrorSourceConnector, which Strait uses instead",
            );
        }
    }
}

/// Reads settings; what is wrong with them goes into the report.
pub(super) struct Reader<'a> {
    pub(super) settings: &'a Settings,
    pub(super) providers: &'a Providers,
    pub(super) report: &'a mut Report,
}

impl<'a> Reader<'a> {
    /// As it stands, without blanks at its ends.
    pub(super) fn raw(&self, name: &str) -> Option<&'a Setting> {
        self.settings.get(name)
    }

    /// Without blanks at its ends, references resolved.
    pub(super) fn text(&mut self, name: &str) -> Option<String> {
        let setting = self.raw(name)?;
        match self.providers.resolved(setting.value.trim()) {
            Ok(text) => Some(text),
            Err(error) => {
                self.report.refuse(&setting.key, &setting.value, error.to_string());
                None
            }
        }
    }

    /// Entries between commas.
    pub(super) fn list(&mut self, name: &str) -> Option<Vec<String>> {
        let text = self.text(name)?;
        Some(text.split(',').map(str::trim).filter(|item| !item.is_empty()).map(str::to_owned).collect())
    }

    /// Regular expressions between commas.
    pub(super) fn patterns(&mut self, name: &str) -> Option<Vec<String>> {
        match patterns(&self.text(name)?) {
            Ok(patterns) => Some(patterns),
            Err(error) => {
                self.refuse(name, error.to_string());
                None
            }
        }
    }

    pub(super) fn boolean(&mut self, name: &str) -> Option<bool> {
        let text = self.text(name)?;
        match text.to_ascii_lowercase().as_str() {
            "true" => Some(true),
            "false" => Some(false),
            _ => {
                self.refuse(name, "expected true or false");
                None
            }
        }
    }

    pub(super) fn number(&mut self, name: &str) -> Option<i64> {
        let text = self.text(name)?;
        match text.parse() {
            Ok(number) => Some(number),
            Err(_) => {
                self.refuse(name, "expected an integer");
                None
            }
        }
    }

    /// Refuses the value of `name`.
    pub(super) fn refuse(&mut self, name: &str, reason: impl Into<String>) {
        let (key, value) = match self.raw(name) {
            Some(setting) => (setting.key.as_str(), setting.value.as_str()),
            None => (name, MISSING),
        };
        self.report.refuse(key, value, reason);
    }

    /// Says that something which the value of `name` asks for is not done.
    pub(super) fn ignore(&mut self, name: &str, reason: String) {
        let key = self.raw(name).map_or(name, |setting| setting.key.as_str());
        self.report.ignore(key, reason);
    }

    /// Says that the value of `name` has no effect, or another one.
    pub(super) fn note(&mut self, name: &str, reason: impl Into<String>) {
        let key = self.raw(name).map_or(name, |setting| setting.key.as_str());
        self.report.note(key, reason);
    }
}
