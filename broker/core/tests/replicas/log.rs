//! The real log, and the headers of its batches for the invariants.

use bytes::Bytes;
use strait_broker_core::replica::{EpochEnd, LogOffsets, ReplicaLog, fetched_batches};
use strait_broker_log::{LogError, PartitionLog, ReadLimits};
use strait_wire::batch::{BatchBuilder, BatchHeader, ClosedBatch, Compression, Stamp};

pub(crate) struct Log {
    pub(crate) files: PartitionLog,
    /// Read from the files after each start and truncation. The checksum stands for the records.
    pub(crate) headers: Vec<BatchHeader>,
    /// For a planted bug: what is reported as the end.
    pub(crate) false_end: Option<i64>,
}

/// A batch whose records hold `number`.
pub(crate) fn batch(offset: i64, epoch: i32, records: u64, number: u64) -> ClosedBatch {
    let mut builder = BatchBuilder::new(Compression::None, 0);
    (0..records).for_each(|_| builder.push(0, None, Some(&Bytes::from(number.to_string())), &[]));
    let assigned = builder.finish(Stamp::NONE, 0).expect("a batch").assign(offset, epoch);
    ClosedBatch::new(assigned.segments.concat().into()).expect("a batch")
}

impl Log {
    pub(crate) fn new(files: PartitionLog) -> Result<Self, LogError> {
        let mut log = Self { files, headers: Vec::new(), false_end: None };
        log.read_headers().map(|()| log)
    }

    pub(crate) fn read(&self, offset: i64, max_bytes: usize) -> Result<Vec<ClosedBatch>, LogError> {
        let read = self.files.read(offset, i64::MAX, ReadLimits::in_memory(max_bytes))?;
        Ok(fetched_batches(read.batches.concat().into()).expect("the log verifies what it reads"))
    }

    pub(crate) fn read_headers(&mut self) -> Result<(), LogError> {
        self.headers.clear();
        loop {
            let offset = self.headers.last().map_or(self.files.start_offset(), BatchHeader::next_offset);
            let batches = self.read(offset, 1 << 16)?;
            if batches.is_empty() {
                return Ok(());
            }
            self.headers.extend(batches.iter().map(ClosedBatch::header));
        }
    }

    /// Appends as a leader.
    pub(crate) fn write(&mut self, batch: &ClosedBatch) -> Result<(), LogError> {
        self.files.append(std::slice::from_ref(batch.bytes()), batch.header(), 0)?;
        self.headers.push(*batch.header());
        Ok(())
    }

    /// Whether the batch is in the log, or was deleted from its front.
    pub(crate) fn has(&self, header: &BatchHeader) -> bool {
        let found = self.headers.binary_search_by_key(&header.base_offset, |own| own.base_offset);
        header.base_offset < self.files.start_offset() || found.is_ok_and(|at| self.headers[at] == *header)
    }
}

impl ReplicaLog for Log {
    type Error = LogError;

    fn offsets(&self) -> LogOffsets {
        let Self { files, false_end, .. } = self;
        let (start, end) = (files.start_offset(), false_end.unwrap_or(files.end_offset()));
        LogOffsets { start, high_watermark: files.high_watermark(), stored_end: files.stored_end(), end }
    }

    fn last_epoch(&self) -> Option<i32> {
        self.files.last_record_epoch()
    }

    fn epoch_end(&self, epoch: i32) -> Option<EpochEnd> {
        EpochEnd::known(self.files.epoch_end_offset(epoch))
    }

    fn begin_epoch(&mut self, epoch: i32) {
        self.files.assign_epoch(epoch, self.files.end_offset());
    }

    fn set_high_watermark(&mut self, offset: i64) {
        self.files.set_high_watermark(offset);
    }

    fn set_start(&mut self, offset: i64) -> Result<(), LogError> {
        self.headers.retain(|header| header.next_offset() > offset);
        self.files.delete_until(offset)
    }

    fn append(&mut self, batches: &[ClosedBatch]) -> Result<(), LogError> {
        let mut written = 0;
        while written < batches.len() {
            written += self.files.append_replicated(&batches[written..], 0)?.len();
        }
        self.headers.extend(batches.iter().map(ClosedBatch::header));
        Ok(())
    }

    fn truncate_to(&mut self, offset: i64) -> Result<(), LogError> {
        self.files.truncate_to(offset).and_then(|()| self.read_headers())
    }

    fn truncate_fully(&mut self, start: i64) -> Result<(), LogError> {
        self.files.truncate_fully(start).and_then(|()| self.read_headers())
    }
}
