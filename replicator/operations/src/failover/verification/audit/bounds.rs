//! Level 1 of the audit. It lists the bounds of both logs, and reads a few batches where the offset map does not explain them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use strait_client::{ClientError, Cluster, IsolationLevel, ListOffsetsAt};
use strait_failover::verification::{Compaction, FindingKind, Look, OffsetPair};
use strait_failover::{Offsets, Place};
use strait_replicator_core::copy::Identity;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_replicator_flow::status::PartitionStatus;
use strait_wire::batch::{Entry, closed_batches};

use super::super::log::LogError;
use super::super::sides::Sides;
use super::shared::{Found, place_of};
use super::tombstones::is_repair;

/// A gap begins with the batch that has caused it, so little of it is read.
const GAP_BYTES: i64 = 16 << 10;
/// Most gaps are a few markers, which are smaller than this.
const BYTES_PER_OFFSET: i64 = 100;
const GAP_FETCHES: usize = 2;

/// A look at each partition for which both clusters answer.
pub(super) async fn look<'a>(
    (source, target): &(Cluster, Cluster),
    partitions: &[&'a PartitionStatus],
    (era, moved_at_ms): (i64, i64),
) -> Result<Vec<(&'a PartitionStatus, Look)>, ClientError> {
    let remote_of = |one: &PartitionStatus| (one.remote_topic.clone(), one.partition);
    let own = Vec::from_iter(partitions.iter().map(|one| place_of(one)));
    let remote = Vec::from_iter(partitions.iter().map(|one| remote_of(one)));
    let (own_topics, remote_topics) = (topics_of(&own), topics_of(&remote));
    let (_, at_target) =
        tokio::try_join!(source.refresh(Some(&own_topics)), target.refresh(Some(&remote_topics)))?;
    let (target_starts, target_ends) = tokio::try_join!(
        list(target, &remote, ListOffsetsAt::Earliest),
        list(target, &remote, ListOffsetsAt::Latest)
    )?;
    // Afterwards, because a flow that follows deletions makes them at the target only after the source has.
    let source_starts = list(source, &own, ListOffsetsAt::Earliest).await?;
    let looks = partitions.iter().filter_map(|&one| {
        let (id, remote) =
            (u128::from_be_bytes(at_target.topics.get(&one.remote_topic)?.id.0), remote_of(one));
        let look = Look {
            remote_topic_id: (id ^ id >> 64) as u64,
            era,
            moved_at_ms,
            at_ms: unix_ms(),
            compaction: one.compacted.map(|(delete_retention_ms, began)| Compaction {
                delete_retention_ms,
                began,
                source_end: one.source_end.zip(one.lag_measured_at_ms),
            }),
            map: one.map.clone()?,
            position: OffsetPair { source: one.position?, target: one.target_offset? },
            source_start: *source_starts.get(&place_of(one))?,
            target_log: *target_starts.get(&remote)?..*target_ends.get(&remote)?,
        };
        Some((one, look))
    });
    Ok(looks.collect())
}

fn topics_of(places: &[(String, i32)]) -> Vec<String> {
    BTreeSet::from_iter(places.iter().map(|(topic, _)| topic)).into_iter().cloned().collect()
}

pub(super) async fn list(
    cluster: &Cluster,
    places: &[(String, i32)],
    at: ListOffsetsAt,
) -> Result<Offsets, ClientError> {
    let listed =
        cluster.list_offsets_within(Duration::ZERO, places, at, IsolationLevel::ReadUncommitted).await?;
    Ok(listed.into_iter().filter_map(|(place, found)| Some((place, found.ok()?.offset))).collect())
}

/// Who has written records at these offsets of the target, with the first and last offset that each may have. Markers and the batches that
/// are certainly Strait's are left out.
pub(super) async fn writers(
    target: &Cluster,
    (topic, partition): &Place,
    ranges: &[Range<i64>],
) -> Result<BTreeMap<i64, (i64, i64)>, LogError> {
    let reader = PartitionReader::new(target.clone(), topic.clone(), *partition);
    let silent = || LogError::Silent { topic: topic.clone(), partition: *partition };
    let (leader, mut writers) = (reader.known_leader().await.ok_or_else(silent)?, BTreeMap::new());
    for range in ranges {
        let mut next = range.start;
        for _ in 0..GAP_FETCHES {
            let bytes = (range.end - next).saturating_mul(BYTES_PER_OFFSET).min(GAP_BYTES) as i32;
            let records = reader.fetch(&leader, next, bytes).await?.records.unwrap_or_default();
            for entry in closed_batches(records.into_bytes()) {
                let (first, behind, writer) = match entry.map_err(|error| reader.batch(next, error))? {
                    Entry::Closed(batch) => {
                        let header = batch.header();
                        let is_straits = header.attributes.is_control()
                            || Identity::is_set_apart(header.producer_id)
                            || is_repair(&batch);
                        (
                            header.base_offset,
                            header.next_offset(),
                            (!is_straits).then_some(header.producer_id),
                        )
                    }
                    Entry::Legacy(set) => (next, set.last_offset() + 1, Some(-1)),
                };
                if let Some(writer) = writer.filter(|_| first < range.end && behind > range.start) {
                    writers.entry(writer).or_insert((first.max(range.start), 0)).1 = range.end - 1;
                }
                next = next.max(behind);
            }
            if next >= range.end {
                break;
            }
        }
    }
    Ok(writers)
}

/// The findings about those of the [`writers`] that are no flows.
pub(super) fn strays(sides: &Sides, writers: BTreeMap<i64, (i64, i64)>) -> Vec<Found> {
    let strays = writers.into_iter().filter(|(producer_id, _)| !sides.is_of_flow(*producer_id));
    strays.map(|(_, range)| (FindingKind::WrittenAtTarget, range)).collect()
}
