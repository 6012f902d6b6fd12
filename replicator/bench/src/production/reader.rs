//! A consumer of committed records on the target, which counts records or notes their latency.

use std::collections::BTreeMap;
use std::time::Duration;

use strait_wire::batch::{ClosedBatch, DecompressionLimit, Entry, closed_batches, open};

use super::load::Schedule;
use crate::error::BenchError;
use crate::topic::{FetchLimits, Topic};

const LIMITS: FetchLimits =
    FetchLimits { max_wait_ms: 100, max_bytes: 16 << 20, partition_max_bytes: 1 << 20 };
const OPENED_BYTES: DecompressionLimit = DecompressionLimit(64 << 20);

pub(super) struct Reader {
    topics: Topic,
    next_offsets: BTreeMap<i32, i64>,
    /// All that were read so far.
    pub(super) records: u64,
}

impl Reader {
    pub(super) fn new(topics: Topic, partitions: impl IntoIterator<Item = i32>) -> Self {
        let next_offsets = partitions.into_iter().map(|partition| (partition, 0)).collect();
        Self { topics, next_offsets, records: 0 }
    }

    /// Reads until it has read `total` records since it began.
    pub(super) async fn count(&mut self, total: u64) -> Result<(), BenchError> {
        while self.records < total {
            self.fetch().await?;
        }
        Ok(())
    }

    /// Reads until `latencies` has the milliseconds of `total` records that were due in the measured time.
    pub(super) async fn measure(
        &mut self,
        schedule: &Schedule,
        latencies: &mut Vec<f64>,
        total: usize,
    ) -> Result<(), BenchError> {
        while latencies.len() < total {
            let batches = self.fetch().await?;
            let now = schedule.origin.elapsed();
            for batch in batches {
                for record in open(&batch, OPENED_BYTES)? {
                    let key = record.key.as_deref().and_then(|key| key.first_chunk::<8>());
                    let due = key.map(|key| Duration::from_micros(u64::from_be_bytes(*key)));
                    if let Some(due) = due.filter(|due| schedule.measured.contains(due)) {
                        latencies.push(now.saturating_sub(due).as_secs_f64() * 1_000.0);
                    }
                }
            }
        }
        Ok(())
    }

    async fn fetch(&mut self) -> Result<Vec<ClosedBatch>, BenchError> {
        let positions = self.next_offsets.iter().map(|(partition, offset)| (*partition, *offset));
        let response = self.topics.fetch(positions, LIMITS)?.await?;
        let mut batches = Vec::new();
        for answer in self.topics.fetched(response)? {
            for entry in closed_batches(answer.records.unwrap_or_default().into_bytes()) {
                let Entry::Closed(batch) = entry? else { continue };
                self.next_offsets.insert(answer.partition_index, batch.header().next_offset());
                if !batch.header().attributes.is_control() {
                    self.records += u64::try_from(batch.header().records_count).unwrap_or(0);
                    batches.push(batch);
                }
            }
        }
        Ok(batches)
    }
}
