//! The configuration types of version 0.3.0. Version 0.2.0 shares those that did not change in between.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use strait_replicator_flow::configuration::{
    self as internal, Addresses, Key, RateLimitHours, Secret, Start, TopicPatterns,
};

use super::released::{Internal, Released, released_enum, released_struct};

pub(super) const VERSION: &str = "0.3.0";

/// The keys of the tables that version 0.3.0 has.
pub const KEYS: [&[Key]; 10] = [
    internal::Configuration::KEYS,
    internal::Http::KEYS,
    internal::HttpTls::KEYS,
    internal::Metrics::KEYS,
    internal::Cluster::KEYS,
    internal::Tls::KEYS,
    internal::Sasl::KEYS,
    internal::SchemaRegistry::KEYS,
    internal::Flow::KEYS,
    internal::Limits::KEYS,
];

released_struct! {
    /// Everything `strait replicate` runs on.
    pub struct Configuration {
        data_dir: PathBuf, instance: String, worker_group: String, http: Http, metrics: Metrics,
        clusters: BTreeMap<String, Cluster>, flows: Vec<Flow>, limits: Limits,
    }
}

released_struct! {
    /// The daemon's HTTP server.
    pub struct Http {
        listen: String, tokens_file: Option<PathBuf>, open_metrics: bool, allowed_hosts: Vec<String>,
        connect_rest: bool, tls: Option<HttpTls>,
    }
}

released_struct! {
    /// HTTPS. The table enables it.
    pub struct HttpTls {
        certificate_file: PathBuf, key_file: PathBuf, key_password: Option<Secret>,
        key_password_file: Option<PathBuf>, client_ca_file: Option<PathBuf>, client_auth: ClientAuth,
    }
}

released_struct! {
    /// What the daemon shows at `/metrics`.
    pub struct Metrics {
        detail: Detail, mirror_maker_names: bool, otlp_endpoint: String, otlp_interval_ms: u64,
        otlp_headers_file: Option<PathBuf>, otlp_ca_file: Option<PathBuf>,
        otlp_resource_attributes: Vec<String>,
    }
}

released_struct! {
    /// Bounds of memory and requests, for each flow.
    pub struct Limits {
        memory_bytes: usize, fetch_bytes: usize, partition_fetch_bytes: usize, requests_in_flight: usize,
        extra_connections: usize, set_keys: Vec<&'static str>,
    }
}

released_struct! {
    /// How to reach one Kafka cluster.
    pub struct Cluster {
        bootstrap: Addresses, client_id: String, request_timeout_ms: u64, connect_timeout_ms: u64,
        proxy: Option<String>, proxy_username: Option<String>, proxy_password: Option<Secret>,
        proxy_password_file: Option<PathBuf>, address_map: BTreeMap<String, String>, tls: Option<Tls>,
        sasl: Option<Sasl>, schema_registry: Option<SchemaRegistry>,
    }
}

released_struct! {
    /// TLS. The table alone enables it, even if it is empty.
    pub struct Tls {
        ca_file: Option<PathBuf>, ca_files: Vec<PathBuf>, ca_pem: Option<String>,
        truststore_file: Option<PathBuf>, truststore_password: Option<Secret>,
        truststore_password_file: Option<PathBuf>, certificate_file: Option<PathBuf>,
        key_file: Option<PathBuf>, certificate_pem: Option<String>, key_pem: Option<Secret>,
        key_password: Option<Secret>, key_password_file: Option<PathBuf>, keystore_file: Option<PathBuf>,
        keystore_password: Option<Secret>, keystore_password_file: Option<PathBuf>, verify_hostname: bool,
    }
}

released_struct! {
    /// A mechanism and what it needs.
    pub struct Sasl {
        mechanism: Mechanism, username: Option<String>, password: Option<Secret>,
        password_file: Option<PathBuf>, delegation_token: bool, token_file: Option<PathBuf>,
        token_endpoint: Option<String>, token_command: Vec<String>, token_provider: Option<TokenProvider>,
        extensions: BTreeMap<String, String>, client_id: Option<String>, client_secret: Option<Secret>,
        client_secret_file: Option<PathBuf>, url_encode_credentials: bool, scope: Option<String>,
        audience: Option<String>, grant_type: GrantType, assertion_file: Option<PathBuf>,
        assertion_key_file: Option<PathBuf>, assertion_key_password: Option<Secret>,
        assertion_key_password_file: Option<PathBuf>, assertion_claims: BTreeMap<String, String>,
        assertion_template_file: Option<PathBuf>, assertion_lifetime_ms: u64,
        endpoint_truststore_file: Option<PathBuf>, endpoint_truststore_password: Option<Secret>,
        endpoint_truststore_password_file: Option<PathBuf>, aws_region: Option<String>,
        aws_profile: Option<String>, aws_access_key_id: Option<Secret>, aws_secret_access_key: Option<Secret>,
        aws_session_token: Option<Secret>, aws_role_arn: Option<String>, aws_role_session_name: String,
        aws_role_external_id: Option<Secret>, aws_sts_region: Option<String>,
        aws_sts_endpoint: Option<String>, kerberos_service_name: String, kerberos_principal: Option<String>,
        kerberos_keytab_file: Option<PathBuf>, kerberos_ticket_cache: Option<String>,
    }
}

released_struct! {
    /// The address of a Schema Registry, and how Strait logs in there.
    pub struct SchemaRegistry {
        url: String, username: Option<String>, password: Option<Secret>, password_file: Option<PathBuf>,
        token_file: Option<PathBuf>, headers: BTreeMap<String, String>, ca_file: Option<PathBuf>,
        certificate_file: Option<PathBuf>, key_file: Option<PathBuf>,
    }
}

released_struct! {
    /// One direction of replication between two clusters.
    pub struct Flow {
        source: String, target: String, source_alias: Option<String>, target_alias: Option<String>,
        paused: bool, topics: Vec<String>, topics_exclude: Vec<String>, paused_topics: Vec<String>,
        rename: Rename, separator: String, internal_topic_separator_enabled: bool, rename_template: String,
        rename_pattern: String, rename_replacement: String, remote_topic_names: BTreeMap<String, String>,
        topic_settings: Vec<TopicSettings>, replication_factor: i16, sync_topic_configs: bool,
        topic_configs_exclude: Vec<String>, topic_defaults_from: DefaultsOf, sync_topic_acls: bool,
        acl_interval_ms: u64, sync_client_quotas: bool, sync_scram_users: bool,
        scram_passwords: BTreeMap<String, Secret>, principal_interval_ms: u64, sync_schemas: bool,
        sync_schemas_interval_ms: u64, schema_ids: SchemaIdMode, subjects: Vec<String>,
        source_schema_context: String, target_schema_context: String, groups: Vec<String>,
        groups_exclude: Vec<String>, sync_groups: bool, group_interval_ms: u64, checkpoints: bool,
        offset_syncs: OffsetSyncs, heartbeat_interval_ms: u64, source_heartbeat_interval_ms: u64,
        copy_heartbeats: bool, start: Start, topic_starts: BTreeMap<String, Start>, take_over: String,
        hand_over: String, mirror_maker_connector: String, delivery: Delivery, isolation: Isolation,
        timestamps: Timestamps, offsets: Offsets, retention_gap_padding: GapPadding, padding_rate_limit: u64,
        failover_jump_ms: u64, on_retention_gap: OnLoss, on_recreated: OnLoss, on_truncated: OnLoss,
        on_diverged: OnLoss, on_refused: OnRefused, dead_letter_topic: String, shares: u16,
        rate_limit_bytes: u64, rate_limit_hours: RateLimitHours, compression: Compression,
        compression_level: Option<u16>, refresh_interval_ms: u64, position_interval_ms: u64,
        rpo_target_ms: u64, operations_need_approval: bool, rehearse_interval_ms: u64,
        renamed_before: BTreeSet<String>,
    }
}

released_struct! {
    /// One table of `topic_settings`.
    pub struct TopicSettings {
        topics: TopicPatterns, initial_offset: Option<Start>, offsets: Option<Offsets>,
        timestamps: Option<Timestamps>, on_retention_gap: Option<OnLoss>, on_recreated: Option<OnLoss>,
        on_truncated: Option<OnLoss>, on_diverged: Option<OnLoss>, on_refused: Option<OnRefused>,
        keep_if: Option<Vec<RecordCondition>>, drop_if: Option<Vec<RecordCondition>>,
        add_headers: Option<Vec<AddedHeader>>, drop_headers: Option<Vec<String>>,
        translate_schema_ids: Option<TranslatedParts>, rate_limit_bytes: Option<u64>,
    }
}

released_struct! {
    /// One condition of `keep_if` or `drop_if`. A record meets it if everything that is set holds.
    pub struct RecordCondition {
        header: Option<String>, equals: Option<String>, key_prefix: Option<String>, tombstone: Option<bool>,
    }
}

released_struct! {
    /// One header of `add_headers`.
    pub struct AddedHeader {
        name: String, value: String,
    }
}

released_enum! {
    /// What a client without a certificate gets.
    pub enum ClientAuth { Requested = "requested", Required = "required" }
}

released_enum! {
    /// The codec of batches that are written to the target. A flow holds `none` as `Source` with `compression_level` 0.
    pub enum Compression { Source = "source", Gzip = "gzip", Snappy = "snappy", Lz4 = "lz4", Zstd = "zstd" }
}

released_enum! {
    /// Whose defaults of topic configs apply.
    pub enum DefaultsOf { Target = "target", Source = "source" }
}

released_enum! {
    /// How duplicates are prevented.
    pub enum Delivery {
        ExactlyOnce = "exactly_once", Transactions = "transactions", AtLeastOnce = "at_least_once",
    }
}

released_enum! {
    /// Level of detail of the series.
    pub enum Detail { Flow = "flow", Topic = "topic", Partition = "partition" }
}

released_enum! {
    /// What takes the offsets of a retention gap with `offsets = "same"`.
    pub enum GapPadding { Markers = "markers", Fillers = "fillers" }
}

released_enum! {
    /// The grant of a token request.
    pub enum GrantType { ClientCredentials = "client_credentials", JwtBearer = "jwt-bearer" }
}

released_enum! {
    /// Which records are copied.
    pub enum Isolation { ReadCommitted = "read_committed", ReadUncommitted = "read_uncommitted" }
}

released_enum! {
    /// How Strait authenticates.
    pub enum Mechanism {
        Plain = "PLAIN", ScramSha256 = "SCRAM-SHA-256", ScramSha512 = "SCRAM-SHA-512",
        OauthBearer = "OAUTHBEARER", AwsMskIam = "AWS_MSK_IAM", Gssapi = "GSSAPI",
    }
}

released_enum! {
    /// Where MirrorMaker 2's offset syncs are published.
    pub enum OffsetSyncs { Off = "off", Target = "target", Source = "source" }
}

released_enum! {
    /// Which offsets records get at the target.
    pub enum Offsets { Translated = "translated", Same = "same" }
}

released_enum! {
    /// What follows when records can't be copied because they are lost.
    pub enum OnLoss { Stop = "stop", Continue = "continue" }
}

released_enum! {
    /// What follows when the target refuses a record.
    pub enum OnRefused { Stop = "stop", Skip = "skip", DeadLetter = "dead_letter" }
}

released_enum! {
    /// The remote topic's name.
    pub enum Rename { Default = "default", Identity = "identity", Template = "template", Regex = "regex" }
}

released_enum! {
    /// Which ids schemas have at the target.
    pub enum SchemaIdMode { Same = "same", Translated = "translated" }
}

released_enum! {
    /// Timestamps of records from a topic with LogAppendTime.
    pub enum Timestamps { Source = "source", Producer = "producer" }
}

released_enum! {
    /// A cloud that issues tokens for OAUTHBEARER.
    pub enum TokenProvider { Aws = "aws", Azure = "azure", Google = "google" }
}

released_enum! {
    /// The parts of a record whose schema ids are translated.
    pub enum TranslatedParts { Key = "key", Value = "value", KeyAndValue = "key_and_value" }
}
