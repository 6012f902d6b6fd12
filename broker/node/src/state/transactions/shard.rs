//! One partition of `__transaction_state`. Records are written, then markers; with the last marker the transaction is
//! complete, all before the lock is given back: a client that ended a transaction can begin the next one at once. In a
//! cluster a task sends the markers, when the decision is replicated.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use strait_broker_core::internal_record::TransactionRecord;
use strait_broker_core::topic_partition::TopicPartition;
use strait_broker_core::transactions::{
    Effects, Markers, Outcome, ProducerIdentity, TransactionSettings, Transactions,
};
use strait_wire::batch::Stamp;
use strait_wire::error_code::ErrorCode;
use tokio::task::JoinSet;

use super::markers::{self, MarkerWriter};
use crate::state::cluster::Cluster;
use crate::state::internal_log::{self, Acks, InternalReadError};
use crate::state::leadership::Leadership;
use crate::state::shards::{Shard, is_deleted};
use crate::system::clock::clocks;

/// Before a decision that was not replicated in time is waited for again.
const BACKOFF: Duration = Duration::from_millis(100);

/// The transactions of one partition.
#[derive(Debug)]
pub(crate) struct TransactionShard {
    leadership: Leadership,
    settings: TransactionSettings,
    markers: MarkerWriter,
    state: Mutex<State>,
    this: Weak<Self>,
}

#[derive(Debug, Default)]
struct State {
    /// None while the log can't be read.
    transactions: Option<Transactions>,
    /// Why it could not be read the last time.
    unreadable: Option<String>,
    /// Markers that could not be written, to be tried again.
    unwritten: Vec<Markers>,
    /// In a cluster: a task for each transaction whose markers are under way.
    sending: JoinSet<()>,
    /// Grows whenever the transactions are given up, so that no task from before completes one.
    generation: u64,
}

impl Shard for TransactionShard {
    fn leadership(&self) -> &Leadership {
        &self.leadership
    }

    fn resign(&self) {
        give_up(&mut self.state());
    }
}

impl TransactionShard {
    /// Reads the transactions, and writes the markers of what was decided before.
    pub(super) fn load(
        leadership: Leadership,
        settings: TransactionSettings,
        markers: MarkerWriter,
    ) -> Arc<Self> {
        let state = Mutex::default();
        let shard =
            Arc::new_cyclic(|this| Self { leadership, settings, markers, state, this: Weak::clone(this) });
        shard.read_if_lost();
        shard
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until the replicas have all that a response may depend on.
    pub(crate) async fn committed(&self) -> Result<(), ErrorCode> {
        self.leadership.committed().await
    }

    /// Reads something of the transactions.
    pub(crate) fn look<T>(&self, look: impl FnOnce(&Transactions) -> T) -> Result<T, ErrorCode> {
        self.state().transactions.as_ref().map(look).ok_or(ErrorCode::NOT_COORDINATOR)
    }

    /// Handles a request that writes no records.
    pub(crate) fn ask<T>(&self, ask: impl FnOnce(&mut Transactions) -> T) -> Result<T, ErrorCode> {
        self.state().transactions.as_mut().map(ask).ok_or(ErrorCode::NOT_COORDINATOR)
    }

    /// Changes transactions: records and markers are written before the result is given.
    pub(crate) fn change<T>(
        &self,
        change: impl FnOnce(&mut Transactions, i64) -> Outcome<T>,
    ) -> Result<T, ErrorCode> {
        let mut state = self.state();
        let transactions = state.transactions.as_mut().ok_or(ErrorCode::NOT_COORDINATOR)?;
        let now_ms = read_clocks(transactions);
        let Outcome { response, effects } = change(transactions, now_ms);
        self.settle(&mut state, effects)?;
        Ok(response)
    }

    /// Aborts transactions that timed out, removes expired ids, retries failed markers, and reads what
    /// could not be read.
    pub(crate) fn tend(&self) {
        self.read_if_lost();
        let mut state = self.state();
        let unwritten = std::mem::take(&mut state.unwritten);
        let Some(transactions) = &mut state.transactions else { return };
        let now_ms = read_clocks(transactions);
        let mut effects = transactions.abort_timed_out(now_ms);
        let expired = transactions.expire_ids(now_ms);
        effects.records.extend(expired.records);
        effects.markers.extend(expired.markers.into_iter().chain(unwritten));
        if let Err(error) = self.settle(&mut state, effects) {
            tracing::warn!(
                partition = self.leadership.partition.index, %error,
                "failed to write the results of the periodic transaction cleanup (transaction timeouts and expired transactional ids)"
            );
        }
    }

    /// Reads the transactions where that has failed until now.
    pub(crate) fn read_if_lost(&self) {
        let mut state = self.state();
        if state.transactions.is_none() && self.leadership.check().is_ok() {
            let effects = self.read(&mut state);
            // What fails is tried again by `tend`.
            let _ = self.settle(&mut state, effects);
        }
    }

    fn settle(&self, state: &mut State, mut effects: Effects) -> Result<(), ErrorCode> {
        loop {
            let records = effects.records.iter().map(TransactionRecord::encode);
            if let Err(error) = internal_log::write(&self.leadership, records, Stamp::NONE, Acks::All) {
                give_up(state);
                if is_deleted(&self.leadership.partition) || error.is_of_replication() {
                    return Err(ErrorCode::NOT_COORDINATOR);
                }
                let partition = self.leadership.partition.index;
                tracing::error!(partition, %error, "failed to write to this __transaction_state partition; reloading its transactions from the log");
                state.unwritten = self.read(state).markers;
                return Err(ErrorCode::COORDINATOR_NOT_AVAILABLE);
            }
            let markers = std::mem::take(&mut effects.markers);
            if markers.is_empty() {
                return Ok(());
            }
            if let Some(cluster) = &self.markers.cluster {
                markers.into_iter().for_each(|markers| self.send(state, cluster, markers));
                return Ok(());
            }
            effects = Effects::default();
            for markers in markers {
                let followed = self.write(state, markers);
                effects.records.extend(followed.records);
                effects.markers.extend(followed.markers);
            }
        }
    }

    /// Sends markers in the background. A decision that a later leader could lack must not reach any partition.
    fn send(&self, state: &mut State, cluster: &Arc<Cluster>, markers: Markers) {
        let (shard, leadership) = (Weak::clone(&self.this), self.leadership.clone());
        let (cluster, generation) = (Arc::clone(cluster), state.generation);
        while state.sending.try_join_next().is_some() {}
        let tasks = cluster.tasks.clone();
        state.sending.spawn(tasks.finite("sender of transaction markers", async move {
            while leadership.committed().await.is_err() {
                tokio::time::sleep(BACKOFF).await;
            }
            cluster.send_markers(&markers).await;
            if let Some(shard) = shard.upgrade() {
                shard.complete(&markers, generation);
            }
        }));
    }

    /// All markers of a transaction are replicated.
    fn complete(&self, markers: &Markers, generation: u64) {
        let mut state = self.state();
        if state.generation == generation {
            let effects = markers_written(&mut state, markers, &markers.partitions);
            // Whoever reads the log after a failure sends the markers again.
            let _ = self.settle(&mut state, effects);
        }
    }

    /// Writes markers and reports those that are there.
    fn write(&self, state: &mut State, mut markers: Markers) -> Effects {
        let marker = markers::of_transaction(&markers);
        let is_written = |partition: &_| self.markers.write(partition, marker).is_ok();
        let written: BTreeSet<_> = markers.partitions.iter().filter(|one| is_written(one)).cloned().collect();
        let effects = markers_written(state, &markers, &written);
        markers.partitions.retain(|partition| !written.contains(partition));
        if !markers.partitions.is_empty() {
            state.unwritten.push(markers);
        }
        effects
    }

    /// Reads what the log has, and gives what is left to do for it. A failure is logged once, not at each attempt.
    fn read(&self, state: &mut State) -> Effects {
        let read = read(&self.leadership, self.settings).map_err(|error| error.to_string());
        let partition = self.leadership.partition.index;
        match &read {
            Ok(_) if state.unreadable.is_some() => {
                tracing::info!(
                    partition,
                    "loaded the transactions from this __transaction_state partition after an earlier failure"
                )
            }
            Err(error)
                if state.unreadable.as_ref() != Some(error) && !is_deleted(&self.leadership.partition) =>
            {
                tracing::error!(partition, %error, "failed to load the transactions from this __transaction_state partition");
            }
            Ok(_) | Err(_) => {}
        }
        (state.transactions, state.unreadable) = match read {
            Ok(transactions) => (Some(transactions), None),
            Err(error) => (None, Some(error)),
        };
        let Some(transactions) = &mut state.transactions else { return Effects::default() };
        let now_ms = read_clocks(transactions);
        transactions.loaded(now_ms)
    }
}

fn markers_written(state: &mut State, markers: &Markers, written: &BTreeSet<TopicPartition>) -> Effects {
    let producer =
        ProducerIdentity { producer_id: markers.producer_id, producer_epoch: markers.producer_epoch };
    let Some(transactions) = &mut state.transactions else { return Effects::default() };
    let now_ms = read_clocks(transactions);
    transactions.markers_written(&markers.transactional_id, producer, written, now_ms)
}

/// Passes both clocks to the transactions, and returns the time of the wall clock.
fn read_clocks(transactions: &mut Transactions) -> i64 {
    let now = clocks();
    transactions.set_clocks(now);
    now.wall_ms
}

/// State that was not written never survives.
fn give_up(state: &mut State) {
    state.transactions = None;
    state.unwritten.clear();
    state.sending.abort_all();
    state.generation += 1;
}

fn read(leadership: &Leadership, settings: TransactionSettings) -> Result<Transactions, InternalReadError> {
    let mut transactions = Transactions::new(settings, leadership.epoch.unwrap_or_default());
    internal_log::each_batch(leadership, |batch| {
        if batch.header().attributes.is_control() {
            return Ok(());
        }
        for record in internal_log::open(batch)? {
            let Some(key) = &record.key else { continue };
            let decoded = TransactionRecord::decode(key, record.value.as_ref());
            let decoded =
                decoded.map_err(|source| InternalReadError::Record { offset: record.offset, source })?;
            decoded.into_iter().for_each(|record| transactions.replay(record));
        }
        Ok(())
    })?;
    Ok(transactions)
}
