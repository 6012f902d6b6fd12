//! Problems below one key.

use std::fmt::Display;
use std::path::PathBuf;

use super::secret::Secret;
use crate::configuration::{Problem, problem};

/// Shown for an invalid value that may contain a password, such as a URL.
pub(in crate::configuration) const HIDDEN: &str = "(not shown)";

/// Where problems of one table go.
pub(in crate::configuration) struct Keys<'a> {
    pub(in crate::configuration) table: String,
    pub(in crate::configuration) problems: &'a mut Vec<Problem>,
}

impl Keys<'_> {
    pub(in crate::configuration) fn problem(&mut self, key: &str, value: &dyn Display, allowed: &str) {
        self.problems.push(problem(&format!("{}.{key}", self.table), &value.to_string(), allowed));
    }

    /// A password is in the configuration or in a file, and belongs to something.
    pub(in crate::configuration) fn password(
        &mut self,
        key: &str,
        text: Option<&Secret>,
        file: Option<&PathBuf>,
        has_use: bool,
    ) {
        let Some(shown) = text.map(ToString::to_string).or(file.map(|file| file.display().to_string()))
        else {
            return;
        };
        if !has_use {
            self.problem(key, &shown, "none here: nothing needs it");
        }
        if text.is_some() && file.is_some() {
            self.problem(key, &shown, &format!("only one of {key} and {key}_file"));
        }
        if text.is_some_and(Secret::is_redacted) {
            self.problem(key, &shown, "the secret itself, `${env:NAME}`, or a file");
        }
    }
}
