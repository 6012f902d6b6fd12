//! Copies a topic of numbers in transactions that also commit its offsets. Some are aborted, by seed; the copy then resumes at
//! the offsets that the group's coordinator has, so any offset or marker that is wrong shows in the copy.

use std::sync::atomic::Ordering;
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use rdkafka::consumer::{BaseConsumer, Consumer, ConsumerGroupMetadata};
use rdkafka::error::{KafkaError, KafkaResult};
use rdkafka::producer::{BaseRecord, DefaultProducerContext, Producer, ThreadedProducer};
use rdkafka::{Message, Offset, TopicPartitionList};
use strait_cluster_tests::random::Random;
use strait_cluster_tests::topic;
use strait_cluster_tests::wait::{self, Attempt};

use super::numbers::{all_partitions, records_before};
use super::{Application, PATIENCE};

const TRANSACTION: Duration = Duration::from_millis(300);
const ATTEMPT: Duration = Duration::from_secs(30);
const STALL: Duration = Duration::from_secs(10);

pub(crate) type Transactional = ThreadedProducer<DefaultProducerContext>;

/// How transactions ended.
#[derive(Debug, Default)]
pub(crate) struct Counts {
    pub(crate) committed: u64,
    pub(crate) aborted: u64,
    /// The producer was replaced after a time-out.
    pub(crate) stalled: u64,
    /// Errors after which the client had to abort.
    pub(crate) failed: Vec<String>,
}

struct Copier {
    consumer: BaseConsumer,
    producer: Transactional,
    target: String,
    /// Of the next records.
    offsets: TopicPartitionList,
}

/// A producer that has fenced all earlier ones of its id.
pub(crate) fn producer(bootstrap: &str, id: &str) -> Result<Transactional> {
    let producer: Transactional = topic::client(bootstrap)
        .set("transactional.id", id)
        .set("transaction.timeout.ms", "180000")
        .create()?;
    retry(|| producer.init_transactions(ATTEMPT))?;
    Ok(producer)
}

/// The name of the target is also the group and the transactional id.
pub(crate) fn start(
    bootstrap: &str,
    (source, target): (&str, &str),
    partitions: i32,
    seed: u64,
) -> Application<Counts> {
    let [bootstrap, source, target] = [bootstrap, source, target].map(str::to_owned);
    Application::spawn(&format!("the copy to {target}"), move |control| {
        let mut config = topic::client(&bootstrap);
        config
            .set("group.id", &target)
            .set("enable.auto.commit", "false")
            .set("auto.offset.reset", "earliest");
        let offsets = all_partitions(&source, partitions, Offset::Invalid)?;
        let mut copier =
            Copier { consumer: config.create()?, producer: producer(&bootstrap, &target)?, target, offsets };
        let (mut random, mut counts) = (Random::new(seed), Counts::default());
        copier.resume()?;
        while control.runs() {
            let group = copier.consumer.group_metadata().context("a group")?;
            let commits = random.between(0, 8) > 0;
            match copier.transaction(group, commits) {
                Ok(()) if commits => {
                    counts.committed += 1;
                    control.done.store(records_before(&copier.offsets), Ordering::Relaxed);
                    continue;
                }
                Ok(()) => counts.aborted += 1,
                Err(KafkaError::Canceled) => {
                    eprintln!("{}: the producer has stalled and is replaced", copier.target);
                    counts.stalled += 1;
                    copier.producer = producer(&copier.brokers()?, &copier.target)?;
                    copier.resume()?;
                    continue;
                }
                Err(error) => counts.failed.push(error.to_string()),
            }
            retry(|| copier.producer.abort_transaction(ATTEMPT)).with_context(|| format!("{counts:?}"))?;
            copier.resume()?;
        }
        Ok(counts)
    })
}

impl Copier {
    /// Their addresses now: those of the start may all have been replaced.
    fn brokers(&self) -> Result<String> {
        let metadata = wait::until("metadata", PATIENCE, || {
            Ok(Attempt::Done(self.consumer.fetch_metadata(None, STALL)?))
        })?;
        let addresses =
            metadata.brokers().iter().map(|broker| format!("{}:{}", broker.host(), broker.port()));
        Ok(addresses.collect::<Vec<_>>().join(","))
    }

    fn resume(&mut self) -> Result<()> {
        self.offsets = wait::until("committed offsets", PATIENCE, || {
            let offsets = self.consumer.committed_offsets(self.offsets.clone(), ATTEMPT)?;
            offsets.elements().iter().try_for_each(|element| element.error())?;
            Ok(Attempt::Done(offsets))
        })?;
        for mut element in
            self.offsets.elements().into_iter().filter(|element| element.offset() == Offset::Invalid)
        {
            element.set_offset(Offset::Offset(0))?;
        }
        Ok(self.consumer.assign(&self.offsets)?)
    }

    /// librdkafka 2.12 waits beyond any time-out for a cached group coordinator that has left the metadata.
    fn send_offsets(&self, group: ConsumerGroupMetadata) -> KafkaResult<()> {
        let (producer, offsets, (outcome, sent)) =
            (self.producer.clone(), self.offsets.clone(), mpsc::channel());
        thread::spawn(move || {
            drop(outcome.send(producer.send_offsets_to_transaction(&offsets, &group, ATTEMPT)))
        });
        sent.recv_timeout(STALL).unwrap_or(Err(KafkaError::Canceled))
    }

    fn transaction(&mut self, group: ConsumerGroupMetadata, commits: bool) -> KafkaResult<()> {
        self.producer.begin_transaction()?;
        let began = Instant::now();
        while let Some(left) = TRANSACTION.checked_sub(began.elapsed()) {
            let Some(Ok(record)) = self.consumer.poll(left) else { continue };
            let copy = BaseRecord::<str, [u8]>::to(&self.target).partition(record.partition());
            self.producer
                .send(copy.payload(record.payload().unwrap_or_default()))
                .map_err(|(error, _)| error)?;
            self.offsets.set_partition_offset(
                record.topic(),
                record.partition(),
                Offset::Offset(record.offset() + 1),
            )?;
        }
        self.send_offsets(group)?;
        self.producer.flush(PATIENCE)?;
        if commits { retry(|| self.producer.commit_transaction(ATTEMPT)) } else { Ok(()) }
    }
}

fn retry(act: impl Fn() -> KafkaResult<()>) -> KafkaResult<()> {
    let began = Instant::now();
    loop {
        match act() {
            Err(KafkaError::Transaction(error)) if error.is_retriable() && began.elapsed() < PATIENCE => {}
            outcome => return outcome,
        }
    }
}
