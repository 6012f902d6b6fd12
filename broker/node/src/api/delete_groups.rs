//! DeleteGroups (42), versions 0 to 2.

use strait_broker_core::acl::{Operation, ResourceType};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::delete_groups::{DeletableGroupResult, DeleteGroupsRequest, DeleteGroupsResponse};

use crate::request::RequestContext;

pub(crate) async fn handle(context: &RequestContext, request: DeleteGroupsRequest) -> DeleteGroupsResponse {
    let mut results = Vec::with_capacity(request.groups_names.len());
    for group_id in request.groups_names {
        let deleted = match context.may(Operation::Delete, ResourceType::Group, &group_id) {
            true => context.node.groups.change(&group_id, |groups, _| groups.delete(&group_id)).await,
            false => Err(ErrorCode::GROUP_AUTHORIZATION_FAILED),
        };
        results.push(DeletableGroupResult { group_id, error_code: deleted.unwrap_or_else(|error| error).0 });
    }
    DeleteGroupsResponse { throttle_time_ms: 0, results }
}
