//! Producer state in the files of a log: snapshots, the batches after them, and the index of aborted transactions.

use strait_broker_core::producer_state::{CompletedTransaction, Producers, SnapshotEntry};
use strait_broker_log::{AbortedTransaction, LogError, PartitionLog, ProducerSnapshotEntry, Recovered};

use crate::system::clock::now_ms;

/// Producer state while a log is read.
pub(super) struct Recovery {
    producers: Option<Producers>,
    now_ms: i64,
    expiration_ms: i64,
}

impl Recovery {
    pub(super) fn new(now_ms: i64, expiration_ms: i64) -> Self {
        Self { producers: None, now_ms, expiration_ms }
    }

    pub(super) fn observe(&mut self, recovered: Recovered<'_>) {
        match recovered {
            Recovered::Snapshot { offset, entries } => {
                let entries = entries.iter().map(from_file);
                self.producers =
                    Some(Producers::from_snapshot(offset, entries, self.now_ms, self.expiration_ms));
            }
            Recovered::Earlier { header } => self.producers.get_or_insert_default().recall(header),
            Recovered::Batch { header, marker } => {
                self.producers.get_or_insert_default().replay(header, marker);
            }
        }
    }

    pub(super) fn finish(self, log: &PartitionLog) -> Producers {
        let mut producers = self.producers.unwrap_or_else(|| Producers::new(log.start_offset()));
        producers.remove_expired(self.now_ms, self.expiration_ms);
        producers.high_watermark_moved(log.high_watermark());
        producers
    }
}

/// Producer state after a truncation. Expired producers are left to the next housekeeping.
pub(super) fn replay(log: &mut PartitionLog) -> Result<Producers, LogError> {
    let mut recovery = Recovery::new(now_ms(), i64::MAX);
    log.replay(&mut |recovered| recovery.observe(recovered))?;
    Ok(recovery.finish(log))
}

/// Notes the transaction that a marker ended, if it was aborted.
pub(super) fn index_aborted(log: &mut PartitionLog, completed: Option<CompletedTransaction>) {
    if let Some(completed) = completed.filter(|completed| completed.is_aborted) {
        log.append_aborted(AbortedTransaction {
            producer_id: completed.producer_id,
            first_offset: completed.first_offset,
            last_offset: completed.last_offset,
            last_stable_offset: completed.last_stable_offset,
        });
    }
}

/// A snapshot is only a shorter way for the next start: without it more of the log is read.
pub(super) fn keep_snapshot(log: &mut PartitionLog, producers: &Producers, offset: i64) {
    if let Err(error) = write_snapshot(log, producers, offset) {
        tracing::warn!(%error, "failed to write the producer state snapshot; the next start may take longer");
    }
}

/// Stores what was known of producers before `offset`.
pub(super) fn write_snapshot(
    log: &mut PartitionLog,
    producers: &Producers,
    offset: i64,
) -> Result<(), LogError> {
    log.write_producer_snapshot(offset, &snapshot_entries(producers))
}

/// What is known of producers, as a snapshot file holds it.
pub(super) fn snapshot_entries(producers: &Producers) -> Vec<ProducerSnapshotEntry> {
    producers.snapshot().map(|entry| to_file(&entry)).collect()
}

fn from_file(entry: &ProducerSnapshotEntry) -> SnapshotEntry {
    SnapshotEntry {
        producer_id: entry.producer_id,
        epoch: entry.producer_epoch,
        last_sequence: entry.last_sequence,
        last_offset: entry.last_offset,
        offset_delta: entry.offset_delta,
        timestamp: entry.timestamp,
        coordinator_epoch: entry.coordinator_epoch,
        transaction_first_offset: entry.current_txn_first_offset,
    }
}

fn to_file(entry: &SnapshotEntry) -> ProducerSnapshotEntry {
    ProducerSnapshotEntry {
        producer_id: entry.producer_id,
        producer_epoch: entry.epoch,
        last_sequence: entry.last_sequence,
        last_offset: entry.last_offset,
        offset_delta: entry.offset_delta,
        timestamp: entry.timestamp,
        coordinator_epoch: entry.coordinator_epoch,
        current_txn_first_offset: entry.transaction_first_offset,
    }
}
