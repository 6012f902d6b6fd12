//! An ACL of topics as requests have it.

use strait_client::Acl;
use strait_replicator_core::acl_plan::TopicAcl;

/// Kafka's code for the resource type.
pub(crate) const TOPIC: i8 = 2;

pub fn as_request(acl: &TopicAcl) -> Acl {
    Acl {
        resource_type: TOPIC,
        resource_name: acl.topics.name.clone(),
        pattern_type: acl.topics.kind.code(),
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        operation: acl.operation.0,
        permission: acl.permission.code(),
    }
}
