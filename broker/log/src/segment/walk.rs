//! Reads a segment whole: its batches, and what is damaged between them and after the last.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use strait_wire::batch::{BatchHeader, ClosedBatch};

use super::repair::repaired;
use crate::epochs::EpochStart;
use crate::error::{At, LogError};
use crate::scan::{Expected, Located, Scanner, header_at, read_exactly};
use crate::store::{Store, StoreFile};

/// More damaged bytes than this are not repaired as one batch.
const LONGEST_REPAIRED: u64 = 64 << 20;
/// A leader epoch that is so far ahead of all others is wrong.
const EPOCHS_AHEAD: i32 = 1_000;
/// What a power loss takes of a write at least.
const PAGE: u64 = 4096;

/// What is known of a segment before it is read.
#[derive(Clone, Debug)]
pub(crate) struct RecoveryContext {
    /// Records below were flushed.
    pub(crate) flushed_end: i64,
    /// Leader epoch of the last batch before the segment.
    pub(crate) epoch: Option<i32>,
    /// The leader epoch checkpoint, in order.
    pub(crate) stored_epochs: Arc<[EpochStart]>,
    /// Where the next segment begins.
    pub(crate) next_offset: Option<i64>,
    /// Leader epoch of the first batch of the next segment.
    pub(crate) next_epoch: Option<i32>,
    /// Offsets without a batch are no damage.
    pub(crate) has_gaps: bool,
}

/// Bytes of a segment, and the offsets that belong to them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SegmentRange {
    pub(crate) bytes: Range<u64>,
    pub(crate) offsets: Range<i64>,
}

/// The bytes after the last batch.
#[derive(Clone, Debug)]
pub(crate) struct TrailingBytes {
    pub(crate) bytes: Range<u64>,
    pub(crate) is_zeros: bool,
    /// Where a batch is there from its begin to its end, but damaged: the offset after it. Else a write was torn.
    pub(crate) damaged_to: Option<i64>,
}

pub(super) enum Step {
    Batch(ClosedBatch),
    /// Nothing can be read here, but whole batches follow.
    Hole(SegmentRange),
    /// There are no more batches.
    End,
}

pub(super) struct Walk {
    store: Arc<dyn Store>,
    file: Arc<dyn StoreFile>,
    path: PathBuf,
    scanner: Scanner,
    length: u64,
    base_offset: i64,
    context: RecoveryContext,
    position: u64,
    epoch: Option<i32>,
    pub(super) end_offset: i64,
    /// Batches that were repaired.
    pub(super) repaired: Vec<SegmentRange>,
}

impl Walk {
    pub(super) fn new(
        store: Arc<dyn Store>,
        file: Arc<dyn StoreFile>,
        path: &Path,
        base_offset: i64,
        context: RecoveryContext,
    ) -> Result<Self, LogError> {
        let length = file.length().at("stat", path, 0)?;
        Ok(Self {
            scanner: Scanner::whole(file.clone(), path, 0, length),
            store,
            file,
            path: path.to_owned(),
            length,
            base_offset,
            position: 0,
            epoch: context.epoch,
            context,
            end_offset: base_offset,
            repaired: Vec::new(),
        })
    }

    pub(super) fn next(&mut self) -> Result<Step, LogError> {
        if self.position >= self.length {
            return Ok(Step::End);
        }
        if let Some(batch) = self.whole()? {
            return Ok(self.pass(batch));
        }
        let expected = Expected { epoch: self.epoch.unwrap_or(i32::MIN), ..self.expected() };
        let next = self.scanner.resume_after(self.position, expected)?;
        if let Some(batch) = self.repaired(next.as_ref())? {
            self.scanner.go_to(self.position + batch.size() as u64);
            return Ok(self.pass(batch));
        }
        let Some(next) = next else { return Ok(Step::End) };
        let bytes = std::mem::replace(&mut self.position, next.position)..next.position;
        let to = next.header.base_offset;
        let offsets = std::mem::replace(&mut self.end_offset, to)..to;
        Ok(Step::Hole(SegmentRange { bytes, offsets }))
    }

    fn pass(&mut self, batch: ClosedBatch) -> Step {
        self.position += batch.size() as u64;
        self.end_offset = batch.header().next_offset();
        self.epoch = Some(batch.header().partition_leader_epoch);
        Step::Batch(batch)
    }

    fn expected(&self) -> Expected {
        let before = self.context.next_offset.unwrap_or(i64::MAX);
        Expected { before, ..Expected::from(self.end_offset) }
    }

    /// The next batch; none where there is only damage. Trouble with the disk is an error.
    fn whole(&mut self) -> Result<Option<ClosedBatch>, LogError> {
        let Some(found) = undamaged(self.scanner.next())?.flatten() else { return Ok(None) };
        let Some(batch) = undamaged(self.scanner.read(&found))? else { return Ok(None) };
        let header = batch.header();
        let epoch = Some(header.partition_leader_epoch);
        let is_known = || epoch == self.epoch || epoch == self.stored_epoch(self.end_offset);
        if header.base_offset == self.end_offset && is_known() {
            return Ok(Some(batch));
        }
        let next = self.scanner.whole_at(found.position + found.size as u64, self.expected())?;
        let next = next.map(|next| next.header);
        let Some(offset) = self.offset_of(header, next.as_ref()) else { return Ok(None) };
        let epoch = self.epoch_of(header, next.as_ref());
        match (offset, epoch) == (header.base_offset, header.partition_leader_epoch) {
            true => Ok(Some(batch)),
            false => self.put_right(&batch, offset, epoch).map(Some),
        }
    }

    /// The damaged batch here, where it can be repaired. `next` is the first whole one after it.
    fn repaired(&mut self, next: Option<&Located>) -> Result<Option<ClosedBatch>, LogError> {
        let left = next.map_or(self.length, |next| next.position) - self.position;
        let header = header_at(self.file.as_ref(), &self.path, self.position)?;
        let announced = header.and_then(|header| header.total_size()).map(|size| size as u64);
        let sizes =
            [announced.filter(|size| *size < left), Some(left).filter(|left| *left <= LONGEST_REPAIRED)];
        for size in sizes.into_iter().flatten() {
            let size = usize::try_from(size).unwrap_or(0);
            let bytes = read_exactly(self.file.as_ref(), &self.path, self.position, size)?;
            let Some(batch) = repaired(&bytes) else { continue };
            let next = next.map(|next| next.header);
            let Some(offset) = self.offset_of(batch.header(), next.as_ref()) else { continue };
            let epoch = self.epoch_of(batch.header(), next.as_ref());
            return self.put_right(&batch, offset, epoch).map(Some);
        }
        Ok(None)
    }

    /// The first offset of a batch, which no checksum covers, by its neighbours. None where these leave it open.
    fn offset_of(&self, header: &BatchHeader, next: Option<&BatchHeader>) -> Option<i64> {
        let count = i64::from(header.last_offset_delta) + 1;
        let (own, expected) = (header.base_offset, self.end_offset);
        let offset = match next.map(|next| next.base_offset).or(self.context.next_offset) {
            _ if own == expected => own,
            Some(next) if expected + count == next => expected,
            Some(next) if own > expected && own.saturating_add(count) <= next => own,
            Some(_) => return None,
            None if own > expected && (self.context.has_gaps || self.follows_missing(header)) => own,
            None => expected,
        };
        let last = offset.saturating_add(count - 1);
        i32::try_from(last.saturating_sub(self.base_offset)).is_ok().then_some(offset)
    }

    /// Whether records that were flushed may have been missing before this batch: the log continued after them.
    fn follows_missing(&self, header: &BatchHeader) -> bool {
        let flushed_end = self.context.flushed_end;
        header.base_offset == flushed_end || header.next_offset() <= flushed_end
    }

    /// The leader epoch at an offset, by the file of epochs.
    fn stored_epoch(&self, offset: i64) -> Option<i32> {
        let stored = &self.context.stored_epochs;
        let after = stored.partition_point(|stored| stored.start_offset <= offset);
        stored.get(after.checked_sub(1)?).map(|stored| stored.epoch)
    }

    /// The leader epoch of a batch, likewise. Epochs don't fall.
    fn epoch_of(&self, header: &BatchHeader, next: Option<&BatchHeader>) -> i32 {
        let own = header.partition_leader_epoch;
        let next = next.map(|next| next.partition_leader_epoch).or(self.context.next_epoch);
        let stored = self.stored_epoch(self.end_offset);
        let newest = self.epoch.max(self.context.stored_epochs.last().map(|last| last.epoch));
        let highest = next.or(newest.map(|newest| newest.saturating_add(EPOCHS_AHEAD)));
        let is_possible =
            self.epoch.is_none_or(|before| before <= own) && highest.is_none_or(|highest| own <= highest);
        if is_possible || [stored, next].contains(&Some(own)) {
            return own;
        }
        stored.or(self.epoch).or(next).unwrap_or(own)
    }

    /// Writes a batch as it was.
    fn put_right(&mut self, batch: &ClosedBatch, offset: i64, epoch: i32) -> Result<ClosedBatch, LogError> {
        let (path, position) = (&self.path, self.position);
        let bytes = Bytes::from(batch.assign(offset, epoch).segments.concat());
        let file = self.store.open_to_write(path).at("open", path, 0)?;
        file.write_at(position, std::slice::from_ref(&bytes)).at("write to", path, position)?;
        let batch = ClosedBatch::new(bytes).map_err(|source| LogError::damaged(path, position, source))?;
        let bytes = position..position + batch.size() as u64;
        self.repaired.push(SegmentRange { bytes, offsets: offset..batch.header().next_offset() });
        Ok(batch)
    }

    /// The bytes after the last batch; none where there are none.
    pub(super) fn rest(&self) -> Result<Option<TrailingBytes>, LogError> {
        let bytes = self.position..self.length;
        if bytes.is_empty() {
            return Ok(None);
        }
        let is_zeros = self.is_zeros(bytes.clone())?;
        let damaged_to = if is_zeros { None } else { self.damaged_to()? };
        Ok(Some(TrailingBytes { bytes, is_zeros, damaged_to }))
    }

    fn damaged_to(&self) -> Result<Option<i64>, LogError> {
        let Some(header) = header_at(self.file.as_ref(), &self.path, self.position)? else { return Ok(None) };
        let end = header.total_size().map(|size| self.position + size as u64);
        let Some(end) = end.filter(|end| *end <= self.length) else { return Ok(None) };
        let Some(count) = records_of(&header).filter(|_| header.base_offset == self.end_offset) else {
            return Ok(None);
        };
        // A page that did not reach the disk reads as zeros.
        let mut begin = self.position;
        while begin < end {
            let next = (begin / PAGE + 1) * PAGE;
            if self.is_zeros(begin..next.min(end))? {
                return Ok(None);
            }
            begin = next;
        }
        let end = self.end_offset + count;
        let flushed_end = self.context.flushed_end;
        Ok(Some(if flushed_end > self.end_offset { end.min(flushed_end) } else { end }))
    }

    fn is_zeros(&self, mut bytes: Range<u64>) -> Result<bool, LogError> {
        let mut chunk = vec![0; usize::try_from((bytes.end - bytes.start).min(64 << 10)).unwrap_or(0)];
        while !bytes.is_empty() {
            let wanted = chunk.len().min(usize::try_from(bytes.end - bytes.start).unwrap_or(usize::MAX));
            let read = self.file.read_at(bytes.start, &mut chunk[..wanted]);
            let read = read.at("read", &self.path, bytes.start)?;
            if read == 0 {
                break;
            }
            if chunk[..read].iter().any(|byte| *byte != 0) {
                return Ok(false);
            }
            bytes.start += read as u64;
        }
        Ok(true)
    }
}

/// How many offsets a damaged batch has. Its header has the number twice: where both differ, the larger one is right if so
/// many records fit into the batch.
fn records_of(header: &BatchHeader) -> Option<i64> {
    let counts = [i64::from(header.records_count), i64::from(header.last_offset_delta) + 1];
    let (fewer, more) = (counts[0].min(counts[1]), counts[0].max(counts[1]));
    let count = if more <= i64::from(header.batch_length) || fewer <= 0 { more } else { fewer };
    (1..=i64::from(header.batch_length)).contains(&count).then_some(count)
}

/// None where bytes are wrong.
fn undamaged<T>(read: Result<T, LogError>) -> Result<Option<T>, LogError> {
    match read {
        Err(error) if error.is_damage() => Ok(None),
        read => read.map(Some),
    }
}
