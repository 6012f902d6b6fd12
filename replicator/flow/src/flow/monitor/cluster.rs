//! Whether a cluster answers: it is asked for its brokers, over and over.

use std::cell::RefCell;
use std::time::Duration;

use strait_client::{ClientConfig, ClientError, Cluster};
use strait_replicator_core::copy::StateName;

use crate::configuration;
use crate::status::{BrokerStatus, ClusterDescription, DaemonStatus, ErrorKind as _};

/// Between questions.
const INTERVAL: Duration = Duration::from_secs(1);
/// A cluster that is silent for longer is shown as unreachable; the answer is waited for all the same.
const SILENT_AFTER: Duration = Duration::from_secs(5);
/// After this time an attempt is given up, so that a line that was cut is tried again.
const MOST_PATIENCE: Duration = Duration::from_secs(10);

/// A cluster that is watched, with the connections of whoever watches.
pub(super) struct WatchedCluster {
    config: ClientConfig,
    cluster: RefCell<Option<Cluster>>,
    /// Knows topics, which the one that is asked each second need not take along.
    with_topics: RefCell<Option<Cluster>>,
}

impl WatchedCluster {
    pub(super) fn new(cluster: &configuration::Cluster) -> Self {
        let config = cluster.client_config();
        let config = ClientConfig {
            connect_timeout: config.connect_timeout.min(MOST_PATIENCE),
            request_timeout: config.request_timeout.min(MOST_PATIENCE),
            operation_timeout: config.operation_timeout.min(MOST_PATIENCE),
            ..config
        };
        Self { config, cluster: RefCell::new(None), with_topics: RefCell::new(None) }
    }

    /// To ask about topics, once it answered.
    pub(super) async fn cluster(&self) -> Option<Cluster> {
        self.cluster.borrow().as_ref()?;
        let known = self.with_topics.borrow().clone();
        if known.is_some() {
            return known;
        }
        let connected = Cluster::connect(self.config.clone()).await.ok()?;
        self.with_topics.replace(Some(connected.clone()));
        Some(connected)
    }

    /// Shows whether it answers, forever.
    pub(super) async fn watch(&self, alias: &str, status: &DaemonStatus) {
        status.add_cluster(alias, &self.config.bootstrap);
        loop {
            let asked = self.ask();
            tokio::pin!(asked);
            let answered = match tokio::time::timeout(SILENT_AFTER, &mut asked).await {
                Ok(answered) => answered,
                Err(_) => {
                    let silent = format!("no answer within {SILENT_AFTER:?}");
                    status.set_cluster(alias, Err((StateName::Unreachable, silent)));
                    asked.await
                }
            };
            if let Err(error) = &answered {
                status.count_error(alias, error.kind());
            }
            let known = self.cluster.borrow().clone();
            if let (Ok(()), Some(cluster)) = (&answered, known) {
                status.describe_cluster(alias, describe(&cluster).await);
            }
            status.set_cluster(alias, answered.map_err(|error| (state_of(&error), error.to_string())));
            tokio::time::sleep(INTERVAL).await;
        }
    }

    async fn ask(&self) -> Result<(), ClientError> {
        let known = self.cluster.borrow().clone();
        let asked = match known {
            Some(cluster) => cluster.refresh(Some(&[])).await.map(|_| cluster),
            None => Cluster::connect(self.config.clone()).await,
        };
        if let Err(ClientError::OtherCluster { .. }) = asked {
            self.cluster.replace(None);
            self.with_topics.replace(None);
        }
        let cluster = asked?;
        let has_brokers = !cluster.metadata().await.brokers.is_empty();
        self.cluster.replace(Some(cluster));
        if has_brokers { Ok(()) } else { Err(ClientError::NoBrokers) }
    }
}

async fn describe(cluster: &Cluster) -> ClusterDescription {
    let metadata = cluster.metadata().await;
    let brokers = metadata.brokers.values().map(|broker| BrokerStatus {
        id: broker.id,
        host: broker.host.clone(),
        port: broker.port,
        rack: broker.rack.clone(),
    });
    ClusterDescription { id: cluster.cluster_id(), brokers: brokers.collect() }
}

fn state_of(error: &ClientError) -> StateName {
    if error.is_unauthorized() { StateName::Unauthorized } else { StateName::Unreachable }
}
