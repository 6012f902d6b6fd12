//! OffsetDelete (47), version 0.

use strait_broker_core::acl::{Operation, ResourceType};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::offset_delete::{OffsetDeleteRequest, OffsetDeleteResponse};

use super::offsets_of::Refusals;
use crate::request::RequestContext;

pub(crate) async fn handle(
    context: &RequestContext,
    mut request: OffsetDeleteRequest,
) -> OffsetDeleteResponse {
    if !context.may(Operation::Delete, ResourceType::Group, &request.group_id) {
        let error_code = ErrorCode::GROUP_AUTHORIZATION_FAILED.0;
        return OffsetDeleteResponse { error_code, ..Default::default() };
    }
    let refusals = Refusals::take(context, &mut request.topics);
    let deleted =
        context.node.groups.change(&request.group_id, |groups, _| groups.delete_offsets(&request)).await;
    let mut response =
        deleted.unwrap_or_else(|error| OffsetDeleteResponse { error_code: error.0, ..Default::default() });
    if response.error_code == ErrorCode::NONE.0 {
        refusals.add_to(&mut response.topics);
    }
    response
}
