//! Looks after a pair between operations: it does at a cluster that returns what an operation could not do while it was away.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use strait_failover::active_side::{ActiveRecord, Remains};
use strait_failover::duty::{Aftermath, Duty};
use strait_failover::operation::{Operation, OperationKind, OperationState, Side};
use strait_failover::report::Findings;
use strait_failover::topic_set::TopicSet;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use tokio::time::timeout;
use tracing::{info, warn};

use super::directives::{Directives, Roll};
use super::gateways::GatewaySteps;
use super::outcome::NotDone;
use super::steps::Steps;
use super::{FailoverOperations, is_under_way, writes};
use crate::control::{Document, OPERATION};
use crate::periodic::Periodic;

/// The id of the last operation whose duty was done.
const GUARDED: &Document<String> = &Document::new("operation-guarded");
/// The same for the opening of a side, which does not wait for a lost source.
const OPENED: &Document<String> = &Document::new("operation-opened");
const INTERVAL: Duration = Duration::from_millis(500);
const AFTER_FAILURE: Duration = Duration::from_secs(2);
/// No operation of the flow begins in this process during an attempt.
const ATTEMPT_LIMIT: Duration = Duration::from_secs(5);

/// For beginning a reverse, which reads the whole state topic.
const COPY_BACK_LIMIT: Duration = Duration::from_secs(30);

impl FailoverOperations {
    /// Guards all pairs, forever.
    pub(super) async fn guard(&self) {
        let warning =
            "failed to complete a move at a cluster that was unreachable or refused a step earlier, retrying";
        let mut task = Periodic::new(&self.context.status, INTERVAL, warning)
            .first_after(Duration::ZERO)
            .after_failure(AFTER_FAILURE);
        loop {
            task.next_round().await;
            let applied = self.context.control.applied_flows();
            let attempts = applied.flows.iter().map(async |flow| {
                (
                    flow.id(),
                    self.guard_pair(flow)
                        .await
                        .and(self.guard_gateway(flow).await)
                        .and(self.spread_role(flow).await)
                        .and(self.tell_third_clusters(flow).await),
                )
            });
            for (flow, result) in join_all(attempts).await {
                task.report(&flow, result);
            }
        }
    }

    async fn spread_role(&self, flow: &Flow) -> Result<(), NotDone> {
        for alias in [&flow.source, &flow.target].into_iter().filter(|alias| !self.context.is_away(alias)) {
            let spread = timeout(ATTEMPT_LIMIT, self.context.spread_role(alias, flow)).await;
            spread.map_err(|error| NotDone::at_cluster(alias, &error))?.map_err(NotDone::not_yet)?;
        }
        Ok(())
    }

    /// Lets a gateway serve at the active side if no operation has done so, and carries its directive to a cluster that lacks it.
    async fn guard_gateway(&self, flow: &Flow) -> Result<(), NotDone> {
        let state = || {
            let directive = self.context.control.gateway_board(flow).directive().ok()??;
            let record =
                self.context.active_record(flow).ok()?.filter(|record| record.flow() == flow.id())?;
            self.running_of(flow).is_none().then_some((directive, record))
        };
        let Some((directive, record)) = state() else { return Ok(()) };
        let (roll, reachable) = (
            Roll::default(),
            [&flow.source, &flow.target].into_iter().filter(|alias| !self.context.is_away(alias)),
        );
        let directives = Directives::new(&self.context, flow.clone(), &roll);
        let guarded = async {
            let Some(cluster) = directive.is_due_at(&record) else {
                return join_all(reachable.map(|alias| directives.write(&directive, alias)))
                    .await
                    .into_iter()
                    .collect();
            };
            // Another daemon may have stored the last steps of an operation, or begun the next one.
            join_all(reachable.map(|alias| directives.read(alias)))
                .await
                .into_iter()
                .collect::<Result<(), _>>()?;
            if state() != Some((directive.clone(), record.clone())) {
                return Ok(());
            }
            let steps = Steps::watching(self.context.clone(), &flow.id(), &TopicSet::ALL);
            let left = if cluster == flow.target { Side::Source } else { Side::Target };
            GatewaySteps::new(&steps, left)?.serve_at_destination(&record).await?;
            info!(
                flow = flow.id(),
                cluster, "the gateway was not serving at the active cluster, so Strait has directed it there"
            );
            Ok(())
        };
        timeout(self.context.scale(flow).apply(ATTEMPT_LIMIT), Box::pin(guarded))
            .await
            .map_err(NotDone::not_yet)?
    }

    async fn tell_third_clusters(&self, flow: &Flow) -> Result<(), NotDone> {
        let record = self.context.active_record(flow).ok().flatten();
        let Some(record) = record.filter(|record| record.flow() == flow.id() && record.since_ms > 0) else {
            return Ok(());
        };
        for alias in self.context.third_clusters(flow).iter().filter(|alias| !self.context.is_away(alias)) {
            let told = timeout(ATTEMPT_LIMIT, self.context.tell_third_cluster(alias, flow, &record)).await;
            told.map_err(|error| NotDone::at_cluster(alias, &error))?.map_err(NotDone::not_yet)?;
        }
        Ok(())
    }

    async fn guard_pair(&self, flow: &Flow) -> Result<(), NotDone> {
        let record = self.context.active_record(flow).ok().flatten();
        let Some(record) = record.filter(|record| record.flow() == flow.id() && record.since_ms > 0) else {
            return Ok(());
        };
        if self.context.is_away(&flow.target) {
            return Ok(());
        }
        let too_slow =
            |limit: Duration| NotDone::not_yet(format!("a cluster did not answer within {limit:?}"));
        timeout(ATTEMPT_LIMIT, self.restore_lost_move(flow, &record))
            .await
            .map_err(|_| too_slow(ATTEMPT_LIMIT))??;
        let finished = match self.unguarded(flow, &record) {
            Some(unfinished) if self.take(&flow.id()) => {
                let limit = self.context.scale(flow).apply(ATTEMPT_LIMIT);
                let finished = timeout(limit, Box::pin(self.finish(flow, &record, &unfinished))).await;
                self.release(&flow.id());
                finished.map_err(|_| too_slow(limit)).flatten()
            }
            _ => Ok(()),
        };
        if self.context.is_away(&flow.source) {
            return finished;
        }
        let spread = timeout(ATTEMPT_LIMIT, self.context.spread_active_side(flow, &record)).await;
        let copied_back = match self.awaits_copy_back(flow) {
            Some(last) => {
                timeout(self.context.scale(flow).apply(COPY_BACK_LIMIT), Box::pin(self.copy_back(flow, last)))
                    .await
            }
            None => Ok(Ok(())),
        };
        // A source that is still open matters most.
        finished?;
        spread.map_err(|_| too_slow(ATTEMPT_LIMIT))?.map_err(NotDone::not_yet)?;
        copied_back.map_err(|error| NotDone::at_cluster(&flow.source, &error))?
    }

    /// Stores a planned move again that the target has lost, so that a runner brings it to an end.
    async fn restore_lost_move(&self, flow: &Flow, record: &ActiveRecord) -> Result<(), NotDone> {
        let (control, id) = (&self.context.control, flow.id());
        let lost = || {
            let stored = control.operation_at(&flow.target, &id)?.ok()?;
            if stored.as_ref().is_some_and(|stored| stored.id == record.operation) {
                return None;
            }
            let role = control.role(&id);
            let pair = Remains {
                stored_start_ms: stored.map(|stored| stored.started_at_ms),
                is_two_way: self.context.applied_flow(&flow.reversed().id()).is_some()
                    && !control.has_derived_flow(flow),
                is_flow_held: role.is_held,
                excluded: role.split(),
                has_switch_point_at_source: self
                    .context
                    .intact_switch_point(&flow.reversed().id())
                    .is_some_and(|point| point.operation == record.operation),
            };
            record.lost_move(pair, unix_ms())
        };
        if lost().is_none() {
            return Ok(());
        }
        // This daemon may have read the source later than the target.
        let _storing = self.lock_stored(&id).await;
        control.read_documents(&id).await.map_err(NotDone::not_yet)?;
        let is_current = self.context.active_record(flow).ok().flatten().as_ref() == Some(record);
        if let Some(operation) = lost().filter(|_| is_current) {
            control.write_document(&id, OPERATION, &operation).await.map_err(NotDone::not_yet)?;
            warn!(
                flow = id,
                operation = operation.id,
                state = operation.state.as_str(),
                "the target has lost an unfinished move, so Strait has stored that move again"
            );
        }
        Ok(())
    }

    /// What the last operation that has ended could not do, unless another one is running.
    fn unguarded(&self, flow: &Flow, record: &ActiveRecord) -> Option<(Operation, Duty)> {
        let (context, id) = (&self.context, flow.id());
        let last = self.stored(&id).filter(|operation| !is_under_way(operation))?;
        let has_reversed = (last.kind, last.state) == (OperationKind::Reverse, OperationState::Done);
        let operation = Duty::bearer(last, record, context.reported_operations(&id))?;
        let is_done = |part| self.has_done(&operation, part);
        let since = Aftermath {
            is_source_up: !context.is_away(&flow.source),
            is_opened: is_done(GUARDED) || is_done(OPENED) || self.may_have_moved_on(flow, &operation),
            is_closed: is_done(GUARDED) || has_reversed,
        };
        Duty::due(&operation, since).map(|duty| (operation, duty))
    }

    fn has_done(&self, operation: &Operation, part: &Document<String>) -> bool {
        self.context.control.intact_document(&operation.flow, part).as_ref() == Some(&operation.id)
    }

    /// Whether a later operation of another pair concerns the cluster that this one could not open. Its clients may have left by now.
    fn may_have_moved_on(&self, flow: &Flow, operation: &Operation) -> bool {
        let Some(side) = Duty::of(operation).and_then(|duty| duty.opens) else { return false };
        let cluster = if side == Side::Source { &flow.source } else { &flow.target };
        let applied = self.context.control.applied_flows();
        let others = applied
            .flows
            .iter()
            .filter(|other| other.source == *cluster && other.pair_id() != flow.pair_id());
        others
            .filter_map(|other| self.context.active_record(other).ok()?)
            .any(|record| record.supersedes(operation))
    }

    async fn finish(
        &self,
        flow: &Flow,
        record: &ActiveRecord,
        unfinished: &(Operation, Duty),
    ) -> Result<(), NotDone> {
        let (operation, duty) = unfinished;
        let (steps, mut findings) = (Steps::new(self.context.clone(), operation), Findings::default());
        // Another daemon may have begun an operation while this one was connecting.
        steps.cluster(duty.opens.unwrap_or(Side::Source)).await?;
        self.context.control.read_documents(&operation.flow).await.map_err(NotDone::not_yet)?;
        if self.unguarded(flow, record).as_ref() != Some(unfinished) {
            return Ok(());
        }
        let mut found = Vec::new();
        if let Some(side) = duty.opens {
            let opened = match operation.id == record.operation {
                true => steps.open(side, self, operation, &mut findings).await?,
                // A later operation may have begun to copy from this side, so it is too late for a jump or a switch point.
                false => steps.let_in(side, operation, &mut findings).await??,
            };
            found.push(opened.found);
            steps.store(OPENED, &operation.id).await?;
        }
        if duty.closes_source {
            // Earlier failovers of other topics could not close the source either.
            let topics = if operation.topics.is_empty() {
                BTreeSet::new()
            } else {
                &operation.topics | &operation.already_moved
            };
            let all_moved = Operation { topics, already_moved: BTreeSet::new(), ..operation.clone() };
            let steps = Steps::new(self.context.clone(), &all_moved);
            found.push(steps.keep_out(Side::Source, &all_moved, &mut findings).await?.found);
            self.close_for_staying_topics(flow, operation).await?;
            steps.store(GUARDED, &operation.id).await?;
        }
        info!(
            flow = operation.flow,
            operation = operation.id,
            found = found.join("; "),
            "Strait has carried out steps that a failover operation could not complete at the time"
        );
        Ok(())
    }

    /// Closes the target for the topics that a failover has left at the source, if an earlier failover away from that target has yet to.
    /// The pair's record no longer names the earlier one, so nobody else would.
    async fn close_for_staying_topics(&self, flow: &Flow, failover: &Operation) -> Result<(), NotDone> {
        let (opposite, staying) = (flow.reversed().id(), failover.all_at_target().complement());
        let earlier = self.stored(&opposite).filter(|last| {
            Duty::of(last).is_some_and(|duty| duty.closes_source) && !self.has_done(last, GUARDED)
        });
        if earlier.is_some() && staying != TopicSet::NONE {
            let steps = Steps::watching(self.context.clone(), &flow.id(), &staying);
            writes::close(&steps, Side::Target, &mut Findings::default()).await?;
        }
        Ok(())
    }
}
