//! The methods of the released configuration types. Each asks the type that the daemon uses, unless it returns a reference.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::{Serialize, Serializer};
use serde_json::{Map, Value};
use strait_client::{ClientConfig, IsolationLevel};
use strait_http::{AccessSettings, OtlpExporter};
use strait_replicator_core::copy;
use strait_replicator_core::distance::Bounds;
use strait_replicator_core::rename::ReplicationPolicy;
use strait_replicator_core::rewrite::RecordRules;
use strait_replicator_core::selection::{FlowSelection, PatternError};
use strait_replicator_core::shares::Part;
use strait_replicator_core::topic_plan::ConfigRules;
use strait_replicator_flow::configuration::{
    self as internal, Addresses, Key, Problem, Start, TokenSource, TopicPatterns, problem,
};

use super::released::{Internal, Released};
use super::{v0_2, v0_3};

macro_rules! with_keys {
    ($version:ident: $($name:ident),+) => { $(
        impl $version::$name {
            /// The keys of the table, including those of later versions.
            pub const KEYS: &[Key] = internal::$name::KEYS;

            /// The values of all keys, secrets as stars.
            pub fn values(&self) -> Vec<(&'static Key, Value)> {
                self.to_internal().values()
            }

            /// Keys that have another value in `other`.
            pub fn changed_keys(&self, other: &Self) -> Vec<&'static Key> {
                self.to_internal().changed_keys(&other.to_internal())
            }
        }
    )+ };
}

with_keys!(v0_2: Configuration, Cluster, Tls, Sasl, Flow);
with_keys!(v0_3: Configuration, Http, HttpTls, Metrics, Cluster, Tls, Sasl, SchemaRegistry, Flow, Limits);

macro_rules! with_default {
    ($version:ident: $($name:ident),+) => { $(
        impl Default for $version::$name {
            fn default() -> Self {
                Self::without_later_keys(Internal::blank())
            }
        }
    )+ };
}

with_default!(v0_2: Configuration, Tls, TopicSettings);
with_default!(v0_3: Configuration, Http, Metrics, Tls, Limits, TopicSettings, RecordCondition);

macro_rules! without_required_keys {
    ($version:ident: $($name:ident),+) => { $(
        impl $version::$name {
            /// All keys have their defaults.
            pub fn new() -> Self {
                Self::default()
            }
        }
    )+ };
}

without_required_keys!(v0_2: Configuration, Tls);
without_required_keys!(v0_3: Configuration, Http, Metrics, Tls, Limits);

macro_rules! serialized {
    ($version:ident: $($name:ident),+) => { $(
        impl Serialize for $version::$name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                self.to_internal().serialize(serializer)
            }
        }
    )+ };
}

serialized!(v0_2: TopicSettings);
serialized!(v0_3: TopicSettings, RecordCondition, AddedHeader);

/// The methods that both versions have.
macro_rules! since_0_2 {
    ($version:ident) => {
        impl $version::Configuration {
            /// What of a flow is run on its own: all of it, or its shards.
            pub fn parts(&self, flow: &$version::Flow) -> Vec<Part> {
                self.to_internal().parts(&flow.to_internal())
            }

            /// What is wrong with values of the right type, where more than one key or more than a range decides.
            pub fn validate(&self) -> Vec<Problem> {
                self.to_internal().validate()
            }

            /// What is allowed, but may not be meant.
            pub fn warnings(&self) -> Vec<String> {
                self.to_internal().warnings()
            }
        }

        impl $version::Cluster {
            /// All other keys have their defaults.
            pub fn new(bootstrap: impl Into<Addresses>) -> Self {
                Self::without_later_keys(internal::Cluster::new(bootstrap))
            }

            /// What the client is made with.
            pub fn client_config(&self) -> ClientConfig {
                self.to_internal().client_config()
            }
        }

        impl $version::Sasl {
            /// All other keys have their defaults.
            pub fn new(mechanism: impl Into<$version::Mechanism>) -> Self {
                Self::without_later_keys(internal::Sasl::new(mechanism.into().to_internal()))
            }
        }

        impl $version::Flow {
            /// All other keys have their defaults.
            pub fn new(source: impl Into<String>, target: impl Into<String>) -> Self {
                Self::without_later_keys(internal::Flow::new(source, target))
            }

            /// `source--target`: the flow's name in REST, CLI and metrics.
            pub fn id(&self) -> String {
                self.to_internal().id()
            }

            /// A flow in the other direction, with defaults.
            pub fn reversed(&self) -> Self {
                Self::new(&self.target, &self.source)
            }

            /// What remote names and MirrorMaker 2's tools call the source.
            pub fn name_of_source(&self) -> &str {
                self.source_alias.as_deref().unwrap_or(&self.source)
            }

            /// What remote names and MirrorMaker 2's tools call the target.
            pub fn name_of_target(&self) -> &str {
                self.target_alias.as_deref().unwrap_or(&self.target)
            }

            /// The flow with other values of some keys, by their names. The error has every problem of these.
            pub fn with_settings(&self, settings: Map<String, Value>) -> Result<Self, Vec<Problem>> {
                let names = Vec::from_iter(settings.keys().cloned()).join(", ");
                Self::whole(self.to_internal().with_settings(settings)?).ok_or_else(|| {
                    vec![problem("flow", &names, &format!("keys that version {} has", $version::VERSION))]
                })
            }

            /// The rule from source topic to remote topic, or what is wrong with its keys.
            pub fn policy(&self) -> Result<ReplicationPolicy, Problem> {
                self.to_internal().policy()
            }

            /// Whether a partition is not copied for now.
            pub fn is_paused(&self, topic: &str, partition: i32) -> bool {
                self.to_internal().is_paused(topic, partition)
            }

            /// The limit of what the flow reads at a time, in bytes a second; 0 is none.
            pub fn rate_limit_at(&self, unix_ms: i64) -> u64 {
                self.to_internal().rate_limit_at(unix_ms)
            }

            /// Whether topics of heartbeats are copied.
            pub fn copies_heartbeats(&self) -> bool {
                self.to_internal().copies_heartbeats()
            }

            /// Which topics of the source are copied, with the names that `policy` gives them.
            pub fn selection(&self, policy: ReplicationPolicy) -> Result<FlowSelection, PatternError> {
                self.to_internal().selection(policy)
            }

            /// Where records go that the target refuses.
            pub fn dead_letter_topic(&self) -> String {
                self.to_internal().dead_letter_topic()
            }

            /// Which topic configs are copied.
            pub fn config_rules(&self) -> Result<ConfigRules, PatternError> {
                self.to_internal().config_rules()
            }
        }
    };
}

since_0_2!(v0_2);
since_0_2!(v0_3);

impl v0_3::Configuration {
    /// The replication factor of Strait's own topics at a target, which is that of the first flow there.
    pub fn replication_factor_at(&self, target: &str) -> i16 {
        self.to_internal().replication_factor_at(target)
    }
}

impl v0_3::Http {
    /// The settings that decide who may call.
    pub fn access(&self) -> AccessSettings {
        self.to_internal().access()
    }
}

impl v0_3::HttpTls {
    /// All other keys have their defaults.
    pub fn new(certificate_file: impl Into<PathBuf>, key_file: impl Into<PathBuf>) -> Self {
        Self::without_later_keys(internal::HttpTls::new(certificate_file, key_file))
    }
}

impl v0_3::Metrics {
    /// The exporter, if an endpoint is set. Reads the files that the keys name.
    pub fn otlp_exporter(&self) -> Result<Option<OtlpExporter>, Problem> {
        self.to_internal().otlp_exporter()
    }
}

impl v0_3::Limits {
    /// The bounds of each shard of a flow with this number of shards.
    pub fn bounds(&self, shards: usize) -> Bounds {
        self.to_internal().bounds(shards)
    }
}

impl v0_3::Cluster {
    /// Adds the problems of the keys for the network, TLS and SASL, and of the files and variables that they name.
    pub fn validate_access(&self, key: &str, problems: &mut Vec<Problem>) {
        self.to_internal().validate_access(key, problems);
    }
}

impl v0_3::Sasl {
    /// The name in Strait's principal, if the configuration shows it. A delegation token acts as its owner.
    pub fn user(&self) -> Option<&str> {
        self.username.as_deref().filter(|_| !self.delegation_token)
    }

    /// Whether the login is by Amazon MSK's IAM access control, to which Kafka's ACLs do not apply.
    pub fn is_aws_iam(&self) -> bool {
        self.to_internal().is_aws_iam()
    }

    /// The source of this login's bearer token, if Strait fetches one. `host` gives Azure's default scope.
    pub fn token_source(&self, host: &str) -> Option<TokenSource> {
        self.to_internal().token_source(host)
    }
}

impl v0_3::SchemaRegistry {
    /// All other keys have their defaults.
    pub fn new(url: impl Into<String>) -> Self {
        Self::without_later_keys(internal::SchemaRegistry::new(url))
    }
}

impl v0_3::Flow {
    /// Whether the records of a topic get the offsets that they have at the source.
    pub fn keeps_offsets(&self, topic: &str) -> bool {
        self.to_internal().keeps_offsets(topic)
    }

    /// Whether some topic may have `offsets = "same"`.
    pub fn may_keep_offsets(&self) -> bool {
        self.to_internal().may_keep_offsets()
    }

    /// The patterns of each table of `topic_settings` that applies to none of these topics.
    pub fn unused_topic_settings<'a>(&'a self, topics: &'a [&str]) -> impl Iterator<Item = &'a [String]> {
        let tables = self.topic_settings.iter().map(|settings| &settings.topics);
        tables.filter(|table| !topics.iter().any(|topic| table.includes(topic))).map(TopicPatterns::patterns)
    }

    /// The timestamps that the records of a topic get.
    pub fn timestamps_of(&self, topic: &str) -> v0_3::Timestamps {
        Released::without_later_keys(self.to_internal().timestamps_of(topic))
    }

    /// Where the copy of a topic begins.
    pub fn start_of(&self, topic: &str) -> Start {
        self.to_internal().start_of(topic)
    }

    /// The number of the table that limits the rate of a topic.
    pub fn rate_limit_of(&self, topic: &str) -> Option<usize> {
        self.to_internal().rate_limit_of(topic)
    }

    /// `topic_settings` with a rate limit for one topic; 0 removes the limit.
    pub fn with_topic_limit(&self, topic: &str, bytes: u64) -> Result<Vec<v0_3::TopicSettings>, Problem> {
        self.to_internal().with_topic_limit(topic, bytes).map(Released::without_later_keys)
    }

    /// The flow with `topics` and `topics_exclude` changed so that it copies this topic, or does not.
    pub fn with_topic(&self, topic: &str, is_copied: bool) -> Result<Self, Problem> {
        self.to_internal().with_topic(topic, is_copied).map(Self::without_later_keys)
    }

    /// The filters and header changes for the records of a topic.
    pub fn record_rules(&self, topic: &str) -> RecordRules {
        self.to_internal().record_rules(topic)
    }

    /// The registries of source and target, if the flow copies schemas.
    pub fn registries<'a>(
        &self,
        source: &'a v0_3::Cluster,
        target: &'a v0_3::Cluster,
    ) -> Option<[&'a v0_3::SchemaRegistry; 2]> {
        self.sync_schemas.then_some([source.schema_registry.as_ref()?, target.schema_registry.as_ref()?])
    }

    /// This flow with the keys that bring the schemas of `forward` back. `copied` maps the topics of `forward` to their remote topics.
    pub fn returning_schemas_of(self, forward: &Self, copied: &BTreeMap<String, String>) -> Self {
        Self::without_later_keys(self.to_internal().returning_schemas_of(&forward.to_internal(), copied))
    }
}

impl Eq for v0_3::RecordCondition {}

impl Eq for v0_3::AddedHeader {}

impl From<v0_3::Isolation> for IsolationLevel {
    fn from(isolation: v0_3::Isolation) -> Self {
        isolation.to_internal().into()
    }
}

impl From<v0_3::Delivery> for copy::Delivery {
    fn from(delivery: v0_3::Delivery) -> Self {
        delivery.to_internal().into()
    }
}
