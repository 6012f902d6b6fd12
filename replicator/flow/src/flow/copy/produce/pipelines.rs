//! The connections that produce to one broker, and which partition uses which.
//!
//! All partitions begin on the first connection. At a far broker the busy ones move to extra connections, each when
//! it has nothing in flight: only within one connection do batches keep their order.

use std::collections::{BTreeSet, VecDeque};

use strait_client::{Connection, ConnectionError, Pending};
use strait_replicator_core::copy::{AcknowledgementPace, RequestLimit, RequestLoad};
use strait_replicator_core::distance::{ProduceWindow, Sent};
use strait_wire::message::produce::ProduceRequest;
use tokio::time::Instant;

use crate::flow::copy::pool::{IDLE_MS, Pool};
use crate::flow::copy::rounds::Rounds;
use crate::flow::copy::{CopyTask, Taken};

/// A partition that holds this much is busy; all are if the first connection has twice as much in flight.
const BUSY_BYTES: usize = 64 << 10;

/// What is produced to one broker.
pub(in crate::flow::copy) struct TargetSide {
    /// The first is that of the broker's first connection. Places of closed ones are used again.
    pub(super) pipelines: Vec<Pipeline>,
    /// Partitions that wait to move to an extra connection.
    moving: Vec<usize>,
    /// Counts partitions that had to share an extra connection.
    shared: usize,
    /// Partitions whose tail shall be read.
    pub(in crate::flow::copy) recovering: BTreeSet<usize>,
    pub(in crate::flow::copy) is_reading_ends: bool,
    pub(in crate::flow::copy) request_limit: RequestLimit,
    pub(in crate::flow::copy) rounds: Rounds,
}

/// The requests on one connection.
#[derive(Default)]
pub(super) struct Pipeline {
    pub(super) extra: Option<Connection>,
    /// Partitions with a batch to send.
    pub(super) ready: VecDeque<usize>,
    /// Only the oldest is awaited, so that outcomes keep their order.
    pub(super) in_flight: VecDeque<InFlight>,
    pub(super) bytes_in_flight: usize,
    /// The last request left batches in the queues.
    pub(super) has_backlog: bool,
    pub(super) window: ProduceWindow,
    pub(super) pace: AcknowledgementPace,
    pub(super) used_at_ms: u64,
}

pub(super) struct InFlight {
    /// `None` once it is awaited.
    pub(super) response: Option<Result<Pending<ProduceRequest>, ConnectionError>>,
    pub(super) taken: Vec<Taken>,
    pub(super) load: RequestLoad,
    pub(super) sent: Sent,
    pub(super) sent_at: Instant,
}

impl Default for TargetSide {
    fn default() -> Self {
        let pipelines = vec![Pipeline::default()];
        Self {
            pipelines,
            moving: Vec::new(),
            shared: 0,
            recovering: BTreeSet::new(),
            is_reading_ends: false,
            request_limit: RequestLimit::default(),
            rounds: Rounds::default(),
        }
    }
}

impl TargetSide {
    /// A partition has a batch to send. If its connection was closed it is back on the first.
    pub(in crate::flow::copy) fn push_ready(&mut self, index: usize, pipeline: &mut usize) {
        if self.pipelines.get(*pipeline).is_none_or(|pipeline| pipeline.extra.is_none()) {
            *pipeline = 0;
        }
        self.pipelines[*pipeline].ready.push_back(index);
    }

    pub(in crate::flow::copy) fn remove_ready(&mut self, index: usize) {
        self.pipelines.iter_mut().for_each(|pipeline| pipeline.ready.retain(|ready| *ready != index));
        self.moving.retain(|moving| *moving != index);
    }

    pub(super) fn has_ready(&self) -> bool {
        !self.moving.is_empty() || self.pipelines.iter().any(|pipeline| !pipeline.ready.is_empty())
    }

    /// For a response.
    pub(in crate::flow::copy) fn is_waiting(&self) -> bool {
        self.is_reading_ends
            || self.rounds.is_busy
            || self.pipelines.iter().any(|pipeline| !pipeline.in_flight.is_empty())
    }

    pub(in crate::flow::copy) fn close_idle(&mut self, pool: &mut Pool, now_ms: u64) {
        for pipeline in &mut self.pipelines {
            let is_unused = pipeline.ready.is_empty() && pipeline.in_flight.is_empty();
            if is_unused && now_ms >= pipeline.used_at_ms + IDLE_MS {
                pipeline.window = ProduceWindow::default();
                if let Some(connection) = pipeline.extra.take() {
                    pool.give_back(connection, pipeline.used_at_ms);
                }
            }
        }
    }

    /// The pipeline of a connection that was not in use.
    fn add(&mut self, connection: Connection, now_ms: u64) -> usize {
        let free = (1..self.pipelines.len()).find(|at| self.pipelines[*at].extra.is_none());
        let at = free.unwrap_or_else(|| {
            self.pipelines.push(Pipeline::default());
            self.pipelines.len() - 1
        });
        self.pipelines[at] = Pipeline { extra: Some(connection), used_at_ms: now_ms, ..Pipeline::default() };
        at
    }

    /// One of the pipelines in use, in turn.
    fn share(&mut self) -> usize {
        self.shared += 1;
        1 + self.shared % (self.pipelines.len() - 1).max(1)
    }
}

impl CopyTask {
    pub(super) fn move_busy_partitions(&mut self, id: i32, now_ms: u64) {
        let (broker, side) = self.targets.get(id);
        let limit = if broker.is_far() { broker.pool.limit(self.budget.extra_connections()) } else { 0 };
        if limit > 0 {
            let first = &mut side.pipelines[0];
            let is_full = first.bytes_in_flight >= 2 * BUSY_BYTES;
            first.ready.retain(|index| {
                let held = self.copied[*index].as_ref().map_or(0, |copied| copied.replicator.held_bytes());
                let moves = is_full || held >= BUSY_BYTES;
                side.moving.extend(moves.then_some(*index));
                !moves
            });
        }
        for index in std::mem::take(&mut side.moving) {
            let Some(copied) = self.copied[index].as_mut() else { continue };
            let pipeline = if copied.replicator.has_in_flight() {
                None
            } else if broker.pool.taken() >= limit {
                Some(side.share())
            } else {
                broker.pool.take().map(|connection| side.add(connection, now_ms))
            };
            match pipeline {
                Some(pipeline) => {
                    copied.pipeline = pipeline;
                    side.push_ready(index, &mut copied.pipeline);
                }
                None => side.moving.push(index),
            }
        }
        broker.pool.want(side.moving.len());
    }
}
