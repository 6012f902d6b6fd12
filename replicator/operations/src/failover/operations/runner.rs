//! One operation, step after step. It is kept before a step begins and after it ended, so that whoever continues does the same next.

use std::sync::Arc;
use std::time::Duration;

use strait_failover::operation::{Next, Operation, Step};
use strait_failover::report::Findings;
use strait_replicator_flow::clock::unix_ms;
use tokio::time::Instant;
use tracing::{info, warn};

use super::lease::Lease;
use super::outcome::{Done, NotDone};
use super::request::ABORT;
use super::steps::Steps;
use super::{FailoverContext, OPERATION, findings};
use crate::control::ControlError;

/// Between attempts of a step.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// The same for one that fails again and again.
const MOST_RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// Why this daemon stops carrying an operation out.
#[derive(Debug, thiserror::Error)]
enum Stopped {
    #[error("another daemon continues it")]
    TakenOver,
    #[error(transparent)]
    NotKept(#[from] ControlError),
}

pub(super) struct Runner {
    context: FailoverContext,
    steps: Arc<Steps>,
    operation: Operation,
    findings: Findings,
}

impl Runner {
    pub(super) fn new(context: FailoverContext, steps: Steps, operation: Operation) -> Self {
        let findings = findings::kept(&context, &operation);
        Self { context, steps: Arc::new(steps), operation, findings }
    }

    /// Carries the operation out to its end, or until another daemon does.
    pub(super) async fn run(mut self) {
        let (flow, id) = (self.operation.flow.clone(), self.operation.id.clone());
        let lease = match Lease::claim(self.context.clone(), &self.operation).await {
            Ok(lease) => lease,
            Err(error) => {
                warn!(flow, operation = id, %error, "the operation can't be continued yet");
                return;
            }
        };
        let ended = tokio::select! {
            ended = self.carry_out(&lease) => ended,
            () = lease.keep() => Err(Stopped::TakenOver),
        };
        match ended {
            Ok(()) => {
                let (state, kind) = (self.operation.state.as_str(), self.operation.kind.as_str());
                info!(flow, operation = id, kind, state, "the operation has ended");
            }
            Err(error) => warn!(flow, operation = id, %error, "the operation is not continued here"),
        }
    }

    async fn carry_out(&mut self, lease: &Lease) -> Result<(), Stopped> {
        let steps = self.steps.clone();
        loop {
            match self.operation.next() {
                Next::Do(step) => self.perform(&steps, lease, step).await?,
                Next::Undo(step, place) => {
                    self.undo(&steps, step).await;
                    self.operation.undone(place, unix_ms());
                    self.keep(lease).await?;
                }
                Next::Nothing => break,
            }
        }
        Ok(findings::remove(&self.context, &self.operation).await?)
    }

    /// Tries a step until it is done, its time is over, or somebody aborts the operation.
    async fn perform(&mut self, steps: &Steps, lease: &Lease, step: Step) -> Result<(), Stopped> {
        let flow = self.operation.flow.clone();
        if let Some(because) = self.abort_asked()
            && self.operation.abort(because, unix_ms()).is_ok()
        {
            return self.keep(lease).await;
        }
        self.operation.begin(step, unix_ms());
        self.keep(lease).await?;
        info!(flow, step = step.as_str(), "step of an operation begins");
        let limit = Duration::from_millis(self.operation.options.step_timeout_ms);
        let (mut progressed_at, mut reached, mut pause) = (Instant::now(), 0, RETRY_INTERVAL);
        loop {
            let found_before = self.findings.clone();
            let tried = steps.perform(step, &self.operation, &mut self.findings).await;
            if self.findings != found_before {
                findings::keep(&self.context, &self.operation, &self.findings).await?;
            }
            let NotDone { reason, progress, is_lasting } = match tried {
                Ok(Done { found, has_changed }) => {
                    info!(flow, step = step.as_str(), found, "step of an operation is done");
                    self.operation.finish(found, has_changed, unix_ms());
                    return self.keep(lease).await;
                }
                Err(not_done) => not_done,
            };
            if progress > reached {
                (reached, progressed_at, pause) = (progress, Instant::now(), RETRY_INTERVAL);
            }
            let is_over = is_lasting || progressed_at.elapsed() >= limit;
            if is_over && step.ends_late() {
                self.findings.not_covered.push(format!("{}: {reason}", step.as_str()));
                findings::keep(&self.context, &self.operation, &self.findings).await?;
                self.operation.give_up(reason, unix_ms());
                return self.keep(lease).await;
            }
            let asked = self.abort_asked();
            let because = asked.or_else(|| is_over.then(|| format!("{}: {reason}", step.as_str())));
            if let Some(because) = because
                && self.operation.abort(because.clone(), unix_ms()).is_ok()
            {
                warn!(flow, step = step.as_str(), because, "the operation is aborted");
                return self.keep(lease).await;
            }
            if self.operation.waits_for != reason {
                self.operation.waits_for = reason;
                self.keep(lease).await?;
            }
            tokio::time::sleep(pause).await;
            // Nothing ends a step that must be done, but it need not be tried so often.
            pause = if is_over { MOST_RETRY_INTERVAL } else { pause };
        }
    }

    /// Takes a step back, however long that takes.
    async fn undo(&mut self, steps: &Steps, step: Step) {
        let mut said = String::new();
        loop {
            match steps.perform(step, &self.operation, &mut self.findings).await {
                Ok(_) => return,
                Err(NotDone { reason, .. }) => {
                    if said != reason {
                        warn!(
                            flow = self.operation.flow,
                            step = step.as_str(),
                            reason,
                            "a step is not taken back yet"
                        );
                        said = reason;
                    }
                    tokio::time::sleep(MOST_RETRY_INTERVAL).await;
                }
            }
        }
    }

    /// Why somebody wants it aborted.
    fn abort_asked(&self) -> Option<String> {
        let asked: Option<(String, String)> = self.context.control.document(&self.operation.flow, ABORT);
        asked.filter(|(id, _)| *id == self.operation.id).map(|(_, because)| because)
    }

    async fn keep(&self, lease: &Lease) -> Result<(), Stopped> {
        if !lease.is_held() {
            return Err(Stopped::TakenOver);
        }
        // Before the end is stored: nobody continues an operation that has ended.
        if self.operation.state.has_ended() {
            findings::report(&self.context, &self.operation, self.findings.clone()).await?;
        }
        self.context.control.write_document(&self.operation.flow, OPERATION, &self.operation).await?;
        Ok(())
    }
}
