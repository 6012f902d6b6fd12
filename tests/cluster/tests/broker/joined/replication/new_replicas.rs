//! Replicas that a reassignment adds.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use rdkafka::producer::{BaseRecord, DefaultProducerContext, Producer, ThreadedProducer};
use strait_cluster_tests::mixed::MixedCluster;
use strait_cluster_tests::topic::client;
use strait_wire::batch::Stamp;
use strait_wire::message::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use strait_wire::message::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};

use super::topic::{PATIENCE, Topic, batch, until};
use super::{KAFKA, OTHER_KAFKA, OTHER_STRAIT, STRAIT};

/// The resource type of a broker's configs.
const BROKER: i8 = 4;

pub(super) fn replicas_begin_where_records_were_deleted(cluster: &MixedCluster) -> Result<()> {
    for [leader, follower] in [[STRAIT, KAFKA], [KAFKA, STRAIT]] {
        let topic = Topic::create(cluster, "deleted", &[leader, follower], &["flush.messages=1"])?;
        for _ in 0..3 {
            topic.write(leader, &batch("record", 10, Stamp::NONE)?)?;
        }
        // Within a batch.
        let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset: 15 }];
        let topics = vec![DeleteRecordsTopic { name: topic.name.clone(), partitions }];
        let deleted = topic.connect(leader)?.ask(&DeleteRecordsRequest { topics, timeout_ms: 20_000 }, 2)?;
        ensure!(deleted.topics[0].partitions[0].low_watermark == 15, "{deleted:?}");
        ensure!(topic.fetch(follower, 15)?.log_start_offset == 15);
        topic.move_to(&[OTHER_STRAIT, OTHER_KAFKA])?;
        ensure!(topic.write(OTHER_STRAIT, &batch("record", 1, Stamp::NONE)?)? == 30);
        ensure!(topic.equal_logs()?.len() == 3);
        ensure!(topic.fetch(OTHER_STRAIT, 15)?.log_start_offset == 15);
    }
    Ok(())
}

/// Rates are measured over ten seconds, so the first megabytes come at once and the rest not before that time is over.
pub(super) fn throttled_replicas_take_their_time(cluster: &MixedCluster) -> Result<()> {
    for (role, [leader, follower]) in [("leader", [STRAIT, KAFKA]), ("follower", [KAFKA, STRAIT])] {
        let topic = Topic::create(
            cluster,
            "throttled",
            &[leader],
            &[&format!("{role}.replication.throttled.replicas=0:{STRAIT}")],
        )?;
        let name = format!("{role}.replication.throttled.rate");
        let configs = vec![AlterableConfig { name, config_operation: 0, value: Some("300000".to_owned()) }];
        let resources =
            vec![AlterConfigsResource { resource_type: BROKER, resource_name: STRAIT.to_string(), configs }];
        let altered = topic
            .connect(STRAIT)?
            .ask(&IncrementalAlterConfigsRequest { resources, validate_only: false }, 1)?;
        ensure!(altered.responses[0].error_code == 0, "{altered:?}");
        for _ in 0..10 {
            topic.write(leader, &batch(&"v".repeat(10_000), 50, Stamp::NONE)?)?;
        }
        let began = Instant::now();
        topic.move_to(&[leader, follower])?;
        ensure!(began.elapsed() >= Duration::from_secs(10), "the {role} was not throttled");
        ensure!(topic.equal_logs()?.len() == 10);
    }
    Ok(())
}

pub(super) fn followers_know_producers_when_they_lead(cluster: &MixedCluster) -> Result<()> {
    let topic = Topic::create(cluster, "producers", &[KAFKA], &[])?;
    let stamp = Stamp { producer_id: 1 << 40, producer_epoch: 0, base_sequence: 0, transactional: false };
    let repeated = batch("once", 1, stamp)?;
    topic.write(KAFKA, &repeated)?;
    let producer: ThreadedProducer<DefaultProducerContext> =
        client(&cluster.addresses()).set("transactional.id", "followed").create()?;
    producer.init_transactions(PATIENCE)?;
    let begin = || -> Result<()> {
        producer.begin_transaction()?;
        producer
            .send(BaseRecord::<str, str>::to(&topic.name).payload("value"))
            .map_err(|(error, _)| error)?;
        Ok(producer.flush(PATIENCE)?)
    };
    begin()?;
    producer.abort_transaction(PATIENCE)?;
    begin()?;
    let expected = topic.fetch(KAFKA, 0)?;
    ensure!((expected.last_stable_offset, expected.aborted_transactions.iter().flatten().count()) == (3, 1));
    topic.move_to(&[STRAIT])?;
    until("Strait answers as Kafka did", || topic.fetch(STRAIT, 0), |read| *read == expected)?;
    ensure!(topic.write(STRAIT, &repeated)? == 0, "a duplicate was appended");
    producer.commit_transaction(PATIENCE)?;
    until("the transaction ended", || topic.fetch(STRAIT, 0), |read| read.last_stable_offset == 5).map(drop)
}
