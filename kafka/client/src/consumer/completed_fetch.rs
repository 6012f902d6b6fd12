//! Fetched records of one partition, decoded batch by batch, without control records and aborted transactions
//! (`CompletedFetch`).

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use strait_wire::batch::{
    BatchError, BatchIter, ClosedBatch, ControlKind, DecompressionLimit, Entry, Record, closed_batches,
    marker_in, open,
};
use strait_wire::message::fetch::AbortedTransaction;

use super::record::ConsumerRecord;
use super::subscription::Position;
use crate::cluster::TopicPartition;

/// Most bytes of one batch after decompression.
const DECOMPRESSION_LIMIT: DecompressionLimit = DecompressionLimit(1 << 30);

/// How batches are read.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReadOptions {
    pub(crate) check_crcs: bool,
    pub(crate) committed_only: bool,
}

#[derive(Debug)]
pub(crate) struct CompletedFetch {
    pub(crate) partition: TopicPartition,
    topic: Arc<str>,
    /// The version of the partition's state when it was fetched.
    pub(crate) version: u64,
    /// After the returned records.
    pub(crate) position: Position,
    batches: BatchIter,
    /// Records of the current batch.
    records: VecDeque<ConsumerRecord>,
    /// After the current batch.
    next_batch: Position,
    aborted: VecDeque<AbortedTransaction>,
    /// Producers whose records belong to an aborted transaction at this offset.
    aborted_producers: BTreeSet<i64>,
    options: ReadOptions,
    failed: Option<BatchError>,
    has_ended: bool,
}

impl CompletedFetch {
    pub(crate) fn new(
        partition: TopicPartition,
        version: u64,
        position: Position,
        bytes: Bytes,
        mut aborted: Vec<AbortedTransaction>,
        options: ReadOptions,
    ) -> Self {
        aborted.sort_by_key(|transaction| transaction.first_offset);
        Self {
            topic: partition.0.as_str().into(),
            partition,
            version,
            position,
            batches: closed_batches(bytes),
            records: VecDeque::new(),
            next_batch: position,
            aborted: aborted.into(),
            aborted_producers: BTreeSet::new(),
            options,
            failed: None,
            has_ended: false,
        }
    }

    /// The next records, at most `limit`; none at the end. Fails at a batch that can't be read, with every call.
    pub(crate) fn take(&mut self, limit: usize) -> Result<Vec<ConsumerRecord>, BatchError> {
        let mut taken = Vec::new();
        while taken.len() < limit {
            if let Some(record) = self.records.pop_front() {
                let leader_epoch = record.leader_epoch;
                self.position = Position { offset: record.offset.saturating_add(1), leader_epoch };
                taken.push(record);
            } else if self.failed.is_some() || !self.open_next_or_fail() {
                break;
            }
        }
        if self.records.is_empty() {
            // Skips offsets without records: control records, and those that compaction has removed.
            self.position = self.next_batch;
        }
        match &self.failed {
            Some(error) if taken.is_empty() => Err(error.clone()),
            _ => Ok(taken),
        }
    }

    /// All records were returned.
    pub(crate) fn is_finished(&self) -> bool {
        self.has_ended && self.records.is_empty() && self.failed.is_none()
    }

    fn open_next_or_fail(&mut self) -> bool {
        match self.open_next() {
            Ok(opened) => {
                self.has_ended = !opened;
                opened
            }
            Err(error) => {
                self.failed = Some(error);
                false
            }
        }
    }

    /// Decodes the next batch; false at the end.
    fn open_next(&mut self) -> Result<bool, BatchError> {
        let Some(entry) = self.batches.next() else { return Ok(false) };
        match entry? {
            Entry::Closed(batch) => self.open_batch(&batch)?,
            Entry::Legacy(set) => {
                let records = set.open(DECOMPRESSION_LIMIT)?;
                self.next_batch = self.after(set.last_offset().saturating_add(1), None);
                self.keep(records, None, false);
            }
        }
        Ok(true)
    }

    fn open_batch(&mut self, batch: &ClosedBatch) -> Result<(), BatchError> {
        let header = batch.header();
        let leader_epoch = Some(header.partition_leader_epoch).filter(|epoch| *epoch >= 0);
        if header.next_offset() > self.position.offset {
            if self.options.check_crcs {
                batch.verify_crc()?;
            }
            if header.attributes.is_control() {
                self.on_control_batch(batch)?;
            } else if !self.is_aborted(batch) {
                let records = open(batch, DECOMPRESSION_LIMIT)?;
                self.keep(records, leader_epoch, header.attributes.is_log_append_time());
            }
        }
        self.next_batch = self.after(header.next_offset(), leader_epoch);
        Ok(())
    }

    /// Positions never go back.
    fn after(&self, offset: i64, leader_epoch: Option<i32>) -> Position {
        match offset > self.next_batch.offset {
            true => Position { offset, leader_epoch },
            false => self.next_batch,
        }
    }

    fn on_control_batch(&mut self, batch: &ClosedBatch) -> Result<(), BatchError> {
        self.begin_aborted(batch.header().last_offset());
        if marker_in(batch)?.is_some_and(|marker| marker.kind == ControlKind::Abort) {
            self.aborted_producers.remove(&batch.header().producer_id);
        }
        Ok(())
    }

    fn is_aborted(&mut self, batch: &ClosedBatch) -> bool {
        let header = batch.header();
        self.begin_aborted(header.last_offset());
        self.options.committed_only
            && header.attributes.is_transactional()
            && self.aborted_producers.contains(&header.producer_id)
    }

    fn begin_aborted(&mut self, up_to: i64) {
        while let Some(transaction) =
            self.aborted.pop_front_if(|transaction| transaction.first_offset <= up_to)
        {
            self.aborted_producers.insert(transaction.producer_id);
        }
    }

    fn keep(&mut self, records: Vec<Record>, leader_epoch: Option<i32>, is_append_time: bool) {
        let from = self.position.offset;
        let kept = records.into_iter().filter(|record| record.offset >= from).map(|record| ConsumerRecord {
            topic: self.topic.clone(),
            partition: self.partition.1,
            offset: record.offset,
            leader_epoch,
            timestamp_ms: record.timestamp,
            is_append_time,
            key: record.key,
            value: record.value,
            headers: record.headers,
        });
        self.records.extend(kept);
    }
}

#[cfg(test)]
#[path = "completed_fetch_tests.rs"]
mod tests;
