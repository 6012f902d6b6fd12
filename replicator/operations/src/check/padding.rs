//! Estimates what `offsets = "same"` will write in addition to the records: the padding below each partition's start, and the fillers
//! in the holes of compacted topics. The holes are counted in samples that are spread evenly over the offsets that remain to be copied.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt, stream};
use strait_client::{Cluster, IsolationLevel, ListOffsetsAt, TopicPartition};
use strait_replicator_core::copy::{Abilities, LARGE_HOLE, LARGE_LEADING_HOLE, SameOffsetRules};
use strait_replicator_core::topic_plan::{SourceTopic, TopicAction};
use strait_replicator_flow::configuration::{Flow, Start};
use strait_replicator_flow::flow::same_offsets::{offset_rules, stored_codec};
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_wire::batch::{BatchHeader, Compression, Entry, closed_batches};
use tokio::time::timeout;

use super::creation::{describe, planned};
use super::report::MatchingTopic;

/// About what one broker takes in a second.
const FILLERS_PER_SECOND: f64 = 5_000_000.0;
const MARKERS_PER_SECOND: f64 = 70_000.0;
const MARKER_BYTES: f64 = 78.0;
/// The flow combines smaller batches, so the holes between them lie inside its batches.
const SMALL_BATCH_BYTES: i32 = 4 << 10;
/// For all topics of a flow together.
const SAMPLES: i64 = 200;
const SAMPLE_BYTES: i32 = 64 << 10;
const CONCURRENT_SAMPLES: usize = 8;
const TIME_LIMIT: Duration = Duration::from_secs(60);
const POLICY: &str = "cleanup.policy";
const CODEC: &str = "compression.type";

type Error = Box<dyn std::error::Error + Send + Sync>;
type Offsets = BTreeMap<TopicPartition, i64>;
/// A partition of a compacted topic, the offsets that remain to be copied, and the rules of its remote topic.
type Uncopied = (TopicPartition, Range<i64>, SameOffsetRules);

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Cost {
    pub(super) deleted_fillers: i64,
    /// These stay until the log cleaner removes them.
    cleaned_fillers: i64,
    markers: i64,
    bytes: f64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Fillers {
    Deleted,
    Alone,
    AmongRecords,
}

impl Cost {
    pub(super) fn describe(self, flow: &Flow) -> String {
        let limit = if flow.padding_rate_limit > 0 { flow.padding_rate_limit as f64 } else { f64::MAX };
        let fillers = self.deleted_fillers + self.cleaned_fillers;
        let seconds = fillers as f64 / FILLERS_PER_SECOND.min(limit)
            + self.markers as f64 / MARKERS_PER_SECOND.min(limit);
        let markers = if self.markers > 0 { format!(" and {} markers", self.markers) } else { String::new() };
        let cleaned = match self.cleaned_fillers {
            0 => String::new(),
            count => format!(
                ". Consumers of compacted topics see {count} of them as tombstones until the log cleaner has removed them"
            ),
        };
        format!(
            "to preserve offsets, Strait would write about {fillers} filler records{markers}, which takes about {} s and uses {:.1} MB on \
             each replica{cleaned}",
            seconds.ceil(),
            (self.bytes / 1e6).max(0.1)
        )
    }

    fn add_fillers(&mut self, count: i64, codec: Compression, kind: Fillers) {
        // These sizes are measured. Fillers that are deleted have a shorter key.
        let bytes = match (codec, kind) {
            (Compression::None, Fillers::Deleted) => 9.0,
            (Compression::None, _) => 25.0,
            (Compression::Gzip, _) => 1.8,
            (Compression::Snappy | Compression::Lz4, _) => 4.5,
            (Compression::Zstd, Fillers::Deleted) => 0.85,
            (Compression::Zstd, Fillers::Alone) => 0.5,
            (Compression::Zstd, Fillers::AmongRecords) => 2.0,
        };
        *(if kind == Fillers::Deleted { &mut self.deleted_fillers } else { &mut self.cleaned_fillers }) +=
            count;
        self.bytes += count as f64 * bytes;
    }

    fn add_padding(&mut self, offsets: i64, has_no_records: bool, rules: &SameOffsetRules) {
        if rules.pads_with_fillers(has_no_records, offsets) {
            let kind = if rules.may_delete { Fillers::Deleted } else { Fillers::Alone };
            self.add_fillers(offsets, rules.required_codec.unwrap_or(Compression::Zstd), kind);
        } else {
            self.markers += offsets;
            self.bytes += offsets as f64 * MARKER_BYTES;
        }
    }

    /// Adds the holes of `step` offsets. The `batches` were fetched from the start of `sampled`, and stand for all those offsets.
    fn add_holes(
        &mut self,
        batches: &[BatchHeader],
        sampled: Range<i64>,
        step: i64,
        rules: &SameOffsetRules,
    ) {
        let end = batches.last().map_or(sampled.start, BatchHeader::next_offset).min(sampled.end);
        let within = |from: i64, to: i64| (to.min(end) - from.max(sampled.start)).max(0) as f64;
        let (mut large, mut small, mut next) = (0.0, 0.0, sampled.start);
        let (mut own, mut record_bytes, mut fillers) = (Compression::None, 0, 0);
        for batch in batches.iter().filter(|batch| batch.records_count > 0) {
            let span = (batch.next_offset() - batch.base_offset).max(1);
            let inside = span - i64::from(batch.records_count);
            let large_hole =
                if batch.batch_length < SMALL_BATCH_BYTES { LARGE_HOLE } else { LARGE_LEADING_HOLE };
            if batch.base_offset - next > large_hole {
                large += within(next, batch.base_offset);
            } else {
                small += within(next, batch.base_offset);
                fillers += (batch.base_offset - next).max(0);
            }
            small += within(batch.base_offset, batch.next_offset()) * inside as f64 / span as f64;
            (next, own) = (batch.next_offset(), batch.attributes.compression().unwrap_or(own));
            (record_bytes, fillers) = (record_bytes + i64::from(batch.batch_length), fillers + inside);
        }
        let scaled = |holes: f64| (holes * step as f64 / (end - sampled.start).max(1) as f64).round() as i64;
        self.add_fillers(
            scaled(large + within(next, end)),
            rules.codec_among(own, 0, i64::MAX),
            Fillers::Alone,
        );
        self.add_fillers(scaled(small), rules.codec_among(own, record_bytes, fillers), Fillers::AmongRecords);
    }
}

/// The cost, or why it is unknown.
pub(super) async fn estimate(
    flow: &Flow,
    source: &Cluster,
    target: &Cluster,
    topics: &[MatchingTopic],
) -> Result<Cost, String> {
    let estimated = timeout(TIME_LIMIT, add_up(flow, source, target, topics)).await;
    estimated
        .map_err(|_| format!("the estimate took longer than {TIME_LIMIT:?}"))?
        .map_err(|error| error.to_string())
}

async fn add_up(
    flow: &Flow,
    source: &Cluster,
    target: &Cluster,
    topics: &[MatchingTopic],
) -> Result<Cost, Error> {
    let (topics, existing) = (describe(source, topics).await?, target.refresh(None).await?);
    let places = |name: &String, topic: &SourceTopic| {
        Vec::from_iter((0..topic.partitions).map(|index| (name.clone(), index)))
    };
    let mut at_target = Vec::from_iter(topics.iter().flat_map(|topic| places(&topic.remote_name, topic)));
    at_target.retain(|(name, index)| {
        existing.topics.get(name).is_some_and(|topic| topic.partitions.contains_key(index))
    });
    let at_source = Vec::from_iter(topics.iter().flat_map(|topic| places(&topic.name, topic)));
    let (starts, ends) = bounds(source, &at_source).await?;
    let (remote_starts, remote_ends) = bounds(target, &at_target).await?;
    let configs = remote_configs(flow, target, &topics).await?;
    // Not every target shows its brokers' configs.
    let default_codec = target.describe_shared_config(CODEC).await.ok().flatten();
    let (mut cost, mut uncopied) = (Cost::default(), Vec::new());
    for topic in &topics {
        let config = |name: &str| configs.get(&topic.remote_name)?.get(name);
        let may_delete = config(POLICY).is_none_or(|policy| policy.contains("delete"));
        let codec = config(CODEC).or(default_codec.as_ref()).and_then(|name| stored_codec(name));
        let rules = offset_rules(flow, Abilities::ALL.into(), may_delete, codec);
        let policy = topic.configs.iter().flatten().find(|entry| entry.name == POLICY);
        let is_compacted =
            policy.and_then(|entry| entry.value.as_ref()).is_none_or(|policy| policy.contains("compact"));
        let first = match flow.start_of(&topic.name) {
            Start::Timestamp(ms) => {
                &listed(source, &places(&topic.name, topic), ListOffsetsAt::Timestamp(ms)).await?
            }
            Start::Earliest => &starts,
            Start::Latest => &ends,
        };
        for place in places(&topic.name, topic) {
            let of = |offsets: &Offsets, name: &String| {
                offsets.get(&(name.clone(), place.1)).copied().unwrap_or(0)
            };
            let (remote_end, end) = (of(&remote_ends, &topic.remote_name), of(&ends, &topic.name));
            let begin = of(if remote_end == 0 { first } else { &starts }, &topic.name);
            // No record is as new as the timestamp.
            let begin = (if begin < 0 { end } else { begin }).max(remote_end);
            cost.add_padding(
                begin - remote_end,
                of(&remote_starts, &topic.remote_name) >= remote_end,
                &rules,
            );
            if is_compacted && begin < end {
                uncopied.push((place, begin..end, rules.clone()));
            }
        }
    }
    sample_holes(source, &uncopied, cost).await
}

/// The configs that the remote topics have, or would get.
async fn remote_configs(
    flow: &Flow,
    target: &Cluster,
    topics: &[SourceTopic],
) -> Result<BTreeMap<String, BTreeMap<String, String>>, Error> {
    let mut found = BTreeMap::new();
    for action in planned(flow, topics.to_vec()) {
        if let TopicAction::Create { remote_topic, configs, .. } = action {
            found.insert(remote_topic, configs);
        }
    }
    let names = Vec::from_iter(topics.iter().map(|topic| topic.remote_name.clone()));
    for (name, described) in target.describe_some_topic_configs(&names, &[POLICY, CODEC]).await? {
        let Ok(entries) = described else { continue };
        found
            .insert(name, entries.into_iter().filter_map(|entry| Some((entry.name, entry.value?))).collect());
    }
    Ok(found)
}

async fn bounds(cluster: &Cluster, places: &[TopicPartition]) -> Result<(Offsets, Offsets), Error> {
    Ok((
        listed(cluster, places, ListOffsetsAt::Earliest).await?,
        listed(cluster, places, ListOffsetsAt::Latest).await?,
    ))
}

async fn listed(cluster: &Cluster, places: &[TopicPartition], at: ListOffsetsAt) -> Result<Offsets, Error> {
    let mut offsets = Offsets::new();
    for ((topic, partition), answer) in
        cluster.list_offsets(places, at, IsolationLevel::ReadUncommitted).await?
    {
        let answer = answer
            .map_err(|error| format!("the offsets of {topic}-{partition} could not be read: {error}"))?;
        offsets.insert((topic, partition), answer.offset);
    }
    Ok(offsets)
}

async fn sample_holes(source: &Cluster, uncopied: &[Uncopied], mut cost: Cost) -> Result<Cost, Error> {
    let total: i64 = uncopied.iter().map(|(_, offsets, _)| offsets.end - offsets.start).sum();
    let step = total / SAMPLES + 1;
    // The place within each step varies, or partitions of equal length could all be sampled at their start.
    let points =
        (0..SAMPLES).map(|index| index * step + (step as f64 * (index as f64 * 0.618).fract()) as i64);
    let (mut points, mut passed, mut samples) = (points.peekable(), 0, Vec::new());
    for (place, offsets, rules) in uncopied {
        let end = passed + offsets.end - offsets.start;
        while let Some(offset) =
            points.next_if(|point| *point < end).map(|point| offsets.start + point - passed)
        {
            let reader = PartitionReader::new(source.clone(), place.0.clone(), place.1);
            samples.push(async move { Ok::<_, Error>((headers(reader, offset).await?, offset, rules)) });
        }
        passed = end;
    }
    let mut samples = stream::iter(samples).buffered(CONCURRENT_SAMPLES);
    while let Some((batches, offset, rules)) = samples.try_next().await? {
        cost.add_holes(&batches, offset..offset + step, step, rules);
    }
    Ok(cost)
}

async fn headers(reader: PartitionReader, offset: i64) -> Result<Vec<BatchHeader>, Error> {
    let leader = reader
        .known_leader()
        .await
        .ok_or_else(|| format!("{}-{} has no leader", reader.topic, reader.partition))?;
    let records = reader.fetch(&leader, offset, SAMPLE_BYTES).await?.records.unwrap_or_default();
    let header = |entry| if let Ok(Entry::Closed(batch)) = entry { Some(*batch.header()) } else { None };
    Ok(closed_batches(records.into_bytes()).filter_map(header).collect())
}
