//! Finding batches in a segment.

use strait_wire::batch::ClosedBatch;

use super::Segment;
use crate::error::LogError;
use crate::index::{BatchTime, OffsetPosition};
use crate::scan::{Expected, Located, Scanner, batch_at};
use crate::store::StoreFile;

const WRONG_OFFSET: &str = "a batch has an unexpected base offset";
/// Index entries that are tried, from the best one on back, before a segment is searched from its begin.
const TRIED_ENTRIES: usize = 8;

/// Where a search for an offset begins.
struct Start {
    position: u64,
    scanner: Scanner,
    /// The batch there, where the scanner is after it.
    first: Option<Located>,
}

impl Segment {
    pub(crate) fn scanner(&self, position: u64) -> Result<Scanner, LogError> {
        Ok(Scanner::new(self.reader()?, &self.path, position, self.size))
    }

    /// A batch that ends at `offset` or before, by the index. An entry that does not fit the batch where it leads, or leads
    /// to damage, is skipped.
    fn start_of(&self, offset: i64) -> Result<Start, LogError> {
        let mut wanted = offset;
        for _ in 0..TRIED_ENTRIES {
            let entry = self.offset_index.lookup(wanted)?;
            let mut scanner = self.scanner(entry.position)?;
            if entry.position == 0 {
                return Ok(Start { position: 0, scanner, first: None });
            }
            match scanner.next() {
                Ok(Some(first)) if first.header.last_offset() == entry.offset => {
                    return Ok(Start { position: entry.position, scanner, first: Some(first) });
                }
                Err(error) if !error.is_damage() => return Err(error),
                _ => wanted = entry.offset.saturating_sub(1),
            }
        }
        Ok(Start { position: 0, scanner: self.scanner(0)?, first: None })
    }

    /// The first batch that ends at `offset` or later.
    pub(crate) fn locate(&self, offset: i64) -> Result<Option<Located>, LogError> {
        let Start { position, mut scanner, mut first } = self.start_of(offset)?;
        let mut before: Option<Located> = None;
        // Offset after the one before that; an entry of the index shows that its batch is right.
        let mut reached = first.as_ref().map_or(self.base_offset, |first| first.header.base_offset);
        while let Some(batch) =
            first.take().map_or_else(|| scanner.next_readable(), |first| Ok(Some(first)))?
        {
            if batch.header.last_offset() >= offset {
                let is_hole = batch.header.base_offset > offset;
                let is_jump =
                    before.is_some_and(|before| batch.header.base_offset > before.header.next_offset());
                if (is_hole || (is_jump && scanner.overlaps_next(&batch)))
                    && self.has_wrong_offset(&scanner, &batch, offset)?
                {
                    continue;
                }
                // Of two that overlap the one is right that follows its neighbour.
                let overlaps = |before: &Located| batch.header.base_offset < before.header.next_offset();
                if before
                    .as_ref()
                    .is_some_and(|before| overlaps(before) && before.header.base_offset == reached)
                {
                    return Err(LogError::corrupt(&self.path, batch.position, WRONG_OFFSET));
                }
                if is_hole {
                    let before = before.as_ref();
                    if before.is_some_and(|before| before.header.base_offset < reached) {
                        return Err(LogError::corrupt(&self.path, batch.position, WRONG_OFFSET));
                    }
                    self.check_hole(&scanner, position, before, &batch)?;
                }
                return Ok(Some(batch));
            }
            reached = before.map_or(reached, |before| before.header.next_offset());
            before = Some(batch);
        }
        Ok(None)
    }

    /// Where to read on from `offset`, or from an earlier one; none where all batches end before. With damage there it
    /// is the begin of the segment.
    pub(crate) fn position_of(&self, offset: i64) -> Result<Option<u64>, LogError> {
        match self.locate(offset) {
            Err(error) if error.is_damage() => Ok(Some(0)),
            found => Ok(found?.map(|found| found.position)),
        }
    }

    /// Whether the offset of a batch is damaged and `offset` is after it; an error when it may be in it.
    fn has_wrong_offset(&self, scanner: &Scanner, batch: &Located, offset: i64) -> Result<bool, LogError> {
        match scanner.contradicts(batch, self.base_offset)? {
            None => Ok(false),
            Some(next) if next.header.base_offset <= offset => Ok(true),
            Some(_) => Err(LogError::corrupt(&self.path, batch.position, WRONG_OFFSET)),
        }
    }

    /// Whether there is a hole before `batch` because of damage: between it and the batch before, or in that batch,
    /// which then may end too early.
    fn check_hole(
        &self,
        scanner: &Scanner,
        start: u64,
        before: Option<&Located>,
        batch: &Located,
    ) -> Result<(), LogError> {
        let expected = before.map_or(start, |before| before.position + before.size as u64);
        if batch.position > expected {
            return Err(LogError::corrupt(
                &self.path,
                expected,
                "no valid record batch begins at this position",
            ));
        }
        before.map_or(Ok(()), |before| scanner.read(before).map(drop))
    }

    /// The batch that holds `offset`, where the header of the damaged one at `damaged` claims it wrongly. None where it
    /// may be right.
    pub(crate) fn locate_behind(&self, damaged: u64, offset: i64) -> Result<Option<Located>, LogError> {
        let mut scanner = self.scanner(damaged)?;
        let next = scanner.resume_after(damaged, Expected::from(self.base_offset))?;
        if next.is_none_or(|next| next.header.base_offset > offset) {
            return Ok(None);
        }
        while let Some(batch) = scanner.next_undamaged()? {
            if batch.header.last_offset() >= offset {
                return Ok(Some(batch));
            }
        }
        Ok(None)
    }

    /// The last batch in `file`, this segment's, that the index knows, begins at `position` at most and ends before `bound`:
    /// where it begins, with its first offset.
    pub(crate) fn indexed_end(
        &self,
        file: &dyn StoreFile,
        position: u64,
        bound: i64,
    ) -> Result<Option<OffsetPosition>, LogError> {
        let Some(entry) = self.offset_index.last_before(position, bound)? else { return Ok(None) };
        let batch = batch_at(file, &self.path, entry.position, self.size)?;
        let is_right = batch.header.last_offset() == entry.offset;
        Ok(is_right.then_some(OffsetPosition { offset: batch.header.base_offset, position: entry.position }))
    }

    /// The batch at `position`, if it begins with `offset`.
    pub(crate) fn batch_at(&self, file: &dyn StoreFile, position: u64, offset: i64) -> Option<Located> {
        // The caller then searches by the index, which reports damage.
        let found = batch_at(file, &self.path, position, self.size).ok();
        found.filter(|batch| batch.header.base_offset == offset)
    }

    /// The first batch at or after `offset` with a timestamp of at least `timestamp`, checked.
    pub(crate) fn first_batch_since(
        &self,
        timestamp: i64,
        offset: i64,
    ) -> Result<Option<ClosedBatch>, LogError> {
        // The entry is the largest timestamp up to its offset: all before it are older.
        let from_time = self.time_index.lookup(timestamp.saturating_sub(1))?;
        let from_time = from_time.filter(|entry| self.has_batch_of(*entry));
        let from = from_time.map_or(offset, |entry| entry.offset.max(offset));
        let Start { mut scanner, mut first, .. } = self.start_of(from)?;
        while let Some(batch) =
            first.take().map_or_else(|| scanner.next_readable(), |first| Ok(Some(first)))?
        {
            if batch.header.max_timestamp >= timestamp && batch.header.last_offset() >= offset {
                return scanner.read(&batch).map(Some);
            }
        }
        Ok(None)
    }

    /// Whether an entry of the time index is as the records have it.
    fn has_batch_of(&self, entry: BatchTime) -> bool {
        let batch = self.locate(entry.offset).ok().flatten();
        batch.is_some_and(|batch| batch.header.max_timestamp == entry.timestamp)
    }

    /// Whether the largest timestamp by the time index is one of a record, and none after the last entry of the other index
    /// is larger. By it old segments are removed.
    pub(crate) fn has_right_largest(&self) -> Result<bool, LogError> {
        let start = self.offset_index.last().map_or(0, |entry| entry.position);
        let mut scanner = self.scanner(start)?;
        let largest = self.largest.map_or(-1, |largest| largest.timestamp);
        while let Some(batch) = scanner.next_undamaged()? {
            if batch.header.max_timestamp > largest {
                return Ok(false);
            }
        }
        Ok(self.largest.is_none_or(|largest| self.has_batch_of(largest)))
    }

    /// The offset after the last batch, and its leader epoch; also finds the largest timestamp of what no index covers. An
    /// error where the indexes are wrong.
    pub(crate) fn load_end(&mut self) -> Result<(i64, Option<i32>), LogError> {
        let indexed = self.offset_index.last();
        let (mut end, mut epoch) = (self.base_offset, None);
        let start = indexed.map_or(0, |entry| entry.position);
        if start > 0 && !self.largest.is_none_or(|largest| self.has_batch_of(largest)) {
            return Err(LogError::corrupt(
                self.time_index.path(),
                0,
                "the largest timestamp in the time index matches no batch in the segment",
            ));
        }
        let mut largest = self.largest.filter(|_| start > 0);
        let mut scanner = self.scanner(start)?;
        while let Some(batch) = scanner.next()? {
            let header = batch.header;
            if largest.is_none_or(|largest| header.max_timestamp > largest.timestamp) {
                let (timestamp, offset) = (header.max_timestamp, header.last_offset());
                largest = Some(BatchTime { timestamp, offset });
            }
            (end, epoch) = (header.next_offset(), Some(header.partition_leader_epoch));
        }
        self.largest = largest;
        self.bytes_since_index = self.size - start;
        Ok((end, epoch))
    }
}
