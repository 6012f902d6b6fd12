//! OffsetCommit (8), versions 2 to 9. Partitions that do not exist are refused, the others are committed.

use strait_broker_core::acl::{Operation, ResourceType};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::offset_commit::{OffsetCommitRequest, OffsetCommitResponse};

use super::offsets_of::{Refusals, refuse_all};
use crate::request::RequestContext;

pub(crate) async fn handle(
    context: &RequestContext,
    mut request: OffsetCommitRequest,
) -> OffsetCommitResponse {
    if !context.may(Operation::Read, ResourceType::Group, &request.group_id) {
        return refused(&request, ErrorCode::GROUP_AUTHORIZATION_FAILED);
    }
    let refusals = Refusals::take(context, &mut request.topics);
    let mut response = match request.topics.is_empty() {
        true => OffsetCommitResponse::default(),
        false => commit(context, &request).await.unwrap_or_else(|error| refused(&request, error)),
    };
    refusals.add_to(&mut response.topics);
    response
}

async fn commit(
    context: &RequestContext,
    request: &OffsetCommitRequest,
) -> Result<OffsetCommitResponse, ErrorCode> {
    let (coordinator, version) = (&context.node.groups, context.version);
    let cluster = coordinator.cluster();
    coordinator
        .change(&request.group_id, |groups, now_ms| groups.commit(request, version, cluster, now_ms))
        .await
}

fn refused(request: &OffsetCommitRequest, error: ErrorCode) -> OffsetCommitResponse {
    OffsetCommitResponse { throttle_time_ms: 0, topics: refuse_all(&request.topics, error) }
}
