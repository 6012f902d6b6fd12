//! TxnOffsetCommit (28), versions 0 to 5. From version 5 on the group's partition is added to the transaction automatically.

use std::sync::Arc;

use strait_broker_core::acl::{Operation, ResourceType};
use strait_broker_core::group::Outcome;
use strait_broker_core::producer_state::VerificationGuard;
use strait_broker_core::transactions::ProducerIdentity;
use strait_wire::batch::Stamp;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::txn_offset_commit::{TxnOffsetCommitRequest, TxnOffsetCommitResponse};

use super::add_offsets_to_txn::group_partition;
use super::init_producer_id::may_write_in_transaction;
use super::offsets_of::{Refusals, refuse_all};
use crate::request::RequestContext;
use crate::settings::broker_keys;
use crate::state::cluster::Verification;
use crate::state::partition::Partition;

/// First version of clients that leave it to the broker (KIP-890).
const ADDS_ITSELF: i16 = 5;
/// First version whose clients know `TRANSACTION_ABORTABLE`.
const ABORTABLE: i16 = 4;
/// First version whose clients retry after `COORDINATOR_LOAD_IN_PROGRESS` (KAFKA-7296).
const RETRIES_LOADING: i16 = 2;
/// Batches of coordinators have none.
const NO_SEQUENCE: i32 = -1;

pub(crate) async fn handle(
    context: &RequestContext,
    mut request: TxnOffsetCommitRequest,
) -> TxnOffsetCommitResponse {
    let allowed = may_write_in_transaction(context, &request.transactional_id).and_then(|()| {
        match context.may(Operation::Read, ResourceType::Group, &request.group_id) {
            true => Ok(()),
            false => Err(ErrorCode::GROUP_AUTHORIZATION_FAILED),
        }
    });
    if let Err(error) = allowed {
        return refused(&request, error);
    }
    let refusals = Refusals::take(context, &mut request.topics);
    let mut response = match request.topics.is_empty() {
        true => TxnOffsetCommitResponse::default(),
        false => commit(context, &request)
            .await
            .unwrap_or_else(|error| refused(&request, client_error(context.version, error))),
    };
    refusals.add_to(&mut response.topics);
    response
}

async fn commit(
    context: &RequestContext,
    request: &TxnOffsetCommitRequest,
) -> Result<TxnOffsetCommitResponse, ErrorCode> {
    let transaction = Verification {
        transactional_id: &request.transactional_id,
        producer: ProducerIdentity {
            producer_id: request.producer_id,
            producer_epoch: request.producer_epoch,
        },
        adds: context.version >= ADDS_ITSELF,
    };
    let guard = verified(context, transaction, &request.group_id).await?;
    let stamp = Stamp {
        producer_id: request.producer_id,
        producer_epoch: request.producer_epoch,
        base_sequence: NO_SEQUENCE,
        transactional: true,
    };
    let shard = context.node.groups.shard(&request.group_id)?;
    let cluster = context.node.groups.cluster();
    let response = shard.perform(stamp, |groups, now_ms| {
        // Markers are written under the same lock. After one, these offsets would wait for another for ever.
        if guard.is_some_and(|(partition, guard)| transaction.guard(&partition, NO_SEQUENCE) != guard) {
            return Outcome::only(refused(request, ErrorCode::COORDINATOR_NOT_AVAILABLE));
        }
        groups.commit_in_transaction(request, context.version, cluster, now_ms)
    })?;
    shard.committed().await.map(|()| response)
}

/// Makes sure that the group's partition belongs to the transaction, so that it gets a marker. In a cluster that holds
/// while the partition has the guard that is returned.
async fn verified(
    context: &RequestContext,
    transaction: Verification<'_>,
    group: &str,
) -> Result<Option<(Arc<Partition>, VerificationGuard)>, ErrorCode> {
    let (node, name) = (&context.node, group_partition(context, group)?);
    if !transaction.adds && !node.settings.flag(broker_keys::TRANSACTION_PARTITION_VERIFICATION_ENABLE) {
        return Ok(None);
    }
    let Some(cluster) = &node.cluster else {
        return node.transactions.verify(transaction, name).map(|()| None);
    };
    node.groups.shard(group)?;
    let partition = node.topics.partition(&name.topic, name.partition).ok_or(ErrorCode::NOT_COORDINATOR)?;
    let guard = cluster.verify(transaction, &[(Arc::clone(&partition), NO_SEQUENCE)]).await.pop();
    match guard.unwrap_or(Err(ErrorCode::COORDINATOR_NOT_AVAILABLE)) {
        Ok(guard) => Ok(Some((partition, guard))),
        // The client tries again, without looking for another group coordinator.
        Err(ErrorCode::CONCURRENT_TRANSACTIONS | ErrorCode::NOT_COORDINATOR) => {
            Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)
        }
        Err(error) => Err(error),
    }
}

/// An error as clients of a version know it.
fn client_error(version: i16, error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::PRODUCER_FENCED => ErrorCode::INVALID_PRODUCER_EPOCH,
        ErrorCode::TRANSACTION_ABORTABLE if version < ABORTABLE => ErrorCode::INVALID_TXN_STATE,
        ErrorCode::COORDINATOR_LOAD_IN_PROGRESS if version < RETRIES_LOADING => {
            ErrorCode::COORDINATOR_NOT_AVAILABLE
        }
        other => other,
    }
}

fn refused(request: &TxnOffsetCommitRequest, error: ErrorCode) -> TxnOffsetCommitResponse {
    TxnOffsetCommitResponse { throttle_time_ms: 0, topics: refuse_all(&request.topics, error) }
}
