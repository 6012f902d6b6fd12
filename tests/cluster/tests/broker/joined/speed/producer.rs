//! A producer of librdkafka with `acks=all` that measures its latency.

use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use rdkafka::ClientContext;
use rdkafka::error::RDKafkaErrorCode;
use rdkafka::producer::{BaseRecord, DeliveryResult, Producer, ProducerContext, ThreadedProducer};
use strait_cluster_tests::topic;

use super::PARTITIONS;
use crate::joined::PATIENCE;

const PAUSE: Duration = Duration::from_millis(1);

#[derive(Clone, Copy)]
pub(super) struct Load {
    pub(super) records: u32,
    pub(super) record_bytes: usize,
    pub(super) per_second: u32,
}

#[derive(Default)]
struct Latencies(Mutex<Vec<Duration>>);

impl ClientContext for Latencies {}

impl ProducerContext for Latencies {
    type DeliveryOpaque = Box<Instant>;

    fn delivery(&self, result: &DeliveryResult<'_>, sent: Box<Instant>) {
        self.0.lock().expect("the latencies").extend(result.is_ok().then(|| sent.elapsed()));
    }
}

impl Load {
    pub(super) fn gigabytes(self) -> f64 {
        f64::from(self.records) * self.record_bytes as f64 / 1e9
    }

    /// Gives the 99th percentile of the latency, without the first quarter of the records.
    pub(super) fn produce(self, bootstrap: &str, name: &str) -> Result<Duration> {
        let mut config = topic::client(bootstrap);
        config
            .set("enable.idempotence", "true")
            .set("linger.ms", "5")
            .set("queue.buffering.max.kbytes", "32768");
        let producer: ThreadedProducer<_> = config.create_with_context(Latencies::default())?;
        let (value, began) = (vec![b'v'; self.record_bytes], Instant::now());
        for (number, partition) in (0..self.records).zip((0..PARTITIONS).cycle()) {
            while began.elapsed() < Duration::from_secs(number.into()) / self.per_second {
                thread::sleep(PAUSE);
            }
            let record = BaseRecord::<str, [u8], _>::with_opaque_to(name, Box::new(Instant::now()));
            let mut record = record.partition(partition).payload(&value);
            while let Err((error, unsent)) = producer.send(record) {
                ensure!(error.rdkafka_error_code() == Some(RDKafkaErrorCode::QueueFull), error);
                record = unsent;
                thread::sleep(PAUSE);
            }
        }
        producer.flush(PATIENCE)?;
        let mut all = std::mem::take(&mut *producer.context().0.lock().expect("the latencies"));
        ensure!(
            all.len() == self.records as usize,
            "{} of {} records were acknowledged",
            all.len(),
            self.records
        );
        let mut steady = all.split_off(all.len() / 4);
        steady.sort_unstable();
        Ok(steady[steady.len() * 99 / 100])
    }
}
