//! Rules and topics as clusters and state topics tell them.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::{Acl, ClientError, Cluster, ConnectionError, ErrorCode, Metadata};
use strait_replicator_core::acl_plan::{
    Listed, Operation, PatternType, Permission, Subnet, SubnetSupport, TopicAcl, TopicPattern,
};
use strait_replicator_core::copy::Side;
use strait_replicator_core::state_record::{Key, Value};

use super::{AclTask, SyncError};
use crate::acl_request::TOPIC;
use crate::denials::denials_in;
use crate::flow::selected_topics::selected_topics;
use crate::state_topic::Isolation;

const METADATA_VERSION: &str = "metadata.version";

/// All rules about topics of a cluster, but for kinds that Kafka does not have yet.
pub async fn topic_acls(cluster: &Cluster) -> Result<BTreeSet<TopicAcl>, ClientError> {
    Ok(cluster.describe_topic_acls().await?.into_iter().filter_map(topic_acl).collect())
}

/// The same, or why a cluster that has answered does not list them.
pub async fn listed_acls(cluster: &Cluster) -> Result<Listed, ClientError> {
    match topic_acls(cluster).await {
        Ok(acls) => Ok(Listed::Acls(acls)),
        Err(error) if lacks_authorizer(&error) => Ok(Listed::NoAuthorizer),
        Err(ClientError::Broker { error, .. }) if error.code.is_authorization() => Ok(Listed::Hidden),
        Err(error) => Err(error),
    }
}

/// Whether this answer to a request about ACLs means that the cluster has none.
pub fn lacks_authorizer(error: &ClientError) -> bool {
    match error {
        ClientError::Broker { error, .. } => error.code == ErrorCode::SECURITY_DISABLED,
        error => matches!(error, ClientError::Connection(ConnectionError::Unsupported(_))),
    }
}

/// Finds out which clusters support subnets as hosts. They are asked only if one of the source's ACLs names a subnet.
pub async fn subnet_support(
    acls: &BTreeSet<TopicAcl>,
    source: &Cluster,
    target: &Cluster,
) -> Result<SubnetSupport, (Side, ClientError)> {
    if !acls.iter().any(|acl| Subnet::parse(&acl.host).is_some()) {
        return Ok(SubnetSupport::default());
    }
    let at_source = source.feature_level(METADATA_VERSION).await.map_err(|error| (Side::Source, error))?;
    let at_target = target.feature_level(METADATA_VERSION).await.map_err(|error| (Side::Target, error))?;
    Ok(SubnetSupport::of(at_source, at_target))
}

fn topic_acl(acl: Acl) -> Option<TopicAcl> {
    (acl.resource_type == TOPIC).then_some(())?;
    Some(TopicAcl {
        topics: TopicPattern { kind: PatternType::from_code(acl.pattern_type)?, name: acl.resource_name },
        principal: acl.principal,
        host: acl.host,
        operation: Operation(acl.operation),
        permission: Permission::from_code(acl.permission)?,
    })
}

impl AclTask {
    pub(super) fn copied_topics(&self, source: &Metadata) -> Vec<String> {
        selected_topics(&self.context.rules.selection, source).map(|topic| topic.name.clone()).collect()
    }

    /// Rules that flows made at the source, with the cluster where each was made by a person.
    pub(super) async fn copied_to_source(&mut self) -> Result<BTreeMap<TopicAcl, String>, SyncError> {
        if self.source_state.exists().await.map_err(SyncError::SourceState)? {
            let caught_up = self.source_state.catch_up(&mut self.source_view, Isolation::OutsideTransactions);
            caught_up.await.map_err(SyncError::SourceState)?;
        }
        // The DENY with which Strait has closed the source would keep clients out of the target too, so it counts as the target's own,
        // unless a user has created an equal one.
        let (state, target_id) = (&self.source_view.state, &self.context.rules.target_cluster_id);
        let closing = denials_in(state).map(|(_, acl)| (acl.clone(), target_id.clone()));
        let others = state.iter().filter_map(|record| match record {
            (Key::Acl { acl, source_cluster_id, .. }, Value::Acl(origin))
                if !source_cluster_id.is_empty() || acl.permission == Permission::Allow =>
            {
                Some((acl.clone(), origin.cluster_id.clone()))
            }
            _ => None,
        });
        Ok(closing.chain(others).collect())
    }
}
