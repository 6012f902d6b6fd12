//! SyncGroup (14), versions 0 to 5.

use strait_broker_core::acl::{Operation, ResourceType};
use strait_broker_core::group::GroupResponse;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::sync_group::{SyncGroupRequest, SyncGroupResponse};

use crate::request::RequestContext;

pub(crate) async fn handle(context: &RequestContext, request: SyncGroupRequest) -> SyncGroupResponse {
    match sync(context, request).await {
        Ok(response) => response,
        // As in Kafka: the rebalance did not survive the change of coordinator.
        Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS) => {
            SyncGroupResponse { error_code: ErrorCode::REBALANCE_IN_PROGRESS.0, ..Default::default() }
        }
        Err(error) => SyncGroupResponse { error_code: error.0, ..Default::default() },
    }
}

async fn sync(context: &RequestContext, request: SyncGroupRequest) -> Result<SyncGroupResponse, ErrorCode> {
    if !context.may(Operation::Read, ResourceType::Group, &request.group_id) {
        return Err(ErrorCode::GROUP_AUTHORIZATION_FAILED);
    }
    let shard = context.node.groups.shard(&request.group_id)?;
    let cluster = context.node.groups.cluster();
    let answer =
        shard.ask(|groups, token, now_ms| groups.sync(&request, context.version, token, cluster, now_ms))?;
    let answer = tokio::select! {
        biased;
        answer = answer => answer.ok(),
        // The member looks for the group elsewhere.
        () = context.node.stopped() => None,
    };
    match answer {
        Some(GroupResponse::Sync(response)) => shard.committed().await.map(|()| response),
        Some(GroupResponse::Join(_)) | None => Err(ErrorCode::NOT_COORDINATOR),
    }
}
