//! The settings that a topic has, and what they mean.

use std::collections::BTreeMap;

use strait_wire::batch::Compression;

use super::broker::BrokerConfigs;
use super::definitions::{
    CLEANUP_POLICY, COMPRESSION_GZIP_LEVEL, COMPRESSION_TYPE, COMPRESSION_ZSTD_LEVEL, ConfigDefinition,
    FlagSetting, MAX_COMPACTION_LAG_MS, MAX_DECOMPRESSED_MESSAGE_BYTES, MAX_MESSAGE_BYTES,
    MESSAGE_TIMESTAMP_AFTER_MAX_MS, MESSAGE_TIMESTAMP_BEFORE_MAX_MS, MESSAGE_TIMESTAMP_TYPE,
    MIN_COMPACTION_LAG_MS, NumberSetting, REMOTE_STORAGE_ENABLE, RatioSetting, SEGMENT_BYTES, TextSetting,
    definition, definitions,
};
use super::rule::{ConfigError, check, elements};
use crate::produce_validation::{TimestampType, TopicCompression, TopicSettings};

/// What was set for a topic. Everything else has its default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicConfigs(pub(super) BTreeMap<&'static str, String>);

impl TopicConfigs {
    /// Takes settings as CreateTopics brings them.
    ///
    /// # Errors
    /// A name that is not known, a value that is not allowed, settings that contradict each other.
    pub fn new<'a>(settings: impl IntoIterator<Item = (&'a str, &'a str)>) -> Result<Self, ConfigError> {
        let mut configs = Self::default();
        for (name, value) in settings {
            configs.set(name, value)?;
        }
        configs.check_together()?;
        Ok(configs)
    }

    /// Takes settings that were stored. What is not known or not allowed here counts as not set: a newer release may have
    /// stored it.
    pub fn stored<'a>(settings: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        let mut configs = Self::default();
        for (name, value) in settings {
            let _ = configs.set(name, value);
        }
        configs
    }

    /// Explains why a stored setting has no effect on this broker. Returns `None` for one that has.
    pub fn why_ignored(name: &str, value: &str) -> Option<String> {
        let mut configs = Self::default();
        match configs.set(name, value) {
            Err(ConfigError::UnknownName { .. }) => {
                Some(format!("the topic config {name} is unknown to Strait and is not enforced"))
            }
            Err(_) => Some(format!(
                "the topic config {name}={value} is not enforced, because Strait does not recognize the value"
            )),
            Ok(()) => configs.flag(REMOTE_STORAGE_ENABLE).then(|| {
                format!(
                    "the topic config {name}={value} is not enforced, because Strait has no tiered storage"
                )
            }),
        }
    }

    /// These settings, and the broker's values for all that the topic leaves open.
    pub fn over(&self, broker: &BrokerConfigs) -> Self {
        let mut configs = self.clone();
        for definition in definitions() {
            if !configs.0.contains_key(definition.name)
                && let Some(value) = broker.default_of(definition)
            {
                configs.0.insert(definition.name, value);
            }
        }
        configs
    }

    pub(super) fn set(&mut self, name: &str, value: &str) -> Result<(), ConfigError> {
        let definition =
            definition(name).ok_or_else(|| ConfigError::UnknownName { name: name.to_owned() })?;
        check(definition.kind, definition.rule, value).map_err(|reason| {
            let (name, value) = (definition.name, value.to_owned());
            ConfigError::InvalidValue { name, value, reason }
        })?;
        self.0.insert(definition.name, value.to_owned());
        Ok(())
    }

    pub(super) fn check_together(&self) -> Result<(), ConfigError> {
        let (min_ms, max_ms) = (self.number(MIN_COMPACTION_LAG_MS), self.number(MAX_COMPACTION_LAG_MS));
        if min_ms > max_ms {
            return Err(ConfigError::CompactionLag { min_ms, max_ms });
        }
        if self.flag(REMOTE_STORAGE_ENABLE) {
            return Err(ConfigError::RemoteStorage);
        }
        Ok(())
    }

    /// What was set, by name.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, &str)> {
        self.0.iter().map(|(name, value)| (*name, value.as_str()))
    }

    /// What was set for a name.
    pub fn own(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// The value of a setting: what was set, else the default.
    pub(super) fn value(&self, definition: &ConfigDefinition) -> &str {
        self.0.get(definition.name).map_or(definition.default, String::as_str).trim()
    }

    pub fn text(&self, setting: TextSetting) -> &str {
        self.value(&setting.definition)
    }

    pub fn number(&self, setting: NumberSetting) -> i64 {
        self.value(&setting.definition).parse().unwrap_or(0)
    }

    pub fn flag(&self, setting: FlagSetting) -> bool {
        self.value(&setting.definition).eq_ignore_ascii_case("true")
    }

    pub fn ratio(&self, setting: RatioSetting) -> f64 {
        self.value(&setting.definition).parse().unwrap_or(0.5)
    }

    /// `cleanup.policy` contains the policy.
    pub fn has_policy(&self, policy: &str) -> bool {
        elements(self.text(CLEANUP_POLICY)).any(|element| element == policy)
    }

    /// What decides about produced batches.
    pub fn produce_settings(&self) -> TopicSettings {
        let bytes = |setting| usize::try_from(self.number(setting)).unwrap_or(0);
        TopicSettings {
            max_message_bytes: bytes(MAX_MESSAGE_BYTES),
            max_decompressed_record_bytes: bytes(MAX_DECOMPRESSED_MESSAGE_BYTES),
            segment_bytes: bytes(SEGMENT_BYTES),
            is_compacted: self.has_policy("compact"),
            timestamp_type: match self.text(MESSAGE_TIMESTAMP_TYPE) {
                "LogAppendTime" => TimestampType::LogAppendTime,
                _ => TimestampType::CreateTime,
            },
            timestamp_before_max_ms: self.number(MESSAGE_TIMESTAMP_BEFORE_MAX_MS),
            timestamp_after_max_ms: self.number(MESSAGE_TIMESTAMP_AFTER_MAX_MS),
            compression: self.compression(),
            compression_level: self.compression_level(),
        }
    }

    /// Of the codec that `compression.type` names.
    fn compression_level(&self) -> Option<i32> {
        let level = match self.compression() {
            TopicCompression::Fixed(Compression::Gzip) => COMPRESSION_GZIP_LEVEL,
            TopicCompression::Fixed(Compression::Zstd) => COMPRESSION_ZSTD_LEVEL,
            _ => return None,
        };
        i32::try_from(self.number(level)).ok()
    }

    fn compression(&self) -> TopicCompression {
        match self.text(COMPRESSION_TYPE) {
            "uncompressed" => TopicCompression::Fixed(Compression::None),
            "gzip" => TopicCompression::Fixed(Compression::Gzip),
            "snappy" => TopicCompression::Fixed(Compression::Snappy),
            "lz4" => TopicCompression::Fixed(Compression::Lz4),
            "zstd" => TopicCompression::Fixed(Compression::Zstd),
            _ => TopicCompression::Producer,
        }
    }
}
