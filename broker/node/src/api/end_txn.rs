//! EndTxn (26), versions 0 to 5. The response is sent when the markers are written; in a cluster when the decision is
//! replicated.

use strait_broker_core::transactions::{EndedTransaction, ProducerIdentity, TransactionVersion};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::end_txn::{EndTxnRequest, EndTxnResponse};

use super::init_producer_id::may_write_in_transaction;
use crate::request::RequestContext;

/// First version whose clients know `PRODUCER_FENCED`.
const FENCED: i16 = 2;
/// First version of clients whose epoch grows with each transaction (KIP-890).
const RAISES_EPOCH: i16 = 5;

pub(crate) async fn handle(context: &RequestContext, request: EndTxnRequest) -> EndTxnResponse {
    match end(context, &request).await {
        Ok(next) if context.version >= RAISES_EPOCH => EndTxnResponse {
            producer_id: next.producer_id,
            producer_epoch: next.producer_epoch,
            ..Default::default()
        },
        Ok(_) => EndTxnResponse::default(),
        Err(error) => {
            let is_new = error == ErrorCode::PRODUCER_FENCED && context.version < FENCED;
            let error = if is_new { ErrorCode::INVALID_PRODUCER_EPOCH } else { error };
            EndTxnResponse { error_code: error.0, ..Default::default() }
        }
    }
}

async fn end(context: &RequestContext, request: &EndTxnRequest) -> Result<ProducerIdentity, ErrorCode> {
    may_write_in_transaction(context, &request.transactional_id)?;
    let (producer_id, producer_epoch) = (request.producer_id, request.producer_epoch);
    let end = EndedTransaction {
        transactional_id: &request.transactional_id,
        producer: ProducerIdentity { producer_id, producer_epoch },
        is_commit: request.committed,
        version: match context.version {
            RAISES_EPOCH.. => TransactionVersion::V2,
            _ => TransactionVersion::V0,
        },
    };
    let node = &context.node;
    let mut new_id = || node.next_producer_id();
    node.transactions
        .change(end.transactional_id, |known, now_ms| known.end(end, now_ms, &mut new_id))
        .await?
}
