//! The table `sasl` while it is written. It reports the options and keys that no login has used.

use std::collections::BTreeMap;

use serde_json::{Map, Value};
use strait_client::LoginModule;

use crate::import::cluster::secret;
use crate::import::names::{self, Effect};
use crate::import::settings::Reader;

pub(super) const JAAS: &str = "sasl.jaas.config";

/// An empty key or option counts as not given. The methods that copy one return whether it was given.
pub(super) struct Draft<'a, 'b> {
    pub(super) reader: &'a mut Reader<'b>,
    /// The options of the login module that have not been used.
    options: BTreeMap<String, String>,
    used_keys: Vec<String>,
    /// The cluster's alias, if the secrets in the options came from a provider and must not be written.
    hidden_for: Option<&'a str>,
    table: Map<String, Value>,
}

impl<'a, 'b> Draft<'a, 'b> {
    pub(super) fn new(reader: &'a mut Reader<'b>, login: LoginModule, hidden_for: Option<&'a str>) -> Self {
        let options = login.options.into_iter().filter(|(_, value)| !value.is_empty()).collect();
        Self { reader, options, used_keys: Vec::new(), hidden_for, table: Map::new() }
    }

    pub(super) fn put(&mut self, key: &str, value: impl Into<Value>) {
        self.table.insert(key.to_owned(), value.into());
    }

    pub(super) fn refuse_login(&mut self, reason: impl Into<String>) {
        self.reader.refuse(JAAS, reason);
    }

    /// The value of a key of the file.
    pub(super) fn key(&mut self, name: &str) -> Option<String> {
        self.used_keys.push(name.to_owned());
        self.reader.text(name).filter(|text| !text.is_empty())
    }

    pub(super) fn copy_key(&mut self, name: &str, key: &str) -> bool {
        self.key(name).map(|value| self.put(key, value)).is_some()
    }

    pub(super) fn copy_secret_key(&mut self, name: &str, key: &str) -> bool {
        self.used_keys.push(name.to_owned());
        secret::put(self.reader, name, &mut self.table, key);
        self.reader.raw(name).is_some_and(|setting| !setting.value.trim().is_empty())
    }

    pub(super) fn has_option(&self, name: &str) -> bool {
        self.options.contains_key(name)
    }

    /// The value of an option of the login module.
    pub(super) fn option(&mut self, name: &str) -> Option<String> {
        let resolved = self.reader.providers.resolved(&self.options.remove(name)?);
        resolved.map_err(|error| self.refuse_login(error.to_string())).ok()
    }

    pub(super) fn is_option_true(&mut self, name: &str) -> bool {
        self.option(name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    /// The names of the options that begin with `prefix`.
    pub(super) fn options_from(&self, prefix: &str) -> Vec<String> {
        self.options.keys().filter(|name| name.starts_with(prefix)).cloned().collect()
    }

    pub(super) fn copy_option(&mut self, name: &str, key: &str) -> bool {
        let is_given = self.has_option(name);
        if let Some(value) = self.option(name) {
            self.put(key, value);
        }
        is_given
    }

    pub(super) fn copy_secret_option(&mut self, name: &str, key: &str) -> bool {
        let Some(text) = self.options.remove(name) else { return false };
        match self.hidden_for {
            Some(alias) => {
                let variable = format!("{alias}_SASL_{key}").to_ascii_uppercase().replace(['-', '.'], "_");
                self.reader.note(JAAS, format!("put its {name} into the environment variable {variable}"));
                self.put(key, format!("${{env:{variable}}}"));
            }
            None => secret::put_text(self.reader, JAAS, &text, &mut self.table, key),
        }
        true
    }

    /// Drops options that only tune Java's implementation. They are noted, but cause no warning.
    pub(super) fn drop_options(&mut self, names: &[&str]) {
        for name in names.iter().filter(|name| self.options.remove(**name).is_some()) {
            self.reader.note(JAAS, format!("its option {name} is not needed"));
        }
    }

    pub(super) fn finish(self) -> Value {
        for name in self.options.keys() {
            self.reader.ignore(JAAS, format!("its option {name} has no effect"));
        }
        let is_of_a_login = |name: &&String| {
            (name.starts_with("sasl.oauthbearer.") || name.starts_with("sasl.kerberos."))
                && names::client(name) == Some(Effect::Taken)
        };
        let settings = self.reader.settings;
        for name in settings.keys().filter(is_of_a_login).filter(|name| !self.used_keys.contains(name)) {
            self.reader.ignore(name, "the configured SASL login does not use this setting".to_owned());
        }
        Value::Object(self.table)
    }
}
