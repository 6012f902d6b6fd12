//! ConsumerGroupHeartbeat (68), versions 0 to 1.

use strait_broker_core::acl::{Operation, ResourceType};
use strait_broker_core::group::{Caller, ConsumerHeartbeat};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};

use super::check_consumer_protocol;
use crate::request::RequestContext;
use crate::system::random;

pub(crate) async fn handle(
    context: &RequestContext,
    request: ConsumerGroupHeartbeatRequest,
) -> ConsumerGroupHeartbeatResponse {
    heartbeat(context, &request)
        .await
        .unwrap_or_else(|error| ConsumerGroupHeartbeatResponse { error_code: error.0, ..Default::default() })
}

async fn heartbeat(
    context: &RequestContext,
    request: &ConsumerGroupHeartbeatRequest,
) -> Result<ConsumerGroupHeartbeatResponse, ErrorCode> {
    check_consumer_protocol(context)?;
    if !context.may(Operation::Read, ResourceType::Group, &request.group_id) {
        return Err(ErrorCode::GROUP_AUTHORIZATION_FAILED);
    }
    let may_describe = |topic: &str| context.may(Operation::Describe, ResourceType::Topic, topic);
    let mut named = request.subscribed_topic_names.iter().flatten();
    if !named.all(|topic| may_describe(topic)) {
        return Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    }
    let new_member_id = random::uuid().map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)?;
    let host = format!("/{}", context.session.peer.ip());
    let caller = Caller { version: context.version, client_id: &context.client_id, client_host: &host };
    let changed = context.node.groups.change(&request.group_id, |groups, now_ms| {
        let heartbeat = ConsumerHeartbeat { request, caller, new_member_id, may_describe: &may_describe };
        groups.consumer_heartbeat(heartbeat, context.node.groups.cluster(), now_ms)
    });
    changed.await
}
