//! A transactional batch is accepted when its partition belongs to the transaction (KIP-890): clients of version 2 have the
//! leader add it, for older ones the leader checks whether it was added.

use std::sync::Arc;

use strait_broker_core::acl::{Operation, ResourceType};
use strait_broker_core::producer_state::VerificationGuard;
use strait_broker_core::topic_partition::TopicPartition;
use strait_broker_core::transactions::ProducerIdentity;
use strait_wire::batch::{BatchHeader, Entry, closed_batches};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::produce::TopicProduceData;

use super::Pending;
use super::by_partition::PartitionRecords;
use crate::request::RequestContext;
use crate::settings::broker_keys;
use crate::state::cluster::{Cluster, Verification};
use crate::state::partition::Partition;

/// First version of clients that leave it to the broker.
const ADDS_ITSELF: i16 = 12;
/// First version whose clients know `TRANSACTION_ABORTABLE`.
const ABORTABLE: i16 = 11;

/// Where the attributes of a batch are, and the bit of transactional batches.
const ATTRIBUTES_LOW: usize = 22;
const TRANSACTIONAL: u8 = 1 << 4;

/// Whether the client may use the transactional id, where any batch belongs to a transaction.
pub(super) fn is_allowed(
    context: &RequestContext,
    transactional_id: Option<&str>,
    topics: &[TopicProduceData],
) -> bool {
    let mut partitions = topics.iter().flat_map(|topic| topic.partition_data.iter());
    let is_transactional = partitions.any(|partition| {
        let first = partition
            .records
            .iter()
            .flat_map(|records| records.slices.iter())
            .find(|slice| !slice.is_empty());
        first.and_then(|batch| batch.get(ATTRIBUTES_LOW)).is_some_and(|bits| bits & TRANSACTIONAL != 0)
    });
    let may_write = |id| context.may(Operation::Write, ResourceType::TransactionalId, id);
    !is_transactional || transactional_id.is_some_and(may_write)
}

/// The transaction of a batch, where it has one that is to be verified.
fn transaction<'a>(
    request: &'a Pending<'_>,
    header: &BatchHeader,
) -> Result<Option<Verification<'a>>, ErrorCode> {
    if !header.attributes.is_transactional() {
        return Ok(None);
    }
    let transactional_id =
        request.transactional_id.as_deref().ok_or(ErrorCode::INVALID_PRODUCER_ID_MAPPING)?;
    let adds = request.context.version >= ADDS_ITSELF;
    let is_verified =
        adds || request.context.node.settings.flag(broker_keys::TRANSACTION_PARTITION_VERIFICATION_ENABLE);
    let producer =
        ProducerIdentity { producer_id: header.producer_id, producer_epoch: header.producer_epoch };
    Ok(is_verified.then_some(Verification { transactional_id, producer, adds }))
}

/// In a cluster: asks the coordinator of each transaction, once for all its partitions.
pub(super) async fn verify_all(
    cluster: &Cluster,
    pending: &[Pending<'_>],
    partitions: &mut [(Arc<Partition>, Vec<PartitionRecords>)],
) {
    let mut batches = Vec::new();
    for (partition, produced) in partitions {
        for records in
            produced.iter_mut().filter(|records| pending[records.slot.request].transactional_id.is_some())
        {
            // What can't be read is refused by the validation.
            if let Some(Ok(Entry::Closed(batch))) = closed_batches(records.records.clone()).next()
                && let Ok(Some(transaction)) = transaction(&pending[records.slot.request], batch.header())
            {
                batches.push((transaction, (Arc::clone(partition), batch.header().base_sequence), records));
            }
        }
    }
    while let Some(&(transaction, ..)) = batches.first() {
        let (writes, records): (Vec<_>, Vec<_>) = batches
            .extract_if(.., |(other, ..)| *other == transaction)
            .map(|(_, write, records)| (write, records))
            .unzip();
        let verified = cluster.verify(transaction, &writes).await;
        records.into_iter().zip(verified).for_each(|(records, verified)| records.verified = Some(verified));
    }
}

/// The guard under which a batch may be appended. `in_cluster` is what [`verify_all`] found for it.
pub(super) fn verified(
    request: &Pending<'_>,
    partition: &Partition,
    header: &BatchHeader,
    in_cluster: Option<Result<VerificationGuard, ErrorCode>>,
) -> Result<VerificationGuard, ErrorCode> {
    let Some(transaction) = transaction(request, header)? else { return Ok(VerificationGuard::NotAsked) };
    let node = &request.context.node;
    let verified = match node.cluster {
        Some(_) => in_cluster.unwrap_or(Err(ErrorCode::COORDINATOR_NOT_AVAILABLE)),
        None => match transaction.guard(partition, header.base_sequence) {
            guard @ VerificationGuard::Number(_) => node
                .transactions
                .verify(transaction, TopicPartition::new(&partition.topic, partition.index))
                .map(|()| guard),
            guard => Ok(guard),
        },
    };
    verified.map_err(|error| producer_error(request.context.version, error))
}

/// The coordinator's errors as producers get them (`ReplicaManager`, `AddPartitionsToTxnManager`).
fn producer_error(version: i16, error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::PRODUCER_FENCED => ErrorCode::INVALID_PRODUCER_EPOCH,
        ErrorCode::TRANSACTION_ABORTABLE if version < ABORTABLE => ErrorCode::INVALID_TXN_STATE,
        ErrorCode::CONCURRENT_TRANSACTIONS if version >= ADDS_ITSELF => error,
        // Older producers try again after this one.
        ErrorCode::CONCURRENT_TRANSACTIONS
        | ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
        | ErrorCode::COORDINATOR_NOT_AVAILABLE
        | ErrorCode::NOT_COORDINATOR => ErrorCode::NOT_ENOUGH_REPLICAS,
        other => other,
    }
}
