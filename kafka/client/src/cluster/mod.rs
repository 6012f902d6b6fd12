//! A cluster: bootstrap, metadata, and one control connection to each broker.

// Brokers, topics and leaders.
mod metadata;
// Brokers that can't be reached.
mod unreachable;
// Calls to any broker or the controller, to leaders, to coordinators.
mod call;
mod coordinator;
mod leaders;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicI32, Ordering};
use std::sync::{Arc, Mutex as StdMutex, OnceLock};
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{StreamExt, stream};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponse};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};
use tracing::warn;

use crate::config::ClientConfig;
use crate::connection::Connection;
use crate::error::{ClientError, ConnectionError};
use crate::sync::lock;
use unreachable::Unreachable;

pub(crate) use coordinator::Coordinator;
pub use coordinator::CoordinatorKey;
pub(crate) use leaders::ByTopic;
pub use leaders::PartitionResults;
pub use metadata::{Broker, Metadata, Partition, Topic, TopicPartition};

/// A handle to a cluster; clones share it.
#[derive(Clone, Debug)]
pub struct Cluster {
    inner: Arc<Inner>,
}

/// Connections that are opened at once to find a broker that can be reached.
const CONNECTS_AT_ONCE: usize = 3;
/// When a broker has not answered within this time, another one is asked too.
const SILENCE: Duration = Duration::from_secs(1);
/// The same for a request for all topics, whose answer can be large.
const SILENCE_OF_LISTING: Duration = Duration::from_secs(5);

/// The control connection to one broker, locked while it is opened.
type ControlConnection = Arc<Mutex<Option<Connection>>>;

#[derive(Debug)]
struct Inner {
    config: ClientConfig,
    /// From the first response that had one.
    cluster_id: OnceLock<String>,
    metadata: Mutex<Arc<Metadata>>,
    connections: StdMutex<BTreeMap<i32, ControlConnection>>,
    unreachable: StdMutex<Unreachable>,
    last_answered: AtomicI32,
}

/// Whether no warning about clear-text credentials has named these addresses yet. A caller that retries would otherwise
/// repeat it with every attempt.
fn is_first_warning(bootstrap: &[String]) -> bool {
    const MOST_REMEMBERED: usize = 1_000;
    static WARNED: StdMutex<BTreeSet<Vec<String>>> = StdMutex::new(BTreeSet::new());
    let mut warned = lock(&WARNED);
    if warned.len() >= MOST_REMEMBERED {
        warned.clear();
    }
    warned.insert(bootstrap.to_vec())
}

impl Cluster {
    /// Gets the metadata from the first bootstrap address that responds. Fails where no broker can be reached at its
    /// advertised address.
    pub async fn connect(config: ClientConfig) -> Result<Self, ClientError> {
        let cluster = Self::lazy(config);
        let metadata = cluster.refresh(Some(&[])).await?;
        cluster.connect_to_any(metadata.brokers.values()).await?;
        Ok(cluster)
    }

    /// Connects to one of these brokers, preferring those of the bootstrap addresses.
    async fn connect_to_any(&self, brokers: impl Iterator<Item = &Broker>) -> Result<(), ClientError> {
        let config = self.config();
        let mut addresses: Vec<(i32, String)> = brokers.map(|broker| (broker.id, broker.address())).collect();
        addresses.sort_by_key(|(_, address)| !config.bootstrap.contains(address));
        let tries = addresses
            .into_iter()
            .map(|(id, address)| async move { (id, Connection::open(config, &address).await) });
        let mut tries = stream::iter(tries).buffer_unordered(CONNECTS_AT_ONCE);
        let mut failures = Vec::new();
        while let Some((id, opened)) = tries.next().await {
            match opened {
                Ok(connection) => {
                    let slot = Arc::new(Mutex::new(Some(connection)));
                    lock(&self.inner.connections).insert(id, slot);
                    return Ok(());
                }
                Err(error) => failures.push(error),
            }
        }
        if failures.is_empty() { Ok(()) } else { Err(ClientError::Advertised { failures }) }
    }

    /// Connects with the first call, so the cluster need not be available yet.
    pub(crate) fn lazy(config: ClientConfig) -> Self {
        if config.sends_secrets_in_clear() && is_first_warning(&config.bootstrap) {
            warn!(bootstrap = ?config.bootstrap, "SASL is used without TLS, so credentials are sent unencrypted");
        }
        let inner = Inner {
            config,
            cluster_id: OnceLock::new(),
            metadata: Mutex::default(),
            connections: StdMutex::default(),
            unreachable: StdMutex::default(),
            last_answered: AtomicI32::new(0),
        };
        Self { inner: Arc::new(inner) }
    }

    pub fn config(&self) -> &ClientConfig {
        &self.inner.config
    }

    pub fn cluster_id(&self) -> Option<String> {
        self.inner.cluster_id.get().cloned()
    }

    /// The metadata of the last refresh.
    pub async fn metadata(&self) -> Arc<Metadata> {
        self.inner.metadata.lock().await.clone()
    }

    /// Sets the metadata to that of another handle to the same cluster.
    pub async fn adopt(&self, metadata: &Arc<Metadata>) {
        *self.inner.metadata.lock().await = metadata.clone();
    }

    /// Refreshes the metadata of some topics, or of all with `None`, from a known broker. When none responds, or one
    /// asks for it (KIP-1102), from the bootstrap addresses, which are resolved again.
    pub async fn refresh(&self, topics: Option<&[String]>) -> Result<Arc<Metadata>, ClientError> {
        let request = match topics {
            None => MetadataRequest { topics: None, allow_auto_topic_creation: false, ..Default::default() },
            Some(names) => request_for(names),
        };
        self.refresh_by(&request).await
    }

    /// Refreshes the metadata of some topics, and lets brokers create them (`auto.create.topics.enable`).
    pub(crate) async fn refresh_or_create(&self, topics: &[String]) -> Result<Arc<Metadata>, ClientError> {
        self.refresh_by(&MetadataRequest { allow_auto_topic_creation: true, ..request_for(topics) }).await
    }

    /// The future is boxed so that it is compiled here, and not again in each crate that polls it.
    fn refresh_by<'a>(
        &'a self,
        request: &'a MetadataRequest,
    ) -> BoxFuture<'a, Result<Arc<Metadata>, ClientError>> {
        Box::pin(async move {
            let response = timeout(self.config().operation_timeout, self.request_from_known(request)).await;
            let response = match response.ok().flatten() {
                Some(response) => response,
                None => {
                    lock(&self.inner.connections).clear();
                    bootstrap(&self.inner.config, request).await?
                }
            };
            self.update(response, request.topics.is_none()).await
        })
    }

    /// Asks one broker after the other. A broker whose machine is lost neither answers nor closes its connections, so the next one is
    /// also asked if the answer is late. An answer that is older than what is known counts only if no broker has a newer one, as after
    /// a restore of the cluster.
    async fn request_from_known(&self, request: &MetadataRequest) -> Option<MetadataResponse> {
        let patience = if request.topics.is_some() { SILENCE } else { SILENCE_OF_LISTING };
        let (mut ids, mut asked) =
            (self.in_order_of_asking(&*self.metadata().await).into_iter(), FuturesUnordered::new());
        let ask = |id| async move {
            (id, async { self.connection_to(id).await.ok()?.call(request).await.ok() }.await)
        };
        let mut older = None;
        loop {
            asked.extend(ids.next().map(ask));
            let answer = match ids.len() > 0 || older.is_some() {
                true => timeout(patience, asked.next()).await,
                false => Ok(asked.next().await),
            };
            let (id, response) = match answer {
                Ok(Some((id, Some(response)))) => (id, response),
                Ok(Some((_, None))) => continue,
                Err(_) if ids.len() > 0 => continue,
                Ok(None) | Err(_) => return older,
            };
            match ErrorCode(response.error_code) {
                ErrorCode::NONE if self.metadata().await.is_newer_than(&response) => older = Some(response),
                ErrorCode::NONE => {
                    self.inner.last_answered.store(id, Ordering::Relaxed);
                    return Some(response);
                }
                ErrorCode::REBOOTSTRAP_REQUIRED => return None,
                _ => {}
            }
        }
    }

    /// The brokers' ids, beginning with that of the broker that last answered a request for metadata.
    pub(crate) fn in_order_of_asking(&self, metadata: &Metadata) -> Vec<i32> {
        let first = self.inner.last_answered.load(Ordering::Relaxed);
        metadata.brokers.range(first..).chain(metadata.brokers.range(..first)).map(|(id, _)| *id).collect()
    }

    /// Fails when the response is from another cluster: a bootstrap address may have been reassigned.
    async fn update(
        &self,
        response: MetadataResponse,
        all_topics: bool,
    ) -> Result<Arc<Metadata>, ClientError> {
        if let Some(found) = &response.cluster_id {
            let expected = self.inner.cluster_id.get_or_init(|| found.clone());
            if expected != found {
                return Err(ClientError::OtherCluster { expected: expected.clone(), found: found.clone() });
            }
        }
        let mut current = self.inner.metadata.lock().await;
        if !all_topics
            && current.has_brokers_of(&response)
            && response.topics.iter().all(|topic| current.has_topic(topic))
        {
            return Ok(current.clone());
        }
        if all_topics {
            *current = Arc::default();
        }
        // A copy of all topics is made only if somebody still holds the last metadata.
        Arc::make_mut(&mut current).update(response, all_topics);
        lock(&self.inner.unreachable).keep(|id| current.brokers.contains_key(&id));
        Ok(current.clone())
    }

    /// The shared control connection to a broker.
    pub async fn connection_to(&self, id: i32) -> Result<Connection, ClientError> {
        let slot = lock(&self.inner.connections).entry(id).or_default().clone();
        let mut slot = slot.lock().await;
        if let Some(connection) = slot.as_ref().filter(|connection| !connection.is_closed()) {
            return Ok(connection.clone());
        }
        *slot = None;
        Ok(slot.insert(self.dedicated(id).await?).clone())
    }

    /// The control connection to any broker that can be reached.
    pub async fn any_broker(&self) -> Result<Connection, ClientError> {
        let mut metadata = self.metadata().await;
        if metadata.brokers.is_empty() {
            metadata = self.refresh(Some(&[])).await?;
        }
        let mut last = None;
        for id in self.in_order_of_asking(&metadata) {
            match self.connection_to(id).await {
                Ok(connection) => return Ok(connection),
                Err(error) => last = Some(error),
            }
        }
        Err(last.unwrap_or(ClientError::NoBrokers))
    }

    /// Opens a connection for the caller alone.
    pub async fn dedicated(&self, id: i32) -> Result<Connection, ClientError> {
        let metadata = self.metadata().await;
        let broker = metadata.brokers.get(&id).ok_or(ClientError::UnknownBroker { id })?;
        let opened = Connection::open(&self.inner.config, &broker.address()).await;
        let failure = opened.as_ref().err().filter(|error| !error.is_unauthorized());
        if let Some(reason) = lock(&self.inner.unreachable).on_connect(id, failure, Instant::now()) {
            warn!("{reason}");
        }
        Ok(opened?)
    }

    /// Why the last connection to a broker failed, for one of those that can't be reached.
    pub fn unreachable(&self) -> Option<String> {
        lock(&self.inner.unreachable).first()
    }

    /// The control connection to the controller, or in KRaft to a broker that forwards to it.
    pub async fn controller(&self) -> Result<Connection, ClientError> {
        let id = self.metadata().await.controller_id;
        if id < 0 {
            return Err(ClientError::NoController);
        }
        self.connection_to(id).await
    }
}

/// A broker answers a name as often as it is there, with all partitions each time: who asks about partitions may repeat it.
fn request_for(names: &[String]) -> MetadataRequest {
    let names: BTreeSet<&String> = names.iter().collect();
    let topics =
        names.into_iter().map(|name| MetadataRequestTopic { name: Some(name.clone()), ..Default::default() });
    MetadataRequest {
        topics: Some(topics.collect()),
        allow_auto_topic_creation: false,
        ..MetadataRequest::default()
    }
}

async fn bootstrap(
    config: &ClientConfig,
    request: &MetadataRequest,
) -> Result<MetadataResponse, ClientError> {
    let mut failures = Vec::new();
    for address in &config.bootstrap {
        match request_from(config, address, request).await {
            Ok(response) => return Ok(response),
            Err(error) => failures.push(error),
        }
    }
    Err(ClientError::Bootstrap { failures })
}

async fn request_from(
    config: &ClientConfig,
    address: &str,
    request: &MetadataRequest,
) -> Result<MetadataResponse, ConnectionError> {
    let response = Connection::open(config, address).await?.call(request).await;
    response.map_err(|error| match error {
        // Kafka closes the connection of a client that does not authenticate, without a reason.
        ConnectionError::Closed { address, reason } if config.security.sasl.is_none() => {
            ConnectionError::Closed { address, reason: format!("{reason}; the listener may require SASL") }
        }
        error => error,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_topic_is_asked_about_once() {
        let names = ["b", "a", "b", "b"].map(str::to_owned);
        let asked =
            request_for(&names).topics.expect("some topics").into_iter().filter_map(|topic| topic.name);
        assert_eq!(asked.collect::<Vec<_>>(), ["a", "b"]);
        assert_eq!(request_for(&[]).topics.map(|topics| topics.len()), Some(0), "none, and not all");
    }
}
