//! What readiness, operations, verification and drills have in common.

use std::time::Duration;

use serde_json::{Map, Value};
use strait_client::{ClientError, Cluster};
use strait_replicator_flow::flow::FlowRegistry;
use strait_replicator_flow::status::DaemonStatus;
use tokio::time::timeout;

use crate::control::{Author, Control, ControlError, Edit, How};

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
}

/// Why a cluster can't be used.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    #[error("cluster {0} is not in the configuration")]
    Unknown(String),
    #[error("cluster {alias}: {source}")]
    Client { alias: String, source: ClientError },
    #[error("cluster {alias}: no answer within {CONNECT_LIMIT:?}")]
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
        let is_paused_by_file =
            self.control.configuration().flows.iter().any(|flow| flow.id() == id && flow.paused);
        let value = if paused || is_paused_by_file { Value::Bool(paused) } else { Value::Null };
        let edit = Edit::Change(Map::from_iter([("paused".to_owned(), value)]));
        self.control.edit(id, edit, &How { author, ..How::default() }).await.map(drop)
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
