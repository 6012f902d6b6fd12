//! Another replicator, which keeps partition numbers, headers and timestamps.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result};
use strait_client::{
    Consumer, ConsumerConfig, ConsumerRecord, NewTopic, Producer, ProducerConfig, ProducerRecord,
};

use super::clients::record_id;
use super::stage::Stage;
use crate::check::{Circumstance, LogId};
use crate::history::{FORMER_GROUP, Flow, Site, Topic};

const TOPIC: &str = "orders";
/// It polls this often, and commits only after the first time.
const POLLS: usize = 3;

/// It copies the beginning of `orders`, and is killed some time after its last commit.
pub(super) async fn copy(stage: &mut Stage, flow: Flow) -> Result<()> {
    let remote = flow.remote_name(TOPIC).context("the topic has a remote name")?;
    create(stage, flow.pair.target, &remote, 2).await?;
    let config = ConsumerConfig::from_properties([
        ("group.id", FORMER_GROUP),
        ("auto.offset.reset", "earliest"),
        ("enable.auto.commit", "false"),
        ("max.poll.records", "4"),
    ])?;
    let mut consumer = Consumer::new(stage.world.client(flow.pair.source, "admin"), config)?;
    consumer.assign(&[(TOPIC.to_owned(), 0), (TOPIC.to_owned(), 1)])?;
    let producer = producer(stage, flow.pair.target)?;
    let mut count = 0;
    for poll in 0..POLLS {
        for record in consumer.poll(Duration::from_secs(2)).await? {
            producer.send(copy_of(record, &remote)).await?.await?;
            count += 1;
        }
        if poll == 0 {
            consumer.commit().await?;
        }
    }
    stage.tell(format_args!(
        "Another replicator copies {count} records to {remote}, commits only the first ones, and is killed."
    ));
    Ok(())
}

/// It copies the records of a partition that follow the last one which the target has ever had. Returns their number.
pub(super) async fn continue_copy(stage: &Stage, from: &LogId, to: &LogId, has_hole: bool) -> Result<usize> {
    let offsets = {
        let facts = stage.facts();
        let entries = &facts.logs[from].entries;
        let copied = BTreeSet::from_iter(facts.ever_in(to));
        let last_copied =
            entries.iter().rposition(|entry| entry.record.is_some_and(|id| copied.contains(&id)));
        Vec::from_iter(entries[last_copied.map_or(0, |last| last + 1)..].iter().map(|entry| entry.offset))
    };
    let (Some(&first), Some(&last)) = (offsets.first(), offsets.last()) else { return Ok(0) };
    let hole = offsets.get(2..4).filter(|_| has_hole && offsets.len() > 4).unwrap_or_default();
    let config = ConsumerConfig::from_properties([
        ("isolation.level", "read_committed"),
        ("enable.auto.commit", "false"),
    ])?;
    let mut consumer = Consumer::new(stage.world.client(from.site, "admin"), config)?;
    let partition = (from.name.clone(), from.partition);
    consumer.assign(std::slice::from_ref(&partition))?;
    consumer.seek(&partition, first)?;
    let (producer, mut count) = (producer(stage, to.site)?, 0);
    stage.note(Circumstance::OtherTool);
    while consumer.position(&partition) <= Some(last) {
        let (records, mut deliveries) = (consumer.poll(Duration::from_secs(2)).await?, Vec::new());
        // It stops at a record that the target would refuse.
        let fits = |record: &ConsumerRecord| {
            record_id(&record.headers).is_some_and(|id| !stage.facts().records[id].is_oversized)
        };
        let has_ended = records.is_empty() || !records.iter().all(fits);
        for record in records.into_iter().take_while(fits).filter(|record| !hole.contains(&record.offset)) {
            deliveries.push(producer.send(copy_of(record, &to.name)).await?);
        }
        for delivery in deliveries {
            delivery.await?;
            count += 1;
        }
        if has_ended {
            break;
        }
    }
    Ok(count)
}

/// Has no effect if the topic exists.
pub(super) async fn create(stage: &Stage, site: Site, name: &str, partitions: i32) -> Result<()> {
    let keeps_all = Topic::named(name) != Some(Topic::Events);
    let configs = keeps_all.then(|| ("retention.ms".to_owned(), "-1".to_owned())).into_iter().collect();
    let topic = NewTopic { name: name.to_owned(), partitions, replication_factor: -1, configs };
    stage.world.admin(site).context("the target is running")?.create_topics(vec![topic], false).await?;
    Ok(())
}

fn producer(stage: &Stage, site: Site) -> Result<Producer> {
    // With a producer id, readiness would name it as another writer for ten minutes, which is longer than most histories.
    let config = ProducerConfig::from_properties([("enable.idempotence", "false")])?;
    Ok(Producer::new(stage.world.client(site, "admin"), config)?)
}

fn copy_of(record: ConsumerRecord, topic: &str) -> ProducerRecord {
    let mut copy = ProducerRecord::new(topic, Vec::new()).with_partition(record.partition);
    (copy.key, copy.value, copy.headers) = (record.key, record.value, record.headers);
    copy.timestamp_ms = Some(record.timestamp_ms);
    copy
}
