//! Operations asked for, approved and aborted; and why they are not.

use serde::Serialize;
use strait_failover::operation::{AbortError, Operation, OperationKind, OperationState, Options, Side, Step};
use strait_failover::readiness::{Check, Level, Readiness};
use strait_replicator_core::rename::is_canary_topic;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use utoipa::ToSchema;

use super::{FailoverOperations, OPERATION};
use crate::control::{Author, ControlError, How};

/// Asks that a running operation is aborted.
pub(super) const ABORT: &str = "operation-abort";

/// An operation that somebody asks for.
#[derive(Clone, Debug)]
pub struct Asked {
    pub kind: OperationKind,
    pub options: Options,
    pub is_drill: bool,
    pub author: Author,
}

/// What an operation would do.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Plan {
    pub kind: OperationKind,
    /// What is done, in this order.
    pub steps: Vec<Step>,
    /// Up to here it can be aborted.
    pub(crate) can_abort_before: Option<Step>,
    /// Why it would not be begun.
    pub refused: Option<String>,
    /// Names of topics on both sides. Clients have to use those of the side that they work at.
    pub topics: Vec<TopicNames>,
    pub readiness: Option<Readiness>,
}

/// A topic on both sides.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = NamesOfTopic)]
pub struct TopicNames {
    pub source: String,
    pub target: String,
}

/// Why nothing was begun, approved or aborted.
#[derive(Debug, thiserror::Error)]
pub enum OperationError {
    #[error("there is no flow `{0}`")]
    NoFlow(String),
    #[error("{kind} of flow {flow} runs since {since_ms}: one operation runs at a time", kind = .kind.as_str())]
    Running { flow: String, kind: OperationKind, since_ms: i64 },
    #[error("clients of flow {flow} work at its {side} already")]
    Already { flow: String, side: &'static str },
    #[error("clients of flow {flow} work at its source: {kind} follows a promote or failover", kind = .kind.as_str())]
    NotMoved { flow: String, kind: OperationKind },
    #[error("flow {0} is paused by a drill: resuming it ends the drill")]
    Isolated(String),
    #[error("not ready: {0}; `force` begins all the same")]
    NotReady(String),
    #[error("{key} = {value}: expected {allowed}")]
    Option { key: &'static str, value: u64, allowed: &'static str },
    #[error("flow {0} has no operation")]
    None(String),
    #[error("the operation does not wait for an approval")]
    NotAwaited,
    #[error("`{0}` asked for the operation: somebody else has to approve it")]
    OwnApproval(String),
    #[error("it can't be aborted: {0}")]
    Abort(#[from] AbortError),
    #[error(transparent)]
    Control(#[from] ControlError),
}

/// What options may be.
fn check(options: &Options) -> Result<(), OperationError> {
    let allowed = "100 to 600000 milliseconds";
    let range = 100..=600_000;
    for (key, value) in [("quiet_ms", options.quiet_ms), ("step_timeout_ms", options.step_timeout_ms)] {
        if !range.contains(&value) {
            return Err(OperationError::Option { key, value, allowed });
        }
    }
    Ok(())
}

impl FailoverOperations {
    /// Begins an operation.
    pub async fn request(&self, flow: &str, asked: Asked) -> Result<Operation, OperationError> {
        let known = self.flow(flow)?;
        self.context.control.read_documents(flow).await?;
        // What was found while the flow was paused may be over.
        if let Err(OperationError::NotReady(_)) = self.refusal(&known, &asked) {
            self.readiness.evaluate(flow).await.map_err(|_| OperationError::NoFlow(flow.to_owned()))?;
        }
        self.refusal(&known, &asked)?;
        let now_ms = unix_ms();
        let state = match known.operations_need_approval {
            true => OperationState::AwaitingApproval,
            false => OperationState::Running,
        };
        let reverse = self.context.control.flow(&known.reversed().id());
        let operation = Operation {
            requested_by: asked.author.name,
            reason: asked.author.reason,
            state,
            is_drill: asked.is_drill,
            flow_ran: !known.paused,
            reverse_ran: reverse.is_some_and(|reverse| !reverse.flow.paused),
            ..Operation::new(flow, asked.kind, asked.options, now_ms)
        };
        self.context.control.write_document(flow, OPERATION, &operation).await?;
        self.wake.notify_one();
        Ok(operation)
    }

    /// What an operation would do.
    pub fn plan(&self, flow: &str, asked: &Asked) -> Result<Plan, OperationError> {
        let known = self.flow(flow)?;
        check(&asked.options)?;
        let steps = match asked.is_drill {
            true => asked.kind.drill_steps(asked.options),
            false => asked.kind.steps(asked.options),
        };
        let status = self.context.status.flow(flow);
        let names =
            status.iter().flat_map(|status| status.topics()).filter(|topic| !is_canary_topic(&topic.topic));
        Ok(Plan {
            kind: asked.kind,
            can_abort_before: steps.iter().copied().find(|step| step.is_final()),
            steps,
            refused: self.refusal(&known, asked).err().map(|error| error.to_string()),
            topics: names
                .map(|topic| TopicNames { source: topic.topic, target: topic.remote_topic })
                .collect(),
            readiness: self.readiness.latest(flow),
        })
    }

    /// Lets an operation begin that somebody else asked for.
    pub async fn approve(&self, flow: &str, how: &How) -> Result<Operation, OperationError> {
        let author = &how.author;
        self.flow(flow)?;
        self.context.control.read_documents(flow).await?;
        let mut operation = self.latest(flow).ok_or_else(|| OperationError::None(flow.to_owned()))?;
        if operation.state != OperationState::AwaitingApproval {
            return Err(OperationError::NotAwaited);
        }
        if operation.requested_by == author.name {
            return Err(OperationError::OwnApproval(author.name.clone()));
        }
        if how.dry_run {
            return Ok(operation);
        }
        (operation.state, operation.approved_by) = (OperationState::Running, Some(author.name.clone()));
        self.context.control.write_document(flow, OPERATION, &operation).await?;
        self.wake.notify_one();
        Ok(operation)
    }

    /// Asks whoever carries an operation out to take back what was done.
    pub async fn abort(&self, flow: &str, how: &How) -> Result<Operation, OperationError> {
        let author = &how.author;
        self.flow(flow)?;
        self.context.control.read_documents(flow).await?;
        let mut operation = self.latest(flow).ok_or_else(|| OperationError::None(flow.to_owned()))?;
        operation.can_abort()?;
        if how.dry_run {
            return Ok(operation);
        }
        let because = match author.reason.as_str() {
            "" => format!("by {}", author.name),
            reason => format!("by {}: {reason}", author.name),
        };
        if operation.state == OperationState::AwaitingApproval {
            operation.abort(because, unix_ms())?;
            self.context.control.write_document(flow, OPERATION, &operation).await?;
            return Ok(operation);
        }
        self.context.control.write_document(flow, ABORT, &(&operation.id, because)).await?;
        self.wake.notify_one();
        Ok(operation)
    }

    fn flow(&self, flow: &str) -> Result<Flow, OperationError> {
        let known = self.context.control.flow(flow);
        known.map(|known| known.flow).ok_or_else(|| OperationError::NoFlow(flow.to_owned()))
    }

    /// Why an operation can't begin now.
    fn refusal(&self, flow: &Flow, asked: &Asked) -> Result<(), OperationError> {
        check(&asked.options)?;
        let id = flow.id();
        if let Some(Operation { flow, kind, started_at_ms, .. }) = self.unfinished(flow) {
            return Err(OperationError::Running { flow, kind, since_ms: started_at_ms });
        }
        let is_emergency = asked.kind == OperationKind::Failover && !asked.is_drill;
        let isolated = [id.clone(), flow.reversed().id()].into_iter().find(|id| self.context.is_isolated(id));
        if let Some(isolated) = isolated.filter(|_| !is_emergency) {
            return Err(OperationError::Isolated(isolated));
        }
        let is_at_target = self.latest(&id).is_some_and(|latest| latest.is_open(Side::Target));
        match (asked.kind.leaves(), is_at_target) {
            (Side::Source, true) => return Err(OperationError::Already { flow: id, side: "target" }),
            (Side::Target, false) => return Err(OperationError::NotMoved { flow: id, kind: asked.kind }),
            _ => {}
        }
        // What failed already does not keep anybody from a failover.
        let must_be_ready = asked.kind.leaves() == Side::Source && !is_emergency && !asked.options.force;
        let checks =
            self.readiness.latest(&id).filter(|_| must_be_ready).into_iter().flat_map(|found| found.checks);
        // A drill that failed can be repeated.
        let failed = checks.filter(|found| {
            found.level == Level::Failure && !(asked.is_drill && found.check == Check::Drill)
        });
        let failed: Vec<String> =
            failed.map(|check| format!("{}: {}", check.check.as_str(), check.found)).collect();
        if failed.is_empty() { Ok(()) } else { Err(OperationError::NotReady(failed.join("; "))) }
    }
}
