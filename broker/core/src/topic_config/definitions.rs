//! Every setting of a topic: those of Kafka 4.4, with its defaults, and our own.

use std::marker::PhantomData;

use super::broker::BrokerNames::{self, Named, Nothing, Timed};
use super::broker::{BrokerSetting, HOUR_MS, MINUTE_MS, timed};
use super::rule::{ConfigType, Rule};

/// A setting of topics.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ConfigDefinition {
    pub name: &'static str,
    pub kind: ConfigType,
    pub default: &'static str,
    pub rule: Rule,
    /// The broker's settings that give the default.
    pub(super) broker: BrokerNames,
    pub documentation: &'static str,
}

/// All settings of topics, by name.
pub fn definitions() -> &'static [ConfigDefinition] {
    DEFINITIONS
}

/// The setting of that name.
pub fn definition(name: &str) -> Option<&'static ConfigDefinition> {
    let at = DEFINITIONS.binary_search_by(|definition| definition.name.cmp(name)).ok()?;
    DEFINITIONS.get(at)
}

/// A setting with the type that its values have in the program. Lookups take only such a setting, so a name that is not
/// defined does not compile.
#[derive(Clone, Copy, Debug)]
pub struct TypedSetting<T> {
    pub definition: ConfigDefinition,
    value: PhantomData<T>,
}

pub type NumberSetting = TypedSetting<i64>;
pub type FlagSetting = TypedSetting<bool>;
pub type RatioSetting = TypedSetting<f64>;
pub type TextSetting = TypedSetting<&'static str>;

impl ConfigDefinition {
    /// Whether Kafka has no such setting: other clusters would refuse it, so it is shown only where it is set or asked for.
    pub(super) fn is_our_own(&self) -> bool {
        self.name.starts_with(OUR_OWN)
    }
}

impl<T> TypedSetting<T> {
    pub const fn name(&self) -> &'static str {
        self.definition.name
    }
}

/// Defines settings, each once: constant, type, name, type in Kafka, default, limits, the broker's setting, documentation.
macro_rules! settings {
    ($($constant:ident: $type:ident = $name:literal, $kind:ident, $default:expr, $rule:expr, $broker:expr,
        $documentation:literal;)*) => {
        $(
            #[doc = $documentation]
            pub const $constant: $type = TypedSetting {
                definition: ConfigDefinition {
                    name: $name,
                    kind: $kind,
                    default: $default,
                    rule: $rule,
                    broker: $broker,
                    documentation: $documentation,
                },
                value: PhantomData,
            };
        )*

        const DEFINITIONS: &[ConfigDefinition] = &[$($constant.definition),*];
    };
}

use ConfigType::{Boolean, Double, Int, List, Long, String};
use Rule::{Any, AtLeast, Between, BetweenOr, EachOf, OneOf, Ratio, ThrottledReplicas};

/// What the names of settings begin with that Kafka does not have.
const OUR_OWN: &str = "strait.";
const NEVER: &str = "9223372036854775807";

/// Broker settings of one meaning, the one that counts first.
const FLUSH: &[BrokerSetting] = &[
    timed("log.flush.interval.ms", Long, Any, 1, None),
    timed("log.flush.scheduler.interval.ms", Long, Any, 1, Some(NEVER)),
];
const RETENTION: &[BrokerSetting] = &[
    timed("log.retention.ms", Long, Any, 1, None),
    timed("log.retention.minutes", Int, Any, MINUTE_MS, None),
    timed("log.retention.hours", Int, Any, HOUR_MS, Some("168")),
];
const JITTER: &[BrokerSetting] = &[
    timed("log.roll.jitter.ms", Long, Any, 1, None),
    timed("log.roll.jitter.hours", Int, AtLeast(0), HOUR_MS, Some("0")),
];
const ROLL: &[BrokerSetting] = &[
    timed("log.roll.ms", Long, Any, 1, None),
    timed("log.roll.hours", Int, AtLeast(1), HOUR_MS, Some("168")),
];

settings! {
    CLEANUP_POLICY: TextSetting = "cleanup.policy", List, "delete",
        EachOf(&["compact", "delete"]), Named("log.cleanup.policy"),
        "How old segments are cleaned up: delete removes them by age or size, and compact keeps the last record of each key.";
    COMPRESSION_GZIP_LEVEL: NumberSetting = "compression.gzip.level", Int, "-1",
        BetweenOr(1, 9, -1), Named("compression.gzip.level"),
        "The compression level for gzip; -1 selects the codec's default.";
    COMPRESSION_LZ4_LEVEL: NumberSetting = "compression.lz4.level", Int, "9",
        Between(1, 17), Named("compression.lz4.level"),
        "The compression level for lz4.";
    COMPRESSION_TYPE: TextSetting = "compression.type", String, "producer",
        OneOf(&["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"]), Named("compression.type"),
        "The compression codec of stored batches; producer keeps the codec that the producer used.";
    COMPRESSION_ZSTD_LEVEL: NumberSetting = "compression.zstd.level", Int, "3",
        Between(-131_072, 22), Named("compression.zstd.level"),
        "The compression level for zstd.";
    DELETE_RETENTION_MS: NumberSetting = "delete.retention.ms", Long, "86400000",
        AtLeast(0), Named("log.cleaner.delete.retention.ms"),
        "How long a tombstone is retained after compaction first processes it.";
    ERRORS_DEADLETTERQUEUE_GROUP_ENABLE: FlagSetting = "errors.deadletterqueue.group.enable", Boolean, "false",
        Any, Nothing,
        "Whether share groups may use the topic as a dead-letter queue. This broker has no share groups.";
    FILE_DELETE_DELAY_MS: NumberSetting = "file.delete.delay.ms", Long, "60000",
        AtLeast(0), Named("log.segment.delete.delay.ms"),
        "How long a segment file stays on disk after it is removed from the log.";
    FLUSH_MESSAGES: NumberSetting = "flush.messages", Long, NEVER, AtLeast(1), Named("log.flush.interval.messages"),
        "The number of records after which the log is flushed to disk.";
    FLUSH_MS: NumberSetting = "flush.ms", Long, NEVER, AtLeast(0), Timed(FLUSH),
        "The time after which the log is flushed to disk.";
    FOLLOWER_REPLICATION_THROTTLED_REPLICAS: TextSetting = "follower.replication.throttled.replicas", List, "",
        ThrottledReplicas, Nothing,
        "The replicas whose replication is throttled on the follower side: partition:broker pairs, or * for all.";
    INDEX_INTERVAL_BYTES: NumberSetting = "index.interval.bytes", Int, "4096",
        AtLeast(0), Named("log.index.interval.bytes"),
        "The number of log bytes between two entries of the offset index.";
    LEADER_REPLICATION_THROTTLED_REPLICAS: TextSetting = "leader.replication.throttled.replicas", List, "",
        ThrottledReplicas, Nothing,
        "The replicas whose replication is throttled on the leader side: partition:broker pairs, or * for all.";
    LOCAL_RETENTION_BYTES: NumberSetting = "local.retention.bytes", Long, "-2",
        AtLeast(-2), Named("log.local.retention.bytes"),
        "How many bytes of a tiered log stay on local disk; -2 uses retention.bytes.";
    LOCAL_RETENTION_MS: NumberSetting = "local.retention.ms", Long, "-2",
        AtLeast(-2), Named("log.local.retention.ms"),
        "How long a tiered log stays on local disk; -2 uses retention.ms.";
    MAX_COMPACTION_LAG_MS: NumberSetting = "max.compaction.lag.ms", Long, NEVER,
        AtLeast(1), Named("log.cleaner.max.compaction.lag.ms"),
        "The maximum time before a record becomes eligible for compaction, regardless of the dirty ratio.";
    MAX_DECOMPRESSED_MESSAGE_BYTES: NumberSetting = "max.decompressed.message.bytes", Int, "2147483639",
        Between(1, 2_147_483_639), Named("max.decompressed.message.bytes"),
        "The largest size that a single record of a compressed batch may have after decompression.";
    MAX_MESSAGE_BYTES: NumberSetting = "max.message.bytes", Int, "1048588", AtLeast(0), Named("message.max.bytes"),
        "The largest record batch that the broker accepts, after compression and including its header.";
    MESSAGE_TIMESTAMP_AFTER_MAX_MS: NumberSetting = "message.timestamp.after.max.ms", Long, "3600000",
        AtLeast(0), Named("log.message.timestamp.after.max.ms"),
        "How far a record's timestamp may be ahead of the broker's clock. Ignored with LogAppendTime.";
    MESSAGE_TIMESTAMP_BEFORE_MAX_MS: NumberSetting = "message.timestamp.before.max.ms", Long, NEVER,
        AtLeast(0), Named("log.message.timestamp.before.max.ms"),
        "How far a record's timestamp may be behind the broker's clock. Ignored with LogAppendTime.";
    MESSAGE_TIMESTAMP_TYPE: TextSetting = "message.timestamp.type", String, "CreateTime",
        OneOf(&["CreateTime", "LogAppendTime"]), Named("log.message.timestamp.type"),
        "Whether records keep the producer's timestamp (CreateTime) or get the broker's (LogAppendTime).";
    MIN_CLEANABLE_DIRTY_RATIO: RatioSetting = "min.cleanable.dirty.ratio", Double, "0.5",
        Ratio, Named("log.cleaner.min.cleanable.ratio"),
        "The minimum ratio of uncompacted data at which a log is compacted.";
    MIN_COMPACTION_LAG_MS: NumberSetting = "min.compaction.lag.ms", Long, "0",
        AtLeast(0), Named("log.cleaner.min.compaction.lag.ms"),
        "The minimum time before a record becomes eligible for compaction.";
    MIN_INSYNC_REPLICAS: NumberSetting = "min.insync.replicas", Int, "1", AtLeast(1), Named("min.insync.replicas"),
        "How many replicas must be in sync for a write with acks=all.";
    PREALLOCATE: FlagSetting = "preallocate", Boolean, "false", Any, Named("log.preallocate"),
        "Whether the file of a new segment is preallocated at its full size.";
    REMOTE_COPY_LAG_BYTES: NumberSetting = "remote.copy.lag.bytes", Long, "-1",
        AtLeast(-1), Named("log.remote.copy.lag.bytes"),
        "How many newer bytes a tiered log needs before a segment is uploaded. This broker has no tiered storage.";
    REMOTE_COPY_LAG_MS: NumberSetting = "remote.copy.lag.ms", Long, "0",
        AtLeast(-1), Named("log.remote.copy.lag.ms"),
        "How old a segment of a tiered log must be before it is uploaded. This broker has no tiered storage.";
    REMOTE_LOG_COPY_DISABLE: FlagSetting = "remote.log.copy.disable", Boolean, "false", Any, Nothing,
        "Whether a tiered topic no longer copies to remote storage.";
    REMOTE_LOG_DELETE_ON_DISABLE: FlagSetting = "remote.log.delete.on.disable", Boolean, "false", Any, Nothing,
        "Whether remote data is deleted when tiering is switched off.";
    REMOTE_STORAGE_ENABLE: FlagSetting = "remote.storage.enable", Boolean, "false", Any, Nothing,
        "Whether the topic uses tiered storage. This broker has no tiered storage.";
    RETENTION_BYTES: NumberSetting = "retention.bytes", Long, "-1", Any, Named("log.retention.bytes"),
        "How large a partition may grow before its oldest segments are deleted; -1 is no limit.";
    RETENTION_MS: NumberSetting = "retention.ms", Long, "604800000", AtLeast(-1), Timed(RETENTION),
        "How long records are kept before their segment is deleted; -1 is no limit.";
    SEGMENT_BYTES: NumberSetting = "segment.bytes", Int, "1073741824", AtLeast(1_048_576), Named("log.segment.bytes"),
        "The maximum size of a segment file.";
    SEGMENT_INDEX_BYTES: NumberSetting = "segment.index.bytes", Int, "10485760",
        AtLeast(4), Named("log.index.size.max.bytes"),
        "The size of a segment's offset index.";
    SEGMENT_JITTER_MS: NumberSetting = "segment.jitter.ms", Long, "0", AtLeast(0), Timed(JITTER),
        "The maximum random time that is subtracted from segment.ms, so that segments do not all roll at once.";
    SEGMENT_MS: NumberSetting = "segment.ms", Long, "604800000", AtLeast(1), Timed(ROLL),
        "The time after which a segment is rolled even if it is not full.";
    CLIENTS_MOVED: FlagSetting = "strait.clients.moved", Boolean, "false", Any, Nothing,
        "Whether the topic's clients have moved to another cluster. If so, this broker tells them to \
         bootstrap again instead of serving them.";
    UNCLEAN_LEADER_ELECTION_ENABLE: FlagSetting = "unclean.leader.election.enable", Boolean, "false",
        Any, Named("unclean.leader.election.enable"),
        "Whether an out-of-sync replica may be elected leader as a last resort, which can lose records.";
}
