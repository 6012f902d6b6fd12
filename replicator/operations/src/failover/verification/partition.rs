//! One partition compared, range by range.

use std::time::Duration;

use strait_client::ListOffsetsAt;
use strait_failover::verification::{
    Comparison, Difference, DifferenceKind, End, Need, OffsetPair, PartitionProgress, PartitionVerification,
};
use strait_replicator_flow::flow::{CopiedPartition, Direction};
use tokio::time::Instant;

use super::log::{Log, LogError, Reading};
use super::matching_offsets::MatchingOffsets;
use super::whole_log;
use super::work::{HIDDEN, Logs, Opened, Work};
use super::{VerifyError, compacted};

/// Between looks at how far it is.
const SHOW_INTERVAL: Duration = Duration::from_secs(1);

impl Work<'_> {
    /// Continues with a partition until it is done, or can't be compared.
    pub(super) async fn compare(
        &self,
        copied: &CopiedPartition,
        entry: &mut PartitionVerification,
    ) -> Result<(), VerifyError> {
        entry.progress = PartitionProgress::Running;
        let compared = match self.open(copied, &entry.remote_topic).await? {
            Opened::Both(logs) => {
                let compared = self.compare_logs(copied, &logs, entry).await;
                if let Some(reason) = self.sides.schema_ids.omission(&logs.source.schema_ids) {
                    entry.leave_out(reason);
                }
                compared
            }
            Opened::SourceOnly(source) => all_lost(copied, &source, entry).await,
            Opened::NotComparable(reason) => Ok(Some(reason.to_owned())),
        };
        match compared {
            Err(error) if error.is_passing() => return Err(error),
            Err(error) => {
                (entry.progress, entry.reason) = (PartitionProgress::NotComparable, error.to_string());
            }
            Ok(Some(reason)) => (entry.progress, entry.reason) = (PartitionProgress::NotComparable, reason),
            Ok(None) => entry.progress = PartitionProgress::Done,
        }
        let has_failed = entry.tally.differences.records() > 0 || entry.why_incomplete().is_some();
        let accepted = self.sides.accepted(copied).iter().filter(|_| has_failed);
        let accepted = accepted.map(|one| {
            format!(
                "the difference {} at offsets {} to {} is accepted",
                one.reason, one.first_offset, one.last_offset
            )
        });
        let reasons =
            Some(entry.reason.clone()).filter(|reason| !reason.is_empty()).into_iter().chain(accepted);
        entry.reason = Vec::from_iter(reasons).join("; ");
        (self.show)(entry);
        Ok(())
    }

    /// Returns a reason if nothing can be compared.
    async fn compare_logs(
        &self,
        copied: &CopiedPartition,
        logs: &Logs,
        entry: &mut PartitionVerification,
    ) -> Result<Option<String>, VerifyError> {
        // A comparison that resumes has done this already, against the end that it started with.
        if entry.end.is_none() && !self.is_tail_only {
            self.account_for_ends(copied, logs, entry).await?;
        }
        if self.sides.settings(&copied.name.topic).is_compacted {
            return compacted::compare(self, copied, logs, entry).await;
        }
        let obstacle = self.compare_ranges(copied, logs, entry).await?;
        if obstacle.is_none() {
            whole_log::look_for(self, copied, logs, entry).await?;
        }
        Ok(obstacle)
    }

    /// Compares all ranges that the scope chooses. Returns a reason if nothing can be compared.
    pub(super) async fn compare_ranges(
        &self,
        copied: &CopiedPartition,
        logs: &Logs,
        entry: &mut PartitionVerification,
    ) -> Result<Option<String>, VerifyError> {
        let end = match entry.end {
            Some(end) => Some(end),
            None => self.end(copied, logs).await?,
        };
        let Some(end) = end else { return Ok(Some(HIDDEN.to_owned())) };
        if entry.end.is_none() && end.source < copied.end.source {
            let first = end.source;
            entry.leave_out(format!(
                "source offsets from {first} on cannot be compared yet, because an open transaction at the target hides their copies"
            ));
        }
        entry.end = Some(end);
        let (from, to) = self.bounds(logs, end.source).await?;
        let mut known = entry.next;
        let mut at = known.map_or(from, |next| next.source).max(self.ordered_from(copied));
        let (topic, partition) = (&copied.name.topic, copied.name.partition);
        while let Some(range) = self.scope.next_range(topic, partition, at, to) {
            let (source, target) = (&logs.source, &logs.target);
            let begin = (
                source.offset(ListOffsetsAt::Earliest).await?,
                target.offset(ListOffsetsAt::Earliest).await?,
            );
            let matching = MatchingOffsets {
                copy: &self.sides.copy,
                copied,
                source,
                target,
                rules: &logs.rules,
                begin,
                end: (end.source, end.target),
            };
            let mut start = range.start.max(begin.0);
            let stop = if matching.is_mapped(start) { range.end } else { range.end.min(copied.begin.source) };
            if start >= stop {
                at = stop;
                continue;
            }
            let pair = match known.take().filter(|next| next.source == start && next.target >= begin.1) {
                Some(next) => Some((next.source, next.target)),
                None => matching.begin_at(start).await?,
            };
            let (Some(pair), Some(target_stop)) = (pair, matching.end_at(stop).await?) else {
                self.account_for_skipped(copied, logs, start..stop, entry).await?;
                at = stop;
                continue;
            };
            self.account_for_skipped(copied, logs, start..pair.0.min(stop), entry).await?;
            start = pair.0;
            if start < stop {
                let stops = (stop, target_stop.max(pair.1));
                match self.compare_range(&matching, (start, pair.1), stops, entry).await {
                    Ok(()) => {}
                    // Retention was faster: what both sides still have is compared.
                    Err(LogError::Deleted { .. }) => {
                        at = entry.next.map_or(start, |next| next.source).max(at);
                        continue;
                    }
                    Err(error) => return Err(error.into()),
                }
            }
            at = stop;
            known = Some(OffsetPair { source: stop, target: target_stop });
            entry.next = known;
            (self.show)(entry);
        }
        Ok(None)
    }

    /// Up to where both sides are compared: what the copy has reached, and readers of committed records may see. `None` if an open
    /// transaction hides copies from an offset that cannot be translated.
    async fn end(&self, copied: &CopiedPartition, logs: &Logs) -> Result<Option<OffsetPair>, LogError> {
        let Some(target) = logs.hidden_from(copied).await? else {
            return Ok(Some(OffsetPair { source: copied.end.source, target: copied.end.target }));
        };
        let source = self.sides.copy.offsets.exact(Direction::ToSource, &copied.name, target).await;
        Ok(source.map(|source| OffsetPair { source, target }))
    }

    /// Source offsets of the time that is asked for.
    pub(super) async fn bounds(&self, logs: &Logs, end: i64) -> Result<(i64, i64), LogError> {
        let at = |time_ms: Option<i64>| async move {
            let Some(time_ms) = time_ms else { return Ok(None) };
            let offset = logs.source.offset(ListOffsetsAt::Timestamp(time_ms)).await?;
            // Nothing is as new.
            Ok::<_, LogError>(Some(if offset < 0 { end } else { offset.min(end) }))
        };
        Ok((at(self.scope.from_ms).await?.unwrap_or(0), at(self.scope.to_ms).await?.unwrap_or(end)))
    }

    async fn compare_range(
        &self,
        matching: &MatchingOffsets<'_>,
        begin: (i64, i64),
        end: (i64, i64),
        entry: &mut PartitionVerification,
    ) -> Result<(), LogError> {
        let tally = std::mem::take(&mut entry.tally);
        let mut comparison = Comparison::new(matching.rules.clone(), begin.0..end.0, begin.1..end.1, tally);
        let mut source = matching.source.read(begin.0, end.0);
        let mut target = matching.target.read(begin.1, end.1);
        let mut shown_at = Instant::now();
        let compared = loop {
            let advanced =
                comparison.advance().map_err(|error| matching.source.wrong(comparison.next().0, error));
            let done = match advanced {
                Ok(Need::Source) => self.give(&mut comparison, End::Source, &mut source).await,
                Ok(Need::Target) => self.give(&mut comparison, End::Target, &mut target).await,
                Ok(Need::MatchingOffsets) => resume(&mut comparison, matching).await,
                Ok(Need::Nothing) => break Ok(()),
                Err(error) => Err(error),
            };
            if done.is_err() {
                break done;
            }
            if shown_at.elapsed() >= SHOW_INTERVAL
                && let Some((source, target)) = comparison.position()
            {
                shown_at = Instant::now();
                (entry.next, entry.tally) = (Some(OffsetPair { source, target }), comparison.tally());
                (self.show)(entry);
            }
        };
        let (source, target) = comparison.next();
        (entry.next, entry.tally) = (Some(OffsetPair { source, target }), comparison.tally());
        compared
    }

    async fn give(
        &self,
        comparison: &mut Comparison,
        end: End,
        reading: &mut Reading<'_>,
    ) -> Result<(), LogError> {
        let Some((batches, bytes)) = reading.next().await? else {
            comparison.complete(end);
            return Ok(());
        };
        batches.into_iter().for_each(|batch| comparison.give(end, batch));
        // The limit is for each side, and both are read at the same rate.
        self.pace.after(if end == End::Source { bytes } else { 0 }).await;
        Ok(())
    }
}

/// The remote topic is gone, with all that was copied.
async fn all_lost(
    copied: &CopiedPartition,
    source: &Log,
    entry: &mut PartitionVerification,
) -> Result<Option<String>, VerifyError> {
    let begin = source.offset(ListOffsetsAt::Earliest).await?;
    let records = u64::try_from(copied.end.source - begin).unwrap_or(0);
    if records > 0 && entry.tally.differences.records() == 0 {
        let lost = Difference { kind: DifferenceKind::Lost, source_offset: begin, target_offset: 0, records };
        entry.tally.differences.add(lost);
        entry.tally.source_records = records;
    }
    entry.reason = format!("the target does not have {}-{}", entry.remote_topic, entry.partition);
    Ok(None)
}

/// Continues behind records that only one side has.
async fn resume(comparison: &mut Comparison, matching: &MatchingOffsets<'_>) -> Result<(), LogError> {
    match matching.after(comparison.next()).await? {
        Some(place) => comparison.realign(place.source, place.target, place.are_doubled),
        None => comparison.resume(),
    }
    Ok(())
}
