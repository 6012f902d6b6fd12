//! Answers about settings, and about changes to them.

use serde::Deserialize;
use serde_json::Value;

#[derive(Debug, Deserialize)]
pub(crate) struct Settings {
    pub(crate) values: Vec<Setting>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Setting {
    pub(crate) key: String,
    pub(crate) value: Value,
    pub(crate) origin: String,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Change {
    /// `None` only for the rows that a command makes of keys outside the flows.
    pub(crate) flow: Option<String>,
    pub(crate) dry_run: bool,
    pub(crate) kind: String,
    pub(crate) applied: String,
    pub(crate) settings: Vec<ChangedSetting>,
    /// `None` if the source was not asked or did not answer.
    pub(crate) topics: Option<ChangedTopics>,
    #[serde(default)]
    pub(crate) warnings: Vec<String>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ChangedSetting {
    pub(crate) key: String,
    pub(crate) from: Value,
    pub(crate) to: Value,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ChangedTopics {
    pub(crate) added: Vec<TopicNames>,
    pub(crate) removed: Vec<TopicNames>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct TopicNames {
    pub(crate) topic: String,
    pub(crate) remote_topic: String,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ChangedKey {
    #[serde(flatten)]
    pub(crate) setting: ChangedSetting,
    pub(crate) applied: String,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Reloaded {
    pub(crate) dry_run: Option<bool>,
    pub(crate) changes: Vec<Change>,
    #[serde(default)]
    pub(crate) keys: Vec<ChangedKey>,
    pub(crate) after_restart: Vec<String>,
    /// These stay JSON, because an override of an unknown kind still counts as a difference.
    #[serde(default)]
    pub(crate) hidden: Vec<Value>,
    #[serde(default)]
    pub(crate) warnings: Vec<String>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct DriftRemoved {
    pub(crate) changes: Vec<Change>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Overrides {
    pub(crate) overrides: Vec<OverriddenFlow>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct OverriddenFlow {
    pub(crate) flow: String,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ChangedPartitions {
    pub(crate) partitions: Vec<PartitionChange>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct PartitionChange {
    pub(crate) skipped: i64,
}

/// A call that continues after its answer.
#[derive(Debug, Deserialize)]
pub(crate) struct LongCall {
    pub(crate) state: String,
    #[serde(default)]
    pub(crate) result: Value,
    #[serde(default)]
    pub(crate) error: Value,
}

#[derive(Debug, Deserialize)]
pub(crate) struct AcceptedLosses {
    pub(crate) accepted: Vec<AcceptedLoss>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct AcceptedLoss {
    pub(crate) partition: Option<i32>,
    pub(crate) resumes: bool,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Conversion {
    pub(crate) topics: Vec<ConvertedTopic>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ConvertedTopic {
    pub(crate) topic: String,
    pub(crate) action: String,
    pub(crate) earlier_copy: Option<String>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Retirement {
    pub(crate) created: Vec<Change>,
    pub(crate) notes: Vec<String>,
}
