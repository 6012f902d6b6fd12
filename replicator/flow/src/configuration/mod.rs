//! The typed configuration of the daemon. Pure values: reading files and the environment is the program's job.

// `host:port`.
mod address;
// How to reach a Kafka cluster.
mod cluster;
// One direction of replication and its policies.
mod flow;
// The gateway.
mod gateway;
// The HTTP server.
mod http;
// What a key is, and the macro that defines keys.
mod key;
// Bounds of memory and requests.
mod limits;
// What `/metrics` has.
mod metrics;
// Rules over remote names.
mod names;
// The limit on all patterns together.
mod pattern_budget;
// Where flows take the records of a topic.
mod routes;
// How many shards a flow has.
mod shards;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use key::keys;

pub use address::Addresses;
pub use cluster::{
    Cluster, GrantType, Mechanism, Sasl, SchemaRegistry, Secret, Tls, TokenProvider, own_certificate,
};
pub(crate) use flow::LossPolicies;
pub use flow::{
    AddedHeader, Compression, DefaultsOf, Delivery, Flow, GapPadding, Isolation, OffsetSyncs, Offsets,
    OnLoss, OnRefused, RateLimitHours, RecordCondition, Rename, SchemaIdMode, Start, Timestamps,
    TopicPatterns, TopicSettings, TranslatedParts,
};
pub use gateway::{Gateway, GatewayTls, MappedUser};
pub use http::{ClientAuth, Http, HttpTls};
pub use key::{Key, Kind};
pub use limits::Limits;
pub use metrics::{Detail, Metrics};
pub(crate) use names::kept_name;
pub use routes::Routes;
pub use strait_login::TokenSource;

/// Every key, table by table.
pub const KEYS: &[&[Key]] = &[
    Configuration::KEYS,
    Http::KEYS,
    HttpTls::KEYS,
    Metrics::KEYS,
    Cluster::KEYS,
    Tls::KEYS,
    Sasl::KEYS,
    SchemaRegistry::KEYS,
    Flow::KEYS,
    Limits::KEYS,
    Gateway::KEYS,
    GatewayTls::KEYS,
];

/// What `allowed` of a problem begins with when a file or variable that the configuration names can't be used.
pub const USABLE: &str = "a value that can be used";

/// What names of topics, clusters and separators are made of.
const NAME_CHARACTERS: &str = "letters, digits, `.`, `_` and `-`";

keys! {
    /// Everything `strait replicate` runs on.
    pub struct Configuration in "" {
        "Process" {
            /// Directory in which Strait caches its positions, so that it starts faster. You can delete it at any time. The cache
            /// uses 30 MiB of memory.
            data_dir as "cache_dir": PathBuf = PathBuf::new(), allowed: "a folder, or empty",
                example: "\"/var/cache/strait\"";
            /// Name of this process, which must be unique among the processes that have the same flows. Only one of them runs
            /// each flow or shard.
            instance as "instance_id": String = String::new(),
                allowed: "text; empty: the HTTP address and the host's name", example: "\"a\"";
            /// Consumer group at the targets that several processes join to share the flows. Each process needs its own
            /// `instance_id`. Without this key, one process runs all flows, and others with the same flows are on standby.
            worker_group: String = String::new(), allowed: "a group id, or empty", example: "\"strait\"";
            /// The site at which this worker runs. A flow runs on the workers at its target's site, and on the others only while none
            /// is there.
            site: String = String::new(), allowed: "the site of a cluster, or empty", example: "\"west\"";
        }

        besides {
            /// The HTTP server.
            http: Http,
            /// What `/metrics` has.
            metrics: Metrics,
            /// Clusters by alias.
            clusters: BTreeMap<String, Cluster>,
            /// Directions of replication.
            flows: Vec<Flow>,
            /// Bounds of memory and requests.
            limits: Limits,
            /// What `strait gateway` runs on.
            gateway: Option<Gateway>,
        }
    }
}

/// A value that the daemon can't start with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    pub key: String,
    pub value: String,
    pub allowed: String,
    /// What was probably meant.
    pub nearest: Option<String>,
}

impl Configuration {
    /// The site of the cluster with this alias.
    pub fn site_of<'a>(&'a self, alias: &'a str) -> &'a str {
        self.clusters
            .get(alias)
            .map(|cluster| cluster.site.as_str())
            .filter(|site| !site.is_empty())
            .unwrap_or(alias)
    }

    /// For topics of ours at a target that flows share: that of the first flow there.
    pub fn replication_factor_at(&self, target: &str) -> i16 {
        let first = self.flows.iter().find(|flow| flow.target == target);
        first.map_or(-1, |flow| flow.replication_factor)
    }

    /// What is wrong with values of the right type, where more than one key or more than a range decides.
    pub fn validate(&self) -> Vec<Problem> {
        // The other checks compile every pattern.
        if let Err(problem) = pattern_budget::check(&self.flows) {
            return vec![problem];
        }
        let mut problems = Vec::new();
        self.http.validate(&mut problems);
        problems.extend(self.metrics.otlp_exporter().err());
        for (alias, cluster) in &self.clusters {
            cluster.validate(&format!("clusters.{alias}"), &mut problems);
        }
        if self.flows.is_empty() {
            problems.push(problem("flows", "[]", "one or more flows"));
        }
        let mut ids = BTreeSet::new();
        for (index, flow) in self.flows.iter().enumerate() {
            let key = format!("flows[{index}]");
            self.validate_ends(&key, flow, &mut problems);
            flow.validate(&key, &mut problems);
            flow.validate_schemas(&key, &self.clusters, &mut problems);
            if !ids.insert(flow.id()) {
                problems.push(problem(&key, &flow.id(), "one flow for each pair of source and target"));
            }
        }
        names::validate(self, &mut problems);
        problems.extend(self.problem_of_site());
        if let Some(gateway) = &self.gateway {
            gateway.validate(self, &mut problems);
        }
        problems
    }

    /// What is allowed, but may not be meant.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = names::shared_topics(self);
        warnings.extend(self.flows.iter().filter_map(|flow| self.excess_shards(flow)));
        warnings.extend(self.flows.iter().flat_map(Flow::idle_exclusions));
        warnings
    }

    fn problem_of_site(&self) -> Option<Problem> {
        let sites = BTreeSet::from_iter(self.clusters.keys().map(|alias| self.site_of(alias)));
        let allowed = match self.site.as_str() {
            "" => return None,
            _ if self.worker_group.is_empty() => "empty, unless `worker_group` is set".to_owned(),
            site if sites.contains(site) => return None,
            _ => format!("empty, or the site of a cluster: {}", Vec::from_iter(sites).join(", ")),
        };
        Some(problem("site", &self.site, &allowed))
    }

    fn validate_ends(&self, key: &str, flow: &Flow, problems: &mut Vec<Problem>) {
        for (end, alias) in [("source", &flow.source), ("target", &flow.target)] {
            if !self.clusters.contains_key(alias) {
                let known: Vec<&str> = self.clusters.keys().map(String::as_str).collect();
                let allowed = format!("a cluster under [clusters]: {}", known.join(", "));
                problems.push(problem(&format!("{key}.{end}"), alias, &allowed));
            }
        }
        if flow.source == flow.target {
            problems.push(problem(&format!("{key}.target"), &flow.target, "a cluster other than source"));
        }
    }
}

pub fn problem(key: &str, value: &str, allowed: &str) -> Problem {
    Problem { key: key.to_owned(), value: value.to_owned(), allowed: allowed.to_owned(), nearest: None }
}

/// Whether a text has only `NAME_CHARACTERS`.
fn is_name(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-'))
}
