//! Settings that some topics of a flow have in the place of the flow's.

use serde::{Deserialize, Serialize};
use strait_replicator_core::selection::{PatternError, TopicFilter};

use super::{AddedHeader, Offsets, OnLoss, OnRefused, RecordCondition, Start, Timestamps, TranslatedParts};
use crate::configuration::is_name;
use crate::configuration::key::{Kind, Typed};

/// One table of `topic_settings`.
#[derive(Clone, Debug, Default, Deserialize, Serialize, PartialEq)]
#[serde(deny_unknown_fields)]
pub struct TopicSettings {
    /// Which topics have them.
    pub topics: TopicPatterns,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub initial_offset: Option<Start>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub offsets: Option<Offsets>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timestamps: Option<Timestamps>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_retention_gap: Option<OnLoss>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_recreated: Option<OnLoss>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_truncated: Option<OnLoss>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_diverged: Option<OnLoss>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_refused: Option<OnRefused>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keep_if: Option<Vec<RecordCondition>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drop_if: Option<Vec<RecordCondition>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub add_headers: Option<Vec<AddedHeader>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drop_headers: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub translate_schema_ids: Option<TranslatedParts>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub follow_deletions_after_ms: Option<u64>,
    /// Of all these topics together.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rate_limit_bytes: Option<u64>,
}

impl TopicSettings {
    /// Whether it sets nothing.
    pub(super) fn is_empty(&self) -> bool {
        *self == Self { topics: self.topics.clone(), ..Self::default() }
    }
}

/// Regular expressions; each matches whole names.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(try_from = "Vec<String>", into = "Vec<String>")]
pub struct TopicPatterns {
    patterns: Vec<String>,
    filter: Option<TopicFilter>,
}

impl TopicPatterns {
    /// The pattern that matches one topic; none for an invalid name.
    pub(super) fn only(topic: &str) -> Option<Self> {
        (!topic.is_empty() && is_name(topic)).then(|| vec![topic.replace('.', r"\.")])?.try_into().ok()
    }

    /// Whether it is the name of this topic, with or without escaped dots.
    pub(super) fn names_only(&self, topic: &str) -> bool {
        matches!(self.patterns.as_slice(), [pattern] if pattern.replace(r"\.", ".") == topic)
    }

    /// The patterns as they were given.
    pub fn patterns(&self) -> &[String] {
        &self.patterns
    }

    /// Whether one of the patterns matches the topic.
    pub fn includes(&self, topic: &str) -> bool {
        self.filter.as_ref().is_some_and(|filter| filter.includes(topic))
    }
}

impl TryFrom<Vec<String>> for TopicPatterns {
    type Error = PatternError;

    fn try_from(patterns: Vec<String>) -> Result<Self, PatternError> {
        let filter = Some(TopicFilter::new(&patterns, &[])?);
        Ok(Self { patterns, filter })
    }
}

impl From<TopicPatterns> for Vec<String> {
    fn from(patterns: TopicPatterns) -> Self {
        patterns.patterns
    }
}

impl PartialEq for TopicPatterns {
    fn eq(&self, other: &Self) -> bool {
        self.patterns == other.patterns
    }
}

impl Typed for Vec<TopicSettings> {
    const KIND: Kind = Kind::Tables;
}
