//! A consumer of committed records on the target, which counts records or notes their latency.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use strait_client::Pending;
use strait_wire::batch::{ClosedBatch, DecompressionLimit, Entry, closed_batches, open};
use strait_wire::message::fetch::{FetchRequest, PartitionData};

use super::load::Schedule;
use crate::error::BenchError;
use crate::topic::{FetchLimits, Topic};

const LIMITS: FetchLimits =
    FetchLimits { max_wait_ms: 100, max_bytes: 16 << 20, partition_max_bytes: 1 << 20 };
const OPENED_BYTES: DecompressionLimit = DecompressionLimit(64 << 20);

pub(super) struct Reader {
    leaders: Vec<Leader>,
    /// All that were read so far.
    pub(super) records: u64,
}

/// The partitions that are read from one broker.
struct Leader {
    topics: Topic,
    next_offsets: BTreeMap<i32, i64>,
    fetching: Option<Pending<FetchRequest>>,
}

impl Reader {
    /// Reads the partitions that `is_wanted` accepts, each from its leader.
    pub(super) fn new(by_leader: Vec<Topic>, is_wanted: impl Fn(&i32) -> bool) -> Self {
        let leaders = by_leader.into_iter().map(|topics| {
            let wanted = topics.led.iter().copied().filter(&is_wanted);
            let next_offsets = wanted.map(|partition| (partition, 0)).collect();
            Leader { topics, next_offsets, fetching: None }
        });
        Self { leaders: leaders.filter(|leader| !leader.next_offsets.is_empty()).collect(), records: 0 }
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

    /// Keeps a fetch in flight to every leader, and returns the batches of the first response.
    async fn fetch(&mut self) -> Result<Vec<ClosedBatch>, BenchError> {
        let (place, answers) = poll_fn(|context| {
            let mut leaders = self.leaders.iter_mut().enumerate();
            let ready = leaders.find_map(|(place, leader)| match leader.poll_fetch(context) {
                Poll::Ready(answers) => Some((place, answers)),
                Poll::Pending => None,
            });
            ready.map_or(Poll::Pending, Poll::Ready)
        })
        .await;
        // The leader that has answered is polled last next time, so that it cannot starve the others.
        self.leaders[place..].rotate_left(1);
        let last = self.leaders.len() - 1;
        let mut batches = Vec::new();
        for answer in answers? {
            for entry in closed_batches(answer.records.unwrap_or_default().into_bytes()) {
                let Entry::Closed(batch) = entry? else { continue };
                self.leaders[last].next_offsets.insert(answer.partition_index, batch.header().next_offset());
                if !batch.header().attributes.is_control() {
                    self.records += u64::try_from(batch.header().records_count).unwrap_or(0);
                    batches.push(batch);
                }
            }
        }
        Ok(batches)
    }
}

impl Leader {
    fn poll_fetch(&mut self, context: &mut Context<'_>) -> Poll<Result<Vec<PartitionData>, BenchError>> {
        let mut pending = match self.fetching.take() {
            Some(pending) => pending,
            None => {
                let positions = self.next_offsets.iter().map(|(partition, offset)| (*partition, *offset));
                self.topics.fetch(positions, LIMITS)?
            }
        };
        match Pin::new(&mut pending).poll(context) {
            Poll::Ready(response) => Poll::Ready(self.topics.fetched(response?)),
            Poll::Pending => {
                self.fetching = Some(pending);
                Poll::Pending
            }
        }
    }
}
