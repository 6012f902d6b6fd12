//! What readiness, operations, verification and drills have in common.

use std::time::Duration;

use serde_json::{Map, Value};
use strait_client::{ClientError, Cluster};
use strait_failover::scale::Scale;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::{FlowHandle, FlowRegistry};
use strait_replicator_flow::status::DaemonStatus;
use tokio::time::timeout;

use super::hooks::Hook;
use crate::control::{Author, Control, ControlError, Edit, How};

/// A cluster that does not answer within this time counts as lost.
const ANSWER_LIMIT: Duration = Duration::from_secs(5);
/// For a connection to a cluster.
const CONNECT_LIMIT: Duration = Duration::from_secs(10);

/// What all of it runs on. `control` has the flows as they are to run, changes them, and keeps documents at their targets.
#[derive(Clone)]
pub struct FailoverContext {
    pub control: Control,
    pub status: DaemonStatus,
    /// The flows that run here.
    pub flows: FlowRegistry,
    /// The name of this daemon.
    pub instance: String,
    /// Called when an operation moves clients.
    pub hooks: Vec<Hook>,
}

/// Why a cluster can't be used.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    #[error("cluster {0} is not in the configuration")]
    Unknown(String),
    #[error("cluster {alias}: {source}")]
    Client { alias: String, source: ClientError },
    #[error("cluster {alias} did not answer within {CONNECT_LIMIT:?}")]
    Silent { alias: String },
}

impl FailoverContext {
    /// Pauses a flow or resumes it. Where the configuration file lets it run, resuming leaves no changed setting behind.
    pub(super) async fn set_paused(
        &self,
        id: &str,
        paused: bool,
        author: Author,
    ) -> Result<(), ControlError> {
        let edit = Edit::Change(Map::from_iter([("paused".to_owned(), self.paused_setting(id, paused))]));
        self.control.edit(id, edit, &How { author, ..How::default() }).await.map(drop)
    }

    /// The value to store for `paused`. It is null if the configuration file already lets the flow run.
    fn paused_setting(&self, id: &str, paused: bool) -> Value {
        if paused || self.flow_of_file(id).is_some_and(|flow| flow.paused) {
            Value::Bool(paused)
        } else {
            Value::Null
        }
    }

    /// A flow as it is to run now.
    pub(super) fn applied_flow(&self, id: &str) -> Option<Flow> {
        self.control.applied_flows().flows.iter().find(|flow| flow.id() == id).cloned()
    }

    /// The handle of a flow whose groups and ACLs this daemon syncs. The registry also keeps those of flows that another daemon has taken over.
    pub(super) fn synced_here(&self, id: &str) -> Option<FlowHandle> {
        self.flows.get(id).filter(|handle| handle.is_running() || self.status.is_synced_here(id))
    }

    /// How much more time the work on a flow's pair gets, by its number of partitions.
    pub(super) fn scale(&self, flow: &Flow) -> Scale {
        let counts = [flow.id(), flow.reversed().id()].map(|id| self.status.partition_count(&id));
        Scale::of(counts[0].max(counts[1]))
    }

    /// A flow as the configuration file has it.
    pub(super) fn flow_of_file(&self, id: &str) -> Option<Flow> {
        self.control.configuration().flows.into_iter().find(|flow| flow.id() == id)
    }

    /// Whether a cluster is known not to answer.
    pub(super) fn is_away(&self, alias: &str) -> bool {
        self.status.clusters_reached().iter().any(|(known, is_reached)| known == alias && !is_reached)
    }

    /// Tries a new connection to a cluster that may be lost.
    pub(super) async fn answers(&self, alias: &str) -> bool {
        matches!(timeout(ANSWER_LIMIT, self.connect(alias)).await, Ok(Ok(_)))
    }

    pub(super) fn bootstrap_of(&self, alias: &str) -> Vec<String> {
        self.control
            .applied_flows()
            .clusters
            .get(alias)
            .map(|cluster| cluster.client_config().bootstrap)
            .unwrap_or_default()
    }

    /// Connects to a cluster by its alias; whoever asks keeps the connection.
    pub async fn connect(&self, alias: &str) -> Result<Cluster, ConnectError> {
        let configuration = self.control.configuration();
        let cluster = configuration.clusters.get(alias);
        let cluster = cluster.ok_or_else(|| ConnectError::Unknown(alias.to_owned()))?;
        let alias = alias.to_owned();
        match timeout(CONNECT_LIMIT, Cluster::connect(cluster.client_config())).await {
            Ok(connected) => connected.map_err(|source| ConnectError::Client { alias, source }),
            Err(_) => Err(ConnectError::Silent { alias }),
        }
    }
}
