//! What flows through: counted by the copy task at each batch, read by metrics at each scrape. Nobody waits for the other.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use prometheus::{Histogram, HistogramOpts};
use tokio::time::Instant;

use super::DaemonStatus;
use super::checkpoint_latencies::CheckpointLatencies;
use super::samples::Samples;

/// Seconds; the last are for what was copied late.
const LATENCY_BUCKETS: [f64; 15] =
    [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0, 60.0, 300.0, 3_600.0];
/// Seconds; a broker answers within the request's time limit.
const REQUEST_BUCKETS: [f64; 12] = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 5.0, 30.0];

/// What one flow copies here.
#[derive(Debug)]
pub struct FlowTraffic {
    /// From the time of a batch's newest record to the target's acknowledgement, once for each batch.
    pub latency: Histogram,
    /// From sending a request to its response.
    pub fetches: Histogram,
    pub produces: Histogram,
    pub checkpoints: CheckpointLatencies,
    partitions: Mutex<BTreeMap<String, BTreeMap<i32, Arc<PartitionTraffic>>>>,
    /// Partitions keep samples for MirrorMaker 2's metrics.
    is_sampled: bool,
}

/// The connections on which a flow copies from or to one cluster.
#[derive(Clone, Copy, Debug, Default)]
pub struct Link {
    /// To the farthest broker.
    pub round_trip_ms: u64,
    pub connections: usize,
}

impl Link {
    pub(super) fn add(&mut self, of_shard: Self) {
        self.round_trip_ms = self.round_trip_ms.max(of_shard.round_trip_ms);
        self.connections += of_shard.connections;
    }
}

/// What is copied of one partition.
#[derive(Debug)]
pub struct PartitionTraffic(Mutex<Counts>);

/// Since the daemon started.
#[derive(Clone, Debug)]
pub struct Counts {
    pub records: u64,
    pub bytes: u64,
    pub fetched_bytes: u64,
    /// Time of the newest record that the target acknowledged, milliseconds since 1970.
    pub(crate) newest_ms: Option<i64>,
    /// When its copy began here.
    pub since: Instant,
    pub sampled: Option<Box<SampledCounts>>,
}

/// What MirrorMaker 2 shows of a partition.
#[derive(Clone, Debug, Default)]
pub struct SampledCounts {
    pub records: Samples,
    pub bytes: Samples,
    /// Milliseconds from a record's time until it was sent to the target.
    pub record_age: Samples,
    /// The same until it was acknowledged.
    pub latency: Samples,
}

/// A batch on its way to the target, milliseconds since 1970.
#[derive(Clone, Copy, Debug)]
pub struct SentBatch {
    /// Time of its newest record; negative without one.
    pub(crate) newest_ms: i64,
    pub(crate) sent_ms: i64,
}

impl FlowTraffic {
    /// # Panics
    /// Never: the names and buckets are valid.
    pub(super) fn new(is_sampled: bool) -> Self {
        let histogram = |buckets: &[f64]| {
            let options = HistogramOpts::new("seconds", "Seconds.").buckets(buckets.to_vec());
            Histogram::with_opts(options).expect("a valid name, and buckets in order")
        };
        Self {
            latency: histogram(&LATENCY_BUCKETS),
            fetches: histogram(&REQUEST_BUCKETS),
            produces: histogram(&REQUEST_BUCKETS),
            checkpoints: CheckpointLatencies::new(is_sampled),
            partitions: Mutex::default(),
            is_sampled,
        }
    }

    /// The counts of a partition whose copy begins.
    pub fn begin(&self, topic: &str, partition: i32) -> Arc<PartitionTraffic> {
        let mut topics = self.lock();
        let partitions = topics.entry(topic.to_owned()).or_default();
        let traffic =
            partitions.entry(partition).or_insert_with(|| Arc::new(PartitionTraffic::new(self.is_sampled)));
        traffic.lock().since = Instant::now();
        Arc::clone(traffic)
    }

    /// Of all partitions, by topic. Topics of which nothing is copied here any more are forgotten.
    pub fn counts(&self) -> BTreeMap<String, BTreeMap<i32, Counts>> {
        let mut topics = self.lock();
        topics.retain(|_, partitions| partitions.values().any(|traffic| Arc::strong_count(traffic) > 1));
        let counts = topics.iter().map(|(topic, partitions)| {
            let of_topic = partitions.iter().map(|(partition, traffic)| (*partition, traffic.lock().clone()));
            (topic.clone(), of_topic.collect())
        });
        counts.collect()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, BTreeMap<i32, Arc<PartitionTraffic>>>> {
        self.partitions.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl PartitionTraffic {
    fn new(is_sampled: bool) -> Self {
        Self(Mutex::new(Counts {
            records: 0,
            bytes: 0,
            fetched_bytes: 0,
            newest_ms: None,
            since: Instant::now(),
            sampled: is_sampled.then(Box::default),
        }))
    }

    fn lock(&self) -> MutexGuard<'_, Counts> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn fetched(&self, bytes: usize) {
        self.lock().fetched_bytes += bytes as u64;
    }

    /// Records are at the target for good.
    pub fn copied(&self, records: u64, bytes: u64, now_ms: i64) {
        let mut counts = self.lock();
        counts.records += records;
        counts.bytes += bytes;
        if let Some(sampled) = &mut counts.sampled {
            sampled.records.add(records as f64, now_ms);
            sampled.bytes.add(bytes as f64, now_ms);
        }
    }

    /// The target acknowledged a batch.
    pub fn acknowledged(&self, batch: SentBatch, now_ms: i64) {
        let mut counts = self.lock();
        counts.newest_ms = counts.newest_ms.max(Some(batch.newest_ms));
        if let Some(sampled) = &mut counts.sampled {
            sampled.record_age.add((batch.sent_ms - batch.newest_ms) as f64, now_ms);
            sampled.latency.add((now_ms - batch.newest_ms) as f64, now_ms);
        }
    }
}

impl DaemonStatus {
    /// Where to count what a flow copies; unknown flows are counted for nobody.
    pub fn traffic(&self, flow: &str) -> Arc<FlowTraffic> {
        let known = self.lock().get(flow).map(|flow| Arc::clone(&flow.traffic));
        known.unwrap_or_else(|| Arc::new(FlowTraffic::new(false)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_is_counted_as_long_as_any_partition_is_copied() {
        let traffic = FlowTraffic::new(true);
        let (first, second) = (traffic.begin("orders", 0), traffic.begin("orders", 1));
        first.copied(5, 50, 1_000);
        second.copied(7, 70, 1_000);
        first.acknowledged(SentBatch { newest_ms: 400, sent_ms: 900 }, 1_000);
        let records = || -> Vec<u64> {
            traffic.counts().values().map(|of| of.values().map(|counts| counts.records).sum()).collect()
        };
        assert_eq!(records(), [12]);
        drop(first);
        assert_eq!(records(), [12]);
        assert_eq!(traffic.counts()["orders"][&0].newest_ms, Some(400));
        drop(second);
        assert!(records().is_empty());
    }
}
