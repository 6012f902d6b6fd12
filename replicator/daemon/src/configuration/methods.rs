//! The methods of the released configuration types. Each asks the type that the daemon uses.

use serde::{Serialize, Serializer};
use serde_json::{Map, Value};
use strait_client::ClientConfig;
use strait_replicator_core::rename::ReplicationPolicy;
use strait_replicator_core::selection::{FlowSelection, PatternError};
use strait_replicator_core::shares::Part;
use strait_replicator_core::topic_plan::ConfigRules;
use strait_replicator_flow::configuration::{self as current, Addresses, problem};

use super::released::{Blank, Released};
use super::{Cluster, Configuration, Flow, Key, Mechanism, Problem, Sasl, Tls, TopicSettings};

macro_rules! tables {
    ($($name:ident),+) => { $(
        impl $name {
            pub const KEYS: &[Key] = current::$name::KEYS;

            /// The values of all keys, secrets as stars.
            pub fn values(&self) -> Vec<(&'static Key, Value)> {
                self.to_current().values()
            }

            /// Keys that have another value in `other`.
            pub fn changed_keys(&self, other: &Self) -> Vec<&'static Key> {
                self.to_current().changed_keys(&other.to_current())
            }
        }
    )+ };
}

tables!(Configuration, Cluster, Tls, Sasl, Flow);

macro_rules! with_default {
    ($($name:ident),+) => { $(
        impl Blank for current::$name {
            fn blank() -> Self {
                Self::default()
            }
        }

        impl Default for $name {
            fn default() -> Self {
                Self::without_later_keys(Blank::blank())
            }
        }
    )+ };
}

with_default!(Configuration, Tls, TopicSettings);

impl Blank for current::Cluster {
    fn blank() -> Self {
        Self::new(Addresses::default())
    }
}

impl Blank for current::Sasl {
    fn blank() -> Self {
        Self::new(current::Mechanism::Plain)
    }
}

impl Blank for current::Flow {
    fn blank() -> Self {
        Self::new("", "")
    }
}

impl Configuration {
    /// All keys have their defaults.
    pub fn new() -> Self {
        Self::default()
    }

    /// What of a flow is run on its own: all of it, or its shards.
    pub fn parts(&self, flow: &Flow) -> Vec<Part> {
        self.to_current().parts(&flow.to_current())
    }

    /// What is wrong with values of the right type, where more than one key or more than a range decides.
    pub fn validate(&self) -> Vec<Problem> {
        self.to_current().validate()
    }

    /// What is allowed, but may not be meant.
    pub fn warnings(&self) -> Vec<String> {
        self.to_current().warnings()
    }
}

impl Cluster {
    /// All other keys have their defaults.
    pub fn new(bootstrap: impl Into<Addresses>) -> Self {
        Self::without_later_keys(current::Cluster::new(bootstrap))
    }

    /// What the client is made with.
    pub fn client_config(&self) -> ClientConfig {
        self.to_current().client_config()
    }
}

impl Tls {
    /// All keys have their defaults.
    pub fn new() -> Self {
        Self::default()
    }
}

impl Sasl {
    /// All other keys have their defaults.
    pub fn new(mechanism: impl Into<Mechanism>) -> Self {
        Self::without_later_keys(current::Sasl::new(mechanism.into().to_current()))
    }
}

impl Mechanism {
    /// Its name in a file.
    pub fn name(self) -> &'static str {
        self.to_current().name()
    }
}

impl Serialize for TopicSettings {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.to_current().serialize(serializer)
    }
}

impl Flow {
    /// All other keys have their defaults.
    pub fn new(source: impl Into<String>, target: impl Into<String>) -> Self {
        Self::without_later_keys(current::Flow::new(source, target))
    }

    /// `source--target`: the flow's name in REST, CLI and metrics.
    pub fn id(&self) -> String {
        self.to_current().id()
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
        Self::whole(self.to_current().with_settings(settings)?)
            .ok_or_else(|| vec![problem("flow", &names, "keys that version 0.2.0 has")])
    }

    /// The rule from source topic to remote topic, or what is wrong with its keys.
    pub fn policy(&self) -> Result<ReplicationPolicy, Problem> {
        self.to_current().policy()
    }

    /// Whether a partition is not copied for now.
    pub fn is_paused(&self, topic: &str, partition: i32) -> bool {
        self.to_current().is_paused(topic, partition)
    }

    /// The limit of what the flow reads at a time, in bytes a second; 0 is none.
    pub fn rate_limit_at(&self, unix_ms: i64) -> u64 {
        self.to_current().rate_limit_at(unix_ms)
    }

    /// Whether topics of heartbeats are copied.
    pub fn copies_heartbeats(&self) -> bool {
        self.to_current().copies_heartbeats()
    }

    /// Which topics of the source are copied, with the names that `policy` gives them.
    pub fn selection(&self, policy: ReplicationPolicy) -> Result<FlowSelection, PatternError> {
        self.to_current().selection(policy)
    }

    /// Where records go that the target refuses.
    pub fn dead_letter_topic(&self) -> String {
        self.to_current().dead_letter_topic()
    }

    /// Which topic configs are copied.
    pub fn config_rules(&self) -> Result<ConfigRules, PatternError> {
        self.to_current().config_rules()
    }
}
