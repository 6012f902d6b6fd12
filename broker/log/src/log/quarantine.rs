//! Quarantine files of a recovery: damaged bytes, and batches that can't follow those before them.

use std::ops::Range;
use std::path::{Path, PathBuf};

use super::PartitionLog;
use crate::cleaner::swap;
use crate::damage::Damage;
use crate::error::{At, LogError};
use crate::names::{self, CLEANED};
use crate::scan::read_exactly;
use crate::segment::{Lengths, Segment, SegmentRange, TrailingBytes};
use crate::store::StoreFile;

/// Bytes that are copied at once.
const CHUNK: u64 = 1 << 20;

impl PartitionLog {
    /// Damage that was found when the log was opened; given once.
    pub fn take_damages(&mut self) -> Vec<Damage> {
        std::mem::take(&mut self.damages)
    }

    /// Reports batches that were damaged and are repaired.
    pub(super) fn report_repaired(&mut self, index: usize, repaired: &[SegmentRange]) {
        let path = self.segments[index].path();
        self.damages.extend(repaired.iter().map(|SegmentRange { bytes, offsets }| Damage::Repaired {
            path: path.to_owned(),
            position: bytes.start,
            from: offsets.start,
            to: offsets.end,
        }));
    }

    /// Moves damage out of a segment, which then has whole batches only. After a crash the old segment is there or the new
    /// one.
    pub(super) fn take_out(&mut self, index: usize, holes: &[SegmentRange]) -> Result<(), LogError> {
        let path = self.segments[index].path().to_owned();
        for SegmentRange { bytes, offsets } in holes {
            let (position, from, to) = (bytes.start, offsets.start, offsets.end);
            let quarantine = self.copy_to_quarantine(index, bytes.clone(), from)?;
            self.damages.push(Damage::Unreadable { path: path.clone(), position, from, to, quarantine });
        }
        let base_offset = self.segments[index].base_offset();
        let cleaned = names::offset_file(&self.folder, base_offset, &format!("{}{CLEANED}", names::LOG));
        let written = self.copy_between(index, holes, &cleaned);
        if written.is_err() {
            // Room that others need.
            let _ = self.store.remove(&cleaned);
        }
        let log = written?;
        let files = self.segments[index].files();
        let (store, folder) = (self.store.clone(), self.folder.clone());
        swap(store.as_ref(), &folder, base_offset, || self.discard(&files))?;
        self.segments[index] =
            Segment::open(store, &folder, base_offset, Lengths { log, ..Lengths::default() })?;
        Ok(())
    }

    /// Copies the bytes between damaged ones, flushed. Returns their number.
    fn copy_between(&self, index: usize, holes: &[SegmentRange], path: &Path) -> Result<u64, LogError> {
        let file = self.store.open_to_write(path).at("open", path, 0)?;
        file.truncate(0).at("truncate", path, 0)?;
        let length = self.segments[index].reader()?.length().at("stat", self.segments[index].path(), 0)?;
        let begins = std::iter::once(0).chain(holes.iter().map(|hole| hole.bytes.end));
        let ends = holes.iter().map(|hole| hole.bytes.start).chain(std::iter::once(length));
        let mut copied = 0;
        for (begin, end) in begins.zip(ends) {
            self.copy(index, begin..end, file.as_ref(), (path, copied))?;
            copied += end - begin;
        }
        file.sync().at("flush", path, 0)?;
        Ok(copied)
    }

    /// Truncates a segment after its last batch, and reports what is missing before the next. What is damaged, or had been
    /// flushed, is copied first; the torn end of the last write is not. Whether bytes were cut.
    pub(super) fn end_segment(
        &mut self,
        index: usize,
        rest: Option<&TrailingBytes>,
    ) -> Result<bool, LogError> {
        let (from, next) = (self.end_offset, self.next_base(index));
        let (path, position) = (self.segments[index].path().to_owned(), self.segments[index].size());
        let damaged_to = rest.and_then(|rest| rest.damaged_to);
        let is_needed = next.is_some() || from < self.recovery_point;
        let to = next.filter(|next| *next > from).or(damaged_to);
        let is_kept = |rest: &&TrailingBytes| !rest.is_zeros && (is_needed || rest.damaged_to.is_some());
        if let Some(rest) = rest.filter(is_kept) {
            if is_needed {
                self.ensure_may_cut(&path, position)?;
            }
            let quarantine = self.copy_to_quarantine(index, rest.bytes.clone(), from)?;
            self.damages.push(match to {
                Some(to) => Damage::Unreadable { path, position, from, to, quarantine },
                None => Damage::Quarantined { path, position, from, quarantine },
            });
        } else if let Some(to) = to.filter(|_| !self.config.cleanup_policy.compact)
            && !self.was_quarantined(from)?
        {
            self.ensure_may_cut(&path, position)?;
            self.damages.push(Damage::Missing { path, position, from, to });
        }
        if rest.is_some() {
            self.segments[index].cut()?;
        }
        if let Some(to) = damaged_to.filter(|_| next.is_none()) {
            // A consumer that read the batch before it was damaged committed an offset after it.
            self.begin_behind(to)?;
        }
        Ok(rest.is_some())
    }

    /// Adds an active segment.
    pub(super) fn begin_behind(&mut self, offset: i64) -> Result<(), LogError> {
        let segment = Segment::create(self.store.clone(), &self.folder, offset, self.now_ms)?;
        self.segments.push(segment);
        self.note_new_names();
        self.sync_names()
    }

    /// Renames the records of a segment that can't follow what is before it.
    pub(super) fn quarantine_segment(&mut self, segment: &Segment) -> Result<(), LogError> {
        if segment.size() > 0 {
            let (path, position, from) = (segment.path().to_owned(), 0, segment.base_offset());
            self.ensure_may_cut(&path, position)?;
            let quarantine = self.unused_name(from)?;
            self.store.rename(&path, &quarantine).at("rename", &path, 0)?;
            self.damages.push(Damage::Quarantined { path, position, from, quarantine });
        }
        self.remove_files(segment)
    }

    /// Continues after flushed records that are lost: a new record with an old offset would be skipped by groups that
    /// committed a later one. A replica fetches them again instead.
    pub(super) fn report_missing(&mut self) -> Result<(), LogError> {
        let (from, to) = (self.end_offset, self.recovery_point);
        let (path, position) = (self.active().path().to_owned(), self.active().size());
        self.ensure_may_cut(&path, position)?;
        self.damages.push(Damage::Missing { path, position, from, to });
        if self.is_replica {
            self.lower_recovery_point(from);
            return Ok(());
        }
        self.end_offset = to;
        // The next start finds the end of the log by its name.
        self.begin_segment(to, self.now_ms).map(drop)
    }

    pub(super) fn ensure_may_cut(&self, path: &Path, position: u64) -> Result<(), LogError> {
        match self.config.refuses_damage {
            true => Err(LogError::corrupt(
                path,
                position,
                "records that had been flushed to disk can no longer be read",
            )),
            false => Ok(()),
        }
    }

    /// Copies bytes of a segment into a file next to the log, flushed.
    pub(super) fn copy_to_quarantine(
        &self,
        index: usize,
        bytes: Range<u64>,
        offset: i64,
    ) -> Result<PathBuf, LogError> {
        let quarantine = self.unused_name(offset)?;
        let to = self.store.open_to_write(&quarantine).at("open", &quarantine, 0)?;
        self.copy(index, bytes, to.as_ref(), (&quarantine, 0))?;
        to.sync().at("flush", &quarantine, 0)?;
        self.store.sync_folder(&self.folder).at("flush", &self.folder, 0)?;
        Ok(quarantine)
    }

    /// Copies bytes of a segment to a position of another file.
    fn copy(
        &self,
        index: usize,
        mut bytes: Range<u64>,
        to: &dyn StoreFile,
        (path, mut position): (&Path, u64),
    ) -> Result<(), LogError> {
        let segment = &self.segments[index];
        let from = segment.reader()?;
        while !bytes.is_empty() {
            let chunk = usize::try_from(CHUNK.min(bytes.end - bytes.start)).unwrap_or(0);
            let read = read_exactly(from.as_ref(), segment.path(), bytes.start, chunk)?;
            to.write_at(position, &[read]).at("append to", path, position)?;
            bytes.start += chunk as u64;
            position += chunk as u64;
        }
        Ok(())
    }

    /// An earlier start reported what is missing from `offset` on. A replica may have fetched and lost it again since.
    pub(super) fn was_quarantined(&self, offset: i64) -> Result<bool, LogError> {
        if self.is_replica && offset >= self.recovery_point {
            return Ok(false);
        }
        Ok(self.unused_name(offset)? != names::offset_file(&self.folder, offset, names::QUARANTINE))
    }

    /// `<offset>.aside`, with a number after it where that is taken.
    fn unused_name(&self, offset: i64) -> Result<PathBuf, LogError> {
        let entries = self.store.list(&self.folder).at("list", &self.folder, 0)?;
        let mut path = names::offset_file(&self.folder, offset, names::QUARANTINE);
        let mut number = 0;
        while entries.iter().any(|entry| path.ends_with(&entry.name)) {
            number += 1;
            path = names::offset_file(&self.folder, offset, &format!("{}.{number}", names::QUARANTINE));
        }
        Ok(path)
    }
}
