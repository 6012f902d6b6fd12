//! The variables from which cloud SDKs take their credentials.

use std::collections::BTreeMap;
use std::path::Path;

use strait_client::{LoginError, Secret, SecretSource};

/// A copy of the variables, so that tests can use their own.
pub(crate) struct Environment(BTreeMap<String, Secret>);

impl Environment {
    pub(crate) fn of_process() -> Self {
        let texts = std::env::vars_os().filter_map(|(name, value)| {
            Some((name.into_string().ok()?, Secret::new(value.into_string().ok()?)))
        });
        Self(texts.collect())
    }

    #[cfg(test)]
    pub(crate) fn of(variables: &[(&str, &str)]) -> Self {
        Self(
            variables
                .iter()
                .map(|(name, value)| ((*name).to_owned(), Secret::new((*value).to_owned())))
                .collect(),
        )
    }

    /// An empty variable counts as not set.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(Secret::expose).filter(|value| !value.is_empty())
    }

    /// A variable that must be set because `other` is.
    pub(crate) fn needed_with(&self, name: &str, other: &str) -> Result<&str, LoginError> {
        self.get(name).ok_or_else(|| LoginError::refused(format!("{other} is set, but {name} is not")))
    }
}

/// The text of a file that may hold a secret, without trailing line breaks.
pub(crate) fn read_file(path: impl AsRef<Path>) -> Result<Secret, LoginError> {
    Ok(SecretSource::File(path.as_ref().to_owned()).read()?)
}
