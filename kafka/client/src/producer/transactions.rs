//! The transactional API of the producer (KIP-98), with offsets of a consumer (KIP-447).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use strait_wire::error_code::{ErrorClass, ErrorCode};
use strait_wire::message::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
    TxnOffsetCommitResponse,
};

use super::error::ProducerError;
use super::handle::Producer;
use super::transaction_state::Phase;
use super::verdict::is_fatal;
use crate::admin::ProducerIdentity;
use crate::cluster::{Coordinator, CoordinatorKey};
use crate::consumer::{ConsumerGroupMetadata, Offsets};
use crate::error::{BrokerError, ClientError};
use crate::retry::first_final_error;
use crate::transaction::{TransactionCoordinator, TransactionResult};

/// From the next version on the commit adds the group to the transaction (KIP-890).
const OFFSET_COMMIT_VERSION: i16 = 4;

impl Producer {
    /// Fences earlier producers with this transactional id and aborts their open transaction. To be called once, before
    /// the first transaction.
    pub async fn init_transactions(&self) -> Result<(), ProducerError> {
        let coordinator = self.coordinator()?;
        self.shared.state().transaction.check_init()?;
        let identity = coordinator.init_producer_id(self.transaction_timeout()).await;
        let identity = identity.map_err(|error| self.on_refused(error))?;
        let mut state = self.shared.state();
        state.identity = Some(identity);
        state.transaction.on_initialized();
        Ok(())
    }

    pub fn begin_transaction(&self) -> Result<(), ProducerError> {
        self.coordinator()?;
        self.shared.state().transaction.begin()
    }

    /// Sends all records and commits the transaction. After an abortable error, abort it; after a timeout, repeat the
    /// commit.
    pub async fn commit_transaction(&self) -> Result<(), ProducerError> {
        self.coordinator()?;
        self.shared.state().transaction.commit()?;
        self.flush().await;
        if let Some(error) = self.shared.state().transaction.failure() {
            return Err(error);
        }
        self.end(TransactionResult::Commit).await
    }

    /// Aborts the transaction. Records that were not sent yet are dropped.
    pub async fn abort_transaction(&self) -> Result<(), ProducerError> {
        self.coordinator()?;
        self.shared.state().transaction.abort()?;
        self.shared.abort_unsent();
        self.flush().await;
        self.end(TransactionResult::Abort).await
    }

    /// Commits offsets of the consumer's group with the transaction. Each is that of the next record to read. Fails
    /// when the consumer is not a member of the group any more; abort the transaction then.
    pub async fn send_offsets_to_transaction(
        &self,
        offsets: Offsets,
        group: ConsumerGroupMetadata,
    ) -> Result<(), ProducerError> {
        let coordinator = self.coordinator()?;
        let identity = {
            let mut state = self.shared.state();
            state.transaction.check_open("committing offsets")?;
            if offsets.is_empty() {
                return Ok(());
            }
            state.transaction.started = true;
            state.identity.ok_or(ProducerError::NotTransactional)?
        };
        let added = coordinator.add_offsets(identity, &group.group_id).await;
        added.map_err(|error| self.on_refused(error))?;
        self.shared.state().transaction.confirmed = true;
        let key = CoordinatorKey::Group(group.group_id.clone());
        let request = offsets_request(coordinator.transactional_id(), identity, &offsets, group);
        let group = Coordinator::new(self.cluster.clone(), key);
        let committed = group.call(&request, OFFSET_COMMIT_VERSION, first_error).await;
        committed.map(drop).map_err(|error| self.on_refused(error))
    }

    async fn end(&self, result: TransactionResult) -> Result<(), ProducerError> {
        let coordinator = self.coordinator()?;
        let (started, identity) = {
            let state = self.shared.state();
            (state.transaction.started, state.identity)
        };
        if let Some(identity) = identity.filter(|_| started)
            && let Err(error) = coordinator.end(identity, result).await
        {
            let code = if let ClientError::Broker { error, .. } = &error { Some(error.code) } else { None };
            if !self.shared.state().transaction.is_aborted_despite(code) {
                return Err(self.on_refused(error));
            }
        }
        // After the flush, as batches can fail until then.
        if self.shared.state().transaction.bump {
            self.raise_epoch(coordinator).await?;
        }
        self.shared.state().transaction.on_ended();
        Ok(())
    }

    /// After a failure the sequences have gaps, so they restart with a new epoch.
    async fn raise_epoch(&self, coordinator: &TransactionCoordinator) -> Result<(), ProducerError> {
        let Some(identity) = self.shared.state().identity else { return Ok(()) };
        let raised = coordinator.bump_epoch(self.transaction_timeout(), identity).await;
        let raised = raised.map_err(|error| self.on_refused(error))?;
        let mut state = self.shared.state();
        state.identity = Some(raised);
        state.accumulator.queues().for_each(|(_, _, queue)| queue.sequences.restart(raised));
        Ok(())
    }

    pub(crate) fn coordinator(&self) -> Result<&TransactionCoordinator, ProducerError> {
        self.coordinator.as_deref().ok_or(ProducerError::NotTransactional)
    }

    fn transaction_timeout(&self) -> Duration {
        let timeout_ms = i64::from(self.shared.config.transaction_timeout_ms);
        Duration::from_millis(timeout_ms.max(0).unsigned_abs())
    }

    /// Some errors of a coordinator are fatal, others fail the transaction. After a timeout the call can be repeated.
    pub(crate) fn on_refused(&self, error: ClientError) -> ProducerError {
        let is_late = matches!(error, ClientError::Deadline { .. } | ClientError::Bootstrap { .. });
        let error = ProducerError::from(error);
        if is_late {
            return error;
        }
        // A fenced consumer fails the transaction, not the producer.
        let fences =
            |code: ErrorCode| code.class() == ErrorClass::Fenced && code != ErrorCode::FENCED_INSTANCE_ID;
        let fenced = error.code().is_some_and(fences);
        let fatal = fenced || error.code().is_some_and(is_fatal);
        let mut state = self.shared.state();
        let initializing = matches!(state.transaction.phase, Phase::Uninitialized);
        state.transaction.on_failure(Arc::new(error.clone()), fatal && !initializing);
        state.transaction.failure().unwrap_or(error)
    }
}

fn offsets_request(
    transactional_id: &str,
    identity: ProducerIdentity,
    offsets: &Offsets,
    group: ConsumerGroupMetadata,
) -> TxnOffsetCommitRequest {
    let mut topics: BTreeMap<&str, Vec<TxnOffsetCommitRequestPartition>> = BTreeMap::new();
    for ((topic, partition_index), committed) in offsets {
        topics.entry(topic).or_default().push(TxnOffsetCommitRequestPartition {
            partition_index: *partition_index,
            committed_offset: committed.offset,
            committed_leader_epoch: committed.leader_epoch.unwrap_or(-1),
            committed_metadata: Some(committed.metadata.clone()),
        });
    }
    let topics = topics.into_iter();
    let topics =
        topics.map(|(name, partitions)| TxnOffsetCommitRequestTopic { name: name.to_owned(), partitions });
    TxnOffsetCommitRequest {
        transactional_id: transactional_id.to_owned(),
        group_id: group.group_id,
        producer_id: identity.producer_id,
        producer_epoch: identity.producer_epoch,
        generation_id: group.generation_id,
        member_id: group.member_id,
        group_instance_id: group.group_instance_id,
        topics: topics.collect(),
    }
}

fn first_error(response: &TxnOffsetCommitResponse) -> Result<(), BrokerError> {
    let partitions = response.topics.iter().flat_map(|topic| {
        let name = topic.name.as_str();
        topic.partitions.iter().map(move |partition| (name, partition.partition_index, partition.error_code))
    });
    first_final_error(partitions)
}
