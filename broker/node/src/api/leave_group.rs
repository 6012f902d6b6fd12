//! LeaveGroup (13), versions 0 to 5.

use strait_broker_core::acl::{Operation, ResourceType};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::leave_group::{LeaveGroupRequest, LeaveGroupResponse};

use crate::request::RequestContext;

pub(crate) async fn handle(context: &RequestContext, request: LeaveGroupRequest) -> LeaveGroupResponse {
    if !context.may(Operation::Read, ResourceType::Group, &request.group_id) {
        let error_code = ErrorCode::GROUP_AUTHORIZATION_FAILED.0;
        return LeaveGroupResponse { error_code, ..Default::default() };
    }
    let cluster = context.node.groups.cluster();
    let left = context
        .node
        .groups
        .change(&request.group_id, |groups, now_ms| groups.leave(&request, context.version, cluster, now_ms));
    left.await.unwrap_or_else(|error| LeaveGroupResponse { error_code: error.0, ..Default::default() })
}
