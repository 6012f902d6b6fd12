//! The filters, header changes and translation of schema ids in `topic_settings`.

use bytes::Bytes;
use strait_replicator_core::rename::is_canary_topic;
use strait_replicator_core::rewrite::{Condition, HeaderValue, RecordRules, SchemaParts};

use super::{AddedHeader, Flow, RecordCondition, TopicSettings, TranslatedParts};
use crate::configuration::{Problem, problem};

fn bytes(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

impl From<&RecordCondition> for Condition {
    fn from(condition: &RecordCondition) -> Self {
        Self {
            header: condition
                .header
                .as_deref()
                .map(|name| (bytes(name), condition.equals.as_deref().map(bytes))),
            key_prefix: condition.key_prefix.as_deref().map(bytes),
            is_tombstone: condition.tombstone,
        }
    }
}

impl TopicSettings {
    /// The table without the settings that can change while records are in flight; `None` if nothing is left.
    fn record_rules(&self) -> Option<Self> {
        let rules = Self {
            topics: self.topics.clone(),
            keep_if: self.keep_if.clone(),
            drop_if: self.drop_if.clone(),
            add_headers: self.add_headers.clone(),
            drop_headers: self.drop_headers.clone(),
            translate_schema_ids: self.translate_schema_ids,
            ..Self::default()
        };
        (!rules.is_empty()).then_some(rules)
    }
}

impl Flow {
    /// What happens to the records of a topic. Heartbeats and canary records are Strait's own, and always pass as they are.
    pub fn record_rules(&self, topic: &str) -> RecordRules {
        let has_rules = self.of_topic(topic, TopicSettings::record_rules).is_some();
        if !has_rules
            || is_canary_topic(topic)
            || self.policy().is_ok_and(|policy| policy.is_heartbeats_topic(topic))
        {
            return RecordRules::default();
        }
        let conditions = |of: fn(&TopicSettings) -> Option<Vec<RecordCondition>>| {
            self.of_topic(topic, of).iter().flatten().map(Condition::from).collect()
        };
        let added = |header: &AddedHeader| {
            let value = match header.value.as_str() {
                "{offset}" => HeaderValue::SourceOffset,
                "{source}" => HeaderValue::Constant(bytes(self.name_of_source())),
                "{topic}" => HeaderValue::Constant(bytes(topic)),
                text => HeaderValue::Constant(bytes(text)),
            };
            (bytes(&header.name), value)
        };
        let drop_headers = self.of_topic(topic, |settings| settings.drop_headers.clone());
        let parts = self.translated_parts(topic);
        RecordRules {
            keep_if: conditions(|settings| settings.keep_if.clone()),
            drop_if: conditions(|settings| settings.drop_if.clone()),
            drop_headers: drop_headers.iter().flatten().map(|name| bytes(name)).collect(),
            add_headers: self
                .of_topic(topic, |settings| settings.add_headers.clone())
                .iter()
                .flatten()
                .map(added)
                .collect(),
            schema_parts: SchemaParts {
                key: parts.is_some_and(|parts| parts != TranslatedParts::Value),
                value: parts.is_some_and(|parts| parts != TranslatedParts::Key),
            },
        }
    }

    pub fn translated_parts(&self, topic: &str) -> Option<TranslatedParts> {
        self.of_topic(topic, |settings| settings.translate_schema_ids)
    }

    /// Record rules change only while nothing is in flight, so the flow restarts if this is false.
    pub(crate) fn has_record_rules_of(&self, other: &Self) -> bool {
        let others = other.topic_settings.iter().filter_map(TopicSettings::record_rules);
        self.topic_settings.iter().filter_map(TopicSettings::record_rules).eq(others)
    }

    pub(super) fn validate_record_rules(&self, key: &str, problems: &mut Vec<Problem>) {
        for (number, table) in self.topic_settings.iter().enumerate() {
            for (name, conditions) in [("keep_if", &table.keep_if), ("drop_if", &table.drop_if)] {
                for (at, condition) in conditions.iter().flatten().enumerate() {
                    let allowed = match condition {
                        RecordCondition { header: None, equals: Some(_), .. } => {
                            "`equals` only together with `header`"
                        }
                        RecordCondition { header: None, key_prefix: None, tombstone: None, .. } => {
                            "at least one of `header`, `key_prefix` and `tombstone`"
                        }
                        _ => continue,
                    };
                    let value = serde_json::to_string(condition).unwrap_or_default();
                    problems.push(problem(
                        &format!("{key}.topic_settings[{number}].{name}[{at}]"),
                        &value,
                        allowed,
                    ));
                }
            }
        }
    }
}
