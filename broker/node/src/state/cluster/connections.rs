//! Connections to other brokers. A broker answers the requests of one connection one by one, so each request that waits
//! has a connection to itself.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use strait_client::{Call, Connection, ConnectionError};
use tokio::sync::Semaphore;

use super::Cluster;
use crate::settings::{SettingError, cluster_keys};

/// Most connections of a pool to one broker.
const MOST_CONNECTIONS: usize = 32;

/// Another broker did not answer.
#[derive(Debug, thiserror::Error)]
pub(super) enum BrokerCallError {
    #[error("broker {id} has not registered an endpoint for the listener {listener}")]
    NoEndpoint { id: i32, listener: String },
    #[error("broker {0} is fenced")]
    Fenced(i32),
    #[error("broker {0} did not answer within request.timeout.ms")]
    TimedOut(i32),
    #[error(transparent)]
    Setting(#[from] SettingError),
    #[error(transparent)]
    Connection(#[from] ConnectionError),
}

/// Connections for one purpose, by broker.
#[derive(Default)]
pub(super) struct ConnectionPool(Mutex<HashMap<i32, Arc<BrokerConnections>>>);

struct BrokerConnections {
    broker_epoch: i64,
    permits: Semaphore,
    idle: Mutex<Vec<Connection>>,
}

impl ConnectionPool {
    /// Connections to an earlier process of the broker are dropped.
    fn of(&self, id: i32, broker_epoch: i64) -> Arc<BrokerConnections> {
        let mut brokers = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        brokers.retain(|known, connections| *known != id || connections.broker_epoch == broker_epoch);
        Arc::clone(brokers.entry(id).or_insert_with(|| {
            let permits = Semaphore::new(MOST_CONNECTIONS);
            Arc::new(BrokerConnections { broker_epoch, permits, idle: Mutex::default() })
        }))
    }
}

impl Cluster {
    /// A new connection to a broker's inter-broker listener, with the certificates that are in force.
    pub(super) async fn open_connection(&self, id: i32) -> Result<Connection, BrokerCallError> {
        let listener = self.settings.inter_broker_listener();
        let address = self.image().broker(id).and_then(|broker| Some(broker.endpoint(&listener)?.address()));
        let address = address.ok_or(BrokerCallError::NoEndpoint { id, listener })?;
        let config = self.settings.as_if_started(&self.settings.in_force()).broker_client()?;
        Ok(Connection::open(&config, &address).await?)
    }

    /// One attempt, which ends early when the controller fences the broker.
    pub(super) async fn call<R: Call>(
        &self,
        pool: &ConnectionPool,
        id: i32,
        request: &R,
    ) -> Result<R::Response, BrokerCallError> {
        let connections = pool.of(id, self.image().broker(id).map_or(-1, |broker| broker.broker_epoch));
        let idle = || connections.idle.lock().unwrap_or_else(PoisonError::into_inner);
        let call = async {
            let _permit = connections.permits.acquire().await;
            let reused = std::iter::from_fn(|| idle().pop()).find(|connection| !connection.is_closed());
            let connection = match reused {
                Some(connection) => connection,
                None => self.open_connection(id).await?,
            };
            let response = connection.call(request).await?;
            idle().push(connection);
            Ok(response)
        };
        let (mut images, timeout) =
            (self.images.subscribe(), self.settings.millis(cluster_keys::REQUEST_TIMEOUT_MS));
        tokio::select! {
            response = tokio::time::timeout(timeout, call) => response.unwrap_or(Err(BrokerCallError::TimedOut(id))),
            _ = images.wait_for(|image| image.broker(id).is_none_or(|broker| broker.fenced)) => Err(BrokerCallError::Fenced(id)),
        }
    }
}
