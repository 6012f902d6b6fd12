//! Reads the ACLs of a cluster.

use serde::{Deserialize, Serialize};
use strait_client::{Acl, ClientError, Cluster};
use strait_failover::permissions::{ApplicationAcl, ClusterAcls, ResourceKind};
use strait_replicator_core::acl_plan::{Operation, PatternType, Permission, TopicAcl, TopicPattern};
use strait_replicator_flow::configuration::{self, Configuration};
use strait_replicator_flow::flow::lacks_authorizer;

/// Kafka's resource types in ACLs.
pub(super) const TOPIC: i8 = 2;
const GROUP: i8 = 3;
const CLUSTER: i8 = 4;
const TRANSACTIONAL_ID: i8 = 5;

/// Returns `None` if the cluster has no authorizer, or does not offer the ACL requests, as Azure Event Hubs does not.
pub(super) async fn read(cluster: &Cluster) -> Result<Option<ClusterAcls>, ClientError> {
    let described = match cluster.describe_acls().await {
        Err(error) if lacks_authorizer(&error) => return Ok(None),
        described => described?,
    };
    Ok(Some(sorted(described)))
}

/// Leaves out the ACLs of other resources, and those with unknown codes.
pub(super) fn sorted(described: impl IntoIterator<Item = Acl>) -> ClusterAcls {
    let mut acls = ClusterAcls::default();
    for Acl { resource_type, resource_name, pattern_type, principal, host, operation, permission } in
        described
    {
        let Some((kind, permission)) =
            PatternType::from_code(pattern_type).zip(Permission::from_code(permission))
        else {
            continue;
        };
        let (pattern, operation) = (TopicPattern { kind, name: resource_name }, Operation(operation));
        let kind = match resource_type {
            GROUP => ResourceKind::Group,
            TRANSACTIONAL_ID => ResourceKind::TransactionalId,
            TOPIC => {
                acls.of_topics.insert(TopicAcl { topics: pattern, principal, host, operation, permission });
                continue;
            }
            CLUSTER if permission == Permission::Allow => {
                acls.of_cluster.insert((principal, operation));
                continue;
            }
            _ => continue,
        };
        acls.of_applications.insert(ApplicationAcl { kind, pattern, principal, host, operation, permission });
    }
    acls
}

/// The ACL as a request has it.
pub(super) fn as_request(acl: &ApplicationAcl) -> Acl {
    Acl {
        resource_type: if acl.kind == ResourceKind::Group { GROUP } else { TRANSACTIONAL_ID },
        resource_name: acl.pattern.name.clone(),
        pattern_type: acl.pattern.kind.code(),
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        operation: acl.operation.0,
        permission: acl.permission.code(),
    }
}

/// Why ACLs cannot stop all producers of a cluster at which Strait logs in with MSK IAM, as they probably do too.
pub(super) fn open_to_iam(alias: &str, cluster: Option<&configuration::Cluster>) -> Option<String> {
    let is_iam = cluster?.sasl.as_ref()?.is_aws_iam();
    is_iam.then(|| format!("ACLs do not apply to IAM identities at {alias}"))
}

/// The principal that Strait has at a cluster, if its configuration shows it.
pub(super) fn own_principal(configuration: &Configuration, alias: &str) -> Option<String> {
    configuration.clusters.get(alias)?.own_principal()
}

/// The same, or else the subject of its client certificate.
pub(super) async fn likely_own_principal(configuration: &Configuration, alias: &str) -> Option<String> {
    configuration.clusters.get(alias)?.likely_principal().await
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn acls_do_not_close_a_cluster_with_iam() {
        for (sasl, is_open) in [
            (json!({ "mechanism": "AWS_MSK_IAM" }), true),
            (json!({ "mechanism": "OAUTHBEARER", "token_provider": "aws" }), true),
            (json!({ "mechanism": "OAUTHBEARER", "token_provider": "google" }), false),
        ] {
            let cluster =
                serde_json::from_value(json!({ "bootstrap": "a:1", "sasl": sasl })).expect("a cluster");
            assert_eq!(open_to_iam("east", Some(&cluster)).is_some(), is_open, "{sasl}");
        }
    }
}

/// An ACL of any resource, with Kafka's codes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StoredAcl {
    resource_type: i8,
    resource_name: String,
    pattern_type: i8,
    principal: String,
    host: String,
    operation: i8,
    permission: i8,
}

impl StoredAcl {
    pub(super) fn of(
        Acl { resource_type, resource_name, pattern_type, principal, host, operation, permission }: Acl,
    ) -> Self {
        Self { resource_type, resource_name, pattern_type, principal, host, operation, permission }
    }

    /// The name of its resource, if that is a topic.
    pub(super) fn topic(&self) -> Option<&str> {
        (self.resource_type == TOPIC).then_some(&self.resource_name)
    }

    pub(super) fn acl(self) -> Acl {
        let Self { resource_type, resource_name, pattern_type, principal, host, operation, permission } =
            self;
        Acl { resource_type, resource_name, pattern_type, principal, host, operation, permission }
    }
}
