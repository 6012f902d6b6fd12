//! Finds out whether a cluster lets everybody use a topic that has no ACL. Apache Kafka hides the value of
//! `allow.everyone.if.no.acl.found`, so there Strait can only observe its own access, and as a super user it learns nothing.

use std::collections::BTreeSet;
use std::sync::Arc;

use strait_client::{ClientError, Cluster};
use strait_replicator_core::acl_plan::{AccessTest, Copies, Listed, OwnAccess, TopicAcl, TopicPattern};
use strait_replicator_core::shares::Shard;
use tokio::sync::Mutex;

use super::own_access::{AccessTestError, may_describe, test_own_access};
use crate::configuration;

const CONFIG: &str = "allow.everyone.if.no.acl.found";

/// Whether the cluster says that it is open by default, if it shows that config at all, as `strait broker` does.
pub(super) async fn shown_default(cluster: &Cluster) -> Option<bool> {
    cluster.describe_shared_config(CONFIG).await.ok()??.trim().to_lowercase().parse().ok()
}

/// Whether a cluster is proven to refuse those whom no ACL names. It changes nothing there.
pub(in crate::flow) async fn is_closed_by_default(
    cluster: &Cluster,
    flow: &str,
    listed: &Listed,
) -> Result<bool, ClientError> {
    // If the ACLs are hidden, there is probably one for the prefix of Strait's own topics.
    let assumed = BTreeSet::from([TopicAcl::placeholder(TopicPattern::prefixed("__"))]);
    let acls = match listed {
        Listed::NoAuthorizer => return Ok(false),
        Listed::Hidden => &assumed,
        Listed::Acls(acls) => acls,
    };
    if let Some(is_open) = shown_default(cluster).await {
        return Ok(!is_open);
    }
    refuses_unknown_topic(cluster, flow, acls).await
}

async fn refuses_unknown_topic(
    cluster: &Cluster,
    flow: &str,
    acls: &BTreeSet<TopicAcl>,
) -> Result<bool, ClientError> {
    let Some(test) = AccessTest::of(&format!("{flow}.default"), acls) else { return Ok(false) };
    Ok(!may_describe(&cluster.any_broker().await?, &test.topic).await?)
}

/// What the shards of a flow in this daemon have found out about its source.
#[derive(Clone, Default)]
pub(in crate::flow) struct SourceDefault {
    /// Whether Strait's access to a topic ends with that topic's first ACL. The test changes ACLs at the source, so it runs only once.
    has_lost_access: Arc<Mutex<Option<bool>>>,
}

impl SourceDefault {
    /// Whether the source is proven or declared to be open by default. It is asked only if that matters to one of `copies`.
    pub(in crate::flow) async fn is_open(
        &self,
        (source, login): (&Cluster, &configuration::Cluster),
        shard: &Shard,
        listed: &Listed,
        copies: &Copies,
    ) -> Result<bool, ClientError> {
        let (Listed::Acls(acls), true) = (listed, listed.lacks_acl(copies.values().map(|of| &of.topic)))
        else {
            return Ok(false);
        };
        if login.allow_everyone_if_no_acl_found {
            return Ok(true);
        }
        let mut has_lost_access = self.has_lost_access.lock().await;
        if let Some(was_open) = *has_lost_access {
            return Ok(was_open && !refuses_unknown_topic(source, &shard.flow, acls).await?);
        }
        if let Some(is_open) = shown_default(source).await {
            return Ok(is_open);
        }
        let tester = format!("{}.{}", shard.flow, shard.share.map_or(0, |share| share.index));
        let is_open = match test_own_access(source, login, &tester, acls).await {
            Ok(access) => access != OwnAccess::Unaffected && AccessTest::of(&tester, acls).is_some(),
            // Other authorizers, such as MSK's IAM, can grant access without ACLs too.
            Err(AccessTestError::Refused(_)) => false,
            Err(AccessTestError::NotApplied(_)) => return Ok(false),
            Err(AccessTestError::Client(error)) => return Err(error),
        };
        Ok(*has_lost_access.insert(is_open))
    }
}
