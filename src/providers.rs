//! Kafka's config providers (KIP-297, KIP-421): the names that a file of a broker or a client gives to the sources of its
//! references, and what each of them may read.

use std::collections::BTreeMap;
use std::path::{Component, Path};

use fancy_regex::Regex;

use crate::references::{self, Provider, Reference, ReferenceError};

/// Kafka's classes, with the source that each one reads.
const CLASSES: [(&str, Provider); 3] = [
    ("org.apache.kafka.common.config.provider.EnvVarConfigProvider", Provider::Environment),
    ("org.apache.kafka.common.config.provider.FileConfigProvider", Provider::File),
    ("org.apache.kafka.common.config.provider.DirectoryConfigProvider", Provider::Folder),
];
const NAMES: &str = "config.providers";
const PREFIX: &str = "config.providers.";
const PATTERN: &str = "param.allowlist.pattern";
const PATHS: &str = "param.allowed.paths";

/// Whether a key configures a single provider.
pub(crate) fn is_of_provider(key: &str) -> bool {
    key.starts_with(PREFIX)
}

/// Whether a key limits what a provider may read.
pub(crate) fn is_parameter(key: &str) -> bool {
    is_of_provider(key) && key.contains(".param.")
}

/// A key with which a provider cannot be declared.
#[derive(Debug, thiserror::Error)]
#[error("{key} = {value}: {reason}")]
pub(crate) struct DeclarationError {
    pub(crate) key: String,
    value: String,
    pub(crate) reason: String,
}

/// A reference that cannot be resolved. The message shows nothing of the value except the reference.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ProviderError {
    #[error(
        "cannot resolve {text}, because the config provider's setting {PREFIX}{name} does not allow this reference"
    )]
    NotAllowed { name: String, text: String },
    #[error(transparent)]
    Reference(#[from] ReferenceError),
}

/// A provider with the limits on what it may read.
#[derive(Clone, Debug)]
struct Declared {
    provider: Provider,
    /// Must match the whole name of an environment variable.
    pattern: Option<Regex>,
    /// The allowed folders and files. If there are none, all are allowed.
    paths: Vec<String>,
}

/// The providers of a file, by their names.
#[derive(Clone, Debug, Default)]
pub(crate) struct Providers(BTreeMap<String, Declared>);

impl Providers {
    /// Returns the valid providers that `config.providers` names, and an error for each of the others. `value` looks up a key.
    pub(crate) fn declared<'a>(value: impl Fn(&str) -> Option<&'a str>) -> (Self, Vec<DeclarationError>) {
        let value = |key: &str| value(key).unwrap_or_default().trim();
        let (mut providers, mut errors) = (Self::default(), Vec::new());
        for name in parts(value(NAMES)) {
            match Declared::read(name, value) {
                Ok(declared) => drop(providers.0.insert(name.to_owned(), declared)),
                Err(error) => errors.push(error),
            }
        }
        (providers, errors)
    }

    /// The names that Kafka's documentation and Strimzi use, for files that cannot declare providers.
    pub(crate) fn usual() -> Self {
        let names = [
            ("env", Provider::Environment),
            ("file", Provider::File),
            ("dir", Provider::Folder),
            ("directory", Provider::Folder),
            ("strimzienv", Provider::Environment),
            ("strimzifile", Provider::File),
            ("strimzidir", Provider::Folder),
        ];
        let unlimited = |provider| Declared { provider, pattern: None, paths: Vec::new() };
        Self(names.into_iter().map(|(name, provider)| (name.to_owned(), unlimited(provider))).collect())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn get(&self, name: &str) -> Option<Provider> {
        self.0.get(name).map(|declared| declared.provider)
    }

    /// Returns `text` with its references replaced by their values.
    pub(crate) fn resolved(&self, text: &str) -> Result<String, ProviderError> {
        let is_forbidden = |reference: &Reference<'_>| {
            self.0.get(reference.provider).is_some_and(|declared| !declared.allows(reference))
        };
        if let Some(reference) = references::all(text).find(is_forbidden) {
            let (name, text) = (reference.provider.to_owned(), reference.text.to_owned());
            return Err(ProviderError::NotAllowed { name, text });
        }
        Ok(references::resolve(text, |name| self.get(name))?)
    }
}

impl Declared {
    fn read<'a>(name: &str, value: impl Fn(&str) -> &'a str) -> Result<Self, DeclarationError> {
        let [class, pattern, paths] = ["class", PATTERN, PATHS].map(|key| format!("{PREFIX}{name}.{key}"));
        let refused = |key: &str, reason| DeclarationError {
            key: key.to_owned(),
            value: value(key).to_owned(),
            reason,
        };
        let Some((_, provider)) = CLASSES.into_iter().find(|(known, _)| *known == value(&class)) else {
            return Err(refused(&class, format!("expected {}", CLASSES.map(|(known, _)| known).join(", "))));
        };
        let compiled = match value(&pattern) {
            "" => Ok(None),
            text => Regex::new(&format!("^(?:{text})$")).map(Some),
        };
        let pattern = compiled.map_err(|_| refused(&pattern, "invalid regular expression".to_owned()))?;
        Ok(Self { provider, pattern, paths: parts(value(&paths)).map(str::to_owned).collect() })
    }

    fn allows(&self, reference: &Reference<'_>) -> bool {
        if self.provider == Provider::Environment {
            return self
                .pattern
                .as_ref()
                .is_none_or(|pattern| pattern.is_match(reference.key).unwrap_or(false));
        }
        let path = Path::new(reference.path);
        // `/allowed/../secret` is not below `/allowed`.
        let is_plain = !path.components().any(|part| part == Component::ParentDir);
        // The key of the directory provider names a file in that folder, and nothing else.
        let is_plain = is_plain && (self.provider != Provider::Folder || !reference.key.contains('/'));
        self.paths.is_empty() || is_plain && self.paths.iter().any(|allowed| path.starts_with(allowed))
    }
}

fn parts(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|part| !part.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::properties;

    fn resolved(file: &str, text: &str) -> Result<String, String> {
        let entries = properties::parse(file.as_bytes()).expect("a properties file");
        let value =
            |key: &str| entries.iter().find(|entry| entry.key == key).map(|entry| entry.value.as_str());
        let (providers, errors) = Providers::declared(value);
        errors.first().map_or(Ok(()), |error| Err(error.to_string()))?;
        providers.resolved(text).map_err(|error| error.to_string())
    }

    #[test]
    fn values_come_from_where_the_providers_say() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().display().to_string();
        std::fs::write(folder.path().join("users"), "admin = sécret\n").expect("written");
        let file = format!(
            "config.providers = vars, f,d\n\
             config.providers.vars.class = org.apache.kafka.common.config.provider.EnvVarConfigProvider\n\
             config.providers.vars.param.allowlist.pattern = CARGO_.*\n\
             config.providers.f.class = org.apache.kafka.common.config.provider.FileConfigProvider\n\
             config.providers.f.param.allowed.paths = {path}\n\
             config.providers.d.param.allowed.paths = {path}\n\
             config.providers.d.class = org.apache.kafka.common.config.provider.DirectoryConfigProvider\n"
        );
        let name = env!("CARGO_PKG_NAME");
        assert_eq!(resolved(&file, "a ${vars:CARGO_PKG_NAME} b"), Ok(format!("a {name} b")));
        assert_eq!(resolved(&file, &format!("${{f:{path}/users:admin}}")), Ok("sécret".to_owned()));
        assert_eq!(resolved(&file, &format!("${{d:{path}:users}}")), Ok("admin = sécret\n".to_owned()));
        for (text, said) in [
            ("${vars:PATH}".to_owned(), "does not allow"),
            ("${f:/etc/passwd:root}".to_owned(), "does not allow"),
            (format!("${{f:{path}/../x:admin}}"), "does not allow"),
            (format!("${{d:{path}:../users}}"), "does not allow"),
            (format!("${{d:{path}:{path}/users}}"), "does not allow"),
            (format!("${{f:{path}/users:bob}}"), "no key `bob`"),
            ("${other:x}".to_owned(), "`other`"),
        ] {
            let error = resolved(&file, &text).expect_err(&text);
            assert!(error.contains(said), "{error}");
        }
    }

    #[test]
    fn unknown_classes_and_invalid_patterns_are_refused() {
        let file = "config.providers=vault\nconfig.providers.vault.class=com.example.Vault";
        assert!(resolved(file, "").expect_err("unknown").contains("vault.class = com.example.Vault"));
        let file = format!(
            "config.providers=e\nconfig.providers.e.class={}\nconfig.providers.e.{PATTERN}=(",
            CLASSES[0].0
        );
        assert!(
            resolved(&file, "").expect_err("invalid").contains("pattern = (: invalid regular expression")
        );
    }
}
