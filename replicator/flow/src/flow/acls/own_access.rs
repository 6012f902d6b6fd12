//! Tests what becomes of Strait's access to a topic that gets its first ACL. No request reveals a cluster's default or the principal
//! of a login, so the test creates ACLs for a topic that does not exist, and asks a broker about that topic.

use std::collections::BTreeSet;
use std::time::Duration;

use strait_client::{BrokerError, ClientError, Cluster, Connection};
use strait_replicator_core::acl_plan::{AccessTest, OwnAccess, PatternType, TopicAcl};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::describe_acls::DescribeAclsRequest;
use strait_wire::message::metadata::{MetadataRequest, MetadataRequestTopic};
use tokio::time::sleep;

use crate::acl_request::{TOPIC, as_request};
use crate::configuration;

/// Matches every operation and every permission type.
const ANY: i8 = 1;
/// A broker learns of a change from the controller, normally within milliseconds. These give it 10 s.
const LOOK_INTERVAL: Duration = Duration::from_millis(50);
const MOST_LOOKS: usize = 200;

/// Why the test has no result.
#[derive(Debug, thiserror::Error)]
pub enum AccessTestError {
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The cluster does not let Strait change ACLs.
    #[error(transparent)]
    Refused(#[from] BrokerError),
    #[error("a broker has not applied a change of the ACLs of {0} in time")]
    NotApplied(String),
}

/// `acls` are those of the cluster. Tests that run at the same time need different names for `tester`.
pub async fn test_own_access(
    cluster: &Cluster,
    login: &configuration::Cluster,
    tester: &str,
    acls: &BTreeSet<TopicAcl>,
) -> Result<OwnAccess, AccessTestError> {
    let Some(test) = AccessTest::of(tester, acls) else { return Ok(OwnAccess::NeedsUnknownPrincipal) };
    let present = acls.iter().filter(|acl| acl.topics.matches(&test.topic)).cloned().collect();
    let mut topic = TestTopic { cluster, broker: cluster.any_broker().await?, test, acls: present };
    let access = topic.find_access(login.grantable_principal().await.as_deref()).await;
    let removed = topic.remove_acls().await;
    removed.and(access)
}

/// One broker answers all questions, because another one may not have the newest ACLs yet.
struct TestTopic<'a> {
    cluster: &'a Cluster,
    broker: Connection,
    test: AccessTest,
    /// The ACLs that the topic has, or may have.
    acls: Vec<TopicAcl>,
}

impl TestTopic<'_> {
    async fn find_access(&mut self, principal: Option<&str>) -> Result<OwnAccess, AccessTestError> {
        self.remove_acls().await?;
        if !self.may_describe().await? || self.may_describe_with(self.test.first_acl()).await? {
            return Ok(OwnAccess::Unaffected);
        }
        Ok(match principal {
            Some(principal) if self.may_describe_with(self.test.acl_for(principal)).await? => {
                OwnAccess::NeedsAclFor(principal.to_owned())
            }
            _ => OwnAccess::NeedsUnknownPrincipal,
        })
    }

    async fn may_describe_with(&mut self, acl: TopicAcl) -> Result<bool, AccessTestError> {
        let request = [as_request(&acl)];
        self.acls.push(acl);
        self.cluster.create_acls(&request).await?.into_iter().collect::<Result<(), _>>()?;
        self.until_applied().await?;
        Ok(self.may_describe().await?)
    }

    async fn remove_acls(&mut self) -> Result<(), AccessTestError> {
        if self.acls.is_empty() {
            return Ok(());
        }
        let request = Vec::from_iter(self.acls.drain(..).map(|acl| as_request(&acl)));
        self.cluster.delete_acls(&request).await?.into_iter().collect::<Result<(), _>>()?;
        self.until_applied().await
    }

    async fn until_applied(&self) -> Result<(), AccessTestError> {
        let request = DescribeAclsRequest {
            resource_type_filter: TOPIC,
            resource_name_filter: Some(self.test.topic.clone()),
            pattern_type_filter: PatternType::Literal.code(),
            principal_filter: None,
            host_filter: None,
            operation: ANY,
            permission_type: ANY,
        };
        for _ in 0..MOST_LOOKS {
            let response = self.broker.call(&request).await.map_err(ClientError::from)?;
            let count: usize = response.resources.iter().map(|resource| resource.acls.len()).sum();
            if ErrorCode(response.error_code).is_ok() && count == self.acls.len() {
                return Ok(());
            }
            sleep(LOOK_INTERVAL).await;
        }
        Err(AccessTestError::NotApplied(self.test.topic.clone()))
    }

    async fn may_describe(&self) -> Result<bool, ClientError> {
        may_describe(&self.broker, &self.test.topic).await
    }
}

/// A broker says that a topic is unknown only to those who may describe it.
pub(super) async fn may_describe(broker: &Connection, topic: &str) -> Result<bool, ClientError> {
    let topic = MetadataRequestTopic { name: Some(topic.to_owned()), ..Default::default() };
    let request =
        MetadataRequest { topics: Some(vec![topic]), allow_auto_topic_creation: false, ..Default::default() };
    let topics = broker.call(&request).await?.topics;
    Ok(topics.iter().all(|topic| !ErrorCode(topic.error_code).is_authorization()))
}
