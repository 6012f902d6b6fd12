//! Carries the ACLs that were granted or revoked during the clients' stay at one cluster over to the cluster that they return to.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use strait_failover::operation::{OperationKind, Side};
use strait_failover::permissions::{self, AclChanges, ClusterAcls, FirstAcls, Reconciliation};
use strait_failover::placement::{Placement, UnknownSide};
use strait_failover::report::Findings;
use strait_failover::topic_set::TopicSet;
use strait_replicator_core::acl_plan::{Permission, TopicAcl};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::denials::created_for;
use strait_replicator_flow::flow::acl_as_request;
use tokio::time::timeout;

use super::FailoverOperations;
use super::grants::read_acls;
use super::outcome::NotDone;
use super::progress::Leg;
use super::steps::Steps;
use crate::control::{Control, Document};
use crate::failover::cluster_acls::{self, StoredAcl, likely_own_principal};
use crate::failover::context::FailoverContext;

/// The ACLs of a cluster's topics when clients arrived there. It is stored at that cluster, and is lost or restored with its ACLs.
const AT_ARRIVAL: &Document<Vec<StoredAcl>> = &Document::new("acls-at-arrival");
const CHANGES: &Document<StoredChanges> = &Document::new("operation-acl-changes");

/// The changes at a flow's source so far, for a failover, which cannot read them there.
const FOR_FAILOVER: &Document<StoredChanges> = &Document::new("pair-acl-changes");
/// How long a planned move waits for the last pass of the ACL sync.
const LAST_PASS_LIMIT: Duration = Duration::from_secs(10);

#[derive(Default, PartialEq, Serialize, Deserialize)]
struct StoredChanges {
    /// Empty in `FOR_FAILOVER`.
    operation: String,
    added: Vec<StoredAcl>,
    removed: Vec<StoredAcl>,
}

fn stored(acls: &BTreeSet<TopicAcl>) -> Vec<StoredAcl> {
    acls.iter().map(acl_as_request).map(StoredAcl::of).collect()
}

fn parsed(acls: Vec<StoredAcl>) -> BTreeSet<TopicAcl> {
    cluster_acls::sorted(acls.into_iter().map(StoredAcl::acl)).of_topics
}

fn at_arrival(control: &Control, alias: &str, flow: &Flow) -> Result<Option<BTreeSet<TopicAcl>>, NotDone> {
    let read = control.document_at(alias, &flow.pair_id(), AT_ARRIVAL);
    Ok(read.transpose()?.flatten().map(parsed))
}

/// The same for the source of a flow, to which clients may have come from a third cluster instead.
fn at_last_arrival(context: &FailoverContext, flow: &Flow) -> Result<Option<BTreeSet<TopicAcl>>, NotDone> {
    if let Some(acls) = at_arrival(&context.control, &flow.source, flow)? {
        return Ok(Some(acls));
    }
    let applied = context.control.applied_flows();
    let arrivals = applied.flows.iter().filter(|other| other.target == flow.source).filter_map(|other| {
        let record = context.control.placement(other).ok()??;
        record.has_all_at(&flow.source).then_some((record.since_ms(), other))
    });
    let last = arrivals.max_by_key(|(since_ms, _)| *since_ms);
    last.map_or(Ok(None), |(_, other)| at_arrival(&context.control, &flow.source, other))
}

/// Stores the ACLs with which a side is opened. If some topics are there already, their earlier ACLs stay on record.
pub(super) async fn note_arrival(
    steps: &Steps,
    side: Side,
    mut acls: BTreeSet<TopicAcl>,
) -> Result<(), NotDone> {
    let (flow, alias, control) = (steps.flow()?, steps.alias(side)?, &steps.context.control);
    let has_other_topics =
        steps.asked.others_at_target() != TopicSet::NONE || side == Side::Source && steps.asked.is_partial();
    if let Some(earlier) = at_arrival(control, &alias, &flow).ok().flatten().filter(|_| has_other_topics) {
        let mut arriving = BTreeSet::from_iter(steps.topics_at(side).await?);
        let copied = steps.copied_by(&flow).await?;
        steps
            .asked
            .already_moved
            .iter()
            .filter_map(|topic| copied.get(topic))
            .for_each(|remote| _ = arriving.remove(remote));
        let is_arriving =
            |acl: &TopicAcl| acl.topics.prefix().is_none() && arriving.contains(&acl.topics.name);
        acls.retain(is_arriving);
        acls.extend(earlier.into_iter().filter(|acl| !is_arriving(acl)));
    }

    let inbound = if side == Side::Target { flow.id() } else { flow.reversed().id() };
    if control.has_document(&inbound, FOR_FAILOVER) && !steps.asked.is_partial() {
        control.remove_document(&inbound, FOR_FAILOVER).await.map_err(NotDone::not_yet)?;
    }
    control
        .write_document_at(&alias, &flow.pair_id(), AT_ARRIVAL, &stored(&acls))
        .await
        .map_err(NotDone::not_yet)
}

/// Has a flow follow the ACLs that were created or deleted since its last pass, because the move is going to stop it.
pub(super) async fn sync_once_more(context: &FailoverContext, flow: &Flow, findings: &mut Findings) {
    let id = flow.id();
    if !flow.sync_topic_acls {
        return;
    }
    let reason = match context.synced_here(&id) {
        Some(running) => match timeout(LAST_PASS_LIMIT, running.sync_acls()).await {
            Ok(Ok(())) => return,
            Ok(Err(error)) => error.to_string(),
            Err(_) => format!("the sync took longer than {LAST_PASS_LIMIT:?}"),
        },
        None => format!("{id} does not run in this process"),
    };
    findings.note(format!(
        "{} may lack the changes of topic ACLs since the last ACL sync: {reason}",
        flow.target
    ));
}

/// Stores what has changed at the side that clients leave. This happens once, before closing that side changes its ACLs.
pub(super) async fn note_departure(
    steps: &Steps,
    side: Side,
    findings: &mut Findings,
) -> Result<(), NotDone> {
    let control = &steps.context.control;
    if !follows_changes(control, &steps.flow()?) || changes(steps)?.is_some() {
        return Ok(());
    }
    control.read_documents_at(&steps.alias(side)?, &steps.id).await.map_err(NotDone::not_yet)?;
    let leg = steps.leg(side.outgoing()).await?;
    if has_lost_arrival(steps, &leg).await? {
        let Flow { source, target, .. } = &leg.flow;
        findings.note_gap(format!(
            "{source} no longer has the list of its ACLs from when clients arrived, so ACLs that were changed there are not carried \
             over; compare the ACLs of {source} and {target} yourself"
        ));
    }
    // A failback opens the source for these topics too.
    let deselected = if side == Side::Target { steps.deselected_topics(&leg)? } else { Vec::new() };
    let found = read_changes(&steps.context, &leg, deselected).await?;
    steps.store(CHANGES, &StoredChanges { operation: steps.asked.id.clone(), ..found }).await
}

/// Clients come to the source of a way back only by a move. Each move that has counted a term has stored a list.
async fn has_lost_arrival(steps: &Steps, Leg { flow, source, .. }: &Leg) -> Result<bool, NotDone> {
    let control = &steps.context.control;
    Ok(control.is_derived(&flow.id())
        && steps
            .context
            .control
            .placement(flow)
            .is_ok_and(|record| record.is_some_and(|record| record.term() > 0))
        && at_arrival(control, &flow.source, flow)?.is_none()
        && read_acls(source, &flow.source).await?.is_some())
}

/// If a user has configured both flows, each cluster has applications of its own.
fn follows_changes(control: &Control, flow: &Flow) -> bool {
    flow.sync_topic_acls && (control.has_derived_flow(flow) || control.flow(&flow.reversed().id()).is_none())
}

/// What has changed at the source of a flow since clients arrived there, for its topics and the `further` ones.
async fn read_changes(
    context: &FailoverContext,
    leg: &Leg,
    further: Vec<String>,
) -> Result<StoredChanges, NotDone> {
    let Some(arrival) = at_last_arrival(context, &leg.flow)? else {
        return Ok(StoredChanges::default());
    };
    let Some(now) = read_acls(&leg.source, &leg.flow.source).await? else {
        return Ok(StoredChanges::default());
    };
    if now.of_topics == arrival {
        return Ok(StoredChanges::default());
    }
    let names = leg
        .topics()
        .await?
        .into_iter()
        .chain(further)
        .map(|topic| (topic.clone(), leg.remote_topic(&topic)))
        .collect();
    let mut found = AclChanges::between(&arrival, &now.of_topics, &names);
    if !context.control.is_derived(&leg.flow.id()) {
        // On the way out, the ACL sync and the operation's own grants add what is missing.
        found.added.clear();
    }
    if !found.added.is_empty() || !found.removed.is_empty() {
        // If a move could not open a topic, its ACLs are those with which Strait has closed it.
        let (state, id) = (leg.source_state().await?, leg.flow.id());
        let denials = created_for(&state, &id)
            .filter(|acl| acl.permission == Permission::Deny && now.of_topics.contains(acl));
        let closed = BTreeSet::from_iter(denials.map(|acl| leg.remote_topic(&acl.topics.name)));
        for acls in [&mut found.added, &mut found.removed] {
            acls.retain(|acl| !closed.contains(&acl.topics.name));
        }
    }
    Ok(StoredChanges {
        operation: String::new(),
        added: stored(&found.added),
        removed: stored(&found.removed),
    })
}

/// Stores the changes at the active cluster, for a failover.
pub(super) async fn store_changes(
    operations: &FailoverOperations,
    leg: &Leg,
    record: Result<Option<Placement>, UnknownSide>,
) -> Result<(), NotDone> {
    let (context, control, flow, id) =
        (&operations.context, &operations.context.control, &leg.flow, leg.flow.id());
    if !follows_changes(control, flow) {
        return Ok(());
    }
    let found = read_changes(context, leg, Vec::new()).await?;
    if control.intact_document(&id, FOR_FAILOVER).unwrap_or_default() == found {
        return Ok(());
    }
    // An operation that has begun meanwhile may have closed the source, which is no change by a user.
    for alias in [&flow.source, &flow.target] {
        control.read_documents_at(alias, &id).await.map_err(NotDone::not_yet)?;
    }
    if context.control.placement(flow) != record {
        return Ok(());
    }
    control.write_document(&id, FOR_FAILOVER, &found).await.map_err(NotDone::not_yet)
}

fn changes(steps: &Steps) -> Result<Option<AclChanges>, NotDone> {
    let control = &steps.context.control;
    let stored = match steps.asked.kind {
        OperationKind::Failover => control.intact_document(&steps.id, FOR_FAILOVER),
        _ => control.document(&steps.id, CHANGES)?.filter(|stored| stored.operation == steps.asked.id),
    };
    Ok(stored.map(|stored| AclChanges { added: parsed(stored.added), removed: parsed(stored.removed) }))
}

/// What the side that opens needs in order to follow these changes. `present` must not have the ACLs with which the side was closed.
pub(super) async fn reconcile(
    steps: &Steps,
    (alias, topics): (&str, &[String]),
    present: &ClusterAcls,
    findings: &mut Findings,
) -> Result<Reconciliation, NotDone> {
    let Some(mut changes) = changes(steps)? else { return Ok(Reconciliation::default()) };
    if steps.asked.kind == OperationKind::Failover && steps.asked.is_partial() {
        // The stored changes also cover the topics that stay.
        let moving = BTreeSet::from_iter(topics);
        for acls in [&mut changes.added, &mut changes.removed] {
            acls.retain(|acl| moving.contains(&acl.topics.name));
        }
    }
    let own = likely_own_principal(&steps.context.control.configuration(), alias).await;
    let found = changes.reconcile(&present.of_topics, own.as_deref());
    if let Some(TopicAcl { topics, principal, operation, .. }) = found.still_in_effect.first() {
        findings.note_gap(format!(
            "ACLs were removed at the cluster that clients have left, but wider ACLs at {alias} still have their effect ({} in all, such as \
             {operation} on {} for {principal}); narrow those yourself",
            found.still_in_effect.len(), topics.name
        ));
    }
    Ok(found)
}

/// Names the Write permissions that applications had at the target and lack at the source, to which they have returned. Somebody has
/// revoked these at the source, for example just before a failover, so granting them again is not Strait's decision.
pub(super) async fn note_lacking(
    steps: &Steps,
    opened: &BTreeSet<TopicAcl>,
    withheld: &FirstAcls,
    findings: &mut Findings,
) {
    let found = async {
        let (flow, revoked) = (steps.flow()?, steps.revoked()?);
        let copied = if revoked.is_empty() { BTreeMap::new() } else { steps.copied_by(&flow).await? };
        let mut lacking =
            permissions::lacking(&revoked, opened, copied.iter().map(|(topic, remote)| (remote, topic)));
        withheld.withhold(&mut lacking);
        Ok::<_, NotDone>(lacking.first().map(|TopicAcl { topics, principal, operation, .. }| {
            format!(
                "applications had permissions at {} that were revoked at {} ({} in all, such as {operation} on {} for {principal}); \
                 grant them again if they are still needed",
                flow.target, flow.source, lacking.len(), topics.name
            )
        }))
    };
    // The side is open by now, so clients must not wait for this.
    match found.await {
        Ok(None) => {}
        Ok(Some(note)) => findings.note(note),
        Err(error) => {
            findings.note(format!("the Write permissions of the two sides were not compared: {error}"))
        }
    }
}
