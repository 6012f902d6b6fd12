//! Reads the ACLs of topics, groups and transactional ids at a cluster.

use strait_client::{Acl, ClientError, Cluster, ConnectionError, ErrorCode};
use strait_failover::permissions::{ApplicationAcl, ClusterAcls, ResourceKind};
use strait_replicator_core::acl_plan::{Operation, PatternType, Permission, TopicAcl, TopicPattern};
use strait_replicator_flow::configuration::{self, Configuration};

use super::client_certificate::own_subject;

/// Kafka's resource types in ACLs.
pub(super) const TOPIC: i8 = 2;
const GROUP: i8 = 3;
const TRANSACTIONAL_ID: i8 = 5;

/// Returns `None` if the cluster has no authorizer, or does not offer the ACL requests, as Azure Event Hubs does not.
pub(super) async fn read(cluster: &Cluster) -> Result<Option<ClusterAcls>, ClientError> {
    let described = match cluster.describe_acls().await {
        Err(ClientError::Broker { error, .. }) if error.code == ErrorCode::SECURITY_DISABLED => {
            return Ok(None);
        }
        Err(ClientError::Connection(ConnectionError::Unsupported(_))) => return Ok(None),
        described => described?,
    };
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
            _ => continue,
        };
        acls.of_applications.insert(ApplicationAcl { kind, pattern, principal, host, operation, permission });
    }
    Ok(Some(acls))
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

/// The same, or else the principal that a broker derives from Strait's client certificate unless it has mapping rules: its subject.
pub(super) async fn likely_own_principal(configuration: &Configuration, alias: &str) -> Option<String> {
    let cluster = configuration.clusters.get(alias)?;
    if cluster.own_principal().is_some() || cluster.sasl.is_some() {
        return cluster.own_principal();
    }
    let config = cluster.client_config();
    let subject = tokio::task::spawn_blocking(move || own_subject(&config)).await.ok()??;
    Some(format!("User:{subject}"))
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
