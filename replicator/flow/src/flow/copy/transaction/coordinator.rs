//! The transactional id of a shard, and how an instance takes it over.

use std::time::Duration;

use strait_client::{ClientError, Cluster, ProducerIdentity, TransactionCoordinator};
use strait_replicator_core::copy::{Identity, Route};
use strait_replicator_core::shares::Shard;

use crate::state_topic::{StateError, StateTopic};

/// After this time the coordinator aborts a transaction of a process that is gone; until then readers of committed
/// records wait behind it.
const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Debug, thiserror::Error)]
pub(in crate::flow) enum TransactionError {
    #[error("a transaction request failed: {0}")]
    Client(#[from] ClientError),
    #[error("a transaction request failed: {0}")]
    State(#[from] StateError),
}

impl TransactionError {
    pub(in crate::flow) fn into_state(self) -> StateError {
        match self {
            Self::Client(error) => StateError::Client(error),
            Self::State(error) => error,
        }
    }
}

/// The coordinator of a part's transactions.
pub(in crate::flow) fn coordinator(target: &Cluster, route: &Route, shard: &Shard) -> TransactionCoordinator {
    TransactionCoordinator::new(target.clone(), &route.transactional_id(shard))
}

/// Fences earlier instances, ends what they left open, and publishes the identity before it is used.
pub(in crate::flow) async fn initialize(
    coordinator: &TransactionCoordinator,
    state: &StateTopic,
    route: &Route,
    shard: &Shard,
) -> Result<Identity, TransactionError> {
    let ProducerIdentity { producer_id, producer_epoch } =
        coordinator.init_producer_id(TRANSACTION_TIMEOUT).await?;
    let identity = Identity { producer_id, producer_epoch };
    state.write(vec![route.transactional_producer_record(shard, identity)]).await?;
    Ok(identity)
}
