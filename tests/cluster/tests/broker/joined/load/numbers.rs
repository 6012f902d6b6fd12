//! An idempotent producer with `acks=all` writes 0, 1, 2, ... to each partition. `STRAIT_JOINED_RATE` (100) is the
//! number of records a second.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::KafkaError;
use rdkafka::producer::{BaseRecord, DeliveryResult, Producer, ProducerContext, ThreadedProducer};
use rdkafka::{ClientContext, Message, Offset, TopicPartitionList};
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::{segment, settings, topic};
use strait_wire::batch::{Entry, closed_batches};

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
    /// Partitions and offsets at which a new producer epoch begins.
    epoch_starts: BTreeSet<(i32, u64)>,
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

impl ClientContext for Deliveries {}

impl ProducerContext for Deliveries {
    type DeliveryOpaque = Box<Instant>;

    fn delivery(&self, result: &DeliveryResult<'_>, sent: Box<Instant>) {
        let mut history = self.1.lock().expect("the history");
        match result {
            Ok(_) => drop(self.0.done.fetch_add(1, Ordering::Relaxed)),
            Err((error, record)) => history.faults.push(format!("partition {}: {error}", record.partition())),
        }
        if sent.elapsed() > Duration::from_millis(50) {
            history.delays.push((*sent, sent.elapsed()));
        }
    }
}

pub(crate) fn start(bootstrap: &str, name: &str, partitions: i32) -> Application<History> {
    let (mut config, topic) = (topic::client(bootstrap), name.to_owned());
    config.set("enable.idempotence", "true").set("linger.ms", "5");
    let rate = settings::number("STRAIT_JOINED_RATE", 100) as f64;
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
        ensure!(
            history.faults.is_empty(),
            "{} records failed, first {:?}",
            history.faults.len(),
            history.faults.first()
        );
        Ok(History { partitions, per_partition: number, ..history })
    })
}

impl History {
    pub(crate) fn records(&self) -> u64 {
        self.per_partition * u64::from(self.partitions.unsigned_abs()) + self.resent()
    }

    pub(crate) fn resent(&self) -> u64 {
        self.resent.values().sum()
    }

    /// Lets records be repeated where, in the log of this replica, a new producer epoch begins. When one partition answers
    /// `OUT_OF_ORDER_SEQUENCE_NUMBER` during a change of leader, librdkafka sends the unacknowledged batches of all
    /// partitions again in a new epoch, where no broker can recognize them.
    pub(crate) fn allow_resends(&mut self, replica: &Kafka, name: &str) -> Result<()> {
        for partition in 0..self.partitions {
            let segments = segment::segments(&replica.folder()?.join(format!("data/{name}-{partition}")))?;
            let (mut epoch, mut end) = (0, 0);
            for segment in segments {
                for entry in closed_batches(fs::read(segment)?.into()).map_while(Result::ok) {
                    let Entry::Closed(batch) = entry else { continue };
                    let header = batch.header();
                    if header.producer_epoch > epoch {
                        self.epoch_starts.insert((partition, header.base_offset.try_into()?));
                    }
                    (epoch, end) = (header.producer_epoch, u64::try_from(header.next_offset())?);
                }
            }
            self.resent.insert(partition, end.saturating_sub(self.per_partition));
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
                    ensure!(
                        number == *next
                            || (number < *next && self.epoch_starts.contains(&(partition, *read))),
                        "{name}-{partition} has {number} at offset {offset}, not {next}"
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
