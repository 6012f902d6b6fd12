//! The values of the keys in `topic_settings` that filter and change records.

use serde::{Deserialize, Serialize};

/// One condition of `keep_if` or `drop_if`. A record meets it if everything that is set holds.
#[derive(Clone, Debug, Default, Deserialize, Serialize, PartialEq, Eq)]
#[serde(deny_unknown_fields)]
pub struct RecordCondition {
    /// The record has a header with this name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub header: Option<String>,
    /// That header has this value.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub equals: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_prefix: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tombstone: Option<bool>,
}

/// One header of `add_headers`.
#[derive(Clone, Debug, Deserialize, Serialize, PartialEq, Eq)]
#[serde(deny_unknown_fields)]
pub struct AddedHeader {
    pub name: String,
    /// A text, or one of `{source}`, `{topic}` and `{offset}`.
    pub value: String,
}

impl AddedHeader {
    pub fn new(name: impl Into<String>, value: impl Into<String>) -> Self {
        Self { name: name.into(), value: value.into() }
    }
}

/// The parts of a record whose schema ids are translated.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
pub enum TranslatedParts {
    Key,
    Value,
    KeyAndValue,
}
