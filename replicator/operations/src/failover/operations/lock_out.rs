//! Tests that Strait itself keeps its access when it denies or grants writes to applications.
//!
//! Kafka has no request that tells a client its principal, and brokers can map a login to any name. So Strait asks a broker for its
//! permissions. If it has lost one, it takes one DENY after the other back until the permission returns.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use strait_client::{Cluster, Connection, ErrorCode};
use strait_failover::operation::Side;
use strait_failover::permissions::{ApplicationAcl, FirstAcls};
use strait_failover::report::Findings;
use strait_replicator_core::acl_plan::{OwnAccess, TopicAcl};
use strait_replicator_flow::flow::{acl_as_request, test_own_access};
use strait_wire::message::describe_acls::DescribeAclsRequest;
use tokio::time::{Instant, sleep, timeout};

use super::created_acls::{CreatedAcls, create_acls};
use super::outcome::NotDone;
use super::steps::Steps;
use crate::failover::cluster_acls;
use crate::permissions::probes::{any_connection, unwritable};

/// A broker learns of an ACL a moment after the controller has accepted it.
const PROPAGATION_LIMIT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Creates the DENY ACLs in `missing`, and leaves none in `made` that applies to Strait. Returns a note for the report.
pub(super) async fn deny_others(
    cluster: &Cluster,
    alias: &str,
    made: &mut CreatedAcls,
    missing: &BTreeSet<TopicAcl>,
) -> Result<Option<String>, NotDone> {
    let topics_of =
        |acls: &BTreeSet<TopicAcl>| BTreeSet::from_iter(acls.iter().map(|acl| acl.topics.name.clone()));
    let closed_earlier = topics_of(made.all());
    let topics = Vec::from_iter(&closed_earlier | &topics_of(missing));
    if topics.is_empty() {
        return Ok(None);
    }
    let connection = any_connection(cluster).await.map_err(|error| NotDone::at_cluster(alias, &error))?;
    let broker = Broker { alias, connection };
    let before = broker.unwritable(&topics).await;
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

/// Gives Strait ACLs of its own where it needs them before topics get their `first` ones, and groups and transactional ids theirs.
/// Returns the topics and prefixes that must get no ACL.
pub(super) async fn keep_access(
    steps: &Steps,
    side: Side,
    present: &BTreeSet<TopicAcl>,
    first: FirstAcls,
    of_applications: &BTreeSet<ApplicationAcl>,
    findings: &mut Findings,
) -> Result<FirstAcls, NotDone> {
    let (alias, cluster) = (steps.alias(side)?, steps.cluster(side).await?);
    let configuration = steps.context.control.configuration();
    let Some(login) =
        configuration.clusters.get(&alias).filter(|_| !first.is_empty() || !of_applications.is_empty())
    else {
        return Ok(first);
    };
    match test_own_access(&cluster, login, &format!("{}.move", steps.id), present).await {
        Ok(OwnAccess::Unaffected) => {}
        Ok(OwnAccess::NeedsAclFor(own)) => {
            let others = of_applications.iter().map(|acl| cluster_acls::as_request(&acl.own_acl(&own)));
            let (of_topics, withheld) = first.keep_for(&own, present);
            create_acls(
                &cluster,
                &alias,
                &Vec::from_iter(of_topics.iter().map(acl_as_request).chain(others)),
            )
            .await?;
            if let Some(acl) = of_topics.iter().find(|acl| acl.topics.prefix().is_some()) {
                findings.note(format!(
                    "to keep its access at {alias}, Strait has allowed {own} all operations on patterns such as `{}`; these ACLs stay \
                     until you delete them",
                    acl.topics.name
                ));
            }
            return Ok(withheld);
        }
        Ok(_) => {
            let Some(topic) = first.topics.first() else {
                if !of_applications.is_empty() {
                    findings.note(format!("the first ACLs of groups and transactional ids at {alias} may lock Strait out of them; set clusters.{alias}.principal"));
                }
                return Ok(first);
            };
            findings.note_gap(format!(
                "topics at {alias} stay open to everybody ({} in all, such as {topic}), because their first ACL would lock Strait out; \
                 set clusters.{alias}.principal, and create the ACLs for Strait and the applications yourself", first.topics.len()));
            return Ok(first);
        }
        // Applications must not wait for a test.
        Err(error) => findings
            .note_gap(format!("Strait could not test whether it keeps its access at {alias}: {error}")),
    }
    Ok(FirstAcls::default())
}

/// Waits a moment until every broker has applied this change, and so all earlier ones. Returns whether they have.
pub(super) async fn await_everywhere(
    cluster: &Cluster,
    alias: &str,
    acl: &TopicAcl,
    is_present: bool,
) -> bool {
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
    ) -> Result<Option<String>, NotDone> {
        let candidates = Vec::from_iter(made.all().iter().filter(|acl| acl.topics.name == topic).cloned());
        for candidate in candidates {
            made.delete(|acl| *acl == candidate).await?;
            self.await_acl(&candidate, false).await?;
            if self.unwritable(std::slice::from_ref(&topic)).await?.is_empty() {
                return Ok(Some(candidate.principal));
            }
            made.create(&[candidate].into()).await?;
        }
        Ok(None)
    }

    async fn unwritable(&self, topics: &[String]) -> Result<BTreeSet<String>, NotDone> {
        unwritable(&self.connection, topics).await.map_err(|error| NotDone::at_cluster(self.alias, &error))
    }

    async fn await_acl(&self, acl: &TopicAcl, is_present: bool) -> Result<(), NotDone> {
        let acl = acl_as_request(acl);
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
            let response = self
                .connection
                .call(&request)
                .await
                .map_err(|error| NotDone::at_cluster(self.alias, &error))?;
            if !ErrorCode(response.error_code).is_ok() {
                return Err(NotDone::at_cluster(self.alias, &ErrorCode(response.error_code)));
            }
            if response.resources.is_empty() != is_present {
                return Ok(());
            }
            sleep(POLL_INTERVAL).await;
        }
        Err(NotDone::not_yet(format!(
            "a broker of {} has not applied a changed ACL within {PROPAGATION_LIMIT:?}",
            self.alias
        )))
    }
}
