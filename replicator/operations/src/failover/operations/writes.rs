//! Who may write on a side, by ACLs. Those that an operation creates are in the state topic of that side's cluster before they are created,
//! under the id of the flow that leaves it: no flow's ACL sync takes them for its own, nor copies them.

use std::collections::BTreeSet;

use strait_client::{Acl, Cluster};
use strait_failover::operation::Side;
use strait_failover::permissions;
use strait_failover::report::Findings;
use strait_replicator_core::acl_plan::{AclOrigin, Permission, TopicAcl};
use strait_replicator_core::state_record::{Key, Value};
use strait_replicator_flow::flow::acl_as_request;
use strait_replicator_flow::state_topic::{Isolation, StateError, StateTopic, StateView};

use super::grants::{Needs, read_acls};
use super::outcome::{Done, NotDone, Tried, changed};
use super::producer_ids;
use super::steps::Steps;
use crate::failover::cluster_acls::{likely_own_principal, open_to_iam};

/// ACLs in one request, and in one write to the state topic.
const ACLS_AT_ONCE: usize = 500;

/// A cluster whose ACLs an operation changes.
struct Guarded {
    alias: String,
    cluster: Cluster,
    state: StateTopic,
    /// The flow that leaves this cluster.
    flow: String,
    /// The id of the cluster at its other end.
    other_cluster_id: String,
    /// The ACLs that operations created here for the topics of this operation.
    made: BTreeSet<TopicAcl>,
}

impl Guarded {
    async fn open(steps: &Steps, side: Side) -> Result<Self, NotDone> {
        let flow = steps.flow()?;
        let (here, there) = match side {
            Side::Source => (&flow.source, &flow.target),
            Side::Target => (&flow.target, &flow.source),
        };
        let cluster = steps.cluster(side).await?;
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
        let mut made: BTreeSet<TopicAcl> = of_operations.collect();
        if steps.is_partial() {
            let topics = BTreeSet::from_iter(steps.topics_at(side).await?);
            made.retain(|acl| acl.topics.prefix().is_none() && topics.contains(&acl.topics.name));
        }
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
            create_acls(&self.cluster, &self.alias, &wanted).await?;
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
                return Err(NotDone::not_yet(format!("failed to delete ACLs at {}: {error}", self.alias)));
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

async fn create_acls(cluster: &Cluster, alias: &str, acls: &[Acl]) -> Result<(), NotDone> {
    for some in acls.chunks(ACLS_AT_ONCE) {
        let results = cluster.create_acls(some).await.map_err(|error| NotDone::at_cluster(alias, &error))?;
        if let Some(error) = results.into_iter().find_map(Result::err) {
            let is_lasting = error.code.is_authorization();
            return Err(NotDone {
                is_lasting,
                ..NotDone::not_yet(format!("{alias} refuses to create ACLs: {error}"))
            });
        }
    }
    Ok(())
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
    let Some(known) = read_acls(&steps.cluster(side).await?, alias).await?.map(|acls| acls.of_topics) else {
        let done = Done { found: "no ACL denies writes".to_owned(), has_changed: false };
        return Ok(Denied {
            done,
            still_open: Some(format!("{alias} has no authorizer that Strait can use")),
        });
    };
    let mut guarded = Guarded::open(steps, side).await?;
    if side == Side::Target {
        steps.note_revoked(guarded.made.iter().filter(|acl| acl.permission == Permission::Allow)).await?;
    }
    let revoked = guarded.delete(Permission::Allow).await?;
    let topics = steps.topics_at(side).await?;
    let configuration = steps.context.control.configuration();
    let own = Vec::from_iter(likely_own_principal(&configuration, alias).await);
    let closing = permissions::close(&known, &topics, &own);
    let missing = closing.deny.difference(&known).cloned().collect();
    guarded.create(&missing).await?;
    findings.denied_acls = guarded.made.len();
    let found = format!("{} ACLs deny writes to {} topics at {alias}", guarded.made.len(), topics.len());
    let still_open =
        closing.still_open(alias).or_else(|| open_to_iam(alias, configuration.clusters.get(alias)));
    Ok(Denied { done: Done { found, has_changed: revoked > 0 || !guarded.made.is_empty() }, still_open })
}

/// Lets applications work at a side. `moves_clients` is false if the side is only opened again by an abort.
pub(super) async fn open(steps: &Steps, side: Side, moves_clients: bool, findings: &mut Findings) -> Tried {
    let (alias, cluster) = (&steps.alias(side)?, steps.cluster(side).await?);
    let (write_permissions, needs) = match side {
        Side::Target => {
            let (permissions, needs) = steps.needs_at_target().await?;
            (&permissions | &steps.revoked_at_target(), needs)
        }
        Side::Source if moves_clients => (BTreeSet::new(), steps.needs_at_source().await?),
        Side::Source => (BTreeSet::new(), Needs::default()),
    };
    if moves_clients && let Err(reason) = producer_ids::use_up(&cluster, &needs.producer_id_blocks).await {
        findings.note(format!("{alias} may give new producers the same producer ids as the producers that move there, so restart the \
             producers that move: {reason}"));
    }
    let Some(present) = read_acls(&cluster, alias).await? else {
        return changed(format!("{alias} has no authorizer that Strait can use, so no ACL was changed"));
    };
    let lasting = needs.missing_acls(&present);
    // An ACL of one group that is refused must not keep all producers out.
    let created = create_acls(&cluster, alias, &lasting).await;
    let mut guarded = Guarded::open(steps, side).await?;
    let removed = guarded.delete(Permission::Deny).await?;
    guarded.create(&write_permissions.difference(&present.of_topics).cloned().collect()).await?;
    if side == Side::Target {
        findings.granted_acls = guarded.made.len();
    }
    created?;
    let (granted, others) = (guarded.made.len(), lasting.len());
    changed(format!(
        "at {alias}, removed {removed} ACLs that denied Write, and created {granted} ACLs that allow Write and {others} other ACLs"
    ))
}
