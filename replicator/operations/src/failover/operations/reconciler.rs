//! Carries out the request of a pair. It asks [`reconcile::next`] what is due, does that, and stores the changed placement, so that any
//! daemon can continue. On the way it writes the operation's journal, which it never reads.
//!
//! Every action has a deadline, which only progress extends. When it passes, the request is aborted. If it is too late for that, the action
//! is given up and the result is `incomplete`.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use strait_failover::deadline::Deadline;
use strait_failover::operation::{Operation, OperationState, Side, Step};
use strait_failover::placement::{Course, Phase, Placement, Request};
use strait_failover::reconcile::{self, Action, Next};
use strait_failover::report::Findings;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};

use super::lease::Lease;
use super::outcome::{Done, NotDone, Tried};
use super::request::ABORT;
use super::steps::Steps;
use super::{FailoverOperations, findings};
use crate::control::{ControlError, Document};
use crate::failover::FailoverContext;
use crate::failover::hooks::{self, HookEvent};
use crate::wait::Wait;

/// Between attempts of an action, and between looks for a request to abort.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// The stored operation, with the [`Request::revision`] that it describes.
const JOURNAL: &Document<Journal> = &Document::new("operation");

#[derive(Serialize, Deserialize)]
struct Journal {
    #[serde(flatten)]
    operation: Operation,
    #[serde(default)]
    revision: u64,
}

/// Why this daemon stops carrying a request out.
#[derive(Debug, thiserror::Error)]
enum Stopped {
    #[error("another daemon has taken over the operation")]
    TakenOver,
    #[error("a failover has replaced the operation")]
    Superseded,
    #[error(transparent)]
    NotKept(#[from] ControlError),
}

/// How the attempts at an action ended.
enum Attempts {
    Done(Done),
    /// The deadline has passed, or trying again cannot help.
    Over(String),
    AbortAsked(String),
    /// The request has reached another stage meanwhile.
    Outdated,
}

pub(super) struct Reconciler<'a> {
    operations: &'a FailoverOperations,
    context: &'a FailoverContext,
    lease: &'a Lease,
    flow: &'a Flow,
    steps: Steps,
    /// How far the request was when this daemon last decided something. `None` until the placement has it.
    stage: Option<(Phase, Course)>,
    /// What this daemon has established itself, or given up.
    seen: BTreeSet<Action>,
    /// The last action and whether it is confirmed, until the next write notes that.
    unnoted: Option<(Action, bool)>,
    has_written: bool,
    /// This daemon knows that the origin accepts writes as it did before the request.
    is_origin_untouched: bool,
    journal: Operation,
    findings: Findings,
}

impl<'a> Reconciler<'a> {
    /// Carries an operation of this flow out to its end, or until another daemon or a failover takes its place.
    pub(super) async fn run(operations: &'a FailoverOperations, flow: &'a Flow, asked: Operation) {
        let (context, id) = (&operations.context, &asked.id);
        let lease = match Lease::claim(context.clone(), &asked).await {
            Ok(Some(lease)) => lease,
            Ok(None) => return,
            Err(error) => {
                return warn!(flow = asked.flow, operation = id, %error, "failed to take ownership of a failover operation, so this daemon cannot continue it yet");
            }
        };
        // The previous owner may have advanced, aborted or ended the operation right up to the claim.
        let Some(journal) = operations.running_of(flow).filter(|running| running.id == *id) else { return };
        let mut reconciler = Reconciler {
            operations,
            context,
            lease: &lease,
            flow,
            steps: Steps::new(context.clone(), &journal.as_asked()),
            stage: None,
            seen: BTreeSet::new(),
            unnoted: None,
            has_written: false,
            is_origin_untouched: false,
            findings: findings::kept(context, &journal),
            journal,
        };
        let superseded = Wait::every(RETRY_INTERVAL).until(|| operations.is_superseded(flow, &asked));
        let ended = tokio::select! {
            ended = reconciler.carry_out() => ended,
            () = lease.keep() => Err(Stopped::TakenOver),
            true = superseded => Err(Stopped::Superseded),
        };
        match ended {
            Ok(()) => {
                let (state, kind, gaps) = (
                    reconciler.journal.state.as_str(),
                    asked.kind.as_str(),
                    reconciler.findings.gaps.join("; "),
                );
                info!(
                    flow = asked.flow,
                    operation = id,
                    kind,
                    state,
                    gaps,
                    "the failover operation has ended"
                );
            }
            Err(error) => {
                warn!(flow = asked.flow, operation = id, %error, "this daemon has stopped running the failover operation");
                if let Err(error) = reconciler.report_if_replaced().await {
                    warn!(flow = asked.flow, operation = id, %error, "failed to store the report of an operation that a failover has replaced");
                }
            }
        }
    }

    /// The request for a failover writes this report too, unless it has got no answer when it stored the failover.
    async fn report_if_replaced(mut self) -> Result<(), ControlError> {
        let Operation { flow, id, started_at_ms, .. } = &self.journal;
        let later = self.operations.stored(flow).filter(|stored| stored.started_at_ms > *started_at_ms);
        let Some(later) = later.filter(|_| self.context.reported_operation(flow, id).is_none()) else {
            return Ok(());
        };
        self.journal.supersede(&later.id, unix_ms());
        findings::report(self.context, &self.journal, self.findings).await
    }

    async fn carry_out(&mut self) -> Result<(), Stopped> {
        loop {
            self.steps.offset_maps.forget().await;
            let known = self.placement();
            self.stage = known.as_ref().and_then(|(placement, _)| stage_of(placement, &self.journal.id));
            let Some((placement, request)) = known else {
                let request = self.operations.request_of(self.flow, &self.journal)?;
                self.keep(|placement| placement.begin(request)).await?;
                continue;
            };

            if let Some(because) = abort_asked(self.context, &request) {
                self.abort(because).await?;
                continue;
            }
            match reconcile::next(&placement, &self.seen) {
                Some(Next::Do(action)) => self.perform(action).await?,
                Some(Next::Enter(phase)) => {
                    self.is_origin_untouched = phase == Phase::Leaving;
                    self.keep(|placement| placement.enter(phase, unix_ms())).await?;
                }
                Some(Next::End) => {
                    let is_by_person = self.operations.was_aborted_on_request(&self.journal);
                    self.keep(|placement| placement.end(is_by_person, unix_ms())).await?;
                }
                None => return self.conclude(&request).await,
            }
        }
    }

    /// The pair's placement, once it has this operation as its request.
    fn placement(&self) -> Option<(Placement, Request)> {
        let placement = self.context.control.newest_placement(self.flow)?;
        let request = placement.request().filter(|request| request.operation.id == self.journal.id)?.clone();
        Some((placement, request))
    }

    /// `None` if the last write has found the request in another stage, as it does after aborting one whose journal was lost.
    fn request_unless_changed(&self) -> Option<Request> {
        self.placement()
            .filter(|(placement, _)| stage_of(placement, &self.journal.id) == self.stage)
            .map(|(_, request)| request)
    }

    /// Ends the journal of a request that has ended. The report comes first, because nobody continues such a journal.
    async fn conclude(&mut self, request: &Request) -> Result<(), Stopped> {
        self.journal.end(request.aborted_because().map(str::to_owned), unix_ms());
        {
            let _storing = self.lock().await?;
            findings::report(self.context, &self.journal, self.findings.clone()).await?;
            self.write_journal(request.revision).await?;
        }
        Ok(findings::remove(self.context, &self.journal).await?)
    }

    async fn perform(&mut self, action: Action) -> Result<(), Stopped> {
        let (flow, step) = (self.flow.id(), action.step(self.journal.kind));
        let name = step.as_str();
        if action.is_shown() {
            self.journal.begin(step, unix_ms());
            info!(flow, step = name, "starting a step of the failover operation");
        }
        self.keep(|_| {}).await?;
        let Some(request) = self.request_unless_changed() else { return Ok(()) };
        let was_untouched = self.is_origin_untouched;
        self.is_origin_untouched &= action != Action::Close;
        let result = match self.attempt(&request, action).await? {
            Attempts::Outdated => return Ok(()),
            Attempts::AbortAsked(because) => return self.abort(because).await,
            Attempts::Over(reason) if request.aborts_at_deadline() => {
                return self.abort(format!("{name}: {reason}")).await;
            }
            Attempts::Over(reason) => Err(reason),
            Attempts::Done(done) => Ok(done),
        };
        self.is_origin_untouched |=
            action == Action::Close && was_untouched && result.as_ref().is_ok_and(|done| !done.has_changed);
        // Strait keeps trying to open a side that it has given up on here, and calls no hook then.
        self.call_hooks(step).await?;
        let is_confirmed = result.is_ok();
        self.write_down(action, result).await?;
        self.seen.insert(action);
        self.unnoted = Some((action, is_confirmed));
        Ok(())
    }

    /// Enters the result of an action into the journal.
    async fn write_down(&mut self, action: Action, result: Result<Done, String>) -> Result<(), Stopped> {
        let (flow, kind) = (self.flow.id(), self.journal.kind);
        let step = action.step(kind);
        self.journal.waits_for.clear();
        match action {
            Action::Reopen => self.journal.take_back(&[Action::Close.step(kind)], result.is_ok()),
            Action::ReleaseGateways => self
                .journal
                .take_back(&[Step::PrepareGateways, Step::SeatClients, Step::HoldGateways], result.is_ok()),
            Action::FinishClosing if self.journal.aborted_because.is_some() => {
                self.journal.take_back(&[Step::PrepareSides], result.is_ok())
            }
            _ => {}
        }
        match result {
            Ok(Done { found, has_changed }) if action.is_shown() => {
                info!(flow, step = step.as_str(), found, "finished a step of the failover operation");
                self.journal.finish(step, found, has_changed, unix_ms());
            }
            Ok(_) => {}
            Err(reason) if action.is_shown() => {
                warn!(
                    flow,
                    step = step.as_str(),
                    reason,
                    "gave up on a step of the failover operation and skipped it; see `strait failover report`"
                );
                self.journal.give_up(step, reason, unix_ms());
            }
            Err(reason) if self.journal.aborted_because.is_some() => {
                warn!(
                    flow,
                    step = step.as_str(),
                    reason,
                    "failed to roll back a step of the failover operation"
                );
                self.note_gap(format!("the abort failed at {}: {reason}", step.as_str())).await?;
            }
            Err(reason) => self.note_gap(reason).await?,
        }
        Ok(())
    }

    async fn abort(&mut self, because: String) -> Result<(), Stopped> {
        let is_untouched = self.is_origin_untouched;
        self.keep(|placement| placement.abort(because, is_untouched)).await
    }

    /// Tries an action until it is done, its deadline passes, or somebody aborts the request.
    async fn attempt(&mut self, request: &Request, action: Action) -> Result<Attempts, Stopped> {
        let (scale, began) = (self.steps.scale(), Instant::now());
        let deadline = Deadline::of(request, action, scale, unix_ms());
        let held_until = deadline.for_held_clients.map(|left| began + left);
        let left_for_clients = || held_until.map(|until| until.saturating_duration_since(Instant::now()));
        // Each attempt lists the topics again, which must not slow down the flow that it waits for.
        let pause = scale.apply(RETRY_INTERVAL);
        let (mut progressed_at, mut reached) = (began, 0);
        loop {
            if left_for_clients() == Some(Duration::ZERO) {
                let waits_for = Some(&self.journal.waits_for).filter(|reason| !reason.is_empty());
                let cause = waits_for.map_or("the steps since hold_gateways took too long; see the report for their times, and try again", String::as_str);
                return Ok(Attempts::Over(format!(
                    "the gateway's clients cannot be held any longer: {cause}"
                )));
            }
            let found_before = self.findings.clone();
            let limit = left_for_clients().unwrap_or(Duration::MAX).min(deadline.attempt);
            let tried = self.try_once(request, action, began, limit).await;
            if self.findings != found_before {
                findings::keep(self.context, &self.journal, &self.findings).await?;
            }
            let NotDone { reason, progress, is_lasting } = match tried {
                Ok(Ok(done)) => return Ok(Attempts::Done(done)),
                Ok(Err(not_done)) => not_done,
                Err(because) => return Ok(Attempts::AbortAsked(because)),
            };
            if left_for_clients() == Some(Duration::ZERO) {
                continue;
            }
            if progress > reached {
                (reached, progressed_at) = (progress, Instant::now());
            }
            if is_lasting || progressed_at.elapsed() >= deadline.without_progress {
                return Ok(Attempts::Over(reason));
            }
            if self.journal.waits_for != reason {
                self.journal.waits_for = reason;
                self.keep(|placement| placement.note_attempt(action)).await?;
            }
            if self.request_unless_changed().is_none() {
                return Ok(Attempts::Outdated);
            }
            sleep(pause).await;
        }
    }

    /// One attempt. A request to abort interrupts it, and is returned as the error.
    async fn try_once(
        &mut self,
        request: &Request,
        action: Action,
        began: Instant,
        limit: Duration,
    ) -> Result<Tried, String> {
        let Self { operations, context, steps, findings, .. } = self;
        let abort = Wait::every(RETRY_INTERVAL).until_some(|| abort_asked(context, request));
        tokio::select! {
            biased;
            Some(because) = abort => Err(because),
            tried = timeout(limit, Box::pin(steps.perform(action, began, operations, findings))) => {
                Ok(tried.unwrap_or_else(|_| Err(NotDone::not_yet(format!("a cluster did not answer within {limit:?}")))))
            }
        }
    }

    async fn call_hooks(&mut self, step: Step) -> Result<(), Stopped> {
        let Some((event, side)) = hooks::event_after(step, &self.journal) else { return Ok(()) };
        let cluster = if side == Side::Source { &self.flow.source } else { &self.flow.target }.clone();
        let Operation { flow, id, topics, .. } = self.journal.clone();
        let event = HookEvent {
            event,
            flow,
            operation: id,
            bootstrap: self.context.bootstrap_of(&cluster),
            cluster,
            topics,
        };
        for failure in hooks::call(&self.context.hooks, &event).await {
            warn!(flow = self.journal.flow, failure, "a hook (--hook-command or --hook-url) has failed");
            self.note_gap(failure).await?;
        }
        Ok(())
    }

    async fn note_gap(&mut self, gap: String) -> Result<(), ControlError> {
        self.findings.note_gap(gap);
        findings::keep(self.context, &self.journal, &self.findings).await
    }

    /// Reads the flow's target, and keeps the other tasks of this daemon from storing a failover there until the result is dropped.
    async fn lock(&self) -> Result<tokio::sync::OwnedMutexGuard<()>, Stopped> {
        let storing = self.operations.lock_stored(&self.journal.flow).await;
        // Another daemon may have stored a failover since the last look.
        self.context.control.read_documents(&self.journal.flow).await?;
        if self.operations.is_superseded(self.flow, &self.steps.asked) {
            return Err(Stopped::Superseded);
        }
        if self.lease.is_held() { Ok(storing) } else { Err(Stopped::TakenOver) }
    }

    /// Stores the journal, and then the changed placement, at the flow's target.
    async fn keep(&mut self, change: impl FnOnce(&mut Placement) + Clone) -> Result<(), Stopped> {
        let _storing = self.lock().await?;
        let (control, flow, status) = (&self.context.control, self.flow, &self.context.status);
        let known = self.placement();
        let is_lost = known.as_ref().is_some_and(|(_, request)| self.has_lost_journal(request));
        if is_lost && known.as_ref().is_some_and(|(_, request)| request.course == Course::Moved) {
            let gap = "lost the results of some steps after clients had moved, so it may have lost records too; run `strait flow verify`";
            self.note_gap(format!("{} {gap}", flow.target)).await?;
        }
        let (unnoted, id, stage) = (self.unnoted.take(), self.journal.id.clone(), self.stage.clone());
        // That read may have found an abort, which must not be overtaken by the opening of a side.
        let (abort, is_untouched) = (
            known.as_ref().and_then(|(_, request)| abort_asked(self.context, request)),
            self.is_origin_untouched,
        );
        // Such an abort, the loss of the journal or a late write of an earlier owner may have changed the request since this daemon decided.
        let is_as_decided = |placement: &Placement| stage_of(placement, &id) == stage;
        let change = |placement: &mut Placement| {
            if let Some((action, is_confirmed)) = unnoted.filter(|_| is_as_decided(placement)) {
                placement.note(action, is_confirmed);
            }
            if is_lost {
                placement.note_lost_journal();
            }
            if let Some(because) = &abort {
                placement.abort(because.clone(), is_untouched);
            }
            if is_as_decided(placement) {
                change(placement);
            }
        };
        let before =
            control.newest_placement(flow).unwrap_or_else(|| Placement::new(&flow.source, &flow.target));
        let after = before.changed(change.clone());
        // The placement of a cluster that has returned may have won over a tentative one, and lack the request.
        let Some(request) = after.request().filter(|request| request.operation.id == id) else {
            return Ok(());
        };
        // An earlier owner may have one more change on its way. This daemon's first write counts as one too, so that its decisions outrank that.
        let is_first = !std::mem::replace(&mut self.has_written, true);
        let revision = request.revision + u64::from(is_first || after != before);
        if let Some(because) = request.aborted_because().filter(|_| self.journal.aborted_because.is_none()) {
            warn!(flow = self.journal.flow, because, "the failover operation is aborted");
            (self.journal.state, self.journal.aborted_because) =
                (OperationState::Aborting, Some(because.to_owned()));
        }
        self.write_journal(revision).await?;
        // Every write is followed by a read. So a daemon that takes over meanwhile either sees this write, or is seen here.
        if !self.lease.is_held() {
            return Err(Stopped::TakenOver);
        }
        let mut is_superseded = false;
        let stored = control.change_placement(&flow.target, flow, |placement| {
            is_superseded = placement.decided_at_ms() != before.decided_at_ms();
            if !is_superseded {
                change(placement);
                placement.revise(revision);
                placement.note_ids(|alias| status.cluster_id(alias));
            }
        });
        stored.await?;
        self.operations.wake.send_replace(());
        if is_superseded { Err(Stopped::Superseded) } else { Ok(()) }
    }

    async fn write_journal(&self, revision: u64) -> Result<(), ControlError> {
        let journal = Journal { operation: self.journal.clone(), revision };
        self.context.control.write_document(&self.journal.flow, JOURNAL, &journal).await
    }

    /// Whether the flow's target has less than was written there.
    fn has_lost_journal(&self, request: &Request) -> bool {
        let stored = self.context.control.intact_document_at(&self.flow.target, &self.journal.flow, JOURNAL);
        let replaced = request.operation.supersedes.as_ref().map(|before| &before.id);
        let is_kept = |Journal { operation, revision }: Journal| {
            // The daemon of an operation that this one has replaced may have written once more.
            operation.id == request.operation.id && revision >= request.revision
                || Some(&operation.id) == replaced
        };
        request.revision > 0 && !stored.is_some_and(is_kept)
    }
}

fn stage_of(placement: &Placement, id: &str) -> Option<(Phase, Course)> {
    placement
        .request()
        .filter(|request| request.operation.id == id)
        .map(|request| (placement.phase(), request.course.clone()))
}

/// Why somebody wants the request aborted, if that is still possible.
fn abort_asked(context: &FailoverContext, request: &Request) -> Option<String> {
    let is_possible = request.course == Course::Asked && request.can_abort().is_ok();
    let (id, because) =
        context.control.intact_document(&request.operation.flow, ABORT).filter(|_| is_possible)?;
    (id == request.operation.id).then_some(because)
}
