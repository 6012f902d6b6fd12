//! An idempotent producer with `acks=all` writes 0, 1, 2, ... to each partition. `STRAIT_JOINED_RATE` (100) is the
//! number of records a second.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::KafkaError;
use rdkafka::producer::{BaseRecord, DeliveryResult, Producer, ProducerContext, ThreadedProducer};
use rdkafka::{ClientContext, Message, Offset, TopicPartitionList};
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::{settings, topic};

use super::resends::{self, EpochEnd};
use super::{Application, Control, PATIENCE};

/// Records that are sent at once.
const BURST: u32 = 15;

/// What was acknowledged, which is all that was sent.
#[derive(Default)]
pub(crate) struct History {
    partitions: i32,
    per_partition: u64,
    /// When records were sent that were slow, and how long they took.
    delays: Vec<(Instant, Duration)>,
    faults: Vec<String>,
    epoch_ends: Vec<EpochEnd>,
    /// By partition and offset: how many records may be repeated from there on.
    excused: BTreeMap<(i32, u64), u64>,
    /// By partition: records that the log has beyond those that were sent.
    resent: BTreeMap<i32, u64>,
}

/// How far a partition is checked.
#[derive(Clone, Copy, Debug, Default)]
struct Progress {
    read: u64,
    next: u64,
}

struct Deliveries(Arc<Control>, Mutex<History>);

impl ClientContext for Deliveries {
    fn log(&self, _: RDKafkaLogLevel, _: &str, line: &str) {
        self.1.lock().expect("the history").epoch_ends.extend(EpochEnd::parse(line));
    }
}

impl ProducerContext for Deliveries {
    type DeliveryOpaque = Box<Instant>;

    fn delivery(&self, result: &DeliveryResult<'_>, sent: Box<Instant>) {
        let mut history = self.1.lock().expect("the history");
        match result {
            Ok(_) => drop(self.0.done.fetch_add(1, Ordering::Relaxed)),
            Err((error, record)) => history.note_fault(format!("partition {}: {error}", record.partition())),
        }
        history.note_delay(*sent, sent.elapsed());
    }
}

pub(crate) fn rate() -> u64 {
    settings::number("STRAIT_JOINED_RATE", 100)
}

/// Starts librdkafka's producer.
pub(crate) fn start(bootstrap: &str, name: &str, partitions: i32) -> Application<History> {
    let (mut config, topic) = (topic::client(bootstrap), name.to_owned());
    config.set("enable.idempotence", "true").set("linger.ms", "5");
    config.set("debug", "eos").set_log_level(RDKafkaLogLevel::Debug);
    let rate = rate() as f64;
    let (per_partition, pause) =
        (rate / f64::from(partitions), Duration::from_secs(BURST.into()).div_f64(rate));
    Application::spawn(&format!("the producer of {name}"), move |control| {
        let producer: ThreadedProducer<_> =
            config.create_with_context(Deliveries(Arc::clone(&control), Mutex::default()))?;
        let (mut number, began) = (0_u64, Instant::now());
        while control.runs() {
            let value = format!("{number:0100}");
            for partition in 0..partitions {
                let record = BaseRecord::<str, str, _>::with_opaque_to(&topic, Box::new(Instant::now()));
                producer.send(record.partition(partition).payload(&value)).map_err(|(error, _)| error)?;
            }
            number += 1;
            while number as f64 > per_partition * began.elapsed().as_secs_f64() {
                thread::sleep(pause);
            }
        }
        producer.flush(PATIENCE)?;
        let history = std::mem::take(&mut *producer.context().1.lock().expect("the history"));
        history.completed(partitions, number)
    })
}

impl History {
    pub(super) fn note_fault(&mut self, fault: String) {
        self.faults.push(fault);
    }

    pub(super) fn note_delay(&mut self, sent: Instant, delay: Duration) {
        if delay > Duration::from_millis(50) {
            self.delays.push((sent, delay));
        }
    }

    /// The history of a producer that has ended. No send may have failed.
    pub(super) fn completed(self, partitions: i32, per_partition: u64) -> Result<Self> {
        ensure!(
            self.faults.is_empty(),
            "{} records failed, first {:?}",
            self.faults.len(),
            self.faults.first()
        );
        Ok(Self { partitions, per_partition, ..self })
    }

    pub(crate) fn records(&self) -> u64 {
        self.per_partition * u64::from(self.partitions.unsigned_abs()) + self.resent()
    }

    pub(crate) fn resent(&self) -> u64 {
        self.resent.values().sum()
    }

    /// How many producer epochs librdkafka has ended.
    pub(crate) fn epoch_ends(&self) -> usize {
        self.epoch_ends.len()
    }

    /// Excuses the repeats that [`resends`] describes, in the epochs that ended while `is_election` holds. `replica` must have
    /// the whole topic.
    pub(crate) fn excuse_resends(
        &mut self,
        replica: &Kafka,
        name: &str,
        is_election: impl Fn(Instant) -> bool,
    ) -> Result<()> {
        let ends: Vec<&EpochEnd> = self.epoch_ends.iter().filter(|end| is_election(end.at)).collect();
        for partition in 0..self.partitions {
            let batches = resends::stored_batches(replica, name, partition)?;
            let excused = resends::excused(&batches, &ends).into_iter();
            self.excused.extend(excused.map(|(offset, records)| ((partition, offset), records)));
            let stored: u64 = batches.iter().map(|batch| batch.records).sum();
            self.resent.insert(partition, stored.saturating_sub(self.per_partition));
        }
        Ok(())
    }

    fn is_complete(&self, partition: i32, Progress { read, next }: Progress) -> bool {
        next >= self.per_partition && read == self.per_partition + self.resent.get(&partition).unwrap_or(&0)
    }

    /// The longest wait for the acknowledgement of a record that was sent in a time span.
    pub(crate) fn longest_delay(&self, span: &std::ops::Range<Instant>) -> Duration {
        self.delays
            .iter()
            .filter(|(sent, _)| span.contains(sent))
            .map(|(_, delay)| *delay)
            .max()
            .unwrap_or_default()
    }

    /// The topic, or a copy of it, has each record once and in order, and no open transaction.
    pub(crate) fn check(&self, bootstrap: &str, name: &str) -> Result<()> {
        let mut config = topic::client(bootstrap);
        config.set("group.id", "history").set("enable.auto.commit", "false").set("check.crcs", "true");
        let consumer: BaseConsumer = config.set("enable.partition.eof", "true").create()?;
        let ends: BaseConsumer = config.set("isolation.level", "read_uncommitted").create()?;
        consumer.assign(&all_partitions(name, self.partitions, Offset::Beginning)?)?;
        let mut progress = vec![Progress::default(); usize::try_from(self.partitions)?];
        let (mut unfinished, deadline) = (Vec::from_iter(0..self.partitions), Instant::now() + PATIENCE);
        while !unfinished.is_empty() {
            ensure!(
                Instant::now() < deadline,
                "{name}: {unfinished:?} not at their end; {progress:?} of {}",
                self.per_partition
            );
            match consumer.poll(Duration::from_millis(100)) {
                Some(Ok(record)) => {
                    let (partition, offset) = (record.partition(), record.offset());
                    let number: u64 =
                        String::from_utf8_lossy(record.payload().unwrap_or_default()).parse()?;
                    let Progress { read, next } = &mut progress[usize::try_from(partition)?];
                    let excused = self.excused.get(&(partition, *read)).copied().unwrap_or(0);
                    ensure!(
                        number <= *next && *next - number <= excused,
                        "{name}-{partition} has {number} at offset {offset}, not {next}; epochs that ended: {:?}",
                        self.epoch_ends
                    );
                    (*read, *next) = (*read + 1, number + 1);
                }
                Some(Err(KafkaError::PartitionEOF(partition)))
                    if self.is_complete(partition, progress[usize::try_from(partition)?]) =>
                {
                    let stable = consumer.fetch_watermarks(name, partition, PATIENCE)?.1;
                    if ends.fetch_watermarks(name, partition, PATIENCE)?.1 == stable {
                        unfinished.retain(|other| *other != partition);
                    }
                }
                // Such as a bootstrap address that is down.
                Some(Err(_)) | None => {}
            }
        }
        Ok(())
    }
}

pub(super) fn all_partitions(topic: &str, partitions: i32, offset: Offset) -> Result<TopicPartitionList> {
    let mut list = TopicPartitionList::new();
    (0..partitions).try_for_each(|partition| list.add_partition_offset(topic, partition, offset))?;
    Ok(list)
}

/// The records before these offsets of a topic of numbers.
pub(super) fn records_before(offsets: &TopicPartitionList) -> u64 {
    offsets.elements().iter().filter_map(|element| u64::try_from(element.offset().to_raw()?).ok()).sum()
}
