//! Reads records at one place, and produces them at another as an application would.

use std::ops::Range;
use std::time::Duration;

use strait_client::{Cluster, ListOffsetsAt, Producer, ProducerConfig, ProducerRecord};
use strait_failover::Place;
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_wire::batch::Record;

use super::outcome::NotDone;
use super::steps::Steps;
use crate::wait::Wait;

/// The size of the producer's buffer.
const MOST_REQUEST_BYTES: i32 = 32 << 20;
const CLOSE_WITHIN: Duration = Duration::from_secs(10);
/// Brokers learn of a new topic a moment after the controller has created it.
const LISTED_WITHIN: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Produces what `convert` makes of the records at these `offsets` to a partition of the cluster `alias`, and returns their number.
pub(super) async fn produce(
    steps: &Steps,
    from: (&PartitionReader, Range<i64>),
    to: (&str, &Place),
    convert: impl FnMut(Record) -> Result<Option<Record>, NotDone>,
) -> Result<u64, NotDone> {
    produce_noting(steps, from, to, convert, |_, _| {}).await
}

/// The same, and gives the old and the new offset of each record to `note`.
pub(super) async fn produce_noting(
    steps: &Steps,
    (reader, offsets): (&PartitionReader, Range<i64>),
    (alias, (topic, partition)): (&str, &Place),
    mut convert: impl FnMut(Record) -> Result<Option<Record>, NotDone>,
    mut note: impl FnMut(i64, Option<i64>),
) -> Result<u64, NotDone> {
    let configuration = steps.context.control.configuration();
    let cluster = configuration.clusters.get(alias);
    let cluster = cluster.ok_or_else(|| NotDone::lasting(format!("cluster {alias} is not configured")))?;
    let config = ProducerConfig { max_request_size: MOST_REQUEST_BYTES, ..ProducerConfig::default() };
    let producer = Producer::new(cluster.client_config(), config).map_err(NotDone::lasting)?;
    // The producer has retried what it can.
    let refused = |error| NotDone::lasting(format!("{topic} at {alias} does not accept them: {error}"));
    let unreadable = |what: &str| NotDone::not_yet(format!("{}-{} {what}", reader.topic, reader.partition));
    let leader =
        reader.leader().await.map_err(NotDone::not_yet)?.ok_or_else(|| unreadable("has no leader"))?;
    let bound = async |at| reader.offset(at).await.map_err(NotDone::not_yet);
    let mut next = offsets.start.max(bound(ListOffsetsAt::Earliest).await?);
    let (end, mut produced) = (offsets.end.min(bound(ListOffsetsAt::Latest).await?), 0);
    while next < end {
        let (wanted, mut deliveries) = (next..end, Vec::new());
        for batch in reader.batches(&leader, next).await.map_err(NotDone::not_yet)? {
            next = next.max(batch.next_offset);
            for record in batch.records.into_iter().filter(|record| wanted.contains(&record.offset)) {
                let Some(Record { offset, timestamp, key, value, headers }) = convert(record)? else {
                    continue;
                };
                // A producer may have sent no timestamp.
                let (topic, partition, timestamp_ms) =
                    (topic.clone(), Some(*partition), Some(timestamp).filter(|ms| *ms >= 0));
                let record = ProducerRecord { topic, partition, timestamp_ms, key, value, headers };
                deliveries.push((offset, producer.send(record).await.map_err(refused)?));
            }
        }
        for (offset, delivery) in deliveries {
            note(offset, delivery.await.map_err(refused)?.offset);
            produced += 1;
        }
        if next == wanted.start {
            return Err(unreadable(&format!("can't be read at {next}")));
        }
    }
    producer.close(CLOSE_WITHIN).await;
    Ok(produced)
}

/// How many partitions a topic has. `None` if the cluster does not list it.
pub(super) async fn partitions_of(
    cluster: &Cluster,
    alias: &str,
    topic: &str,
) -> Result<Option<i32>, NotDone> {
    let listed = cluster.refresh(Some(&[topic.to_owned()])).await;
    let listed = listed.map_err(|error| NotDone::at_cluster(alias, &error))?;
    let count = listed.topics.get(topic).and_then(|topic| i32::try_from(topic.partitions.len()).ok());
    Ok(count.filter(|count| *count > 0))
}

/// The same for a topic that has just been created.
pub(super) async fn await_topic(cluster: &Cluster, alias: &str, topic: &str) -> Result<i32, NotDone> {
    let wait = Wait::every(POLL_INTERVAL).at_most(LISTED_WITHIN);
    loop {
        match partitions_of(cluster, alias, topic).await? {
            Some(partitions) => return Ok(partitions),
            None if wait.pause().await => {}
            None => return Err(NotDone::not_yet(format!("{alias} does not list {topic} yet"))),
        }
    }
}
