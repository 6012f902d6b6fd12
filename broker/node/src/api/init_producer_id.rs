//! InitProducerId (22), versions 0 to 5.

use strait_broker_core::acl::{Operation, ResourceType};
use strait_broker_core::transactions::{InitProducer, ProducerIdentity};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};

use crate::request::RequestContext;

/// First version whose clients know `PRODUCER_FENCED`.
const FENCED: i16 = 4;

pub(crate) async fn handle(
    context: &RequestContext,
    request: InitProducerIdRequest,
) -> InitProducerIdResponse {
    let identity = match &request.transactional_id {
        None if !may_write_idempotently(context) => Err(ErrorCode::CLUSTER_AUTHORIZATION_FAILED),
        None => context
            .node
            .next_producer_id()
            .map(|producer_id| ProducerIdentity { producer_id, producer_epoch: 0 }),
        Some(id) => transactional(context, id, &request).await,
    };
    match identity {
        Ok(ProducerIdentity { producer_id, producer_epoch }) => {
            InitProducerIdResponse { producer_id, producer_epoch, ..Default::default() }
        }
        Err(error) => {
            let is_new = error == ErrorCode::PRODUCER_FENCED && context.version < FENCED;
            let error = if is_new { ErrorCode::INVALID_PRODUCER_EPOCH } else { error };
            let (error_code, producer_epoch) = (error.0, -1);
            InitProducerIdResponse { error_code, producer_epoch, ..Default::default() }
        }
    }
}

/// A client that may write to any topic may do so idempotently (KIP-679).
fn may_write_idempotently(context: &RequestContext) -> bool {
    context.may_on_cluster(Operation::IdempotentWrite)
        || context.may_on_any(Operation::Write, ResourceType::Topic)
}

/// Whether the client may use a transactional id.
pub(super) fn may_write_in_transaction(
    context: &RequestContext,
    transactional_id: &str,
) -> Result<(), ErrorCode> {
    match context.may(Operation::Write, ResourceType::TransactionalId, transactional_id) {
        true => Ok(()),
        false => Err(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED),
    }
}

async fn transactional(
    context: &RequestContext,
    transactional_id: &str,
    request: &InitProducerIdRequest,
) -> Result<ProducerIdentity, ErrorCode> {
    may_write_in_transaction(context, transactional_id)?;
    let (producer_id, producer_epoch) = (request.producer_id, request.producer_epoch);
    let init = InitProducer {
        transactional_id,
        timeout_ms: request.transaction_timeout_ms,
        current: ProducerIdentity { producer_id, producer_epoch },
    };
    let node = &context.node;
    let mut new_id = || node.next_producer_id();
    node.transactions
        .change(transactional_id, |known, now_ms| known.init_producer(init, now_ms, &mut new_id))
        .await?
}
