//! Reads records at one place, and produces them at another as an application would.

use std::ops::Range;
use std::time::Duration;

use strait_client::{
    Cluster, Delivery, ListOffsetsAt, Producer, ProducerConfig, ProducerError, ProducerRecord,
};
use strait_failover::Place;
use strait_replicator_flow::partition_reader::{Leader, PartitionReader};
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
    (reader, offsets): (&PartitionReader, Range<i64>),
    to: (&str, &Place),
    mut convert: impl FnMut(Record) -> Result<Option<Record>, NotDone>,
) -> Result<u64, NotDone> {
    let (mut producer, mut fetches, mut produced) =
        (Reproducer::new(steps, to)?, Fetches::of(reader, offsets).await?, 0);
    while let Some(records) = fetches.next().await? {
        for record in records {
            if let Some(record) = convert(record)? {
                producer.send(record).await?;
            }
        }
        producer.settle(|_, _| produced += 1).await?;
    }
    producer.close().await;
    Ok(produced)
}

/// The records that a partition has at some offsets, one fetch after the other.
pub(super) struct Fetches<'a> {
    reader: &'a PartitionReader,
    leader: Leader,
    left: Range<i64>,
}

impl<'a> Fetches<'a> {
    pub(super) async fn of(reader: &'a PartitionReader, offsets: Range<i64>) -> Result<Self, NotDone> {
        let leader = reader.leader().await.map_err(NotDone::not_yet)?;
        let leader = leader.ok_or_else(|| unreadable(reader, "has no leader"))?;
        let bound = async |at| reader.offset(at).await.map_err(NotDone::not_yet);
        let (start, end) = (bound(ListOffsetsAt::Earliest).await?, bound(ListOffsetsAt::Latest).await?);
        Ok(Self { reader, leader, left: offsets.start.max(start)..offsets.end.min(end) })
    }

    pub(super) async fn next(&mut self) -> Result<Option<Vec<Record>>, NotDone> {
        if self.left.is_empty() {
            return Ok(None);
        }
        let (wanted, mut records) = (self.left.clone(), Vec::new());
        for batch in self.reader.batches(&self.leader, wanted.start).await.map_err(NotDone::not_yet)? {
            self.left.start = self.left.start.max(batch.next_offset);
            records.extend(batch.records.into_iter().filter(|record| wanted.contains(&record.offset)));
        }
        if self.left == wanted {
            return Err(unreadable(self.reader, &format!("can't be read at {}", wanted.start)));
        }
        Ok(Some(records))
    }
}

fn unreadable(reader: &PartitionReader, what: &str) -> NotDone {
    NotDone::not_yet(format!("{}-{} {what}", reader.topic, reader.partition))
}

/// A producer of records that were read elsewhere, for one partition.
pub(super) struct Reproducer {
    producer: Producer,
    alias: String,
    place: Place,
    /// Each with the offset at which its record was read.
    deliveries: Vec<(i64, Delivery)>,
}

impl Reproducer {
    pub(super) fn new(steps: &Steps, (alias, place): (&str, &Place)) -> Result<Self, NotDone> {
        let configuration = steps.context.control.configuration();
        let cluster = configuration.clusters.get(alias);
        let cluster =
            cluster.ok_or_else(|| NotDone::lasting(format!("cluster {alias} is not configured")))?;
        // A restore waits for its records before each gap.
        let config = ProducerConfig {
            max_request_size: MOST_REQUEST_BYTES,
            linger_ms: 0,
            ..ProducerConfig::default()
        };
        let producer = Producer::new(cluster.client_config(), config).map_err(NotDone::lasting)?;
        Ok(Self { producer, alias: alias.to_owned(), place: place.clone(), deliveries: Vec::new() })
    }

    pub(super) async fn send(
        &mut self,
        Record { offset, timestamp, key, value, headers }: Record,
    ) -> Result<(), NotDone> {
        // A producer may have sent no timestamp.
        let (topic, partition, timestamp_ms) =
            (self.place.0.clone(), Some(self.place.1), Some(timestamp).filter(|ms| *ms >= 0));
        let sent =
            self.producer.send(ProducerRecord { topic, partition, timestamp_ms, key, value, headers }).await;
        self.deliveries.push((offset, sent.map_err(|error| self.refused(&error))?));
        Ok(())
    }

    /// Waits for the records that were sent, and gives the old and the new offset of each to `note`.
    pub(super) async fn settle(&mut self, mut note: impl FnMut(i64, Option<i64>)) -> Result<(), NotDone> {
        for (offset, delivery) in std::mem::take(&mut self.deliveries) {
            note(offset, delivery.await.map_err(|error| self.refused(&error))?.offset);
        }
        Ok(())
    }

    pub(super) async fn close(self) {
        self.producer.close(CLOSE_WITHIN).await;
    }

    /// The producer has retried what it can.
    fn refused(&self, error: &ProducerError) -> NotDone {
        NotDone::lasting(format!("{} at {} does not accept them: {error}", self.place.0, self.alias))
    }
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
