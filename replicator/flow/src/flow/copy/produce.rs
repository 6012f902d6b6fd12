//! Produce requests and their answers.

// The connections to one broker.
mod pipelines;

use std::collections::BTreeMap;

use strait_client::{Connection, ConnectionError, Pending};
use strait_replicator_core::copy::{BatchOutcome, RequestLoad, RequestRoom, Wants};
use strait_wire::batch::StampedBatch;
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::produce::{
    PartitionProduceData, ProduceRequest, ProduceResponse, TopicProduceData,
};
use tokio::time::Instant;
use tracing::warn;

use super::request_size::{PARTITION_OVERHEAD, REQUEST_OVERHEAD};
use super::{CopyTask, Event, Taken, counting};
use crate::clock::unix_ms;
use crate::flow::assignment::Assignment;
use pipelines::InFlight;
pub(super) use pipelines::TargetSide;

const PRODUCE_TIMEOUT_MS: i32 = 30_000;

/// The batches of one request.
#[derive(Default)]
struct Batches {
    stamped: Vec<StampedBatch>,
    taken: Vec<Taken>,
    bytes: usize,
    /// Partitions that have further batches queued.
    backlogged: usize,
    /// Partitions that have further records, whether queued or still at the source.
    behind: usize,
    is_combined: bool,
}

impl CopyTask {
    pub(super) fn produce(&mut self, now_ms: u64) {
        let ready = self.targets.iter_mut().filter(|(_, (_, side))| side.has_ready());
        for id in ready.map(|(id, _)| id).collect::<Vec<i32>>() {
            self.move_busy_partitions(id, now_ms);
            for at in 0..self.targets.get(id).1.pipelines.len() {
                while self.produce_to(id, at, now_ms) {}
            }
        }
    }

    /// Sends one request on a pipeline of a broker; false when there is nothing to send or no room.
    fn produce_to(&mut self, id: i32, at: usize, now_ms: u64) -> bool {
        let (broker, side) = self.targets.get(id);
        let pipeline = &side.pipelines[at];
        let window = match pipeline.pace.prefers_one_request(broker.round_trip_ms) && !pipeline.has_backlog {
            true => 1,
            false => pipeline.window.size(self.budget.bounds.requests_in_flight),
        };
        if pipeline.ready.is_empty() || pipeline.in_flight.len() >= window {
            return false;
        }
        let Some(connection) = pipeline.extra.clone().or_else(|| broker.connection.clone()) else {
            return false;
        };
        let Batches { stamped, taken, bytes, backlogged, behind, is_combined } =
            self.take_batches(id, at, now_ms);
        if taken.is_empty() {
            return false;
        }
        let response = Some(self.send_produce(&connection, stamped, &taken));
        let sent = self.budget.target.on_request(now_ms);
        let pipeline = &mut self.targets.get(id).1.pipelines[at];
        pipeline.in_flight.push_back(InFlight {
            response,
            load: RequestLoad { bytes, backlogged, is_behind: 2 * behind > taken.len(), is_combined },
            taken,
            sent,
            sent_at: Instant::now(),
        });
        pipeline.bytes_in_flight += bytes;
        pipeline.used_at_ms = now_ms;
        pipeline.has_backlog = backlogged > 0 || !pipeline.ready.is_empty();
        self.await_oldest(id, at);
        true
    }

    fn await_oldest(&mut self, id: i32, at: usize) {
        let oldest = self.targets.get(id).1.pipelines[at].in_flight.front_mut();
        let Some(pending) = oldest.and_then(|oldest| oldest.response.take()) else { return };
        let response = async { pending?.while_transferring().await };
        self.events.push(Box::pin(async move { Event::Produced(id, at, response.await) }));
    }

    fn send_produce(
        &self,
        connection: &Connection,
        batches: Vec<StampedBatch>,
        taken: &[Taken],
    ) -> Result<Pending<ProduceRequest>, ConnectionError> {
        let assignments = || {
            taken
                .iter()
                .filter_map(|taken: &Taken| self.copied[taken.index].as_ref())
                .map(|copied| &copied.assignment)
        };
        let highest = connection.version_of::<ProduceRequest>().unwrap_or(3);
        let version = version(highest, assignments());
        let request = build_request(assignments().zip(batches).collect(), version, PRODUCE_TIMEOUT_MS);
        connection.submit(&request, version)
    }

    /// One batch of each ready partition up to a request's size.
    fn take_batches(&mut self, id: i32, at: usize, now_ms: u64) -> Batches {
        let (broker, side) = self.targets.get(id);
        // A partition has only one old batch in flight, so it sends more with each round trip if it combines them.
        let is_far = broker.is_far();
        let (limit, is_target_slow) =
            (side.request_limit.bytes(now_ms), side.pipelines[at].pace.pays_to_combine(now_ms));
        let ready = &mut side.pipelines[at].ready;
        let (stamped, taken) = (Vec::with_capacity(ready.len()), Vec::with_capacity(ready.len()));
        let mut batches = Batches { stamped, taken, is_combined: is_target_slow, ..Batches::default() };
        let (sent_ms, mut changed) = (unix_ms(), Vec::with_capacity(ready.len()));
        let began = Instant::now();
        for _ in 0..ready.len() {
            if batches.bytes >= self.budget.bounds.fetch_bytes.value {
                break;
            }
            let Some(index) = ready.pop_front() else { break };
            let Some(copied) = self.copied[index].as_mut() else { continue };
            copied.ready = false;
            copied.replicator.set_old_before(sent_ms - self.context.old_after_ms);
            if copied.replicator.wants() != Wants::Produce {
                changed.push(index);
                continue;
            }
            let overhead = PARTITION_OVERHEAD + copied.assignment.target.topic.len();
            let room = RequestRoom {
                bytes: limit.saturating_sub(REQUEST_OVERHEAD + batches.bytes + overhead),
                is_target_slow: is_target_slow || is_far && copied.replicator.is_next_batch_old(),
            };
            if !batches.taken.is_empty() && copied.replicator.next_batch_bytes() > room.bytes {
                copied.ready = true;
                ready.push_front(index);
                break;
            }
            let held = copied.replicator.held_bytes();
            if let Some(outgoing) = copied.replicator.take_outgoing_within(&self.context.identities, room) {
                batches.bytes += outgoing.size + overhead;
                batches.taken.push(Taken { index, batch: counting::sent(&outgoing.batch, sent_ms) });
                batches.stamped.push(outgoing.batch);
                batches.backlogged += usize::from(copied.replicator.next_batch_bytes() > 0);
                batches.behind += usize::from(copied.replicator.has_unsent_records(copied.source.end));
            }
            // Combining and splitting change the size of what the partition holds.
            self.usage.held = (self.usage.held + copied.replicator.held_bytes()).saturating_sub(held);
            changed.push(index);
        }
        if is_target_slow {
            let spent_ms = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
            side.pipelines[at].pace.on_combined(batches.bytes, spent_ms, now_ms);
        }
        for index in changed {
            self.touch(index);
        }
        batches
    }

    /// The response to the oldest request of a pipeline.
    pub(super) fn on_produced(
        &mut self,
        id: i32,
        at: usize,
        result: Result<ProduceResponse, ConnectionError>,
    ) {
        let response = match result {
            Ok(response) => response,
            Err(error) => return self.on_pipeline_failed(id, at, &error),
        };
        let now_ms = self.now_ms();
        let (broker, side) = self.targets.get(id);
        let pipeline = &mut side.pipelines[at];
        let Some(request) = pipeline.in_flight.pop_front() else { return };
        let elapsed = request.sent_at.elapsed();
        let elapsed_ms = u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX);
        broker.on_response(elapsed_ms);
        pipeline.bytes_in_flight -= request.load.bytes;
        pipeline.window.on_response(pipeline.in_flight.len() + 1, elapsed_ms, broker.round_trip_ms);
        pipeline.pace.on_response(request.load, elapsed_ms, broker.round_trip_ms, now_ms);
        let throttle_ms = u64::try_from(response.throttle_time_ms).unwrap_or(0);
        if throttle_ms > 0 && !side.request_limit.is_throttled(now_ms) {
            warn!(
                flow = %self.context.shard, broker = id, throttle_ms,
                "the target is throttling replication, because Strait exceeds its client quota there; check `producer_byte_rate` and \
                 `request_percentage`"
            );
        }
        side.request_limit.on_response(REQUEST_OVERHEAD + request.load.bytes, throttle_ms, now_ms);
        self.budget.target.on_response(request.sent, request.load.bytes, now_ms);
        self.traffic.produces.observe(elapsed.as_secs_f64());
        self.await_oldest(id, at);
        let (outcomes, acknowledged_ms) = (Outcomes::new(&response), unix_ms());
        for taken in &request.taken {
            let copied = self.copied[taken.index].as_ref();
            let outcome = copied.map_or(BatchOutcome::Ambiguous, |copied| outcomes.of(&copied.assignment));
            if let BatchOutcome::Acked { .. } = outcome {
                self.count_latency(taken, acknowledged_ms);
            }
            self.on_outcome(taken.index, outcome, now_ms);
        }
    }

    /// It is not known what became of any request on the connection.
    fn on_pipeline_failed(&mut self, id: i32, at: usize, error: &ConnectionError) {
        let now_ms = self.now_ms();
        let (broker, side) = self.targets.get(id);
        let failed = std::mem::take(&mut side.pipelines[at]);
        match failed.extra {
            Some(_) => broker.pool.on_failed(),
            None => broker.on_failed(now_ms),
        }
        let largest =
            failed.in_flight.iter().map(|request| REQUEST_OVERHEAD + request.load.bytes).max().unwrap_or(0);
        let is_closed = matches!(error, ConnectionError::Closed { .. });
        let waited = failed.in_flight.front().map(|request| request.sent_at.elapsed()).unwrap_or_default();
        let sent_ms = now_ms.saturating_sub(u64::try_from(waited.as_millis()).unwrap_or(u64::MAX));
        let guess = is_closed.then(|| side.request_limit.on_closed(largest, sent_ms, now_ms)).flatten();
        self.count_target_error(error);
        match guess {
            Some(guess) => self.report(format_args!(
                "target broker {id} keeps closing the connection on produce requests of {largest} bytes, which \
                 probably exceed its request size limit; requests are limited to {guess} bytes for an hour"
            )),
            None => self.report(format_args!("target broker {id}: {error}")),
        }
        for request in failed.in_flight {
            self.traffic.produces.observe(request.sent_at.elapsed().as_secs_f64());
            for taken in request.taken {
                self.on_outcome(taken.index, BatchOutcome::Ambiguous, now_ms);
            }
        }
        for index in failed.ready {
            self.with_partition(index, |copied| copied.ready = false);
        }
    }

    fn on_outcome(&mut self, index: usize, outcome: BatchOutcome, now_ms: u64) {
        let was_stopped =
            self.copied[index].as_ref().is_none_or(|copied| copied.replicator.state().is_stopped());
        let progress = self.with_partition(index, |copied| copied.replicator.on_outcome(outcome, now_ms));
        self.count_copied(index, progress.unwrap_or_default());
        match outcome {
            BatchOutcome::Refused { code } if !was_stopped => self.on_refused(index, code),
            BatchOutcome::Ambiguous => self.unanswered.add(now_ms),
            BatchOutcome::Acked { .. } | BatchOutcome::Refused { .. } => {}
        }
    }

    pub(super) fn on_refused(&mut self, index: usize, code: ErrorCode) {
        self.count_target_error(&code);
        let Some(copied) = self.copied[index].as_ref() else { return };
        if copied.replicator.state().is_stopped() {
            self.context.refresh.notify_one();
            self.on_record_refused(index);
            return;
        }
        let (topic, partition) = (&copied.assignment.target.topic, copied.assignment.name.partition);
        let next = match code {
            ErrorCode::TOPIC_AUTHORIZATION_FAILED => "grant Strait's principal Write on that topic",
            _ => "reading the end of that partition to find out which records were written",
        };
        self.report(format!("the target returned {code} for a write to {topic}-{partition}; {next}"));
    }
}

/// From this version on topics travel by id.
const TOPIC_ID_VERSION: i16 = 13;

/// The version to produce at: by name where a topic has no id.
fn version<'a>(highest: i16, assignments: impl Iterator<Item = &'a Assignment>) -> i16 {
    let mut assignments = assignments;
    if assignments.any(|assignment| assignment.target.topic_id == Uuid::ZERO) {
        highest.min(TOPIC_ID_VERSION - 1)
    } else {
        highest
    }
}

/// A request with each partition once: the same partition twice would lose the first in silence.
fn build_request(batches: Vec<(&Assignment, StampedBatch)>, version: i16, timeout_ms: i32) -> ProduceRequest {
    let mut topics: BTreeMap<&str, TopicProduceData> = BTreeMap::new();
    for (assignment, batch) in batches {
        let target = &assignment.target;
        let topic = topics.entry(&target.topic).or_insert_with(|| {
            if version >= TOPIC_ID_VERSION {
                TopicProduceData { topic_id: target.topic_id, ..TopicProduceData::default() }
            } else {
                TopicProduceData { name: target.topic.clone(), ..TopicProduceData::default() }
            }
        });
        let index = assignment.name.partition;
        topic.partition_data.push(PartitionProduceData { index, records: Some(batch.into()) });
    }
    for topic in topics.values_mut() {
        topic.partition_data.sort_unstable_by_key(|partition| partition.index);
        let is_each_once = topic.partition_data.is_sorted_by(|one, next| one.index < next.index);
        assert!(is_each_once, "a partition stands once in a produce request");
    }
    ProduceRequest { acks: -1, timeout_ms, topic_data: topics.into_values().collect(), ..Default::default() }
}

/// The answer to each partition, found by id or name. The index comes first, because it is the cheapest to compare.
struct Outcomes<'a>(BTreeMap<(i32, Uuid, Option<&'a str>), BatchOutcome>);

impl<'a> Outcomes<'a> {
    fn new(response: &'a ProduceResponse) -> Self {
        let mut outcomes = BTreeMap::new();
        for topic in &response.responses {
            let name = Some(topic.name.as_str()).filter(|name| !name.is_empty());
            for partition in &topic.partition_responses {
                let outcome = BatchOutcome::of(ErrorCode(partition.error_code), partition.base_offset);
                outcomes.insert((partition.index, topic.topic_id, name), outcome);
            }
        }
        Self(outcomes)
    }

    /// A batch that the broker did not answer is ambiguous.
    fn of(&self, assignment: &Assignment) -> BatchOutcome {
        let target = &assignment.target;
        let index = assignment.name.partition;
        let by_id = self.0.get(&(index, target.topic_id, None));
        let found = by_id.or_else(|| self.0.get(&(index, Uuid::ZERO, Some(target.topic.as_str()))));
        found.copied().unwrap_or(BatchOutcome::Ambiguous)
    }
}
