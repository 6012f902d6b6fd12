//! Reads and writes the roles that moves have given to flows. A role is stored wherever the record of the active side is.

use std::collections::BTreeMap;

use strait_failover::active_side::ActiveRecord;
use strait_failover::operation::Operation;
use strait_failover::role::Role;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::state_topic::DamagedDocument;

use super::desired::{EXISTENCE, Existence, Roles, existence};
use super::documents::Document;
use super::{Control, ControlError, Known, earlier};

/// The newest operation of a flow.
pub(crate) const OPERATION: &Document<Operation> = &Document::converted("operation", earlier::operation);
/// A failover that awaits its approval while another operation runs.
pub(crate) const WAITING: &Document<Operation> =
    &Document::converted("operation-waiting", earlier::operation);
/// It belongs to the pair of clusters.
pub(crate) const ACTIVE: &Document<ActiveRecord> = &Document::new("active");
/// These belong to the pair of clusters, and have the ids of their flows.
const ROLE: &Document<Role> = &Document::new(Role::DOCUMENTS);

impl Known {
    /// The newest role of each flow, as far as the clusters were read. A damaged copy counts only if there is no other.
    pub(super) fn roles(&self) -> Roles {
        let owners = self.changes.values().flatten();
        let stored = owners.flat_map(|(owner, settings)| ROLE.find_all(owner, [settings].into_iter()));
        // A cluster can lose a role before the other one has received it.
        let mut roles =
            Vec::from_iter(self.applied_roles.clone().into_iter().filter(|(_, role)| role.generation > 0));
        roles.extend(stored.map(|(flow, role)| (flow, role.unwrap_or_else(|_| Role::unreadable()))));
        roles.sort_by_key(|(_, role)| role.generation);
        let mut roles = Roles::from_iter(roles);
        for record in self.newest_records().into_values() {
            let (flow, way_back) = (record.flow(), format!("{}--{}", record.target, record.source));
            if [&flow, &way_back].iter().any(|id| roles.get(*id).is_some_and(|role| role.derived.is_some())) {
                roles.entry(way_back).or_default().obey_as_way_back(record);
            }
            roles.entry(flow).or_default().obey(record);
        }
        roles
    }

    /// By pair. Whoever asks for the active side is told of a damaged record.
    fn newest_records(&self) -> BTreeMap<&String, &ActiveRecord> {
        let stored =
            self.stored_records.all().filter_map(|(pair, record)| Some((pair, record.as_ref().ok()?)));
        let mut records = Vec::from_iter(stored.chain(&self.active_records));
        records.sort_by_key(|(_, record)| record.generation);
        records.into_iter().collect()
    }
}

impl Control {
    /// The role that is in force for a flow.
    pub fn role(&self, id: &str) -> Role {
        self.known().applied_roles.get(id).cloned().unwrap_or_default()
    }

    /// The operation of a flow that runs, or ran last. A damaged one is logged as an error.
    pub(crate) fn operation(&self, flow: &str) -> Option<Operation> {
        let stored = self.known().operations.all().rfind(|(owner, _)| *owner == flow)?.1.clone();
        self.unless_damaged(stored)
    }

    /// The same as one cluster stores it. `None` means that the cluster was never read.
    pub(crate) fn operation_at(
        &self,
        alias: &str,
        flow: &str,
    ) -> Option<Result<Option<Operation>, DamagedDocument>> {
        self.known().operations.at(alias, flow)
    }

    /// The record of a flow's pair as one cluster stores it. `None` means that the cluster was never read.
    pub(crate) fn record_at(
        &self,
        alias: &str,
        flow: &Flow,
    ) -> Option<Result<Option<ActiveRecord>, DamagedDocument>> {
        self.known().stored_records.at(alias, &flow.pair_id())
    }

    /// The `stored` record of a pair, unless its clusters have lost a newer one that this daemon has read.
    pub(crate) fn newest_active_record(
        &self,
        flow: &Flow,
        stored: Option<ActiveRecord>,
    ) -> Option<ActiveRecord> {
        let (records, pair) = (&mut self.known().active_records, flow.pair_id());
        let newest =
            records.remove(&pair).into_iter().chain(stored).max_by_key(|record| record.generation)?;
        Some(records.entry(pair).or_insert(newest).clone())
    }

    /// Fails while a move needs the flow. Nobody would continue that move, so both sides could stay closed, or the opposite
    /// flow could stay held.
    pub(super) fn check_not_moving(&self, flow: &Flow) -> Result<(), ControlError> {
        let stored = [flow.id(), flow.reversed().id()].into_iter().filter_map(|id| self.operation(&id));
        let newest = stored.max_by_key(|operation| operation.started_at_ms);
        let Some(operation) = newest.filter(|one| self.flow(&one.flow).is_some()) else { return Ok(()) };
        if operation.state.has_ended() {
            let (id, opposite) = (flow.id(), flow.reversed().id());
            let holds_opposite = operation.flow == id
                && self.role(&id).has_unsent
                && self.flow(&opposite).is_some()
                && self.role(&opposite).is_held
                && !self.is_derived(&opposite);
            return match holds_opposite {
                false => Ok(()),
                true => Err(ControlError::Conflict(format!(
                    "flow {id} cannot be deleted yet, because {opposite} copies again only after `strait failover reverse {id}`. If {} will \
                     not return, delete {opposite} first",
                    flow.source
                ))),
            };
        }
        Err(ControlError::Conflict(format!(
            "flow {} cannot be deleted during a {}; wait for its end, or run `strait failover abort {}`",
            flow.id(),
            operation.kind.as_str(),
            operation.flow
        )))
    }

    /// Whether a flow exists only as the way back of another one.
    pub fn is_derived(&self, id: &str) -> bool {
        self.role(id).derived.is_some()
    }

    /// Whether Strait has derived either flow of a pair.
    pub(crate) fn has_derived_flow(&self, flow: &Flow) -> bool {
        self.is_derived(&flow.id()) || self.is_derived(&flow.reversed().id())
    }

    /// Changes a flow's role at one of its clusters. Nobody copies without reading the flow's target, so a role that is stored there binds
    /// every daemon.
    pub(crate) async fn change_role(
        &self,
        alias: &str,
        flow: &Flow,
        change: impl FnOnce(&mut Role),
    ) -> Result<(), ControlError> {
        self.read_documents_at(alias, &flow.id()).await?;
        let mut role = self.role(&flow.id());
        role.generation = self.known().roles().get(&flow.id()).map_or(0, |newest| newest.generation);
        self.store_role(alias, flow, &role.changed(unix_ms(), change)).await
    }

    /// Carries a flow's role to a cluster, if that has an older one.
    pub(crate) async fn spread_role(&self, alias: &str, flow: &Flow) -> Result<(), ControlError> {
        if !self.lacks_role(alias, flow, &self.role(&flow.id())) {
            return Ok(());
        }
        self.read_documents_at(alias, &flow.id()).await?;
        self.store_role(alias, flow, &self.role(&flow.id())).await
    }

    fn lacks_role(&self, alias: &str, flow: &Flow, role: &Role) -> bool {
        let stored = self.document_at(alias, &flow.pair_id(), &ROLE.with_id(flow.id()));
        stored.and_then(Result::ok).flatten().map_or(0, |stored| stored.generation) < role.generation
    }

    async fn store_role(&self, alias: &str, flow: &Flow, role: &Role) -> Result<(), ControlError> {
        if !self.lacks_role(alias, flow, role) {
            return Ok(());
        }
        self.write_document_at(alias, &flow.pair_id(), &ROLE.with_id(flow.id()), role).await
    }

    /// Brings a derived flow back if a user has deleted it.
    pub(crate) async fn undelete(&self, flow: &Flow) -> Result<(), ControlError> {
        let id = flow.id();
        let stored = self.known().changes.get(&flow.target).and_then(|flows| flows.get(&id)).map(existence);
        if stored != Some(Some(Existence::Deleted)) {
            return Ok(());
        }
        self.write_parts((&flow.target, &id), Vec::new(), vec![EXISTENCE.to_owned()]).await
    }
}
