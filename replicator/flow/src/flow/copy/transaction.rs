//! Sends the requests of the core's [`TransactionCycle`](strait_replicator_core::copy::TransactionCycle) to the target, and gives it the
//! answers.

// The requests about one transactional id.
pub(super) mod coordinator;
// Transactions whose markers the target has lost.
pub(in crate::flow) mod lost_markers;

use std::collections::HashMap;
use std::rc::Rc;

use strait_client::{ClientError, ProducerIdentity, TransactionResult};
use strait_replicator_core::copy::{
    BlockedIds, Identity, PartitionState, PositionToStore, Sequence, TransactionConditions,
    TransactionEffect, TransactionEvent, TransactionRequest, TransactionalId,
};
use strait_wire::error_code::ErrorCode;
use tokio::sync::Mutex;
use tracing::{debug, info, warn};

use super::map_chunks::{self, Stored};
use super::{CopyContext, CopyTask, Event};
use crate::configuration::Delivery;
use crate::state_topic::{STATE_PARTITION, StateError, StateView};
use coordinator::{Coordinator, TransactionError, offers_transactions};
use lost_markers::{CopiedUntil, OpenTransactions};

/// Ticks between two looks at the transactional ids that are blocked, and between two attempts to check for lost markers.
const BLOCKED_TICKS: u64 = 20;
const LACKS_MARKER: &str = "the target cannot write a transaction marker to the remote partition, which has no leader or fewer \
                            in-sync replicas than its `min.insync.replicas`";

/// The copy task's side of the shard's transaction.
pub(super) struct TransactionClient {
    coordinator: Rc<Coordinator>,
    blocked: BlockedIds,
    is_looking_at_blocked: bool,
    /// The chunks that were stored ahead of the transaction's positions. The offset maps only have them after the commit.
    stored_chunks: Option<Stored>,
    /// The owners in the state topic, as of the last new epoch.
    owners: Rc<Mutex<StateView>>,
}

/// A blocked id by its number, with the partitions that lack their marker, or `None` if its transaction has ended.
pub(super) type LackingMarkers = (u8, Option<Vec<(String, i32)>>);

/// What the target answered to a [`TransactionRequest`].
pub(super) enum TransactionAnswer {
    Initialized(Result<Identity, TransactionError>),
    PredecessorFenced,
    /// With the partitions that were refused.
    PartitionsAdded(Result<Vec<(usize, PartitionState)>, TransactionError>),
    PositionsWritten(Stored, Result<(), StateError>),
    Committed(Result<(), ClientError>),
}

impl TransactionClient {
    pub(super) fn new(context: &CopyContext) -> Self {
        let coordinator = Rc::new(coordinator_of(context, TransactionalId::first_of(&context.shard)));
        Self {
            coordinator,
            blocked: BlockedIds::default(),
            is_looking_at_blocked: false,
            stored_chunks: None,
            owners: Rc::new(Mutex::new(StateView::of_owners())),
        }
    }

    /// The transactional id, for produce requests.
    pub(super) fn id(&self) -> &str {
        self.coordinator.client.transactional_id()
    }
}

fn coordinator_of(context: &CopyContext, id: TransactionalId) -> Coordinator {
    Coordinator::new(&context.target, &context.state, &context.route, id)
}

impl CopyTask {
    pub(super) fn advance_transaction(&mut self, now_ms: u64) {
        let conditions = TransactionConditions {
            now_ms,
            target_round_trip_ms: self.budget.target.round_trip_ms,
            is_stopping: !self.may_send(),
            has_unanswered_position: self.context.state.has_unanswered_position(),
        };
        match self.transaction.poll(&mut self.copied, &mut self.publisher, conditions) {
            None => {}
            Some(TransactionRequest::Initialize) => self.initialize_transaction(),
            Some(TransactionRequest::AddPartitions { identity, partitions, with_state_topic }) => {
                self.add_partitions(identity, &partitions, with_state_topic);
            }
            Some(TransactionRequest::WritePositions { identity, sequence, positions }) => {
                self.write_positions_in_transaction(identity, sequence, positions);
            }
            Some(TransactionRequest::Commit { identity, is_retry }) => self.commit(identity, is_retry),
            Some(TransactionRequest::Reload(reason)) => self.reload(reason),
        }
    }

    fn send_to_coordinator<F>(&mut self, request: impl FnOnce(Rc<Coordinator>) -> F)
    where
        F: Future<Output = TransactionAnswer> + 'static,
    {
        let answer = request(self.transaction_client.coordinator.clone());
        self.events.push(Box::pin(async move { Event::Transaction(answer.await) }));
    }

    fn answer_at_once(&mut self, answer: TransactionAnswer) {
        self.send_to_coordinator(|_| std::future::ready(answer));
    }

    fn initialize_transaction(&mut self) {
        debug!(flow = %self.context.flow.id(), "asking for a new producer epoch, which aborts an open transaction");
        self.recount_held_bytes();
        self.touch_all();
        let connection = self.targets.iter_mut().find_map(|(_, (broker, _))| broker.connection.clone());
        if connection.is_some_and(|connection| !offers_transactions(&connection)) {
            return self.answer_at_once(TransactionAnswer::Initialized(Err(TransactionError::NotOffered)));
        }
        if !self.context.unfenced.is_empty() {
            return self.fence_predecessor();
        }
        let last_error =
            self.context.failed_commits.borrow().reason_to_wait(self.now_ms()).map(str::to_owned);
        if let Some(error) = last_error {
            return self
                .answer_at_once(TransactionAnswer::Initialized(Err(TransactionError::CommitsFail(error))));
        }
        let Some(spare) = self.transaction_client.blocked.first_free() else {
            return self
                .answer_at_once(TransactionAnswer::Initialized(Err(TransactionError::Blocked(Vec::new()))));
        };
        if spare != self.transaction_client.coordinator.id.spare {
            let id = TransactionalId { shard: self.context.shard.clone(), spare };
            self.transaction_client.coordinator = Rc::new(coordinator_of(&self.context, id));
        }
        let doubted = CopiedUntil::from_iter(self.transaction.partitions_to_check().filter_map(|index| {
            let copied = self.copied.get(index)?.as_ref()?;
            let remote = (copied.assignment.target.topic.clone(), copied.assignment.name.partition);
            Some((remote, copied.replicator.position().target_offset))
        }));
        let (target, flow) = (self.context.target.clone(), self.context.flow.id());
        let (owners, generation) = (self.transaction_client.owners.clone(), self.context.generation);
        self.send_to_coordinator(|coordinator| async move {
            let initialized = async {
                let identity = coordinator.initialize().await?;
                coordinator.check_owner(&mut *owners.lock().await, generation).await?;
                let last =
                    OpenTransactions::find(&target, &flow, doubted).await.end(&coordinator, identity).await?;
                if last != identity {
                    coordinator.check_owner(&mut *owners.lock().await, generation).await?;
                }
                Ok(last)
            };
            TransactionAnswer::Initialized(initialized.await)
        });
    }

    /// A remote partition has a new leader, or its leader was away, so it may have lost the marker of a transaction.
    pub(super) fn doubt_markers(&mut self, index: usize) {
        if self.context.identities.transactional().is_some() {
            self.transaction.doubt(index);
        }
    }

    fn fence_predecessor(&mut self) {
        let ids = self.context.unfenced.iter().cloned();
        let coordinators = Vec::from_iter(ids.map(|id| coordinator_of(&self.context, id)));
        self.send_to_coordinator(|_| async move {
            for coordinator in coordinators {
                if let Err(error) = coordinator.fence().await {
                    return TransactionAnswer::Initialized(Err(error));
                }
            }
            TransactionAnswer::PredecessorFenced
        });
    }

    /// A partition that is known to take no marker is refused here, because it would block the transactional id.
    fn add_partitions(&mut self, identity: Identity, indexes: &[usize], with_state_topic: bool) {
        let (mut by_name, mut unwritable) = (HashMap::new(), Vec::new());
        for &index in indexes {
            let Some(copied) = &self.copied[index] else { continue };
            let remote = (copied.assignment.target.topic.clone(), copied.assignment.name.partition);
            let lacks_marker = self.transaction_client.blocked.lacks_marker(&remote);
            let blocking =
                lacks_marker.then(|| PartitionState::Unreachable { detail: LACKS_MARKER.to_owned() });
            unwritable.extend(copied.assignment.unwritable.clone().or(blocking).map(|cause| (index, cause)));
            by_name.insert(remote, index);
        }
        if !unwritable.is_empty() {
            return self.answer_at_once(TransactionAnswer::PartitionsAdded(Ok(unwritable)));
        }
        let state_topic = with_state_topic.then(|| (self.context.state.name().to_owned(), STATE_PARTITION));
        let mut partitions = Vec::from_iter(by_name.keys().cloned().chain(state_topic));
        partitions.sort_unstable();
        self.send_to_coordinator(|coordinator| async move {
            let added = coordinator.client.try_add_partitions(producer(identity), &partitions);
            let cause = |(partition, code)| match by_name.get(&partition) {
                Some(index) => Ok((*index, PartitionState::after_refusal(code))),
                None => Err(TransactionError::State(StateError::Refused { code })),
            };
            let refused = coordinator.unless_blocked(added).await;
            TransactionAnswer::PartitionsAdded(
                refused.and_then(|refused| refused.into_iter().map(cause).collect()),
            )
        });
    }

    pub(super) fn retry_marker_check(&mut self) {
        if self.is_due(BLOCKED_TICKS) {
            self.transaction.retry_doubts();
        }
    }

    /// Finds out which of the blocked ids have ended their transaction.
    pub(super) fn look_at_blocked_ids(&mut self) {
        if !self.is_due(BLOCKED_TICKS) || self.transaction_client.is_looking_at_blocked || !self.owns_flow() {
            return;
        }
        let id = |spare| TransactionalId { shard: self.context.shard.clone(), spare };
        let spares = self.transaction_client.blocked.spares();
        let coordinators = Vec::from_iter(spares.map(|spare| coordinator_of(&self.context, id(spare))));
        if coordinators.is_empty() {
            return;
        }
        self.transaction_client.is_looking_at_blocked = true;
        self.events.push(Box::pin(async move {
            let mut found = Vec::new();
            for coordinator in coordinators {
                let Ok(lacking) = coordinator.lacking_markers().await else { continue };
                // An earlier owner could not be fenced under this id while it was blocked.
                if lacking.is_some() || coordinator.fence().await.is_ok() {
                    found.push((coordinator.id.spare, lacking));
                }
            }
            Event::BlockedIds(found)
        }));
    }

    pub(super) fn on_blocked_ids(&mut self, found: Vec<LackingMarkers>) {
        self.transaction_client.is_looking_at_blocked = false;
        for (spare, lacking) in found {
            match lacking {
                Some(partitions) => self.transaction_client.blocked.block(spare, partitions),
                None => self.transaction_client.blocked.release(spare),
            }
        }
    }

    /// Returns false if that was known.
    fn note_blocked(&mut self, partitions: &[(String, i32)]) -> bool {
        let client = &mut self.transaction_client;
        let spare = client.coordinator.id.spare;
        let is_new = client.blocked.spares().all(|blocked| blocked != spare);
        if is_new {
            client.blocked.block(spare, partitions.iter().cloned());
            warn!(
                flow = %self.context.shard, transactional_id = client.id(), count = partitions.len(), first = ?partitions.first(),
                "the target cannot write a transaction marker to some partitions, so the others continue with a spare transactional id"
            );
        }
        is_new
    }

    fn write_positions_in_transaction(
        &mut self,
        identity: Identity,
        sequence: Sequence,
        positions: Vec<PositionToStore>,
    ) {
        let records = self.position_records(positions);
        let (state, map_topic, chunks) =
            (self.context.state.clone(), self.context.map_topic.clone(), self.unstored_chunks());
        self.send_to_coordinator(|coordinator| async move {
            let stored = map_chunks::store(map_topic, chunks).await;
            let id = coordinator.client.transactional_id();
            let written = state.write_in_transaction(id, producer(identity), sequence, &records).await;
            TransactionAnswer::PositionsWritten(stored, written)
        });
    }

    fn commit(&mut self, identity: Identity, is_retry: bool) {
        self.send_to_coordinator(|coordinator| async move {
            let (identity, commit) = (producer(identity), TransactionResult::Commit);
            TransactionAnswer::Committed(match is_retry {
                true => coordinator.client.end(identity, commit).await,
                false => coordinator.client.end_once(identity, commit).await,
            })
        });
    }

    pub(super) fn on_transaction_answer(&mut self, answer: TransactionAnswer) {
        if self.transaction_client.coordinator.client.take_unanswered_addition() {
            self.transaction.on_unanswered_addition();
        }
        match &answer {
            TransactionAnswer::Initialized(Err(TransactionError::Blocked(partitions)))
                if self.note_blocked(partitions) =>
            {
                return self.initialize_transaction();
            }
            TransactionAnswer::PartitionsAdded(Err(TransactionError::Blocked(partitions))) => {
                self.note_blocked(partitions);
            }
            _ => {}
        }
        let (event, error) = self.event_of(answer);
        let (now_ms, is_of_commit) = (self.now_ms(), event == TransactionEvent::CommitFailed);
        let effect = self.transaction.on_event(event, &mut self.copied, &mut self.publisher, now_ms);
        let reload_reason = self.transaction.reload_reason();
        // The first try of a commit often meets a coordinator that is still busy with the transaction before.
        if let Some(error) = error.filter(|_| !is_of_commit || reload_reason.is_some()) {
            if is_of_commit {
                self.context.failed_commits.borrow_mut().on_failure(error.clone());
            }
            self.report(error);
        }
        match reload_reason {
            Some(reason) => self.reload(reason),
            None => self.on_transaction_effect(effect),
        }
    }

    /// The event for the cycle, and the error to show.
    fn event_of(&mut self, answer: TransactionAnswer) -> (TransactionEvent, Option<String>) {
        let failed = |event, error: TransactionError| (event, Some(error.to_string()));
        match answer {
            TransactionAnswer::Initialized(Ok(identity)) => {
                if self.context.identities.transactional().is_none() {
                    let (flow, producer_id) = (self.context.flow.id(), identity.producer_id);
                    info!(%flow, producer_id, "initialized a transactional producer at the target, for the records that an \
                         idempotent producer alone cannot copy exactly once");
                }
                self.context.identities.set_transactional(identity);
                (TransactionEvent::Initialized(identity), None)
            }
            TransactionAnswer::Initialized(Err(error)) => self.on_initialization_failed(&error),
            TransactionAnswer::PredecessorFenced => (TransactionEvent::PredecessorFenced, None),
            TransactionAnswer::PartitionsAdded(Ok(refused)) => match refused.first() {
                None => (TransactionEvent::PartitionsAdded, None),
                Some((index, cause)) => {
                    let name = self.copied[*index].as_ref().map(|copied| &copied.assignment.name);
                    let shown = name.map(|name| format!("{}-{}: {cause}", name.topic, name.partition));
                    (TransactionEvent::PartitionsRefused(refused), shown)
                }
            },
            TransactionAnswer::PartitionsAdded(Err(error)) => {
                failed(TransactionEvent::PartitionsNotAdded(cause_of(&error)), error)
            }
            TransactionAnswer::PositionsWritten(stored, Ok(())) => {
                self.transaction_client.stored_chunks = Some(stored);
                (TransactionEvent::PositionsWritten, None)
            }
            TransactionAnswer::PositionsWritten(_, Err(error)) => {
                failed(TransactionEvent::CommitFailed, error.into())
            }
            TransactionAnswer::Committed(Ok(())) => (TransactionEvent::Committed, None),
            TransactionAnswer::Committed(Err(error)) => failed(TransactionEvent::CommitFailed, error.into()),
        }
    }

    fn on_initialization_failed(&self, error: &TransactionError) -> (TransactionEvent, Option<String>) {
        let (flow, is_required) =
            (self.context.flow.id(), self.context.flow.delivery == Delivery::Transactions);
        let is_forbidden = error.code() == Some(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
        if is_forbidden && !is_required && self.transaction_client.coordinator.id.spare == 0 {
            warn!(
                %flow, %error,
                "the target does not allow Strait to use transactions; records may be duplicated at the target if they are older than 12 \
                 hours or belong to a compacted topic"
            );
            return (TransactionEvent::InitializationForbidden, None);
        }
        let need = match is_required {
            true => "the flow's `delivery` setting requires transactions",
            false => {
                "old records and those of compacted topics can be copied exactly once only in a transaction"
            }
        };
        let mut shown = format!("{error}; {need}");
        if matches!(error, TransactionError::NotOffered | TransactionError::NoCoordinator) {
            shown += &format!(". {}", self.context.flow.advice_without_transactions());
        }
        let cause = if is_forbidden {
            cause_of(error)
        } else {
            PartitionState::Unreachable { detail: shown.clone() }
        };
        (TransactionEvent::InitializationFailed(cause), Some(shown))
    }

    fn on_transaction_effect(&mut self, effect: TransactionEffect) {
        match effect {
            TransactionEffect::Nothing => {}
            TransactionEffect::Changed(indexes) => {
                let is_reset =
                    |index: &usize| self.copied[*index].as_ref().is_some_and(|one| one.replicator.is_idle());
                if indexes.iter().any(is_reset) {
                    self.recount_held_bytes();
                }
                indexes.into_iter().for_each(|index| self.touch(index));
            }
            TransactionEffect::Committed(members) => {
                self.context.failed_commits.borrow_mut().on_success();
                if let Some(stored) = self.transaction_client.stored_chunks.take() {
                    self.on_chunks_stored(stored);
                }
                for (index, progress) in members {
                    self.count_copied(index, progress);
                    self.touch(index);
                }
            }
            TransactionEffect::AllChanged | TransactionEffect::Unavailable => {
                if effect == TransactionEffect::Unavailable {
                    self.copied.iter_mut().flatten().for_each(|copied| copied.without_transactions());
                }
                self.recount_held_bytes();
                self.touch_all();
            }
        }
    }

    /// The cycle resets partitions without going through `with_partition`.
    fn recount_held_bytes(&mut self) {
        self.usage.held = self.copied.iter().flatten().map(|copied| copied.replicator.held_bytes()).sum();
    }

    fn touch_all(&mut self) {
        for index in 0..self.copied.len() {
            self.touch(index);
        }
    }
}

fn producer(Identity { producer_id, producer_epoch }: Identity) -> ProducerIdentity {
    ProducerIdentity { producer_id, producer_epoch }
}

fn cause_of(error: &TransactionError) -> PartitionState {
    match error.code().filter(|code| code.is_authorization()) {
        Some(code) => PartitionState::Unauthorized { code },
        None => PartitionState::Unreachable { detail: error.to_string() },
    }
}
