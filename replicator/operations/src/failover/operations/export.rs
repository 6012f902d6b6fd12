//! Copies unsent records to topics of their own at the target.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use strait_client::{Producer, ProducerConfig, ProducerRecord};
use strait_failover::report::UnsentPartition;
use strait_replicator_core::rewrite::{RecordRules, SchemaParts};
use strait_replicator_flow::create_topic::{Wishes, create_missing_topic};
use strait_wire::batch::Record;

use super::outcome::NotDone;
use super::progress::Leg;
use super::steps::Steps;

/// Ends the names of topics for exported records.
pub(super) const EXPORTED: &str = ".unsent";
/// The records keep their timestamps, and may be unsent just because they are too large. The broker's defaults could delete or refuse them.
const CONFIGS: Wishes<'_> =
    &[("cleanup.policy", "delete"), ("retention.ms", "-1"), ("max.message.bytes", "8388608")];
/// The size of the producer's buffer.
const MOST_REQUEST_BYTES: i32 = 32 << 20;
const CLOSE_WITHIN: Duration = Duration::from_secs(10);

/// Returns the names of the topics. After a crash or an abort records are exported again; their headers identify them.
pub(super) async fn export(
    steps: &Steps,
    leg: &Leg,
    unsent: &[UnsentPartition],
) -> Result<Vec<String>, NotDone> {
    let producers = Arc::new(leg.producers_at_source().await?);
    let configuration = steps.context.control.configuration();
    let target = configuration.clusters.get(&leg.flow.target);
    let target =
        target.ok_or_else(|| NotDone::lasting(format!("cluster {} is not configured", leg.flow.target)))?;
    let config = ProducerConfig { max_request_size: MOST_REQUEST_BYTES, ..ProducerConfig::default() };
    let producer = Producer::new(target.client_config(), config).map_err(NotDone::lasting)?;
    let metadata = leg.source.metadata().await;
    let (mut topics, mut exported_until) = (BTreeSet::new(), steps.exported_until.lock().await);
    for one in unsent {
        let topic = format!("{}{EXPORTED}", leg.remote_topic(&one.topic));
        if topics.insert(topic.clone()) {
            let partitions = metadata.topics.get(&one.topic).map_or(1, |topic| topic.partitions.len());
            make_topic(leg, &topic, partitions).await?;
        }
        // Exported records keep the schema ids of the source.
        let rules = RecordRules { schema_parts: SchemaParts::default(), ..leg.flow.record_rules(&one.topic) };
        let reader = leg
            .source_reader(&(one.topic.clone(), one.partition))
            .with_record_rules(rules)
            .committed()
            .without(producers.clone());
        // The producer has retried what it can. Another attempt would write the other records of the same fetch again.
        let refused = |error| {
            NotDone::lasting(format!(
                "failed to export records to {topic} at {}: {error}; correct that topic's configs or ACLs, or choose another `--unsent`",
                leg.flow.target
            ))
        };
        let offset = exported_until.entry((one.topic.clone(), one.partition)).or_insert(one.first_offset);
        let leader = reader.leader().await.map_err(NotDone::not_yet)?;
        let leader = leader.ok_or_else(|| NotDone::not_yet(format!("{} has no leader", one.topic)))?;
        while *offset <= one.last_offset {
            let (batches, before) =
                (reader.batches(&leader, *offset).await.map_err(NotDone::not_yet)?, *offset);
            let (mut deliveries, mut next) = (Vec::new(), before);
            for batch in batches {
                next = next.max(batch.next_offset);
                for record in batch
                    .records
                    .into_iter()
                    .filter(|record| (before..=one.last_offset).contains(&record.offset))
                {
                    deliveries.push(producer.send(exported(&topic, one, record)).await.map_err(refused)?);
                }
            }
            for delivery in deliveries {
                delivery.await.map_err(refused)?;
            }
            *offset = next;
            if next == before {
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
    let created = create_missing_topic(&leg.target, &topic, &[CONFIGS, &CONFIGS[..2], &CONFIGS[..1]]).await;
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
