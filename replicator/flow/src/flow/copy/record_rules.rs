//! What follows from a topic's record rules: filtered records are counted, and a partition waits at a schema id that is not known yet.

use super::CopyTask;

/// Ticks after which a waiting partition is fetched again anyway, because an operator may have skipped the record.
const RETRY_TICKS: u64 = 50;

/// A record whose schema id cannot be translated yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct AwaitedSchema {
    offset: i64,
    id: i32,
    /// Nothing is fetched for now.
    is_holding: bool,
}

impl AwaitedSchema {
    pub(super) fn detail(self) -> String {
        format!(
            "the record at source offset {} has schema id {}, for which the target has no id yet. If this lasts, look at `schemas` in \
             the flow's status, and check that the flow copies a subject with this id",
            self.offset, self.id
        )
    }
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

    /// The records before this one are still written.
    pub(super) fn await_schema(&mut self, index: usize, offset: i64, id: i32) {
        let awaited = AwaitedSchema { offset, id, is_holding: true };
        let before = self.with_partition(index, |copied| {
            copied.is_asking = true;
            copied.awaited_schema.replace(awaited)
        });
        self.awaiting_schemas.insert(index);
        if before.flatten().is_none_or(|before| before.id != id) {
            self.context.schema_ids.missed.notify_one();
        }
    }

    pub(super) fn resume_for_schemas(&mut self) {
        let is_retry_due = self.is_due(RETRY_TICKS);
        for index in self.awaiting_schemas.clone() {
            let ids = self.context.schema_ids.ids.borrow().clone();
            let still_waits = self.with_partition(index, |copied| {
                let awaited = copied.awaited_schema?;
                let is_over = ids.contains_key(&awaited.id)
                    || copied.replicator.position().source_offset > awaited.offset;
                let is_holding = awaited.is_holding && !is_over && !is_retry_due;
                if awaited.is_holding && !is_holding {
                    copied.is_asking = false;
                    copied.end_ranges();
                }
                copied.awaited_schema = (!is_over).then_some(AwaitedSchema { is_holding, ..awaited });
                copied.awaited_schema
            });
            if still_waits.flatten().is_none() {
                self.awaiting_schemas.remove(&index);
            }
        }
    }
}
