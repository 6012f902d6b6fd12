//! DescribeAcls (29), versions 1 to 3: the ACLs that match a filter, by resource.

use std::collections::BTreeMap;

use strait_broker_core::acl::{AclFilter, Operation};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::describe_acls::{
    AclDescription, DescribeAclsRequest, DescribeAclsResource, DescribeAclsResponse,
};

use super::response::HandlerResponse;
use crate::request::RequestContext;

/// Kafka's number for what a client does not know.
const UNKNOWN: i8 = 0;

pub(crate) async fn handle(
    context: &RequestContext,
    request: DescribeAclsRequest,
) -> HandlerResponse<DescribeAclsResponse> {
    let DescribeAclsRequest { resource_type_filter, pattern_type_filter, operation, permission_type, .. } =
        request;
    if [resource_type_filter, pattern_type_filter, operation, permission_type].contains(&UNKNOWN) {
        return HandlerResponse::Close("the DescribeAcls request has an UNKNOWN resource type, pattern type, operation or permission type".to_owned());
    }
    if !context.may_on_cluster(Operation::Describe) {
        return refused(ErrorCode::CLUSTER_AUTHORIZATION_FAILED, "Cluster authorization failed.");
    }
    if !context.node.authorizer.is_on() {
        return refused(ErrorCode::SECURITY_DISABLED, "No Authorizer is configured on the broker");
    }
    let filter = AclFilter::of_ids(resource_type_filter, pattern_type_filter, operation, permission_type)
        .map(|filter| AclFilter {
            resource_name: request.resource_name_filter,
            principal: request.principal_filter,
            host: request.host_filter,
            ..filter
        });
    // An unknown type matches nothing.
    let found = filter.map(|filter| context.node.authorizer.find(&filter)).unwrap_or_default();
    let mut resources: BTreeMap<_, Vec<AclDescription>> = BTreeMap::new();
    for binding in found {
        let resource = (binding.resource_type.id(), binding.resource_name, binding.pattern_type.id());
        resources.entry(resource).or_default().push(AclDescription {
            principal: binding.principal,
            host: binding.host,
            operation: binding.operation.id(),
            permission_type: binding.permission.id(),
        });
    }
    let resources = resources.into_iter().map(|((resource_type, resource_name, pattern_type), acls)| {
        DescribeAclsResource { resource_type, resource_name, pattern_type, acls }
    });
    DescribeAclsResponse { resources: resources.collect(), ..Default::default() }.into()
}

fn refused(error: ErrorCode, message: &str) -> HandlerResponse<DescribeAclsResponse> {
    let (error_code, error_message) = (error.0, Some(message.to_owned()));
    DescribeAclsResponse { error_code, error_message, ..Default::default() }.into()
}
