//! The requests by which an instance takes a transactional id over, and finds out that one is blocked.

use std::time::Duration;

use strait_client::{
    ClientError, Cluster, Connection, ProducerIdentity, TransactionCoordinator, TransactionResult,
};
use strait_replicator_core::copy::{Identity, Route, TransactionalId};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::add_partitions_to_txn::AddPartitionsToTxnRequest;
use strait_wire::message::end_txn::EndTxnRequest;
use tokio::time::{sleep, timeout};
use tracing::warn;

use crate::state_topic::{Isolation, StateError, StateTopic, StateView};

/// After this time the coordinator aborts a transaction of a process that is gone; until then readers of committed
/// records wait behind it.
const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(20);
/// Long enough for a new cluster to create its transaction log.
const INITIALIZATION_LIMIT: Duration = Duration::from_secs(15);
/// Markers are written within milliseconds. An id counts as blocked if its transaction is still ending at two looks this far apart.
const MARKER_PATIENCE: Duration = Duration::from_secs(1);

#[derive(Debug, thiserror::Error)]
pub(in crate::flow) enum TransactionError {
    #[error("a transaction request failed: {0}")]
    Client(#[from] ClientError),
    #[error("a transaction request failed: {0}")]
    State(#[from] StateError),
    #[error("another instance has taken over the flow")]
    TakenOver,
    #[error("the target does not offer transactions")]
    NotOffered,
    #[error(
        "no transaction coordinator of the target has answered within {INITIALIZATION_LIMIT:?}; check that its brokers can create and \
         write the topic __transaction_state"
    )]
    NoCoordinator,
    /// With the error of the last commit.
    #[error("several commits have failed in a row, so the next transaction is delayed: {0}")]
    CommitsFail(String),
    /// With the partitions that lack their marker.
    #[error(
        "an earlier transaction cannot end, because the target cannot write its marker to every partition"
    )]
    Blocked(Vec<(String, i32)>),
}

impl TransactionError {
    /// The broker's error, if it has answered.
    pub(super) fn code(&self) -> Option<ErrorCode> {
        if let Self::Client(ClientError::Broker { error, .. }) = self { Some(error.code) } else { None }
    }
}

/// Whether a broker has the requests that transactions need. Some managed services do not.
pub fn offers_transactions(connection: &Connection) -> bool {
    connection.version_of::<AddPartitionsToTxnRequest>().is_ok()
        && connection.version_of::<EndTxnRequest>().is_ok()
}

/// What has become of an earlier instance's transactional id at a start.
pub(in crate::flow) enum Fencing {
    /// Its transaction has ended.
    Done(Box<Coordinator>, Identity),
    Blocked,
    /// It remains to be fenced.
    Failed(TransactionalId),
}

/// The coordinator of one transactional id, with the state topic in which its producer ids are published.
pub(in crate::flow) struct Coordinator {
    pub(super) id: TransactionalId,
    pub(super) client: TransactionCoordinator,
    route: Route,
    state: StateTopic,
}

impl Coordinator {
    pub(in crate::flow) fn new(
        target: &Cluster,
        state: &StateTopic,
        route: &Route,
        id: TransactionalId,
    ) -> Self {
        let client = TransactionCoordinator::new(target.clone(), &id.name(route));
        Self { id, client, route: route.clone(), state: state.clone() }
    }

    /// Fences earlier instances, ends what they left open, and publishes the identity before it is used.
    pub(super) async fn initialize(&self) -> Result<Identity, TransactionError> {
        let initialized = self.unless_blocked(self.client.init_producer_id(TRANSACTION_TIMEOUT));
        let ProducerIdentity { producer_id, producer_epoch } = timeout(INITIALIZATION_LIMIT, initialized)
            .await
            .map_err(|_| TransactionError::NoCoordinator)??;
        let identity = Identity { producer_id, producer_epoch };
        self.state.write(vec![self.route.transactional_producer_record(&self.id, identity)]).await?;
        Ok(identity)
    }

    /// A worker group hands a shard over before its lease has expired, so a new epoch may have fenced a later owner, which ignores the
    /// positions of this `generation`. An instance that claims the shard after this check finds the published id, and fences it.
    pub(super) async fn check_owner(
        &self,
        owners: &mut StateView,
        generation: i64,
    ) -> Result<(), TransactionError> {
        self.state.catch_up(owners, Isolation::OutsideTransactions).await?;
        match owners.state.owner(&self.id.shard.to_string()) {
            Some(owner) if owner.generation > generation => Err(TransactionError::TakenOver),
            _ => Ok(()),
        }
    }

    /// Ends what an earlier instance left open under this id, and fences that instance. A blocked id keeps its epoch: its transaction
    /// is decided already, and only the lease keeps the earlier instance from beginning another one.
    pub(super) async fn fence(&self) -> Result<(), TransactionError> {
        match self.initialize().await {
            Ok(_) | Err(TransactionError::Blocked(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Like [`Self::fence`], for a start.
    pub(in crate::flow) async fn try_to_fence(self) -> Fencing {
        match self.initialize().await {
            Ok(identity) => Fencing::Done(Box::new(self), identity),
            Err(TransactionError::Blocked(_)) => Fencing::Blocked,
            Err(error) => {
                warn!(
                    transactional_id = self.client.transactional_id(), %error,
                    "failed to end the transaction of the flow's previous owner; records that need no transaction are copied meanwhile"
                );
                Fencing::Failed(self.id)
            }
        }
    }

    /// Writes a marker to these partitions, and returns the next identity. `identity` must be the newest one, and have no open transaction.
    pub(in crate::flow) async fn write_markers(
        &self,
        identity: Identity,
        partitions: &[(String, i32)],
        result: TransactionResult,
    ) -> Result<Identity, TransactionError> {
        let producer = super::producer(identity);
        self.unless_blocked(self.client.add_partitions(producer, partitions)).await?;
        self.client.end(producer, result).await?;
        // Unlike the request that ends a transaction, this returns only when the markers are written.
        self.initialize().await
    }

    /// Gives a request up if the coordinator keeps refusing it because the previous transaction cannot end.
    pub(super) async fn unless_blocked<T>(
        &self,
        request: impl Future<Output = Result<T, ClientError>>,
    ) -> Result<T, TransactionError> {
        tokio::select! {
            biased;
            answer = request => Ok(answer?),
            partitions = self.until_blocked() => Err(TransactionError::Blocked(partitions)),
        }
    }

    async fn until_blocked(&self) -> Vec<(String, i32)> {
        let mut was_ending = false;
        loop {
            sleep(MARKER_PATIENCE).await;
            // No other id would help if the state topic itself could not be written.
            let lacking = self.lacking_markers().await.ok().flatten();
            match lacking.filter(|partitions| partitions.iter().all(|(topic, _)| topic != self.state.name()))
            {
                Some(partitions) if was_ending => return partitions,
                lacking => was_ending = lacking.is_some(),
            }
        }
    }

    /// The partitions that lack their marker, if the id's transaction is decided and has not ended.
    pub(super) async fn lacking_markers(&self) -> Result<Option<Vec<(String, i32)>>, ClientError> {
        match self.client.describe().await {
            Ok(found) => Ok(["PrepareCommit", "PrepareAbort"]
                .contains(&found.state.as_str())
                .then_some(found.partitions)),
            Err(ClientError::Broker { error, .. }) if error.code == ErrorCode::TRANSACTIONAL_ID_NOT_FOUND => {
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }
}
