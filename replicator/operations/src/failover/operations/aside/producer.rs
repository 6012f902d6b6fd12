//! Produces records at the active side as an application would.

use std::ops::Range;
use std::time::Duration;

use strait_client::{ListOffsetsAt, Producer, ProducerConfig, ProducerRecord};
use strait_failover::Place;
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_wire::batch::Record;

use super::super::outcome::NotDone;
use super::super::steps::Steps;

/// The size of the producer's buffer.
const MOST_REQUEST_BYTES: i32 = 32 << 20;
const CLOSE_WITHIN: Duration = Duration::from_secs(10);

/// Produces what `convert` makes of the records at these `offsets` to a partition of the cluster `alias`, and returns their number.
pub(super) async fn produce(
    steps: &Steps,
    (reader, offsets): (&PartitionReader, Range<i64>),
    (alias, (topic, partition)): (&str, &Place),
    mut convert: impl FnMut(Record) -> Result<Option<Record>, NotDone>,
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
                let Some(Record { timestamp, key, value, headers, .. }) = convert(record)? else { continue };
                // A producer may have sent no timestamp.
                let (topic, partition, timestamp_ms) =
                    (topic.clone(), Some(*partition), Some(timestamp).filter(|ms| *ms >= 0));
                let record = ProducerRecord { topic, partition, timestamp_ms, key, value, headers };
                deliveries.push(producer.send(record).await.map_err(refused)?);
            }
        }
        for delivery in deliveries {
            delivery.await.map_err(refused)?;
            produced += 1;
        }
        if next == wanted.start {
            return Err(unreadable(&format!("can't be read at {next}")));
        }
    }
    producer.close(CLOSE_WITHIN).await;
    Ok(produced)
}
