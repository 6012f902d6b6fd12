//! What all connections of a broker share.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use strait_wire::error_code::ErrorCode;
use tokio::sync::watch;

use crate::settings::{Settings, broker_keys};
use crate::state::authorizer::SharedAuthorizer;
use crate::state::client_quotas::ClientQuotas;
use crate::state::cluster::Cluster;
use crate::state::controller::Controller;
use crate::state::counters::{ErrorCounts, FetchedBytes, RequestCounts, RequestDurations};
use crate::state::decompressors::Decompressors;
use crate::state::fetch_session::FetchSessions;
use crate::state::groups::GroupCoordinator;
use crate::state::memory::{ResponseMemory, request_memory};
use crate::state::replication::Replication;
use crate::state::topics::Topics;
use crate::state::transactions::TransactionCoordinator;
use crate::system::tasks::TaskWatch;
use crate::system::threads::blocking;

/// A running broker.
#[derive(Debug)]
pub(crate) struct Node {
    pub(crate) settings: Arc<Settings>,
    pub(crate) cluster_id: String,
    pub(crate) id: i32,
    pub(crate) controller: Controller,
    /// None on a single node.
    pub(crate) cluster: Option<Arc<Cluster>>,
    pub(crate) authorizer: Arc<SharedAuthorizer>,
    pub(crate) quotas: Arc<ClientQuotas>,
    pub(crate) topics: Arc<Topics>,
    /// Set before the first request in a cluster, never on a single node.
    pub(crate) replication: OnceLock<Arc<Replication>>,
    pub(crate) fetch_sessions: FetchSessions,
    pub(crate) groups: Arc<GroupCoordinator>,
    pub(crate) transactions: TransactionCoordinator,
    pub(crate) requests: RequestCounts,
    pub(crate) request_durations: RequestDurations,
    pub(crate) errors: ErrorCounts,
    pub(crate) fetched: FetchedBytes,
    pub(crate) request_memory: Arc<strait_server::FrameMemory>,
    pub(crate) response_memory: Arc<ResponseMemory>,
    pub(crate) decompressors: Decompressors,
    pub(crate) tasks: TaskWatch,
    producer_ids: Mutex<Range<i64>>,
    stopping: watch::Sender<bool>,
}

impl Node {
    pub(crate) fn new(
        settings: Arc<Settings>,
        cluster_id: String,
        controller: Controller,
        cluster: Option<Arc<Cluster>>,
        tasks: TaskWatch,
    ) -> Self {
        let groups = GroupCoordinator::new(&settings, controller.topics(), controller.group_configs());
        let groups = Arc::new(groups);
        Self {
            cluster_id,
            id: settings.node_id(),
            fetch_sessions: FetchSessions::new(
                settings.size(broker_keys::MAX_INCREMENTAL_FETCH_SESSION_CACHE_SLOTS),
            ),
            transactions: TransactionCoordinator::new(
                &settings,
                controller.topics(),
                &groups,
                cluster.clone(),
            ),
            cluster,
            groups,
            topics: Arc::clone(controller.topics()),
            authorizer: Arc::clone(controller.authorizer()),
            quotas: Arc::clone(controller.quotas()),
            controller,
            request_memory: Arc::new(request_memory(&settings)),
            response_memory: Arc::new(ResponseMemory::new(&settings)),
            settings,
            replication: OnceLock::new(),
            requests: RequestCounts::default(),
            request_durations: RequestDurations::default(),
            errors: ErrorCounts::default(),
            fetched: FetchedBytes::default(),
            decompressors: Decompressors::default(),
            tasks,
            producer_ids: Mutex::new(0..0),
            stopping: watch::Sender::new(false),
        }
    }

    /// Ends all waiting. Clients have to look for another broker.
    pub(crate) fn stop(&self) {
        self.stopping.send_replace(true);
    }

    pub(crate) fn is_stopping(&self) -> bool {
        *self.stopping.borrow()
    }

    /// Completes when the broker stops.
    pub(crate) async fn stopped(&self) {
        // The sender lives as long as the broker.
        let _ = self.stopping.subscribe().wait_for(|stops| *stops).await;
    }

    /// Removes folders of deleted partitions after a while. Those that are left at a stop are removed at the next start.
    pub(crate) fn remove_later(self: &Arc<Self>, folders: Vec<PathBuf>, delay: Duration) {
        let node = Arc::clone(self);
        tokio::spawn(self.tasks.finite("removal of deleted partitions", async move {
            tokio::time::sleep(delay).await;
            blocking(|| folders.iter().for_each(|folder| node.controller.remove_folder(folder)));
        }));
    }

    /// Coordinators unload partitions of their topics that are deleted or led elsewhere, and load new ones.
    pub(crate) fn follow_coordinated_topics(&self) {
        self.groups.follow_topic();
        self.groups.move_misplaced();
        self.transactions.follow_topic();
        self.transactions.move_misplaced();
    }

    /// In a cluster: the number of partitions of a coordinator's topic. The first request has it created.
    pub(crate) fn coordinator_partitions(
        &self,
        cluster: &Arc<Cluster>,
        topic: &str,
    ) -> Result<usize, ErrorCode> {
        self.topics.by_name(topic).map(|topic| topic.partitions.len()).ok_or_else(|| {
            cluster.create_topic(self.controller.internal(topic), None);
            ErrorCode::COORDINATOR_NOT_AVAILABLE
        })
    }

    /// A new producer id.
    pub(crate) fn next_producer_id(&self) -> Result<i64, ErrorCode> {
        let mut ids = self.producer_ids.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(id) = ids.next() {
            return Ok(id);
        }
        *ids = match &self.cluster {
            Some(cluster) => cluster.take_producer_ids().ok_or(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)?,
            None => blocking(|| self.controller.allocate_producer_ids()).map_err(|error| {
                tracing::warn!(%error, "failed to allocate a block of producer ids");
                ErrorCode::COORDINATOR_NOT_AVAILABLE
            })?,
        };
        ids.next().ok_or(ErrorCode::COORDINATOR_NOT_AVAILABLE)
    }
}
