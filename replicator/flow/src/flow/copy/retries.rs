//! Partitions that stopped at what the target refuses are tried again when settings of the remote topic changed, and each
//! minute: the cause may be gone.

use strait_replicator_core::copy::PartitionState;
use strait_replicator_core::shares::Shard;
use tracing::info;

use super::CopyTask;
use super::partition::{CopiedPartition, Refusal};

/// Ticks between tries.
const RETRY_TICKS: u64 = 600;

impl CopiedPartition {
    /// Leaves the stop behind. What was refused is shown until the partition is past it.
    fn retry_refused(&mut self, now_ms: u64) {
        let state = self.replicator.state().clone();
        let offset = match state {
            PartitionState::Refused { first_offset, .. } => first_offset,
            _ => self.replicator.position().source_offset,
        };
        self.refusal = Some(Refusal { state, offset: offset.max(self.replicator.position().source_offset) });
        self.replicator.resume_without_refused(now_ms);
    }

    /// Stops showing a refusal whose records have been copied, or have been lost by the source.
    pub(super) fn end_refusal(&mut self, shard: &Shard) {
        let (position, end) = (self.replicator.position().source_offset, self.source.high_watermark);
        let ended = self.refusal.take_if(|refusal| position > refusal.offset || end <= refusal.offset);
        if ended.is_some_and(|refusal| position > refusal.offset) {
            let name = &self.assignment.name;
            info!(
                flow = %shard.flow, topic = %name.topic, partition = name.partition, position,
                "the target has now accepted the records that it refused before, so the partition resumes"
            );
        }
    }

    fn is_refused(&self) -> bool {
        let state = self.replicator.state();
        let is_refused = matches!(state, PartitionState::Refused { .. } | PartitionState::Poisoned { .. });
        is_refused && !self.is_setting_aside
    }
}

impl CopyTask {
    pub(super) fn retry_refused(&mut self) {
        if !self.is_due(RETRY_TICKS) {
            return;
        }
        let mut has_refused = false;
        for index in 0..self.copied.len() {
            has_refused |= self.retry_refused_partition(index);
        }
        if has_refused {
            // With the settings as they are now.
            self.context.refresh.notify_one();
        }
    }

    /// Tries again at once, if the partition stopped for what the target refuses.
    pub(super) fn retry_refused_partition(&mut self, index: usize) -> bool {
        let now_ms = self.now_ms();
        let is_refused = self.copied[index].as_ref().is_some_and(CopiedPartition::is_refused);
        if let Some(copied) = self.copied[index].as_ref().filter(|_| is_refused) {
            self.admissions.retry(&copied.assignment.target);
            self.with_partition(index, |copied| copied.retry_refused(now_ms));
        }
        is_refused
    }
}
