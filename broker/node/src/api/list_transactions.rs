//! ListTransactions (66), versions 0 to 2.

use strait_broker_core::acl::{Operation, ResourceType};
use strait_broker_core::transactions::{TransactionFilter, Transactions};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::list_transactions::{
    ListTransactionsRequest, ListTransactionsResponse, TransactionState,
};

use crate::request::RequestContext;
use crate::system::clock::now_ms;

pub(crate) async fn handle(
    context: &RequestContext,
    request: ListTransactionsRequest,
) -> ListTransactionsResponse {
    if context.node.transactions.is_loading() {
        let error_code = ErrorCode::COORDINATOR_LOAD_IN_PROGRESS.0;
        return ListTransactionsResponse { error_code, ..Default::default() };
    }
    let pattern =
        match TransactionFilter::pattern(request.transactional_id_pattern.as_deref().unwrap_or_default()) {
            Ok(pattern) => pattern,
            Err(_) => {
                let error_code = ErrorCode::INVALID_REGULAR_EXPRESSION.0;
                return ListTransactionsResponse { error_code, ..Default::default() };
            }
        };
    let filter = TransactionFilter {
        states: request.state_filters,
        producer_ids: request.producer_id_filters,
        duration_ms: request.duration_filter,
        pattern,
    };
    let mut transaction_states = Vec::new();
    for shard in context.node.transactions.shards().iter() {
        // As in Kafka, transactions whose partition can't be read are left out.
        let listed = shard.look(|known| known.list(&filter, now_ms()));
        transaction_states.extend(listed.unwrap_or_default());
    }
    let may_see = |id: &str| context.may(Operation::Describe, ResourceType::TransactionalId, id);
    transaction_states.retain(|state: &TransactionState| may_see(&state.transactional_id));
    ListTransactionsResponse {
        unknown_state_filters: Transactions::unknown_states(&filter.states),
        transaction_states,
        ..Default::default()
    }
}
