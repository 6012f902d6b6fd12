//! Carries out one operation. It is stored before a step begins and after it has ended, so that any daemon can continue it.
//!
//! Every step has a deadline, which only progress extends. When it passes, the operation is aborted. If it is too late for
//! that, the step is given up and the result is `incomplete`.

use std::time::Duration;

use strait_failover::operation::{Deadline, Next, Operation, Side, Step, StepRecord};
use strait_failover::report::Findings;

use strait_replicator_flow::clock::unix_ms;
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};

use super::lease::Lease;
use super::outcome::{Done, NotDone, Tried};
use super::request::ABORT;
use super::steps::Steps;
use super::{FailoverOperations, findings, is_under_way};
use crate::control::{ControlError, OPERATION};
use crate::failover::FailoverContext;
use crate::failover::hooks::{self, HookEvent};
use crate::wait::Wait;

/// Between attempts of a step, and between looks for a request to abort.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// Between attempts of a step that waits for a timeout of a broker.
const TIMEOUT_INTERVAL: Duration = Duration::from_secs(1);

/// Why this daemon stops carrying an operation out.
#[derive(Debug, thiserror::Error)]
enum Stopped {
    #[error("another daemon has taken over the operation")]
    TakenOver,
    #[error("a failover has replaced the operation")]
    Superseded,
    #[error(transparent)]
    NotKept(#[from] ControlError),
}

/// How the attempts at a step ended.
enum Attempts {
    Done(Done),
    /// The deadline has passed, or trying again cannot help.
    Over(String),
    AbortAsked(String),
}

pub(super) struct Runner {
    operations: FailoverOperations,
    context: FailoverContext,
    steps: Steps,
    operation: Operation,
    findings: Findings,
}

impl Runner {
    fn new(operations: FailoverOperations, operation: Operation) -> Self {
        let context = operations.context.clone();
        let (steps, findings) =
            (Steps::new(context.clone(), &operation), findings::kept(&context, &operation));
        Self { operations, context, steps, operation, findings }
    }

    /// Carries the operation out to its end, or until another daemon or a failover takes its place.
    pub(super) async fn run(operations: &FailoverOperations, asked: Operation) {
        let (flow, id) = (&asked.flow, &asked.id);
        let lease = match Lease::claim(operations.context.clone(), &asked).await {
            Ok(Some(lease)) => lease,
            Ok(None) => return,
            Err(error) => {
                return warn!(flow, operation = id, %error, "failed to take ownership of a failover operation, so this daemon cannot continue it yet");
            }
        };
        // The previous runner may have advanced, aborted or ended the operation right up to the claim.
        let Some(operation) =
            operations.stored(flow).filter(|stored| stored.id == *id && is_under_way(stored))
        else {
            return;
        };
        let mut runner = Self::new(operations.clone(), operation);
        let superseded = Wait::every(RETRY_INTERVAL).until(|| operations.is_superseded(&asked));
        let ended = tokio::select! {
            ended = runner.carry_out(&lease) => ended,
            () = lease.keep() => Err(Stopped::TakenOver),
            true = superseded => Err(Stopped::Superseded),
        };
        match ended {
            Ok(()) => {
                let (state, kind) = (runner.operation.state.as_str(), asked.kind.as_str());
                let gaps = runner.findings.gaps.join("; ");
                info!(flow, operation = id, kind, state, gaps, "the failover operation has ended");
            }
            Err(error) => {
                warn!(flow, operation = id, %error, "this daemon has stopped running the failover operation");
                if let Err(error) = runner.report_if_replaced().await {
                    warn!(flow, operation = id, %error, "failed to store the report of an operation that a failover has replaced");
                }
            }
        }
    }

    /// The request for a failover writes this report too, unless it has got no answer when it stored the failover.
    async fn report_if_replaced(mut self) -> Result<(), ControlError> {
        let Operation { flow, id, started_at_ms, .. } = &self.operation;
        let later = self.operations.stored(flow).filter(|stored| stored.started_at_ms > *started_at_ms);
        let Some(later) = later.filter(|_| self.context.reported_operation(flow, id).is_none()) else {
            return Ok(());
        };
        self.operation.supersede(&later.id, unix_ms());
        findings::report(&self.context, &self.operation, self.findings).await
    }

    async fn carry_out(&mut self, lease: &Lease) -> Result<(), Stopped> {
        loop {
            self.steps.offset_maps.forget().await;
            self.restore_progress().await?;
            match self.operation.next() {
                Next::Do(step) => self.perform(lease, step).await?,
                Next::Undo(step, place) => self.undo(lease, step, place).await?,
                Next::Nothing => return Ok(findings::remove(&self.context, &self.operation).await?),
            }
            self.keep(lease).await?;
        }
    }

    async fn restore_progress(&mut self) -> Result<(), Stopped> {
        let Ok(flow) = self.steps.configured_flow() else { return Ok(()) };
        let Ok(Some(record)) = self.context.active_record(&flow) else { return Ok(()) };
        if record.restore_progress(&mut self.operation, unix_ms()) == 0
            && !self.operation.has_lost_result(Step::Check)
        {
            return Ok(());
        }
        let gap = format!(
            "{} lost the results of some steps after clients had moved, so it may have lost records too; run `strait flow verify`",
            flow.target
        );
        if !self.findings.gaps.contains(&gap) {
            self.findings.note_gap(gap);
            findings::keep(&self.context, &self.operation, &self.findings).await?;
        }
        Ok(())
    }

    async fn perform(&mut self, lease: &Lease, step: Step) -> Result<(), Stopped> {
        let (flow, name) = (self.operation.flow.clone(), step.as_str());
        if let Some(because) = abort_asked(&self.context, &self.operation) {
            self.abort(step, because);
            return Ok(());
        }
        self.operation.begin(step, unix_ms());
        self.keep(lease).await?;
        info!(flow, step = name, "starting a step of the failover operation");
        match self.attempt(lease, step).await? {
            Attempts::Done(Done { found, has_changed }) => {
                info!(flow, step = name, found, "finished a step of the failover operation");
                self.call_hooks(step).await?;
                self.operation.finish(found, has_changed, unix_ms());
            }
            Attempts::AbortAsked(because) => self.abort(step, because),
            Attempts::Over(reason) if self.operation.aborts_at_deadline() => {
                self.abort(step, format!("{name}: {reason}"))
            }
            Attempts::Over(reason) => {
                warn!(
                    flow,
                    step = name,
                    reason,
                    "gave up on a step of the failover operation and skipped it; see `strait failover report`"
                );
                self.call_hooks(step).await?;
                self.operation.give_up(reason, unix_ms());
            }
        }
        Ok(())
    }

    fn abort(&mut self, step: Step, because: String) {
        if self.operation.abort(because.clone(), unix_ms()).is_ok() {
            warn!(
                flow = self.operation.flow,
                step = step.as_str(),
                because,
                "the failover operation is aborted"
            );
        }
    }

    async fn undo(&mut self, lease: &Lease, step: Step, place: usize) -> Result<(), Stopped> {
        let is_unchanged = |begun: &StepRecord| begun.ended_at_ms.is_some() && !begun.has_changed;
        // Only the hooks have to hear of it then, so it does not matter whether the cluster answers.
        let attempts = match self.operation.steps.get(place).is_some_and(is_unchanged) {
            true => Attempts::Done(Done { found: String::new(), has_changed: false }),
            false => self.attempt(lease, step).await?,
        };
        // Strait keeps trying to open a side that it has given up on here, and calls no hook then.
        self.call_hooks(step).await?;
        match attempts {
            Attempts::Done(_) => self.operation.undone(place, unix_ms()),
            Attempts::Over(reason) | Attempts::AbortAsked(reason) => {
                warn!(
                    flow = self.operation.flow,
                    step = step.as_str(),
                    reason,
                    "failed to roll back a step of the failover operation"
                );
                self.findings.note_gap(format!("the abort failed at {}: {reason}", step.as_str()));
                findings::keep(&self.context, &self.operation, &self.findings).await?;
                self.operation.give_up_undoing(place, unix_ms());
            }
        }
        self.operation.waits_for.clear();
        Ok(())
    }

    /// Tries a step until it is done, its deadline passes, or somebody aborts the operation.
    async fn attempt(&mut self, lease: &Lease, step: Step) -> Result<Attempts, Stopped> {
        let scale = self.steps.scale();
        let deadline = Deadline::of(&self.operation, step, scale, unix_ms());
        let held_until = deadline.for_held_clients.map(|left| Instant::now() + left);
        let left_for_clients = || held_until.map(|until| until.saturating_duration_since(Instant::now()));
        // Each attempt lists the topics again, which must not slow down the flow that it waits for.
        let pause = scale.apply(RETRY_INTERVAL);
        let (mut progressed_at, mut reached) = (Instant::now(), 0);
        loop {
            if left_for_clients() == Some(Duration::ZERO) {
                let waits_for = Some(&self.operation.waits_for).filter(|reason| !reason.is_empty());
                let cause = waits_for.map_or("the steps since hold_gateways took too long; see the report for their times, and try again", String::as_str);
                return Ok(Attempts::Over(format!(
                    "the gateway's clients cannot be held any longer: {cause}"
                )));
            }
            let found_before = self.findings.clone();
            let tried =
                self.try_once(step, left_for_clients().unwrap_or(Duration::MAX).min(deadline.attempt)).await;
            if self.findings != found_before {
                findings::keep(&self.context, &self.operation, &self.findings).await?;
            }
            let NotDone { reason, progress, is_lasting, awaits_timeout } = match tried {
                Ok(Ok(done)) => return Ok(Attempts::Done(done)),
                Ok(Err(not_done)) => not_done,
                Err(because) => return Ok(Attempts::AbortAsked(because)),
            };
            if left_for_clients() == Some(Duration::ZERO) {
                continue;
            }
            if progress > reached || awaits_timeout {
                (reached, progressed_at) = (progress.max(reached), Instant::now());
            }
            if is_lasting || progressed_at.elapsed() >= deadline.without_progress {
                return Ok(Attempts::Over(reason));
            }
            if self.operation.waits_for != reason {
                self.operation.waits_for = reason;
                self.keep(lease).await?;
            }
            sleep(if awaits_timeout { pause.max(TIMEOUT_INTERVAL) } else { pause }).await;
        }
    }

    /// One attempt. A request to abort interrupts it, and is returned as the error.
    async fn try_once(&mut self, step: Step, limit: Duration) -> Result<Tried, String> {
        let Self { operations, context, steps, operation, findings } = self;
        let abort = Wait::every(RETRY_INTERVAL).until_some(|| abort_asked(context, operation));
        tokio::select! {
            biased;
            Some(because) = abort => Err(because),
            tried = timeout(limit, Box::pin(steps.perform(step, operations, operation, findings))) => {
                Ok(tried.unwrap_or_else(|_| Err(NotDone::not_yet(format!("a cluster did not answer within {limit:?}")))))
            }
        }
    }

    async fn call_hooks(&mut self, step: Step) -> Result<(), Stopped> {
        let Ok(flow) = self.steps.configured_flow() else { return Ok(()) };
        let Some((event, side)) = hooks::event_after(step, &self.operation) else { return Ok(()) };
        let cluster = if side == Side::Source { flow.source } else { flow.target };
        let Operation { flow, id, topics, .. } = self.operation.clone();
        let event = HookEvent {
            event,
            flow,
            operation: id,
            bootstrap: self.context.bootstrap_of(&cluster),
            cluster,
            topics,
        };
        for failure in hooks::call(&self.context.hooks, &event).await {
            warn!(flow = self.operation.flow, failure, "a hook (--hook-command or --hook-url) has failed");
            self.findings.note_gap(failure);
            findings::keep(&self.context, &self.operation, &self.findings).await?;
        }
        Ok(())
    }

    async fn keep(&self, lease: &Lease) -> Result<(), Stopped> {
        let (context, operation) = (&self.context, &self.operation);
        let _storing = self.operations.lock_stored(&operation.flow).await;
        // Another daemon may have stored a failover since the last look.
        context.control.read_documents(&operation.flow).await?;
        if self.operations.is_superseded(operation) {
            return Err(Stopped::Superseded);
        }
        if !lease.is_held() {
            return Err(Stopped::TakenOver);
        }
        let flow = context
            .applied_flow(&operation.flow)
            .ok_or_else(|| ControlError::NoFlow(operation.flow.clone()))?;
        context.store_active_side(&flow, operation).await?;
        // The report comes first, because nobody continues an operation that has ended.
        if operation.state.has_ended() {
            findings::report(context, operation, self.findings.clone()).await?;
        }
        context.control.write_document(&operation.flow, OPERATION, operation).await?;
        // Every write is followed by a read. So a daemon that takes over meanwhile either sees this write, or is seen here.
        if lease.is_held() || operation.state.has_ended() { Ok(()) } else { Err(Stopped::TakenOver) }
    }
}

/// Why somebody wants the operation aborted, if that is still possible.
fn abort_asked(context: &FailoverContext, operation: &Operation) -> Option<String> {
    let is_possible = operation.can_abort().is_ok() && operation.aborted_because.is_none();
    let (id, because): (String, String) =
        context.control.intact_document(&operation.flow, ABORT).filter(|_| is_possible)?;
    (id == operation.id).then_some(because)
}
