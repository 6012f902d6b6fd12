//! ListGroups (16), versions 0 to 5.

use strait_broker_core::acl::{Operation, ResourceType};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::list_groups::{ListGroupsRequest, ListGroupsResponse};

use crate::request::RequestContext;

pub(crate) async fn handle(context: &RequestContext, request: ListGroupsRequest) -> ListGroupsResponse {
    let ListGroupsRequest { states_filter, types_filter } = request;
    if context.node.groups.is_loading() {
        return ListGroupsResponse {
            error_code: ErrorCode::COORDINATOR_LOAD_IN_PROGRESS.0,
            ..Default::default()
        };
    }
    let mut groups = Vec::new();
    for shard in context.node.groups.shards().iter() {
        // As in Kafka, groups whose partition can't be read are left out.
        let listed = shard.look(|groups| groups.list(&states_filter, &types_filter));
        groups.extend(listed.unwrap_or_default());
    }
    if !context.may_on_cluster(Operation::Describe) {
        groups.retain(|group| context.may(Operation::Describe, ResourceType::Group, &group.group_id));
    }
    ListGroupsResponse { groups, ..Default::default() }
}
