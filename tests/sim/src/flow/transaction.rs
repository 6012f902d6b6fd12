//! The flow's transaction, for batches that sequences can't protect: committed together with their positions
//! (`flow/copy/transaction.rs`).

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use strait_broker_core::transactions::ProducerIdentity;
use strait_replicator_core::copy::{Identity, Sequence};
use strait_replicator_core::state_record::{Key, Value};
use strait_wire::error_code::ErrorCode;

use super::FlowContext;
use super::copy::{Copy, CopyEnd};
use crate::bug::Bug;
use crate::cluster::{Cluster, state_partition};
use crate::network::Lost;

/// How long a transaction takes batches in before it is committed.
const OPEN_FOR_MS: u64 = 200;
/// A call to the coordinator is repeated for so long.
const CALL_DEADLINE_MS: u64 = 30_000;
const CALL_BACKOFF_MS: u64 = 50;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Idle,
    /// A new epoch of the producer is asked for; it ends what was open.
    Initializing,
    Open {
        until_ms: u64,
    },
    /// Nothing more is taken in; what is in flight is waited for.
    Draining,
    Committing,
}

/// The flow's transaction.
#[derive(Default)]
pub(super) struct Transaction {
    phase: Phase,
    identity: Option<ProducerIdentity>,
    /// Partitions that are part of it, with the generation in which they joined.
    members: BTreeMap<usize, u64>,
    joining: BTreeMap<usize, u64>,
    wanting: BTreeSet<usize>,
    has_failed: bool,
    /// Of our batches in the state topic, under the transactional producer.
    state_sequence: i64,
}

impl Transaction {
    pub(super) fn is_idle(&self) -> bool {
        self.phase == Phase::Idle
    }

    pub(super) fn is_committing(&self) -> bool {
        self.phase == Phase::Committing
    }

    /// Whether batches of a partition may be produced in it now.
    pub(super) fn takes(&self, index: usize, generation: u64) -> bool {
        matches!(self.phase, Phase::Open { .. })
            && !self.has_failed
            && self.members.get(&index) == Some(&generation)
    }

    /// A partition has batches for a transaction.
    pub(super) fn want(&mut self, index: usize) {
        self.wanting.insert(index);
    }

    /// A batch of a member failed: nothing of the transaction may be committed.
    pub(super) fn on_failure(&mut self, index: usize) {
        self.wanting.remove(&index);
        if self.members.contains_key(&index) || self.joining.contains_key(&index) {
            self.has_failed = true;
        }
    }
}

impl FlowContext {
    pub(super) fn transactional_id(&self) -> String {
        format!("strait-{}-{}", self.flow.id, self.flow.source_id)
    }

    /// Fences earlier instances, ends what they left open, and publishes the identity before it is used.
    pub(super) async fn initialize(&self) -> Result<ProducerIdentity, Lost> {
        let id = self.transactional_id();
        let identity = self.coordinate(move |cluster| cluster.init_producer(&id)).await?.map_err(|_| Lost)?;
        let key = Key::Producer {
            flow: self.flow.id.clone(),
            origin_cluster_id: self.flow.source_id.clone(),
            transactional: true,
        };
        let value = Value::Producer {
            producer_id: identity.producer_id,
            producer_epoch: identity.producer_epoch,
            target_cluster_id: self.flow.target_id.clone(),
        };
        self.state.write(&[(key, Some(value))]).await?;
        Ok(identity)
    }

    /// Ends the transaction. After a retry the next needs a new epoch, since the first request could still arrive and end it.
    async fn commit_transaction(
        &self,
        id: String,
        identity: ProducerIdentity,
    ) -> Result<Option<ProducerIdentity>, Lost> {
        let mut next = Some(identity);
        loop {
            let (id, repeats) = (id.clone(), self.flow.has(Bug::EndsArriveAgain));
            let ended = self.coordinator.submit(move |cluster, reply| {
                reply.send(cluster.end_transaction(&id, identity, true));
                if repeats {
                    cluster.end_again(id, identity);
                }
            });
            match ended.await {
                Ok(Err(ErrorCode::CONCURRENT_TRANSACTIONS)) | Err(Lost) => next = None,
                Ok(answer) => return answer.map(|()| next).map_err(|_| Lost),
            }
            self.executor.sleep(CALL_BACKOFF_MS).await;
        }
    }

    /// Asks the coordinator until it has an answer other than to come again.
    async fn coordinate<T: 'static>(
        &self,
        act: impl Fn(&mut Cluster) -> Result<T, ErrorCode> + Clone + 'static,
    ) -> Result<Result<T, ErrorCode>, Lost> {
        let deadline = self.executor.now() + CALL_DEADLINE_MS;
        loop {
            match self.coordinator.call(act.clone()).await {
                Ok(Err(ErrorCode::CONCURRENT_TRANSACTIONS)) => {}
                Ok(answer) => return Ok(answer),
                Err(Lost) if self.executor.now() >= deadline => return Err(Lost),
                Err(Lost) => {}
            }
            self.executor.sleep(CALL_BACKOFF_MS).await;
        }
    }
}

impl Copy {
    pub(super) fn transactional_id(&self) -> String {
        self.context.transactional_id()
    }

    pub(super) fn advance_transaction(self: &Rc<Self>) {
        let now = self.now();
        let mut transaction = self.transaction.borrow_mut();
        match transaction.phase {
            Phase::Idle if transaction.wanting.is_empty() => {}
            Phase::Idle if transaction.identity.is_none() => {
                drop(transaction);
                self.initialize_transaction();
            }
            Phase::Idle => {
                transaction.phase = Phase::Open { until_ms: now + OPEN_FOR_MS };
                drop(transaction);
                self.join();
            }
            Phase::Open { until_ms }
                if now >= until_ms || self.is_stopping.get() || transaction.has_failed =>
            {
                transaction.phase = Phase::Draining;
                drop(transaction);
                self.advance_transaction();
            }
            Phase::Open { .. } => {
                drop(transaction);
                self.join();
            }
            Phase::Draining => {
                drop(transaction);
                if self.is_drained() {
                    self.commit();
                }
            }
            Phase::Initializing | Phase::Committing => {}
        }
    }

    /// No batch of the transaction is on its way, and no partition is joining.
    fn is_drained(&self) -> bool {
        let (transaction, partitions) = (self.transaction.borrow(), self.partitions.borrow());
        let is_waiting = |index: &usize| partitions[*index].replicator.has_transactional_in_flight();
        transaction.joining.is_empty() && !transaction.members.keys().any(is_waiting)
    }

    fn initialize_transaction(self: &Rc<Self>) {
        self.transaction.borrow_mut().phase = Phase::Initializing;
        let copy = self.clone();
        self.context.spawn(async move {
            let initialized = copy.context.initialize().await;
            copy.on_initialized(initialized);
        });
    }

    fn on_initialized(&self, initialized: Result<ProducerIdentity, Lost>) {
        self.news.notify();
        let mut transaction = self.transaction.borrow_mut();
        transaction.phase = Phase::Idle;
        let Ok(identity) = initialized else { return };
        let ProducerIdentity { producer_id, producer_epoch } = identity;
        self.identities.borrow_mut().set_transactional(Identity { producer_id, producer_epoch });
        for copied in self.partitions.borrow_mut().iter_mut() {
            copied.replicator.on_transactional_identity();
        }
        transaction.identity = Some(identity);
        transaction.state_sequence = 0;
    }

    /// Makes the partitions that want it part of the transaction.
    fn join(self: &Rc<Self>) {
        let mut transaction = self.transaction.borrow_mut();
        let Some(identity) = transaction.identity else { return };
        if !transaction.joining.is_empty() || transaction.has_failed || transaction.wanting.is_empty() {
            return;
        }
        let mut places = BTreeSet::new();
        for index in std::mem::take(&mut transaction.wanting) {
            let copied = &self.partitions.borrow()[index];
            let generation = copied.replicator.generation();
            places.insert(copied.place.clone());
            // It was reset, and what it wrote before would be committed too.
            transaction.has_failed |=
                transaction.members.get(&index).is_some_and(|before| *before != generation);
            transaction.joining.insert(index, generation);
        }
        if transaction.members.is_empty() {
            places.insert(state_partition());
        }
        let (copy, id) = (self.clone(), self.transactional_id());
        self.context.spawn(async move {
            let joined = copy.context.coordinate(move |cluster| {
                let code = cluster.add_partitions(&id, identity, &places);
                if code.is_ok() { Ok(()) } else { Err(code) }
            });
            let joined = joined.await;
            copy.on_joined(matches!(joined, Ok(Ok(()))));
        });
    }

    fn on_joined(&self, has_joined: bool) {
        self.news.notify();
        let mut transaction = self.transaction.borrow_mut();
        let joining = std::mem::take(&mut transaction.joining);
        transaction.members.extend(joining);
        transaction.has_failed |= !has_joined;
    }

    /// Writes the members' positions into the transaction and ends it.
    fn commit(self: &Rc<Self>) {
        let mut transaction = self.transaction.borrow_mut();
        let is_changed = transaction.members.iter().any(|(index, generation)| {
            self.partitions.borrow()[*index].replicator.generation() != *generation
        });
        if transaction.has_failed || is_changed {
            drop(transaction);
            self.abort();
            return;
        }
        if self.is_writing_positions.get() {
            return;
        }
        if self.context.state.has_unanswered_position.get() {
            return self.end.set(Some(CopyEnd::MustReload));
        }
        let Some(identity) = transaction.identity else { return };
        let (mut records, mut chunks) = (Vec::new(), Vec::new());
        for index in transaction.members.keys() {
            let copied = &mut self.partitions.borrow_mut()[*index];
            if let Some((position, sealed)) = copied.replicator.uncommitted_position() {
                records.push(self.position_record(&copied.place, &position));
                chunks.extend(sealed.into_iter().map(|chunk| (*index, chunk)));
            }
        }
        self.unstored.borrow_mut().extend(chunks);
        transaction.phase = Phase::Committing;
        let sequence = Sequence::from_offset(transaction.state_sequence);
        transaction.state_sequence += records.len() as i64;
        drop(transaction);
        let (copy, id) = (self.clone(), self.transactional_id());
        self.context.spawn(async move {
            let stored = copy.store_chunks().await;
            let context = &copy.context;
            if !records.is_empty()
                && context.state.write_in_transaction(&id, identity, sequence, &records).await.is_err()
            {
                copy.on_committed(false);
                return;
            }
            let ended = context.commit_transaction(id, identity).await;
            copy.on_committed(ended.is_ok());
            copy.transaction.borrow_mut().identity = ended.ok().flatten();
            copy.on_chunks_stored(stored);
        });
    }

    fn on_committed(&self, is_committed: bool) {
        self.news.notify();
        if !is_committed {
            // It may be committed or not: only the state topic knows.
            self.end.set(Some(CopyEnd::MustReload));
            return;
        }
        let mut transaction = self.transaction.borrow_mut();
        for (index, generation) in std::mem::take(&mut transaction.members) {
            let replicator = &mut self.partitions.borrow_mut()[index].replicator;
            if replicator.generation() != generation {
                // It was reset meanwhile, and the state topic alone has its position.
                self.end.set(Some(CopyEnd::MustReload));
                return;
            }
            replicator.on_committed();
        }
        transaction.phase = Phase::Idle;
    }

    /// A new epoch aborts what is open, and refuses batches of the old one that are still on their way.
    fn abort(self: &Rc<Self>) {
        let now = self.now();
        {
            let mut transaction = self.transaction.borrow_mut();
            for index in std::mem::take(&mut transaction.members).into_keys() {
                self.partitions.borrow_mut()[index].replicator.on_aborted(now);
            }
            transaction.has_failed = false;
            transaction.identity = None;
        }
        self.initialize_transaction();
    }
}
