//! Who may write on a side, by ACLs. Those that an operation creates are in the state topic of that side's cluster before they are created,
//! under the id of the flow that leaves it: no flow's ACL sync takes them for its own, nor copies them.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use strait_client::{ClientError, Cluster, ErrorCode};
use strait_failover::operation::Side;
use strait_failover::permissions;
use strait_failover::report::Findings;
use strait_replicator_core::acl_plan::{
    AclOrigin, AclRules, Operation, PatternType, Permission, TopicAcl, TopicPattern,
};
use strait_replicator_core::state_record::{Key, Value};
use strait_replicator_flow::configuration::{Configuration, Flow};
use strait_replicator_flow::flow::{acl_as_request, subnet_support, topic_acls};
use strait_replicator_flow::state_topic::{Isolation, StateError, StateTopic, StateView};

use super::outcome::{Done, NotDone, Tried, changed};
use super::progress::Leg;
use super::steps::Steps;
use crate::failover::FailoverContext;

/// WRITE permissions of the source that ACL sync withholds at the target, as they were when the source answered last.
const WITHHELD: &str = "withheld-write-permissions";
/// Between looks at them.
const KEEP_INTERVAL: Duration = Duration::from_secs(10);
/// The same while a flow was not looked at yet.
const FIRST_INTERVAL: Duration = Duration::from_secs(1);
/// For a source that may be gone.
const SOURCE_LIMIT: Duration = Duration::from_secs(1);
/// ACLs in one request, and in one write to the state topic.
const ACLS_AT_ONCE: usize = 500;

/// A WRITE permission at the target, as it is kept.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct WritePermission {
    topics: String,
    is_prefix: bool,
    principal: String,
    host: String,
}

impl WritePermission {
    fn of(acl: &TopicAcl) -> Self {
        Self {
            topics: acl.topics.name.clone(),
            is_prefix: acl.topics.kind == PatternType::Prefixed,
            principal: acl.principal.clone(),
            host: acl.host.clone(),
        }
    }

    fn acl(self) -> TopicAcl {
        let topics = match self.is_prefix {
            true => TopicPattern::prefixed(self.topics),
            false => TopicPattern::literal(self.topics),
        };
        TopicAcl {
            topics,
            principal: self.principal,
            host: self.host,
            operation: Operation::WRITE,
            permission: Permission::Allow,
        }
    }
}

/// A cluster whose ACLs an operation changes.
struct Guarded {
    alias: String,
    cluster: Cluster,
    state: StateTopic,
    /// The flow that leaves this cluster.
    flow: String,
    /// The id of the cluster at its other end.
    other_cluster_id: String,
    /// ACLs that operations created here.
    made: BTreeSet<TopicAcl>,
}

impl Guarded {
    async fn open(steps: &Steps, side: Side) -> Result<Self, NotDone> {
        let flow = steps.flow()?;
        let (here, there) = match side {
            Side::Source => (&flow.source, &flow.target),
            Side::Target => (&flow.target, &flow.source),
        };
        let cluster = steps.cluster(here).await?;
        let factor = steps.context.control.configuration().replication_factor_at(here);
        let failed = |error: StateError| NotDone::not_yet(format!("{here}: {error}"));
        let state = StateTopic::open(cluster.clone(), factor, None).await.map_err(failed)?;
        let mut view = StateView::default();
        state.catch_up(&mut view, Isolation::OutsideTransactions).await.map_err(failed)?;
        let id = format!("{here}--{there}");
        let of_operations = view.state.iter().filter_map(|(key, _)| match key {
            Key::Acl { flow, acl, .. } if *flow == id => Some(acl.clone()),
            _ => None,
        });
        let made = of_operations.collect();
        let statuses = steps.context.status.cluster_statuses();
        let other = statuses.into_iter().find(|status| status.alias == *there);
        let other_cluster_id = other.and_then(|status| status.cluster_id).unwrap_or_default();
        Ok(Self { alias: here.clone(), cluster, state, flow: id, other_cluster_id, made })
    }

    fn key(&self, acl: &TopicAcl) -> Key {
        let source_cluster_id = String::new();
        Key::Acl { flow: self.flow.clone(), source_cluster_id, acl: acl.clone() }
    }

    async fn create(&mut self, acls: &BTreeSet<TopicAcl>) -> Result<(), NotDone> {
        let missing: Vec<&TopicAcl> = acls.iter().collect();
        for some in missing.chunks(ACLS_AT_ONCE) {
            let origin = |acl: &TopicAcl| {
                Value::Acl(AclOrigin {
                    cluster_id: self.other_cluster_id.clone(),
                    topics: acl.topics.clone(),
                })
            };
            let records = some.iter().map(|acl| (self.key(acl), origin(acl))).collect();
            self.state.write(records).await.map_err(|error| self.failed(&error))?;
            let wanted: Vec<_> = some.iter().map(|acl| acl_as_request(acl)).collect();
            let results = self.cluster.create_acls(&wanted).await.map_err(|error| self.failed(&error))?;
            if let Some(error) = results.into_iter().find_map(Result::err) {
                return Err(NotDone::lasting(format!("{} does not take ACLs: {error}", self.alias)));
            }
            self.made.extend(some.iter().map(|acl| (*acl).clone()));
        }
        Ok(())
    }

    async fn delete(&mut self, permission: Permission) -> Result<usize, NotDone> {
        let gone: Vec<TopicAcl> =
            self.made.iter().filter(|acl| acl.permission == permission).cloned().collect();
        for some in gone.chunks(ACLS_AT_ONCE) {
            let wanted: Vec<_> = some.iter().map(acl_as_request).collect();
            let results = self.cluster.delete_acls(&wanted).await.map_err(|error| self.failed(&error))?;
            if let Some(error) = results.into_iter().find_map(Result::err) {
                return Err(NotDone::not_yet(format!("{} does not delete ACLs: {error}", self.alias)));
            }
            let keys: Vec<Key> = some.iter().map(|acl| self.key(acl)).collect();
            self.state.remove(&keys).await.map_err(|error| self.failed(&error))?;
        }
        self.made.retain(|acl| acl.permission != permission);
        Ok(gone.len())
    }

    fn failed(&self, error: &impl std::fmt::Display) -> NotDone {
        NotDone::not_yet(format!("{}: {error}", self.alias))
    }
}

/// The cluster's ACLs; none where it has no authorizer.
async fn acls(cluster: &Cluster, alias: &str) -> Result<Option<BTreeSet<TopicAcl>>, NotDone> {
    match topic_acls(cluster).await {
        Ok(acls) => Ok(Some(acls)),
        Err(ClientError::Broker { error, .. }) if error.code == ErrorCode::SECURITY_DISABLED => Ok(None),
        Err(error) => Err(NotDone::not_yet(format!("{alias}: {error}"))),
    }
}

/// What ACLs could do on a side.
pub(super) struct Denied {
    pub(super) done: Done,
    /// Why some producers can still write.
    pub(super) still_open: Option<String>,
}

/// Denies writes to those who have the permission on a side.
pub(super) async fn close(steps: &Steps, side: Side, findings: &mut Findings) -> Result<Denied, NotDone> {
    let alias = &steps.alias(side)?;
    let Some(known) = acls(&steps.cluster(alias).await?, alias).await? else {
        let done = Done { found: "no ACL denies writes".to_owned(), has_changed: false };
        return Ok(Denied { done, still_open: Some(format!("{alias} has no authorizer")) });
    };
    let mut guarded = Guarded::open(steps, side).await?;
    guarded.delete(Permission::Allow).await?;
    let topics = steps.topics_at(side).await?;
    let own = own_principals(&steps.context.control.configuration(), alias);
    let closing = permissions::close(&known, &topics, &own);
    let missing = closing.deny.difference(&known).cloned().collect();
    guarded.create(&missing).await?;
    findings.denied_acls = guarded.made.len();
    let found = format!("{} ACLs deny writes to {} topics at {alias}", guarded.made.len(), topics.len());
    let still_open = closing.still_open(alias);
    Ok(Denied { done: Done { found, has_changed: !guarded.made.is_empty() }, still_open })
}

/// Takes back what denies writes on a side; at the target it gives the permissions that ACL sync withheld.
pub(super) async fn open(steps: &Steps, side: Side, findings: &mut Findings) -> Tried {
    let flow = steps.flow()?;
    let alias = if side == Side::Source { &flow.source } else { &flow.target };
    let Some(known) = acls(&steps.cluster(alias).await?, alias).await? else {
        return changed(format!("{alias} has no authorizer: everybody may write"));
    };
    let mut guarded = Guarded::open(steps, side).await?;
    let allowed_again = guarded.delete(Permission::Deny).await?;
    let mut found = format!("{allowed_again} ACLs that denied writes at {alias} are gone");
    if side == Side::Target {
        let withheld: BTreeSet<TopicAcl> =
            newest_withheld(steps, &flow).await.into_iter().map(WritePermission::acl).collect();
        let missing: BTreeSet<TopicAcl> = withheld.difference(&known).cloned().collect();
        guarded.create(&missing).await?;
        findings.granted_acls = guarded.made.len();
        found = format!("{found}, {} let write as at {}", guarded.made.len(), flow.source);
    }
    changed(found)
}

/// The permissions that a failover gives, from the source if it answers at once.
async fn newest_withheld(steps: &Steps, flow: &Flow) -> Vec<WritePermission> {
    let asked = async {
        let leg = steps.leg(strait_failover::operation::Direction::Forward).await?;
        withheld(&leg, flow).await
    };
    if !steps.is_away(&flow.source)
        && let Ok(Ok(newest)) = tokio::time::timeout(SOURCE_LIMIT, asked).await
    {
        return newest;
    }
    steps.context.control.document(&flow.id(), WITHHELD).unwrap_or_default()
}

/// The principal that Strait has at a cluster, where its configuration says so.
fn own_principals(configuration: &Configuration, alias: &str) -> Vec<String> {
    let sasl = configuration.clusters.get(alias).and_then(|cluster| cluster.sasl.as_ref());
    sasl.and_then(|sasl| sasl.username.as_ref()).map(|name| format!("User:{name}")).into_iter().collect()
}

/// Keeps the permissions that a failover would give, for when the source no longer answers. Forever.
pub(super) async fn keep_withheld(context: &FailoverContext) {
    let mut known = BTreeSet::new();
    loop {
        let applied = context.control.applied_flows();
        let running = || applied.flows.iter().filter(|flow| !flow.paused);
        for flow in running() {
            let id = flow.id();
            // Whoever runs the flow does it; its connections are there.
            let Some(handle) = context.flows.get(&id) else { continue };
            let Ok(leg) = Leg::new(flow.clone(), handle.source, handle.target) else { continue };
            let Ok(permissions) = withheld(&leg, flow).await else { continue };
            let kept: Vec<WritePermission> = context.control.document(&id, WITHHELD).unwrap_or_default();
            if kept != permissions {
                // The next round tries again.
                let _ = context.control.write_document(&id, WITHHELD, &permissions).await;
            }
            known.insert(id);
        }
        let is_new = running().any(|flow| !known.contains(&flow.id()));
        tokio::time::sleep(if is_new { FIRST_INTERVAL } else { KEEP_INTERVAL }).await;
    }
}

async fn withheld(leg: &Leg, flow: &Flow) -> Result<Vec<WritePermission>, NotDone> {
    let topics = leg.topics().await?;
    let Some(known) = acls(&leg.source, &flow.source).await? else { return Ok(Vec::new()) };
    let rules = AclRules {
        selection: leg.selection().clone(),
        source_alias: flow.name_of_source().to_owned(),
        source_cluster_id: leg.source.cluster_id().unwrap_or_default(),
        target_cluster_id: leg.target.cluster_id().unwrap_or_default(),
    };
    let subnets = subnet_support(&known, &leg.source, &leg.target).await;
    let subnets = subnets.map_err(|(_, error)| NotDone::not_yet(error))?;
    Ok(rules.write_permissions(&known, &topics, subnets).iter().map(WritePermission::of).collect())
}
