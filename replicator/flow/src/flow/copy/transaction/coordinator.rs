//! The transactional id of a shard, and how an instance takes it over.

use std::time::Duration;

use strait_client::{ClientError, Cluster, ProducerIdentity, TransactionCoordinator};
use strait_replicator_core::copy::Identity;
use strait_replicator_core::shares::{Shard, Share};

use crate::flow::provenance::producer_entry;
use crate::state_topic::{StateError, StateTopic};

/// After this time the coordinator aborts a transaction of a process that is gone; until then readers of committed
/// records wait behind it.
const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Debug, thiserror::Error)]
pub(in crate::flow) enum TransactionError {
    #[error("transaction: {0}")]
    Client(#[from] ClientError),
    #[error("transaction: {0}")]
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
pub(in crate::flow) fn coordinator(
    target: &Cluster,
    shard: &Shard,
    source_cluster_id: &str,
) -> TransactionCoordinator {
    let flow = &shard.flow;
    // All of a flow begin alike, so that one ACL has them.
    let id = match shard.share {
        None => format!("strait-{flow}-{source_cluster_id}"),
        Some(Share { index, of }) => format!("strait-{flow}-{index}-of-{of}-{source_cluster_id}"),
    };
    TransactionCoordinator::new(target.clone(), &id)
}

/// Fences earlier instances, ends what they left open, and publishes the identity before it is used.
pub(in crate::flow) async fn initialize(
    coordinator: &TransactionCoordinator,
    state: &StateTopic,
    shard: &Shard,
    origin: &str,
    target_cluster_id: &str,
) -> Result<Identity, TransactionError> {
    let ProducerIdentity { producer_id, producer_epoch } =
        coordinator.init_producer_id(TRANSACTION_TIMEOUT).await?;
    let identity = Identity { producer_id, producer_epoch };
    state.write(vec![producer_entry(&shard.to_string(), origin, true, identity, target_cluster_id)]).await?;
    Ok(identity)
}
