//! What the settings of a topic mean for its batches, its log and its replicas.

use strait_broker_core::produce_validation::TopicSettings;
use strait_broker_core::replica::ThrottledReplicas;
use strait_broker_core::topic_config::{BrokerConfigs, TopicConfigs, definitions};
use strait_broker_log::{CleanupPolicy, LogConfig};

/// A topic's settings.
#[derive(Clone, Debug)]
pub(crate) struct TopicRules {
    pub(crate) produce: TopicSettings,
    pub(crate) log: LogConfig,
    pub(crate) min_isr: usize,
    pub(crate) throttled_leaders: ThrottledReplicas,
    pub(crate) throttled_followers: ThrottledReplicas,
}

/// The settings of a topic on a broker with these values.
pub(crate) fn topic_rules(broker: &BrokerConfigs, configs: &TopicConfigs) -> TopicRules {
    let configs = configs.over(broker);
    let throttled = |setting| ThrottledReplicas::parse(configs.text(setting));
    TopicRules {
        produce: configs.produce_settings(),
        log: log(&configs),
        min_isr: usize::try_from(configs.number(definitions::MIN_INSYNC_REPLICAS)).unwrap_or(1),
        throttled_leaders: throttled(definitions::LEADER_REPLICATION_THROTTLED_REPLICAS),
        throttled_followers: throttled(definitions::FOLLOWER_REPLICATION_THROTTLED_REPLICAS),
    }
}

fn log(configs: &TopicConfigs) -> LogConfig {
    let bytes = |setting| u32::try_from(configs.number(setting)).unwrap_or(u32::MAX);
    LogConfig {
        segment_bytes: bytes(definitions::SEGMENT_BYTES),
        segment_ms: configs.number(definitions::SEGMENT_MS),
        segment_jitter_ms: configs.number(definitions::SEGMENT_JITTER_MS),
        segment_index_bytes: bytes(definitions::SEGMENT_INDEX_BYTES),
        index_interval_bytes: bytes(definitions::INDEX_INTERVAL_BYTES),
        retention_bytes: configs.number(definitions::RETENTION_BYTES),
        retention_ms: configs.number(definitions::RETENTION_MS),
        flush_messages: configs.number(definitions::FLUSH_MESSAGES),
        flush_ms: configs.number(definitions::FLUSH_MS),
        file_delete_delay_ms: configs.number(definitions::FILE_DELETE_DELAY_MS),
        cleanup_policy: CleanupPolicy {
            delete: configs.has_policy("delete"),
            compact: configs.has_policy("compact"),
        },
        delete_retention_ms: configs.number(definitions::DELETE_RETENTION_MS),
        min_cleanable_dirty_ratio: configs.ratio(definitions::MIN_CLEANABLE_DIRTY_RATIO),
        min_compaction_lag_ms: configs.number(definitions::MIN_COMPACTION_LAG_MS),
        max_compaction_lag_ms: configs.number(definitions::MAX_COMPACTION_LAG_MS),
        ..LogConfig::default()
    }
}
