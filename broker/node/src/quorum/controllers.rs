//! What is known about a cluster's controllers, and connections to the active one.

use std::collections::BTreeSet;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use strait_broker_core::metadata::ClusterImage;
use strait_client::{Call, ClientConfig, Connection};
use strait_wire::error_code::ErrorCode;
use strait_wire::message;
use strait_wire::metadata_record::address;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout_at};

use super::discovery::{self, Active};
use super::error::QuorumError;

pub(super) const RETRY_BACKOFF: Duration = Duration::from_millis(100);
/// For a node that is asked for the active controller. Well below a broker's session of 9 s.
const DISCOVERY_TIMEOUT: Duration = Duration::from_secs(3);

type Answer<'a, T> = Pin<Box<dyn Future<Output = Result<T, QuorumError>> + Send + 'a>>;

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The controllers of a cluster. Clones share what they learn.
#[derive(Clone, Debug)]
pub(crate) struct Quorum {
    config: Arc<ClientConfig>,
    brokers: Option<Arc<ClientConfig>>,
    known: Arc<Mutex<Known>>,
}

#[derive(Debug, Default)]
struct Known {
    cluster_id: Option<String>,
    active: Option<Active>,
    /// Of the registered controllers and of the last active one.
    addresses: BTreeSet<String>,
}

impl Quorum {
    /// The bootstrap addresses are those of controllers, or of brokers with the same security.
    pub(crate) fn new(config: ClientConfig) -> Self {
        Self { config: Arc::new(config), brokers: None, known: Arc::default() }
    }

    /// Also asks these brokers, which have their own security.
    pub(crate) fn with_brokers(self, brokers: ClientConfig) -> Self {
        Self { brokers: Some(Arc::new(brokers)), ..self }
    }

    /// With an id that is known, nobody is asked for it, and the controllers check it at each fetch.
    pub(crate) fn with_cluster_id(self, id: Option<String>) -> Self {
        lock(&self.known).cluster_id = id;
        self
    }

    pub(crate) async fn cluster_id(&self) -> Result<String, QuorumError> {
        if let Some(id) = self.known_cluster_id() {
            return Ok(id);
        }
        let id = self.ask_all(|node, _| Box::pin(discovery::cluster_id(node))).await?;
        lock(&self.known).cluster_id = Some(id.clone());
        Ok(id)
    }

    pub(super) fn known_cluster_id(&self) -> Option<String> {
        lock(&self.known).cluster_id.clone()
    }

    pub(crate) fn active_id(&self) -> Option<i32> {
        lock(&self.known).active.as_ref().map(|active| active.id)
    }

    pub(super) fn config(&self) -> &ClientConfig {
        &self.config
    }

    /// A connection for one purpose, so that its requests never wait behind others. It is opened by its first request.
    pub(crate) fn connection(&self, purpose: &str, request_timeout: Duration) -> ControllerConnection {
        let client_id = format!("{}-{purpose}", self.config.client_id);
        let config = ClientConfig { client_id, request_timeout, ..self.config().clone() };
        ControllerConnection {
            quorum: self.clone(),
            config,
            current: Mutex::default(),
            opening: Default::default(),
        }
    }

    /// Notes the registered controllers, which can be asked when all bootstrap addresses are gone.
    pub(super) fn learn_addresses(&self, image: &ClusterImage) {
        let endpoints = image.controllers().values().flat_map(|controller| &controller.end_points);
        let mut known = lock(&self.known);
        let active = known.active.iter().map(|active| active.address.clone());
        known.addresses =
            endpoints.map(|endpoint| address(&endpoint.host, endpoint.port.into())).chain(active).collect();
    }

    async fn active_address(&self) -> Result<String, QuorumError> {
        if let Some(active) = &lock(&self.known).active {
            return Ok(active.address.clone());
        }
        let active = self.ask_all(|node, config| Box::pin(discovery::find_active(node, config))).await?;
        tracing::debug!(id = active.id, address = active.address, "found the active controller");
        Ok(lock(&self.known).active.insert(active).address.clone())
    }

    fn forget_active(&self, address: &str) {
        lock(&self.known).active.take_if(|active| active.address == address);
    }

    /// Asks all nodes at once, so that one that hangs delays nothing. The first answer counts.
    async fn ask_all<T: Send + 'static>(
        &self,
        ask: for<'a> fn(&'a Connection, &'a ClientConfig) -> Answer<'a, T>,
    ) -> Result<T, QuorumError> {
        let mut asked = JoinSet::new();
        for (address, config) in self.nodes() {
            let (config, controllers) = (for_discovery(config), for_discovery(&self.config));
            asked.spawn(async move { ask(&Connection::open(&config, &address).await?, &controllers).await });
        }
        let mut failures = Vec::new();
        while let Some(Ok(answer)) = asked.join_next().await {
            match answer {
                Ok(answer) => return Ok(answer),
                Err(failure) => failures.push(failure),
            }
        }
        Err(QuorumError::NotFound(failures))
    }

    fn nodes(&self) -> Vec<(String, &ClientConfig)> {
        let mut controllers = lock(&self.known).addresses.clone();
        controllers.extend(self.config.bootstrap.iter().cloned());
        let brokers = self
            .brokers
            .iter()
            .flat_map(|config| config.bootstrap.iter().map(|address| (address.clone(), &**config)));
        controllers.into_iter().map(|address| (address, self.config())).chain(brokers).collect()
    }
}

fn for_discovery(config: &ClientConfig) -> ClientConfig {
    ClientConfig { connect_timeout: DISCOVERY_TIMEOUT, request_timeout: DISCOVERY_TIMEOUT, ..config.clone() }
}

/// A request that only the active controller answers.
pub(crate) trait ControllerRequest: Call {
    fn is_not_controller(response: &Self::Response) -> bool;
}

macro_rules! with_error_code {
    ($($request:ty,)*) => {
        $(impl ControllerRequest for $request {
            fn is_not_controller(response: &Self::Response) -> bool {
                response.error_code == ErrorCode::NOT_CONTROLLER.0
            }
        })*
    };
}

with_error_code! {
    message::allocate_producer_ids::AllocateProducerIdsRequest,
    message::alter_partition::AlterPartitionRequest,
    message::api_versions::ApiVersionsRequest,
    message::assign_replicas_to_dirs::AssignReplicasToDirsRequest,
    message::broker_heartbeat::BrokerHeartbeatRequest,
    message::broker_registration::BrokerRegistrationRequest,
    message::envelope::EnvelopeRequest,
    message::unregister_broker::UnregisterBrokerRequest,
}

impl ControllerRequest for message::create_topics::CreateTopicsRequest {
    fn is_not_controller(response: &Self::Response) -> bool {
        response.topics.iter().any(|topic| topic.error_code == ErrorCode::NOT_CONTROLLER.0)
    }
}

/// A connection to whichever controller is active.
#[derive(Debug)]
pub(crate) struct ControllerConnection {
    quorum: Quorum,
    config: ClientConfig,
    current: Mutex<Option<Connection>>,
    /// Held by the one caller that connects.
    opening: tokio::sync::Mutex<()>,
}

impl ControllerConnection {
    /// The open connection, or a new one.
    pub(crate) fn open(&self) -> Answer<'_, Connection> {
        Box::pin(async {
            let _opening = self.opening.lock().await;
            let address = self.quorum.active_address().await?;
            let current = lock(&self.current).clone();
            if let Some(current) =
                current.filter(|current| !current.is_closed() && current.address() == address)
            {
                return Ok(current);
            }
            let opened = Connection::open(&self.config, &address).await;
            let opened = opened.inspect_err(|_| self.quorum.forget_active(&address))?;
            Ok(lock(&self.current).insert(opened).clone())
        })
    }

    /// The next request looks for the active controller first.
    pub(crate) fn reset(&self) {
        if let Some(connection) = lock(&self.current).take() {
            self.quorum.forget_active(connection.address());
        }
    }

    /// One attempt, in the highest version that both support.
    pub(crate) async fn call<R: ControllerRequest>(&self, request: &R) -> Result<R::Response, QuorumError> {
        let connection = self.open().await?;
        let address = connection.address();
        let failure = match connection.call(request).await {
            Ok(response) if !R::is_not_controller(&response) => return Ok(response),
            Ok(_) => QuorumError::Refused {
                address: address.to_owned(),
                api: R::KEY,
                code: ErrorCode::NOT_CONTROLLER,
            },
            Err(error) => error.into(),
        };
        self.quorum.forget_active(address);
        Err(failure)
    }

    /// Sends the request again until the active controller has answered it.
    pub(crate) async fn call_until<R: ControllerRequest>(
        &self,
        request: &R,
        deadline: Instant,
    ) -> Result<R::Response, QuorumError> {
        loop {
            match timeout_at(deadline, self.call(request)).await.unwrap_or(Err(QuorumError::TimedOut)) {
                Err(error) if !error.is_permanent() && Instant::now() + RETRY_BACKOFF < deadline => {}
                outcome => return outcome,
            }
            sleep(RETRY_BACKOFF).await;
        }
    }
}
