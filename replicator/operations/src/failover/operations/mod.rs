//! Promote, failover, reverse and failback. An operation is kept in the state topic of its flow's target, each step before it is begun and
//! after it ended, so that any daemon can continue it.

// Sending clients away from brokers of ours.
mod clients_moved;
// What a drill adds to an operation.
mod drill;
// Waiting for the copy.
mod copying;
// Moving consumer groups.
mod groups;
// State topics of both clusters.
mod known_state;
// The daemon that carries an operation out.
mod lease;
// What was found, for the report.
mod findings;
// How an attempt ended.
mod outcome;
// What each step does.
mod perform;
// How far a flow has copied, and where its source ends.
mod progress;
// Why an operation is not begun.
mod request;
// The flow that copies back.
mod reverse_flow;
// Pausing flows, and letting them run.
mod running;
// One operation, step after step.
mod runner;
// What steps work with.
mod steps;
// What the source took and the target never got.
mod unsent;
// Who may write.
mod writes;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use serde::Serialize;
use strait_failover::operation::{Operation, OperationState, Side};
use strait_failover::report::Report;
use strait_replicator_flow::configuration::Flow;
use tokio::sync::Notify;
use utoipa::ToSchema;

use super::FailoverContext;
use super::readiness::Evaluations;
use super::reports::REPORT;
use super::verification::Verifications;
use lease::Candidates;
pub(super) use progress::Leg;
pub use request::{Asked, OperationError, Plan};
use runner::Runner;
use steps::Steps;

/// The newest operation of a flow.
const OPERATION: &str = "operation";
/// Between looks at operations of others.
const INTERVAL: Duration = Duration::from_millis(250);

/// Operations of all flows.
#[derive(Clone)]
pub struct FailoverOperations {
    context: FailoverContext,
    readiness: Evaluations,
    verifications: Verifications,
    wake: Arc<Notify>,
    /// Flows of which this daemon carries out an operation.
    running: Arc<Mutex<BTreeSet<String>>>,
}

/// Where clients of a flow are to work.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct ActiveSide {
    /// `source` or `target`; null while neither takes writes.
    pub side: Option<&'static str>,
    /// Where consumer groups are to read: they follow once their offsets are there.
    pub groups_side: &'static str,
    /// The alias of the side's cluster.
    pub cluster: Option<String>,
    pub bootstrap: Vec<String>,
    /// Milliseconds since 1970; 0 without an operation.
    pub since_ms: i64,
}

impl FailoverOperations {
    pub(super) fn new(
        context: FailoverContext,
        readiness: Evaluations,
        verifications: Verifications,
    ) -> Self {
        Self { context, readiness, verifications, wake: Arc::default(), running: Arc::default() }
    }

    /// The newest operation of a flow.
    pub fn latest(&self, flow: &str) -> Option<Operation> {
        self.context.control.document(flow, OPERATION)
    }

    /// Whether an operation of a flow or of its reverse flow has not ended.
    pub(super) fn runs(&self, flow: &Flow) -> bool {
        self.unfinished(flow).is_some()
    }

    fn unfinished(&self, flow: &Flow) -> Option<Operation> {
        let ids = [flow.id(), flow.reversed().id()];
        ids.iter().filter_map(|id| self.latest(id)).find(|latest| !latest.state.has_ended())
    }

    /// The newest operation of some flow, by its id.
    pub fn find(&self, id: &str) -> Option<Operation> {
        let applied = self.context.control.applied_flows();
        applied.flows.iter().filter_map(|flow| self.latest(&flow.id())).find(|operation| operation.id == id)
    }

    /// Reports of a flow's operations, the newest first.
    pub fn reports(&self, flow: &str) -> Vec<Report> {
        self.context.reports(flow, REPORT)
    }

    /// Where clients are to work.
    pub fn active(&self, flow: &str) -> Option<ActiveSide> {
        let configuration = self.context.control.configuration();
        let known = self.context.control.flow(flow)?.flow;
        let latest = self.latest(flow);
        let is_open = |side| match &latest {
            Some(operation) => operation.is_open(side),
            None => side == Side::Source,
        };
        let open = [Side::Source, Side::Target].into_iter().find(|side| is_open(*side));
        let alias = |side| if side == Side::Source { &known.source } else { &known.target };
        let name = |side| if side == Side::Source { "source" } else { "target" };
        let cluster = open.map(|side| alias(side).clone());
        let of_cluster = cluster.as_ref().and_then(|alias| configuration.clusters.get(alias));
        let groups_side = latest.as_ref().map_or(Side::Source, Operation::groups_side);
        let since = latest
            .as_ref()
            .and_then(|operation| operation.steps.iter().rev().find(|step| step.step.opens().is_some()));
        Some(ActiveSide {
            side: open.map(name),
            groups_side: name(groups_side),
            bootstrap: of_cluster.map(|cluster| cluster.client_config().bootstrap).unwrap_or_default(),
            cluster,
            since_ms: since.map_or(0, |step| step.started_at_ms),
        })
    }

    /// Works forever.
    pub(super) async fn run(&self) {
        tokio::join!(self.carry_out(), writes::keep_withheld(&self.context));
    }

    /// Carries out operations that no other daemon does, forever.
    async fn carry_out(&self) {
        let (mut candidates, mut tasks) = (Candidates::default(), FuturesUnordered::new());
        loop {
            for flow in self.context.control.applied_flows().flows.iter().map(Flow::id) {
                let Some(operation) = self.latest(&flow) else { continue };
                let is_idle =
                    operation.state.has_ended() || operation.state == OperationState::AwaitingApproval;
                if !is_idle && candidates.may_run(&self.context, &flow) && self.take(&flow) {
                    let (running, runner) = (
                        self.running.clone(),
                        Runner::new(self.context.clone(), self.steps(&operation), operation),
                    );
                    tasks.push(async move {
                        runner.run().await;
                        running.lock().unwrap_or_else(PoisonError::into_inner).remove(&flow);
                    });
                }
            }
            tokio::select! {
                () = self.wake.notified() => {}
                () = tokio::time::sleep(INTERVAL) => {}
                Some(()) = tasks.next() => {}
            }
        }
    }

    fn steps(&self, operation: &Operation) -> Steps {
        let with = (self.readiness.clone(), self.verifications.clone());
        Steps::new(self.context.clone(), with, operation)
    }

    fn take(&self, flow: &str) -> bool {
        self.running.lock().unwrap_or_else(PoisonError::into_inner).insert(flow.to_owned())
    }
}
