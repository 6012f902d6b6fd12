//! The record that says when a pause ends. Pure.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::desired::Settings;
use super::plan::ChangedSetting;

/// The record has the form of a document, because it overrides no key.
pub(super) const PAUSE_END: &str = "document/pause-end#0";

/// The time span of a pause that ends automatically, in milliseconds since 1970.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, PartialEq, Eq)]
pub struct PauseEnd {
    pub since_ms: i64,
    pub until_ms: i64,
}

pub(super) fn pause_end(settings: &Settings) -> Option<PauseEnd> {
    serde_json::from_str(&settings.get(PAUSE_END)?.value).ok()
}

/// Shows the end of a pause as if it were a setting.
pub(super) fn changed_end(before: Option<PauseEnd>, after: Option<PauseEnd>) -> Option<ChangedSetting> {
    let [from, to] = [before, after].map(|end| end.map_or(Value::Null, |end| end.until_ms.into()));
    (from != to).then_some(ChangedSetting { key: "paused_until_ms", from, to })
}
