//! The steps of the flow's transaction: joined, filled, committed, and begun again after a failure.

// Its phase, members and requests.
pub(super) mod state;

use std::rc::Rc;

use strait_client::{ClientError, ProducerIdentity};
use strait_replicator_core::copy::{Identity, PartitionState, Sequence};
use strait_wire::error_code::ErrorCode;
use tracing::{debug, info, warn};

use super::map_chunks;
use super::partition::CopiedPartition;
use super::{CopyTask, CopyTaskEnd, Event};
use crate::configuration::Delivery;
use crate::state_topic::STATE_PARTITION;
use state::{Phase, TransactionError, TransactionEvent, commit, coordinator, initialize};

/// How long a transaction takes batches in before it is committed.
const OPEN_MS: u64 = 200;
/// Ending one and beginning the next takes four round trips. While batches wait it stays open for so many, up to a
/// time that is well below its timeout.
const BUSY_OPEN: (u64, u64) = (30, 4_000);

impl CopyTask {
    pub(super) fn advance_transaction(&mut self, now_ms: u64) {
        match self.transaction.phase {
            Phase::Idle if self.transaction.wanting.is_empty() => {}
            Phase::Idle if self.transaction.identity.is_none() => self.initialize(),
            Phase::Idle => {
                self.transaction.phase = Phase::Open { since_ms: None };
                self.join();
            }
            Phase::Open { since_ms: None } if self.transaction.joining.is_empty() => {
                self.transaction.phase = Phase::Open { since_ms: Some(now_ms) };
                self.advance_transaction(now_ms);
            }
            Phase::Open { since_ms }
                if since_ms.is_some_and(|since_ms| self.is_open_long_enough(now_ms - since_ms))
                    || self.stopping
                    || self.transaction.has_failed =>
            {
                self.transaction.phase = Phase::Draining;
                self.advance_transaction(now_ms);
            }
            Phase::Open { .. } => self.join(),
            Phase::Draining if self.is_drained() => self.commit(),
            Phase::Draining | Phase::Initializing | Phase::Committing | Phase::Unavailable => {}
        }
    }

    fn is_open_long_enough(&self, open_ms: u64) -> bool {
        let is_behind =
            |index: &usize| self.copied[*index].as_ref().is_some_and(CopiedPartition::has_unsent_records);
        let longest_ms = (self.budget.target.round_trip_ms * BUSY_OPEN.0).min(BUSY_OPEN.1);
        open_ms >= OPEN_MS && (open_ms >= longest_ms || !self.transaction.members.keys().any(is_behind))
    }

    /// No batch of the transaction is on its way, and no partition is joining.
    fn is_drained(&self) -> bool {
        let is_waiting = |index: &usize| {
            self.copied[*index].as_ref().is_some_and(|copied| copied.replicator.has_transactional_in_flight())
        };
        self.transaction.joining.is_empty() && !self.transaction.members.keys().any(is_waiting)
    }

    /// Asks for a new epoch: earlier ones are fenced and their transaction is aborted.
    fn initialize(&mut self) {
        let (target, source_cluster_id) = (&self.context.target, &self.context.source_cluster_id);
        let made = || Rc::new(coordinator(target, &self.context.shard, source_cluster_id));
        let coordinator = self.transaction.coordinator.get_or_insert_with(made).clone();
        coordinator.transactional_id().clone_into(&mut self.transaction.id);
        self.transaction.phase = Phase::Initializing;
        let (shard, origin) = (self.context.shard.clone(), self.context.source_cluster_id.clone());
        let (state, target) = (self.context.state.clone(), self.context.target_cluster_id.clone());
        self.events.push(Box::pin(async move {
            let initialized = initialize(&coordinator, &state, &shard, &origin, &target).await;
            Event::Transaction(TransactionEvent::Initialized(initialized))
        }));
    }

    /// Makes the partitions that want it part of the transaction.
    fn join(&mut self) {
        let transaction = &mut self.transaction;
        let (Some(coordinator), Some(identity)) = (&transaction.coordinator, transaction.identity) else {
            return;
        };
        if !transaction.joining.is_empty() || transaction.has_failed {
            return;
        }
        let mut partitions = Vec::new();
        for index in std::mem::take(&mut transaction.wanting) {
            let Some(copied) = self.copied[index].as_ref() else { continue };
            partitions.push((copied.assignment.target.topic.clone(), copied.assignment.name.partition));
            let generation = copied.replicator.generation();
            // It was reset since it joined: what it wrote before would be committed too, and is written again.
            transaction.has_failed |=
                transaction.members.get(&index).is_some_and(|before| *before != generation);
            transaction.joining.insert(index, generation);
        }
        if partitions.is_empty() {
            return;
        }
        if transaction.members.is_empty() {
            partitions.push((self.context.state.name().to_owned(), STATE_PARTITION));
        }
        let coordinator = coordinator.clone();
        self.events.push(Box::pin(async move {
            let joined = coordinator.add_partitions(identity, &partitions).await;
            Event::Transaction(TransactionEvent::Joined(joined))
        }));
    }

    /// No partition was reset or removed since it joined.
    fn are_members_unchanged(&self) -> bool {
        self.transaction.members.iter().all(|(index, generation)| {
            self.copied[*index].as_ref().is_some_and(|copied| copied.replicator.generation() == *generation)
        })
    }

    /// Writes the members' positions into the transaction and ends it.
    fn commit(&mut self) {
        if self.transaction.has_failed || !self.are_members_unchanged() {
            self.abort();
            return;
        }
        let mut records = Vec::new();
        if self.is_writing_positions() {
            return;
        }
        if self.context.state.has_unanswered_position() {
            // No sequence shows what a transaction has copied, so its position must stay the last. A new generation sees to that.
            info!(flow = %self.context.flow.id(), "an older position may still reach the state topic, state is loaded again");
            self.end = Some(CopyTaskEnd::MustReload);
            return;
        }
        for index in self.transaction.members.keys().copied().collect::<Vec<_>>() {
            let Some(copied) = self.copied[index].as_mut() else { continue };
            if let Some((position, chunks)) = copied.replicator.uncommitted_position() {
                let name = copied.assignment.name.clone();
                records.push(self.position_record(&name, &position));
                self.keep_chunks(index, chunks);
            }
        }
        let (Some(coordinator), Some(identity)) =
            (self.transaction.coordinator.clone(), self.transaction.identity)
        else {
            return;
        };
        self.transaction.phase = Phase::Committing;
        let sequence = Sequence::from_offset(self.transaction.state_sequence);
        self.transaction.state_sequence += records.len() as i64;
        let (state, map_topic, chunks) =
            (self.context.state.clone(), self.context.map_topic.clone(), self.unstored_chunks());
        self.events.push(Box::pin(async move {
            let stored = map_chunks::store(map_topic, chunks).await;
            let committed = commit(&coordinator, &state, identity, sequence, records).await;
            Event::Transaction(TransactionEvent::Committed(stored, committed))
        }));
    }

    /// A new epoch aborts what is open, and refuses batches of the old one that are still on their way.
    fn abort(&mut self) {
        let now_ms = self.now_ms();
        debug!(flow = %self.context.flow.id(), "transaction is aborted");
        for (index, _) in std::mem::take(&mut self.transaction.members) {
            self.with_partition(index, |copied| copied.replicator.on_aborted(now_ms));
        }
        self.transaction.has_failed = false;
        self.transaction.identity = None;
        self.initialize();
    }

    pub(super) fn on_transaction_event(&mut self, event: TransactionEvent) {
        match event {
            TransactionEvent::Initialized(Ok(identity)) => self.on_initialized(identity),
            TransactionEvent::Initialized(Err(error)) => self.on_not_initialized(&error),
            TransactionEvent::Joined(Ok(())) => {
                for (index, generation) in std::mem::take(&mut self.transaction.joining) {
                    self.transaction.members.insert(index, generation);
                    self.touch(index);
                }
            }
            TransactionEvent::Joined(Err(error)) => {
                let joining = std::mem::take(&mut self.transaction.joining);
                self.transaction.members.extend(joining);
                self.transaction.has_failed = true;
                self.report(format!("target: {error}"));
            }
            TransactionEvent::Committed(stored, Ok(identity)) => {
                self.transaction.identity = identity;
                self.on_committed();
                self.on_chunks_stored(stored);
            }
            TransactionEvent::Committed(_, Err(error)) => {
                // It may be committed or not: only the state topic knows.
                self.report(error.to_string());
                warn!(flow = %self.context.flow.id(), %error, "the end of a transaction is not known, state is loaded again");
                self.end = Some(CopyTaskEnd::MustReload);
            }
        }
    }

    fn on_initialized(&mut self, identity: ProducerIdentity) {
        let ProducerIdentity { producer_id, producer_epoch } = identity;
        if self.transaction.state_sequence == 0 {
            info!(flow = %self.context.flow.id(), producer_id, "transactions are used where sequences do not suffice");
        }
        self.context.identities.set_transactional(Identity { producer_id, producer_epoch });
        for copied in self.copied.iter_mut().flatten() {
            copied.replicator.on_transactional_identity();
        }
        self.transaction.identity = Some(identity);
        self.transaction.state_sequence = 0;
        self.transaction.phase = Phase::Idle;
        self.touch_all();
    }

    fn on_not_initialized(&mut self, error: &TransactionError) {
        let is_refused = matches!(error, TransactionError::Client(ClientError::Broker { error, .. })
            if error.code == ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
        if is_refused && self.context.flow.delivery == Delivery::Transactions {
            self.wait_for_permission(&error.to_string());
            return;
        }
        if is_refused {
            warn!(
                flow = %self.context.flow.id(), %error,
                "the target allows no transactions: records older than a day, and of compacted topics, are copied at least once"
            );
            self.transaction.phase = Phase::Unavailable;
            let now_ms = self.now_ms();
            for index in 0..self.copied.len() {
                self.with_partition(index, |copied| {
                    copied.without_transactions();
                    copied.replicator.reset(now_ms);
                });
            }
            return;
        }
        self.report(error.to_string());
        self.transaction.phase = Phase::Idle;
    }

    /// The flow is to use transactions only: what wants one waits until the target allows it.
    fn wait_for_permission(&mut self, reason: &str) {
        let now_ms = self.now_ms();
        self.report(format!("target: {reason}; `delivery` asks for transactions"));
        self.transaction.phase = Phase::Idle;
        let code = ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
        for index in std::mem::take(&mut self.transaction.wanting) {
            self.with_partition(index, |copied| {
                copied.replicator.on_target_end_failed(now_ms, PartitionState::Unauthorized { code })
            });
        }
    }

    fn on_committed(&mut self) {
        if !self.are_members_unchanged() {
            // The position that was committed is in the state topic alone: it would be copied again from the one before.
            info!(flow = %self.context.flow.id(), "a partition was reset while its transaction ended, state is loaded again");
            self.end = Some(CopyTaskEnd::MustReload);
            return;
        }
        for (index, _) in std::mem::take(&mut self.transaction.members) {
            let progress = self.with_partition(index, |copied| copied.replicator.on_committed());
            self.count_copied(index, progress.unwrap_or_default());
        }
        self.transaction.phase = Phase::Idle;
        self.touch_all();
    }

    fn touch_all(&mut self) {
        for index in 0..self.copied.len() {
            self.touch(index);
        }
    }
}
