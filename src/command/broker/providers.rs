//! `config.providers` of a `server.properties`: values that stand in the environment or in files, read as Kafka does
//! (KIP-297, KIP-421).

use std::collections::BTreeMap;
use std::path::{Component, Path};

use fancy_regex::Regex;

use crate::properties::Entry;
use crate::references::{self, PROVIDER_CLASSES, Provider, Reference, ReferenceError};

const NAMES: &str = "config.providers";
const PREFIX: &str = "config.providers.";
const PATTERN: &str = "param.allowlist.pattern";
const PATHS: &str = "param.allowed.paths";

/// Whether a key is one of a single provider.
pub(super) fn is_of_provider(key: &str) -> bool {
    key.starts_with(PREFIX)
}

/// A value that can't be had. No message shows what the value holds besides its reference.
#[derive(Debug, thiserror::Error)]
pub(super) enum ProviderError {
    #[error("{PREFIX}{name}.class = {class}: must be one of {}", classes())]
    UnknownClass { name: String, class: String },
    #[error("{PREFIX}{name}.{PATTERN} = {pattern}: invalid regular expression")]
    Pattern { name: String, pattern: String },
    #[error("{text}: {PREFIX}{name} does not allow it")]
    NotAllowed { name: String, text: String },
    #[error(transparent)]
    Reference(#[from] ReferenceError),
}

fn classes() -> String {
    PROVIDER_CLASSES.map(|(class, _)| class).join(", ")
}

/// A provider with what it may read.
#[derive(Debug)]
struct Declared {
    provider: Provider,
    /// Of names of variables, as a whole.
    pattern: Option<Regex>,
    /// Folders and files; none: all.
    paths: Vec<String>,
}

/// The providers of a file, by their names.
#[derive(Debug, Default)]
pub(super) struct Providers(BTreeMap<String, Declared>);

impl Providers {
    /// Those that `config.providers` names.
    pub(super) fn declared(entries: &[Entry]) -> Result<Self, ProviderError> {
        let value = |key: &str| {
            let found = entries.iter().rev().find(|entry| entry.key == key);
            found.map(|entry| entry.value.trim()).filter(|value| !value.is_empty())
        };
        let mut found = BTreeMap::new();
        for name in parts(value(NAMES).unwrap_or_default()) {
            let of_provider = |key: &str| value(&format!("{PREFIX}{name}.{key}"));
            let class = of_provider("class").unwrap_or_default();
            let known = PROVIDER_CLASSES.iter().find(|(known, _)| *known == class);
            let Some((_, provider)) = known else {
                return Err(ProviderError::UnknownClass { name: name.to_owned(), class: class.to_owned() });
            };
            let compiled = |pattern: &str| {
                let wrong = || ProviderError::Pattern { name: name.to_owned(), pattern: pattern.to_owned() };
                Regex::new(&format!("^(?:{pattern})$")).map_err(|_| wrong())
            };
            let pattern = of_provider(PATTERN).map(compiled).transpose()?;
            let paths = parts(of_provider(PATHS).unwrap_or_default()).map(str::to_owned).collect();
            found.insert(name.to_owned(), Declared { provider: *provider, pattern, paths });
        }
        Ok(Self(found))
    }

    /// Whether a value looks as if it stood elsewhere, and no provider reads it: Kafka takes the text itself.
    pub(super) fn leaves(&self, text: &str) -> bool {
        self.0.is_empty() && references::first(text).is_some()
    }

    /// A value with its references replaced. Without any provider it stands as it is.
    pub(super) fn resolved(&self, text: &str) -> Result<String, ProviderError> {
        if self.0.is_empty() {
            return Ok(text.to_owned());
        }
        let mut rest = text;
        while let Some(reference) = references::first(rest) {
            if let Some(declared) = self.0.get(reference.provider)
                && !declared.allows(&reference)
            {
                let (name, text) = (reference.provider.to_owned(), reference.text.to_owned());
                return Err(ProviderError::NotAllowed { name, text });
            }
            rest = &rest[reference.at + reference.text.len()..];
        }
        Ok(references::resolve(text, |name| Some(self.0.get(name)?.provider))?)
    }
}

impl Declared {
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
        let providers = Providers::declared(&entries).map_err(|error| error.to_string())?;
        providers.resolved(text).map_err(|error| error.to_string())
    }

    #[test]
    fn values_come_from_where_the_providers_say() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().display().to_string();
        std::fs::write(folder.path().join("users"), "admin = secret\n").expect("written");
        let file = format!(
            "config.providers = vars, f,d\n\
             config.providers.vars.class = org.apache.kafka.common.config.provider.EnvVarConfigProvider\n\
             config.providers.vars.param.allowlist.pattern = CARGO_.*\n\
             config.providers.f.class = org.apache.kafka.common.config.provider.FileConfigProvider\n\
             config.providers.f.param.allowed.paths = {path}\n\
             config.providers.d.class = org.apache.kafka.common.config.provider.DirectoryConfigProvider\n"
        );
        let name = env!("CARGO_PKG_NAME");
        assert_eq!(resolved(&file, "a ${vars:CARGO_PKG_NAME} b"), Ok(format!("a {name} b")));
        assert_eq!(resolved(&file, &format!("${{f:{path}/users:admin}}")), Ok("secret".to_owned()));
        assert_eq!(resolved(&file, &format!("${{d:{path}:users}}")), Ok("admin = secret\n".to_owned()));
        for (text, said) in [
            ("${vars:PATH}".to_owned(), "does not allow"),
            ("${f:/etc/passwd:root}".to_owned(), "does not allow"),
            (format!("${{f:{path}/../x:admin}}"), "does not allow"),
            (format!("${{f:{path}/users:bob}}"), "no key `bob`"),
            ("${other:x}".to_owned(), "`other`"),
        ] {
            let error = resolved(&file, &text).expect_err(&text);
            assert!(error.contains(said), "{error}");
        }
    }

    #[test]
    fn other_classes_are_refused_and_without_providers_a_text_stays() {
        let file = "config.providers=vault\nconfig.providers.vault.class=com.example.Vault";
        assert!(resolved(file, "").expect_err("unknown").contains("vault.class = com.example.Vault"));
        assert_eq!(resolved("", "${env:HOME}"), Ok("${env:HOME}".to_owned()));
        assert!(
            Providers::default().leaves("x ${env:HOME}") && !Providers::default().leaves("RULE:(.*)/$1/L")
        );
    }
}
