//! The brokers of one cluster, and what they support. Connections are routed by this list and never by what a client says.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::Duration;

use futures_util::future::join_all;
use strait_client::{ClientConfig, ClientError, Cluster};
use strait_failover::gateways::Offer;
use strait_gateway_core::{Addresses, EarlyBatch};
use strait_wire::codec::Message;
use strait_wire::message::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use crate::instance::lock;

/// A client is waiting.
const DESCRIBE_LIMIT: Duration = Duration::from_secs(2);
/// The same, and after a switch many clients ask for brokers that do not exist.
const SEARCH_LIMIT: Duration = Duration::from_millis(500);

/// One cluster of the pair.
pub(crate) struct Brokers {
    pub(crate) alias: String,
    pub(crate) config: ClientConfig,
    /// By id. Empty until the cluster has answered.
    addresses: watch::Sender<BTreeMap<i32, String>>,
    /// The connections with Strait's own login.
    cluster: Mutex<Option<Cluster>>,
    /// When the last listing on behalf of a client began.
    searched_at: tokio::sync::Mutex<Option<Instant>>,
}

impl Brokers {
    pub(crate) fn new(alias: String, config: ClientConfig) -> Self {
        Self {
            alias,
            config,
            addresses: watch::Sender::default(),
            cluster: Mutex::default(),
            searched_at: None.into(),
        }
    }

    pub(crate) fn ids(&self) -> Vec<i32> {
        self.addresses.borrow().keys().copied().collect()
    }

    /// The brokers that clients cannot reach, because the gateway has no port for their ids.
    pub(crate) fn ids_without_port(&self, addresses: &Addresses) -> Vec<i32> {
        self.ids().into_iter().filter(|id| addresses.of(*id).is_none()).collect()
    }

    /// The address of the `wanted` broker. For a bootstrap connection, or for an id that the cluster lacks, each `turn` gives another
    /// broker. Also returns whether that is a stand-in for the wanted one.
    pub(crate) fn choose(&self, wanted: Option<i32>, turn: usize) -> Option<(String, bool)> {
        let addresses = self.addresses.borrow();
        match wanted.and_then(|id| addresses.get(&id)) {
            Some(address) => Some((address.clone(), false)),
            None => {
                Some((addresses.values().nth(turn.checked_rem(addresses.len())?)?.clone(), wanted.is_some()))
            }
        }
    }

    /// Completes when the cluster has this broker.
    pub(crate) async fn appeared(&self, id: i32) {
        drop(self.addresses.subscribe().wait_for(|addresses| addresses.contains_key(&id)).await);
    }

    /// Lists the brokers again.
    pub(crate) async fn refresh(&self, cluster: &Cluster) -> Result<(), ClientError> {
        *lock(&self.cluster) = Some(cluster.clone());
        let metadata = cluster.refresh(Some(&[])).await?;
        let found =
            BTreeMap::from_iter(metadata.brokers.values().map(|broker| (broker.id, broker.address())));
        self.addresses
            .send_if_modified(|known| !found.is_empty() && std::mem::replace(known, found.clone()) != found);
        Ok(())
    }

    /// Lists the brokers again if this one is not among them, because a client can learn of a new broker before the gateway does. All
    /// connections that wait for their turn share one request.
    pub(crate) async fn look_for(&self, id: i32) {
        let (wanted_at, cluster) = (Instant::now(), lock(&self.cluster).clone());
        let Some(cluster) = cluster.filter(|_| !self.addresses.borrow().contains_key(&id)) else { return };
        let search = async {
            let mut searched_at = self.searched_at.lock().await;
            if searched_at.is_none_or(|at| at <= wanted_at) {
                *searched_at = Some(Instant::now());
                // A stand-in serves the client until the next listing succeeds.
                drop(self.refresh(&cluster).await);
            }
        };
        drop(timeout(SEARCH_LIMIT, search).await);
    }

    /// The batches whose producers the leaders of their partitions do not know. A leader that does not answer holds up no producer.
    pub(crate) async fn unknown_producers(&self, mut batches: Vec<EarlyBatch>) -> Vec<EarlyBatch> {
        let Some(cluster) = lock(&self.cluster).clone() else {
            return Vec::new();
        };
        let places = Vec::from_iter(BTreeSet::from_iter(
            batches.iter().map(|batch| (batch.topic.to_string(), batch.partition)),
        ));
        let described =
            timeout(DESCRIBE_LIMIT, cluster.describe_producers(&places)).await.ok().and_then(Result::ok);
        let described = BTreeMap::from_iter(described.unwrap_or_default());
        batches.retain(|batch| {
            let producers = described
                .get(&(batch.topic.to_string(), batch.partition))
                .and_then(|producers| producers.as_ref().ok());
            producers
                .is_some_and(|producers| producers.iter().all(|one| one.producer_id != batch.producer_id))
        });
        batches
    }

    /// What all brokers that answer support.
    pub(crate) async fn offer(&self, cluster: &Cluster) -> Option<Offer> {
        let offers = self.ids().into_iter().map(async |id| {
            let connection = cluster.connection_to(id).await.ok()?;
            let request = ApiVersionsRequest {
                client_software_name: "strait".to_owned(),
                client_software_version: env!("CARGO_PKG_VERSION").to_owned(),
            };
            let version =
                connection.version_of::<ApiVersionsRequest>().unwrap_or(ApiVersionsRequest::MIN_VERSION);
            connection
                .call_at(&request, version)
                .await
                .ok()
                .filter(|response| response.error_code == 0)
                .map(offer_in)
        });
        join_all(offers).await.into_iter().flatten().reduce(|one, other| one.shared_with(&other))
    }
}

fn offer_in(response: ApiVersionsResponse) -> Offer {
    Offer {
        versions: response
            .api_keys
            .into_iter()
            .map(|api| (api.api_key, (api.min_version, api.max_version)))
            .collect(),
        features: response
            .finalized_features
            .into_iter()
            .map(|feature| (feature.name, feature.max_version_level))
            .collect(),
    }
}
