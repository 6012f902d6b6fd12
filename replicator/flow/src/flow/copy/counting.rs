//! What the copy task counts for metrics.

use strait_replicator_core::copy::Progress;
use strait_wire::batch::StampedBatch;

use super::{CopyTask, Taken};
use crate::clock::unix_ms;
use crate::status::{ErrorKind, SentBatch};

/// Where the header of a batch has the time of its newest record.
const MAX_TIMESTAMP: std::ops::Range<usize> = 35..43;

/// A batch that is sent now.
pub(super) fn sent(batch: &StampedBatch, sent_ms: i64) -> SentBatch {
    let newest = batch.head.get(MAX_TIMESTAMP).and_then(|bytes| bytes.try_into().ok());
    SentBatch { newest_ms: newest.map_or(-1, i64::from_be_bytes), sent_ms }
}

impl CopyTask {
    pub(super) fn count_filtered(&mut self, index: usize) {
        let filtered =
            self.copied[index].as_mut().map_or(0, |copied| copied.rewriter.editor().take_filtered());
        if filtered > 0 {
            self.context
                .status
                .update(&self.context.flow.id(), |status| status.filtered_records_total += filtered);
        }
    }

    /// Records of a partition are at the target for good.
    pub(super) fn count_copied(&mut self, index: usize, progress: Progress) {
        self.totals.add(progress);
        let Some(copied) = self.copied[index].as_ref().filter(|_| progress != Progress::default()) else {
            return;
        };
        let records = u64::try_from(progress.records).unwrap_or(0);
        copied.traffic.copied(records, progress.bytes as u64, unix_ms());
    }

    /// The target acknowledged a batch. Without a time it has no latency.
    pub(super) fn count_latency(&self, taken: &Taken, now_ms: i64) {
        if taken.batch.newest_ms < 0 {
            return;
        }
        let latency_ms = (now_ms - taken.batch.newest_ms).max(0);
        self.traffic.latency.observe(latency_ms as f64 / 1_000.0);
        if let Some(copied) = self.copied[taken.index].as_ref() {
            copied.traffic.acknowledged(taken.batch, now_ms);
        }
    }

    pub(super) fn count_source_error(&self, error: &impl ErrorKind) {
        self.context.status.count_error(&self.context.flow.source, error.kind());
    }

    pub(super) fn count_target_error(&self, error: &impl ErrorKind) {
        self.context.status.count_error(&self.context.flow.target, error.kind());
    }
}
