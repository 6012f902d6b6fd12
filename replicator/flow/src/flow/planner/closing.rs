//! Closes a copy for the writes of applications before it is created, so that a misdirected producer gets an error instead of leaving
//! records that the active side lacks. A move opens it.

use std::collections::BTreeMap;

use strait_failover::permissions;
use strait_failover::placement::Placement;
use strait_replicator_core::acl_plan::Listed;
use strait_replicator_core::topic_plan::Pairing;
use strait_wire::error_code::ErrorClass;
use tracing::{info, warn};

use super::listing::Listing;
use super::{Planner, PlannerContext, Selected};
use crate::denials::{AclError, CreatedAcls, deny_others};
use crate::flow::acls::listed_acls;
use crate::flow::active_at_target::ActiveAtTarget;
use crate::flow::notes;
use crate::state_topic::{Isolation, StateView};

impl Planner {
    /// Returns the remote topics that must not be created yet, because closing them has failed.
    pub(super) async fn close_new_copies(
        &mut self,
        listing: &Listing,
        is_new: impl Fn(&str) -> bool,
    ) -> Vec<String> {
        let active = ActiveAtTarget::of(&self.context.flow, &self.context.status);
        let copies = listing.selected().into_iter().filter(|one| {
            is_new(&one.remote) && self.is_only_for_copies(one) && !active.has_clients_at(&one.remote)
        });
        let copies = BTreeMap::from_iter(copies.map(|one| (one.remote, one.topic.name.clone())));
        if copies.is_empty() {
            return Vec::new();
        }
        let Err(error) = Box::pin(close(&self.context, &copies)).await else { return Vec::new() };
        if error.refusal.is_none_or(|code| code.class() != ErrorClass::Fatal) {
            for topic in copies.keys() {
                self.refuse_topic(topic, format!("failed to deny applications writes to {topic}: {error}"));
            }
            return copies.into_keys().collect();
        }
        // A copy that others can write to is better than none, and the audit finds their records.
        if self.said.insert("copies stay open".to_owned()) {
            warn!(flow = %self.context.flow.id(), %error, "applications can write to new remote topics");
        }
        Vec::new()
    }

    /// Applications at the target may share a topic that keeps its name and has offsets of its own.
    fn is_only_for_copies(&self, Selected { topic, remote }: &Selected<'_>) -> bool {
        let PlannerContext { flow, selection, live, .. } = &self.context;
        let takes_turns = matches!(live.borrow().pairing, Pairing::TakingTurns { .. });
        flow.sync_topic_acls
            && selection.is_of_applications(&topic.name)
            && (*remote != topic.name || flow.keeps_offsets(&topic.name) || takes_turns)
    }
}

/// `copies` has each remote topic with its source topic.
async fn close(context: &PlannerContext, copies: &BTreeMap<String, String>) -> Result<(), AclError> {
    let PlannerContext { flow, target, target_login, state, source_cluster_id, .. } = context;
    let listed = listed_acls(target).await.map_err(|error| AclError::at(&flow.target, error))?;
    let Listed::Acls(present) = listed else { return Ok(()) };
    let own = Vec::from_iter(target_login.likely_principal().await);
    let mut wanted = permissions::close(&present, &Vec::from_iter(copies.keys().cloned()), &own).deny;
    if wanted.is_empty() {
        return Ok(());
    }
    let mut view = StateView::without_positions();
    let before = read_placement(context, &mut view).await?;
    if let Some(placement) = &before {
        // A move that is under way closes and opens the topics of its sides itself.
        let at_target = placement.wanted(&flow.source, true, String::clone).at_target;
        wanted.retain(|acl| placement.pending().is_none() && !at_target.contains(&copies[&acl.topics.name]));
    }
    let other = (flow.source.as_str(), source_cluster_id.clone());
    let mut made = CreatedAcls::new((&flow.target, target.clone()), state.clone(), other);
    // An earlier attempt may have ended before it had tested Strait's own access.
    made.load(&view.state);
    made.retain(|acl| wanted.contains(acl));
    let missing = &wanted - &present;
    let denied = deny_others(&mut made, &missing, false).await;
    // A move that has begun meanwhile may have opened the target without having seen these ACLs.
    let after = read_placement(context, &mut view).await;
    if denied.is_err() || !after.as_ref().is_ok_and(|after| *after == before) {
        let removed = made.delete(|acl| missing.contains(acl)).await;
        return denied.and(after).and(removed).map(drop);
    }
    if !missing.is_empty() {
        let (acls, note) = (made.all().len(), denied?);
        info!(flow = %flow.id(), acls, note, "denied applications writes to new remote topics");
    }
    Ok(())
}

async fn read_placement(
    context: &PlannerContext,
    view: &mut StateView,
) -> Result<Option<Placement>, AclError> {
    let PlannerContext { flow, state, .. } = context;
    state
        .catch_up(view, Isolation::OutsideTransactions)
        .await
        .map_err(|error| AclError::at(&flow.target, error))?;
    notes::placement(&view.state, &flow.pair_id()).map_err(|error| AclError::at(&flow.target, error))
}
