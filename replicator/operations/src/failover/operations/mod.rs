//! Promote, failover, reverse and failback. An operation is stored in the state topic of its flow's target before each step
//! begins and after it has ended, so that any daemon can continue it.

// What became of the records of each partition.
mod accounts;
// ACLs that were changed while clients were away.
mod acl_changes;
// Where clients work.
mod active;
// What the status of a flow says about that.
mod inactive;
// Limits that would refuse old records.
mod age_limits;
// The ACLs that operations have created at a cluster.
mod created_acls;
// Sending clients away from `strait broker`.
mod clients_moved;
// Topics that appear at the side that clients have left.
mod closed_side;
// Waiting for the copy, and comparing it.
mod copying;
// Both logs, as the search for damage reads them.
mod compared_logs;
// Topics that were deleted at one side.
mod deleted_topics;
// Offsets of groups that were deleted at the active side.
mod deleted_offsets;
// What a planned move deletes at its destination.
mod deletions;
// Records that were erased at the active side.
mod erased_records;
// What operations tell the instances of a gateway.
mod directives;
// What a drill adds to an operation.
mod drill;

// What the steps have found, for the report.
mod findings;
// The clients of a gateway.
mod gateways;
// What applications need at the side that opens.
mod grants;
// Committing the offsets of groups.
mod group_commit;
// What groups read again after a failover.
mod group_counts;
// Moving the offsets of groups.
mod group_sync;
// The groups of an operation.
mod groups;
// Work at a cluster that returns.
mod guard;
// Whether an address leads to the right cluster.
mod identity;
// Offsets that a failover skips.
mod jump;
// The markers that fill those offsets.
mod markers;
// The state topics of both clusters.
mod known_state;
// Batches that arrive after a failover.
mod late_batches;
// The daemon that carries an operation out.
mod lease;
// Whether closing a side has kept Strait itself out.
mod lock_out;
// Partitions that have lost records, or may have.
mod lost_logs;
// Groups that have read records which a cluster has lost.
mod lost_offsets;
// One command for all of the operations.
mod moves;
// The offset maps of both flows.
mod offset_map;
// How an attempt ended.
mod outcome;
// What each step does.
mod perform;
// The dry run.
mod plan;
// Work on a flow before it copies from the active cluster.
mod preparation;
// Producer ids that must not be handed out twice.
mod producer_ids;
// How far a flow has copied, and where its source ends.
mod progress;
// Whether a group is still reading.
mod group_progress;
// A source that has lost records.
mod repair;
// Beginning, approving and aborting.
mod request;
// Where a flow continues after it has rested.
mod resumption;
// Moves that would shorten a retention.
mod retention;
// What was copied to the source of a resting flow.
mod returned_ranges;
// Groups that a failover moves backwards.
mod rewinds;
// One operation, step after step.
mod runner;
// Stopping and starting flows.
mod running;
// Unsent records that stay at the standby.
mod aside;
// The Schema Registries of both sides.
mod schemas;
// The topics that an operation moves.
mod scope;
// Carrying the groups of a gateway across.
mod seating;
// How fast the source grows.
mod source_growth;
// The flow that starts after a move.
mod starting;
// What the steps work with.
mod steps;
// Which cluster has which offsets of the source.
mod stretches;
// Where a side was opened.
mod switch_point;
// Where flows continue after a move.
mod positions;
// Clients that work outside the pair.
mod third_cluster;
// Partitions and configs that are on their way to the standby.
mod topic_changes;
// Where a group continues at the other side.
mod translation;
// Counting unsent records.
mod unsent;

// Who may write.
mod writes;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use strait_failover::operation::{Operation, OperationState};
use strait_failover::report::Report;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::StoredOffsets;
use tokio::sync::{Notify, OwnedMutexGuard};
use tracing::warn;

use super::readiness::Clusters;
use super::readiness::Evaluations;
use super::reports::REPORT;
use super::verification::Verifications;
use super::{FailoverContext, GatewayStatus};
use crate::control::{ControlError, OPERATION, WAITING};
pub use active::ActiveSide;
use lease::Candidates;
pub use moves::AskedMove;
pub use plan::Plan;
pub(super) use progress::Leg;
pub use request::{Asked, OperationError};
use runner::Runner;
use source_growth::SourceGrowth;

/// Between looks at the operations of other daemons.
const INTERVAL: Duration = Duration::from_millis(250);

/// The operations of all flows.
#[derive(Clone)]
pub struct FailoverOperations {
    context: FailoverContext,
    readiness: Evaluations,
    verifications: Verifications,
    source_growth: SourceGrowth,
    clusters: Clusters,
    wake: Arc<Notify>,
    /// The flows for which this daemon is changing a cluster.
    busy: Arc<Mutex<BTreeSet<String>>>,
    /// A lock for each flow's stored operation.
    storing: Arc<Mutex<BTreeMap<String, Arc<tokio::sync::Mutex<()>>>>>,
}

impl FailoverOperations {
    pub(super) fn new(
        context: FailoverContext,
        readiness: Evaluations,
        verifications: Verifications,
    ) -> Self {
        let (source_growth, wake, busy, storing) = Default::default();
        Self {
            clusters: Clusters::new(context.clone()),
            context,
            readiness,
            verifications,
            source_growth,
            wake,
            busy,
            storing,
        }
    }

    /// The newest operation of a flow.
    pub fn latest(&self, flow: &str) -> Option<Operation> {
        let (stored, waiting) = (self.stored(flow), self.context.control.intact_document(flow, WAITING));
        // Of two with the same start the stored one counts: it is the same operation, and has been approved.
        waiting.into_iter().chain(stored).max_by_key(|operation| operation.started_at_ms)
    }

    /// The unfinished operation of a flow's pair, or else the flow's newest one. After `strait move`, people need not know its flow.
    pub fn current(&self, flow: &str) -> Option<Operation> {
        self.context
            .applied_flow(flow)
            .and_then(|known| self.unfinished(&known))
            .or_else(|| self.latest(flow))
    }

    /// The operation that runs, or ran last.
    fn stored(&self, flow: &str) -> Option<Operation> {
        self.context.control.operation(flow)
    }

    /// Whether an operation of a flow or of its reverse flow has not ended.
    pub(super) fn runs(&self, flow: &Flow) -> bool {
        self.unfinished(flow).is_some()
    }

    fn unfinished(&self, flow: &Flow) -> Option<Operation> {
        let ids = [flow.id(), flow.reversed().id()];
        let mut latest = ids.iter().filter_map(|id| self.latest(id));
        latest.find(|latest| !latest.state.has_ended() && !self.is_overtaken(flow, latest))
    }

    /// The operation of a pair that has begun and not ended.
    fn running_of(&self, flow: &Flow) -> Option<Operation> {
        let ids = [flow.id(), flow.reversed().id()];
        let mut stored = ids.iter().filter_map(|id| self.stored(id));
        stored.find(|one| is_under_way(one) && !self.is_overtaken(flow, one))
    }

    /// Whether the pair's record was written by a later operation.
    pub(super) fn is_overtaken(&self, flow: &Flow, operation: &Operation) -> bool {
        self.context
            .active_record(flow)
            .is_ok_and(|record| record.is_some_and(|record| record.supersedes(operation)))
    }

    /// Whether a failover has taken the place of an operation.
    fn is_superseded(&self, operation: &Operation) -> bool {
        self.stored(&operation.flow).is_some_and(|stored| stored.started_at_ms > operation.started_at_ms)
            || self
                .context
                .applied_flow(&operation.flow)
                .is_some_and(|flow| self.is_overtaken(&flow, operation))
    }

    /// The newest operation of some flow, by its id.
    pub fn find(&self, id: &str) -> Option<Operation> {
        let applied = self.context.control.applied_flows();
        applied.flows.iter().filter_map(|flow| self.latest(&flow.id())).find(|operation| operation.id == id)
    }

    /// The gateway of a flow's pair, unless it has no instances.
    pub fn gateway(&self, flow: &str) -> Result<Option<GatewayStatus>, OperationError> {
        let found = self.context.gateway_of(&self.flow(flow)?).map_err(ControlError::Conflict)?;
        Ok(found.map(|(gateway, _)| gateway))
    }

    /// The reports of a pair, the newest first. They are the same for both of its flows.
    pub fn reports(&self, flow: &str) -> Result<Vec<Report>, OperationError> {
        let ids = [flow.to_owned(), self.flow(flow)?.reversed().id()];
        let mut reports: Vec<Report> =
            ids.iter().flat_map(|id| self.context.reports(id, REPORT)).map(Report::judged).collect();
        reports.sort_by_key(|report| std::cmp::Reverse(report.operation.started_at_ms));
        Ok(reports)
    }

    /// One of these reports, or the newest if no operation is named. The report of a large flow has many megabytes.
    pub fn report(&self, flow: &str, operation: Option<&str>) -> Result<Option<Report>, OperationError> {
        let (context, ids) = (&self.context, [self.flow(flow)?.reversed().id(), flow.to_owned()]);
        let found = ids.iter().filter_map(|id| {
            let reported = match operation {
                Some(operation) => context.reported_operation(id, operation),
                None => context.reported_operations(id).next(),
            };
            Some((id, reported?))
        });
        let newest = found.max_by_key(|(_, operation)| operation.started_at_ms);
        Ok(newest.and_then(|(id, operation)| context.report_of(id, &operation)).map(Report::judged))
    }

    /// What a flow has stored of its offset maps, which is all that a paused flow has. `None` if it has copied nothing.
    pub async fn stored_offsets(&self, flow: &Flow) -> Result<Option<StoredOffsets>, String> {
        let target = self.context.connect(&flow.target).await.map_err(|error| error.to_string())?;
        StoredOffsets::find(&flow.id(), &target).await.map_err(|error| error.to_string())
    }

    /// Works forever.
    pub(super) async fn run(&self) {
        let context = &self.context;
        tokio::join!(
            self.carry_out(),
            self.guard(),
            closed_side::keep_closed(self),
            self.source_growth.watch(self),
            grants::keep_stored(context),
            rewinds::keep_stored(context),
            returned_ranges::keep_stored(context),
            acl_changes::keep_stored(self)
        );
    }

    /// Carries out the operations that no other daemon does, forever.
    async fn carry_out(&self) {
        let (mut candidates, mut tasks) = (Candidates::default(), FuturesUnordered::new());
        let mut changes = self.context.control.monitored();
        // By flow: the id of the last operation that was aborted, and the reason.
        let mut aborts = BTreeMap::new();
        loop {
            for flow in &self.context.control.applied_flows().flows {
                self.show_active_side(flow);
                let id = flow.id();
                let Some(operation) = self.stored(&id) else { continue };
                if let Some(because) = &operation.aborted_because {
                    aborts.insert(id.clone(), (operation.id.clone(), because.clone()));
                }
                if !is_under_way(&operation) {
                    continue;
                }
                // A replaced operation can be ended only when its cluster has returned.
                if self.context.is_away(&flow.target) && self.is_overtaken(flow, &operation) {
                    continue;
                }
                if candidates.may_run(&self.context, &operation) && self.take(&id) {
                    let lost_abort = aborts
                        .get(&id)
                        .filter(|(of, _)| *of == operation.id && operation.aborted_because.is_none());
                    tasks.push(Box::pin(self.continue_operation(
                        flow.clone(),
                        operation,
                        lost_abort.cloned(),
                    )));
                }
            }
            tokio::select! {
                () = self.wake.notified() => {}
                Ok(()) = changes.changed() => {}
                () = tokio::time::sleep(INTERVAL) => {}
                Some(()) = tasks.next() => {}
            }
        }
    }

    /// A cluster that has lost its state can get an earlier version of an aborted operation back. `lost_abort` is then requested again.
    async fn continue_operation(
        &self,
        flow: Flow,
        mut operation: Operation,
        lost_abort: Option<(String, String)>,
    ) {
        let id = flow.id();
        let record = self.context.active_record(&flow).ok().flatten();
        match record.filter(|record| record.supersedes(&operation) && record.flow() != id) {
            // Its cluster was lost, and clients have failed over to the other one meanwhile.
            Some(record) => {
                let found = findings::kept(&self.context, &operation);
                operation.supersede(&record.operation, unix_ms());
                let ended = async {
                    findings::report(&self.context, &operation, found).await?;
                    self.context.control.write_document(&id, OPERATION, &operation).await
                };
                if let Err(error) = ended.await {
                    warn!(flow = id, %error, "a failover replaced an earlier operation, but Strait failed to mark the earlier operation as aborted");
                }
            }
            None => {
                let requested = match &lost_abort {
                    Some(abort) => self.context.control.write_document(&id, request::ABORT, abort).await,
                    None => Ok(()),
                };
                match requested {
                    Ok(()) => Runner::run(self, operation).await,
                    Err(error) => {
                        warn!(flow = id, %error, "failed to store the abort of a failover operation again, retrying")
                    }
                }
            }
        }
        // An operation that cannot be stored is not tried again at once.
        tokio::time::sleep(INTERVAL / 5).await;
        self.release(&id);
    }

    /// Keeps a runner from replacing a failover that was stored between its check and its own write.
    async fn lock_stored(&self, flow: &str) -> OwnedMutexGuard<()> {
        let lock = self
            .storing
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .entry(flow.to_owned())
            .or_default()
            .clone();
        lock.lock_owned().await
    }

    fn take(&self, flow: &str) -> bool {
        self.busy.lock().unwrap_or_else(PoisonError::into_inner).insert(flow.to_owned())
    }

    fn release(&self, flow: &str) {
        self.busy.lock().unwrap_or_else(PoisonError::into_inner).remove(flow);
    }
}

fn is_under_way(operation: &Operation) -> bool {
    matches!(operation.state, OperationState::Running | OperationState::Aborting)
}
