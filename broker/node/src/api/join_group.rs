//! JoinGroup (11), versions 0 to 9.

use strait_broker_core::acl::{Operation, ResourceType};
use strait_broker_core::group::{Caller, GroupResponse, Join};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::join_group::{JoinGroupRequest, JoinGroupResponse};

use crate::request::RequestContext;
use crate::system::random;

/// First version whose protocol may be null.
const NULL_PROTOCOL: i16 = 7;

pub(crate) async fn handle(context: &RequestContext, request: JoinGroupRequest) -> JoinGroupResponse {
    let member_id = request.member_id.clone();
    let mut response = join(context, request).await.unwrap_or_else(|error| JoinGroupResponse {
        error_code: error.0,
        generation_id: -1,
        member_id,
        ..Default::default()
    });
    if context.version < NULL_PROTOCOL {
        response.protocol_name.get_or_insert_default();
    }
    response
}

async fn join(context: &RequestContext, request: JoinGroupRequest) -> Result<JoinGroupResponse, ErrorCode> {
    if !context.may(Operation::Read, ResourceType::Group, &request.group_id) {
        return Err(ErrorCode::GROUP_AUTHORIZATION_FAILED);
    }
    let shard = context.node.groups.shard(&request.group_id)?;
    let random = random::number().map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)?;
    let host = format!("/{}", context.session.peer.ip());
    let caller = Caller { version: context.version, client_id: &context.client_id, client_host: &host };
    let cluster = context.node.groups.cluster();
    let answer = shard.ask(|groups, token, now_ms| {
        groups.join(Join { request: &request, caller, token, random }, cluster, now_ms)
    })?;
    let answer = tokio::select! {
        biased;
        answer = answer => answer.ok(),
        // The member looks for the group elsewhere.
        () = context.node.stopped() => None,
    };
    match answer {
        Some(GroupResponse::Join(response)) => shard.committed().await.map(|()| response),
        Some(GroupResponse::Sync(_)) | None => Err(ErrorCode::NOT_COORDINATOR),
    }
}
