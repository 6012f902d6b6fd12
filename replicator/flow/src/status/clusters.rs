//! Whether the clusters answer, as the daemon's monitor finds.

use std::collections::BTreeMap;
use std::sync::{Arc, MutexGuard, PoisonError};

use serde::Serialize;
use strait_replicator_core::copy::StateName;
use utoipa::ToSchema;

use super::{DaemonStatus, ErrorStatus, Subject};

/// Why a cluster is of no use now.
#[derive(Clone, Debug)]
pub(crate) struct ClusterFailure {
    /// `unreachable` or `unauthorized`.
    pub state: StateName,
    pub error: String,
    since_ms: i64,
    at_ms: i64,
}

/// A cluster that flows use.
#[derive(Clone, Debug, Default)]
pub(super) struct KnownCluster {
    /// Whether it answered once, or failed to.
    is_asked: bool,
    pub(super) failure: Option<ClusterFailure>,
    addresses: Arc<[String]>,
    described: Arc<ClusterDescription>,
}

/// What a cluster said of itself when it answered last.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ClusterDescription {
    pub id: Option<String>,
    pub brokers: Vec<BrokerStatus>,
}

/// Clusters by alias.
pub(super) type Clusters = BTreeMap<String, KnownCluster>;

/// A broker as its cluster announces it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct BrokerStatus {
    pub id: i32,
    pub host: String,
    pub port: i32,
    pub rack: Option<String>,
}

/// A cluster, as REST shows it.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ClusterStatus {
    pub alias: String,
    /// Whether it answered the last time it was asked, which is each second; null before the first time.
    pub reached: Option<bool>,
    /// Why it is not reached.
    pub error: Option<String>,
    /// Since when, milliseconds since 1970.
    pub error_since_ms: Option<i64>,
    /// Where the first connection is made to, by the configuration.
    pub addresses: Vec<String>,
    /// Its own id; null until it is known.
    pub cluster_id: Option<String>,
    /// Those that it had when it answered last.
    pub brokers: Vec<BrokerStatus>,
}

impl ClusterFailure {
    /// As an error of a flow that needs the cluster.
    pub(super) fn as_error(&self, subject: Subject, alias: &str) -> ErrorStatus {
        let side = if subject == Subject::Source { "source" } else { "target" };
        let error = format!("{side} {alias}: {}", self.error);
        ErrorStatus { subject, error, since_ms: self.since_ms, at_ms: self.at_ms }
    }
}

impl DaemonStatus {
    /// A cluster that is going to be asked.
    pub(crate) fn add_cluster(&self, alias: &str, addresses: &[String]) {
        self.clusters().entry(alias.to_owned()).or_default().addresses = addresses.into();
    }

    /// Forgets the clusters that a reload has removed.
    pub(crate) fn retain_clusters(&self, is_configured: impl Fn(&str) -> bool) {
        self.clusters().retain(|alias, _| is_configured(alias));
    }

    /// The cluster answered, or did not, and then what follows for its flows.
    pub fn set_cluster(&self, alias: &str, answered: Result<(), (StateName, String)>) {
        let now_ms = crate::clock::unix_ms();
        let mut clusters = self.clusters();
        let cluster = clusters.entry(alias.to_owned()).or_default();
        let before = cluster.failure.take();
        cluster.is_asked = true;
        cluster.failure = answered.err().map(|(state, error)| {
            let since_ms = before.map_or(now_ms, |failure| failure.since_ms);
            ClusterFailure { state, error, since_ms, at_ms: now_ms }
        });
    }

    /// Takes in what a cluster says of itself.
    pub fn describe_cluster(&self, alias: &str, described: ClusterDescription) {
        let mut clusters = self.clusters();
        let cluster = clusters.entry(alias.to_owned()).or_default();
        if *cluster.described != described {
            cluster.described = Arc::new(described);
        }
    }

    /// Why a cluster is of no use now, and since when, in milliseconds since 1970.
    pub fn cluster_failure(&self, alias: &str) -> Option<(StateName, String, i64)> {
        let clusters = self.clusters();
        let failure = clusters.get(alias)?.failure.as_ref()?;
        Some((failure.state, failure.error.clone(), failure.since_ms))
    }

    /// Whether each cluster that was asked is reached.
    pub fn clusters_reached(&self) -> Vec<(String, bool)> {
        let clusters = self.clusters();
        let asked = clusters.iter().filter(|(_, cluster)| cluster.is_asked);
        asked.map(|(alias, cluster)| (alias.clone(), cluster.failure.is_none())).collect()
    }

    /// The id with which a cluster answered last.
    pub fn cluster_id(&self, alias: &str) -> Option<String> {
        self.clusters().get(alias)?.described.id.clone()
    }

    /// All clusters of the configuration.
    pub fn cluster_statuses(&self) -> Vec<ClusterStatus> {
        let clusters = self.clusters();
        let shown = clusters.iter().map(|(alias, cluster)| ClusterStatus {
            alias: alias.clone(),
            reached: cluster.is_asked.then_some(cluster.failure.is_none()),
            error: cluster.failure.as_ref().map(|failure| failure.error.clone()),
            error_since_ms: cluster.failure.as_ref().map(|failure| failure.since_ms),
            addresses: cluster.addresses.to_vec(),
            cluster_id: cluster.described.id.clone(),
            brokers: cluster.described.brokers.clone(),
        });
        shown.collect()
    }

    pub(super) fn clusters(&self) -> MutexGuard<'_, Clusters> {
        self.clusters.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
