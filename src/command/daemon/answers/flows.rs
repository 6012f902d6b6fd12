//! Answers about flows, their topics and groups, and the daemon that runs them.

use serde::Deserialize;
use serde::de::IgnoredAny;
use strait_failover::absence::shown_state;

#[derive(Debug, Deserialize)]
pub(crate) struct Flows {
    pub(crate) flows: Vec<Flow>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Flow {
    pub(crate) id: String,
    pub(crate) source: String,
    pub(crate) target: String,
    pub(crate) state: String,
    pub(crate) inactive: Option<Inactive>,
    pub(crate) last_error: Option<String>,
    #[serde(default)]
    pub(crate) errors: Vec<FlowError>,
    pub(crate) partition_count: Option<usize>,
    pub(crate) records_total: Option<u64>,
    pub(crate) records_per_second: Option<f64>,
    pub(crate) lag_records: Option<i64>,
    pub(crate) lag_seconds: Option<f64>,
    pub(crate) paused_until_ms: Option<u64>,
}

impl Flow {
    pub(crate) fn shown_state(&self) -> &str {
        shown_state(&self.state, self.inactive.as_ref().map(|inactive| inactive.is_failed_over))
    }
}

#[derive(Debug, Deserialize)]
pub(crate) struct Inactive {
    pub(crate) is_failed_over: bool,
    pub(crate) next_step: String,
}

#[derive(Debug, Deserialize)]
pub(crate) struct FlowError {
    pub(crate) subject: String,
    pub(crate) at_ms: i64,
    pub(crate) error: String,
}

#[derive(Debug, Default, Deserialize)]
pub(crate) struct PartitionList {
    pub(crate) partitions: Vec<Partition>,
    pub(crate) topics_listed_at_ms: Option<i64>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Partition {
    pub(crate) topic: String,
    pub(crate) partition: i32,
    #[serde(default)]
    pub(crate) remote_topic: String,
    pub(crate) state: String,
    pub(crate) detail: String,
    pub(crate) position: Option<i64>,
    pub(crate) source_end: Option<i64>,
    pub(crate) lag_records: Option<i64>,
    pub(crate) lag_measured_at_ms: Option<i64>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct TopicList {
    pub(crate) topics: Vec<Topic>,
    #[serde(default)]
    pub(crate) not_copied: Vec<TopicNotCopied>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Topic {
    pub(crate) topic: String,
    pub(crate) partition_count: usize,
    pub(crate) running: usize,
}

#[derive(Debug, Deserialize)]
pub(crate) struct TopicNotCopied {
    pub(crate) topic: String,
    pub(crate) state: String,
    pub(crate) reason: String,
}

/// What some lists say besides their rows: why they may be incomplete or outdated.
#[derive(Debug, Deserialize)]
pub(crate) struct ListNotes {
    pub(crate) sync: Option<SyncStatus>,
    pub(crate) error: Option<String>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct SyncStatus {
    pub(crate) state: Option<String>,
    pub(crate) reason: Option<String>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Group {
    pub(crate) group: GroupStatus,
    pub(crate) partitions: Vec<GroupPartition>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct GroupStatus {
    pub(crate) state: String,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct GroupPartition {
    pub(crate) topic: String,
    pub(crate) partition: i32,
    pub(crate) source_offset: i64,
    pub(crate) target_offset: Option<i64>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Clusters {
    pub(crate) clusters: Vec<Cluster>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Cluster {
    pub(crate) alias: String,
    pub(crate) reached: Option<bool>,
    pub(crate) addresses: Vec<String>,
    pub(crate) brokers: Vec<IgnoredAny>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Workers {
    pub(crate) workers: Vec<IgnoredAny>,
    #[serde(default)]
    pub(crate) errors: Vec<String>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Version {
    pub(crate) version: String,
    pub(crate) started_at_ms: u64,
}

/// The daemon's clock, as its model of health gives it.
#[derive(Debug, Deserialize)]
pub(crate) struct HealthTime {
    pub(crate) evaluated_at_ms: i64,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Losses {
    pub(crate) ledger: Vec<Loss>,
    pub(crate) differences: Vec<Loss>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Loss {
    pub(crate) topic: String,
    pub(crate) is_open: bool,
}
