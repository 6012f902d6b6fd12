//! Partitions that wait at a source offset for something that another task or another flow will do.

use super::CopyTask;

/// Ticks after which a waiting partition is fetched again anyway, because the obstacle may be gone or may have been skipped.
const RETRY_TICKS: u64 = 50;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// The record has this schema id, which cannot be translated yet.
    Schema(i32),
    /// The flow that writes to the source has not deleted its fillers yet, or is still filling a hole.
    Padding,
}

/// A source offset that cannot be copied yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct Awaited {
    offset: i64,
    cause: Cause,
    /// Nothing is fetched for now.
    is_holding: bool,
}

impl Awaited {
    pub(super) fn detail(self) -> String {
        let offset = self.offset;
        match self.cause {
            Cause::Schema(id) => format!(
                "the record at source offset {offset} has schema id {id}, for which the target has no id yet. If this lasts, look at \
                 `schemas` in the flow's status, and check that the flow copies a subject with this id"
            ),
            Cause::Padding => format!(
                "the source partition has fillers from offset {offset} on, because another flow is padding it; the copy continues when \
                 that flow has finished"
            ),
        }
    }
}

impl CopyTask {
    /// The records before this offset are still written.
    pub(super) fn await_at(&mut self, index: usize, offset: i64, cause: Cause) {
        let before = self.with_partition(index, |copied| {
            copied.is_asking = true;
            copied.awaited.replace(Awaited { offset, cause, is_holding: true })
        });
        self.awaiting.insert(index);
        if let Cause::Schema(id) = cause {
            self.context
                .schema_ids
                .on_missed(id, before.flatten().is_none_or(|before| before.cause != cause));
        }
    }

    pub(super) fn resume_awaiting(&mut self) {
        let is_retry_due = self.is_due(RETRY_TICKS);
        for index in self.awaiting.clone() {
            let ids = self.context.schema_ids.ids.borrow().clone();
            let still_waits = self.with_partition(index, |copied| {
                let awaited = copied.awaited?;
                let is_over = matches!(awaited.cause, Cause::Schema(id) if ids.contains_key(&id))
                    || copied.replicator.position().source_offset > awaited.offset;
                let is_holding = awaited.is_holding && !is_over && !is_retry_due;
                if awaited.is_holding && !is_holding {
                    copied.is_asking = false;
                    copied.end_ranges();
                }
                copied.awaited = (!is_over).then_some(Awaited { is_holding, ..awaited });
                copied.awaited
            });
            if still_waits.flatten().is_none() {
                self.awaiting.remove(&index);
            }
        }
    }
}
