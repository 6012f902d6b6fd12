//! Begins, approves and aborts operations, or says why that is not possible.

use std::fmt::Display;
use std::time::Duration;

use strait_failover::admission::{Admission, Elsewhere, Refusal, must_be_ready};
use strait_failover::operation::{Direction, Operation, OperationKind, OperationState, Options, Side};
use strait_failover::placement::{AbortError, Phase, Placement, UnknownSide};
use strait_failover::report::Findings;
use strait_failover::topic_set::TopicSet;
use strait_failover::turn::{self, WrongTurn};
use strait_failover::way_back::CopiedTopics;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use tokio::time::{sleep, timeout};

use super::progress::remote_names;
use super::retention::Comparison;
use super::steps::Steps;
use super::third_cluster::Surroundings;
use super::{FailoverOperations, findings};
use crate::control::way_back::{derive, names_to_keep};
use crate::control::{Author, ControlError, Document, How, OPERATION, WAITING};
use crate::failover::gateway::obstacle_to_move;
use crate::failover::way_back::{Reverse, with_moved_topics};
use crate::wait::Wait;

/// Asks that a running operation is aborted.
pub(super) const ABORT: &Document<(String, String)> = &Document::new("operation-abort");
/// How long the target is given to say which topics were copied.
const TOPICS_LIMIT: Duration = Duration::from_secs(10);
/// How long the last write of a superseded operation is waited for.
const LAST_WRITE: Duration = Duration::from_millis(500);

/// How long a request to abort waits to learn whether it has come in time. Another daemon reads it within half a second.
const ABORT_PATIENCE: Duration = Duration::from_secs(2);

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

/// The operation for a move.
pub(super) struct Chosen {
    pub(super) flow: String,
    pub(super) asked: Asked,
    /// A decision that the user has yet to make.
    pub(super) objection: Option<String>,
    /// See [`Operation::source_answered`].
    pub(super) source_answers: bool,
}

/// When the checks of an operation are made.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Occasion {
    Request,
    /// The operation is stored already, and its request may be hours old.
    Approval,
}

/// An operation that may begin.
struct Checked {
    flow: Flow,
    /// Set if that flow is a way back which has yet to be derived with these names.
    derived: Option<CopiedTopics>,
    operation: Operation,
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
    #[error("the flow is not ready: {0}")]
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
    /// A move needs a decision of the user, or has nothing to do.
    #[error("{0}")]
    Undecided(String),
    #[error(
        "the clients of {topic} have moved to {cluster}, so this operation would open a second cluster for that topic. Move them from \
         {cluster} instead. Only if {cluster} does not answer can you override this with --force"
    )]
    ActiveElsewhere { topic: String, cluster: String },
    #[error(
        "{topic} is a copy of a topic at {cluster} whose clients have not moved, so this operation would open a second cluster for that \
         topic. Move them from {cluster} first, or leave the topic out with --topics; to move only the readers of the copy, add --force"
    )]
    OnlyCopy { topic: String, cluster: String },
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
    /// See [`Operation::is_emergency`].
    pub(super) fn is_emergency(&self) -> bool {
        self.kind == OperationKind::Failover && !self.is_drill
    }

    /// The direction in which clients are to move, or have moved before a reverse.
    pub(super) fn inbound(&self, flow: Flow) -> Flow {
        if self.kind == OperationKind::Failback { flow.reversed() } else { flow }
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

    fn explain(&self, refusal: Refusal, flow: &Flow) -> OperationError {
        let (source, reverse) = (&flow.source, flow.reversed().id());
        match refusal {
            Refusal::SecondCluster(Elsewhere { topic, cluster, are_failing_back: true, .. }) => OperationError::Undecided(format!(
                "a failback is moving the clients of {topic} to {cluster}, so this operation would open a second cluster for that topic; \
                 wait for the failback to end, or abort it"
            )),
            Refusal::SecondCluster(Elsewhere { topic, cluster, are_arriving: true, .. }) => OperationError::Undecided(format!(
                "another operation is still moving the clients of {topic} from {cluster}, so the offsets of their groups may not have \
                 arrived; wait for that operation to end"
            )),
            Refusal::SecondCluster(Elsewhere { topic, cluster, have_left, .. }) => match have_left {
                true => OperationError::ActiveElsewhere { topic, cluster },
                false => OperationError::OnlyCopy { topic, cluster },
            },
            Refusal::ConfiguredWayBack => self.wrong_topics(format!(
                "no topics, because you have configured the reverse flow {reverse} to run as well; single topics can move only in a \
                 one-way pair"
            )),
            Refusal::SplitsGateway { topic } => OperationError::Undecided(format!(
                "the gateway's clients use {topic}, and a gateway forwards all topics to one cluster; move the whole flow, or only topics \
                 that its clients do not use"
            )),
            Refusal::UnfitWayBack { reason } => OperationError::Unfit { reverse, reason },
            Refusal::Ring { topic } => OperationError::Undecided(format!(
                "the flows form a ring that brings {topic} back to {source}, so a reverse flow would be a second path for its records; \
                 take the topic out of the flow that closes the ring first"
)),
Refusal::Onward { topic, home } => OperationError::Undecided(format!(
                "the clients of {topic} have come to {source} from {home}, and a planned move does not take them onward to a third \
                 cluster. Move them back to {home} first; if {home} is gone for good, delete the flow {home}--{source}"
)),
Refusal::AnonymousCopies => OperationError::Undecided(format!(
                "flow {0} renames its topics and has `delivery = \"at_least_once\"`, so Strait cannot tell its copies from new records, and \
                 a planned move could double or reorder them; first run `strait flow update {0} delivery=exactly_once`",
flow.id()
)),
Refusal::Renamed { topic, remote_topic } => OperationError::Undecided(format!(
                "the clients of {topic} work with {remote_topic} at {}, but flow {} now gives that topic another name, so their records \
                 would not return; restore the flow's earlier names in the configuration file, and restart the daemon",
flow.target, flow.id()
)),

        }
    }
}

impl FailoverOperations {
    /// Begins an operation, or stores it until somebody approves it.
    pub(super) async fn request_chosen(&self, chosen: Chosen) -> Result<Operation, OperationError> {
        let Chosen { flow, asked, objection, source_answers } = &chosen;
        asked.check_options()?;
        let Checked { flow: known, derived, mut operation } =
            Box::pin(self.check(flow, asked, Occasion::Request)).await?;
        if let Some(objection) = objection {
            return Err(OperationError::Undecided(objection.clone()));
        }
        operation.source_answered = *source_answers;
        if let Some(derived) = derived {
            operation.flow_ran = self.derive_way_back(&known, derived).await?;
        }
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

    /// Lets an operation begin that somebody else asked for, if the same request would be accepted now. Otherwise it keeps waiting.
    pub async fn approve(&self, flow: &str, how: &How) -> Result<Operation, OperationError> {
        let (flow, author) = (&self.flow_of_current(flow), &how.author.name);
        self.flow(flow)?;
        self.context.control.read_documents(flow).await?;
        let requested = self.latest(flow).ok_or_else(|| OperationError::None(flow.to_owned()))?;
        if requested.state != OperationState::AwaitingApproval {
            return Err(OperationError::NotAwaited);
        }
        if requested.requested_by == *author {
            return Err(OperationError::OwnApproval(author.clone()));
        }
        let checked = Box::pin(self.check_again(&requested)).await.map_err(|error| match error {
            OperationError::Control(_) | OperationError::Target(_) | OperationError::UnknownSide(_) => error,
            refusal => OperationError::Undecided(format!(
                "the {} can no longer begin as it was requested: {refusal}. It keeps waiting; to request something else, first run \
                 `strait failover abort {flow}`",
                requested.kind.as_str()
            )),
        });
        let Checked { flow: known, derived, mut operation } = checked?;
        // The checks take time, in which somebody may have approved or aborted it.
        self.context.control.read_documents(flow).await?;
        if self.latest(flow).as_ref() != Some(&requested) {
            return Err(OperationError::NotAwaited);
        }
        if how.dry_run {
            return Ok(requested);
        }
        if let Some(derived) = derived {
            // The request may have held that flow already.
            operation.flow_ran = self.derive_way_back(&known, derived).await? || requested.flow_ran;
        }
        let (Operation { id, started_at_ms, source_answered, .. }, approved_by) =
            (requested, Some(author.clone()));
        self.begin(&known, Operation { id, started_at_ms, source_answered, approved_by, ..operation }).await
    }

    /// Makes all checks of a request, and changes nothing.
    async fn check(&self, flow: &str, asked: &Asked, occasion: Occasion) -> Result<Checked, OperationError> {
        let (known, derived) = self.flow_for(flow, asked).await?;
        self.context.control.read_documents_at(&known.target, flow).await?;
        let copied = self.copied_topics(&known).await?;
        let operation = Box::pin(self.prepare(&known, asked, &copied, occasion)).await?;
        Ok(Checked { flow: known, derived, operation })
    }

    /// Repeats the request for an operation that awaits its approval. It must still lead to what the approver has seen.
    async fn check_again(&self, requested: &Operation) -> Result<Checked, OperationError> {
        let Operation { kind, options, is_drill, .. } = *requested;
        let author = Author { name: requested.requested_by.clone(), reason: requested.reason.clone() };
        let asked = Asked { kind, options, topics: requested.topic_patterns.clone(), is_drill, author };
        if !requested.source_answered {
            self.check_same_situation(&requested.flow, &asked).await?;
        }
        let checked = self.check(&requested.flow, &asked, Occasion::Approval).await?;
        match checked.operation.moving() == requested.moving() {
            true => Ok(checked),
            false => Err(OperationError::Undecided("it would now move other topics".to_owned())),
        }
    }

    /// Makes a way back exist, so that an operation can belong to it. Returns whether that flow was running.
    async fn derive_way_back(&self, flow: &Flow, names: CopiedTopics) -> Result<bool, OperationError> {
        let control = &self.context.control;
        let ran = self.context.applied_flow(&flow.id()).is_some_and(|earlier| !earlier.paused);
        control.read_documents_at(&flow.target, &flow.id()).await?;
        control
            .change_placement(&flow.target, &flow.reversed(), |placement| placement.derive_way_back(names))
            .await?;
        control.undelete(flow).await?;
        Ok(ran)
    }

    /// Asks whoever carries an operation out to take back what was done.
    pub async fn abort(&self, flow: &str, how: &How) -> Result<Operation, OperationError> {
        let flow = &self.flow_of_current(flow);
        let (control, author) = (&self.context.control, &how.author);
        self.flow(flow)?;
        control.read_documents(flow).await?;
        let mut operation = self.latest(flow).ok_or_else(|| OperationError::None(flow.to_owned()))?;
        self.can_abort(&operation)?;
        if how.dry_run {
            return Ok(operation);
        }
        let because = match author.reason.as_str() {
            "" => format!("by {}", author.name),
            reason => format!("by {}: {reason}", author.name),
        };
        if operation.state != OperationState::AwaitingApproval {
            control.write_document(flow, ABORT, &(operation.id.clone(), because)).await?;
            // Its owner may have been about to open the destination, and only the placement says which of the two came first.
            let known = self.flow(flow)?;
            let is_decided = || {
                control.newest_placement(&known).is_none_or(|placement| placement.phase() != Phase::Leaving)
            };
            Wait::every(LAST_WRITE / 10).at_most(ABORT_PATIENCE).until(is_decided).await;
            return match self.can_abort(&operation) {
                Err(AbortError::Final(step)) => Err(AbortError::Final(step).into()),
                _ => Ok(operation),
            };
        }
        operation.end(Some(because), unix_ms());
        findings::report(&self.context, &operation, Findings::default()).await?;
        match self.stored(flow).is_some_and(|stored| stored.id == operation.id) {
            true => control.write_document(flow, OPERATION, &operation).await?,
            false => control.remove_document(flow, WAITING).await?,
        }
        Ok(operation)
    }

    fn flow_of_current(&self, flow: &str) -> String {
        self.current(flow).map_or_else(|| flow.to_owned(), |operation| operation.flow)
    }

    /// Stores an operation as the running one. If another has not ended, that one is superseded.
    pub(super) async fn begin(
        &self,
        flow: &Flow,
        mut operation: Operation,
    ) -> Result<Operation, OperationError> {
        let (id, context) = (flow.id(), &self.context);
        let storing = self.lock_stored(&id).await;
        // The checks of a request take time, in which another one may have begun.
        context.control.read_documents(&id).await?;
        let earlier = self.running_of(flow);
        if let Some(running) = earlier.as_ref().filter(|running| !operation.can_supersede(running)) {
            return Err(OperationError::Running { flow: running.flow.clone(), kind: running.kind });
        }
        // A failover that waited for its approval may find that the promote has ended meanwhile.
        let takes_over = |placement: &Placement| {
            earlier.is_some()
                || operation.kind == OperationKind::Failover && placement.has_all_at(&flow.target)
        };
        if let Some(placement) = context.control.placement(flow).ok().flatten().filter(takes_over) {
            placement.hand_over(&mut operation, &flow.source);
        }
        context.control.write_document(&id, OPERATION, &operation).await.map_err(|error| match error {
            ControlError::Target { .. } => ControlError::Unfinished(format!(
                "{error}; the operation may begin nevertheless, so check `strait status {id} operation`"
            )),
            error => error,
        })?;
        drop(storing);
        self.wake.send_replace(());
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
        if context.control.has_document(&id, WAITING) {
            context.control.remove_document(&id, WAITING).await?;
        }
        Ok(operation)
    }

    pub(super) fn flow(&self, flow: &str) -> Result<Flow, OperationError> {
        self.context.applied_flow(flow).ok_or_else(|| OperationError::NoFlow(flow.to_owned()))
    }

    /// The flow of an operation. If the active cluster is lost before anything has copied back from it, a failover derives the way
    /// back itself, and the caller stores that.
    pub(super) async fn flow_for(
        &self,
        id: &str,
        asked: &Asked,
    ) -> Result<(Flow, Option<CopiedTopics>), OperationError> {
        let (context, control, wanted) =
            (&self.context, &self.context.control, self.context.control.wanted(id));
        let forward = control.applied_flows().flows.iter().find(|flow| flow.reversed().id() == id).cloned();
        // One that is held may lack the names of topics that were created since it last ran.
        let is_missing = context.applied_flow(id).is_none() || wanted.is_derived && wanted.is_held;
        let is_needed = |forward: &Flow| match control.placement(forward) {
            Ok(placement) => placement.is_some_and(|placement| {
                asked.is_emergency() || placement.is_left(&forward.target) && !wanted.is_derived
            }),
            Err(_) => asked.is_emergency(),
        };
        let Some(forward) = forward.filter(|forward| is_missing && is_needed(forward)).map(with_moved_topics)
        else {
            return Ok((self.flow(id)?, None));
        };
        let failed = |error: &dyn Display| OperationError::Target(error.to_string());
        let home = context.connect(&forward.source).await.map_err(|error| failed(&error))?;
        let copied = remote_names(&forward, &home).await.map_err(|error| failed(&error))?;
        let names = names_to_keep(&forward, &copied).map_err(OperationError::Target)?;
        Ok((derive(&forward, &copied).map_err(OperationError::Target)?, Some(names)))
    }

    pub(super) fn was_aborted_on_request(&self, operation: &Operation) -> bool {
        self.context.control.intact_document(&operation.flow, ABORT).is_some_and(|(id, _)| id == operation.id)
    }

    /// The topics that a flow has copied, including those that have moved.
    pub(super) async fn copied_topics(&self, flow: &Flow) -> Result<CopiedTopics, OperationError> {
        let reading = Operation::new(&flow.id(), OperationKind::Reverse, Options::default(), 0);
        let (steps, whole) = (Steps::new(self.context.clone(), &reading), with_moved_topics(flow.clone()));
        let limit = self.context.scale(flow).apply(TOPICS_LIMIT);
        match timeout(limit, steps.copied_by(&whole)).await {
            Ok(copied) => copied.map_err(|error| OperationError::Target(error.to_string())),
            Err(_) => Err(OperationError::Target(format!("{} did not answer within {limit:?}", flow.target))),
        }
    }

    /// The operation that would begin now, or why none can.
    pub(super) async fn prepare(
        &self,
        flow: &Flow,
        asked: &Asked,
        copied: &CopiedTopics,
        occasion: Occasion,
    ) -> Result<Operation, OperationError> {
        let id = flow.id();
        // An operation that cannot be parsed may be running.
        for id in [&id, &flow.reversed().id()].into_iter().filter(|_| !asked.is_emergency()) {
            self.context.control.document(id, OPERATION).map_err(ControlError::from)?;
        }
        let placement = match self.context.control.placement(flow) {
            // A failover replaces a damaged record, and it needs nothing from the source.
            Err(_) if asked.is_emergency() => None,
            placement => placement?,
        };
        let scoped = self.scoped(flow, asked, copied).await?;
        self.check_turn(flow, &scoped, placement.as_ref(), occasion)?;
        let reverse = self
            .context
            .reverse_of(&with_moved_topics(flow.clone()), copied)
            .map_err(OperationError::Target)?;
        let admission = self.admission(flow, &scoped, &reverse, copied).await?;
        admission.admit(&scoped).map_err(|refusal| asked.explain(refusal, flow))?;
        let has_gateways = self.takes_gateway_along(flow, &scoped);
        if let Some(refusal) = obstacle_to_move(flow).filter(|_| has_gateways && !asked.is_emergency()) {
            return Err(OperationError::Undecided(refusal));
        }
        if let Some(refusal) = self.preview_retention(&scoped).await.refusal() {
            return Err(OperationError::Undecided(refusal));
        }
        if let Some(judged) = self.flow_that_must_be_ready(flow, &scoped) {
            self.check_readiness(&judged, asked.is_drill).await?;
        }
        // The clocks of two daemons may differ, but the order of operations must not.
        let earlier = self
            .context
            .control
            .newest_placement(flow)
            .map(|placement| placement.decided_at_ms())
            .into_iter()
            .chain(self.stored(&id).map(|one| one.started_at_ms));
        let now_ms = earlier.map(|at_ms| at_ms + 1).fold(unix_ms(), i64::max);
        let is_outbound = asked.kind.leaves() == Side::Source;
        // On the way out, a user's pause does not count, because the move ends it.
        let ran = |flow: &Flow| {
            if is_outbound { !self.context.control.wanted(&flow.id()).is_held } else { !flow.paused }
        };
        Ok(Operation {
            requested_by: asked.author.name.clone(),
            reason: asked.author.reason.clone(),
            is_drill: asked.is_drill,
            has_gateways,
            keeps_both_flows: self.keeps_both_flows(flow, &scoped),
            // The flow does not copy the topics that have moved.
            flow_ran: ran(flow) && (scoped.moving() == TopicSet::ALL || is_outbound),
            reverse_ran: reverse.existing.as_ref().is_some_and(ran),
            already_moved: scoped.already_moved,
            already_returned: scoped.already_returned,
            topics: scoped.topics,
            topic_patterns: asked.topics.clone(),
            ..Operation::new(&id, asked.kind, asked.options, now_ms)
        })
    }

    /// Finds nothing unless the operation is a planned move.
    pub(super) async fn preview_retention(&self, scoped: &Operation) -> Comparison {
        if scoped.is_emergency() || scoped.kind == OperationKind::Reverse {
            return Comparison::default();
        }
        Steps::new(self.context.clone(), scoped).preview_retention().await
    }

    async fn admission(
        &self,
        flow: &Flow,
        scoped: &Operation,
        reverse: &Reverse,
        copied: &CopiedTopics,
    ) -> Result<Admission, OperationError> {
        let around = Surroundings::of(self, flow, scoped.kind);
        let derives_way_back = reverse.is_derived || self.context.control.is_derived(&scoped.flow);
        let mut admission = Admission::new(reverse.way_back.clone(), derives_way_back);
        admission.elsewhere = around.moving_elsewhere(scoped, copied).await;
        admission.copies_anonymously = !flow.has_producer_id();
        if matches!(scoped.kind, OperationKind::Reverse | OperationKind::Failback)
            && !self.context.control.is_derived(&scoped.flow)
        {
            let renamed = Steps::new(self.context.clone(), scoped).renamed_topic(flow).await;
            admission.renamed = renamed.map_err(|error| OperationError::Target(error.to_string()))?;
        }
        let moving =
            copied.iter().filter(|(topic, _)| scoped.topics.is_empty() || scoped.topics.contains(*topic));
        admission.circling_topic = around.circling_topic(flow, moving).cloned();
        if !scoped.moving().is_open_ended() && scoped.kind != OperationKind::Reverse {
            let gateway = self.context.gateway_of(flow).map_err(ControlError::Conflict)?;
            let used = gateway.into_iter().flat_map(|(gateway, _)| gateway.topics);
            admission.gateway_topic = used.into_iter().find(|topic| scoped.moving().contains(topic));
        }
        if scoped.kind == OperationKind::Promote {
            let closed = around.closed_at_destination(scoped, copied).await;
            admission
                .elsewhere
                .extend(closed.into_iter().filter(|one| !scoped.options.force || one.are_leaving));
        }
        Ok(admission)
    }

    /// Whether the operation is a planned move between two flows of users that are both copying, and that no failover has interrupted.
    pub(super) fn keeps_both_flows(&self, flow: &Flow, scoped: &Operation) -> bool {
        let copies = |id: &String| {
            let wanted = self.context.control.wanted(id);
            self.context.applied_flow(id).is_some_and(|flow| !flow.paused)
                && !wanted.is_derived
                && !wanted.has_unsent
                && wanted.left_out.is_empty()
        };
        matches!(scoped.kind, OperationKind::Promote | OperationKind::Failback)
            && [flow.id(), flow.reversed().id()].iter().all(copies)
    }

    /// Whether the operation needs the steps for a gateway. A failover directs it even if no instance is known to be running.
    pub(super) fn takes_gateway_along(&self, flow: &Flow, scoped: &Operation) -> bool {
        let left = if scoped.kind.leaves() == Side::Source { &flow.source } else { &flow.target };
        scoped.moving().is_open_ended()
            && match scoped.kind {
                OperationKind::Reverse => false,
                OperationKind::Failover => self.context.control.gateway_board(flow).directive() != Ok(None),
                OperationKind::Promote | OperationKind::Failback => self
                    .context
                    .gateway_of(flow)
                    .map_or(true, |found| found.is_some_and(|(gateway, _)| gateway.cluster == *left)),
            }
    }

    /// Whether clients are where the operation takes them from, and nothing else is moving them.
    fn check_turn(
        &self,
        flow: &Flow,
        scoped: &Operation,
        placement: Option<&Placement>,
        occasion: Occasion,
    ) -> Result<(), OperationError> {
        let (id, reverse) = (flow.id(), flow.reversed().id());
        let other = match occasion {
            Occasion::Request => self.unfinished(flow),
            Occasion::Approval => self.running_of(flow),
        };
        if let Some(running) = other {
            return match scoped.can_supersede(&running) {
                true => Ok(()),
                false => Err(OperationError::Running { flow: running.flow, kind: running.kind }),
            };
        }
        let isolated = [&id, &reverse].into_iter().find(|id| self.context.is_isolated(id));
        if let Some(isolated) = isolated.filter(|_| !scoped.is_emergency()) {
            return Err(OperationError::Isolated(isolated.clone()));
        }
        let control = &self.context.control;
        let Flow { source, target, .. } = flow;
        let advice = match turn::check(placement, source, scoped, self.is_copied_back(flow)) {
            Ok(()) => return Ok(()),
            Err(WrongTurn::AlreadyMoved) => {
                return Err(OperationError::Already { flow: id, cluster: target.clone() });
            }
            Err(WrongTurn::NotMoved) => return Err(OperationError::NotMoved { flow: id, kind: scoped.kind }),
            Err(WrongTurn::PartlyReturned) => format!(
                "some topics have already returned to {target}; to move the others, run `strait move {id} --to {target}`"
            ),
            Err(WrongTurn::SourceOutdated) => format!(
                "single topics can return only while all topics are copied back; run `strait failover reverse {id}` first"
            ),
            Err(WrongTurn::AwaitsReverse) => format!(
                "some topics have failed over and are not copied back yet; run `strait failover reverse {}` first",
                if control.is_derived(&id) { &id } else { &reverse }
            ),
            Err(WrongTurn::AwaitsOpening) => format!(
                "Strait is still trying to open a cluster for the topics of an earlier operation, and the daemon's log says why that fails; \
 wait for it, or move all topics of {id}"
            ),
            Err(WrongTurn::TargetOutdated) => format!(
                "nothing has been copied to {target} since the failover; run `strait move {id} --to {target}`, which first brings it \
                 up to date"
            ),
            Err(WrongTurn::MovedByOpposite) => format!(
                "clients came to {target} by an operation of {reverse}, so {id} has nothing to fail back; run `strait move {id} --to \
                 {source}`, or for a drill `strait failover drill {reverse} switchover`"
            ),
        };
        Err(OperationError::Undecided(advice))
    }

    /// The flow that copies towards the cluster to which clients move, if its failed checks stop the operation.
    pub(super) fn flow_that_must_be_ready(&self, flow: &Flow, scoped: &Operation) -> Option<String> {
        let runs_derived_way_back = self.is_copied_back(flow) && self.context.control.has_derived_flow(flow);
        must_be_ready(scoped, runs_derived_way_back).map(|direction| match direction {
            Direction::Forward => flow.id(),
            Direction::Back => flow.reversed().id(),
        })
    }

    pub(super) async fn check_readiness(&self, flow: &str, is_drill: bool) -> Result<(), OperationError> {
        self.verifications.audits.catch_up(&self.flow(flow)?).await;
        let refusal = self
            .readiness
            .refusal(flow, is_drill)
            .await
            .map_err(|_| OperationError::NoFlow(flow.to_owned()))?;
        refusal.map_or(Ok(()), |refusal| Err(OperationError::NotReady(refusal)))
    }
}
