//! Begins, approves and aborts operations, or says why that is not possible.

use std::collections::BTreeSet;
use std::time::Duration;

use strait_failover::active_side::{ActiveRecord, UnknownSide};
use strait_failover::operation::{
    AbortError, Operation, OperationKind, OperationState, Options, Side, Superseded,
};
use strait_failover::readiness::Check;
use strait_failover::way_back::{CopiedTopics, WayBack};
use strait_replicator_core::selection::TopicFilter;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use tokio::time::{sleep, timeout};

use super::steps::Steps;
use super::{FailoverOperations, WAITING, findings};
use crate::control::{Author, ControlError, How};
use crate::failover::pair::OPERATION;
use crate::failover::way_back::with_moved_topics;

/// Asks that a running operation is aborted.
pub(super) const ABORT: &str = "operation-abort";
/// How long the target is given to say which topics were copied.
const TOPICS_LIMIT: Duration = Duration::from_secs(10);
/// How long the last write of a superseded operation is waited for.
const LAST_WRITE: Duration = Duration::from_millis(500);

/// An operation that somebody asks for.
#[derive(Clone, Debug)]
pub struct Asked {
    pub kind: OperationKind,
    pub options: Options,
    /// Patterns of the topics to move, by their names at the source; empty for all.
    pub topics: Vec<String>,
    pub is_drill: bool,
    pub author: Author,
}

/// Why nothing was begun, approved or aborted.
#[derive(Debug, thiserror::Error)]
pub enum OperationError {
    #[error("there is no flow `{0}`")]
    NoFlow(String),
    #[error(
        "a {kind} of flow {flow} is still in progress; wait for the {kind} to end, or abort it. Only a failover of the whole flow can \
         replace an operation in progress",
        kind = .kind.as_str()
    )]
    Running { flow: String, kind: OperationKind },
    #[error("the clients of flow {flow} have already moved to {cluster}")]
    Already { flow: String, cluster: String },
    #[error("cannot run {kind} for flow {flow}: first move the flow's clients to the target with a promote or failover", kind = .kind.as_str())]
    NotMoved { flow: String, kind: OperationKind },
    #[error("Strait cannot tell which cluster is active: {0}")]
    UnknownSide(#[from] UnknownSide),
    #[error(
        "flow {0} is paused by a drill; wait for the drill to end, or resume the flow to end the drill now"
    )]
    Isolated(String),
    #[error("the flow is not ready: {0}; fix these checks, or add --force to start anyway")]
    NotReady(String),
    #[error(
        "the existing reverse flow {reverse} would not replicate records back to the original source: {reason}. Run `strait flow delete \
         {reverse}`; Strait then creates a suitable reverse flow"
    )]
    Unfit { reverse: String, reason: String },
    #[error("{key} = {value}: expected {allowed}")]
    Option { key: &'static str, value: String, allowed: String },
    #[error("failed to list the flow's replicated topics at the target: {0}")]
    Target(String),
    #[error("flow {0} has no operation yet; `promote`, `failover`, `reverse` and `failback` start one")]
    None(String),
    #[error("the operation is not waiting for an approval")]
    NotAwaited,
    #[error(
        "`{0}` requested the operation and cannot also approve it; another user must approve the operation"
    )]
    OwnApproval(String),
    #[error("the operation can't be aborted: {0}")]
    Abort(#[from] AbortError),
    #[error(transparent)]
    Control(#[from] ControlError),
}

impl Asked {
    /// A real failover. Nothing that has already gone wrong keeps anybody from it.
    fn is_emergency(&self) -> bool {
        self.kind == OperationKind::Failover && !self.is_drill
    }

    pub(super) fn check_options(&self) -> Result<(), OperationError> {
        for (key, value) in
            [("quiet_ms", self.options.quiet_ms), ("step_timeout_ms", self.options.step_timeout_ms)]
        {
            if !(100..=600_000).contains(&value) {
                return Err(OperationError::Option {
                    key,
                    value: value.to_string(),
                    allowed: "100 to 600000 milliseconds".to_owned(),
                });
            }
        }
        Ok(())
    }

    fn wrong_topics(&self, allowed: impl Into<String>) -> OperationError {
        OperationError::Option { key: "topics", value: self.topics.join(", "), allowed: allowed.into() }
    }

    /// The topics that the operation moves, given those that have moved before. An empty set stands for the whole flow.
    pub(super) fn scope(
        &self,
        copied: &CopiedTopics,
        moved: &BTreeSet<String>,
    ) -> Result<BTreeSet<String>, OperationError> {
        let candidates: Vec<&String> = match self.kind.leaves() {
            Side::Source if self.topics.is_empty() => return Ok(BTreeSet::new()),
            Side::Target if self.topics.is_empty() => return Ok(moved.clone()),
            Side::Source => copied.keys().filter(|topic| !moved.contains(*topic)).collect(),
            Side::Target if moved.is_empty() || self.kind == OperationKind::Reverse => {
                return Err(self.wrong_topics(
                    "no topics: you can name topics only when you fail back topics that were moved with --topics",
                ));
            }
            Side::Target => moved.iter().collect(),
        };
        let mut scope = BTreeSet::new();
        for pattern in &self.topics {
            let filter = TopicFilter::new(std::slice::from_ref(pattern), &[]);
            let filter = filter
                .map_err(|error| self.wrong_topics(format!("regular expressions ({})", error.reason)))?;
            let matching: Vec<&&String> = candidates.iter().filter(|topic| filter.includes(topic)).collect();
            if matching.is_empty() {
                let side = self.kind.leaves().as_str();
                return Err(self.wrong_topics(format!(
                    "patterns of copied topics whose clients use the {side}, but `{pattern}` matches none"
                )));
            }
            scope.extend(matching.into_iter().map(|topic| (*topic).clone()));
        }
        Ok(scope)
    }
}

impl FailoverOperations {
    /// Begins an operation, or stores it until somebody approves it.
    pub async fn request(&self, flow: &str, asked: Asked) -> Result<Operation, OperationError> {
        let known = self.flow(flow)?;
        asked.check_options()?;
        self.context.control.read_documents(flow).await?;
        let copied = self.copied_topics(&known).await?;
        let mut operation = self.prepare(&known, &asked, &copied).await?;
        let reverse = self.context.applied_flow(&known.reversed().id());
        if known.operations_need_approval || reverse.is_some_and(|reverse| reverse.operations_need_approval) {
            operation.state = OperationState::AwaitingApproval;
            // It must not replace an operation that is still running.
            let name = if self.running_of(&known).is_some() { WAITING } else { OPERATION };
            self.context.control.write_document(flow, name, &operation).await?;
            return Ok(operation);
        }
        self.begin(&known, operation).await
    }

    /// Lets an operation begin that somebody else asked for.
    pub async fn approve(&self, flow: &str, how: &How) -> Result<Operation, OperationError> {
        let (known, author) = (self.flow(flow)?, &how.author.name);
        self.context.control.read_documents(flow).await?;
        let operation = self.latest(flow).ok_or_else(|| OperationError::None(flow.to_owned()))?;
        if operation.state != OperationState::AwaitingApproval {
            return Err(OperationError::NotAwaited);
        }
        if operation.requested_by == *author {
            return Err(OperationError::OwnApproval(author.clone()));
        }
        if how.dry_run {
            return Ok(operation);
        }
        let approved_by = Some(author.clone());
        self.begin(&known, Operation { state: OperationState::Running, approved_by, ..operation }).await
    }

    /// Asks whoever carries an operation out to take back what was done.
    pub async fn abort(&self, flow: &str, how: &How) -> Result<Operation, OperationError> {
        let (control, author) = (&self.context.control, &how.author);
        self.flow(flow)?;
        control.read_documents(flow).await?;
        let mut operation = self.latest(flow).ok_or_else(|| OperationError::None(flow.to_owned()))?;
        operation.can_abort()?;
        if how.dry_run {
            return Ok(operation);
        }
        let because = match author.reason.as_str() {
            "" => format!("by {}", author.name),
            reason => format!("by {}: {reason}", author.name),
        };
        if operation.state != OperationState::AwaitingApproval {
            control.write_document(flow, ABORT, &(&operation.id, because)).await?;
            return Ok(operation);
        }
        operation.abort(because, unix_ms())?;
        match self.stored(flow).is_some_and(|stored| stored.id == operation.id) {
            true => control.write_document(flow, OPERATION, &operation).await?,
            false => control.remove_document(flow, WAITING).await?,
        }
        Ok(operation)
    }

    /// Stores an operation as the running one. If another has not ended, that one is superseded.
    async fn begin(&self, flow: &Flow, mut operation: Operation) -> Result<Operation, OperationError> {
        let (id, context) = (flow.id(), &self.context);
        let storing = self.lock_stored(&id).await;
        let record = context.active_record(flow).ok().flatten();
        let earlier = self.running_of(flow);
        let has_moved = record.as_ref().is_some_and(|record| record.writes_at() == Some(&flow.target));
        // A failover that waited for its approval may find that the promote has ended meanwhile.
        if let Some(record) =
            record.filter(|_| earlier.is_some() || has_moved && operation.kind == OperationKind::Failover)
        {
            let side_of = |alias: &str| if alias == flow.source { Side::Source } else { Side::Target };
            let (writes, groups) = (record.writes_at().map(side_of), side_of(record.cluster(record.groups)));
            operation.supersedes = Some(Superseded { id: record.operation.clone(), writes, groups });
            operation.already_moved = record.moved_topics;
        }
        context.control.write_document(&id, OPERATION, &operation).await?;
        drop(storing);
        self.wake.notify_one();
        // One of the other direction is stored at the lost cluster, and is ended when that cluster returns.
        if let Some(mut earlier) = earlier.filter(|earlier| earlier.flow == id) {
            let found = findings::kept(context, &earlier);
            earlier.supersede(&operation.id, unix_ms());
            findings::report(context, &earlier, found).await?;
            // Another daemon may have been about to store the next step of the earlier operation.
            sleep(LAST_WRITE).await;
            let _storing = self.lock_stored(&id).await;
            context.control.read_documents(&id).await?;
            if self.stored(&id).is_some_and(|stored| stored.id == earlier.id) {
                context.control.write_document(&id, OPERATION, &operation).await?;
            }
        }
        if !context.control.documents(&id, WAITING).is_empty() {
            context.control.remove_document(&id, WAITING).await?;
        }
        Ok(operation)
    }

    pub(super) fn flow(&self, flow: &str) -> Result<Flow, OperationError> {
        self.context.applied_flow(flow).ok_or_else(|| OperationError::NoFlow(flow.to_owned()))
    }

    /// The topics that a flow has copied, including those that have moved.
    pub(super) async fn copied_topics(&self, flow: &Flow) -> Result<CopiedTopics, OperationError> {
        let reading = Operation::new(&flow.id(), OperationKind::Reverse, Options::default(), 0);
        let (steps, whole) = (Steps::new(self.context.clone(), &reading), with_moved_topics(flow.clone()));
        match timeout(TOPICS_LIMIT, steps.copied_by(&whole)).await {
            Ok(copied) => copied.map_err(|error| OperationError::Target(error.to_string())),
            Err(_) => {
                Err(OperationError::Target(format!("{} did not answer within {TOPICS_LIMIT:?}", flow.target)))
            }
        }
    }

    /// The operation that would begin now, or why none can.
    pub(super) async fn prepare(
        &self,
        flow: &Flow,
        asked: &Asked,
        copied: &CopiedTopics,
    ) -> Result<Operation, OperationError> {
        let id = flow.id();
        let record = match self.context.active_record(flow) {
            // A failover replaces a damaged record, and it needs nothing from the source.
            Err(_) if asked.is_emergency() => None,
            record => record?,
        };
        let moved = record
            .iter()
            .filter(|record| record.flow() == id)
            .flat_map(|record| record.moved_topics.clone())
            .collect();
        let topics = asked.scope(copied, &moved)?;
        self.check_turn(flow, asked, record.as_ref())?;
        let reverse = self
            .context
            .reverse_of(&with_moved_topics(flow.clone()), copied)
            .map_err(OperationError::Target)?;
        if !topics.is_empty() && !reverse.is_derived {
            return Err(asked.wrong_topics(format!(
                "no topics, because you have configured the reverse flow {} yourself; moving \
                 single topics needs a reverse flow that Strait creates",
                reverse.flow.id()
            )));
        }
        let needs_way_back =
            !asked.is_emergency() && (asked.kind != OperationKind::Promote || asked.options.reverse);
        if let (WayBack::Unfit { reason }, true) = (reverse.way_back, needs_way_back) {
            return Err(OperationError::Unfit { reverse: reverse.flow.id(), reason });
        }
        if asked.kind.leaves() == Side::Source && !asked.is_emergency() && !asked.options.force {
            self.check_readiness(&id, asked).await?;
        }
        // The clocks of two daemons may differ, but the order of operations must not.
        let earlier = record
            .map(|record| record.operation_started_at_ms)
            .into_iter()
            .chain(self.stored(&id).map(|one| one.started_at_ms));
        let now_ms = earlier.map(|at_ms| at_ms + 1).fold(unix_ms(), i64::max);
        Ok(Operation {
            requested_by: asked.author.name.clone(),
            reason: asked.author.reason.clone(),
            is_drill: asked.is_drill,
            // The flow does not copy the topics that have moved.
            flow_ran: !flow.paused && (topics.is_empty() || asked.kind.leaves() == Side::Source),
            reverse_ran: reverse.existing.is_some_and(|reverse| !reverse.paused),
            already_moved: &moved - &topics,
            topics,
            ..Operation::new(&id, asked.kind, asked.options, now_ms)
        })
    }

    /// Whether clients are where the operation takes them from, and nothing else is moving them.
    fn check_turn(
        &self,
        flow: &Flow,
        asked: &Asked,
        record: Option<&ActiveRecord>,
    ) -> Result<(), OperationError> {
        let id = flow.id();
        if let Some(Operation { flow, kind, .. }) = self.unfinished(flow) {
            let can_supersede = asked.is_emergency()
                && asked.topics.is_empty()
                && (kind != OperationKind::Failover || flow != id);
            return if can_supersede { Ok(()) } else { Err(OperationError::Running { flow, kind }) };
        }
        let isolated = [id.clone(), flow.reversed().id()].into_iter().find(|id| self.context.is_isolated(id));
        if let Some(isolated) = isolated.filter(|_| !asked.is_emergency()) {
            return Err(OperationError::Isolated(isolated));
        }
        let is_at_target = record.is_some_and(|record| record.writes_at() == Some(&flow.target));
        let has_moved = record
            .is_some_and(|record| record.flow() == id && (is_at_target || !record.moved_topics.is_empty()));
        // Topics that were moved here with --topics can fail over to the cluster at which the others have stayed.
        let has_some_topics =
            record.is_some_and(|record| record.flow() != id && !record.moved_topics.is_empty());
        match asked.kind.leaves() {
            Side::Source if has_some_topics && asked.is_emergency() && asked.topics.is_empty() => Ok(()),
            Side::Source if is_at_target => {
                Err(OperationError::Already { flow: id, cluster: flow.target.clone() })
            }
            Side::Target if !has_moved => Err(OperationError::NotMoved { flow: id, kind: asked.kind }),
            Side::Source | Side::Target => Ok(()),
        }
    }

    async fn check_readiness(&self, flow: &str, asked: &Asked) -> Result<(), OperationError> {
        // What failed at the last look may have passed since.
        let readiness = match self.readiness.latest(flow).filter(|readiness| readiness.is_ready) {
            Some(readiness) => readiness,
            None => {
                self.readiness.evaluate(flow).await.map_err(|_| OperationError::NoFlow(flow.to_owned()))?
            }
        };
        // A drill that failed can be repeated.
        let failed = readiness.failures().filter(|found| !(asked.is_drill && found.check == Check::Drill));
        let failed: Vec<String> =
            failed.map(|check| format!("{}: {}", check.check.as_str(), check.found)).collect();
        if failed.is_empty() { Ok(()) } else { Err(OperationError::NotReady(failed.join("; "))) }
    }
}
