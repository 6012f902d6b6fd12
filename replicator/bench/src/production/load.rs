//! Small batches at a fixed rate, whatever the copier does. Each record's key is the time at which it was due.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use strait_client::{Cluster, ProducerIdentity, TransactionCoordinator, TransactionResult};
use strait_wire::batch::{BatchBuilder, Compression, Stamp};
use strait_wire::record_data::RecordData;
use tokio::time::{Instant, sleep_until};

use super::traffic::{Skew, Traffic};
use crate::corpus::Corpus;
use crate::dataset::unix_ms;
use crate::error::BenchError;
use crate::random::Random;
use crate::topic::Topic;

/// How often the records that are due are sent: without a transaction, and in one.
const PERIOD: (Duration, Duration) = (Duration::from_millis(5), Duration::from_millis(100));
/// A source that does not take the load gets at most this much of it at once.
const LONGEST_BURST: Duration = Duration::from_millis(500);
const REQUESTS_IN_FLIGHT: usize = 64;
const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(60);
const VALUES: u64 = 4_096;

/// The times of a load, from the origin that its keys count from.
#[derive(Clone, Debug)]
pub(super) struct Schedule {
    pub(super) origin: Instant,
    pub(super) begin: Duration,
    pub(super) measured: Range<Duration>,
}

/// Records that the source acknowledged.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Sent {
    pub(super) all: u64,
    /// In the measured time.
    pub(super) measured: u64,
    /// In the measured time, to partitions of the sample.
    pub(super) sampled: usize,
}

struct Transactions {
    coordinator: TransactionCoordinator,
    identity: ProducerIdentity,
    sequences: BTreeMap<i32, i32>,
}

/// One producer.
pub(super) struct Load {
    topics: Topic,
    skew: Skew,
    sample: Vec<i32>,
    batch_records: u64,
    values: Vec<Bytes>,
    random: Random,
    transactions: Option<Transactions>,
}

impl Load {
    /// With a transactional id it writes to the transactional topics, and without one to all others.
    pub(super) async fn new(
        source: &Cluster,
        topics: Topic,
        traffic: &Traffic,
        transactional_id: Option<&str>,
    ) -> Result<Self, BenchError> {
        let mut transactions = None;
        if let Some(id) = transactional_id.filter(|_| traffic.transactional_topics > 0) {
            let coordinator = TransactionCoordinator::new(source.clone(), id);
            let identity = coordinator.init_producer_id(TRANSACTION_TIMEOUT).await?;
            transactions = Some(Transactions { coordinator, identity, sequences: BTreeMap::new() });
        }
        let corpus = Corpus { seed: traffic.seed, record_size: traffic.record_size };
        Ok(Self {
            topics,
            skew: traffic.skew(transactional_id.is_some()),
            sample: traffic.sample(),
            batch_records: traffic.batch_records,
            values: (0..VALUES).map(|number| corpus.value(number)).collect(),
            random: Random::new(traffic.seed),
            transactions,
        })
    }

    /// Sends its share of `rate` records a second until the measured time ends.
    pub(super) async fn run(&mut self, rate: u32, schedule: &Schedule) -> Result<Sent, BenchError> {
        let period = if self.transactions.is_some() { PERIOD.1 } else { PERIOD.0 };
        let (rate, mut sent) = (f64::from(rate) * self.skew.share, Sent::default());
        let mut due = schedule.begin;
        while rate > 0.0 && schedule.origin.elapsed() < schedule.measured.end {
            let now = schedule.origin.elapsed();
            let mut batches: BTreeMap<i32, VecDeque<RecordData>> = BTreeMap::new();
            let until = now.min(due + LONGEST_BURST);
            while due <= until
                && let Some(partition) = self.skew.draw(&mut self.random)
            {
                let records = 1 + self.random.bits() % self.batch_records;
                // The wait for the next transaction is not part of a record's latency.
                let at = if self.transactions.is_some() { now } else { due };
                let at = Duration::from_micros(at.as_micros() as u64);
                batches.entry(partition).or_default().push_back(self.batch(partition, records, at)?);
                sent.all += records;
                if schedule.measured.contains(&at) {
                    sent.measured += records;
                    sent.sampled += self.sample.binary_search(&partition).map_or(0, |_| records as usize);
                }
                due += Duration::from_secs_f64(records as f64 / rate);
            }
            self.send(batches).await?;
            sleep_until(schedule.origin + now + period).await;
        }
        Ok(sent)
    }

    fn batch(&mut self, partition: i32, records: u64, at: Duration) -> Result<RecordData, BenchError> {
        let (key, now) = (Bytes::copy_from_slice(&(at.as_micros() as u64).to_be_bytes()), unix_ms());
        let mut builder = BatchBuilder::new(Compression::None, now);
        for _ in 0..records {
            builder.push(now, Some(&key), Some(&self.values[(self.random.bits() % VALUES) as usize]), &[]);
        }
        let stamp = self.transactions.as_mut().map_or(Stamp::NONE, |transactions| {
            let ProducerIdentity { producer_id, producer_epoch } = transactions.identity;
            let next = transactions.sequences.entry(partition).or_default();
            let base_sequence = std::mem::replace(next, *next + records as i32);
            Stamp { producer_id, producer_epoch, base_sequence, transactional: true }
        });
        Ok(RecordData::single(builder.finish(stamp, 0)?.bytes().clone()))
    }

    /// A request has at most one batch of each partition.
    async fn send(&self, mut batches: BTreeMap<i32, VecDeque<RecordData>>) -> Result<(), BenchError> {
        let transactions = self.transactions.as_ref().filter(|_| !batches.is_empty());
        if let Some(Transactions { coordinator, identity, .. }) = transactions {
            let partitions: Vec<_> = batches.keys().map(|number| self.topics.partition(*number)).collect();
            coordinator.add_partitions(*identity, &partitions).await?;
        }
        let transactional_id = transactions.map(|transactions| transactions.coordinator.transactional_id());
        while !batches.is_empty() {
            let mut in_flight = Vec::new();
            while !batches.is_empty() && in_flight.len() < REQUESTS_IN_FLIGHT {
                let first =
                    batches.iter_mut().filter_map(|(number, queue)| Some((*number, queue.pop_front()?)));
                in_flight.push(self.topics.produce_in(transactional_id, first.collect())?);
                batches.retain(|_, queue| !queue.is_empty());
            }
            for pending in in_flight {
                self.topics.produced(pending.await?)?;
            }
        }
        if let Some(Transactions { coordinator, identity, .. }) = transactions {
            coordinator.end(*identity, TransactionResult::Commit).await?;
        }
        Ok(())
    }
}
