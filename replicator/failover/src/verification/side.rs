//! One side of a comparison: batches in the order of the log, and the records in them.

use std::collections::{HashMap, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Range;

use bytes::Bytes;
use strait_wire::batch::{
    BatchError, BatchHeader, ClosedBatch, Compression, DecompressionLimit, Decompressor, RecordView,
};

/// What one opened batch may need.
const OPEN_LIMIT: DecompressionLimit = DecompressionLimit(256 << 20);
/// Bytes of batches that are kept after they were compared, to find what was doubled.
const RECENT_BYTES: usize = 512 << 10;
const MOST_RECENT: usize = 64;
/// The same for records that were read ahead.
const MOST_RECENT_RECORDS: usize = 4_096;

/// A record that was looked at: equal ones have equal numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Seen {
    pub(super) offset: i64,
    pub(super) time: i64,
    /// Of key, value and headers.
    content: u64,
    pub(super) key: u64,
}

/// What is the same for all records of a comparison.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Times {
    /// The target stamps its own time.
    pub(super) are_ignored: bool,
    /// Records of the source have the time of their append where it has one.
    pub(super) are_of_append: bool,
}

#[derive(Debug)]
pub(super) struct Side {
    /// Only these offsets are compared.
    range: Range<i64>,
    closed: VecDeque<ClosedBatch>,
    is_complete: bool,
    opened: Option<Opened>,
    /// Records that were read before they are compared.
    pub(super) ahead: VecDeque<Seen>,
    keeps_recent: bool,
    recent: VecDeque<ClosedBatch>,
    recent_bytes: usize,
    /// Those of `ahead`, and some before them. Their batches are not in `recent`, where they would displace what was compared last.
    recent_records: VecDeque<Seen>,
    decompressor: Decompressor,
    /// Behind the last record that was read.
    next: i64,
    /// Of the batch that was read last.
    pub(super) batch_time: i64,
    pub(super) batch_checksum: u32,
}

#[derive(Debug)]
struct Opened {
    batch: ClosedBatch,
    bytes: Bytes,
    /// Where the next record begins, and its number.
    at: usize,
    index: i32,
    current: Option<Current>,
}

/// The record to be compared next.
#[derive(Clone, Debug)]
struct Current {
    offset: i64,
    time: i64,
    content: Range<usize>,
}

impl Seen {
    /// Equal for records that count as equal.
    pub(super) fn mark(&self, times: Times) -> u64 {
        match times.are_ignored {
            true => self.content,
            false => self.content ^ (self.time as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15),
        }
    }

    pub(super) fn of(view: &RecordView, time: i64) -> Option<Self> {
        let (mut hasher, mut key) = (DefaultHasher::new(), None);
        let is_record = view.visit(|part| {
            part.hash(&mut hasher);
            key.get_or_insert_with(|| hasher.finish());
        });
        is_record.then(|| Self { offset: view.offset, time, content: hasher.finish(), key: key.unwrap_or(0) })
    }
}

impl Side {
    pub(super) fn new(range: Range<i64>) -> Self {
        Self {
            next: range.start,
            range,
            closed: VecDeque::new(),
            is_complete: false,
            opened: None,
            ahead: VecDeque::new(),
            keeps_recent: false,
            recent: VecDeque::new(),
            recent_bytes: 0,
            recent_records: VecDeque::new(),
            decompressor: Decompressor::default(),
            batch_time: 0,
            batch_checksum: 0,
        }
    }

    /// Keeps batches for `nearby`.
    pub(super) fn with_recent(self) -> Self {
        Self { keeps_recent: true, ..self }
    }

    pub(super) fn give(&mut self, batch: ClosedBatch) {
        self.closed.push_back(batch);
    }

    /// Nothing more will be given.
    pub(super) fn complete(&mut self) {
        self.is_complete = true;
    }

    /// Behind the last record that was compared.
    pub(super) fn next(&self) -> i64 {
        self.ahead.front().map_or(self.next, |seen| seen.offset)
    }

    /// The next batch, if all of it is to be compared and nothing before it is left.
    pub(super) fn whole(&self) -> Option<&ClosedBatch> {
        if self.opened.is_some() || !self.ahead.is_empty() {
            return None;
        }
        let batch = self.closed.front()?;
        let header = batch.header();
        let is_within = header.base_offset >= self.range.start && header.next_offset() <= self.range.end;
        is_within.then_some(batch)
    }

    /// The batch that `whole` showed was compared.
    pub(super) fn take_whole(&mut self) {
        if let Some(batch) = self.closed.pop_front() {
            self.next = batch.header().next_offset();
            self.batch_time = batch.header().max_timestamp;
            self.keep(batch);
        }
    }

    /// Goes to the next record to be compared. False where there is none yet, or none at all.
    pub(super) fn find_record(&mut self, times: Times) -> Result<bool, BatchError> {
        loop {
            if self.opened.is_none() && !self.open_next()? {
                return Ok(false);
            }
            let Some(opened) = &mut self.opened else { return Ok(false) };
            if opened.current.is_some() {
                return Ok(true);
            }
            if !opened.read(times)? {
                self.close();
                continue;
            }
            let offset = opened.current.as_ref().map_or(i64::MAX, |current| current.offset);
            if offset >= self.range.end {
                self.close();
                self.closed.clear();
                self.is_complete = true;
                return Ok(false);
            }
            if offset < self.range.start {
                opened.current = None;
            }
        }
    }

    /// Some records of a batch are still to be compared.
    pub(super) fn is_open(&self) -> bool {
        self.opened.is_some()
    }

    /// Nothing can be said before more is given.
    pub(super) fn is_waiting(&self) -> bool {
        !self.is_complete && self.closed.is_empty() && self.opened.is_none()
    }

    /// No record follows those that were looked at ahead.
    pub(super) fn is_at_end(&self) -> bool {
        self.is_complete && self.closed.is_empty() && self.opened.is_none()
    }

    /// Time and content of the record that was found.
    pub(super) fn record(&self) -> Option<(i64, &[u8])> {
        let opened = self.opened.as_ref()?;
        let current = opened.current.as_ref()?;
        Some((current.time, opened.bytes.get(current.content.clone())?))
    }

    /// The record that was found is compared.
    pub(super) fn take_record(&mut self) {
        let Some(opened) = &mut self.opened else { return };
        if let Some(current) = opened.current.take() {
            self.next = current.offset + 1;
        }
        // So that the next batch can be compared closed.
        if opened.index >= opened.batch.header().records_count {
            self.close();
        }
    }

    /// Reads so many records ahead. False where more batches are needed for it.
    pub(super) fn look_ahead(&mut self, count: usize, times: Times) -> Result<bool, BatchError> {
        while self.ahead.len() < count {
            if !self.find_record(times)? {
                return Ok(self.is_at_end());
            }
            let seen = self.see()?;
            self.ahead.push_back(seen);
            self.keep_record(seen);
            self.take_record();
        }
        Ok(true)
    }

    fn see(&self) -> Result<Seen, BatchError> {
        let Some(opened) = &self.opened else { return Err(BatchError::Empty) };
        let invalid = BatchError::InvalidRecord {
            base_offset: opened.batch.header().base_offset,
            index: opened.index,
            what: "key, value or headers",
        };
        let Some(current) = &opened.current else { return Err(invalid) };
        let content = opened.bytes.get(current.content.clone()).unwrap_or_default();
        let view = RecordView { offset: current.offset, timestamp: current.time, content };
        Seen::of(&view, current.time).ok_or(invalid)
    }

    /// Records that were compared a short while ago, and those that are looked at now, with their offsets.
    pub(super) fn nearby(&mut self, times: Times) -> HashMap<u64, i64> {
        let ahead = self.recent_records.iter().map(|seen| (seen.mark(times), seen.offset));
        let mut found: HashMap<u64, i64> = ahead.collect();
        let opened = self.opened.as_ref().map(|opened| opened.batch.clone());
        for batch in self.recent.iter().cloned().chain(opened) {
            let Ok(bytes) = open(&mut self.decompressor, &batch) else { continue };
            let mut opened = Opened::new(batch, bytes);
            while opened.read(times).is_ok_and(|is_record| is_record) {
                let Some(current) = opened.current.take() else { break };
                let content = opened.bytes.get(current.content).unwrap_or_default();
                let view = RecordView { offset: current.offset, timestamp: current.time, content };
                if let Some(seen) = Seen::of(&view, current.time) {
                    found.insert(seen.mark(times), seen.offset);
                }
            }
        }
        found
    }

    fn open_next(&mut self) -> Result<bool, BatchError> {
        let Some(batch) = self.closed.pop_front() else { return Ok(false) };
        (self.batch_time, self.batch_checksum) = (batch.header().max_timestamp, batch.header().crc);
        let bytes = open(&mut self.decompressor, &batch)?;
        self.opened = Some(Opened::new(batch, bytes));
        Ok(true)
    }

    fn close(&mut self) {
        if let Some(opened) = self.opened.take() {
            self.next = self.next.max(opened.batch.header().next_offset().min(self.range.end));
            self.keep(opened.batch);
        }
    }

    fn keep_record(&mut self, seen: Seen) {
        if self.keeps_recent {
            self.recent_records.push_back(seen);
            let surplus = self.recent_records.len().saturating_sub(self.ahead.len() + MOST_RECENT_RECORDS);
            self.recent_records.drain(..surplus);
        }
    }

    fn keep(&mut self, batch: ClosedBatch) {
        let is_ahead = self.ahead.front().is_some_and(|seen| seen.offset <= batch.header().base_offset);
        if !self.keeps_recent || is_ahead {
            return;
        }
        self.recent_bytes += batch.size();
        self.recent.push_back(batch);
        while (self.recent_bytes > RECENT_BYTES || self.recent.len() > MOST_RECENT)
            && self.recent.len() > 1
            && let Some(old) = self.recent.pop_front()
        {
            self.recent_bytes -= old.size();
        }
    }
}

impl Opened {
    fn new(batch: ClosedBatch, bytes: Bytes) -> Self {
        Self { batch, bytes, at: 0, index: 0, current: None }
    }

    /// Reads the next record; false behind the last one.
    fn read(&mut self, times: Times) -> Result<bool, BatchError> {
        let header = self.batch.header();
        if self.index >= header.records_count {
            return Ok(false);
        }
        let bytes = self.bytes.get(self.at..).unwrap_or_default();
        let (view, behind) = RecordView::read(header, self.index, bytes)?;
        let end = self.bytes.len() - behind.len();
        let content = end - view.content.len()..end;
        self.current = Some(Current { offset: view.offset, time: time_of(header, &view, times), content });
        (self.at, self.index) = (end, self.index + 1);
        Ok(true)
    }
}

pub(super) fn time_of(header: &BatchHeader, view: &RecordView, times: Times) -> i64 {
    match header.attributes.is_log_append_time() && times.are_of_append {
        true => header.max_timestamp,
        false => view.timestamp,
    }
}

pub(super) fn open(decompressor: &mut Decompressor, batch: &ClosedBatch) -> Result<Bytes, BatchError> {
    let codec = batch.header().attributes.compression()?;
    let payload = batch.payload();
    if codec == Compression::None {
        return Ok(payload);
    }
    Ok(Bytes::copy_from_slice(decompressor.open(codec, &payload, OPEN_LIMIT)?))
}
