//! Coordinators of groups and transactional ids.

use futures_util::future::join_all;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::find_coordinator::FindCoordinatorRequest;
use tokio::sync::Mutex;

use super::{Cluster, SILENCE};
use crate::connection::{Call, Connection};
use crate::error::{BrokerError, ClientError, ConnectionError, check_code};
use crate::retry::retry;

/// From this version on a request can have many keys.
const MANY_KEYS_VERSION: i16 = 4;
/// Requests in flight to a broker that is too old for that.
const SINGLE_LOOKUPS_IN_FLIGHT: usize = 16;
/// Kafka's `CoordinatorType`.
const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;

/// A group or a transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CoordinatorKey {
    Group(String),
    Transaction(String),
}

impl CoordinatorKey {
    fn parts(&self) -> (i8, &String) {
        match self {
            Self::Group(id) => (GROUP, id),
            Self::Transaction(id) => (TRANSACTION, id),
        }
    }
}

/// The coordinator of each key, by broker id.
pub(crate) type Coordinators = Vec<(String, Result<i32, BrokerError>)>;

impl Cluster {
    /// The broker id of the coordinator of `key`.
    pub async fn find_coordinator(&self, key: &CoordinatorKey) -> Result<i32, ClientError> {
        retry(self.config().operation_timeout, move || self.find_coordinator_once(key)).await
    }

    async fn find_coordinator_once(&self, key: &CoordinatorKey) -> Result<i32, ClientError> {
        let (connection, version) = self.connection_for_lookup().await?;
        let (key_type, id) = key.parts();
        let found = self.look_up(&connection, version, key_type, std::slice::from_ref(id)).await?;
        let found = found.into_iter().find(|(key, _)| key == id).map(|(_, coordinator)| coordinator);
        let missing = BrokerError { code: ErrorCode::COORDINATOR_NOT_AVAILABLE, message: None };
        found.unwrap_or(Err(missing)).map_err(ClientError::refused::<FindCoordinatorRequest>)
    }

    /// Looks up the coordinators of many groups, in one request where the broker supports that.
    pub(crate) async fn find_group_coordinators(
        &self,
        groups: &[String],
    ) -> Result<Coordinators, ClientError> {
        let (connection, version) = self.connection_for_lookup().await?;
        if version >= MANY_KEYS_VERSION {
            return self.look_up(&connection, version, GROUP, groups).await;
        }
        let mut found = Coordinators::with_capacity(groups.len());
        for groups in groups.chunks(SINGLE_LOOKUPS_IN_FLIGHT) {
            let keys: Vec<CoordinatorKey> = groups.iter().cloned().map(CoordinatorKey::Group).collect();
            let lookups: Vec<_> = keys.iter().map(|key| self.find_coordinator(key)).collect();
            for (group, coordinator) in groups.iter().zip(join_all(lookups).await) {
                let coordinator = match coordinator {
                    Err(ClientError::Broker { error, .. }) => Err(error),
                    other => Ok(other?),
                };
                found.push((group.clone(), coordinator));
            }
        }
        Ok(found)
    }

    async fn connection_for_lookup(&self) -> Result<(Connection, i16), ClientError> {
        let connection = match self.any_broker().await {
            Ok(connection) => connection,
            Err(error) => {
                self.refresh(Some(&[])).await?;
                return Err(error);
            }
        };
        let version = connection.version_of::<FindCoordinatorRequest>().map_err(ConnectionError::from)?;
        Ok((connection, version))
    }

    /// One request; only the first key before `MANY_KEYS_VERSION`. Refreshes the metadata when it lacks a coordinator.
    async fn look_up(
        &self,
        connection: &Connection,
        version: i16,
        key_type: i8,
        keys: &[String],
    ) -> Result<Coordinators, ClientError> {
        let first = keys.first().cloned().unwrap_or_default();
        let (key, coordinator_keys) = match version {
            MANY_KEYS_VERSION.. => (String::new(), keys.to_vec()),
            _ => (first.clone(), Vec::new()),
        };
        let request = FindCoordinatorRequest { key, key_type, coordinator_keys };
        let response = connection.call_at(&request, version).await?;
        let found: Coordinators = if version < MANY_KEYS_VERSION {
            let outcome = check_code(response.error_code, response.error_message);
            vec![(first, outcome.map(|()| response.node_id))]
        } else {
            let coordinators = response.coordinators.into_iter();
            coordinators
                .map(|found| {
                    let outcome = check_code(found.error_code, found.error_message);
                    (found.key, outcome.map(|()| found.node_id))
                })
                .collect()
        };
        let known = self.metadata().await;
        let is_unknown = |id: &i32| !known.brokers.contains_key(id);
        if found.iter().any(|(_, coordinator)| coordinator.as_ref().is_ok_and(is_unknown)) {
            self.refresh(Some(&[])).await?;
        }
        Ok(found)
    }
}

/// Calls the coordinator of one key, and looks it up again when it has moved.
#[derive(Debug)]
pub(crate) struct Coordinator {
    cluster: Cluster,
    key: CoordinatorKey,
    /// The broker id of the coordinator, while it is known.
    node: Mutex<Option<i32>>,
}

impl Coordinator {
    pub(crate) fn new(cluster: Cluster, key: CoordinatorKey) -> Self {
        Self { cluster, key, node: Mutex::new(None) }
    }

    /// Calls the coordinator, with retries within the cluster's operation timeout. `check` finds the error in a
    /// response.
    pub(crate) async fn call<R: Call>(
        &self,
        request: &R,
        highest: i16,
        check: impl Fn(&R::Response) -> Result<(), BrokerError>,
    ) -> Result<R::Response, ClientError> {
        let check = &check;
        retry(self.timeout(), move || self.call_once(request, highest, check)).await
    }

    /// The same on a new connection. A broker answers each connection's requests in order, so a JoinGroup that nobody waits for any
    /// longer would hold this call up.
    pub(crate) async fn call_apart<R: Call>(
        &self,
        request: &R,
        highest: i16,
        check: impl Fn(&R::Response) -> Result<(), BrokerError>,
    ) -> Result<R::Response, ClientError> {
        Self::new(Cluster::connect(self.cluster.config().clone()).await?, self.key.clone())
            .call(request, highest, check)
            .await
    }

    /// Of a call with all its retries.
    pub(crate) fn timeout(&self) -> std::time::Duration {
        self.cluster.config().operation_timeout
    }

    /// The same without retries.
    pub(crate) async fn call_once<R: Call>(
        &self,
        request: &R,
        highest: i16,
        check: &impl Fn(&R::Response) -> Result<(), BrokerError>,
    ) -> Result<R::Response, ClientError> {
        let outcome = self
            .send(request, highest)
            .await
            .and_then(|response| check(&response).map_err(ClientError::refused::<R>).map(|()| response));
        if outcome.as_ref().is_err_and(may_have_moved) {
            self.forget().await;
        }
        outcome
    }

    /// The same, but it fails as soon as another broker has become the coordinator. One whose machine is lost closes no connection,
    /// and a member's session at its successor would expire before the request's timeout.
    pub(crate) async fn call_unless_replaced<R: Call>(
        &self,
        request: &R,
        highest: i16,
        check: &impl Fn(&R::Response) -> Result<(), BrokerError>,
    ) -> Result<R::Response, ClientError> {
        let has_others = self.cluster.metadata().await.brokers.len() > 1;
        // The broker that is asked for the coordinator can be lost too.
        if has_others && tokio::time::timeout(SILENCE, self.node()).await.is_err() {
            self.cluster.refresh(Some(&[])).await?;
        }
        let asked = self.node().await?;
        let replaced = async {
            loop {
                tokio::time::sleep(SILENCE).await;
                // The refresh finds a broker that answers, which is then asked first.
                if self.cluster.refresh(Some(&[])).await.is_ok()
                    && self.cluster.find_coordinator_once(&self.key).await.is_ok_and(|found| found != asked)
                {
                    return;
                }
            }
        };
        tokio::select! {
            biased;
            answer = self.call_once(request, highest, check) => answer,
            () = replaced, if has_others => {
                self.forget().await;
                Err(ClientError::refused::<R>(BrokerError { code: ErrorCode::NOT_COORDINATOR, message: None }))
            }
        }
    }

    async fn send<R: Call>(&self, request: &R, highest: i16) -> Result<R::Response, ClientError> {
        Ok(self.connection().await?.call_up_to(request, highest).await?)
    }

    /// The shared control connection to the coordinator.
    pub(crate) async fn connection(&self) -> Result<Connection, ClientError> {
        self.connect_with(|node| self.cluster.connection_to(node)).await
    }

    /// The connection that `open` returns for the coordinator's broker id. If that broker cannot be reached or has left the cluster,
    /// the next call looks the coordinator up again.
    pub(crate) async fn connect_with<F: Future<Output = Result<Connection, ClientError>>>(
        &self,
        open: impl FnOnce(i32) -> F,
    ) -> Result<Connection, ClientError> {
        let opened = open(self.node().await?).await;
        if opened.is_err() {
            self.forget().await;
        }
        opened
    }

    async fn node(&self) -> Result<i32, ClientError> {
        let mut node = self.node.lock().await;
        match *node {
            Some(known) => Ok(known),
            None => Ok(*node.insert(self.cluster.find_coordinator_once(&self.key).await?)),
        }
    }

    /// The next call looks the coordinator up again.
    pub(crate) async fn forget(&self) {
        *self.node.lock().await = None;
    }
}

fn may_have_moved(error: &ClientError) -> bool {
    match error {
        ClientError::Broker { error, .. } => {
            matches!(error.code, ErrorCode::NOT_COORDINATOR | ErrorCode::COORDINATOR_NOT_AVAILABLE)
        }
        _ => true,
    }
}
