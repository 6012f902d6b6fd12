//! Tests that Strait itself can still write when it has denied that to applications.
//!
//! Kafka has no request that tells a client its principal, and brokers can map a login to any name. So Strait asks a broker for its
//! permissions. If it has lost one, it takes one DENY after the other back until the permission returns.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use strait_client::{Cluster, Connection, ErrorCode};
use strait_replicator_core::acl_plan::{ByPattern, Permission, TopicAcl};
use strait_wire::message::describe_acls::DescribeAclsRequest;
use tokio::time::{Instant, sleep, timeout};

use super::authorized::{TOO_OLD, unwritable};
use super::{AclError, CreatedAcls};
use crate::acl_request::as_request;

/// A broker learns of an ACL a moment after the controller has accepted it.
const PROPAGATION_LIMIT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Creates the DENY ACLs in `missing`, and leaves none in `made` that applies to Strait. Returns a note for a person. If that cannot be
/// tested, it creates them only if they are `needed`.
pub async fn deny_others(
    made: &mut CreatedAcls,
    missing: &BTreeSet<TopicAcl>,
    needed: bool,
) -> Result<Option<String>, AclError> {
    let closed_earlier = denied_topics(&made.cluster, made.all()).await;
    let topics = Vec::from_iter(&closed_earlier | &denied_topics(&made.cluster, missing).await);
    if topics.is_empty() {
        return Ok(None);
    }
    let alias = &made.alias.clone();
    let connection = made.cluster.any_broker().await.map_err(|error| AclError::at(alias, error))?;
    let broker = Broker { alias, connection };
    let before = broker.unwritable(&topics).await;
    if let Some(reason) = before.as_ref().err().filter(|_| !needed) {
        let refusal = reason.reason.ends_with(TOO_OLD).then_some(ErrorCode::UNSUPPORTED_VERSION);
        return Err(AclError { reason: reason.to_string(), refusal });
    }
    made.create(missing).await?;
    let never_writable = match before {
        // An attempt that was interrupted may have locked Strait out of the topics that it has closed.
        Ok(before) => &before - &closed_earlier,
        Err(reason) => {
            return Ok(Some(format!("Strait could not test whether it may still write at {reason}")));
        }
    };
    if let Some(last) = missing.last() {
        broker.await_acl(last, true).await?;
    }
    let Some(topic) = (&broker.unwritable(&topics).await? - &never_writable).pop_first() else {
        return Ok(None);
    };
    let Some(own) = broker.find_own_principal(made, topic).await? else { return Ok(None) };
    made.delete(|acl| acl.principal == own).await?;
    Ok(Some(format!(
        "{alias} knows Strait as {own}, so that principal may still write there; set clusters.{alias}.principal to it"
    )))
}

/// The topics that the denials among these ACLs name, and those that had one of their prefixes at the last listing.
async fn denied_topics(cluster: &Cluster, acls: &BTreeSet<TopicAcl>) -> BTreeSet<String> {
    let denials = acls.iter().filter(|acl| acl.permission == Permission::Deny);
    let (prefixed, literal): (Vec<_>, Vec<_>) = denials.partition(|acl| acl.topics.prefix().is_some());
    let mut topics = BTreeSet::from_iter(literal.into_iter().map(|acl| acl.topics.name.clone()));
    if !prefixed.is_empty() {
        let (prefixed, metadata) = (ByPattern::of_acls(prefixed), cluster.metadata().await);
        topics.extend(
            metadata.topics.keys().filter(|topic| prefixed.matching(topic).next().is_some()).cloned(),
        );
    }
    topics
}

/// Waits a moment until every broker has applied this change, and so all earlier ones. Returns whether they have.
pub async fn await_everywhere(cluster: &Cluster, alias: &str, acl: &TopicAcl, is_present: bool) -> bool {
    let ids = Vec::from_iter(cluster.metadata().await.brokers.keys().copied());
    let applied = ids.into_iter().map(|id| async move {
        let Ok(connection) = cluster.connection_to(id).await else { return false };
        Broker { alias, connection }.await_acl(acl, is_present).await.is_ok()
    });
    timeout(PROPAGATION_LIMIT, join_all(applied)).await.is_ok_and(|applied| !applied.contains(&false))
}

/// All questions go to one broker, because brokers apply a change at different times.
struct Broker<'a> {
    alias: &'a str,
    connection: Connection,
}

impl Broker<'_> {
    /// The principal whose DENY keeps Strait from writing to a topic. The ACLs of all others are put back.
    async fn find_own_principal(
        &self,
        made: &mut CreatedAcls,
        topic: String,
    ) -> Result<Option<String>, AclError> {
        let mut candidates = BTreeMap::<String, BTreeSet<TopicAcl>>::new();
        for acl in
            made.all().iter().filter(|acl| acl.permission == Permission::Deny && acl.topics.matches(&topic))
        {
            candidates.entry(acl.principal.clone()).or_default().insert(acl.clone());
        }
        for (principal, denials) in candidates {
            made.delete(|acl| denials.contains(acl)).await?;
            for denial in &denials {
                self.await_acl(denial, false).await?;
            }
            if self.unwritable(std::slice::from_ref(&topic)).await?.is_empty() {
                return Ok(Some(principal));
            }
            made.create(&denials).await?;
        }
        Ok(None)
    }

    async fn unwritable(&self, topics: &[String]) -> Result<BTreeSet<String>, AclError> {
        unwritable(&self.connection, topics).await.map_err(|error| AclError::at(self.alias, error))
    }

    async fn await_acl(&self, acl: &TopicAcl, is_present: bool) -> Result<(), AclError> {
        let acl = as_request(acl);
        let request = DescribeAclsRequest {
            resource_type_filter: acl.resource_type,
            resource_name_filter: Some(acl.resource_name),
            pattern_type_filter: acl.pattern_type,
            principal_filter: Some(acl.principal),
            host_filter: Some(acl.host),
            operation: acl.operation,
            permission_type: acl.permission,
        };
        let deadline = Instant::now() + PROPAGATION_LIMIT;
        while Instant::now() < deadline {
            let response =
                self.connection.call(&request).await.map_err(|error| AclError::at(self.alias, error))?;
            if !ErrorCode(response.error_code).is_ok() {
                return Err(AclError::at(self.alias, ErrorCode(response.error_code)));
            }
            if response.resources.is_empty() != is_present {
                return Ok(());
            }
            sleep(POLL_INTERVAL).await;
        }
        Err(AclError::at(
            self.alias,
            format!("a broker has not applied a changed ACL within {PROPAGATION_LIMIT:?}"),
        ))
    }
}
