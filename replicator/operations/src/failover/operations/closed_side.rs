//! Keeps the side that clients have left closed between operations.
//!
//! A move denies writes to the topics that exist. A prefixed ACL also lets applications write to topics that are copied there later, and a
//! cluster that is restored from a snapshot has its earlier ACLs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use strait_failover::operation::Side;
use strait_failover::permissions;
use strait_failover::placement::Placement;
use strait_failover::scale::Scale;
use strait_failover::topic_set::TopicSet;
use strait_replicator_core::acl_plan::{Permission, TopicAcl};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::denials::deny_others;
use tokio::time::{Instant, timeout};
use tracing::info;

use super::FailoverOperations;
use super::grants::read_acls;
use super::outcome::NotDone;
use super::steps::Steps;
use crate::failover::cluster_acls::likely_own_principal;
use crate::periodic::Periodic;

const INTERVAL: Duration = Duration::from_secs(5);
const LOOK_LIMIT: Duration = Duration::from_secs(60);

/// The source of one flow, for as long as the flow's settings and the pair's placement stay the same, and both clusters answer.
struct ClosedSide<'a> {
    operations: &'a FailoverOperations,
    flow: Flow,
    placement: Placement,
    steps: Steps,
    /// The topics and ACLs that the source had at the last look.
    seen: (Vec<String>, BTreeSet<TopicAcl>),
    /// Unless the ACLs change, the topics of a large flow are not listed again before this time.
    listing_due: Instant,
}

/// Looks after the sources of all flows that a move has stopped, forever.
pub(super) async fn keep_closed(operations: &FailoverOperations) {
    let (context, mut sides) = (&operations.context, BTreeMap::<String, ClosedSide<'_>>::new());
    let mut task =
        Periodic::new(&context.status, INTERVAL, "failed to deny writes at the inactive cluster, retrying");
    loop {
        task.next_round().await;
        let mut before = std::mem::take(&mut sides);
        for flow in &context.control.applied_flows().flows {
            let are_up = !context.is_away(&flow.source) && !context.is_away(&flow.target);
            let Some(placement) =
                closing_placement(operations, flow).filter(|_| are_up && !operations.runs(flow))
            else {
                continue;
            };
            let id = flow.id();
            let mut side = before
                .remove(&id)
                .filter(|side| (&side.flow, &side.placement) == (flow, &placement))
                .unwrap_or_else(|| {
                    let steps = Steps::watching(context.clone(), &id, &placement.at(&flow.target));
                    ClosedSide {
                        operations,
                        flow: flow.clone(),
                        placement,
                        steps,
                        seen: Default::default(),
                        listing_due: Instant::now(),
                    }
                });
            let scale = context.scale(flow);
            let looked = timeout(scale.apply(LOOK_LIMIT), Box::pin(side.look(flow, scale))).await;
            // After a failure, the next look connects again.
            if task.report(&id, looked.map_err(NotDone::not_yet).flatten()).is_some() {
                sides.insert(id, side);
            }
        }
    }
}

/// The placement of the flow's pair, if it says that the source is closed for some topics.
fn closing_placement(operations: &FailoverOperations, flow: &Flow) -> Option<Placement> {
    let (control, wanted) = (&operations.context.control, operations.context.control.wanted(&flow.id()));
    let placement = control.placement(flow).ok()??;
    let applied = control.applied_flows();
    let mut inbound =
        applied.flows.iter().filter(|other| other.pair_id() != flow.pair_id() && other.target == flow.source);
    // A later move of another pair may have brought clients to the source.
    let is_undisputed = inbound.all(|other| {
        control
            .placement(other)
            .is_ok_and(|other| other.is_none_or(|other| other.decided_at_ms() < placement.since_ms()))
    });
    // A user who forces the flow to run may have opened its source on purpose.
    let is_left = wanted.is_held
        || !wanted.left_out.is_empty()
        || placement.request().is_some_and(|request| request.operation.keeps_both_flows);
    (is_left && is_undisputed && placement.pending().is_none() && placement.keeps_closed(&flow.source))
        .then_some(placement)
}

impl ClosedSide<'_> {
    async fn look(&mut self, flow: &Flow, scale: Scale) -> Result<(), NotDone> {
        let source = self.steps.cluster(Side::Source).await?;
        let Some(acls) = read_acls(&source, &flow.source).await? else { return Ok(()) };
        if acls.of_topics == self.seen.1 && Instant::now() < self.listing_due {
            return Ok(());
        }
        self.listing_due = Instant::now() + scale.extra(INTERVAL);
        let metadata =
            source.refresh(None).await.map_err(|error| NotDone::at_cluster(&flow.source, &error))?;
        let is_source = self.placement.is_known_as(&flow.source, source.cluster_id().as_ref());
        let seen = (metadata.topics.keys().cloned().collect(), acls.of_topics);
        if is_source && seen != self.seen {
            self.close_new_topics(flow, &seen.1).await?;
            self.steps.forget_states();
            self.seen = seen;
        }
        Ok(())
    }

    async fn close_new_topics(&self, flow: &Flow, known: &BTreeSet<TopicAcl>) -> Result<(), NotDone> {
        let (steps, alias) = (&self.steps, &flow.source);
        let topics = steps.topics_with_absent(Side::Source, &permissions::writable_names(known)).await?;
        let own = Vec::from_iter(likely_own_principal(&steps.context.control.configuration(), alias).await);
        let mut missing = &permissions::close(known, &topics, &own).deny - known;
        if missing.is_empty() {
            return Ok(());
        }
        let mut made = steps.created_acls(Side::Source, &[]).await?;
        // Whoever has opened a topic that Strait had closed has done so on purpose.
        let denials = made.all().iter().filter(|acl| acl.permission == Permission::Deny);
        let closed = BTreeSet::from_iter(denials.map(|acl| &acl.topics.name));
        missing.retain(|acl| !closed.contains(&acl.topics.name));
        if missing.is_empty() || self.fresh_placement(flow).await?.as_ref() != Some(&self.placement) {
            return Ok(());
        }
        let note = deny_others(&mut made, &missing, true).await?;
        // Another daemon may have opened the source meanwhile. If that is not known, the next look closes these topics again.
        let away = self
            .fresh_placement(flow)
            .await
            .map(|placement| placement.map_or(TopicSet::NONE, |placement| placement.at(&flow.target)));
        made.delete(|acl| {
            missing.contains(acl) && !away.as_ref().is_ok_and(|away| away.contains(&acl.topics.name))
        })
        .await?;
        away?;
        info!(
            flow = steps.id,
            cluster = alias,
            acls = missing.len(),
            note,
            "denied writes to further topics at the inactive cluster"
        );
        Ok(())
    }

    async fn fresh_placement(&self, flow: &Flow) -> Result<Option<Placement>, NotDone> {
        for alias in [&flow.source, &flow.target] {
            self.steps
                .context
                .control
                .read_documents_at(alias, &self.steps.id)
                .await
                .map_err(NotDone::not_yet)?;
        }
        Ok(closing_placement(self.operations, flow))
    }
}
