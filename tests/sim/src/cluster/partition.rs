//! One partition of a cluster: the broker's rules over a log that is a list of batches.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use strait_broker_core::batch_header::assign_offset;
use strait_broker_core::control_batch::marker_batch;
use strait_broker_core::producer_state::{
    Admission, Append, CompletedTransaction, Marker, ProducerStateError, Producers,
};
use strait_wire::batch::{ClosedBatch, DecompressionLimit, Record, StampedBatch, control_record, open};
use strait_wire::message::fetch::{AbortedTransaction, EpochEndOffset, PartitionData};

const LIMIT: DecompressionLimit = DecompressionLimit(16 << 20);

/// A record that an application wrote has a number that no other has.
pub(crate) type RecordId = u64;

/// What became of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    Counts,
    /// In a transaction of this producer, which is open.
    Open,
    Aborted,
}

/// A record of an application as the log has it.
#[derive(Clone, Copy, Debug)]
struct Item {
    id: RecordId,
    key: u32,
    producer_id: i64,
    fate: Fate,
}

/// Key and value of an application's record.
pub(crate) fn encoded(key: u32, id: RecordId) -> (Bytes, Bytes) {
    (Bytes::copy_from_slice(&key.to_be_bytes()), Bytes::copy_from_slice(&id.to_be_bytes()))
}

fn decoded(record: &Record) -> Option<(u32, RecordId)> {
    let key = record.key.as_ref()?.as_ref().try_into().ok().map(u32::from_be_bytes)?;
    let id = record.value.as_ref()?.as_ref().try_into().ok().map(u64::from_be_bytes)?;
    Some((key, id))
}

/// Records that are gone from a log.
#[derive(Debug, Default)]
pub(crate) struct Removed {
    pub(crate) ids: Vec<RecordId>,
}

/// A partition at its leader.
#[derive(Debug)]
pub(crate) struct Partition {
    batches: Vec<ClosedBatch>,
    pub(crate) start: i64,
    pub(crate) high_watermark: i64,
    pub(crate) producers: Producers,
    pub(crate) leader_epoch: i32,
    restores: u32,
    /// Epochs with their first offsets.
    epochs: Vec<(i32, i64)>,
    aborted: Vec<CompletedTransaction>,
    items: BTreeMap<i64, Item>,
}

impl Default for Partition {
    fn default() -> Self {
        Self {
            batches: Vec::new(),
            start: 0,
            high_watermark: 0,
            producers: Producers::new(0),
            leader_epoch: 0,
            restores: 0,
            epochs: vec![(0, 0)],
            aborted: Vec::new(),
            items: BTreeMap::new(),
        }
    }
}

impl Partition {
    pub(crate) fn end(&self) -> i64 {
        self.batches.last().map_or(self.start, |last| last.header().next_offset().max(self.start))
    }

    pub(crate) fn ends_with_marker(&self) -> bool {
        self.batches.last().is_some_and(|last| last.header().attributes.is_control())
    }

    /// The latest offset as ListOffsets gives it. A new leader refuses until its high watermark has reached the log that it took over
    /// (KIP-207).
    pub(crate) fn listed_end(&self) -> Option<i64> {
        let taken_over = self.epochs.last().map_or(0, |(_, first)| *first);
        (self.high_watermark >= taken_over).then_some(self.high_watermark)
    }

    pub(crate) fn last_stable(&self) -> i64 {
        self.producers.last_stable_offset(self.high_watermark)
    }

    /// Adds a validated batch; gives its first offset and the offset behind it, of a duplicate those of before.
    pub(crate) fn append(
        &mut self,
        batch: &ClosedBatch,
        append: Append,
    ) -> Result<(i64, i64), ProducerStateError> {
        let placed = placed(&assign_offset(batch, self.end(), self.leader_epoch));
        let header = *placed.header();
        if let Admission::Duplicate(before) = self.producers.admit(&header, append)? {
            return Ok((before.first_offset, before.last_offset + 1));
        }
        self.take_in(placed);
        Ok((header.base_offset, header.next_offset()))
    }

    pub(crate) fn append_marker(&mut self, marker: Marker) -> Result<(), ProducerStateError> {
        let marker = Marker { offset: self.end(), ..marker };
        self.producers.admit_marker(&marker, Append::COORDINATOR)?;
        let batch = marker_batch(&marker).expect("a marker is small");
        self.take_in(placed(&assign_offset(&batch, marker.offset, self.leader_epoch)));
        Ok(())
    }

    /// The batch is in the log from now on.
    fn take_in(&mut self, batch: ClosedBatch) {
        let header = *batch.header();
        let control = header.attributes.is_control().then(|| control_record(&batch).ok()).flatten();
        let completed = self.producers.replay(&header, control);
        if !header.attributes.is_control() {
            let fate = if header.attributes.is_transactional() { Fate::Open } else { Fate::Counts };
            for record in open(&batch, LIMIT).expect("the log has whole batches") {
                if let Some((key, id)) = decoded(&record) {
                    self.items.insert(record.offset, Item { id, key, producer_id: header.producer_id, fate });
                }
            }
        }
        if let Some(completed) = completed {
            let fate = if completed.is_aborted { Fate::Aborted } else { Fate::Counts };
            let within = self.items.range_mut(completed.first_offset..completed.last_offset);
            let of_producer = within
                .filter(|(_, item)| item.producer_id == completed.producer_id && item.fate == Fate::Open);
            of_producer.for_each(|(_, item)| item.fate = fate);
            self.aborted.extend(completed.is_aborted.then_some(completed));
        }
        self.batches.push(batch);
    }

    /// All replicas have the log up to an offset.
    pub(crate) fn replicated(&mut self, end: i64) {
        self.high_watermark = self.high_watermark.max(end.min(self.end()));
        self.producers.high_watermark_moved(self.high_watermark);
    }

    /// What a fetch gets. `is_committed`: no more than is stable.
    pub(crate) fn fetch(&self, from: i64, last_epoch: i32, is_committed: bool, most: usize) -> PartitionData {
        let (high_watermark, last_stable_offset) = (self.high_watermark, self.last_stable());
        let mut data = PartitionData {
            high_watermark,
            last_stable_offset,
            log_start_offset: self.start,
            ..PartitionData::default()
        };
        // As in Kafka's `Partition.readRecords`, the epoch is compared before the offset is checked against the log's end.
        if let Some((epoch, end_offset)) =
            self.end_of_epoch(last_epoch).filter(|_| last_epoch >= 0 && from >= self.start)
            && (epoch < last_epoch || end_offset < from)
        {
            data.diverging_epoch = EpochEndOffset { epoch, end_offset };
            return data;
        }
        if from < self.start || from > self.end() {
            data.error_code = strait_wire::error_code::ErrorCode::OFFSET_OUT_OF_RANGE.0;
            return data;
        }
        let bound = if is_committed { last_stable_offset } else { high_watermark };
        let behind = self.batches.iter().skip_while(|batch| batch.header().next_offset() <= from);
        let mut slices = Vec::new();
        let mut bytes = 0;
        let mut end = from;
        for batch in behind.take_while(|batch| batch.header().next_offset() <= bound) {
            if bytes > most {
                break;
            }
            bytes += batch.size();
            end = batch.header().next_offset();
            slices.push(batch.bytes().clone());
        }
        let aborted =
            self.aborted.iter().filter(|found| found.last_offset >= from && found.first_offset < end);
        let aborted = aborted.map(|found| AbortedTransaction {
            producer_id: found.producer_id,
            first_offset: found.first_offset,
        });
        data.aborted_transactions = is_committed.then(|| aborted.collect());
        data.records = Some(slices.into());
        data
    }

    /// The newest epoch up to one, and where it ended.
    fn end_of_epoch(&self, epoch: i32) -> Option<(i32, i64)> {
        let behind = self.epochs.partition_point(|(known, _)| *known <= epoch);
        let (found, _) = *self.epochs.get(behind.checked_sub(1)?)?;
        let end = self.epochs.get(behind).map_or(self.end(), |(_, first)| *first);
        Some((found, end))
    }

    /// Changes whenever a client gets a new leader or loses its connection.
    pub(crate) fn leadership(&self) -> (i32, u32) {
        (self.leader_epoch, self.restores)
    }

    /// The log is replaced by a backup that ends at `end`, and that knows no later leader epoch.
    pub(crate) fn restore(&mut self, end: i64) -> Removed {
        let removed = self.change_leader(end);
        self.epochs.pop();
        self.leader_epoch = self.epochs.last().map_or(0, |(epoch, _)| *epoch);
        self.restores += 1;
        self.replicated(end);
        removed
    }

    /// Another replica leads, which lacks what is behind `end`.
    pub(crate) fn change_leader(&mut self, end: i64) -> Removed {
        let before = self.ids();
        if self.batches.last().is_some_and(|last| last.header().next_offset() > end) {
            let batches = std::mem::take(&mut self.batches);
            let start = batches.first().map_or(self.start, |first| first.header().base_offset);
            self.producers = Producers::new(start);
            self.items.clear();
            self.aborted.clear();
            for batch in batches.into_iter().take_while(|batch| batch.header().next_offset() <= end) {
                self.take_in(batch);
            }
            self.items.retain(|offset, _| *offset >= self.start);
        }
        self.high_watermark = self.high_watermark.min(self.end());
        self.producers.high_watermark_moved(self.high_watermark);
        self.leader_epoch += 1;
        let log_end = self.end();
        self.epochs.retain(|(_, first)| *first < log_end || *first == 0);
        self.epochs.push((self.leader_epoch, log_end));
        self.removed_since(&before)
    }

    /// Records that count.
    fn ids(&self) -> BTreeSet<RecordId> {
        self.items.values().filter(|item| item.fate == Fate::Counts).map(|item| item.id).collect()
    }

    fn removed_since(&self, before: &BTreeSet<RecordId>) -> Removed {
        Removed { ids: before.difference(&self.ids()).copied().collect() }
    }

    /// Where whole batches end. No marker is lost behind them, as a transaction would stay open for ever.
    pub(crate) fn bounds(&self, lowest: i64) -> Vec<i64> {
        let lowest = lowest.max(self.decided());
        let ends = self.batches.iter().map(|batch| batch.header().next_offset());
        ends.filter(|end| *end >= lowest).collect()
    }

    /// Retention: whole batches below an offset are deleted.
    pub(crate) fn delete_below(&mut self, offset: i64) -> Removed {
        let before = self.ids();
        self.batches.retain(|batch| batch.header().next_offset() > offset);
        self.start = self.start.max(offset);
        self.items.retain(|at, _| *at >= offset);
        self.producers.log_start_moved(self.start);
        self.removed_since(&before)
    }

    /// Compaction: of each key the newest committed record stays.
    pub(crate) fn compact(&mut self) -> Removed {
        let before = self.ids();
        let bound = self.producers.first_open_offset().unwrap_or(i64::MAX).min(self.high_watermark);
        let below = || self.items.range(..bound).filter(|(_, item)| item.fate == Fate::Counts);
        let newest: BTreeMap<u32, i64> = below().map(|(offset, item)| (item.key, *offset)).collect();
        let old: BTreeSet<i64> = below()
            .filter(|(offset, item)| newest[&item.key] != **offset)
            .map(|(offset, _)| *offset)
            .collect();
        // The active segment is never compacted.
        let count = self.batches.len().saturating_sub(1);
        for batch in self.batches.iter_mut().take(count) {
            let header = *batch.header();
            if header.attributes.is_control()
                || old.range(header.base_offset..header.next_offset()).next().is_none()
            {
                continue;
            }
            let records = open(batch, LIMIT).expect("the log has whole batches");
            let kept: Vec<Record> =
                records.into_iter().filter(|record| !old.contains(&record.offset)).collect();
            *batch = batch.retain(&kept, None).expect("smaller than before");
            for offset in old.range(header.base_offset..header.next_offset()) {
                self.items.remove(offset);
            }
        }
        self.removed_since(&before)
    }

    /// What a reader of committed records gets from an offset on: offset, record and producer id.
    pub(crate) fn committed(&self, from: i64) -> impl Iterator<Item = (i64, RecordId, i64)> + '_ {
        let read = self.items.range(from.max(0)..self.last_stable().max(from.max(0)));
        read.filter(|(_, item)| item.fate == Fate::Counts).map(|(at, item)| (*at, item.id, item.producer_id))
    }

    /// What a reader with `read_uncommitted` gets: record and offset.
    pub(crate) fn uncommitted(&self) -> impl Iterator<Item = (RecordId, i64)> + '_ {
        self.items.range(..self.high_watermark).map(|(at, item)| (item.id, *at))
    }

    /// The same of what is in an open transaction, too, from the end on.
    pub(crate) fn before(&self, offset: i64) -> impl Iterator<Item = (i64, RecordId)> + '_ {
        let before = self.items.range(..offset).rev().filter(|(_, item)| item.fate != Fate::Aborted);
        before.map(|(at, item)| (*at, item.id))
    }

    /// Where its newest marker ends.
    fn decided(&self) -> i64 {
        let mut markers = self.batches.iter().rev().map(ClosedBatch::header);
        markers.find(|header| header.attributes.is_control()).map_or(0, |header| header.next_offset())
    }

    /// Records of transactions that were aborted.
    pub(crate) fn aborted_ids(&self) -> impl Iterator<Item = RecordId> + '_ {
        self.items.values().filter(|item| item.fate == Fate::Aborted).map(|item| item.id)
    }
}

/// One batch of its two parts.
pub(crate) fn placed(batch: &StampedBatch) -> ClosedBatch {
    let mut bytes = Vec::with_capacity(batch.head.len() + batch.payload.len());
    bytes.extend_from_slice(&batch.head);
    bytes.extend_from_slice(&batch.payload);
    ClosedBatch::new(bytes.into()).expect("a whole batch")
}
