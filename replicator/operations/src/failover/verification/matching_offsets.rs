//! Which offsets of both sides belong together: by the flow's offset map, and by the records themselves where it does not reach.

use std::ops::Range;

use strait_client::ListOffsetsAt;
use strait_failover::verification::{Rules, Search, marks};
use strait_replicator_flow::flow::{CopiedPartition, Direction, StoredCopy};

use super::log::{Log, LogError};

/// Records of one side that are looked for at the other.
const WANTED: usize = 256;
/// Records that are looked through for them.
const MOST_RECORDS: usize = 300_000;
/// Offsets before the place that a time leads to, as records are not always in the order of their times.
const BEFORE: i64 = 1_000;

/// A partition at both sides.
pub(super) struct MatchingOffsets<'a> {
    pub(super) copy: &'a StoredCopy,
    pub(super) copied: &'a CopiedPartition,
    pub(super) source: &'a Log,
    pub(super) target: &'a Log,
    pub(super) rules: &'a Rules,
    /// Where both logs begin now.
    pub(super) begin: (i64, i64),
    /// What is compared ends here.
    pub(super) end: (i64, i64),
}

/// Where both sides continue.
#[derive(Clone, Copy, Debug)]
pub(super) struct OffsetPair {
    pub(super) source: i64,
    pub(super) target: i64,
    /// Records before it that only the target has there are in the source, at another place.
    pub(super) are_doubled: bool,
}

/// A record that both logs have.
struct Found {
    /// In the log whose records were wanted, and in the one that was searched.
    offsets: (i64, i64),
    /// Where the searched log should have the first wanted record. Markers take offsets too, so this is found by counting records.
    start: i64,
}

impl MatchingOffsets<'_> {
    /// Whether the offset map has an offset of the source.
    pub(super) fn is_mapped(&self, source: i64) -> bool {
        source >= self.copied.begin.source
    }

    /// Where a comparison from an offset of the source on begins: later where the target no longer has such old records. Nothing where the
    /// target has none of them.
    pub(super) async fn begin_at(&self, source: i64) -> Result<Option<(i64, i64)>, LogError> {
        if !self.is_mapped(source) {
            return self.by_records(source).await;
        }
        let Some(target) = self.to_target(source).await else { return Ok(None) };
        if target >= self.begin.1 {
            return Ok(Some((source, target)));
        }
        let first = self.to_source(self.begin.1).await;
        Ok(first.map(|first| (first.max(source), self.begin.1)))
    }

    /// The end at the target of what the source has below an offset.
    pub(super) async fn end_at(&self, source: i64) -> Result<Option<i64>, LogError> {
        if source >= self.end.0 {
            return Ok(Some(self.end.1));
        }
        if source == self.copied.begin.source {
            return Ok(Some(self.copied.begin.target));
        }
        if self.is_mapped(source) {
            return Ok(self.to_target(source).await);
        }
        Ok(self.by_records(source).await?.map(|(_, target)| target))
    }

    /// Where both sides match again after a long difference at these offsets.
    pub(super) async fn after(&self, (source, target): (i64, i64)) -> Result<Option<OffsetPair>, LogError> {
        if self.is_mapped(source) {
            if let Some(later) = self.to_target(source).await.filter(|later| *later > target) {
                let are_doubled = self.has_before(source, target).await?;
                return Ok(Some(OffsetPair { source, target: later, are_doubled }));
            }
            let later = self.to_source(target).await.filter(|later| *later > source);
            return Ok(later.map(|later| OffsetPair { source: later, target, are_doubled: false }));
        }
        let (ours, theirs) = (source..self.copied.begin.source, target..self.copied.begin.target);
        if let Some((source, target)) =
            self.find(self.source, ours.clone(), self.target, theirs.clone()).await?
        {
            let are_doubled = self.has_before(source, theirs.start).await?;
            return Ok(Some(OffsetPair { source, target, are_doubled }));
        }
        let found = self.find(self.target, theirs, self.source, ours).await?;
        Ok(found.map(|(target, source)| OffsetPair { source, target, are_doubled: false }))
    }

    /// Whether the target's last records before the offset map begins are copies of these source offsets. The flow has then
    /// copied those offsets a second time, as it does after a reset to an earlier offset.
    pub(super) async fn has_earlier_copy_of(&self, source: Range<i64>) -> Result<bool, LogError> {
        let seam = self.copied.begin.target;
        let last = self.begin.1.max(seam - WANTED as i64)..seam;
        if last.is_empty() || source.is_empty() {
            return Ok(false);
        }
        let within = self.near(self.target, &last, self.source, &source).await?;
        Ok(self.find(self.target, last, self.source, within).await?.is_some())
    }

    async fn to_target(&self, source: i64) -> Option<i64> {
        self.copy.offsets.exact(Direction::ToTarget, &self.copied.name, source).await
    }

    async fn to_source(&self, target: i64) -> Option<i64> {
        self.copy.offsets.exact(Direction::ToSource, &self.copied.name, target).await
    }

    /// Whether records of the target from an offset on are in the source shortly before another.
    async fn has_before(&self, source: i64, target: i64) -> Result<bool, LogError> {
        let before = self.begin.0.max(source - MOST_RECORDS as i64)..source;
        Ok(self.find(self.target, target..self.end.1, self.source, before).await?.is_some())
    }

    /// The first records behind an offset of the source are looked for at the target, else the target's first ones at the source.
    async fn by_records(&self, source: i64) -> Result<Option<(i64, i64)>, LogError> {
        let ours = source..self.copied.begin.source;
        let theirs = self.begin.1..self.copied.begin.target;
        let from = self.near(self.source, &ours, self.target, &theirs).await?;
        if let Some(found) = self.search(self.source, ours.clone(), self.target, from).await? {
            return Ok(Some((source, found.start)));
        }
        let from = self.near(self.target, &theirs, self.source, &ours).await?;
        let found = self.search(self.target, theirs.clone(), self.source, from).await?;
        Ok(found.map(|found| (found.start, theirs.start)))
    }

    /// Offsets of `log` from the time on that the first record of `wanted` has.
    async fn near(
        &self,
        of: &Log,
        wanted: &Range<i64>,
        log: &Log,
        within: &Range<i64>,
    ) -> Result<Range<i64>, LogError> {
        let first = of.first_marks(self.rules, wanted.clone(), 1).await?.first().copied();
        let Some(first) = first.filter(|first| first.time_ms >= 0 && !self.rules.ignores_times) else {
            return Ok(within.clone());
        };
        let offset = log.offset(ListOffsetsAt::Timestamp(first.time_ms)).await?;
        let offset = if offset < 0 { within.start } else { offset - BEFORE };
        // `within` is empty if retention has passed its end.
        Ok(offset.min(within.end).max(within.start)..within.end)
    }

    /// Looks for the first records of one log in the other. Gives the offsets of one that both have, that of `of` first.
    async fn find(
        &self,
        of: &Log,
        wanted: Range<i64>,
        log: &Log,
        within: Range<i64>,
    ) -> Result<Option<(i64, i64)>, LogError> {
        Ok(self.search(of, wanted, log, within).await?.map(|found| found.offsets))
    }

    async fn search(
        &self,
        of: &Log,
        wanted: Range<i64>,
        log: &Log,
        within: Range<i64>,
    ) -> Result<Option<Found>, LogError> {
        let wanted = of.first_marks(self.rules, wanted, WANTED).await?;
        let (mut search, mut passed) = (Search::new(wanted.clone()), Vec::new());
        if search.is_empty() {
            return Ok(None);
        }
        let (mut reading, mut looked_at) = (log.read(within.start, within.end), 0);
        while looked_at < MOST_RECORDS
            && let Some((batches, _)) = reading.next().await?
        {
            for batch in batches {
                let marks = marks(&batch, self.rules).map_err(|source| log.wrong(within.start, source))?;
                looked_at += marks.len();
                for mark in marks.into_iter().filter(|mark| within.contains(&mark.offset)) {
                    passed.push(mark.offset);
                    let Some(offsets) = search.push(mark) else { continue };
                    let records_before = wanted.partition_point(|mark| mark.offset < offsets.0);
                    let first =
                        passed.partition_point(|offset| *offset < offsets.1).saturating_sub(records_before);
                    return Ok(Some(Found {
                        offsets,
                        start: passed.get(first).copied().unwrap_or(offsets.1),
                    }));
                }
            }
            tokio::task::yield_now().await;
        }
        Ok(None)
    }
}
