//! Before a transaction's first write to a partition its leader asks the coordinator to add the partition, or whether the
//! client has added it (KIP-890, `AddPartitionsToTxnManager`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use strait_broker_core::producer_state::VerificationGuard;
use strait_broker_core::topic_partition::{TopicPartition, by_topic};
use strait_broker_core::transactions::ProducerIdentity;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use tokio::time::Instant;

use super::Cluster;
use crate::settings::cluster_keys::{
    ADD_PARTITIONS_TO_TXN_RETRY_BACKOFF_MAX_MS, ADD_PARTITIONS_TO_TXN_RETRY_BACKOFF_MS,
};
use crate::state::partition::Partition;
use crate::state::topics::TRANSACTION_TOPIC;
use crate::system::clock::now_ms;

/// The transaction of some writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Verification<'a> {
    pub(crate) transactional_id: &'a str,
    pub(crate) producer: ProducerIdentity,
    /// The client leaves it to the leader to add partitions.
    pub(crate) adds: bool,
}

impl Verification<'_> {
    /// The partition's guard for a write with this sequence. It is another one after each marker of the producer.
    pub(crate) fn guard(&self, partition: &Partition, sequence: i32) -> VerificationGuard {
        let producer = (self.producer.producer_id, self.producer.producer_epoch);
        partition.verify(producer, sequence, self.adds, now_ms())
    }
}

type Verified = Result<VerificationGuard, ErrorCode>;

impl Cluster {
    /// For each write, given by partition and first sequence, the guard under which it may be appended. Waits a short while
    /// for the producer's previous transaction to complete.
    pub(crate) async fn verify(
        &self,
        transaction: Verification<'_>,
        writes: &[(Arc<Partition>, i32)],
    ) -> Vec<Verified> {
        let began = Instant::now();
        loop {
            let verified = self.verify_once(transaction, writes).await;
            if !verified.contains(&Err(ErrorCode::CONCURRENT_TRANSACTIONS))
                || began.elapsed() >= self.settings.millis(ADD_PARTITIONS_TO_TXN_RETRY_BACKOFF_MAX_MS)
            {
                return verified;
            }
            tokio::time::sleep(self.settings.millis(ADD_PARTITIONS_TO_TXN_RETRY_BACKOFF_MS)).await;
        }
    }

    async fn verify_once(
        &self,
        transaction: Verification<'_>,
        writes: &[(Arc<Partition>, i32)],
    ) -> Vec<Verified> {
        let name = |partition: &Partition| TopicPartition::new(&partition.topic, partition.index);
        let guards: Vec<_> =
            writes.iter().map(|(partition, sequence)| transaction.guard(partition, *sequence)).collect();
        let new = writes.iter().zip(&guards).filter(|(_, guard)| **guard != VerificationGuard::Ongoing);
        let new: BTreeSet<_> = new.map(|((partition, _), _)| name(partition)).collect();
        if new.is_empty() {
            return guards.into_iter().map(Ok).collect();
        }
        let codes = self.ask_coordinator(transaction, &new).await;
        let verified = writes.iter().zip(guards).map(|((partition, sequence), guard)| {
            if guard == VerificationGuard::Ongoing {
                return Ok(guard);
            }
            match codes.as_ref().map_err(|code| *code)?.get(&name(partition)).copied() {
                Some(ErrorCode::NONE) if transaction.guard(partition, *sequence) == guard => Ok(guard),
                // A marker came meanwhile. Only the coordinator knows whether it ended this transaction or the one before.
                Some(ErrorCode::NONE) => Err(ErrorCode::CONCURRENT_TRANSACTIONS),
                // The coordinator does not know another of the partitions yet.
                Some(ErrorCode::OPERATION_NOT_ATTEMPTED) | None => Err(ErrorCode::COORDINATOR_NOT_AVAILABLE),
                Some(code) => Err(code),
            }
        });
        verified.collect()
    }

    async fn ask_coordinator(
        &self,
        Verification { transactional_id, producer, adds }: Verification<'_>,
        partitions: &BTreeSet<TopicPartition>,
    ) -> Result<BTreeMap<TopicPartition, ErrorCode>, ErrorCode> {
        let coordinator = self
            .coordinator(TRANSACTION_TOPIC, transactional_id)
            .ok_or(ErrorCode::COORDINATOR_NOT_AVAILABLE)?;
        let transaction = AddPartitionsToTxnTransaction {
            transactional_id: transactional_id.to_owned(),
            producer_id: producer.producer_id,
            producer_epoch: producer.producer_epoch,
            verify_only: !adds,
            topics: by_topic(partitions)
                .map(|(name, partitions)| AddPartitionsToTxnTopic { name, partitions })
                .collect(),
        };
        let request = AddPartitionsToTxnRequest { transactions: vec![transaction], ..Default::default() };
        let response = self.call(&self.for_verifications, coordinator, &request).await.map_err(|error| {
            tracing::debug!(transactional_id, %error, "could not verify the transaction with its coordinator");
            ErrorCode::COORDINATOR_NOT_AVAILABLE
        })?;
        if response.error_code == ErrorCode::CLUSTER_AUTHORIZATION_FAILED.0 {
            tracing::error!(
                coordinator,
                "the transaction coordinator did not authorize this broker to verify a transaction; grant this broker's principal the \
                 ClusterAction permission on the cluster"
            );
            return Err(ErrorCode::INVALID_TXN_STATE);
        }
        let topics = response.results_by_transaction.iter().flat_map(|result| &result.topic_results);
        let codes = topics.flat_map(|topic| {
            topic.results_by_partition.iter().map(|result| {
                (
                    TopicPartition::new(&topic.name, result.partition_index),
                    ErrorCode(result.partition_error_code),
                )
            })
        });
        Ok(codes.collect())
    }
}
