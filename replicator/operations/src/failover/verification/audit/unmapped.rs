//! Target offsets that the offset map does not explain: who has written there, and whether the flow's own records there are true repeats.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use strait_client::{Cluster, ListOffsetsAt};
use strait_failover::Place;
use strait_failover::verification::{FindingKind, Repeats};
use strait_replicator_core::copy::{Identity, StateName};
use strait_replicator_flow::flow::{CopiedPartition, Direction};
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_wire::batch::{Entry, closed_batches};

use super::super::VerifyError;
use super::super::log::LogError;
use super::super::work::{Logs, Opened, Work};
use super::shared::{Found, Seen, Shared};
use super::tombstones::is_repair;
use crate::failover::records::NO_PRODUCER_ID;

/// A gap begins with the batch that has caused it, so little of it is read.
const GAP_BYTES: i64 = 16 << 10;
/// Most gaps are a few markers, which are smaller than this.
const BYTES_PER_OFFSET: i64 = 100;
const GAP_FETCHES: usize = 2;
/// The flow's own earlier copies may hide other records, so one call reads on through them with so many fetches of this size.
const LONG_FETCHES: usize = 16;
const LONG_BYTES: i64 = 1 << 20;
/// After that, it reads only the last offsets of a range, which were written while the flow was stopped.
const LAST_OFFSETS: i64 = 8;
/// A source loses the end of its log, so the last of the flow's records in a range are looked for there.
const MOST_SOUGHT: i64 = 20_000;
/// The source is searched for them in so many parts, each of so many records.
const MOST_PARTS: usize = 15;
const PART: usize = 20_000;
/// The reasons of the ledger's entries about records that the source has lost.
const SOURCE_LOSSES: [StateName; 3] = [StateName::Truncated, StateName::Diverged, StateName::Recreated];

/// The first and last offset that each producer may have.
pub(super) type Writers = BTreeMap<i64, (i64, i64)>;

/// Who has written records at these offsets of the target. Markers are left out, and so are the batches that are certainly Strait's, unless
/// their producer `is_own`.
pub(super) async fn writers(
    target: &Cluster,
    (topic, partition): &Place,
    ranges: &[Range<i64>],
    is_own: impl Fn(i64) -> bool,
) -> Result<Writers, LogError> {
    let reader = PartitionReader::new(target.clone(), topic.clone(), *partition);
    let silent = || LogError::Silent { topic: topic.clone(), partition: *partition };
    let (leader, mut writers) = (reader.known_leader().await.ok_or_else(silent)?, Writers::new());
    let mut long_fetches = 0..LONG_FETCHES;
    for range in ranges {
        let (mut next, mut has_own) = (range.start, false);
        for fetches in 0..GAP_FETCHES + LONG_FETCHES + LAST_OFFSETS as usize {
            let mut most_bytes = GAP_BYTES;
            match fetches >= GAP_FETCHES {
                _ if next >= range.end => break,
                true if !has_own => break,
                true if long_fetches.next().is_some() => most_bytes = LONG_BYTES,
                true => next = next.max(range.end - LAST_OFFSETS),
                false => {}
            }
            let bytes = (range.end - next).saturating_mul(BYTES_PER_OFFSET);
            let bytes = if most_bytes == LONG_BYTES { most_bytes } else { bytes.min(most_bytes) };
            let records = reader.fetch(&leader, next, bytes as i32).await?.records.unwrap_or_default();
            for entry in closed_batches(records.into_bytes()) {
                let (offsets, writer) = match entry.map_err(|error| reader.batch(next, error))? {
                    Entry::Closed(batch) => {
                        let (header, id) = (batch.header(), batch.header().producer_id);
                        let is_straits = header.attributes.is_control()
                            || Identity::is_set_apart(id) && !is_own(id)
                            || is_repair(&batch);
                        (header.base_offset..header.next_offset(), (!is_straits).then_some(id))
                    }
                    Entry::Legacy(set) => (next..set.last_offset() + 1, Some(NO_PRODUCER_ID)),
                };
                if let Some(id) = writer.filter(|_| offsets.start < range.end && offsets.end > range.start) {
                    writers.entry(id).or_insert((offsets.start.max(range.start), 0)).1 = range.end - 1;
                    has_own |= is_own(id);
                }
                next = next.max(offsets.end);
            }
        }
    }
    Ok(writers)
}

/// Judges the [`writers`] of some ranges of a partition to which no application may have written. `None` if it cannot be told at the moment.
pub(super) async fn judge(
    (shared, work): (&Shared, &Work<'_>),
    (seen, copied): (&Seen, Option<&CopiedPartition>),
    ranges: &[Range<i64>],
    writers: &Writers,
) -> Result<Option<Vec<Found>>, VerifyError> {
    let (sides, topic) = (work.sides, &seen.place.0);
    let strays = writers.iter().filter(|(id, _)| !sides.is_of_flow(**id) && !Identity::is_set_apart(**id));
    let mut found = Vec::from_iter(strays.map(|(_, range)| (FindingKind::WrittenAtTarget, *range)));
    let own = writers.iter().filter(|(id, _)| sides.is_own(**id));
    let Some((first, last)) = own.map(|(_, range)| *range).reduce(|a, b| (a.0.min(b.0), a.1.max(b.1))) else {
        return Ok(Some(found));
    };
    // The keys of a compacted topic have their own comparison, and a move accounts for its own records.
    if sides.settings(topic).is_compacted || seen.look.era != 0 {
        return Ok(Some(found));
    }
    let Some(copied) = copied else { return Ok(None) };
    let Opened::Both(logs) = work.open(copied, &seen.remote_topic).await? else { return Ok(None) };
    let (known, own) = (&logs.rules.known, sides.own_producers());
    // Neither fillers nor the records of other writers without a producer id have originals.
    if known.keeps_offsets || own.is_none() && known.has_other_writers {
        return Ok(Some(found));
    }
    let lost_at_ms = shared.ledger().into_iter().filter_map(|entry| {
        let is_lost = SOURCE_LOSSES.iter().any(|reason| entry.reason == reason.as_str());
        (is_lost && (entry.topic, entry.partition) == seen.place).then_some(entry.at_ms)
    });
    let (lost_at_ms, is_anonymous) = (lost_at_ms.max(), own.is_none());
    let target = logs.target.clone().only_of(own.unwrap_or_else(|| BTreeSet::from([NO_PRODUCER_ID])));
    for range in ranges.iter().filter(|range| range.start <= last && first < range.end) {
        let (sought, offsets) =
            (range.start.max(range.end - MOST_SOUGHT)..range.end, (range.start.max(first), range.end - 1));
        let repeats = Repeats::new(target.first_marks(&logs.rules, sought.clone(), PART).await?);
        let next_copy = match range.end {
            end if end > seen.look.position.target => Some(seen.look.position.source),
            // The stored map does not have the gap yet.
            end if end > copied.end.target => return Ok(None),
            end if end <= copied.begin.target => Some(copied.begin.source),
            end => sides.copy.offsets.exact(Direction::ToSource, &copied.name, end).await,
        };
        // The flow's own records have holes too if the target has deleted some, or a person has moved the position.
        let is_whole = sought == *range && (range.start == 0 || range.start > seen.look.target_log.start);
        let follows_reset = seen.audit.has_restarted && range.end <= copied.begin.target;
        if let Some(next) = next_copy.filter(|_| is_anonymous && is_whole && !follows_reset) {
            let next = next.max(logs.source.offset(ListOffsetsAt::Earliest).await?);
            let later = logs.source.first_marks(&logs.rules, next..i64::MAX, PART).await?;
            found.extend(repeats.skip_any_of(&later).then_some((FindingKind::WrittenAtTarget, offsets)));
        }
        let has_times = !sides.settings(topic).has_append_times;
        let is_surplus = lack_originals(&logs, repeats.newer_than(lost_at_ms), has_times).await?;
        found.extend(is_surplus.then_some((FindingKind::KeptAtTarget, offsets)));
    }
    Ok(Some(found))
}

/// Whether the source is certain to lack some of these records, although it has deleted none.
async fn lack_originals(logs: &Logs, mut repeats: Repeats, has_times: bool) -> Result<bool, LogError> {
    let source = logs.source.clone().complete_at(0..i64::MAX);
    let Some(oldest_ms) = repeats.oldest_ms() else { return Ok(false) };
    if source.offset(ListOffsetsAt::Earliest).await? > 0 {
        return Ok(false);
    }
    let mut next = match has_times && oldest_ms > 0 {
        true => source.offset(ListOffsetsAt::Timestamp(oldest_ms)).await?,
        false => 0,
    };
    let end = if next < 0 { next } else { source.offset(ListOffsetsAt::Latest).await? };
    for _ in 0..MOST_PARTS {
        let records = source.first_marks(&logs.rules, next..end, PART).await?;
        repeats.remove(&records);
        match records.last() {
            _ if repeats.oldest_ms().is_none() => break,
            Some(last) => next = last.offset + 1,
            None => return Ok(true),
        }
    }
    Ok(false)
}
