//! Drills that move no client: `rehearse` and `isolate`. The others are operations with more steps.

// What a rehearsal looks at.
mod rehearsal;
// The flow paused for a while.
mod isolation;
// A step in a report.
mod step;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::{StreamExt, stream};
use strait_failover::drill::{AfterIsolation, DrillMode};
use strait_failover::report::{Drill, DrillResult};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use tokio::sync::{mpsc, oneshot};

use super::FailoverContext;
use super::operations::FailoverOperations;
use super::readiness::Evaluations;
use super::reports::{DRILL_REPORT, ISOLATION, LAST_DRILL};
use super::verification::Verifications;
use crate::control::{Author, ControlError};
use crate::periodic::Periodic;

/// Until the first drill that is due: flows begin to copy before.
const FIRST_PAUSE: Duration = Duration::from_secs(60);
/// Between looks at what is due.
const INTERVAL: Duration = Duration::from_secs(1);
/// Drills that wait until they are begun.
const REQUESTS_WAITING: usize = 32;

/// Drills of all flows.
#[derive(Clone)]
pub struct Drills {
    context: FailoverContext,
    readiness: Evaluations,
    verifications: Verifications,
    operations: FailoverOperations,
    /// Flows that are rehearsed now.
    running: Arc<Mutex<BTreeSet<String>>>,
    requests: mpsc::Sender<Request>,
    /// Taken by who carries them out.
    requested: Arc<Mutex<Option<mpsc::Receiver<Request>>>>,
}

/// A drill that somebody waits for.
struct Request {
    flow: String,
    isolation: Option<Duration>,
    author: Author,
    answer: oneshot::Sender<Result<Drill, DrillError>>,
}

/// Why nothing is rehearsed.
#[derive(Debug, thiserror::Error)]
pub enum DrillError {
    #[error("there is no flow `{0}`")]
    NoFlow(String),
    #[error("a drill of flow {0} is already running, and only one drill can run at a time")]
    Running(String),
    #[error(
        "cannot isolate flow {0} for a drill: the flow must not be paused, and no failover operation may be moving its clients"
    )]
    NotCopying(String),
    #[error("the daemon is stopping")]
    Stopping,
    #[error(transparent)]
    Control(#[from] ControlError),
}

/// A flow that is rehearsed, until this is dropped.
struct Turn {
    flow: String,
    running: Arc<Mutex<BTreeSet<String>>>,
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.running.lock().unwrap_or_else(PoisonError::into_inner).remove(&self.flow);
    }
}

impl Drills {
    pub(super) fn new(
        context: FailoverContext,
        readiness: Evaluations,
        verifications: Verifications,
        operations: FailoverOperations,
    ) -> Self {
        let (requests, requested) = mpsc::channel(REQUESTS_WAITING);
        let requested = Arc::new(Mutex::new(Some(requested)));
        Self { context, readiness, verifications, operations, running: Arc::default(), requests, requested }
    }

    /// How the last drill of a flow ended.
    pub fn last(&self, flow: &str) -> Option<DrillResult> {
        self.context.control.intact_document(flow, LAST_DRILL)
    }

    /// The planned end of the drill that isolates a flow now.
    pub fn isolated_until_ms(&self, flow: &str) -> Option<i64> {
        Some(self.context.control.intact_document(flow, ISOLATION)?.until_ms)
    }

    /// Reports of a flow's drills, the newest first.
    pub fn reports(&self, flow: &str) -> Vec<Drill> {
        self.context.reports(flow, DRILL_REPORT)
    }

    /// Rehearses a failover, isolates the flow if a time is given, and gives the report.
    pub async fn rehearse(
        self,
        flow: String,
        isolation: Option<Duration>,
        author: Author,
    ) -> Result<Drill, DrillError> {
        let (answer, answered) = oneshot::channel();
        self.requests
            .send(Request { flow, isolation, author, answer })
            .await
            .map_err(|_| DrillError::Stopping)?;
        answered.await.map_err(|_| DrillError::Stopping)?
    }

    /// The flow, if such a drill can begin.
    pub fn admit(&self, id: &str, isolation: Option<Duration>) -> Result<Flow, DrillError> {
        let flow = self.context.control.flow(id).ok_or_else(|| DrillError::NoFlow(id.to_owned()))?.flow;
        if self.context.is_isolated(id) {
            return Err(DrillError::Running(id.to_owned()));
        }
        let is_operated = self.after_isolation(id) != AfterIsolation::Resume || self.operations.runs(&flow);
        if isolation.is_some() && (flow.paused || is_operated) {
            return Err(DrillError::NotCopying(id.to_owned()));
        }
        Ok(flow)
    }

    async fn carry_out(
        &self,
        id: &str,
        isolation: Option<Duration>,
        author: Author,
    ) -> Result<Drill, DrillError> {
        let _turn = self.turn(id)?;
        let flow = self.admit(id, isolation)?;
        let mode = if isolation.is_some() { DrillMode::Isolate } else { DrillMode::Rehearse };
        let mut drill = Drill::new(id, mode.as_str(), unix_ms(), env!("CARGO_PKG_VERSION"));
        (drill.requested_by, drill.reason) = (author.name, author.reason);
        rehearsal::run(&self.context, (&self.readiness, &self.verifications), &flow, &mut drill).await;
        match isolation {
            // Somebody may have paused the flow meanwhile, or begun an operation.
            Some(time) if drill.result().has_passed => {
                self.isolate(&self.admit(id, isolation)?, time, &mut drill).await?
            }
            Some(_) => drill.not_covered.push("the flow was not paused, since a step failed".to_owned()),
            None => {}
        }
        drill.ended_at_ms = unix_ms();
        self.context.keep_drill(&drill).await?;
        Ok(drill)
    }

    fn turn(&self, flow: &str) -> Result<Turn, DrillError> {
        let mut running = self.running.lock().unwrap_or_else(PoisonError::into_inner);
        match running.insert(flow.to_owned()) {
            true => Ok(Turn { flow: flow.to_owned(), running: self.running.clone() }),
            false => Err(DrillError::Running(flow.to_owned())),
        }
    }

    /// Carries out drills that are asked for, and those that are due, forever.
    pub(super) async fn run(&self) {
        let requested = self.requested.lock().unwrap_or_else(PoisonError::into_inner).take();
        let asked =
            async {
                let Some(mut requested) = requested else { return };
                let answered = stream::poll_fn(move |context| requested.poll_recv(context))
                    .for_each_concurrent(None, async |request: Request| {
                        let drill = self.carry_out(&request.flow, request.isolation, request.author).await;
                        // Who asked may have stopped waiting.
                        let _ = request.answer.send(drill);
                    });
                answered.await;
            };
        tokio::join!(asked, self.repeat(), self.watch_isolations());
    }

    /// No flow stays paused because its drill was interrupted.
    async fn watch_isolations(&self) {
        let warning =
            "an interrupted drill left this flow paused, and Strait failed to resume the flow; retrying";
        let mut task = Periodic::new(&self.context.status, INTERVAL, warning);
        loop {
            task.next_round().await;
            for flow in self.context.control.applied_flows().flows.iter().map(Flow::id) {
                task.report(&flow, self.end_abandoned(&flow).await);
            }
        }
    }

    /// Rehearses flows at their intervals. Of several workers the one that runs a flow does it.
    async fn repeat(&self) {
        // What a flow has copied is compared once it is stored.
        let mut task =
            Periodic::new(&self.context.status, INTERVAL, "the scheduled drill did not produce a report")
                .first_after(FIRST_PAUSE + INTERVAL);
        loop {
            task.next_round().await;
            for flow in &self.context.control.applied_flows().flows {
                let id = flow.id();
                let interval = i64::try_from(flow.rehearse_interval_ms).unwrap_or(i64::MAX);
                if interval == 0 || flow.paused {
                    continue;
                }
                let is_due = self.last(&id).is_none_or(|last| unix_ms() - last.ended_at_ms >= interval);
                if !is_due
                    || self.context.synced_here(&id).is_none()
                    || self.operations.runs(flow)
                    || self.turn(&id).is_err()
                {
                    continue;
                }
                let author =
                    Author { name: "schedule".to_owned(), reason: "rehearse_interval_ms".to_owned() };
                task.report(&id, self.carry_out(&id, None, author).await);
            }
        }
    }
}
