//! One turn on a new topic: large batches are produced to partition 0 and fetched, and then small ones are produced to partition 1.

use std::time::Instant;

use bytes::Bytes;
use serde::Serialize;
use strait_client::ProducerIdentity;
use strait_wire::batch::{BatchBuilder, BatchHeader, ClosedBatch, Compression, Stamp};
use strait_wire::message::fetch::FetchRequest;
use strait_wire::message::produce::ProduceRequest;

use super::Route;
use super::stage::Endpoint;
use crate::broker::fetched::FETCH_VERSION;
use crate::broker::reader::{self, Part};
use crate::broker::requests::{self, PRODUCE_VERSION};
use crate::broker::wire::{RawConnection, check};
use crate::dataset::unix_ms;
use crate::error::BenchError;
use crate::process;
use crate::statistics::percentile;

/// With their headers, these records fill a batch of 256 KiB.
const LARGE: Shape = Shape { partition: 0, records: 256, record_size: 1_014, in_flight: 5 };
const SMALL: Shape = Shape { partition: 1, records: 1, record_size: 100, in_flight: 1 };
/// Responses to Produce are short.
const BUFFER: usize = 4 << 10;

/// A kind of produce request, with one batch.
struct Shape {
    partition: i32,
    records: u32,
    record_size: usize,
    in_flight: usize,
}

/// What a turn measured. A direct connection has no proxy, and so neither CPU time nor memory.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Costs {
    /// Of the large batches.
    records: u64,
    pub(super) produce_cpu_seconds_per_gib: Option<f64>,
    pub(super) fetch_cpu_seconds_per_gib: Option<f64>,
    pub(super) cpu_microseconds_per_request: Option<f64>,
    pub(super) milliseconds_p50: Option<f64>,
    pub(super) milliseconds_p99: Option<f64>,
    pub(super) peak_resident_bytes: Option<u64>,
}

pub(super) struct Load {
    pub(super) route: Route,
    pub(super) endpoint: Endpoint,
    pub(super) topic: String,
    pub(super) producer: ProducerIdentity,
}

impl Shape {
    fn batch(&self) -> Result<ClosedBatch, BenchError> {
        let (now, value) = (unix_ms(), Bytes::from(vec![b'x'; self.record_size]));
        let mut builder = BatchBuilder::new(Compression::None, now);
        (0..self.records).for_each(|_| builder.push(now, None, Some(&value), &[]));
        Ok(builder.finish(Stamp::NONE, 0)?)
    }
}

impl Load {
    pub(super) fn run(&self, bytes: u64, requests: u32) -> Result<Costs, BenchError> {
        let size = LARGE.batch()?.size() as u64;
        let batches = bytes.div_ceil(size);
        let (records, gibibytes) =
            (batches * u64::from(LARGE.records), (batches * size) as f64 / f64::from(1 << 30));
        let all = [Part { partition: LARGE.partition, end: records }];

        let (_, producing) = self.with_cpu(|| self.produce(&LARGE, batches))?;
        let (read, fetching) = self.with_cpu(|| reader::read(&self.endpoint.address, &self.topic, &all))?;
        self.check_count("read", read / size * u64::from(LARGE.records), records)?;
        let (times, requesting) = self.with_cpu(|| self.produce(&SMALL, requests.into()))?;
        if self.route == Route::Gateway {
            self.check_translation(&all)?;
        }
        Ok(Costs {
            records,
            produce_cpu_seconds_per_gib: producing.map(|seconds| seconds / gibibytes),
            fetch_cpu_seconds_per_gib: fetching.map(|seconds| seconds / gibibytes),
            cpu_microseconds_per_request: requesting.map(|seconds| seconds * 1e6 / f64::from(requests)),
            milliseconds_p50: percentile(times.iter().copied(), 50.0),
            milliseconds_p99: percentile(times, 99.0),
            peak_resident_bytes: self.endpoint.proxy.map(process::peak_resident_bytes).transpose()?,
        })
    }

    /// Also returns the CPU seconds that the proxy used meanwhile.
    fn with_cpu<T>(
        &self,
        work: impl FnOnce() -> Result<T, BenchError>,
    ) -> Result<(T, Option<f64>), BenchError> {
        let cpu = || self.endpoint.proxy.map(process::cpu_seconds).transpose();
        let (before, result, after) = (cpu()?, work()?, cpu()?);
        Ok((result, after.zip(before).map(|(after, before)| after - before)))
    }

    /// Sends `count` requests as the idempotent producer, and returns the milliseconds until each response.
    fn produce(&self, shape: &Shape, count: u64) -> Result<Vec<f64>, BenchError> {
        let (mut connection, batch) = (RawConnection::open(&self.endpoint.address, BUFFER)?, shape.batch()?);
        let (mut sent, mut times, mut end) = (Vec::new(), Vec::new(), 0);
        let (records, count) = (shape.records as usize, count as usize);
        while times.len() < count {
            while sent.len() < count.min(times.len() + shape.in_flight) {
                let sequence = (sent.len() * records) as i32;
                let batch =
                    batch.with_producer(self.producer.producer_id, self.producer.producer_epoch, sequence);
                let request = requests::request(&self.topic, [(shape.partition, batch.into())]);
                sent.push(Instant::now());
                connection.send(&request, PRODUCE_VERSION)?;
            }
            connection.answer::<ProduceRequest, _>(PRODUCE_VERSION, |response| {
                for answer in response.responses.iter().flat_map(|topic| &topic.partition_responses) {
                    check::<ProduceRequest>(&self.topic, answer.error_code)?;
                    end = answer.base_offset + i64::from(shape.records);
                }
                Ok(())
            })?;
            times.push(sent[times.len()].elapsed().as_secs_f64() * 1_000.0);
        }
        self.check_count("written", u64::try_from(end).unwrap_or(0), (count * records) as u64)?;
        Ok(times)
    }

    fn check_count(&self, action: &'static str, found: u64, expected: u64) -> Result<(), BenchError> {
        if found == expected {
            return Ok(());
        }
        Err(BenchError::WrongCount { topic: self.topic.clone(), action, found, expected })
    }

    /// Fails unless the gateway has changed the producer id of the first batch, and its leader epoch, which is 0 in a new topic.
    fn check_translation(&self, parts: &[Part]) -> Result<(), BenchError> {
        let mut connection = RawConnection::open(&self.endpoint.address, BUFFER)?;
        connection.send(&reader::request(&self.topic, parts, &[0]), FETCH_VERSION)?;
        let header = connection.answer::<FetchRequest, _>(FETCH_VERSION, |response| {
            let mut partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
            Ok(partitions
                .find_map(|partition| BatchHeader::peek(partition.records.as_ref()?.slices.first()?)))
        })?;
        match header {
            Some(header)
                if header.partition_leader_epoch > 0 && header.producer_id != self.producer.producer_id =>
            {
                Ok(())
            }
            _ => Err(BenchError::NothingMeasured {
                reason: "the gateway did not translate the batches after its switch",
            }),
        }
    }
}
