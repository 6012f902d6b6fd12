//! Records of the source that are gone before they were copied, with policies that let the partition continue
//! (`flow/copy/losses.rs`).

use std::rc::Rc;

use super::copy::Copy;

impl Copy {
    /// The position is outside the source's log, or its history changed: asks where the log begins and ends.
    pub(super) async fn ask_source_range(self: &Rc<Self>, index: usize, epoch_end: Option<i64>) {
        self.with(index, |copied| copied.is_asking = true);
        let place = self.partitions.borrow()[index].place.clone();
        let range = self.context.fetches.call(move |cluster| {
            let partition = cluster.partition(&place);
            (partition.start, partition.high_watermark)
        });
        let range = range.await;
        let offset = self.with(index, |copied| {
            copied.is_asking = false;
            copied.replicator.fetch_offset()
        });
        let (Some(offset), Ok((log_start, log_end))) = (offset, range) else { return };
        match epoch_end {
            Some(end_offset) if log_end > end_offset => self.continue_at(index, end_offset),
            _ if log_start > offset => self.on_retention_gap(index, log_start),
            _ if log_end < offset => self.continue_at(index, log_end),
            _ => {}
        }
    }

    fn on_retention_gap(&self, index: usize, log_start: i64) {
        let flow = &self.context.flow;
        self.with(index, |copied| {
            flow.history.meet_retention(&copied.place);
            let repeated = copied.replicator.repeated();
            if let Some((first, last)) = copied.replicator.on_retention_gap(log_start) {
                self.context.note(|| format!("{:?}: {first} to {last} were deleted", copied.place));
                flow.history.lose(&flow.id, &copied.place, first, last);
            }
            flow.report_repeats(&copied.place, copied.replicator.repeated() - repeated);
            if copied.replicator.state().is_stopped() {
                // What of it the target has can't be counted: a person lets the partition continue behind it.
                let position = copied.replicator.position().source_offset;
                flow.history.lose(&flow.id, &copied.place, position, log_start - 1);
                flow.resets.borrow_mut().insert(copied.place.clone(), log_start);
            }
        });
    }

    /// The log was truncated, and may have grown again with other records.
    fn continue_at(&self, index: usize, source_offset: i64) {
        let now = self.now();
        self.with(index, |copied| {
            self.context.note(|| format!("{:?}: the source was truncated to {source_offset}", copied.place));
            copied.replicator.move_to(source_offset);
            copied.replicator.resume(now);
        });
    }
}
