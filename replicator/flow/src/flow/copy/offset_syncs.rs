//! Offset syncs for MirrorMaker 2's tools: the last record of each partition that moved, some times a second.
//!
//! A reader of them takes the newest sync at or before an offset, and adds one unless it is equal. So a sync names a
//! record that was copied, never a place where none is yet.

use strait_wire::mm2::OffsetSync;
use tracing::warn;

use super::changed::Changed;
use super::partition::CopiedPartition;
use super::{CopyTask, Event, TICK};
use crate::clock::unix_ms;
use crate::internal_topic::{InternalTopicError, KeyedRecord};
use crate::last_failure::LastFailure;

/// Ticks between syncs of a partition.
const INTERVAL_TICKS: u64 = 2;
/// Syncs in one write; the other partitions follow in the next.
const AT_ONCE: usize = 2_000;
/// Ticks until a topic that was refused is tried again.
const REFUSED_TICKS: u64 = 60_000 / (TICK.as_millis() as u64);

/// Syncs on their way.
#[derive(Default)]
pub(super) struct OffsetSyncs {
    is_writing: bool,
    resume_at_tick: u64,
    last_failure: LastFailure,
}

impl CopyTask {
    pub(super) fn publish_offset_syncs(&mut self) {
        let is_due = self.is_due(INTERVAL_TICKS) && self.ticks >= self.offset_syncs.resume_at_tick;
        if !is_due || self.news.offset_syncs.is_empty() || self.offset_syncs.is_writing || !self.owns_flow() {
            return;
        }
        let Some(topic) = self.context.offset_syncs.clone() else {
            self.news.offset_syncs = Changed::default();
            return;
        };
        let records = self.due_offset_syncs();
        if records.is_empty() {
            return;
        }
        self.offset_syncs.is_writing = true;
        self.events.push(Box::pin(async move {
            Event::OffsetSyncsWritten(topic.write(&records, unix_ms()).await.map(drop))
        }));
    }

    fn due_offset_syncs(&mut self) -> Vec<KeyedRecord> {
        let mut records = Vec::new();
        while records.len() < AT_ONCE && !self.news.offset_syncs.is_empty() {
            let changed = self.news.offset_syncs.take(AT_ONCE - records.len()).into_iter();
            let syncs =
                changed.filter_map(|index| Some(self.copied[index].as_mut()?.take_offset_sync()?.encode()));
            records.extend(syncs.map(|record| (record.key, Some(record.value))));
        }
        records
    }

    pub(super) fn on_offset_syncs_written(&mut self, result: Result<(), InternalTopicError>) {
        self.offset_syncs.is_writing = false;
        let Err(error) = result else {
            self.offset_syncs.last_failure.end();
            return;
        };
        if error.is_unauthorized() {
            self.offset_syncs.resume_at_tick = self.ticks + REFUSED_TICKS;
        }
        if let Some(error) = self.offset_syncs.last_failure.news(&error) {
            warn!(flow = %self.context.flow.id(), error, "failed to write to MirrorMaker 2's offset-syncs topic, retrying");
        }
    }
}

impl CopiedPartition {
    /// The last copied record, if it is another than the last time.
    fn take_offset_sync(&mut self) -> Option<OffsetSync> {
        let last = self.replicator.last_copied()?;
        if self.synced == Some(last) {
            return None;
        }
        self.synced = Some(last);
        let (upstream_offset, downstream_offset) = last;
        let name = &self.assignment.name;
        Some(OffsetSync {
            topic: name.topic.clone(),
            partition: name.partition,
            upstream_offset,
            downstream_offset,
        })
    }
}
