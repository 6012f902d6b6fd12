//! One partition of `__transaction_state`. Records are written, then markers; with the last marker the transaction is
//! complete, all before the lock is given back: a client that ended a transaction can begin the next one at once.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use strait_broker_core::internal_record::TransactionRecord;
use strait_broker_core::transactions::{
    Effects, Markers, Outcome, ProducerIdentity, TransactionSettings, Transactions,
};
use strait_wire::batch::Stamp;
use strait_wire::error_code::ErrorCode;

use super::markers::{self, MarkerWriter};
use crate::state::internal_log::{self, InternalReadError};
use crate::state::partition::Partition;
use crate::state::shards::{Shard, is_deleted};
use crate::system::clock::now_ms;

/// The transactions of one partition.
#[derive(Debug)]
pub(crate) struct TransactionShard {
    partition: Arc<Partition>,
    settings: TransactionSettings,
    markers: MarkerWriter,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    /// None while the log can't be read.
    transactions: Option<Transactions>,
    /// Why it could not be read the last time.
    unreadable: Option<String>,
    /// Markers that could not be written, to be tried again.
    unwritten: Vec<Markers>,
}

impl Shard for TransactionShard {
    fn partition(&self) -> &Arc<Partition> {
        &self.partition
    }

    fn resign(&self) {
        give_up(&mut self.state());
    }
}

impl TransactionShard {
    /// Reads the transactions, and writes the markers of what was decided before.
    pub(super) fn load(
        partition: Arc<Partition>,
        settings: TransactionSettings,
        markers: MarkerWriter,
    ) -> Self {
        let state = State { transactions: None, unreadable: None, unwritten: Vec::new() };
        let shard = Self { partition, settings, markers, state: Mutex::new(state) };
        shard.read_if_lost();
        shard
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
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
        let Outcome { response, effects } = change(transactions, now_ms());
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
        let mut effects = transactions.abort_timed_out(now_ms());
        let expired = transactions.expire_ids(now_ms());
        effects.records.extend(expired.records);
        effects.markers.extend(expired.markers.into_iter().chain(unwritten));
        if let Err(error) = self.settle(&mut state, effects) {
            tracing::warn!(partition = self.partition.index, %error, "transaction housekeeping failed");
        }
    }

    fn read_if_lost(&self) {
        let mut state = self.state();
        if state.transactions.is_none() {
            let effects = self.read(&mut state);
            // What fails is tried again by `tend`.
            let _ = self.settle(&mut state, effects);
        }
    }

    fn settle(&self, state: &mut State, mut effects: Effects) -> Result<(), ErrorCode> {
        loop {
            let records = effects.records.iter().map(TransactionRecord::encode);
            if let Err(error) = internal_log::write(&self.partition, records, Stamp::NONE) {
                give_up(state);
                if is_deleted(&self.partition) {
                    return Err(ErrorCode::NOT_COORDINATOR);
                }
                let partition = self.partition.index;
                tracing::error!(partition, %error, "transactions not written, reading them again");
                state.unwritten = self.read(state).markers;
                return Err(ErrorCode::COORDINATOR_NOT_AVAILABLE);
            }
            let markers = std::mem::take(&mut effects.markers);
            if markers.is_empty() {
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

    /// Writes markers and reports those that are there.
    fn write(&self, state: &mut State, mut markers: Markers) -> Effects {
        let marker = markers::of_transaction(&markers);
        let is_written = |partition: &_| self.markers.write(partition, marker).is_ok();
        let written: BTreeSet<_> = markers.partitions.iter().filter(|one| is_written(one)).cloned().collect();
        let (producer_id, producer_epoch) = (markers.producer_id, markers.producer_epoch);
        let producer = ProducerIdentity { producer_id, producer_epoch };
        let Some(transactions) = &mut state.transactions else { return Effects::default() };
        let effects = transactions.markers_written(&markers.transactional_id, producer, &written, now_ms());
        markers.partitions.retain(|partition| !written.contains(partition));
        if !markers.partitions.is_empty() {
            state.unwritten.push(markers);
        }
        effects
    }

    /// Reads what the log has, and gives what is left to do for it. A failure is logged once, not at each attempt.
    fn read(&self, state: &mut State) -> Effects {
        let read = read(&self.partition, self.settings).map_err(|error| error.to_string());
        let partition = self.partition.index;
        match &read {
            Ok(_) if state.unreadable.is_some() => {
                tracing::info!(partition, "transactions can be read again")
            }
            Err(error) if state.unreadable.as_ref() != Some(error) && !is_deleted(&self.partition) => {
                tracing::error!(partition, %error, "transactions of this partition can't be read");
            }
            Ok(_) | Err(_) => {}
        }
        (state.transactions, state.unreadable) = match read {
            Ok(transactions) => (Some(transactions), None),
            Err(error) => (None, Some(error)),
        };
        state.transactions.as_mut().map(|transactions| transactions.loaded(now_ms())).unwrap_or_default()
    }
}

/// State that was not written never survives.
fn give_up(state: &mut State) {
    state.transactions = None;
    state.unwritten.clear();
}

fn read(partition: &Partition, settings: TransactionSettings) -> Result<Transactions, InternalReadError> {
    let mut transactions = Transactions::new(settings, partition.leader_epoch());
    internal_log::each_batch(partition, |batch| {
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
