//! Heartbeat (12), versions 0 to 4.

use strait_broker_core::acl::{Operation, ResourceType};
use strait_wire::batch::Stamp;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::heartbeat::{HeartbeatRequest, HeartbeatResponse};

use crate::request::RequestContext;

pub(crate) async fn handle(context: &RequestContext, request: HeartbeatRequest) -> HeartbeatResponse {
    if !context.may(Operation::Read, ResourceType::Group, &request.group_id) {
        let error_code = ErrorCode::GROUP_AUTHORIZATION_FAILED.0;
        return HeartbeatResponse { throttle_time_ms: 0, error_code };
    }
    let outcome = context.node.groups.shard(&request.group_id).and_then(|shard| {
        let cluster = context.node.groups.cluster();
        shard.perform(Stamp::NONE, |groups, now_ms| groups.heartbeat(&request, cluster, now_ms))
    });
    let code = match outcome {
        // As in Kafka: the member's session begins again when the group is loaded.
        Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS) => ErrorCode::NONE,
        Ok(code) | Err(code) => code,
    };
    HeartbeatResponse { throttle_time_ms: 0, error_code: code.0 }
}
