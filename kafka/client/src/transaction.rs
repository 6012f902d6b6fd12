//! Transactions: requests to their coordinators. The caller produces batches with the producer id and epoch from here,
//! at `TRANSACTIONAL_PRODUCE_VERSION` at most.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use strait_wire::codec::Message;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, AddPartitionsToTxnTopic,
};
use strait_wire::message::describe_transactions::{
    DescribeTransactionsRequest, DescribeTransactionsResponse,
};
use strait_wire::message::end_txn::{EndTxnRequest, EndTxnResponse};
use strait_wire::message::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use strait_wire::message::list_transactions::{ListTransactionsRequest, ListTransactionsResponse};

use crate::admin::ProducerIdentity;
use crate::cluster::{Cluster, Coordinator, CoordinatorKey, TopicPartition};
use crate::error::{BrokerError, ClientError, check_code};
use crate::retry::retry;

/// From version 12 on a produce request adds its partition to the transaction, and each transaction has a new epoch
/// (KIP-890). Here the epoch stays, so partitions are added first, and older versions are used.
pub const TRANSACTIONAL_PRODUCE_VERSION: i16 = 11;
const ADD_PARTITIONS_VERSION: i16 = 3;
const END_VERSION: i16 = 4;
/// From the next version on the request has fields for two-phase commit.
const INIT_VERSION: i16 = 5;

/// How a transaction ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionResult {
    Commit,
    Abort,
}

/// The state of a transaction at its coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionDescription {
    /// Kafka's name, such as `Ongoing`.
    pub state: String,
    pub timeout_ms: i32,
    /// Milliseconds since 1970; -1 without an open transaction.
    pub start_time_ms: i64,
    pub identity: ProducerIdentity,
    pub partitions: Vec<TopicPartition>,
}

/// A transaction in a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionListing {
    pub transactional_id: String,
    pub producer_id: i64,
    /// Kafka's name, such as `Ongoing`.
    pub state: String,
    /// Broker id of its coordinator.
    pub coordinator: i32,
}

/// The result for each transactional id.
pub type TransactionDescriptions = Vec<(String, Result<TransactionDescription, BrokerError>)>;

impl Cluster {
    /// All transactions of all coordinators.
    pub async fn list_transactions(&self) -> Result<Vec<TransactionListing>, ClientError> {
        let check = |response: &ListTransactionsResponse| {
            check_code(response.error_code, None).map_err(ClientError::refused::<ListTransactionsRequest>)
        };
        let responses = self.call_every_broker(&ListTransactionsRequest::default(), check).await?;
        let listed = responses.into_iter().flat_map(|(coordinator, response)| {
            response.transaction_states.into_iter().map(move |found| TransactionListing {
                transactional_id: found.transactional_id,
                producer_id: found.producer_id,
                state: found.transaction_state,
                coordinator,
            })
        });
        Ok(listed.collect())
    }

    /// The states of some transactions.
    pub async fn describe_transactions(
        &self,
        transactional_ids: &[String],
    ) -> Result<TransactionDescriptions, ClientError> {
        let mut described = Vec::with_capacity(transactional_ids.len());
        for id in transactional_ids {
            let result = match TransactionCoordinator::new(self.clone(), id).describe().await {
                Ok(description) => Ok(description),
                Err(ClientError::Broker { error, .. }) => Err(error),
                Err(error) => return Err(error),
            };
            described.push((id.clone(), result));
        }
        Ok(described)
    }
}

/// The coordinator of one transactional id. Calls are retried within the cluster's operation timeout.
#[derive(Debug)]
pub struct TransactionCoordinator {
    coordinator: Coordinator,
    transactional_id: String,
    has_unanswered_addition: AtomicBool,
}

impl TransactionCoordinator {
    pub fn new(cluster: Cluster, transactional_id: &str) -> Self {
        let key = CoordinatorKey::Transaction(transactional_id.to_owned());
        Self {
            coordinator: Coordinator::new(cluster, key),
            transactional_id: transactional_id.to_owned(),
            has_unanswered_addition: AtomicBool::new(false),
        }
    }

    pub fn transactional_id(&self) -> &str {
        &self.transactional_id
    }

    /// Fences earlier producers with this transactional id, aborts their open transaction, and returns the producer id
    /// and epoch. The coordinator aborts transactions that last longer than `transaction_timeout`.
    pub async fn init_producer_id(
        &self,
        transaction_timeout: Duration,
    ) -> Result<ProducerIdentity, ClientError> {
        self.init(transaction_timeout, ProducerIdentity { producer_id: -1, producer_epoch: -1 }).await
    }

    /// Raises the epoch after a failed transaction, which fences its pending requests. Fails when another producer uses
    /// the transactional id (KIP-360).
    pub async fn bump_epoch(
        &self,
        transaction_timeout: Duration,
        identity: ProducerIdentity,
    ) -> Result<ProducerIdentity, ClientError> {
        self.init(transaction_timeout, identity).await
    }

    async fn init(
        &self,
        transaction_timeout: Duration,
        identity: ProducerIdentity,
    ) -> Result<ProducerIdentity, ClientError> {
        let request = InitProducerIdRequest {
            transactional_id: Some(self.transactional_id.clone()),
            transaction_timeout_ms: i32::try_from(transaction_timeout.as_millis()).unwrap_or(i32::MAX),
            producer_id: identity.producer_id,
            producer_epoch: identity.producer_epoch,
            ..InitProducerIdRequest::default()
        };
        let code = |response: &InitProducerIdResponse| check_code(response.error_code, None);
        let response = self.coordinator.call(&request, INIT_VERSION, code).await?;
        let (producer_id, producer_epoch) = (response.producer_id, response.producer_epoch);
        Ok(ProducerIdentity { producer_id, producer_epoch })
    }

    /// Adds all partitions or none to the transaction, and begins one if none is open.
    pub async fn add_partitions(
        &self,
        identity: ProducerIdentity,
        partitions: &[TopicPartition],
    ) -> Result<(), ClientError> {
        let request = self.add_request(identity, partitions);
        self.coordinator.call(&request, ADD_PARTITIONS_VERSION, added).await.map(drop)
    }

    /// Like [`Self::add_partitions`], but returns at once the partitions that are unknown or not authorized, each with its error. If
    /// there are any, no partition was added.
    pub async fn try_add_partitions(
        &self,
        identity: ProducerIdentity,
        partitions: &[TopicPartition],
    ) -> Result<Vec<(TopicPartition, ErrorCode)>, ClientError> {
        let request = self.add_request(identity, partitions);
        let check = |response: &AddPartitionsToTxnResponse| match refused_partitions(response).is_empty() {
            true => added(response),
            false => Ok(()),
        };
        let (request, check) = (&request, &check);
        let attempt = move || async move {
            let outcome = self.coordinator.call_once(request, ADD_PARTITIONS_VERSION, check).await;
            if let Err(ClientError::Connection(_)) = outcome {
                self.has_unanswered_addition.store(true, Ordering::Relaxed);
            }
            outcome
        };
        Ok(refused_partitions(&retry(self.coordinator.timeout(), attempt).await?))
    }

    /// Whether an attempt of [`Self::try_add_partitions`] has had no response since the last call. Its request may still arrive, and
    /// begin another transaction in the same producer epoch.
    pub fn take_unanswered_addition(&self) -> bool {
        self.has_unanswered_addition.swap(false, Ordering::Relaxed)
    }

    fn add_request(
        &self,
        identity: ProducerIdentity,
        partitions: &[TopicPartition],
    ) -> AddPartitionsToTxnRequest {
        let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
        for (topic, partition) in partitions {
            topics.entry(topic).or_default().push(*partition);
        }
        let topics = topics.into_iter().map(|(name, partitions)| {
            let name = name.to_owned();
            AddPartitionsToTxnTopic { name, partitions }
        });
        AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: self.transactional_id.clone(),
            v3_and_below_producer_id: identity.producer_id,
            v3_and_below_producer_epoch: identity.producer_epoch,
            v3_and_below_topics: topics.collect(),
            ..AddPartitionsToTxnRequest::default()
        }
    }

    /// Commits or aborts the transaction. Repeating it after a lost response succeeds.
    pub async fn end(
        &self,
        identity: ProducerIdentity,
        transaction_result: TransactionResult,
    ) -> Result<(), ClientError> {
        retry(self.coordinator.timeout(), || self.end_once(identity, transaction_result)).await
    }

    /// The same without retries.
    pub async fn end_once(
        &self,
        identity: ProducerIdentity,
        transaction_result: TransactionResult,
    ) -> Result<(), ClientError> {
        let request = EndTxnRequest {
            transactional_id: self.transactional_id.clone(),
            producer_id: identity.producer_id,
            producer_epoch: identity.producer_epoch,
            committed: transaction_result == TransactionResult::Commit,
        };
        let code = |response: &EndTxnResponse| check_code(response.error_code, None);
        self.coordinator.call_once(&request, END_VERSION, &code).await.map(drop)
    }

    /// The state of the transaction.
    pub async fn describe(&self) -> Result<TransactionDescription, ClientError> {
        let transactional_ids = vec![self.transactional_id.clone()];
        let request = DescribeTransactionsRequest { transactional_ids };
        let code = |response: &DescribeTransactionsResponse| match response.transaction_states.first() {
            Some(state) => check_code(state.error_code, None),
            None => Err(BrokerError { code: ErrorCode::TRANSACTIONAL_ID_NOT_FOUND, message: None }),
        };
        let response =
            self.coordinator.call(&request, DescribeTransactionsRequest::MAX_VERSION, code).await?;
        let state = response.transaction_states.into_iter().next().unwrap_or_default();
        let (producer_id, producer_epoch) = (state.producer_id, state.producer_epoch);
        let partitions = state.topics.into_iter().flat_map(|topic| {
            topic.partitions.into_iter().map(move |partition| (topic.topic.clone(), partition))
        });
        Ok(TransactionDescription {
            state: state.transaction_state,
            timeout_ms: state.transaction_timeout_ms,
            start_time_ms: state.transaction_start_time_ms,
            identity: ProducerIdentity { producer_id, producer_epoch },
            partitions: partitions.collect(),
        })
    }
}

fn refused_partitions(response: &AddPartitionsToTxnResponse) -> Vec<(TopicPartition, ErrorCode)> {
    let of_partition = [ErrorCode::TOPIC_AUTHORIZATION_FAILED, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION];
    let refused = response.results_by_topic_v3_and_below.iter().flat_map(|topic| {
        topic.results_by_partition.iter().filter_map(|partition| {
            let code = ErrorCode(partition.partition_error_code);
            of_partition.contains(&code).then(|| ((topic.name.clone(), partition.partition_index), code))
        })
    });
    refused.collect()
}

/// The error that caused the failure: the other partitions have OPERATION_NOT_ATTEMPTED.
fn added(response: &AddPartitionsToTxnResponse) -> Result<(), BrokerError> {
    let topics = response.results_by_topic_v3_and_below.iter();
    let failed = topics.flat_map(|topic| {
        topic.results_by_partition.iter().filter_map(|partition| {
            let code = ErrorCode(partition.partition_error_code);
            let partition = format!("{}-{}", topic.name, partition.partition_index);
            (!code.is_ok()).then_some(BrokerError { code, message: Some(partition) })
        })
    });
    match failed.min_by_key(|error| error.code == ErrorCode::OPERATION_NOT_ATTEMPTED) {
        Some(error) => Err(error),
        None => Ok(()),
    }
}
