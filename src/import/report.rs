//! What an import can't honour, and what changes nothing here.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;

use crate::properties::is_secret;

/// Stands for the value of a key that is not given.
pub(super) const MISSING: &str = "missing";

/// A value that Strait can't honour.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Refusal {
    pub(crate) key: String,
    pub(crate) value: String,
    pub(crate) reason: String,
}

/// What was found while a file was read.
#[derive(Debug, Default)]
pub(crate) struct Report {
    pub(crate) refusals: Vec<Refusal>,
    /// Keys by the reason why they change nothing.
    notes: BTreeMap<String, Vec<String>>,
    /// Keys and reasons that matter for a client's file too, whose other notes are not shown.
    ignored: Vec<(String, String)>,
}

impl Report {
    pub(crate) fn refuse(&mut self, key: &str, value: &str, reason: impl Into<String>) {
        let is_hidden = is_secret(key) && value != MISSING;
        let value = if is_hidden { "(secret)" } else { value }.to_owned();
        let refusal = Refusal { key: key.to_owned(), value, reason: reason.into() };
        if !self.refusals.contains(&refusal) {
            self.refusals.push(refusal);
        }
    }

    pub(crate) fn note(&mut self, key: &str, reason: impl Into<String>) {
        let keys = self.notes.entry(reason.into()).or_default();
        if !keys.iter().any(|known| known == key) {
            keys.push(key.to_owned());
        }
    }

    /// Notes something that was asked for and is not done.
    pub(crate) fn ignore(&mut self, key: &str, reason: String) {
        self.note(key, reason.clone());
        self.ignored.push((key.to_owned(), reason));
    }

    /// Warns of what was asked for and is not done.
    pub(crate) fn tell_ignored(&self) {
        for (key, reason) in &self.ignored {
            tracing::warn!(key, "{reason}");
        }
    }

    /// The text for a file that can't be used.
    pub(crate) fn refused(&self, path: &Path) -> String {
        let values = if self.refusals.len() == 1 { "value" } else { "values" };
        let mut text =
            format!("error: {}: {} {values} can't be honoured", path.display(), self.refusals.len());
        for Refusal { key, value, reason } in &self.refusals {
            // A stray backslash joins the next line to a value, and that line may set a secret.
            let is_joined = value.contains('=') && is_secret(&value.to_lowercase());
            let value =
                if is_joined { "(hidden, because it may contain a secret of the next line)" } else { value };
            let _ = write!(text, "\n  {key} = {value}: {reason}");
        }
        text
    }

    /// Every key that changes nothing, under its reason.
    pub(crate) fn noted(&self, path: &Path) -> Option<String> {
        if self.notes.is_empty() {
            return None;
        }
        let mut text =
            format!("{}: keys that have no effect in Strait, or a different effect", path.display());
        for (reason, keys) in &self.notes {
            let _ = write!(text, "\n  {}: {reason}", keys.join(", "));
        }
        Some(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_that_was_joined_to_another_value_is_not_shown() {
        let refusal = |value: &str| Refusal {
            key: "sasl.mechanism".to_owned(),
            value: value.to_owned(),
            reason: "unknown".to_owned(),
        };
        let refusals = vec![refusal("PLAIN sasl.jaas.config=Module password=\"canary\";"), refusal("PLANE")];
        let text = Report { refusals, ..Report::default() }.refused(Path::new("client.properties"));
        assert!(!text.contains("canary") && text.contains("sasl.mechanism = PLANE"), "{text}");
    }
}
