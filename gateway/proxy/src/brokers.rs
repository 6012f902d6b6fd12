//! The brokers of one cluster, and what they support. Connections are routed by this list and never by what a client says.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::join_all;
use strait_client::{ClientConfig, ClientError, Cluster};
use strait_failover::gateways::Offer;
use strait_gateway_core::{Addresses, BrokerIds, EarlyBatch, Numbering, OwnTopics, Tail, Tails};
use strait_wire::codec::Message;
use strait_wire::message::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tracing::warn;

use crate::instance::lock;
use crate::tails::TailReader;

/// A client is waiting.
const DESCRIBE_LIMIT: Duration = Duration::from_secs(2);
/// The same, and after a switch many clients ask for brokers that do not exist.
const SEARCH_LIMIT: Duration = Duration::from_millis(500);

/// One cluster of the pair.
pub(crate) struct Brokers {
    pub(crate) alias: String,
    pub(crate) config: ClientConfig,
    /// The ids that clients see.
    pub(crate) shown: Arc<BrokerIds>,
    pub(crate) own_topics: Arc<OwnTopics>,
    /// Their `socket.request.max.bytes`, or 0 if that is not known.
    pub(crate) largest_request: AtomicUsize,
    known: Mutex<Known>,
    /// By the id that clients see. Empty until the cluster has answered, and the instance knows where clients work.
    addresses: watch::Sender<BTreeMap<i32, String>>,
    /// The connections with Strait's own login.
    cluster: Mutex<Option<Cluster>>,
    /// When the last listing on behalf of a client began.
    searched_at: tokio::sync::Mutex<Option<Instant>>,
    tail_reader: TailReader,
}

/// What the cluster has last said.
#[derive(Default)]
struct Known {
    /// The addresses of its brokers, by their own ids.
    listed: BTreeMap<i32, String>,
    /// The numbering in its state topic. Instances may overwrite each other's, but all continue from the last one.
    stored: Option<Numbering>,
    /// The brokers that the last numbering has left without an id.
    without_port: Vec<i32>,
}

impl Brokers {
    pub(crate) fn new(
        alias: String,
        config: ClientConfig,
        addresses: &Arc<Addresses>,
        own_topics: OwnTopics,
    ) -> Self {
        Self {
            alias,
            config,
            shown: Arc::new(BrokerIds::new(Arc::clone(addresses))),
            own_topics: Arc::new(own_topics),
            largest_request: AtomicUsize::new(0),
            known: Mutex::default(),
            addresses: watch::Sender::default(),
            cluster: Mutex::default(),
            searched_at: None.into(),
            tail_reader: TailReader::new(),
        }
    }

    /// The ids that the brokers have at their cluster.
    pub(crate) fn ids(&self) -> Vec<i32> {
        lock(&self.known).listed.keys().copied().collect()
    }

    /// Those of the brokers that clients cannot reach, because the gateway has too few ports.
    pub(crate) fn ids_without_port(&self) -> Vec<i32> {
        lock(&self.known).without_port.clone()
    }

    pub(crate) fn on_stored(&self, numbering: Option<Numbering>) {
        lock(&self.known).stored = numbering;
    }

    /// Gives each listed broker an id for clients, if possible one of the `preferred`.
    pub(crate) fn number(&self, preferred: &BTreeSet<i32>) {
        let mut known = lock(&self.known);
        let listed = known.listed.keys().copied().collect();
        self.shown.renumber(
            known.stored.clone().unwrap_or_else(|| self.shown.numbering()),
            &listed,
            preferred,
        );
        let numbering = self.shown.numbering();
        let without_port = Vec::from_iter(listed.into_iter().filter(|id| !numbering.contains_key(id)));
        if known.without_port != without_port && !without_port.is_empty() {
            warn!(
                cluster = self.alias,
                brokers = ?without_port,
                "the cluster has more brokers than gateway.broker_ids has ids, so clients cannot use the partitions of these"
            );
        }
        known.without_port = without_port;
        let found = BTreeMap::from_iter(
            numbering.iter().filter_map(|(real, id)| Some((*id, known.listed.get(real)?.clone()))),
        );
        self.addresses.send_if_modified(|before| std::mem::replace(before, found.clone()) != found);
    }

    /// The address of the `wanted` broker. For a bootstrap connection, or for an id that the cluster lacks, each `turn` gives another
    /// broker.
    pub(crate) fn choose(&self, wanted: Option<i32>, turn: usize) -> Option<String> {
        // Clients that have waited for the route can be here before the follower is.
        if self.addresses.borrow().is_empty() {
            self.number(&BTreeSet::new());
        }
        let addresses = self.addresses.borrow();
        let any = || addresses.values().nth(turn.checked_rem(addresses.len())?);
        wanted.and_then(|id| addresses.get(&id)).or_else(any).cloned()
    }

    /// Completes when this id stands for a broker at another address.
    pub(crate) async fn is_elsewhere(&self, id: i32, address: &str) {
        let mut addresses = self.addresses.subscribe();
        drop(addresses.wait_for(|all| all.get(&id).is_some_and(|now| now != address)).await);
    }

    /// Lists the brokers again.
    pub(crate) async fn refresh(&self, cluster: &Cluster) -> Result<(), ClientError> {
        *lock(&self.cluster) = Some(cluster.clone());
        let metadata = cluster.refresh(Some(&[])).await?;
        if !metadata.brokers.is_empty() {
            lock(&self.known).listed =
                metadata.brokers.values().map(|broker| (broker.id, broker.address())).collect();
        }
        Ok(())
    }

    /// Lists the brokers of the active cluster again if none has this id, because a client can learn of a new broker from another
    /// instance. All connections that wait for their turn share one request.
    pub(crate) async fn look_for(&self, id: i32) {
        let (wanted_at, cluster) = (Instant::now(), lock(&self.cluster).clone());
        let Some(cluster) = cluster.filter(|_| !self.addresses.borrow().contains_key(&id)) else { return };
        let search = async {
            let mut searched_at = self.searched_at.lock().await;
            if searched_at.is_none_or(|at| at <= wanted_at) {
                *searched_at = Some(Instant::now());
                // A stand-in serves the client until the next listing succeeds.
                drop(self.refresh(&cluster).await);
                self.number(&BTreeSet::new());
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

    /// Returns whether the request that needs the `wanted` tails may continue.
    pub(crate) async fn read_tails(&self, tails: &Tails, wanted: &[Tail]) -> bool {
        let cluster = lock(&self.cluster).clone();
        self.tail_reader.read_all(cluster, tails, wanted).await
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
