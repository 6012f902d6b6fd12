//! The Apache Kafka cluster that this broker joined: its metadata, and requests to its controllers and brokers.

// Connections to other brokers.
mod connections;
// Requests of clients that the controller answers.
mod envelope;
// Transaction markers for the leaders of partitions.
mod markers;
// Blocks of producer ids.
mod producer_ids;
// Topics that are created at their first use.
mod topic_creation;
// Whether partitions belong to a transaction.
mod verification;

use std::collections::HashSet;
use std::fmt;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex};

use strait_broker_core::lifecycle::{BrokerState, Standing};
use strait_broker_core::metadata::ClusterImage;
use strait_broker_core::replica::{BrokerStatus, Brokers};
use strait_broker_core::topic_partition::coordinator_partition;
use strait_client::Connection;
use strait_wire::message::alter_partition::{AlterPartitionRequest, AlterPartitionResponse};
use strait_wire::message::api_versions::ApiVersion;
use tokio::sync::watch;

pub(crate) use envelope::{ForwardError, Sender};
pub(crate) use verification::Verification;

use crate::quorum::{ControllerConnection, Quorum};
use crate::settings::{Settings, cluster_keys};
use crate::state::replication::{Answer, BrokerEndpoint, ClusterAccess};
use crate::system::clock::monotonic_ms;
use crate::system::tasks::TaskWatch;
use connections::ConnectionPool;
use producer_ids::ProducerIds;

/// This broker's registration, as the controller last confirmed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Registration {
    pub(crate) state: BrokerState,
    pub(crate) epoch: i64,
}

/// What a broker knows of its cluster.
pub(crate) struct Cluster {
    settings: Arc<Settings>,
    pub(crate) quorum: Quorum,
    /// Set before anything of it is put in force.
    pub(crate) images: watch::Sender<Arc<ClusterImage>>,
    pub(crate) registration: watch::Sender<Registration>,
    /// When the last heartbeat was sent that a controller accepted, on the monotonic clock.
    confirmed_ms: AtomicI64,
    pub(crate) tasks: TaskWatch,
    /// What the active controller served when this broker started.
    pub(crate) controller_versions: Vec<ApiVersion>,
    forwarding: ControllerConnection,
    isr_changes: ControllerConnection,
    /// Markers wait for replicas, and must not delay verifications.
    for_markers: ConnectionPool,
    for_verifications: ConnectionPool,
    producer_ids: ProducerIds,
    topics_in_creation: Mutex<HashSet<String>>,
}

impl Cluster {
    pub(crate) fn new(
        settings: Arc<Settings>,
        quorum: Quorum,
        controller_versions: Vec<ApiVersion>,
        tasks: TaskWatch,
    ) -> Self {
        let timeout = settings.millis(cluster_keys::REQUEST_TIMEOUT_MS);
        Self {
            images: watch::Sender::default(),
            registration: watch::Sender::new(Registration { state: BrokerState::Unregistered, epoch: -1 }),
            confirmed_ms: AtomicI64::new(0),
            tasks,
            forwarding: quorum.connection("forwarding", timeout),
            isr_changes: quorum.connection("alter-partition", timeout),
            for_markers: ConnectionPool::default(),
            for_verifications: ConnectionPool::default(),
            producer_ids: ProducerIds::default(),
            topics_in_creation: Mutex::default(),
            controller_versions,
            settings,
            quorum,
        }
    }

    /// The newest metadata.
    pub(crate) fn image(&self) -> Arc<ClusterImage> {
        Arc::clone(&self.images.borrow())
    }

    /// Notes that a controller has accepted the heartbeat that was sent at `sent_ms`.
    pub(crate) fn confirm_session(&self, sent_ms: i64) {
        self.confirmed_ms.store(sent_ms, Ordering::Release);
    }

    pub(crate) fn standing(&self) -> Standing {
        let state = self.registration.borrow().state;
        // The controllers have their own session timeout, which must be longer than this broker's heartbeat interval.
        let interval_ms = self.settings.number(cluster_keys::BROKER_HEARTBEAT_INTERVAL_MS);
        let session_ms = self.settings.number(cluster_keys::BROKER_SESSION_TIMEOUT_MS);
        Standing {
            state,
            is_listed: self.status(self.settings.node_id()).is_some_and(|status| !status.is_fenced),
            silence_ms: monotonic_ms().saturating_sub(self.confirmed_ms.load(Ordering::Acquire)),
            session_timeout_ms: session_ms.max(interval_ms.saturating_mul(2)),
        }
    }

    /// The broker that coordinates a group or a transactional id: the leader of its partition of `topic`.
    pub(crate) fn coordinator(&self, topic: &str, key: &str) -> Option<i32> {
        let image = self.image();
        let partitions = &image.topic_by_name(topic)?.partitions;
        let index = coordinator_partition(key, i32::try_from(partitions.len()).ok()?);
        Some(partitions.get(&index)?.leader).filter(|leader| *leader >= 0)
    }
}

impl Brokers for Cluster {
    fn status(&self, id: i32) -> Option<BrokerStatus> {
        self.images.borrow().broker(id).map(|broker| BrokerStatus {
            epoch: broker.broker_epoch,
            is_fenced: broker.fenced,
            is_shutting_down: broker.in_controlled_shutdown,
        })
    }
}

impl ClusterAccess for Cluster {
    fn broker_epoch(&self) -> i64 {
        self.registration.borrow().epoch
    }

    fn endpoint(&self, id: i32, listener: &str) -> Option<BrokerEndpoint> {
        let image = self.image();
        let broker = image.broker(id).filter(|broker| !broker.fenced)?;
        let endpoint = broker.endpoint(listener)?;
        Some(BrokerEndpoint {
            host: endpoint.host.clone(),
            port: endpoint.port.into(),
            rack: broker.rack.clone(),
        })
    }

    fn connect(&self, id: i32) -> Answer<'_, Connection> {
        Box::pin(async move { self.open_connection(id).await.map_err(|error| error.to_string()) })
    }

    fn alter_partition(&self, request: AlterPartitionRequest) -> Answer<'_, AlterPartitionResponse> {
        Box::pin(async move { self.isr_changes.call(&request).await.map_err(|error| error.to_string()) })
    }
}

/// Without the image, which has credentials.
impl fmt::Debug for Cluster {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Cluster").field("registration", &self.registration).finish_non_exhaustive()
    }
}
