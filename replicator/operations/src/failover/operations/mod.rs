//! Moves. Whoever asks for one stores an operation in the state topic of its flow's target. The pair's reconciler makes it the request of the
//! placement, and performs the actions that `strait-failover` names. Most files here have one of these actions.

// What became of the records of each partition.
mod accounts;
// ACLs that were changed while clients were away.
mod acl_changes;
// Where clients work.
mod active;
// The slow work before and after the clients of a gateway are held.
mod around_hold;
// What the status of a flow says about that.
mod inactive;
// A flow that becomes a standby.
mod conversion;
// Configs that would refuse or change the copies.
mod producer_configs;
// Copies that nobody needs any more.
mod prune;
// A cluster that leaves for good.
mod retirement;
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
// Whether they can log in after a switch.
mod lockouts;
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
// Work for a pair that has no pending request.
mod chores;
// The task of each pair.
mod pair_task;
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
// Losses that an operation finds.
mod ledger;
// Whether the logs agree with the positions.
mod log_checks;
// Strait's own access to what gets its first ACL.
mod own_access;
// Partitions that have lost records, or may have.
mod lost_logs;
// Groups that have read records which a cluster has lost.
mod lost_offsets;
// One command for all of the operations.
mod moves;
// The offset maps of both flows.
mod offset_map;
// Copies of another replicator behind the positions.
mod other_copies;
// How an attempt ended.
mod outcome;
// What each action does.
mod perform;
// The configs that only the active side has.
mod own_configs;
// The producers that succeed those of a gateway.
mod successors;
// The dry run.
mod plan;
// Records that are read at one place and produced at another.
mod producer;
// A copy that begins again, after what only the standby has was saved or restored.
mod recopy;
// The topics for records that exist nowhere else.
mod saved_topic;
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
// The offsets of a standby that hold copies.
mod copies;
// Groups that a failover moves backwards.
mod rewinds;
// One request, action after action.
mod reconciler;
// Stopping and starting flows.
mod running;
// What only the active side can tell, stored at the standby.
mod source_facts;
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
// Records of other producers in the copies to which clients move.
mod strays;
// Where a side was opened.
mod switch_point;
// Where flows continue after a move.
mod positions;
// Clients that work outside the pair.
mod third_cluster;
// Partitions and configs that are on their way to the standby.
mod topic_changes;
// The configs of topics.
mod topic_configs;
// Where a group continues at the other side.
mod translation;
// Counting unsent records.
mod unsent;
// Where they are now.
mod whereabouts;

// Who may write.
mod writes;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use strait_failover::operation::{Operation, OperationState};
use strait_failover::placement::{AbortError, Request};
use strait_failover::report::Report;
use strait_failover::topic_set::TopicSet;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::StoredOffsets;
use tokio::sync::{OwnedMutexGuard, watch};

use super::readiness::Clusters;
use super::readiness::Evaluations;
use super::reports::REPORT;
use super::verification::Verifications;
use super::{FailoverContext, GatewayStatus};
use crate::control::{ControlError, WAITING};
pub use active::ActiveSide;
pub use conversion::Conversion;
pub use moves::AskedMove;
pub use plan::Plan;
pub(super) use progress::Leg;
pub use recopy::Recopied;
pub use request::{Asked, OperationError};
pub use retirement::Retirement;
use source_growth::SourceGrowth;
pub use whereabouts::Whereabouts;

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
    /// Tells the tasks of all pairs that this daemon has stored something.
    wake: watch::Sender<()>,
    /// A lock for each flow's stored operation, and for each topic that is recopied.
    locks: Arc<Mutex<BTreeMap<String, Arc<tokio::sync::Mutex<()>>>>>,
}

impl FailoverOperations {
    pub(super) fn new(
        context: FailoverContext,
        readiness: Evaluations,
        verifications: Verifications,
    ) -> Self {
        let (source_growth, wake, locks) = Default::default();
        Self {
            clusters: Clusters::new(context.clone()),
            context,
            readiness,
            verifications,
            source_growth,
            wake,
            locks,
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
        latest
            .find(|latest| !latest.state.has_ended() && !self.is_overtaken(flow, latest))
            .or_else(|| self.running_of(flow))
    }

    /// The operation of a pair that has begun and not ended. The placement has it even if its cluster has lost the journal.
    fn running_of(&self, flow: &Flow) -> Option<Operation> {
        let placement = self.context.control.newest_placement(flow);
        let pending = placement.as_ref().and_then(|placement| Some(placement.pending()?.operation.clone()));
        let stored = [flow.id(), flow.reversed().id()].into_iter().filter_map(|id| self.stored(&id));
        let stored = stored.filter(|one| {
            is_under_way(one) && !placement.as_ref().is_some_and(|placement| placement.supersedes(one))
        });
        pending.into_iter().chain(stored).max_by_key(|operation| operation.started_at_ms)
    }

    /// Whether the pair's placement has a later request.
    pub(super) fn is_overtaken(&self, flow: &Flow, operation: &Operation) -> bool {
        self.context.control.newest_placement(flow).is_some_and(|placement| placement.supersedes(operation))
    }

    /// Whether a failover has taken the place of an operation of this flow.
    fn is_superseded(&self, flow: &Flow, operation: &Operation) -> bool {
        let mut stored = [flow.id(), flow.reversed().id()].into_iter().filter_map(|id| self.stored(&id));
        let is_later = |one: Operation| {
            one.started_at_ms > operation.started_at_ms && (one.flow == operation.flow || is_under_way(&one))
        };
        stored.any(is_later) || self.is_overtaken(flow, operation)
    }

    /// Whether clients can still be told to stay where an operation has found them.
    pub fn can_abort(&self, operation: &Operation) -> Result<(), AbortError> {
        let placement = self
            .context
            .applied_flow(&operation.flow)
            .and_then(|flow| self.context.control.newest_placement(&flow));
        match placement.as_ref().and_then(|placement| placement.request()) {
            _ if operation.state.has_ended() => Err(AbortError::Ended),
            Some(request) if request.operation.id == operation.id => request.can_abort(),
            _ => Request::new(operation, "", TopicSet::NONE).can_abort(),
        }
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

    /// What the model of health needs of it.
    pub fn gateway_health(&self, flow: &Flow) -> Option<strait_health::facts::GatewayFacts> {
        Some(self.context.known_gateway(flow).ok()??.health(flow))
    }

    /// The reports of a pair, the newest first. They are the same for both of its flows.
    pub fn reports(&self, flow: &str) -> Result<Vec<Report>, OperationError> {
        let ids = self.both_directions(flow)?;
        let mut reports: Vec<Report> =
            ids.iter().flat_map(|id| self.context.reports(id, REPORT)).map(Report::judged).collect();
        reports.sort_by_key(|report| std::cmp::Reverse(report.operation.started_at_ms));
        Ok(reports)
    }

    /// One of these reports, or the newest if no operation is named. The report of a large flow has many megabytes.
    pub fn report(&self, flow: &str, operation: Option<&str>) -> Result<Option<Report>, OperationError> {
        let (context, ids) = (&self.context, self.both_directions(flow)?);
        let found = ids.iter().rev().filter_map(|id| {
            let reported = match operation {
                Some(operation) => context.reported_operation(id, operation),
                None => context.reported_operations(id).next(),
            };
            Some((id, reported?))
        });
        let newest = found.max_by_key(|(_, operation)| operation.started_at_ms);
        Ok(newest.and_then(|(id, operation)| context.report_of(id, &operation)).map(Report::judged))
    }

    /// The ids under which the reports of a flow's pair are stored. They outlive the retirement of one of its clusters.
    fn both_directions(&self, flow: &str) -> Result<[String; 2], OperationError> {
        let running = self.flow(flow).map(|found| [flow.to_owned(), found.reversed().id()]);
        running.or_else(|error| self.context.control.retired_pair(flow).ok_or(error))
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
            self.reconcile_pairs(),
            closed_side::keep_closed(self),
            self.source_growth.watch(self),
            grants::keep_stored(context),
            rewinds::keep_stored(context),
            source_facts::keep_stored(self)
        );
    }

    /// Keeps the reconciler from replacing a failover that was stored between its check and its own write.
    async fn lock_stored(&self, flow: &str) -> OwnedMutexGuard<()> {
        self.lock_of(flow).lock_owned().await
    }

    fn lock_of(&self, name: &str) -> Arc<tokio::sync::Mutex<()>> {
        self.locks.lock().unwrap_or_else(PoisonError::into_inner).entry(name.to_owned()).or_default().clone()
    }
}

fn is_under_way(operation: &Operation) -> bool {
    matches!(operation.state, OperationState::Running | OperationState::Aborting)
}
