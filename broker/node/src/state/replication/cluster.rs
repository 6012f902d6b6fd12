//! What replication needs of the cluster.

use std::pin::Pin;

use strait_client::Connection;
use strait_wire::message::alter_partition::{AlterPartitionRequest, AlterPartitionResponse};

use crate::state::partition::SharedBrokers;

/// The outcome of a call to another node; the error is for the log.
pub(crate) type Answer<'a, T> = Pin<Box<dyn Future<Output = Result<T, String>> + Send + 'a>>;

/// Where clients reach a broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct BrokerEndpoint {
    pub(crate) host: String,
    pub(crate) port: i32,
    pub(crate) rack: Option<String>,
}

/// The other brokers and the controller.
pub(crate) trait ClusterAccess: SharedBrokers {
    /// Of this broker.
    fn broker_epoch(&self) -> i64;

    /// None for a broker that is fenced or has no such listener.
    fn endpoint(&self, id: i32, listener: &str) -> Option<BrokerEndpoint>;

    /// Opens a connection to a broker's inter-broker listener.
    fn connect(&self, id: i32) -> Answer<'_, Connection>;

    /// One attempt at the active controller.
    fn alter_partition(&self, request: AlterPartitionRequest) -> Answer<'_, AlterPartitionResponse>;
}
