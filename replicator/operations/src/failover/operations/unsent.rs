//! What the source took and the target never got: found once the source is back, and dropped, exported or replayed.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt, stream};
use strait_client::{IsolationLevel, ListOffsetsAt, Producer, ProducerConfig, ProducerRecord};
use strait_failover::operation::{Direction, Operation, OperationKind, OperationState, Unsent};
use strait_failover::report::{Findings, GroupMove, Report, UnsentPartition};
use strait_replicator_core::copy::StateName;
use strait_replicator_core::state_record::{Key, Value};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::create_topic::create_missing_topic;
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_replicator_flow::state_topic::StateTopic;
use strait_wire::batch::Record;

use super::REPORT;
use super::outcome::{NotDone, Tried, changed, unchanged};
use super::progress::{Leg, Offsets};
use super::steps::Steps;

/// Partitions that are read at the same time.
const READ_AT_ONCE: usize = 8;
/// Ends the names of topics for exported records.
const EXPORTED: &str = ".unsent";
const CLOSE_WITHIN: Duration = Duration::from_secs(10);

/// Counts it, by reading the source behind what was copied.
pub(super) async fn count(steps: &Steps, findings: &mut Findings) -> Tried {
    let leg = steps.leg(Direction::Forward).await?;
    let ends = leg.ends(&leg.topics().await?, IsolationLevel::ReadCommitted).await?;
    let producers = Arc::new(leg.producers_at_source().await?);
    let positions = copied_until(&leg, &ends, &producers).await?;
    let begun = ends.iter().filter_map(|(place, end)| {
        let from = positions.get(place).copied().unwrap_or(0);
        (from < *end).then(|| (place.clone(), from))
    });
    let begun: Vec<((String, i32), i64)> = begun.collect();
    let counted = stream::iter(begun).map(|(place, from)| {
        let reader = reader(&leg, place, producers.clone());
        async move { count_partition(&reader, from).await }
    });
    let counted: Vec<Option<UnsentPartition>> = counted.buffered(READ_AT_ONCE).try_collect().await?;
    let mut unsent: Vec<UnsentPartition> = counted.into_iter().flatten().collect();
    unsent.sort_by_key(|partition| std::cmp::Reverse(partition.records));
    findings.unsent = Some(unsent);
    findings.groups = moved_groups(steps);
    count_replayed(&leg, &positions, &mut findings.groups).await?;
    let (records, replayed) = (findings.unsent_records().unwrap_or(0), findings.replayed_records());
    let replayed =
        replayed.map_or_else(String::new, |records| format!("; groups read {records} records again"));
    unchanged(format!("{records} records of {} never reached {}{replayed}", leg.flow.source, leg.flow.target))
}

/// The source offset after the last record of each partition that the target has.
async fn copied_until(leg: &Leg, ends: &Offsets, producers: &Arc<BTreeSet<i64>>) -> Result<Offsets, NotDone> {
    let positions = stream::iter(leg.stored().await?).map(|(place, stored)| async move {
        let mut offset = stored.source_offset;
        let is_behind = ends.get(&place).is_some_and(|end| offset < *end);
        let mut left = if is_behind { leg.copied_beyond(&place, &stored).await? } else { 0 };
        if left > 0 {
            read(&reader(leg, place.clone(), producers.clone()), offset, |record| {
                (offset, left) = (record.offset + 1, left - 1);
                left > 0
            })
            .await?;
        }
        Ok((place, offset))
    });
    positions.buffered(READ_AT_ONCE).try_collect().await
}

fn reader(leg: &Leg, (topic, partition): (String, i32), producers: Arc<BTreeSet<i64>>) -> PartitionReader {
    PartitionReader::new(leg.source.clone(), topic, partition).committed().without(producers)
}

async fn read(reader: &PartitionReader, from: i64, take: impl FnMut(Record) -> bool) -> Result<(), NotDone> {
    let leader = reader.leader().await.map_err(NotDone::not_yet)?;
    let Some(leader) = leader else { return Ok(()) };
    // Retention may have taken the first of them while the source was away.
    let from = from.max(reader.offset(ListOffsetsAt::Earliest).await.map_err(NotDone::not_yet)?);
    reader.read(&leader, from, take).await.map_err(NotDone::not_yet)
}

async fn count_partition(reader: &PartitionReader, from: i64) -> Result<Option<UnsentPartition>, NotDone> {
    let mut found: Option<UnsentPartition> = None;
    read(reader, from, |record| {
        let one = found.get_or_insert_with(|| UnsentPartition {
            topic: reader.topic.clone(),
            partition: reader.partition,
            first_offset: record.offset,
            last_offset: record.offset,
            records: 0,
            bytes: 0,
            first_timestamp_ms: record.timestamp,
            last_timestamp_ms: record.timestamp,
        });
        one.last_offset = record.offset;
        one.records += 1;
        one.bytes += size_of(&record);
        one.first_timestamp_ms = one.first_timestamp_ms.min(record.timestamp);
        one.last_timestamp_ms = one.last_timestamp_ms.max(record.timestamp);
        true
    })
    .await?;
    Ok(found)
}

fn size_of(record: &Record) -> u64 {
    let headers = record
        .headers
        .iter()
        .map(|header| header.key.len() + header.value.as_ref().map_or(0, |value| value.len()));
    let parts = [record.key.as_ref(), record.value.as_ref()];
    let parts = parts.into_iter().flatten().map(|part| part.len());
    (headers.sum::<usize>() + parts.sum::<usize>()) as u64
}

/// Groups as a failover left them, if clients moved by one. What was counted of them since stays: the reverse flow changes their offsets
/// at the source.
fn moved_groups(steps: &Steps) -> Vec<GroupMove> {
    let mut reports = steps.context.reports::<Report>(&steps.id, REPORT).into_iter();
    let last = reports.find(|report| report.operation.state == OperationState::Done);
    let last = last
        .filter(|report| matches!(report.operation.kind, OperationKind::Failover | OperationKind::Reverse));
    last.map(|report| report.findings.groups).unwrap_or_default()
}

/// Offsets of a partition that groups read again, each with the group's index.
type Replays = Vec<(usize, Range<i64>)>;

/// What groups had read at the source beyond the offsets that they began with at the target. Each partition is read once for all of them.
async fn count_replayed(leg: &Leg, positions: &Offsets, groups: &mut [GroupMove]) -> Result<(), NotDone> {
    let uncounted = groups.iter().filter(|group| group.replayed.is_none());
    let ids: Vec<String> = uncounted.map(|group| group.group.clone()).collect();
    let committed = leg.source.committed_offsets(&ids).await.map_err(|error| leg.source_failed(&error))?;
    let committed: BTreeMap<String, _> = committed.into_iter().collect();
    let mut replays: BTreeMap<(String, i32), Replays> = BTreeMap::new();
    for (index, group) in groups.iter_mut().enumerate() {
        let Some(Ok(committed)) = committed.get(&group.group) else { continue };
        group.replayed = Some(0);
        for (topic, partitions) in &group.offsets {
            for (partition, known) in partitions {
                let Some(last) = committed.get(topic).and_then(|topic| topic.get(partition)) else {
                    continue;
                };
                let place = (topic.clone(), *partition);
                let until = last.offset.min(positions.get(&place).copied().unwrap_or(0));
                if (0..until).contains(known) {
                    replays.entry(place).or_default().push((index, *known..until));
                }
            }
        }
    }
    for (place, replays) in replays {
        count_ranges(&reader(leg, place, Arc::default()), replays, groups).await?;
    }
    Ok(())
}

/// Ranges that overlap are read together, and nothing between them is.
async fn count_ranges(
    reader: &PartitionReader,
    mut replays: Replays,
    groups: &mut [GroupMove],
) -> Result<(), NotDone> {
    replays.sort_by_key(|(_, range)| range.start);
    let mut counted_until = 0;
    for (_, range) in &replays {
        if range.end <= counted_until {
            continue;
        }
        let from = range.start.max(counted_until);
        // It stays so where the partition is read to its end.
        counted_until = i64::MAX;
        read(reader, from, |record| {
            let mut is_replayed = false;
            for (index, _) in replays.iter().filter(|(_, range)| range.contains(&record.offset)) {
                *groups[*index].replayed.get_or_insert(0) += 1;
                is_replayed = true;
            }
            if !is_replayed {
                counted_until = record.offset;
            }
            is_replayed
        })
        .await?;
    }
    Ok(())
}

/// Does with it what was chosen.
pub(super) async fn settle(steps: &Steps, operation: &Operation, findings: &Findings) -> Tried {
    let unsent = findings.unsent.as_deref().unwrap_or_default();
    let records = findings.unsent_records().unwrap_or(0);
    if records == 0 {
        return unchanged("there is nothing to settle");
    }
    match operation.options.unsent {
        Unsent::Ask => Err(NotDone::lasting(format!(
            "{records} records never reached the target: `unsent` has to say `drop`, `export` or `replay`"
        ))),
        Unsent::Drop => {
            skip(steps, unsent).await?;
            changed(format!("{records} records are not copied; they are in the ledger"))
        }
        Unsent::Export => {
            let leg = steps.leg(Direction::Forward).await?;
            let topics = export(steps, &leg, unsent).await?;
            skip(steps, unsent).await?;
            changed(format!("{records} records are in {}", topics.join(", ")))
        }
        Unsent::Replay => replay(steps, records).await,
    }
}

/// Puts them into the ledger, as `strait flow topic skip` does: the flow is paused, and reads there what it has to leave out.
async fn skip(steps: &Steps, unsent: &[UnsentPartition]) -> Result<(), NotDone> {
    let leg = steps.leg(Direction::Forward).await?;
    let source_cluster_id = leg.source_id().await?;
    let Leg { flow, target, .. } = leg;
    let losses = unsent.iter().cloned().map(
        |UnsentPartition { topic, partition, first_offset, last_offset, .. }| {
            let key = Key::Loss {
                flow: flow.id(),
                source_cluster_id: source_cluster_id.clone(),
                topic,
                partition,
                first_offset,
            };
            (key, Value::Loss { reason: StateName::Refused.to_string(), last_offset, at_ms: unix_ms() })
        },
    );
    let failed = |error| NotDone::not_yet(format!("{}: {error}", flow.target));
    let state = StateTopic::open(target, flow.replication_factor, None).await.map_err(failed)?;
    state.write(losses.collect()).await.map_err(failed)
}

/// Copies them to topics of their own. Once more after a crash, which their headers tell.
async fn export(steps: &Steps, leg: &Leg, unsent: &[UnsentPartition]) -> Result<Vec<String>, NotDone> {
    let producers = Arc::new(leg.producers_at_source().await?);
    let alias = leg.flow.name_of_source();
    let configuration = steps.context.control.configuration();
    let target = configuration.clusters.get(&leg.flow.target);
    let target =
        target.ok_or_else(|| NotDone::lasting(format!("cluster {} is not configured", leg.flow.target)))?;
    let producer =
        Producer::new(target.client_config(), ProducerConfig::default()).map_err(NotDone::lasting)?;
    let metadata = leg.source.metadata().await;
    let mut topics = BTreeSet::new();
    for one in unsent {
        let topic = format!("{}{EXPORTED}", leg.policy().remote_topic(alias, &one.topic));
        if topics.insert(topic.clone()) {
            let partitions = metadata.topics.get(&one.topic).map_or(1, |topic| topic.partitions.len());
            make_topic(leg, &topic, partitions).await?;
        }
        let reader = reader(leg, (one.topic.clone(), one.partition), producers.clone());
        let mut offset = one.first_offset;
        let leader = reader.leader().await.map_err(NotDone::not_yet)?;
        let leader = leader.ok_or_else(|| NotDone::not_yet(format!("{} has no leader", one.topic)))?;
        while offset <= one.last_offset {
            let (batches, before) =
                (reader.batches(&leader, offset).await.map_err(NotDone::not_yet)?, offset);
            let mut deliveries = Vec::new();
            for batch in batches {
                offset = offset.max(batch.next_offset);
                for record in batch
                    .records
                    .into_iter()
                    .filter(|record| (before..=one.last_offset).contains(&record.offset))
                {
                    deliveries
                        .push(producer.send(exported(&topic, one, record)).await.map_err(NotDone::not_yet)?);
                }
            }
            for delivery in deliveries {
                delivery.await.map_err(NotDone::not_yet)?;
            }
            if offset == before {
                return Err(NotDone::not_yet(format!(
                    "{}-{} can't be read at {offset}",
                    one.topic, one.partition
                )));
            }
        }
    }
    producer.close(CLOSE_WITHIN).await;
    Ok(topics.into_iter().collect())
}

async fn make_topic(leg: &Leg, name: &str, partitions: usize) -> Result<(), NotDone> {
    let topic = strait_client::NewTopic {
        name: name.to_owned(),
        partitions: i32::try_from(partitions).unwrap_or(1),
        replication_factor: leg.flow.replication_factor,
        configs: BTreeMap::new(),
    };
    let created = create_missing_topic(&leg.target, &topic, &[]).await;
    let created = created.map_err(|error| NotDone::not_yet(format!("{}: {error}", leg.flow.target)));
    created?.map_err(|error| NotDone::not_yet(format!("{name}: {error}")))
}

fn exported(topic: &str, from: &UnsentPartition, record: Record) -> ProducerRecord {
    let exported = ProducerRecord {
        topic: topic.to_owned(),
        partition: Some(from.partition),
        timestamp_ms: Some(record.timestamp),
        key: record.key,
        value: record.value,
        headers: record.headers,
    };
    exported
        .with_header("strait.topic", from.topic.clone())
        .with_header("strait.partition", from.partition.to_string())
        .with_header("strait.offset", record.offset.to_string())
}

/// The flow copies them behind what is at the target, then pauses again.
async fn replay(steps: &Steps, records: u64) -> Tried {
    let leg = steps.leg(Direction::Forward).await?;
    let ends = leg.ends_to_copy().await?;
    let behind = leg.behind(&steps.context, &ends).await?;
    if !behind.is_empty() {
        if leg.flow.paused {
            steps.set_paused(&leg.flow.id(), false).await?;
        }
        let left: i64 = behind.values().sum();
        let total: i64 = ends.values().sum();
        let reason = format!("{left} offsets are to be copied to {}", leg.flow.target);
        return Err(NotDone { progress: total - left, ..NotDone::not_yet(reason) });
    }
    // Nobody writes for it when the reverse flow begins.
    steps.pause(Direction::Forward, false).await?;
    changed(format!("{records} records are copied behind those at {}", leg.flow.target))
}
