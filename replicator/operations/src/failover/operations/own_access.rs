//! Keeps Strait's own access to topics, groups and transactional ids that get their first ACL in a move.

use std::collections::BTreeSet;

use strait_failover::operation::Side;
use strait_failover::permissions::{ApplicationAcl, FirstAcls};
use strait_failover::report::Findings;
use strait_replicator_core::acl_plan::{OwnAccess, TopicAcl};
use strait_replicator_flow::denials::create_acls;
use strait_replicator_flow::flow::{acl_as_request, test_own_access};

use super::outcome::NotDone;
use super::steps::Steps;
use crate::failover::cluster_acls;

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
