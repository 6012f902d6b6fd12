//! Reads every committed record of a topic with librdkafka, checksums checked.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::KafkaError;
use rdkafka::message::BorrowedMessage;
use rdkafka::{Message, Offset, TopicPartitionList};

use crate::kafka::Kafka;
use crate::wait::Attempt;
use crate::{topic, wait};

/// Records that were written after a read began are followed for this long.
const LONGEST_CHASE: Duration = Duration::from_secs(10);
const SILENCE: Duration = Duration::from_secs(60);

/// Shows each record to `visit`, in order within its partition, and gives the topic's partitions.
pub fn every(kafka: &Kafka, topic: &str, visit: impl FnMut(&BorrowedMessage<'_>)) -> Result<Vec<i32>> {
    read(kafka, topic, "read_committed", visit)
}

/// Counts the records of a topic, including those of aborted and open transactions.
pub fn count_written(kafka: &Kafka, topic: &str) -> Result<usize> {
    let mut count = 0;
    read(kafka, topic, "read_uncommitted", |_| count += 1)?;
    Ok(count)
}

fn read(
    kafka: &Kafka,
    topic: &str,
    isolation: &str,
    mut visit: impl FnMut(&BorrowedMessage<'_>),
) -> Result<Vec<i32>> {
    let consumer: BaseConsumer = topic::client(&kafka.address())
        .set("group.id", "strait-tests")
        .set("enable.auto.commit", "false")
        .set("enable.auto.offset.store", "false")
        .set("isolation.level", isolation)
        .set("enable.partition.eof", "true")
        .set("check.crcs", "true")
        .set("fetch.message.max.bytes", "4194304")
        .set("queued.max.messages.kbytes", "65536")
        .create()?;
    let bounds = wait::until(&format!("bounds of {topic}"), SILENCE, || {
        topic::bounds_with(&consumer, topic).map(Attempt::Done)
    })?;
    let mut assignment = TopicPartitionList::new();
    for partition in bounds.keys() {
        assignment.add_partition_offset(topic, *partition, Offset::Beginning)?;
    }
    consumer.assign(&assignment)?;
    drain(
        &consumer,
        topic,
        bounds.iter().map(|(partition, (_, end))| (*partition, *end)).collect(),
        &mut visit,
    )?;
    Ok(bounds.into_keys().collect())
}

/// `unfinished` has the end offset that each partition had at first. A partition that keeps growing may never report its end.
fn drain(
    consumer: &BaseConsumer,
    topic: &str,
    mut unfinished: BTreeMap<i32, i64>,
    visit: &mut impl FnMut(&BorrowedMessage<'_>),
) -> Result<()> {
    let (began, mut heard) = (Instant::now(), Instant::now());
    while !unfinished.is_empty() {
        match consumer.poll(Duration::from_millis(500)) {
            None => {}
            Some(Ok(message)) => {
                visit(&message);
                let is_new = unfinished.get(&message.partition()).is_some_and(|end| message.offset() >= *end);
                if is_new && began.elapsed() > LONGEST_CHASE {
                    unfinished.remove(&message.partition());
                }
                heard = Instant::now();
            }
            Some(Err(KafkaError::PartitionEOF(partition))) => {
                unfinished.remove(&partition);
                heard = Instant::now();
            }
            Some(Err(error)) => bail!("reading {topic}: {error}"),
        }
        if heard.elapsed() > SILENCE {
            let seconds = SILENCE.as_secs();
            bail!("reading {topic}: nothing for {seconds} s, {unfinished:?} not at their end");
        }
    }
    Ok(())
}
