//! Each pair of clusters has one task in every daemon. It reconciles the clusters with the pair's placement, and carries that placement to
//! each cluster that has an older one.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use tokio::time::{sleep, timeout};

use super::chores::CHORE_LIMIT;
use super::lease::Candidates;
use super::outcome::NotDone;
use super::reconciler::{RETRY_INTERVAL, Reconciler};
use super::{FailoverOperations, INTERVAL, findings, is_under_way};
use crate::control::OPERATION;
use crate::periodic::Periodic;
use crate::wait::Wait;

const AFTER_FAILURE: Duration = Duration::from_secs(2);

impl FailoverOperations {
    /// Keeps a task for each pair that has a flow, forever.
    pub(super) async fn reconcile_pairs(&self) {
        let (mut pairs, mut tasks) = (BTreeSet::new(), FuturesUnordered::new());
        let mut changes = self.context.control.monitored();
        loop {
            for flow in &self.context.control.applied_flows().flows {
                self.show_active_side(flow);
                if pairs.insert(flow.pair_id()) {
                    tasks.push(Box::pin(self.look_after(flow.clone())));
                }
            }
            tokio::select! {
                Ok(()) = changes.changed() => {}
                () = self.pause() => {}
                Some(pair) = tasks.next() => {
                    pairs.remove(&pair);
                }
            }
        }
    }

    /// Returns the id of the pair once it has no flow any more. Only the clusters of `ends` matter.
    async fn look_after(&self, ends: Flow) -> String {
        let is_gone = Wait::every(INTERVAL).until(|| self.any_flow(&ends).is_none());
        tokio::select! {
            () = self.reconcile(&ends) => {}
            () = self.spread(&ends) => {}
            _ = is_gone => {}
        }
        ends.pair_id()
    }

    fn any_flow(&self, ends: &Flow) -> Option<Flow> {
        self.context.applied_flow(&ends.id()).or_else(|| self.context.applied_flow(&ends.reversed().id()))
    }

    /// Waits for news of this daemon, or for the next look at the work of others.
    async fn pause(&self) {
        drop(timeout(INTERVAL, self.wake.subscribe().changed()).await);
    }

    async fn reconcile(&self, ends: &Flow) {
        let warning =
            "failed to complete a move at a cluster that was unreachable or refused a step earlier, retrying";
        let mut chores = Periodic::new(&self.context.status, 2 * INTERVAL, warning)
            .first_after(Duration::ZERO)
            .after_failure(AFTER_FAILURE);
        let mut candidates = Candidates::default();
        let running = || self.running_of(ends).map(|operation| operation.id);
        loop {
            let Some(operation) = self.running_of(ends) else {
                // A failover must not wait for a chore at the cluster that was lost.
                let round = async {
                    chores.next_round().await;
                    let Some(flow) = self.any_flow(ends) else { return };
                    let result = self.do_chores(&flow).await;
                    chores.report(&flow.id(), result);
                };
                let asked = async {
                    while running().is_none() {
                        self.pause().await;
                    }
                };
                tokio::select! { () = Box::pin(round) => {} () = asked => {} }
                continue;
            };
            let flow = self.context.applied_flow(&operation.flow);
            let Some(flow) = flow.filter(|_| candidates.may_run(&self.context, &operation)) else {
                self.pause().await;
                continue;
            };
            // Nor must it wait for a write to that cluster.
            let id = operation.id.clone();
            let is_turned =
                || self.running_of(ends).is_some_and(|other| other.id != id && other.flow != flow.id());
            tokio::select! {
                () = Box::pin(Reconciler::run(self, &flow, operation)) => {}
                _ = Wait::every(RETRY_INTERVAL).until(is_turned) => {}
            }
            // An operation that cannot be stored is not tried again at once.
            sleep(INTERVAL / 5).await;
            let can_continue = || !self.context.is_away(&flow.target) || running().as_ref() != Some(&id);
            Wait::every(RETRY_INTERVAL).at_most(AFTER_FAILURE).until(can_continue).await;
        }
    }

    async fn spread(&self, ends: &Flow) {
        let (context, control) = (&self.context, &self.context.control);
        let warning = "failed to store at a cluster where clients work, retrying";
        let mut task = Periodic::new(&context.status, Duration::ZERO, warning).after_failure(AFTER_FAILURE);
        loop {
            self.pause().await;
            task.next_round().await;
            if control.newest_placement(ends).is_none() {
                continue;
            }
            let clusters =
                context.third_clusters(ends).into_iter().chain([ends.source.clone(), ends.target.clone()]);
            let stored = clusters.filter(|alias| !context.is_away(alias)).map(async |alias| {
                let stored = async {
                    control.spread_placement(&alias, ends).await.map_err(NotDone::not_yet)?;
                    self.end_replaced(&alias, ends).await
                };
                timeout(CHORE_LIMIT, stored)
                    .await
                    .map_err(|error| NotDone::at_cluster(&alias, &error))
                    .flatten()
            });
            task.report(&ends.id(), join_all(stored).await.into_iter().collect::<Result<(), _>>());
        }
    }

    /// Ends the journal of an operation whose cluster was lost, and from which clients have failed over meanwhile.
    async fn end_replaced(&self, alias: &str, ends: &Flow) -> Result<(), NotDone> {
        let Some(flow) = [ends.clone(), ends.reversed()].into_iter().find(|flow| flow.target == alias) else {
            return Ok(());
        };
        let (context, id) = (&self.context, flow.id());
        let replaced = || {
            let placement = context.control.placement(&flow).ok()??;
            // The reconciler replaces an earlier journal of its own flow.
            let later = &placement
                .request()
                .filter(|one| one.operation.flow != id || placement.pending().is_none())?
                .operation;
            let stored =
                self.stored(&id).filter(|stored| is_under_way(stored) && placement.supersedes(stored))?;
            context.applied_flow(&id).map(|_| (stored, later.id.clone()))
        };
        if replaced().is_none() {
            return Ok(());
        }
        let _storing = self.lock_stored(&id).await;
        context.control.read_documents(&id).await.map_err(NotDone::not_yet)?;
        let Some((mut operation, later)) = replaced() else { return Ok(()) };
        let found = findings::kept(context, &operation);
        operation.supersede(&later, unix_ms());
        findings::report(context, &operation, found).await.map_err(NotDone::not_yet)?;
        context.control.write_document(&id, OPERATION, &operation).await.map_err(NotDone::not_yet)
    }
}
