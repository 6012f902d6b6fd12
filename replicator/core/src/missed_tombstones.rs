//! Decides when a flow can have missed tombstones of a compacted partition.
//!
//! Kafka's log cleaner removes a tombstone no earlier than `delete.retention.ms` after it was appended. A flow that reads it in
//! time copies it. A flow that comes later finds only a gap in the offsets, and the target keeps the deleted key for ever. So
//! tombstones can be missing only if the flow was behind for longer than that time and then passed a gap.

use std::ops::Range;

use strait_wire::batch::{BatchError, DecompressionLimit, Entry};

/// Positions are not observed precisely enough to judge shorter delays.
const SHORTEST_DELAY_MS: i64 = 2_000;
const OPEN_LIMIT: DecompressionLimit = DecompressionLimit(64 << 20);

/// How far a partition is copied, and where the source ended at a given time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CopyProgress {
    pub position: i64,
    pub source_end: i64,
    /// When `source_end` was measured, in milliseconds since 1970.
    pub measured_at_ms: i64,
}

/// Follows one compacted partition. Every record from `checked_offset` on was appended after `caught_up_at_ms`, or the flow
/// had copied nothing before that time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TombstoneWatch {
    checked_offset: i64,
    caught_up_at_ms: i64,
    /// An end of the source that the copy has not reached yet, and when it was measured.
    awaited: Option<(i64, i64)>,
}

impl TombstoneWatch {
    /// If it is unknown when the partition was last caught up, `caught_up_at_ms` is 0.
    pub fn new(checked_offset: i64, caught_up_at_ms: i64) -> Self {
        Self { checked_offset, caught_up_at_ms, awaited: None }
    }

    /// Tombstones below this offset were copied or are accounted for in the ledger.
    pub fn checked_offset(&self) -> i64 {
        self.checked_offset
    }

    pub fn caught_up_at_ms(&self) -> i64 {
        self.caught_up_at_ms
    }

    /// Whether the cleaner may have removed tombstones that the flow has not read.
    pub fn is_overdue(&self, now_ms: i64, delete_retention_ms: i64) -> bool {
        now_ms.saturating_sub(self.caught_up_at_ms) > delete_retention_ms.max(SHORTEST_DELAY_MS)
    }

    /// The topic's `delete.retention.ms` has changed. A longer one does not bring back what the cleaner removed under the `earlier` one.
    pub fn on_retention_changed(&mut self, now_ms: i64, earlier_ms: i64) {
        if self.is_overdue(now_ms, earlier_ms) {
            (self.caught_up_at_ms, self.awaited) = (0, None);
        }
    }

    /// Takes in the progress of the copy. Returns the offsets that the flow read too late, if there are any. The caller
    /// searches them for a gap and answers with [`Self::on_complete`] or [`Self::on_gap`].
    pub fn observe(
        &mut self,
        progress: CopyProgress,
        now_ms: i64,
        delete_retention_ms: i64,
    ) -> Option<Range<i64>> {
        if progress.position > self.checked_offset && self.is_overdue(now_ms, delete_retention_ms) {
            return Some(self.checked_offset..progress.position);
        }
        self.on_complete(progress.position, progress);
        None
    }

    /// No tombstone is missing below `offset`.
    pub fn on_complete(&mut self, offset: i64, progress: CopyProgress) {
        self.checked_offset = self.checked_offset.max(offset);
        let newest = (progress.source_end, progress.measured_at_ms);
        let is_reached = |(end, _): &(i64, i64)| self.checked_offset >= *end;
        if let Some((_, at_ms)) = Some(newest).filter(is_reached).or(self.awaited.filter(is_reached)) {
            (self.caught_up_at_ms, self.awaited) = (self.caught_up_at_ms.max(at_ms), None);
        }
        if self.checked_offset < progress.source_end {
            self.awaited.get_or_insert(newest);
        }
    }

    /// The first and the last offset of the ledger entry for a gap. It extends to the end of the source, because the rest of
    /// the backlog is overdue as well.
    pub fn lost_range(gap: i64, progress: CopyProgress) -> (i64, i64) {
        (gap, progress.source_end.max(progress.position) - 1)
    }

    /// The ledger has the entry for a gap.
    pub fn on_gap(&mut self, progress: CopyProgress) {
        self.on_complete(progress.source_end.max(progress.position), progress);
    }
}

/// The result of looking for removed records in a part of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GapSearch {
    /// Records were removed at this offset, or in the batch that begins there.
    GapAt(i64),
    /// No record was removed below this offset.
    CompleteBelow(i64),
}

/// Looks for the first gap within `offsets` in the batches of one fetch response that begins there.
pub fn find_gap(
    entries: impl Iterator<Item = Result<Entry, BatchError>>,
    offsets: Range<i64>,
) -> Result<GapSearch, BatchError> {
    let mut next = offsets.start;
    for entry in entries {
        let runs = match entry? {
            Entry::Closed(batch) => {
                let header = batch.header();
                vec![(
                    header.base_offset..header.next_offset(),
                    batch.is_gap_free() || header.attributes.is_control(),
                )]
            }
            Entry::Legacy(set) => {
                set.open(OPEN_LIMIT)?.iter().map(|record| (record.offset..record.offset + 1, true)).collect()
            }
        };
        for (run, is_complete) in runs {
            if next < offsets.end && run.end > next && (run.start > next || !is_complete) {
                return Ok(GapSearch::GapAt(next));
            }
            next = next.max(run.end);
        }
    }
    Ok(GapSearch::CompleteBelow(next.min(offsets.end)))
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use strait_wire::batch::{BatchBuilder, Compression, Record, Stamp};

    use super::*;

    const RETENTION_MS: i64 = 60_000;

    fn observe(
        watch: &mut TombstoneWatch,
        position: i64,
        source_end: i64,
        now_ms: i64,
    ) -> Option<Range<i64>> {
        watch.observe(CopyProgress { position, source_end, measured_at_ms: now_ms }, now_ms, RETENTION_MS)
    }

    /// A batch that was written with `offsets`, from which the cleaner has removed the record at `removed`.
    fn batch(offsets: Range<i64>, removed: Option<i64>) -> Result<Entry, BatchError> {
        let (mut builder, key) = (BatchBuilder::new(Compression::None, 0), Some(Bytes::from_static(b"key")));
        offsets.clone().for_each(|_| builder.push(0, key.as_ref(), None, &[]));
        let written = builder.finish(Stamp::NONE, offsets.start)?;
        let kept = offsets.filter(|offset| Some(*offset) != removed);
        let record =
            |offset| Record { offset, timestamp: 0, key: key.clone(), value: None, headers: Vec::new() };
        written.retain(&kept.map(record).collect::<Vec<_>>(), None).map(Entry::Closed)
    }

    #[test]
    fn a_gap_is_a_missing_batch_or_a_missing_record_within_the_searched_offsets() {
        for (second, offsets, expected) in [
            (batch(5..9, None), 2..20, GapSearch::CompleteBelow(9)),
            (batch(7..9, None), 2..20, GapSearch::GapAt(5)),
            (batch(5..9, Some(6)), 2..20, GapSearch::GapAt(5)),
            (batch(7..9, None), 2..5, GapSearch::CompleteBelow(5)),
        ] {
            assert_eq!(
                find_gap([batch(0..5, None), second].into_iter(), offsets).expect("readable"),
                expected
            );
        }
    }

    #[test]
    fn a_copy_that_is_always_a_little_behind_is_never_searched() {
        let mut watch = TombstoneWatch::new(0, 0);
        for now_ms in (5_000..10 * RETENTION_MS).step_by(5_000) {
            assert_eq!(observe(&mut watch, now_ms - 100, now_ms, now_ms), None, "{now_ms}");
        }
    }

    #[test]
    fn only_records_that_are_read_too_late_are_searched() {
        for (resumed_at_ms, expected) in [(RETENTION_MS, None), (RETENTION_MS + 1, Some(20..30))] {
            let mut watch = TombstoneWatch::new(20, 0);
            assert_eq!(observe(&mut watch, 20, 25, 1_000), None, "the partition is paused");
            assert_eq!(observe(&mut watch, 30, 40, resumed_at_ms), expected);
        }
    }

    #[test]
    fn a_retention_that_is_raised_too_late_does_not_help() {
        let caught_up_at_ms = 100 * RETENTION_MS;
        for (stopped_ms, expected) in [(5_000, None), (5_001, Some(20..30))] {
            let (mut watch, now_ms) =
                (TombstoneWatch::new(20, caught_up_at_ms), caught_up_at_ms + stopped_ms);
            watch.on_retention_changed(now_ms, 5_000);
            assert_eq!(observe(&mut watch, 30, 30, now_ms), expected);
        }
    }

    #[test]
    fn a_long_stop_without_new_records_is_harmless() {
        let mut watch = TombstoneWatch::new(20, 0);
        assert_eq!(observe(&mut watch, 20, 20, 5 * RETENTION_MS), None);
        assert_eq!(observe(&mut watch, 30, 30, 5 * RETENTION_MS + 1), None);
    }

    #[test]
    fn a_backlog_stays_overdue_until_it_is_searched_or_in_the_ledger() {
        let (mut watch, now_ms) = (TombstoneWatch::new(20, 0), 2 * RETENTION_MS);
        let progress = CopyProgress { position: 30, source_end: 90, measured_at_ms: now_ms };
        watch.on_complete(25, progress);
        assert_eq!(observe(&mut watch, 30, 90, now_ms), Some(25..30));
        assert_eq!(TombstoneWatch::lost_range(27, progress), (27, 89));
        watch.on_gap(progress);
        assert_eq!(observe(&mut watch, 95, 95, now_ms + 1), None);
    }
}
