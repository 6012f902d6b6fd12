//! Records that the target has deleted from the start of its log before their time, although the source still has them.
//!
//! The offset map says which source offsets they had, but only for the flow's own copies. After a move, the target also holds what was
//! written there, and what the opposite flow has copied. For those, the target's first remaining records are looked for at the source.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use strait_client::{ClientError, Cluster, IsolationLevel, ListOffsetsAt};
use strait_failover::verification::{Deletions, FindingKind};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::flow::{CopiedPartition, Direction};

use super::super::VerifyError;
use super::super::log::{Log, LogError};
use super::super::work::{Logs, Opened, Work};
use super::shared::{Found, Seen};

/// The search for a deleted record that had not expired reads the source this often.
const SOURCE_FETCHES: usize = 8;
/// The target's brokers judge the age of a record by their own clocks.
const CLOCK_TOLERANCE_MS: i64 = 60_000;
/// The target's first records that are looked for.
const WANTED: usize = 1_000;
/// The source is searched for them in so many parts, each of so many records.
const MOST_PARTS: usize = 15;
const PART: usize = 20_000;

/// Fills in [`Deletions::oldest_ms`] where it is missing and the target answers.
pub(super) async fn ask_for_oldest(target: &Cluster, all: &mut [Seen]) -> Result<(), ClientError> {
    let remote = |seen: &Seen| (seen.remote_topic.clone(), seen.place.1);
    let asked =
        Vec::from_iter(all.iter().filter(|seen| seen.audit.deletions.oldest_ms.is_none()).map(remote));
    if asked.is_empty() {
        return Ok(());
    }
    let (at, isolation) = (ListOffsetsAt::Timestamp(0), IsolationLevel::ReadUncommitted);
    let listed = target.list_offsets_within(Duration::ZERO, &asked, at, isolation).await?;
    let listed = BTreeMap::from_iter(listed);
    for seen in all {
        if let Some(Ok(first)) = listed.get(&remote(seen)) {
            let oldest_ms = if first.offset < 0 { Deletions::NO_RECORD } else { first.timestamp };
            seen.audit.deletions.oldest_ms = Some(oldest_ms);
        }
    }
    Ok(())
}

/// Returns what is missing, and the target offset up to which that is known; `None` if it cannot be told at the moment.
pub(super) async fn examine(
    work: &Work<'_>,
    seen: &Seen,
    copied: &CopiedPartition,
) -> Result<Option<(Option<Found>, i64)>, VerifyError> {
    let (settings, look, known) = (work.sides.settings(&seen.place.0), &seen.look, seen.audit.deletions);
    // The flow may have copied further since this round began, so what lies beyond the stored position waits for the next one.
    let until = look.target_log.start.min(copied.end.target);
    let nothing = Ok(Some((None, until)));
    if !settings.are_known {
        return Ok(None);
    }
    if settings.may_delete_young_records || !settings.is_deleted {
        return nothing;
    }
    let mapped_end = match until.min(copied.end.target) {
        offset if offset <= copied.begin.target => Some(copied.begin.source),
        offset => work.sides.copy.offsets.exact(Direction::ToSource, &copied.name, offset).await,
    };
    let Some(mapped_end) = mapped_end else { return Ok(None) };
    if look.era == 0 && look.source_start >= mapped_end {
        return nothing;
    }
    let Opened::Both(logs) = work.open(copied, &seen.remote_topic).await? else { return Ok(None) };
    let young_ms = settings
        .retention_ms
        .map_or(0, |retention_ms| (unix_ms() - retention_ms + CLOCK_TOLERANCE_MS).max(0));
    let search = Search { logs: &logs, copied, young_ms };
    let mut held_from = known.copied_from;
    if let Some(oldest_ms) = known.oldest_ms.filter(|oldest_ms| *oldest_ms != Deletions::NO_RECORD) {
        held_from = held_from.min(search.first_since(oldest_ms).await?);
    }
    let first = look.source_start.max(held_from).max(search.first_since(young_ms).await?);
    let own = search.first_record(&logs.source, first.max(copied.begin.source)..mapped_end).await?;
    let mut missing = own.map(|offset| offset..mapped_end);
    if look.era != 0 || first < copied.begin.source {
        let source = logs.source.clone().complete_at(0..i64::MAX);
        let others = if logs.rules.known.keeps_offsets {
            let end = until.min(copied.end.source);
            search.first_record(&source, first..end).await?.map(|offset| offset..end)
        } else if settings.is_compacted || settings.has_append_times {
            None
        } else {
            search.before_remaining(&source, first).await?
        };
        missing = missing
            .into_iter()
            .chain(others)
            .reduce(|one, other| one.start.min(other.start)..one.end.max(other.end));
    }
    Ok(Some((missing.map(|range| (FindingKind::MissingAtTarget, (range.start, range.end - 1))), until)))
}

struct Search<'a> {
    logs: &'a Logs,
    copied: &'a CopiedPartition,
    /// The target's retention keeps the records from this time on.
    young_ms: i64,
}

impl Search<'_> {
    /// The first source offset from a time on.
    async fn first_since(&self, time_ms: i64) -> Result<i64, LogError> {
        if time_ms <= 0 {
            return Ok(0);
        }
        let offset = self.logs.source.offset(ListOffsetsAt::Timestamp(time_ms)).await?;
        Ok(if offset < 0 { i64::MAX } else { offset })
    }

    /// The first of these offsets that has a young record, and is in no loss that is known already.
    async fn first_record(&self, source: &Log, offsets: Range<i64>) -> Result<Option<i64>, LogError> {
        let mut known = [&self.copied.losses[..], &self.copied.accepted_losses[..]].concat();
        known.sort_unstable();
        let behind_known = |offset: i64| {
            known.iter().fold(
                offset,
                |offset, (first, last)| if *first <= offset { offset.max(last + 1) } else { offset },
            )
        };
        let first = behind_known(offsets.start);
        let mut reading = source.read(first, offsets.end);
        for _ in 0..SOURCE_FETCHES {
            let Some((batches, _)) = reading.next().await? else { break };
            for header in batches.iter().map(|batch| batch.header()) {
                let offset = behind_known(header.base_offset.max(first));
                let is_young = self.young_ms == 0 || header.max_timestamp >= self.young_ms;
                if is_young && offset < header.next_offset().min(offsets.end) {
                    return Ok(Some(offset));
                }
            }
        }
        Ok(None)
    }

    /// The source's records from `first` on that come before all those which the target still has.
    async fn before_remaining(&self, source: &Log, first: i64) -> Result<Option<Range<i64>>, LogError> {
        let (target, rules, end) =
            (self.logs.target.clone().complete_at(0..i64::MAX), &self.logs.rules, self.copied.end.source);
        let Some(first) = self.first_record(source, first..end).await? else { return Ok(None) };
        let offsets =
            target.offset(ListOffsetsAt::Earliest).await?..target.offset(ListOffsetsAt::Latest).await?;
        let remaining = target.first_marks(rules, offsets, WANTED).await?;
        let times = || remaining.iter().map(|record| record.time_ms);
        let Some((oldest_ms, newest_ms)) = times().min().zip(times().max()) else {
            return Ok(self.logs.hidden_from(self.copied).await?.is_none().then_some(first..end));
        };
        // A replay has put old records behind newer ones, which the target has further on.
        let is_newer =
            source.first_marks(rules, first..end, 1).await?.iter().all(|one| one.time_ms > newest_ms);
        if oldest_ms < self.young_ms || is_newer {
            return Ok(None);
        }
        let wanted = BTreeSet::from_iter(remaining.iter().map(|record| record.mark));
        let mut next = first.max(self.first_since(oldest_ms).await?);
        // The target may begin with records that it has got after all of these, and that the stored position does not cover yet.
        let end = source.offset(ListOffsetsAt::Latest).await?;
        for _ in 0..MOST_PARTS {
            let records = source.first_marks(rules, next..end, PART).await?;
            if let Some(found) = records.iter().find(|record| wanted.contains(&record.mark)) {
                return Ok(Some(first..found.offset).filter(|missing| !missing.is_empty()));
            }
            let Some(last) = records.last() else { break };
            next = last.offset + 1;
        }
        Ok(None)
    }
}
