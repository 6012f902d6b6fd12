//! The ACLs with which Strait closes and opens a cluster. Each is in the state topic of that cluster before it is created, under the id of
//! the flow that leaves the cluster, so that no flow's ACL sync takes it for its own or copies it.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::{Acl, Cluster, ErrorCode};
use strait_replicator_core::acl_plan::{AclOrigin, Permission, TopicAcl};
use strait_replicator_core::state_record::{Key, State, Value};
use strait_wire::message::delete_acls::{DeleteAclsFilter, DeleteAclsRequest};

use super::AclError;
use crate::acl_request::as_request;
use crate::state_topic::StateTopic;

/// ACLs in one request, and in one write to the state topic.
const ACLS_AT_ONCE: usize = 500;

/// What Strait has created at one cluster of a pair.
pub struct CreatedAcls {
    pub(super) alias: String,
    pub(super) cluster: Cluster,
    state: StateTopic,
    /// The flow that leaves this cluster.
    flow: String,
    /// The id of the cluster at its other end.
    other_cluster_id: String,
    made: BTreeSet<TopicAcl>,
    /// Those of them that are recorded for another pair, each with its flow.
    adopted: BTreeMap<TopicAcl, String>,
}

impl CreatedAcls {
    /// It knows of no ACL yet. `other` has the alias and the id of the pair's other cluster.
    pub fn new((alias, cluster): (&str, Cluster), state: StateTopic, other: (&str, String)) -> Self {
        let (flow, (made, adopted)) = (format!("{alias}--{}", other.0), Default::default());
        Self { alias: alias.to_owned(), cluster, state, flow, other_cluster_id: other.1, made, adopted }
    }

    /// Takes in what the state topic has for this pair.
    pub fn load(&mut self, state: &State) {
        let copied = copied_denials(state);
        self.made.extend(created_for(state, &self.flow).filter(|acl| !copied.contains(acl)).cloned());
    }

    /// Also takes in the denials of these topics that other pairs have created. Clients that arrive need them removed too.
    pub fn adopt_denials(&mut self, state: &State, topics: &[String]) {
        let (copied, topics) = (copied_denials(state), BTreeSet::from_iter(topics));
        for (flow, acl) in denials_in(state) {
            if topics.contains(&acl.topics.name) && !copied.contains(acl) && self.made.insert(acl.clone()) {
                self.adopted.insert(acl.clone(), flow.to_owned());
            }
        }
    }

    /// Leaves the other ACLs as they are from now on.
    pub fn retain(&mut self, is_concerned: impl Fn(&TopicAcl) -> bool) {
        self.made.retain(is_concerned);
    }

    pub fn all(&self) -> &BTreeSet<TopicAcl> {
        &self.made
    }

    /// Takes the ACLs with which Strait has closed the side out of a listing.
    pub fn remove_denials_from(&self, listed: &mut BTreeSet<TopicAcl>) {
        listed.retain(|acl| acl.permission == Permission::Allow || !self.all().contains(acl));
    }

    fn key(&self, acl: &TopicAcl) -> Key {
        let flow = self.adopted.get(acl).unwrap_or(&self.flow).clone();
        Key::Acl { flow, source_cluster_id: String::new(), acl: acl.clone() }
    }

    pub async fn create(&mut self, acls: &BTreeSet<TopicAcl>) -> Result<(), AclError> {
        for some in Vec::from_iter(acls.iter().cloned()).chunks(ACLS_AT_ONCE) {
            let origin = |acl: &TopicAcl| {
                Value::Acl(AclOrigin {
                    cluster_id: self.other_cluster_id.clone(),
                    topics: acl.topics.clone(),
                })
            };
            let records = some.iter().map(|acl| (self.key(acl), origin(acl))).collect();
            self.state.write(records).await.map_err(|error| AclError::at(&self.alias, error))?;
            self.made.extend(some.iter().cloned());
            let wanted = Vec::from_iter(some.iter().map(as_request));
            let created = create_acls(&self.cluster, &self.alias, &wanted).await;
            if created.as_ref().is_err_and(|error| error.refusal.is_some_and(|code| code.is_authorization()))
            {
                // Strait may not delete ACLs either, so it could never open this side while it believes in them.
                self.made.retain(|acl| !some.contains(acl));
                self.forget(some).await?;
            }
            created?;
        }
        Ok(())
    }

    pub async fn delete(&mut self, is_unwanted: impl Fn(&TopicAcl) -> bool) -> Result<usize, AclError> {
        let gone = Vec::from_iter(self.made.iter().filter(|acl| is_unwanted(acl)).cloned());
        for some in gone.chunks(ACLS_AT_ONCE) {
            delete_acls(&self.cluster, &self.alias, &Vec::from_iter(some.iter().map(as_request))).await?;
            self.forget(some).await?;
        }
        self.made.retain(|acl| !is_unwanted(acl));
        Ok(gone.len())
    }

    /// Deletes ACLs that differ only in the name of their pattern, with one filter. If somebody has just created another one like them,
    /// it is created again.
    pub async fn delete_alike(&mut self, acls: &BTreeSet<TopicAcl>) -> Result<(), AclError> {
        let Some(like) = acls.first().map(as_request) else { return Ok(()) };
        let filter = DeleteAclsFilter {
            resource_type_filter: like.resource_type,
            resource_name_filter: None,
            pattern_type_filter: like.pattern_type,
            principal_filter: Some(like.principal.clone()),
            host_filter: Some(like.host.clone()),
            operation: like.operation,
            permission_type: like.permission,
        };
        let connection = self.cluster.any_broker().await.map_err(|error| AclError::at(&self.alias, error))?;
        let response = connection.call(&DeleteAclsRequest { filters: vec![filter] }).await;
        let results = response.map_err(|error| AclError::at(&self.alias, error))?.filter_results;
        let (deleted, names) = (
            results.iter().flat_map(|result| &result.matching_acls),
            BTreeSet::from_iter(acls.iter().map(|acl| &acl.topics.name)),
        );
        let others = deleted.clone().filter(|acl| !names.contains(&acl.resource_name));
        let others = Vec::from_iter(
            others.map(|acl| Acl { resource_name: acl.resource_name.clone(), ..like.clone() }),
        );
        let mut codes =
            results.iter().map(|result| result.error_code).chain(deleted.map(|acl| acl.error_code));
        let refusal = codes.find(|code| *code != 0).map(ErrorCode);
        create_acls(&self.cluster, &self.alias, &others).await?;
        if let Some(code) = refusal {
            return Err(AclError::at(&self.alias, format!("failed to delete ACLs: {code}")));
        }
        for some in Vec::from_iter(acls.iter().cloned()).chunks(ACLS_AT_ONCE) {
            self.forget(some).await?;
        }
        for acl in acls {
            self.made.remove(acl);
        }
        Ok(())
    }

    async fn forget(&self, acls: &[TopicAcl]) -> Result<(), AclError> {
        let keys = Vec::from_iter(acls.iter().map(|acl| self.key(acl)));
        self.state.remove(&keys).await.map_err(|error| AclError::at(&self.alias, error))
    }
}

/// The ACLs that Strait has created at a cluster, which the flow `id` leaves.
pub fn created_for<'a>(state: &'a State, id: &str) -> impl Iterator<Item = &'a TopicAcl> {
    state.iter().filter_map(move |(key, _)| match key {
        Key::Acl { flow, acl, .. } if flow == id => Some(acl),
        _ => None,
    })
}

/// The ACLs with which Strait has closed topics of a cluster, each with the flow under which it is recorded.
pub(crate) fn denials_in(state: &State) -> impl Iterator<Item = (&str, &TopicAcl)> {
    recorded_denials(state).filter_map(|(flow, is_copied, acl)| (!is_copied).then_some((flow, acl)))
}

/// A user's DENY can equal one with which Strait closes a topic. It must outlast the opening of that topic.
fn copied_denials(state: &State) -> BTreeSet<&TopicAcl> {
    recorded_denials(state).filter_map(|(_, is_copied, acl)| is_copied.then_some(acl)).collect()
}

/// Each DENY with its flow, and whether an ACL sync has copied it.
fn recorded_denials(state: &State) -> impl Iterator<Item = (&str, bool, &TopicAcl)> {
    state.iter().filter_map(|(key, _)| match key {
        Key::Acl { flow, source_cluster_id, acl } if acl.permission == Permission::Deny => {
            Some((flow.as_str(), !source_cluster_id.is_empty(), acl))
        }
        _ => None,
    })
}

pub async fn create_acls(cluster: &Cluster, alias: &str, acls: &[Acl]) -> Result<(), AclError> {
    for some in acls.chunks(ACLS_AT_ONCE) {
        let results = cluster.create_acls(some).await.map_err(|error| AclError::at(alias, error))?;
        if let Some(error) = results.into_iter().find_map(Result::err) {
            let reason = format!("{alias} refuses to create ACLs: {error}");
            return Err(AclError { reason, refusal: Some(error.code) });
        }
    }
    Ok(())
}

pub async fn delete_acls(cluster: &Cluster, alias: &str, acls: &[Acl]) -> Result<(), AclError> {
    for some in acls.chunks(ACLS_AT_ONCE) {
        let results = cluster.delete_acls(some).await.map_err(|error| AclError::at(alias, error))?;
        if let Some(error) = results.into_iter().find_map(Result::err) {
            return Err(AclError {
                reason: format!("failed to delete ACLs at {alias}: {error}"),
                refusal: None,
            });
        }
    }
    Ok(())
}
