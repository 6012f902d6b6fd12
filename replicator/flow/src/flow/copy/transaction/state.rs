//! The flow's transaction: batches that sequences can't protect are committed together with their positions.
//!
//! A target forgets a producer by the time of its records, so that a batch of old records could be written twice; and
//! records of a compacted source can't be counted again. A transaction's coordinator fences what is left of an earlier
//! instance, and positions that are committed with the data need no counting.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use strait_client::{ClientError, Cluster, ProducerIdentity, TransactionCoordinator, TransactionResult};
use strait_replicator_core::copy::{Identity, Sequence};
use strait_replicator_core::shares::{Shard, Share};
use strait_replicator_core::state_record::{Key, Value};

use crate::flow::copy::map_chunks::Stored;
use crate::flow::provenance::producer_entry;
use crate::state_topic::{StateError, StateTopic};

/// After this time the coordinator aborts a transaction of a process that is gone; until then readers of committed
/// records wait behind it.
const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::flow) enum Phase {
    #[default]
    Idle,
    /// A new epoch of the producer is asked for; it ends what was open.
    Initializing,
    Open {
        /// When its first partitions had joined.
        since_ms: Option<u64>,
    },
    /// Nothing more is taken in; what is in flight is waited for.
    Draining,
    Committing,
    /// The target does not let us have transactions.
    Unavailable,
}

/// The flow's transaction.
#[derive(Default)]
pub(in crate::flow) struct Transaction {
    pub(in crate::flow) phase: Phase,
    pub(in crate::flow) coordinator: Option<Rc<TransactionCoordinator>>,
    pub(in crate::flow) id: String,
    pub(in crate::flow) identity: Option<ProducerIdentity>,
    /// Partitions that are part of it, with the generation in which they joined.
    pub(in crate::flow) members: BTreeMap<usize, u64>,
    pub(in crate::flow) joining: BTreeMap<usize, u64>,
    pub(in crate::flow) wanting: BTreeSet<usize>,
    pub(in crate::flow) has_failed: bool,
    /// Of our batches in the state topic, under the transactional producer.
    pub(in crate::flow) state_sequence: i64,
}

pub(in crate::flow) enum TransactionEvent {
    Initialized(Result<ProducerIdentity, TransactionError>),
    Joined(Result<(), ClientError>),
    Committed(Stored, Result<Option<ProducerIdentity>, TransactionError>),
}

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

impl Transaction {
    /// The transactional id, for produce requests.
    pub(in crate::flow) fn id(&self) -> Option<String> {
        Some(self.id.clone())
    }

    pub(in crate::flow) fn is_idle(&self) -> bool {
        matches!(self.phase, Phase::Idle | Phase::Unavailable)
    }

    /// It is on its way, or a partition wants one.
    pub(in crate::flow) fn is_needed(&self) -> bool {
        !self.is_idle() || !self.wanting.is_empty()
    }

    pub(in crate::flow) fn is_committing(&self) -> bool {
        self.phase == Phase::Committing
    }

    pub(in crate::flow) fn is_unavailable(&self) -> bool {
        self.phase == Phase::Unavailable
    }

    /// Whether batches of a partition may be produced in it now.
    pub(in crate::flow) fn takes(&self, index: usize, generation: u64) -> bool {
        matches!(self.phase, Phase::Open { .. })
            && !self.has_failed
            && self.members.get(&index) == Some(&generation)
    }

    /// A partition has batches for a transaction.
    pub(in crate::flow) fn want(&mut self, index: usize) {
        self.wanting.insert(index);
    }

    /// A batch of a member failed, or the member is gone: nothing of the transaction may be committed.
    pub(in crate::flow) fn on_failure(&mut self, index: usize) {
        self.wanting.remove(&index);
        if self.members.contains_key(&index) || self.joining.contains_key(&index) {
            self.has_failed = true;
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
) -> Result<ProducerIdentity, TransactionError> {
    let identity = coordinator.init_producer_id(TRANSACTION_TIMEOUT).await?;
    let ProducerIdentity { producer_id, producer_epoch } = identity;
    let published = Identity { producer_id, producer_epoch };
    state.write(vec![producer_entry(&shard.to_string(), origin, true, published, target_cluster_id)]).await?;
    Ok(identity)
}

/// Writes positions into the transaction and commits it.
/// Gives the identity for the next transaction; none after a retry, since the first request could still arrive and end that one.
pub(in crate::flow) async fn commit(
    coordinator: &TransactionCoordinator,
    state: &StateTopic,
    identity: ProducerIdentity,
    sequence: Sequence,
    records: Vec<(Key, Value)>,
) -> Result<Option<ProducerIdentity>, TransactionError> {
    if !records.is_empty() {
        state.write_in_transaction(coordinator.transactional_id(), identity, sequence, &records).await?;
    }
    if coordinator.end_once(identity, TransactionResult::Commit).await.is_ok() {
        return Ok(Some(identity));
    }
    coordinator.end(identity, TransactionResult::Commit).await?;
    Ok(None)
}
