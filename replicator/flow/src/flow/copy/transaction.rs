//! Sends the requests of the core's [`TransactionCycle`](strait_replicator_core::copy::TransactionCycle) to the target, and gives it the
//! answers.

// The transactional id of a shard.
pub(super) mod coordinator;

use std::rc::Rc;

use strait_client::{ClientError, ProducerIdentity, TransactionCoordinator, TransactionResult};
use strait_replicator_core::copy::{
    Identity, PositionToStore, Sequence, TransactionConditions, TransactionEffect, TransactionEvent,
    TransactionRequest,
};
use strait_wire::error_code::ErrorCode;
use tracing::{debug, info, warn};

use super::map_chunks::{self, Stored};
use super::{CopyContext, CopyTask, Event};
use crate::configuration::Delivery;
use crate::state_topic::{STATE_PARTITION, StateError};
use coordinator::{TransactionError, initialize};

/// The copy task's side of the shard's transaction.
pub(super) struct TransactionClient {
    coordinator: Rc<TransactionCoordinator>,
    /// The chunks that were stored ahead of the transaction's positions. The offset maps only have them after the commit.
    stored_chunks: Option<Stored>,
}

/// What the target answered to a [`TransactionRequest`].
pub(super) enum TransactionAnswer {
    Initialized(Result<Identity, TransactionError>),
    PartitionsAdded(Result<(), ClientError>),
    PositionsWritten(Stored, Result<(), StateError>),
    Committed(Result<(), ClientError>),
}

impl TransactionClient {
    pub(super) fn new(context: &CopyContext) -> Self {
        let coordinator = coordinator::coordinator(&context.target, &context.route, &context.shard);
        Self { coordinator: Rc::new(coordinator), stored_chunks: None }
    }

    /// The transactional id, for produce requests.
    pub(super) fn id(&self) -> &str {
        self.coordinator.transactional_id()
    }
}

impl CopyTask {
    pub(super) fn advance_transaction(&mut self, now_ms: u64) {
        let conditions = TransactionConditions {
            now_ms,
            target_round_trip_ms: self.budget.target.round_trip_ms,
            is_stopping: self.stopping,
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

    fn send_to_coordinator<F>(&mut self, request: impl FnOnce(Rc<TransactionCoordinator>) -> F)
    where
        F: Future<Output = TransactionAnswer> + 'static,
    {
        let answer = request(self.transaction_client.coordinator.clone());
        self.events.push(Box::pin(async move { Event::Transaction(answer.await) }));
    }

    fn initialize_transaction(&mut self) {
        debug!(flow = %self.context.flow.id(), "asking for a new producer epoch, which aborts an open transaction");
        self.recount_held_bytes();
        self.touch_all();
        let (shard, route) = (self.context.shard.clone(), self.context.route.clone());
        let state = self.context.state.clone();
        self.send_to_coordinator(|coordinator| async move {
            TransactionAnswer::Initialized(initialize(&coordinator, &state, &route, &shard).await)
        });
    }

    fn add_partitions(&mut self, identity: Identity, indexes: &[usize], with_state_topic: bool) {
        let assignments = indexes.iter().filter_map(|index| Some(&self.copied[*index].as_ref()?.assignment));
        let mut partitions: Vec<_> =
            assignments.map(|of| (of.target.topic.clone(), of.name.partition)).collect();
        if with_state_topic {
            partitions.push((self.context.state.name().to_owned(), STATE_PARTITION));
        }
        self.send_to_coordinator(|coordinator| async move {
            TransactionAnswer::PartitionsAdded(
                coordinator.add_partitions(producer(identity), &partitions).await,
            )
        });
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
            let id = coordinator.transactional_id();
            let written = state.write_in_transaction(id, producer(identity), sequence, &records).await;
            TransactionAnswer::PositionsWritten(stored, written)
        });
    }

    fn commit(&mut self, identity: Identity, is_retry: bool) {
        self.send_to_coordinator(|coordinator| async move {
            let (identity, commit) = (producer(identity), TransactionResult::Commit);
            TransactionAnswer::Committed(match is_retry {
                true => coordinator.end(identity, commit).await,
                false => coordinator.end_once(identity, commit).await,
            })
        });
    }

    pub(super) fn on_transaction_answer(&mut self, answer: TransactionAnswer) {
        let (event, error) = self.event_of(answer);
        let now_ms = self.now_ms();
        let effect = self.transaction.on_event(event, &mut self.copied, &mut self.publisher, now_ms);
        let reload_reason = self.transaction.reload_reason();
        // The first try of a commit often meets a coordinator that is still busy with the transaction before.
        if let Some(error) =
            error.filter(|_| event != TransactionEvent::CommitFailed || reload_reason.is_some())
        {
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
            TransactionAnswer::Initialized(Err(error)) if is_forbidden(&error) => self.on_forbidden(&error),
            TransactionAnswer::Initialized(Err(error)) => {
                failed(TransactionEvent::InitializationFailed, error)
            }
            TransactionAnswer::PartitionsAdded(Ok(())) => (TransactionEvent::PartitionsAdded, None),
            TransactionAnswer::PartitionsAdded(Err(error)) => {
                (TransactionEvent::PartitionsNotAdded, Some(format!("target: {error}")))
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

    fn on_forbidden(&self, error: &TransactionError) -> (TransactionEvent, Option<String>) {
        let is_required = self.context.flow.delivery == Delivery::Transactions;
        if !is_required {
            warn!(
                flow = %self.context.flow.id(), %error,
                "the target does not allow Strait to use transactions; records may be duplicated at the target if they are older than a \
                 day or belong to a compacted topic"
            );
        }
        let shown = is_required
            .then(|| format!("target: {error}; the flow's `delivery` setting requires transactions"));
        (TransactionEvent::InitializationForbidden { is_required }, shown)
    }

    fn on_transaction_effect(&mut self, effect: TransactionEffect) {
        match effect {
            TransactionEffect::Nothing => {}
            TransactionEffect::Joined(indexes) => indexes.into_iter().for_each(|index| self.touch(index)),
            TransactionEffect::Committed(members) => {
                members.into_iter().for_each(|(index, progress)| self.count_copied(index, progress));
                if let Some(stored) = self.transaction_client.stored_chunks.take() {
                    self.on_chunks_stored(stored);
                }
                self.touch_all();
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

fn is_forbidden(error: &TransactionError) -> bool {
    matches!(error, TransactionError::Client(ClientError::Broker { error, .. })
        if error.code == ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
}
