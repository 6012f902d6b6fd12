//! Keeps the side that clients have left closed between operations.
//!
//! A move denies writes to the topics that exist. A prefixed ACL also lets applications write to topics that are copied there later, and a
//! cluster that is restored from a snapshot has its earlier ACLs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use strait_failover::active_side::ActiveRecord;
use strait_failover::operation::Side;
use strait_failover::scale::Scale;
use strait_failover::topic_set::TopicSet;
use strait_failover::{closed_side, permissions};
use strait_replicator_core::acl_plan::TopicAcl;
use strait_replicator_flow::configuration::Flow;
use tokio::time::{Instant, timeout};
use tracing::info;

use super::FailoverOperations;
use super::created_acls::CreatedAcls;
use super::grants::read_acls;
use super::lock_out::deny_others;
use super::outcome::NotDone;
use super::steps::Steps;
use crate::failover::cluster_acls::likely_own_principal;
use crate::periodic::Periodic;

const INTERVAL: Duration = Duration::from_secs(5);
const LOOK_LIMIT: Duration = Duration::from_secs(60);

/// The source of one flow, for as long as the flow's settings and the pair's record stay the same, and both clusters answer.
struct ClosedSide<'a> {
    operations: &'a FailoverOperations,
    flow: Flow,
    record: ActiveRecord,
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
            let Some(record) = closing_record(operations, flow).filter(|_| are_up && !operations.runs(flow))
            else {
                continue;
            };
            let id = flow.id();
            let mut side = before
                .remove(&id)
                .filter(|side| (&side.flow, &side.record) == (flow, &record))
                .unwrap_or_else(|| {
                    let steps = Steps::watching(context.clone(), &id, &record.at_target());
                    ClosedSide {
                        operations,
                        flow: flow.clone(),
                        record,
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

/// The pair's record in the terms of `flow`, if it says that the source is closed for some topics.
fn closing_record(operations: &FailoverOperations, flow: &Flow) -> Option<ActiveRecord> {
    let (context, id) = (&operations.context, flow.id());
    let role = context.control.role(&id);
    if !role.is_held && role.split().is_none() {
        return None;
    }
    let applied = context.control.applied_flows();
    let inbound =
        applied.flows.iter().filter(|other| other.pair_id() != flow.pair_id() && other.target == flow.source);
    let (record, has_derived_flow) =
        (context.active_record(flow).ok()??, context.control.has_derived_flow(flow));
    closed_side::closing_record(
        record,
        &id,
        has_derived_flow,
        inbound.map(|other| context.active_record(other)),
    )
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
        let is_source = closed_side::is_source(&self.record, source.cluster_id().as_ref());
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
        let source = steps.cluster(Side::Source).await?;

        let topics = steps.topics_with_absent(Side::Source, &permissions::writable_names(known)).await?;
        let own = Vec::from_iter(likely_own_principal(&steps.context.control.configuration(), alias).await);
        let mut missing = &permissions::close(known, &topics, &own).deny - known;
        if missing.is_empty() {
            return Ok(());
        }
        let mut made = CreatedAcls::open(steps, Side::Source).await?;
        closed_side::retain_never_closed(&mut missing, made.all());
        if missing.is_empty() || self.fresh_record(flow).await?.as_ref() != Some(&self.record) {
            return Ok(());
        }
        let note = deny_others(&source, alias, &mut made, &missing).await?;
        // Another daemon may have opened the source meanwhile. If that is not known, the next look closes these topics again.
        let away = self
            .fresh_record(flow)
            .await
            .map(|record| record.map_or(TopicSet::NONE, |record| record.at_target()));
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

    async fn fresh_record(&self, flow: &Flow) -> Result<Option<ActiveRecord>, NotDone> {
        for alias in [&flow.source, &flow.target] {
            self.steps
                .context
                .control
                .read_documents_at(alias, &self.steps.id)
                .await
                .map_err(NotDone::not_yet)?;
        }
        Ok(closing_record(self.operations, flow))
    }
}
