//! The configuration types of version 0.2.0 that gained fields or variants in version 0.3.0.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use strait_replicator_flow::configuration::{
    self as internal, Addresses, Key, RateLimitHours, Secret, Start, TopicPatterns,
};

use super::released::{Internal, Released, released_enum, released_struct};
use super::v0_3::{
    self, Compression, DefaultsOf, Delivery, Http, Isolation, Limits, Metrics, OffsetSyncs, OnLoss,
    OnRefused, Rename, Timestamps,
};

pub(super) const VERSION: &str = "0.2.0";

/// The keys of the tables that version 0.2.0 has.
pub const KEYS: [&[Key]; 9] = [
    internal::Configuration::KEYS,
    internal::Http::KEYS,
    internal::HttpTls::KEYS,
    internal::Metrics::KEYS,
    internal::Cluster::KEYS,
    internal::Tls::KEYS,
    internal::Sasl::KEYS,
    internal::Flow::KEYS,
    internal::Limits::KEYS,
];

released_struct! {
    /// Everything `strait replicate` runs on.
    pub struct Configuration {
        data_dir: PathBuf, instance: String, worker_group: String, http: Http, metrics: Metrics,
        limits: Limits, clusters: BTreeMap<String, Cluster>, flows: Vec<Flow>,
    }
}

released_struct! {
    /// How to reach one Kafka cluster.
    pub struct Cluster {
        bootstrap: Addresses, client_id: String, request_timeout_ms: u64, connect_timeout_ms: u64,
        tls: Option<Tls>, sasl: Option<Sasl>,
    }
}

released_struct! {
    /// TLS. The table alone enables it, even if it is empty.
    pub struct Tls {
        ca_file: Option<PathBuf>, ca_files: Vec<PathBuf>, truststore_file: Option<PathBuf>,
        truststore_password: Option<Secret>, truststore_password_file: Option<PathBuf>,
        certificate_file: Option<PathBuf>, key_file: Option<PathBuf>, key_password: Option<Secret>,
        key_password_file: Option<PathBuf>, keystore_file: Option<PathBuf>, keystore_password: Option<Secret>,
        keystore_password_file: Option<PathBuf>, verify_hostname: bool,
    }
}

released_struct! {
    /// A mechanism and what it needs.
    pub struct Sasl {
        username: Option<String>, password: Option<Secret>, password_file: Option<PathBuf>,
        token_file: Option<PathBuf>, extensions: BTreeMap<String, String>, mechanism: Mechanism,
    }
}

released_struct! {
    /// One direction of replication between two clusters.
    pub struct Flow {
        source: String, target: String, source_alias: Option<String>, target_alias: Option<String>,
        paused: bool, topics: Vec<String>, topics_exclude: Vec<String>, paused_topics: Vec<String>,
        rename: Rename, separator: String, internal_topic_separator_enabled: bool, rename_template: String,
        rename_pattern: String, rename_replacement: String, remote_topic_names: BTreeMap<String, String>,
        replication_factor: i16, sync_topic_configs: bool, topic_configs_exclude: Vec<String>,
        topic_defaults_from: DefaultsOf, sync_topic_acls: bool, acl_interval_ms: u64,
        sync_client_quotas: bool, sync_scram_users: bool, scram_passwords: BTreeMap<String, Secret>,
        principal_interval_ms: u64, groups: Vec<String>, groups_exclude: Vec<String>, sync_groups: bool,
        group_interval_ms: u64, checkpoints: bool, offset_syncs: OffsetSyncs, heartbeat_interval_ms: u64,
        source_heartbeat_interval_ms: u64, copy_heartbeats: bool, start: Start,
        topic_starts: BTreeMap<String, Start>, take_over: String, hand_over: String,
        mirror_maker_connector: String, delivery: Delivery, isolation: Isolation, timestamps: Timestamps,
        on_retention_gap: OnLoss, on_recreated: OnLoss, on_truncated: OnLoss, on_diverged: OnLoss,
        on_refused: OnRefused, dead_letter_topic: String, shares: u16, rate_limit_bytes: u64,
        rate_limit_hours: RateLimitHours, compression: Compression, compression_level: Option<u16>,
        refresh_interval_ms: u64, position_interval_ms: u64, rpo_target_ms: u64,
        operations_need_approval: bool, rehearse_interval_ms: u64, renamed_before: BTreeSet<String>,
        topic_settings: Vec<TopicSettings>,
    }
}

released_struct! {
    /// One table of `topic_settings`.
    pub struct TopicSettings {
        topics: TopicPatterns, initial_offset: Option<Start>, timestamps: Option<Timestamps>,
        on_retention_gap: Option<OnLoss>, on_recreated: Option<OnLoss>, on_truncated: Option<OnLoss>,
        on_diverged: Option<OnLoss>, on_refused: Option<OnRefused>, rate_limit_bytes: Option<u64>,
    }
}

released_enum! {
    /// How Strait authenticates.
    pub enum Mechanism {
        Plain = "PLAIN", ScramSha256 = "SCRAM-SHA-256", ScramSha512 = "SCRAM-SHA-512",
        OauthBearer = "OAUTHBEARER",
    }
}

macro_rules! into_next_version {
    ($($name:ident),+) => { $(
        impl From<$name> for v0_3::$name {
            fn from(released: $name) -> Self {
                Self::without_later_keys(released.to_internal())
            }
        }
    )+ };
}

into_next_version!(Configuration, Cluster, Tls, Sasl, Flow, TopicSettings);
