//! The typed configuration of the daemon, with the keys of version 0.2.0. The caller reads files and the environment.
//!
//! Programs may name every field of these structs, so they can never gain one. Keys that were added later are only in the
//! types of [`current`](crate::current::configuration), and each type here converts to its counterpart there with `From`.

// Defines a struct and its conversions.
mod released;
// The methods of these structs, which ask their counterparts.
mod methods;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use strait_replicator_flow::configuration::{self as current, Addresses};
pub use strait_replicator_flow::configuration::{
    ClientAuth, Compression, DefaultsOf, Delivery, Detail, Http, HttpTls, Isolation, Key, Kind, Limits,
    Metrics, OffsetSyncs, OnLoss, OnRefused, Problem, RateLimitHours, Rename, Secret, Start, Timestamps,
    TopicPatterns, USABLE,
};

use released::{Released, released};

/// The keys of the tables that version 0.2.0 has.
pub const KEYS: [&[Key]; 9] = [
    Configuration::KEYS,
    Http::KEYS,
    HttpTls::KEYS,
    Metrics::KEYS,
    Cluster::KEYS,
    Tls::KEYS,
    Sasl::KEYS,
    Flow::KEYS,
    Limits::KEYS,
];

released! {
    /// Everything `strait replicate` runs on.
    Configuration {
        data_dir: PathBuf, instance: String, worker_group: String, http: Http, metrics: Metrics,
        limits: Limits,
    } nested {
        clusters: BTreeMap<String, Cluster>, flows: Vec<Flow>,
    }
}

released! {
    /// How to reach one Kafka cluster.
    Cluster {
        bootstrap: Addresses, client_id: String, request_timeout_ms: u64, connect_timeout_ms: u64,
    } nested {
        tls: Option<Tls>, sasl: Option<Sasl>,
    }
}

released! {
    /// TLS. The table alone enables it, even if it is empty.
    Tls {
        ca_file: Option<PathBuf>, ca_files: Vec<PathBuf>, truststore_file: Option<PathBuf>,
        truststore_password: Option<Secret>, truststore_password_file: Option<PathBuf>,
        certificate_file: Option<PathBuf>, key_file: Option<PathBuf>, key_password: Option<Secret>,
        key_password_file: Option<PathBuf>, keystore_file: Option<PathBuf>,
        keystore_password: Option<Secret>, keystore_password_file: Option<PathBuf>, verify_hostname: bool,
    }
}

released! {
    /// A mechanism and what it needs.
    Sasl {
        username: Option<String>, password: Option<Secret>, password_file: Option<PathBuf>,
        token_file: Option<PathBuf>, extensions: BTreeMap<String, String>,
    } nested {
        mechanism: Mechanism,
    }
}

released! {
    /// One direction of replication between two clusters.
    Flow {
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
    } nested {
        topic_settings: Vec<TopicSettings>,
    }
}

released! {
    /// One table of `topic_settings`.
    TopicSettings {
        topics: TopicPatterns, initial_offset: Option<Start>, timestamps: Option<Timestamps>,
        on_retention_gap: Option<OnLoss>, on_recreated: Option<OnLoss>, on_truncated: Option<OnLoss>,
        on_diverged: Option<OnLoss>, on_refused: Option<OnRefused>, rate_limit_bytes: Option<u64>,
    }
}

/// How Strait authenticates.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, PartialEq, Eq)]
pub enum Mechanism {
    #[serde(rename = "PLAIN")]
    Plain,
    #[serde(rename = "SCRAM-SHA-256")]
    ScramSha256,
    #[serde(rename = "SCRAM-SHA-512")]
    ScramSha512,
    #[serde(rename = "OAUTHBEARER")]
    OauthBearer,
}

impl Released for Mechanism {
    type Current = current::Mechanism;

    fn to_current(&self) -> current::Mechanism {
        match self {
            Self::Plain => current::Mechanism::Plain,
            Self::ScramSha256 => current::Mechanism::ScramSha256,
            Self::ScramSha512 => current::Mechanism::ScramSha512,
            Self::OauthBearer => current::Mechanism::OauthBearer,
        }
    }

    fn without_later_keys(mechanism: current::Mechanism) -> Self {
        let mut others = [Self::ScramSha256, Self::ScramSha512, Self::OauthBearer].into_iter();
        others.find(|released| released.to_current() == mechanism).unwrap_or(Self::Plain)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn released_keys_reach_the_daemon() {
        let text = json!({
            "instance_id": "a",
            "clusters": { "east": { "bootstrap": "e:1", "tls": {}, "sasl": { "mechanism": "SCRAM-SHA-512" } } },
            "flows": [{ "source": "east", "target": "west", "topic_settings": [{ "topics": ["a"], "on_refused": "skip" }] }],
        });
        let released = Configuration::deserialize(&text).expect("released keys");
        assert_eq!(
            released.clusters["east"].sasl.as_ref().map(|sasl| sasl.mechanism),
            Some(Mechanism::ScramSha512)
        );
        assert_eq!(
            current::Configuration::from(released),
            current::Configuration::deserialize(&text).expect("the same")
        );
    }

    #[test]
    fn a_later_key_is_refused_and_not_dropped() {
        let text = json!({ "source": "east", "target": "west", "offsets": "same" });
        let error = Flow::deserialize(&text).expect_err("a later key").to_string();
        assert!(error.contains("current::configuration::Flow"), "{error}");
        let settings = json!({ "offsets": "same" }).as_object().cloned().expect("a table");
        assert!(Flow::new("east", "west").with_settings(settings).is_err());
    }
}
