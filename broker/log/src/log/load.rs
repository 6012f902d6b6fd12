//! Checks of a log's files: each is compared with another or with the records. Where they differ the records are read.

use strait_wire::batch::BatchHeader;

use super::PartitionLog;
use super::open::LastShutdown;
use super::recovery::note_epoch;
use crate::epochs::EpochStart;
use crate::error::LogError;
use crate::segment::Segment;

/// An epoch without records is in the leader epoch checkpoint alone. Clients may know it, and accept no lower one: where
/// the file is lost the next leader's is higher by so much.
const UNRECORDED_EPOCHS: i32 = 100;
/// Leader epochs that are compared with the records after a clean stop.
const CHECKED_EPOCHS: usize = 4;

impl PartitionLog {
    /// Finds the log's end. Segments in `unsound`, and others whose indexes are wrong, get new ones. The log begins at
    /// `other_start` where the checkpointed start is after its end.
    pub(super) fn load(
        &mut self,
        shutdown: LastShutdown,
        other_start: i64,
        mut unsound: Vec<usize>,
    ) -> Result<(), LogError> {
        let last = self.segments.len() - 1;
        let from = if shutdown.is_clean { last } else { self.segment_of(self.recovery_point) };
        // What is recovered gets new ones anyway.
        for index in 0..from + usize::from(shutdown.is_clean) {
            if !unsound.contains(&index) && !self.has_right_indexes(index)? {
                unsound.push(index);
            }
        }
        self.find_end(shutdown, from, &unsound)?;
        if self.end_offset < self.start_offset {
            self.start_offset = other_start;
        }
        self.settle()
    }

    /// Whether the indexes of a segment that is not read are those of its records.
    fn has_right_indexes(&mut self, index: usize) -> Result<bool, LogError> {
        let end = self.next_base(index).unwrap_or(i64::MAX);
        let is_active = index + 1 == self.segments.len();
        let segment = &mut self.segments[index];
        Ok((is_active || segment.has_right_largest()?) && self.transaction_indexes.has_right(segment, end)?)
    }

    fn find_end(&mut self, shutdown: LastShutdown, from: usize, unsound: &[usize]) -> Result<(), LogError> {
        let last = self.segments.len() - 1;
        for index in unsound.iter().copied().filter(|index| *index < from) {
            // What follows was flushed and stays, even if this segment turns out to be damaged.
            self.recover_one(index)?;
            self.segments[index].replace_indexes()?;
            if self.segments.len() <= last {
                // But a replica ends here.
                return Ok(());
            }
        }
        if !shutdown.is_clean || unsound.contains(&last) {
            return self.recover(from, unsound);
        }
        match self.active().load_end() {
            Ok((end, epoch)) if [0, end].contains(&self.recovery_point) && epoch <= self.stored_epoch => {
                self.end_offset = end;
            }
            Err(error) if !error.is_damage() => return Err(error),
            // After a clean stop the files agree. Where they don't the records are read.
            _ => self.recover(last, unsound)?,
        }
        if self.epochs.latest().map(|latest| latest.epoch) > self.stored_epoch || !self.has_right_epochs()? {
            self.epochs.distrust();
        }
        Ok(())
    }

    /// Whether the newest leader epochs begin where their records do.
    fn has_right_epochs(&self) -> Result<bool, LogError> {
        for EpochStart { epoch, start_offset } in self.epochs.newest_first().take(CHECKED_EPOCHS) {
            if start_offset > self.end_offset {
                return Ok(false);
            }
            if start_offset < self.start_offset || start_offset == self.end_offset {
                continue;
            }
            let first = self.header_at(start_offset)?;
            let is_first = |first: BatchHeader| match first.base_offset <= start_offset {
                true => first.partition_leader_epoch == epoch,
                // Compaction took the first records.
                false => first.partition_leader_epoch >= epoch,
            };
            let before =
                if start_offset > self.start_offset { self.header_at(start_offset - 1)? } else { None };
            let is_new = before.is_none_or(|before| {
                before.base_offset >= start_offset || before.partition_leader_epoch < epoch
            });
            if !first.is_none_or(is_first) || !is_new {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The batch that holds `offset`, or the next one in its segment; none where that is unknown.
    fn header_at(&self, offset: i64) -> Result<Option<BatchHeader>, LogError> {
        match self.segments[self.segment_of(offset)].locate(offset) {
            Err(error) if error.is_damage() => Ok(None),
            found => Ok(found?.map(|found| found.header)),
        }
    }

    /// What holds once the end is known: nothing about offsets beyond it, and no offset of a flushed record is used again.
    fn settle(&mut self) -> Result<(), LogError> {
        self.end_offset = self.end_offset.max(self.segments.last().map_or(0, Segment::base_offset));
        if self.end_offset < self.start_offset {
            self.truncate_fully(self.start_offset)?;
        }
        if self.end_offset < self.recovery_point {
            self.report_missing()?;
        }
        if self.epochs.is_damaged() {
            self.find_epochs()?;
        } else if self.is_replica {
            self.find_earlier_epochs()?;
        }
        // An epoch that begins at the end had a leader that clients know, and no records.
        self.epochs.truncate_from_end(self.end_offset.saturating_add(1));
        self.epochs.truncate_from_start(self.start_offset);
        self.epochs.begin_at(self.start_offset);
        let end = self.end_offset;
        self.remove_snapshots(|snapshot| snapshot > end)
    }

    /// Reads the leader epochs from all batches.
    fn find_epochs(&mut self) -> Result<(), LogError> {
        self.stored_epoch = self.read_epochs(i64::MAX)?.map(|last| last.saturating_add(UNRECORDED_EPOCHS));
        Ok(())
    }

    /// Replaces the leader epochs by those of the batches before `to`. Returns the newest.
    pub(super) fn read_epochs(&mut self, to: i64) -> Result<Option<i32>, LogError> {
        self.epochs.clear();
        let mut found: Vec<BatchHeader> = Vec::new();
        self.walk(self.start_offset, to, &mut |header, _| {
            let is_new =
                found.last().is_none_or(|last| header.partition_leader_epoch > last.partition_leader_epoch);
            if is_new {
                found.push(*header);
            }
            Ok(())
        })?;
        found.iter().for_each(|header| note_epoch(&mut self.epochs, header));
        Ok(found.last().map(|last| last.partition_leader_epoch))
    }
}
