//! An offset without a translation may point to a deleted record or to a marker. The group's next record is then translated instead.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use strait_client::{Cluster, IsolationLevel, ListOffsetsAt, TopicPartition};
use strait_replicator_core::group::Translated;
use tokio::time::sleep;

use crate::partition_reader::{PartitionReader, first_in};
use crate::status::TranslatedPartition;

/// The other groups wait for each of the two lookups. An offset that gets no answer in time keeps the state `no_mapping` in this round.
const LOOKUP_LIMIT: Duration = Duration::from_secs(2);
const READS_AT_ONCE: usize = 32;

/// Advances the untranslated offsets to the log start, and in the partitions `in_doubt` to the next committed record. Returns whether
/// any has advanced.
pub(super) async fn pass_unreadable<'a>(
    source: &Cluster,
    offsets: impl Iterator<Item = (&'a str, i32, &'a mut TranslatedPartition)>,
    in_doubt: &BTreeSet<TopicPartition>,
) -> bool {
    let untranslated = offsets.filter(|(.., one)| one.translated == Translated::NoMapping);
    let mut untranslated =
        Vec::from_iter(untranslated.map(|(topic, partition, one)| ((topic.to_owned(), partition), one)));
    if untranslated.is_empty() {
        return false;
    }
    let starts = log_starts(source, untranslated.iter().map(|(place, _)| place.clone()).collect()).await;
    for (place, one) in &mut untranslated {
        if let Some(start) = starts.get(place) {
            one.readable_offset = one.readable_offset.max(*start);
        }
    }
    let doubted = untranslated.iter().filter(|(place, _)| in_doubt.contains(place));
    let next =
        next_records(source, doubted.map(|(place, one)| (place.clone(), one.readable_offset)).collect())
            .await;
    for (place, one) in &mut untranslated {
        if let Some(next) = next.get(&(place.clone(), one.readable_offset)) {
            one.readable_offset = *next;
        }
    }
    untranslated.iter().any(|(_, one)| one.readable_offset > one.source_offset)
}

async fn log_starts(source: &Cluster, places: BTreeSet<TopicPartition>) -> BTreeMap<TopicPartition, i64> {
    let (at, isolation) = (ListOffsetsAt::Earliest, IsolationLevel::ReadUncommitted);
    let starts = source.list_offsets_within(LOOKUP_LIMIT, &Vec::from_iter(places), at, isolation).await;
    starts.into_iter().flatten().filter_map(|(place, start)| Some((place, start.ok()?.offset))).collect()
}

async fn next_records(
    source: &Cluster,
    offsets: BTreeSet<(TopicPartition, i64)>,
) -> BTreeMap<(TopicPartition, i64), i64> {
    let reads = stream::iter(offsets).map(|(place, offset)| async move {
        let reader = PartitionReader::new(source.clone(), place.0.clone(), place.1).committed();
        Some(((place, offset), first_in(&reader, offset..i64::MAX).await.ok()??.offset))
    });
    reads.buffer_unordered(READS_AT_ONCE).take_until(sleep(LOOKUP_LIMIT)).filter_map(ready).collect().await
}
