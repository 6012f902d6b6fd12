//! The ACLs that operations create. Each is in the state topic of its cluster before it is created, under the id of the flow that leaves
//! that cluster, so that no flow's ACL sync takes it for its own or copies it.

use std::collections::BTreeSet;

use strait_client::{Acl, Cluster};
use strait_failover::operation::{OperationKind, Side};
use strait_replicator_core::acl_plan::{AclOrigin, Permission, TopicAcl};
use strait_replicator_core::state_record::{Key, State, Value};
use strait_replicator_flow::flow::acl_as_request;
use strait_replicator_flow::state_topic::{StateError, StateTopic};

use super::outcome::NotDone;
use super::steps::Steps;

/// ACLs in one request, and in one write to the state topic.
const ACLS_AT_ONCE: usize = 500;

/// What operations have created at one cluster.
pub(super) struct CreatedAcls {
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

impl CreatedAcls {
    pub(super) async fn open(steps: &Steps, side: Side) -> Result<Self, NotDone> {
        let flow = steps.flow()?;
        let (here, there) = match side {
            Side::Source => (&flow.source, &flow.target),
            Side::Target => (&flow.target, &flow.source),
        };
        let cluster = steps.cluster(side).await?;
        let factor = steps.context.control.configuration().replication_factor_at(here);
        let failed = |error: StateError| NotDone::not_yet(format!("{here}: {error}"));
        let state = StateTopic::open(cluster.clone(), factor, None).await.map_err(failed)?;
        let (id, known) = (format!("{here}--{there}"), steps.state(here));
        let mut made =
            BTreeSet::from_iter(created_for(&*known.read_open(&state).await.map_err(failed)?, &id).cloned());
        // An abort must not open the source for the topics that had moved before.
        if steps.asked.is_partial()
            || side == Side::Source
                && !steps.asked.already_moved.is_empty()
                && steps.asked.kind == OperationKind::Promote
        {
            let names = made.iter().map(|acl| acl.topics.name.clone()).collect();
            let topics = BTreeSet::from_iter(steps.topics_with_absent(side, &names).await?);
            made.retain(|acl| acl.topics.prefix().is_none() && topics.contains(&acl.topics.name));
        }
        let statuses = steps.context.status.cluster_statuses();
        let other = statuses.into_iter().find(|status| status.alias == *there);
        let other_cluster_id = other.and_then(|status| status.cluster_id).unwrap_or_default();
        Ok(Self { alias: here.clone(), cluster, state, flow: id, other_cluster_id, made })
    }

    pub(super) fn all(&self) -> &BTreeSet<TopicAcl> {
        &self.made
    }

    /// Takes the ACLs with which Strait has closed the side out of a listing.
    pub(super) fn remove_denials_from(&self, listed: &mut BTreeSet<TopicAcl>) {
        listed.retain(|acl| acl.permission == Permission::Allow || !self.all().contains(acl));
    }

    fn key(&self, acl: &TopicAcl) -> Key {
        let source_cluster_id = String::new();
        Key::Acl { flow: self.flow.clone(), source_cluster_id, acl: acl.clone() }
    }

    pub(super) async fn create(&mut self, acls: &BTreeSet<TopicAcl>) -> Result<(), NotDone> {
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

    pub(super) async fn delete(&mut self, is_unwanted: impl Fn(&TopicAcl) -> bool) -> Result<usize, NotDone> {
        let gone: Vec<TopicAcl> = self.made.iter().filter(|acl| is_unwanted(acl)).cloned().collect();
        for some in gone.chunks(ACLS_AT_ONCE) {
            let wanted: Vec<_> = some.iter().map(acl_as_request).collect();
            delete_acls(&self.cluster, &self.alias, &wanted).await?;
            let keys: Vec<Key> = some.iter().map(|acl| self.key(acl)).collect();
            self.state.remove(&keys).await.map_err(|error| self.failed(&error))?;
        }
        self.made.retain(|acl| !is_unwanted(acl));
        Ok(gone.len())
    }

    fn failed(&self, error: &impl std::fmt::Display) -> NotDone {
        NotDone::not_yet(format!("{}: {error}", self.alias))
    }
}

/// The ACLs that operations have created at a cluster, which the flow `id` leaves.
pub(super) fn created_for<'a>(state: &'a State, id: &str) -> impl Iterator<Item = &'a TopicAcl> {
    state.iter().filter_map(move |(key, _)| match key {
        Key::Acl { flow, acl, .. } if flow == id => Some(acl),
        _ => None,
    })
}

pub(super) async fn create_acls(cluster: &Cluster, alias: &str, acls: &[Acl]) -> Result<(), NotDone> {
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

pub(super) async fn delete_acls(cluster: &Cluster, alias: &str, acls: &[Acl]) -> Result<(), NotDone> {
    for some in acls.chunks(ACLS_AT_ONCE) {
        let results = cluster.delete_acls(some).await.map_err(|error| NotDone::at_cluster(alias, &error))?;
        if let Some(error) = results.into_iter().find_map(Result::err) {
            return Err(NotDone::not_yet(format!("failed to delete ACLs at {alias}: {error}")));
        }
    }
    Ok(())
}
