//! AddPartitionsToTxn (24), versions 0 to 5: up to 3 from clients, from 4 on from brokers.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use strait_broker_core::acl::{Operation, ResourceType};
use strait_broker_core::topic_partition::TopicPartition;
use strait_broker_core::transactions::{Addition, Outcome, TransactionVersion, Transactions};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::add_partitions_to_txn::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
    AddPartitionsToTxnResult, AddPartitionsToTxnTopic, AddPartitionsToTxnTopicResult,
    AddPartitionsToTxnTransaction,
};

use super::init_producer_id::may_write_in_transaction;
use crate::request::RequestContext;
use crate::state::topics::is_internal;

/// First version with several transactions.
const BATCHED: i16 = 4;
/// First version whose clients know `PRODUCER_FENCED`.
const FENCED: i16 = 2;

pub(crate) async fn handle(
    context: &RequestContext,
    request: AddPartitionsToTxnRequest,
) -> AddPartitionsToTxnResponse {
    if context.version >= BATCHED {
        if !context.may_on_cluster(Operation::ClusterAction) {
            let error_code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED.0;
            return AddPartitionsToTxnResponse { error_code, ..Default::default() };
        }
        context.exempt_from_quotas();
        let results = request.transactions.into_iter().map(|transaction| async move {
            let topic_results = add(context, &transaction, TransactionVersion::V2).await;
            AddPartitionsToTxnResult { transactional_id: transaction.transactional_id, topic_results }
        });
        return AddPartitionsToTxnResponse {
            results_by_transaction: join_all(results).await,
            ..Default::default()
        };
    }
    let transaction = AddPartitionsToTxnTransaction {
        transactional_id: request.v3_and_below_transactional_id,
        producer_id: request.v3_and_below_producer_id,
        producer_epoch: request.v3_and_below_producer_epoch,
        verify_only: false,
        topics: request.v3_and_below_topics,
    };
    let results_by_topic_v3_and_below = add(context, &transaction, TransactionVersion::V0).await;
    AddPartitionsToTxnResponse { results_by_topic_v3_and_below, ..Default::default() }
}

async fn add(
    context: &RequestContext,
    transaction: &AddPartitionsToTxnTransaction,
    version: TransactionVersion,
) -> Vec<AddPartitionsToTxnTopicResult> {
    let is_client = context.version < BATCHED;
    if is_client && let Err(error) = may_write_in_transaction(context, &transaction.transactional_id) {
        return results(&transaction.topics, |_| error);
    }
    let refusal = |partition: &TopicPartition| {
        let is_denied = || {
            is_internal(&partition.topic)
                || !context.may(Operation::Write, ResourceType::Topic, &partition.topic)
        };
        if is_client && is_denied() {
            return Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
        }
        let found = context.node.topics.partition(&partition.topic, partition.partition);
        found.is_none().then_some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
    };
    // One that is refused and none is added.
    if partitions(&transaction.topics).any(|partition| refusal(&partition).is_some()) {
        return results(&transaction.topics, |partition| {
            refusal(partition).unwrap_or(ErrorCode::OPERATION_NOT_ATTEMPTED)
        });
    }
    let known: BTreeSet<_> = partitions(&transaction.topics).collect();
    let addition = Addition {
        transactional_id: &transaction.transactional_id,
        producer_id: transaction.producer_id,
        producer_epoch: transaction.producer_epoch,
        partitions: &known,
        version,
    };
    if transaction.verify_only {
        let verify = |known: &mut Transactions, _| Outcome::only(known.verify_partitions(addition));
        return match context.node.transactions.change(addition.transactional_id, verify).await.flatten() {
            Ok(codes) => results(&transaction.topics, |partition| {
                let code = codes.iter().find(|(verified, _)| verified == partition);
                code.map_or(ErrorCode::NONE, |(_, code)| *code)
            }),
            Err(error) => results(&transaction.topics, |_| error),
        };
    }
    let code = add_to(context, addition).await;
    let is_new = code == ErrorCode::PRODUCER_FENCED && context.version < FENCED;
    let code = if is_new { ErrorCode::INVALID_PRODUCER_EPOCH } else { code };
    results(&transaction.topics, |_| code)
}

/// Adds partitions to a transaction.
pub(super) async fn add_to(context: &RequestContext, addition: Addition<'_>) -> ErrorCode {
    let add = |known: &mut Transactions, now_ms| known.add_partitions(addition, now_ms);
    context.node.transactions.change(addition.transactional_id, add).await.unwrap_or_else(|error| error)
}

fn partitions(topics: &[AddPartitionsToTxnTopic]) -> impl Iterator<Item = TopicPartition> {
    topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| TopicPartition::new(&topic.name, *partition))
    })
}

fn results(
    topics: &[AddPartitionsToTxnTopic],
    code: impl Fn(&TopicPartition) -> ErrorCode,
) -> Vec<AddPartitionsToTxnTopicResult> {
    let results = topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|index| AddPartitionsToTxnPartitionResult {
            partition_index: *index,
            partition_error_code: code(&TopicPartition::new(&topic.name, *index)).0,
        });
        AddPartitionsToTxnTopicResult { name: topic.name.clone(), results_by_partition: partitions.collect() }
    });
    results.collect()
}
