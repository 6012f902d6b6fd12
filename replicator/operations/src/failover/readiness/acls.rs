//! Reads the ACLs of both clusters, to find out what applications would lack at the target and which topics no ACL can close.

use std::collections::BTreeSet;

use strait_client::{Acl, ClientError, Cluster, ErrorCode};
use strait_failover::permissions::{ApplicationAcl, Applications, Closing, ClusterAcls, ResourceKind};
use strait_failover::readiness::facts::{AccessFacts, Known};
use strait_replicator_core::acl_plan::{Operation, PatternType, Permission, TopicAcl, TopicPattern};
use strait_replicator_core::selection::TopicFilter;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::Monitored;
use strait_wire::message::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};

use super::clusters::Clusters;

/// Kafka's resource types in ACLs.
const TOPIC: i8 = 2;
const GROUP: i8 = 3;
const TRANSACTIONAL_ID: i8 = 5;
/// Kafka's resource type for the configs of a broker.
const BROKER: i8 = 4;
const ALLOW_EVERYONE: &str = "allow.everyone.if.no.acl.found";

/// The ACLs of a cluster; `None` if it has no authorizer.
type AclsIfAny = Option<ClusterAcls>;

/// Remembers the source's ACLs, because they matter most when the source no longer answers.
#[derive(Default)]
pub(super) struct AccessChecker {
    last_of_source: Option<AclsIfAny>,
}

impl AccessChecker {
    /// `topics` are the topics of applications that the flow copies.
    pub(super) async fn look(
        &mut self,
        clusters: &Clusters,
        configured: &Monitored,
        flow: &Flow,
        topics: &BTreeSet<&str>,
    ) -> AccessFacts {
        let at_target = async {
            match flow.sync_topic_acls {
                true => Some(clusters.ask(&flow.target, read_acls).await),
                false => None,
            }
        };
        let (source, target) = tokio::join!(clusters.ask(&flow.source, read_acls), at_target);
        let source = match source {
            Ok(acls) => Ok(&*self.last_of_source.insert(acls)),
            Err(reason) => self.last_of_source.as_ref().ok_or(reason),
        };
        let still_open = source.clone().map(|acls| match acls {
            None => Some(format!("{} has no authorizer", flow.source)),
            Some(acls) => {
                let topics: Vec<String> = topics.iter().map(|topic| (*topic).to_owned()).collect();
                Closing::of_open_topics(&acls.of_topics, &topics).still_open(&flow.source)
            }
        });
        let missing_acls = target.map(|target| {
            let Some(target) = target? else { return Ok(Vec::new()) };
            let source = source?
                .as_ref()
                .ok_or_else(|| format!("{} has an authorizer, but {} has none", flow.target, flow.source))?;
            let groups =
                TopicFilter::new(&flow.groups, &flow.groups_exclude).map_err(|error| error.to_string())?;
            let sasl = configured.clusters.get(&flow.source).and_then(|cluster| cluster.sasl.as_ref());
            let own = sasl.and_then(|sasl| sasl.username.as_ref()).map(|name| format!("User:{name}"));
            Ok(Applications { topics, groups: &groups, own_principal: own.as_deref() }
                .missing_acls(source, &target))
        });
        let depends_on_default = missing_acls.iter().flatten().flatten().any(|missing| missing.is_unguarded);
        let may_allow_everyone =
            depends_on_default && clusters.ask(&flow.target, may_allow_everyone).await.unwrap_or(true);
        AccessFacts { still_open, missing_acls, may_allow_everyone }
    }
}

async fn read_acls(cluster: Cluster) -> Known<AclsIfAny> {
    let described = match cluster.describe_acls().await {
        Ok(described) => described,
        Err(ClientError::Broker { error, .. }) if error.code == ErrorCode::SECURITY_DISABLED => {
            return Ok(None);
        }
        Err(error) => return Err(error.to_string()),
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

/// The key belongs to the authorizer, so a broker lists it only if it is set, and hides its value like that of any unknown key.
async fn may_allow_everyone(cluster: Cluster) -> Known<bool> {
    let broker = *cluster.metadata().await.brokers.keys().next().ok_or("no broker is known")?;
    let resource = DescribeConfigsResource {
        resource_type: BROKER,
        resource_name: broker.to_string(),
        configuration_keys: Some(vec![ALLOW_EVERYONE.to_owned()]),
    };
    let request = DescribeConfigsRequest { resources: vec![resource], ..DescribeConfigsRequest::default() };
    let connection = cluster.connection_to(broker).await.map_err(|error| error.to_string())?;
    let response = connection.call(&request).await.map_err(|error| error.to_string())?;
    Ok(response.results.iter().any(|result| {
        let mut values = result.configs.iter().map(|config| config.value.as_deref());
        !ErrorCode(result.error_code).is_ok() || values.any(|value| value != Some("false"))
    }))
}
