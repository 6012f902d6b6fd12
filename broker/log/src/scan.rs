//! Walks the batches of a log file: headers through a small window, whole batches when asked.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use strait_wire::batch::{BatchError, BatchHeader, ClosedBatch, HEADER_LENGTH};

use crate::error::{At, LogError};
use crate::store::StoreFile;

const WINDOW: usize = 16 << 10;
const WHOLE_WINDOW: usize = 256 << 10;
const MAGIC: i8 = 2;
/// Where the format of a batch is.
const MAGIC_AT: usize = 16;

/// Where a batch is, and its header.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Located {
    pub(crate) position: u64,
    pub(crate) size: usize,
    pub(crate) header: BatchHeader,
}

/// What a batch after damage has to be to belong to the log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Expected {
    /// Its first offset is this one or a later one.
    pub(crate) offset: i64,
    /// The next segment begins here.
    pub(crate) before: i64,
    /// Leader epochs don't fall.
    pub(crate) epoch: i32,
}

impl Expected {
    /// Any batch from `offset` on.
    pub(crate) fn from(offset: i64) -> Self {
        Self { offset, before: i64::MAX, epoch: i32::MIN }
    }

    fn includes(&self, header: &BatchHeader) -> bool {
        let offsets = self.offset..=self.offset.saturating_add(i64::from(i32::MAX));
        header.magic == MAGIC
            && offsets.contains(&header.base_offset)
            && header.next_offset() <= self.before
            && header.partition_leader_epoch >= self.epoch
    }
}

/// Walks headers up to `end`.
#[derive(Debug)]
pub(crate) struct Scanner {
    file: Arc<dyn StoreFile>,
    path: PathBuf,
    position: u64,
    end: u64,
    /// Offset after the last header.
    reached: i64,
    /// Where that is.
    last_at: Option<u64>,
    window_size: usize,
    window: BytesMut,
    window_at: u64,
}

impl Scanner {
    /// For headers.
    pub(crate) fn new(file: Arc<dyn StoreFile>, path: &Path, position: u64, end: u64) -> Self {
        let (path, window_size) = (path.to_owned(), WINDOW);
        let (window, window_at) = (BytesMut::new(), 0);
        Self { file, path, position, end, reached: 0, last_at: None, window_size, window, window_at }
    }

    /// For whole batches: reads further ahead.
    pub(crate) fn whole(file: Arc<dyn StoreFile>, path: &Path, position: u64, end: u64) -> Self {
        Self { window_size: WHOLE_WINDOW, ..Self::new(file, path, position, end) }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// The next header; the scan continues after its batch. None at the end; an error when what is there is no
    /// batch of format 2, or cut.
    pub(crate) fn next(&mut self) -> Result<Option<Located>, LogError> {
        if self.position >= self.end {
            return Ok(None);
        }
        let header = BatchHeader::peek(self.head()?);
        let found = located(header, &self.path, self.position, self.end)?;
        self.last_at = Some(self.position);
        self.position += found.size as u64;
        self.reached = found.header.next_offset();
        Ok(Some(found))
    }

    /// The bytes of a batch that this walk found, checked against their checksum.
    pub(crate) fn read(&self, batch: &Located) -> Result<ClosedBatch, LogError> {
        let bytes = match self.window_range(batch.position, batch.size) {
            Some(range) => Bytes::copy_from_slice(&self.window[range]),
            None => read_exactly(self.file.as_ref(), &self.path, batch.position, batch.size)?,
        };
        checked(bytes, &self.path, batch.position)
    }

    /// Whether the header after `batch`, where this walk is, begins before that batch ends: one of both is wrong.
    pub(crate) fn overlaps_next(&mut self, batch: &Located) -> bool {
        let next = if self.position < self.end { self.head().ok().and_then(BatchHeader::peek) } else { None };
        next.is_some_and(|next| next.magic == MAGIC && next.base_offset < batch.header.next_offset())
    }

    /// The next header; damage is skipped where a whole batch follows it.
    pub(crate) fn next_readable(&mut self) -> Result<Option<Located>, LogError> {
        let damage = match self.next() {
            Err(error) if error.is_damage() => error,
            found => return found,
        };
        // The batch before may have a wrong length.
        let searched_from = self.last_at.unwrap_or(self.position);
        match self.resume(self.position, searched_from, Expected::from(self.reached))? {
            Some(_) => self.next(),
            None => Err(damage),
        }
    }

    /// The same; none where there is only damage up to the end.
    pub(crate) fn next_undamaged(&mut self) -> Result<Option<Located>, LogError> {
        match self.next_readable() {
            Err(error) if error.is_damage() => Ok(None),
            found => found,
        }
    }

    /// The bytes of a batch as they are, damaged or not.
    pub(crate) fn read_raw(&self, position: u64, length: usize) -> Result<Bytes, LogError> {
        read_exactly(self.file.as_ref(), &self.path, position, length)
    }

    /// Goes to the next whole batch after damage at `damaged`. None when there is none.
    pub(crate) fn resume_after(
        &mut self,
        damaged: u64,
        expected: Expected,
    ) -> Result<Option<Located>, LogError> {
        self.resume(damaged, damaged, expected)
    }

    fn resume(
        &mut self,
        damaged: u64,
        searched_from: u64,
        expected: Expected,
    ) -> Result<Option<Located>, LogError> {
        // At the end of the damaged batch by its header, a batch of any epoch belongs to the log.
        let chained = Expected { epoch: i32::MIN, ..expected };
        let chained = self.behind(damaged)?.map(|next| self.whole_at(next, chained)).transpose()?.flatten();
        let found = match chained {
            Some(found) => Some(found),
            None => self.search(searched_from + 1, expected)?,
        };
        if let Some(found) = &found {
            self.go_to(found.position);
        }
        Ok(found)
    }

    /// Continues at `position`.
    pub(crate) fn go_to(&mut self, position: u64) {
        self.position = position;
        self.window.clear();
    }

    /// The batch after `batch`, where it has a lower offset: then the one of `batch` itself, which no checksum covers, is
    /// wrong.
    pub(crate) fn contradicts(&self, batch: &Located, from: i64) -> Result<Option<Located>, LogError> {
        let next = self.whole_at(batch.position + batch.size as u64, Expected::from(from))?;
        Ok(next.filter(|next| next.header.base_offset < batch.header.next_offset()))
    }

    /// The end of the batch at `position` by its header.
    fn behind(&self, position: u64) -> Result<Option<u64>, LogError> {
        let Some(header) = self.header_at(position)? else { return Ok(None) };
        Ok(header.total_size().map(|size| position + size as u64))
    }

    fn header_at(&self, position: u64) -> Result<Option<BatchHeader>, LogError> {
        header_at(self.file.as_ref(), &self.path, position)
    }

    /// Looks at every byte from `position` on.
    fn search(&self, mut position: u64, expected: Expected) -> Result<Option<Located>, LogError> {
        let mut bytes = vec![0; WHOLE_WINDOW];
        loop {
            let read = self.file.read_at(position, &mut bytes).at("read", &self.path, position)?;
            let Some(last) = read.checked_sub(HEADER_LENGTH) else { return Ok(None) };
            for at in (0..=last).filter(|at| bytes[at + MAGIC_AT] == MAGIC as u8) {
                let header = BatchHeader::peek(&bytes[at..]);
                if !header.is_some_and(|header| expected.includes(&header)) {
                    continue;
                }
                if let Some(found) = self.whole_at(position + at as u64, expected)? {
                    return Ok(Some(found));
                }
            }
            position += last as u64 + 1;
        }
    }

    /// The batch at `position`, where one is there that belongs to the log and whose checksum fits.
    pub(crate) fn whole_at(&self, position: u64, expected: Expected) -> Result<Option<Located>, LogError> {
        // No checksum covers the offset, so a run of zeros can end in it. Offset 0 belongs at the start of a file.
        let belongs =
            |header: &BatchHeader| expected.includes(header) && (header.base_offset > 0 || position == 0);
        let Some(header) = self.header_at(position)?.filter(belongs) else { return Ok(None) };
        let size = header.total_size().filter(|size| position + *size as u64 <= self.end);
        let Some(size) = size else { return Ok(None) };
        let bytes = read_exactly(self.file.as_ref(), &self.path, position, size)?;
        let is_whole = checked(bytes, &self.path, position).is_ok();
        Ok(is_whole.then_some(Located { position, size, header }))
    }

    fn window_range(&self, position: u64, length: usize) -> Option<Range<usize>> {
        let start = usize::try_from(position.checked_sub(self.window_at)?).ok()?;
        let range = start..start.checked_add(length)?;
        (range.end <= self.window.len()).then_some(range)
    }

    fn left(&self) -> usize {
        usize::try_from(self.end - self.position).unwrap_or(usize::MAX)
    }

    /// Up to 61 bytes at the position.
    fn head(&mut self) -> Result<&[u8], LogError> {
        let wanted = HEADER_LENGTH.min(self.left());
        if self.window_range(self.position, wanted).is_none() {
            self.window.resize(self.window_size.min(self.left()), 0);
            let read = self.file.read_at(self.position, &mut self.window);
            let read = read.at("read", &self.path, self.position)?;
            self.window.truncate(read);
            self.window_at = self.position;
        }
        let cut = || {
            LogError::corrupt(
                &self.path,
                self.position,
                "the file is shorter than expected and may have been truncated",
            )
        };
        self.window_range(self.position, wanted).map(|range| &self.window[range]).ok_or_else(cut)
    }
}

/// The batch at `position`, without its neighbours; an error as of [`Scanner::next`].
pub(crate) fn batch_at(
    file: &dyn StoreFile,
    path: &Path,
    position: u64,
    end: u64,
) -> Result<Located, LogError> {
    located(header_at(file, path, position)?, path, position, end)
}

/// The header at `position`; none where the file ends before it does.
pub(crate) fn header_at(
    file: &dyn StoreFile,
    path: &Path,
    position: u64,
) -> Result<Option<BatchHeader>, LogError> {
    let mut head = [0; HEADER_LENGTH];
    let read = file.read_at(position, &mut head).at("read", path, position)?;
    Ok(BatchHeader::peek(&head[..read]))
}

/// The batch of `header` at `position`, before `end`.
fn located(header: Option<BatchHeader>, path: &Path, position: u64, end: u64) -> Result<Located, LogError> {
    let header = header.ok_or_else(|| LogError::corrupt(path, position, "a batch header is truncated"))?;
    let base_offset = header.base_offset;
    let wrong = |source| LogError::damaged(path, position, source);
    if header.magic != MAGIC {
        return Err(wrong(BatchError::UnknownMagic { base_offset, magic: header.magic }));
    }
    let size = header.total_size().filter(|size| *size as u64 <= end.saturating_sub(position));
    let length = header.batch_length;
    let size = size.ok_or_else(|| wrong(BatchError::InvalidLength { base_offset, length }))?;
    Ok(Located { position, size, header })
}

/// `length` bytes at `position`; an error when the file is shorter.
pub(crate) fn read_exactly(
    file: &dyn StoreFile,
    path: &Path,
    position: u64,
    length: usize,
) -> Result<Bytes, LogError> {
    let mut buffer = BytesMut::zeroed(length);
    let read = file.read_at(position, &mut buffer).at("read", path, position)?;
    if read < length {
        return Err(LogError::corrupt(
            path,
            position,
            "the file is shorter than expected and may have been truncated",
        ));
    }
    Ok(buffer.freeze())
}

/// A batch whose checksum fits.
pub(crate) fn checked(bytes: Bytes, path: &Path, position: u64) -> Result<ClosedBatch, LogError> {
    let wrong = |source| LogError::damaged(path, position, source);
    let batch = ClosedBatch::new(bytes).map_err(wrong)?;
    batch.verify_crc().map_err(|error| wrong(error.into()))?;
    Ok(batch)
}
