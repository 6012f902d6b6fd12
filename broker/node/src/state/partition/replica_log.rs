//! A log and its producers as the rules of replication see them: whatever changes the one keeps the other in step.

use strait_broker_core::producer_state::Producers;
use strait_broker_core::replica::{EpochEnd, LogOffsets, ReplicaLog};
use strait_broker_log::{LogError, PartitionLog};
use strait_wire::batch::{ClosedBatch, marker_in};

use super::producers::{index_aborted, keep_snapshot, replay};
use crate::system::clock::now_ms;
use crate::system::threads::blocking;

pub(super) struct LocalLog<'a> {
    pub(super) log: &'a mut PartitionLog,
    pub(super) producers: &'a mut Producers,
    pub(super) first_dirty: &'a mut i64,
}

impl ReplicaLog for LocalLog<'_> {
    type Error = LogError;

    fn offsets(&self) -> LogOffsets {
        LogOffsets {
            start: self.log.start_offset(),
            high_watermark: self.log.high_watermark(),
            stored_end: self.log.stored_end(),
            end: self.log.end_offset(),
        }
    }

    fn last_epoch(&self) -> Option<i32> {
        self.log.last_record_epoch()
    }

    fn epoch_end(&self, epoch: i32) -> Option<EpochEnd> {
        EpochEnd::known(self.log.epoch_end_offset(epoch))
    }

    fn begin_epoch(&mut self, epoch: i32) {
        self.log.assign_epoch(epoch, self.log.end_offset());
    }

    fn set_high_watermark(&mut self, offset: i64) {
        self.log.set_high_watermark(offset);
        self.producers.high_watermark_moved(offset);
    }

    fn set_start(&mut self, offset: i64) -> Result<(), LogError> {
        self.log.delete_until(offset)?;
        self.producers.log_start_moved(offset);
        Ok(())
    }

    fn append(&mut self, mut batches: &[ClosedBatch]) -> Result<(), LogError> {
        while !batches.is_empty() {
            let infos = self.log.append_replicated(batches, now_ms())?;
            if let Some(rolled_at) = infos.first().and_then(|info| info.rolled_at) {
                keep_snapshot(self.log, self.producers, rolled_at);
            }
            let (written, rest) = batches.split_at(infos.len());
            for batch in written {
                index_aborted(
                    self.log,
                    self.producers.replay(batch.header(), marker_in(batch).ok().flatten()),
                );
            }
            batches = rest;
        }
        Ok(())
    }

    fn truncate_to(&mut self, offset: i64) -> Result<(), LogError> {
        self.truncate(|log| log.truncate_to(offset))
    }

    fn truncate_fully(&mut self, start: i64) -> Result<(), LogError> {
        self.truncate(|log| log.truncate_fully(start))
    }
}

impl LocalLog<'_> {
    /// After an error files and producers may disagree, so the log takes nothing until the next start has recovered it.
    fn truncate(
        &mut self,
        truncate: impl FnOnce(&mut PartitionLog) -> Result<(), LogError>,
    ) -> Result<(), LogError> {
        let LogOffsets { high_watermark, end: from, .. } = self.offsets();
        let replayed = blocking(|| truncate(self.log).and_then(|()| replay(self.log)));
        *self.producers = replayed.inspect_err(|_| self.log.set_offline())?;
        let (folder, to) = (self.log.folder().display(), self.log.end_offset());
        *self.first_dirty = to.min(*self.first_dirty);
        if to < high_watermark {
            tracing::warn!(%folder, from, to, high_watermark, "truncated the replica's log below its high watermark; committed records may have been lost");
        } else {
            tracing::info!(%folder, from, to, "truncated the replica's log to match the leader");
        }
        Ok(())
    }
}
