//! Sends the requests of the core's `TransactionCycle` to the target (`flow/copy/transaction.rs`).

use std::collections::BTreeSet;
use std::rc::Rc;

use strait_broker_core::transactions::ProducerIdentity;
use strait_replicator_core::copy::{
    Identity, PartitionState, TransactionConditions, TransactionEffect, TransactionEvent, TransactionRequest,
    TransactionalId,
};
use strait_wire::error_code::ErrorCode;

use super::FlowContext;
use super::copy::{Copy, CopyEnd};
use crate::bug::Bug;
use crate::cluster::{Cluster, state_partition};
use crate::network::Lost;

/// A call to the coordinator is repeated for so long.
const CALL_DEADLINE_MS: u64 = 30_000;
const CALL_BACKOFF_MS: u64 = 50;

impl FlowContext {
    pub(super) fn transactional_id(&self) -> String {
        self.route.transactional_id(&self.shard())
    }

    /// Fences earlier instances, ends what they left open, and publishes the identity before it is used.
    pub(super) async fn initialize(&self) -> Result<Identity, Lost> {
        let id = self.transactional_id();
        let ProducerIdentity { producer_id, producer_epoch } =
            self.coordinate(move |cluster| cluster.init_producer(&id), || ()).await?.map_err(|_| Lost)?;
        let identity = Identity { producer_id, producer_epoch };
        let id = TransactionalId::first_of(&self.shard());
        self.state.write(&[self.route.transactional_producer_record(&id, identity)]).await?;
        Ok(identity)
    }

    async fn commit(&self, identity: ProducerIdentity, is_retry: bool) -> bool {
        let (id, repeats) = (self.transactional_id(), self.flow.has(Bug::EndsArriveAgain));
        let end = move |cluster: &mut Cluster| {
            if repeats {
                cluster.end_again(id.clone(), identity);
            }
            cluster.end_transaction(&id, identity, true)
        };
        let ended =
            if is_retry { self.coordinate(end, || ()).await } else { self.coordinator.call(end).await };
        matches!(ended, Ok(Ok(())))
    }

    /// Asks the coordinator until it has an answer other than to come again.
    async fn coordinate<T: 'static>(
        &self,
        act: impl Fn(&mut Cluster) -> Result<T, ErrorCode> + Clone + 'static,
        on_unanswered: impl Fn(),
    ) -> Result<Result<T, ErrorCode>, Lost> {
        let deadline = self.executor.now() + CALL_DEADLINE_MS;
        loop {
            match self.coordinator.call(act.clone()).await {
                Ok(Err(ErrorCode::CONCURRENT_TRANSACTIONS)) => {}
                Ok(answer) => return Ok(answer),
                Err(Lost) if self.executor.now() >= deadline => return Err(Lost),
                Err(Lost) => on_unanswered(),
            }
            self.executor.sleep(CALL_BACKOFF_MS).await;
        }
    }
}

impl Copy {
    pub(super) fn advance_transaction(self: &Rc<Self>) {
        let conditions = TransactionConditions {
            now_ms: self.now(),
            target_round_trip_ms: self.context.flow.line.answer_delay_ms,
            is_stopping: self.is_stopping.get(),
            has_unanswered_position: self.context.state.has_unanswered_position.get(),
        };
        let request = self.transaction.borrow_mut().poll(
            &mut self.partitions.borrow_mut(),
            &mut self.publisher.borrow_mut(),
            conditions,
        );
        let Some(request) = request else { return };
        let copy = self.clone();
        self.context.spawn(async move {
            if let Some(event) = copy.send(request).await {
                copy.on_transaction_event(event);
            }
            copy.news.notify();
        });
    }

    async fn send(&self, request: TransactionRequest) -> Option<TransactionEvent> {
        let (context, id) = (&self.context, self.context.transactional_id());
        Some(match request {
            TransactionRequest::Initialize => match context.initialize().await {
                Ok(identity) => {
                    self.identities.borrow_mut().set_transactional(identity);
                    TransactionEvent::Initialized(identity)
                }
                Err(Lost) => TransactionEvent::InitializationFailed(PartitionState::Waiting),
            },
            TransactionRequest::AddPartitions { identity, partitions, with_state_topic } => {
                let places = partitions.into_iter().map(|index| self.place(index));
                let places: BTreeSet<_> = places.chain(with_state_topic.then(state_partition)).collect();
                let add = move |cluster: &mut Cluster| {
                    let code = cluster.add_partitions(&id, producer(identity), &places);
                    if code.is_ok() { Ok(()) } else { Err(code) }
                };
                match context.coordinate(add, || self.transaction.borrow_mut().on_unanswered_addition()).await
                {
                    Ok(Ok(())) => TransactionEvent::PartitionsAdded,
                    Ok(Err(_)) | Err(Lost) => TransactionEvent::PartitionsNotAdded(PartitionState::Waiting),
                }
            }
            TransactionRequest::WritePositions { identity, sequence, positions } => {
                let records = self.position_records(positions);
                *self.stored_in_transaction.borrow_mut() = self.store_chunks().await;
                match context.state.write_in_transaction(&id, producer(identity), sequence, &records).await {
                    Ok(()) => TransactionEvent::PositionsWritten,
                    Err(Lost) => TransactionEvent::CommitFailed,
                }
            }
            TransactionRequest::Commit { identity, is_retry } => {
                match context.commit(producer(identity), is_retry).await {
                    true => TransactionEvent::Committed,
                    false => TransactionEvent::CommitFailed,
                }
            }
            TransactionRequest::Reload(_) => {
                self.end.set(Some(CopyEnd::MustReload));
                return None;
            }
        })
    }

    fn on_transaction_event(&self, event: TransactionEvent) {
        self.context.note(|| format!("transaction: {event:?}"));
        let mut transaction = self.transaction.borrow_mut();
        let effect = transaction.on_event(
            event,
            &mut self.partitions.borrow_mut(),
            &mut self.publisher.borrow_mut(),
            self.now(),
        );
        self.check_invariants();
        if transaction.reload_reason().is_some() {
            self.end.set(Some(CopyEnd::MustReload));
        } else if let TransactionEffect::Committed(_) = effect {
            self.publisher.borrow_mut().on_partition_changed();
            self.on_chunks_stored(self.stored_in_transaction.take());
        }
    }
}

fn producer(Identity { producer_id, producer_epoch }: Identity) -> ProducerIdentity {
    ProducerIdentity { producer_id, producer_epoch }
}
