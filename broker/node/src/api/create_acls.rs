//! CreateAcls (30), versions 1 to 3. Valid ACLs are created together.

use strait_broker_core::acl::{AclBinding, Operation, PatternType, Permission, ResourceType};
use strait_broker_core::features::METADATA_VERSION;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::create_acls::{
    AclCreation, AclCreationResult, CreateAclsRequest, CreateAclsResponse,
};

use super::response::HandlerResponse;
use crate::request::RequestContext;
use crate::system::threads::blocking;

/// Kafka's number for what a client does not know.
const UNKNOWN: i8 = 0;

/// The error code and the message for an ACL that is not created.
type Refusal = (ErrorCode, String);

pub(crate) async fn handle(
    context: &RequestContext,
    request: CreateAclsRequest,
) -> HandlerResponse<CreateAclsResponse> {
    let creations = request.creations;
    let is_unknown = |creation: &AclCreation| {
        let AclCreation { resource_type, resource_pattern_type, operation, permission_type, .. } = creation;
        [resource_type, resource_pattern_type, operation, permission_type].contains(&&UNKNOWN)
    };
    if creations.iter().any(is_unknown) {
        return HandlerResponse::Close(
            "the CreateAcls request has an UNKNOWN resource type, pattern type, operation or permission type"
                .to_owned(),
        );
    }
    if let Err((error, message)) = may_change(context) {
        let results = creations.iter().map(|_| refused(error, message));
        return CreateAclsResponse { throttle_time_ms: 0, results: results.collect() }.into();
    }
    let metadata_version = context.node.controller.features().get().levels.level(&METADATA_VERSION);
    let bindings: Vec<_> =
        creations.into_iter().map(|creation| binding(creation, metadata_version)).collect();
    let valid = bindings.iter().filter_map(|binding| binding.as_ref().ok().cloned()).collect();
    let created = blocking(|| context.node.controller.create_acls(valid));
    let results = bindings.into_iter().map(|binding| match (binding, &created) {
        (Err((error, reason)), _) => refused(error, &reason),
        (Ok(_), Err(error)) => refused(error.code(), &error.to_string()),
        (Ok(_), Ok(())) => AclCreationResult::default(),
    });
    CreateAclsResponse { throttle_time_ms: 0, results: results.collect() }.into()
}

/// Whether the client may change ACLs, and there is an authorizer.
pub(super) fn may_change(context: &RequestContext) -> Result<(), (ErrorCode, &'static str)> {
    if !context.may_on_cluster(Operation::Alter) {
        return Err((ErrorCode::CLUSTER_AUTHORIZATION_FAILED, "Cluster authorization failed."));
    }
    match context.node.authorizer.is_on() {
        true => Ok(()),
        false => Err((ErrorCode::SECURITY_DISABLED, "No Authorizer is configured.")),
    }
}

fn refused(error: ErrorCode, message: &str) -> AclCreationResult {
    AclCreationResult { error_code: error.0, error_message: Some(message.to_owned()) }
}

/// The ACL, or why it is invalid.
fn binding(creation: AclCreation, metadata_version: i16) -> Result<AclBinding, Refusal> {
    fn known<T>(kind: Option<T>, what: &str, id: i8) -> Result<T, Refusal> {
        let name = match id {
            1 => "ANY",
            2 => "MATCH",
            _ => "UNKNOWN",
        };
        kind.ok_or_else(|| (ErrorCode::INVALID_REQUEST, format!("Invalid {what} {name}")))
    }
    let AclCreation { resource_type, resource_pattern_type, operation, permission_type, .. } = creation;
    let binding = AclBinding {
        resource_type: known(ResourceType::of_id(resource_type), "resourceType", resource_type)?,
        pattern_type: known(PatternType::of_id(resource_pattern_type), "patternType", resource_pattern_type)?,
        resource_name: creation.resource_name,
        principal: creation.principal,
        host: creation.host,
        operation: known(Operation::of_id(operation), "operation", operation)?,
        permission: known(Permission::of_id(permission_type), "permissionType", permission_type)?,
    };
    binding.check(metadata_version).map(|()| binding).map_err(|error| (error.code(), error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_that_can_not_be_are_named() {
        let creation = AclCreation {
            resource_type: 2,
            resource_name: "t".to_owned(),
            resource_pattern_type: 3,
            principal: "User:a".to_owned(),
            host: "*".to_owned(),
            operation: 3,
            permission_type: 3,
        };
        assert!(binding(creation.clone(), 30).is_ok());
        let text = |creation: AclCreation| binding(creation, 30).expect_err("refused").1;
        for host in ["10.0.0.0/8", "2001:db8::/32", "10.0.0.0/99"] {
            let subnet = AclCreation { host: host.to_owned(), ..creation.clone() };
            assert_eq!(binding(subnet, 30).expect_err(host).0, ErrorCode::UNSUPPORTED_VERSION);
        }
        let any = AclCreation { resource_type: 1, ..creation.clone() };
        assert_eq!(text(any), "Invalid resourceType ANY");
        let matching = AclCreation { resource_pattern_type: 2, ..creation.clone() };
        assert_eq!(text(matching), "Invalid patternType MATCH");
        let unknown = AclCreation { operation: 99, ..creation.clone() };
        assert_eq!(text(unknown), "Invalid operation UNKNOWN");
        let empty = AclCreation { resource_name: String::new(), ..creation };
        assert_eq!(text(empty), "Invalid empty resource name");
    }
}
