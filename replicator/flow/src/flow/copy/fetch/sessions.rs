//! The requests of fetch sessions, which a leader holds until there are new records, and their responses.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use strait_client::{Connection, ConnectionError};
use strait_replicator_core::copy::{FetchAnswer, FetchPosition, PartitionState};
use strait_replicator_core::distance::{FetchKind, LeaderSessions, SessionResponse, Turn};
use strait_replicator_core::topic_partition::TopicPartition;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::fetch::{FetchResponse, PartitionData};
use tracing::{debug, info};

use super::intake::Arrival;
use super::request::{Fetch, serves_in_turn};
use crate::flow::copy::partition::record_bytes;
use crate::flow::copy::proofs::is_gone;
use crate::flow::copy::{CopyTask, Event};

/// How long a broker holds a fetch open when all partitions are asked for, and when some are not.
const MAX_WAIT_MS: (i32, i32) = (100, 20);
/// The same when the broker had nothing new for a while: Kafka's default (`fetch.max.wait.ms`).
const QUIET_WAIT_MS: i32 = 500;
/// A broker visits every partition of a session for each request, so these waits are multiplied for sessions that are larger than this.
const PARTITIONS_PER_WAIT: usize = 10_000;
/// The lag of a partition is unknown if its broker has not answered for 6 s.
const MOST_WAITS: usize = 5;

/// The partitions of one answer that have an error code, by code.
type Refusals = BTreeMap<i16, Vec<usize>>;

/// What is fetched from one broker.
#[derive(Default)]
pub(in crate::flow::copy) struct SourceSide {
    pub(in crate::flow::copy) sessions: LeaderSessions,
    /// Partitions that may have a range to fetch, in turn.
    pub(in crate::flow::copy) behind: VecDeque<usize>,
    /// Partitions that were not asked for when they changed last. Some may have returned, stopped or left since.
    pub(in crate::flow::copy) absent: BTreeSet<usize>,
    /// A session has a request on the broker's first connection, so the others need connections of the pool.
    uses_first_connection: bool,
    /// A timer wakes the copy task at this time.
    wakes_at_ms: u64,
    /// Until then, requests name no rack, so that the broker serves all partitions that it leads.
    pub(super) avoids_followers_until_ms: u64,
    /// A question for the ends of the partitions that it has passed to followers is in flight.
    pub(super) is_asked_for_ends: bool,
}

/// A session's request in flight.
pub(in crate::flow::copy) struct SessionFetch {
    broker: i32,
    session: usize,
    /// The connection that it took from the pool.
    extra: Option<Connection>,
    max_bytes: usize,
    sent_at_ms: u64,
}

impl SourceSide {
    /// Whether no partition is missing from the sessions that `is_awaited` back.
    fn asks_for_all(&mut self, is_awaited: impl Fn(usize) -> bool) -> bool {
        while self
            .absent
            .first()
            .is_some_and(|index| self.sessions.wanted(*index).is_some() || !is_awaited(*index))
        {
            self.absent.pop_first();
        }
        self.absent.is_empty()
    }
}

impl CopyTask {
    /// One request for each broker in turn, beginning with the one that has waited longest: memory may not suffice for all at once.
    pub(super) fn fetch_sessions(&mut self, now_ms: u64) {
        let waiting = self.sources.iter_mut().filter(|(_, (broker, side))| {
            broker.connection.is_some() && side.sessions.next_turn(broker.round_trip_ms, now_ms).is_some()
        });
        let mut brokers: Vec<(u64, i32)> =
            waiting.map(|(id, (_, side))| (side.sessions.sent_at_ms(), id)).collect();
        brokers.sort_unstable();
        while !brokers.is_empty() && !self.rate_limit.is_in_debt() {
            brokers.retain(|(_, id)| self.fetch_session(*id, now_ms));
        }
    }

    /// Returns whether a request was sent.
    fn fetch_session(&mut self, id: i32, now_ms: u64) -> bool {
        let Some(turn) = self.due_turn(id, now_ms) else { return false };
        let max_bytes = match self.uses_ranges(id) {
            true => self
                .budget
                .far_session_bytes(self.sources.sides().map(|side| side.sessions.most_requests()).sum()),
            false => self.budget.bounds.fetch_bytes.value,
        };
        let max_bytes = self.rate_limit.request_bytes(max_bytes, self.sources.sides().count());
        if !self.budget.allows(FetchKind::Session, self.usage, max_bytes) {
            return false;
        }
        let of_each_broker = self.by_name.len() / self.sources.sides().count().max(1);
        let waits = (of_each_broker / PARTITIONS_PER_WAIT).clamp(1, MOST_WAITS) as i32;
        let (broker, side) = self.sources.get(id);
        let is_extra = side.uses_first_connection;
        let Some(connection) = (if is_extra { broker.pool.take() } else { broker.connection.clone() }) else {
            broker.pool.want(side.sessions.groups().div_ceil(2));
            return false;
        };
        side.uses_first_connection = true;
        let is_awaited = |index: usize| {
            let copied = self.copied[index].as_ref();
            copied.is_some_and(|copied| copied.read_broker() == id && !copied.replicator.state().is_stopped())
        };
        let wait_ms = match side.asks_for_all(is_awaited) {
            true if side.sessions.is_quiet(now_ms) => QUIET_WAIT_MS,
            true => MAX_WAIT_MS.0,
            false => MAX_WAIT_MS.1,
        };
        let request = side.sessions.build(turn, now_ms);
        let request = Fetch::of_session(request, wait_ms * waits, max_bytes, |index, offset| {
            self.partition_fetch_bytes(index, offset)
        });
        self.usage.session_fetches += max_bytes;
        let response = self.send_fetch(id, &connection, &request);
        let extra = is_extra.then_some(connection);
        let fetch = SessionFetch { broker: id, session: turn.session, extra, max_bytes, sent_at_ms: now_ms };
        self.events.push(Box::pin(async move { Event::Fetched(fetch, response.await) }));
        true
    }

    /// The turn that is due now. For a later one, a timer wakes the task.
    fn due_turn(&mut self, id: i32, now_ms: u64) -> Option<Turn> {
        let (broker, side) = self.sources.get(id);
        let turn = side.sessions.next_turn(broker.round_trip_ms, now_ms)?;
        if now_ms >= turn.due_ms {
            return Some(turn);
        }
        if std::mem::replace(&mut side.wakes_at_ms, turn.due_ms) != turn.due_ms {
            let due = self.started + Duration::from_millis(turn.due_ms);
            self.events.push(Box::pin(async move {
                tokio::time::sleep_until(due).await;
                Event::Timer
            }));
        }
        None
    }

    pub(in crate::flow::copy) fn on_fetched(
        &mut self,
        fetch: SessionFetch,
        result: Result<FetchResponse, ConnectionError>,
    ) {
        let (id, session, now_ms) = (fetch.broker, fetch.session, self.now_ms());
        self.usage.session_fetches -= fetch.max_bytes;
        let (broker, side) = self.sources.get(id);
        side.uses_first_connection &= fetch.extra.is_some();
        match (fetch.extra, &result) {
            (Some(connection), Ok(_)) => broker.pool.give_back(connection, now_ms),
            (Some(_), Err(_)) => broker.pool.on_failed(),
            (None, Ok(_)) => broker.on_response(now_ms - fetch.sent_at_ms),
            (None, Err(_)) => broker.on_failed(now_ms),
        }
        match result {
            Ok(response) if ErrorCode(response.error_code).is_ok() => {
                self.on_session_response(
                    id,
                    session,
                    response,
                    LeaderSessions::told_at_ms(fetch.sent_at_ms, now_ms),
                );
                let (broker, side) = self.sources.get(id);
                // A full request begins with another partition each time.
                if self.rate_limit.is_in_debt() && !broker.connection.as_ref().is_none_or(serves_in_turn) {
                    side.sessions.reset();
                }
            }
            Ok(response) => {
                side.sessions.on_refused(session, now_ms);
                self.doubt_source_broker(id);
                let code = ErrorCode(response.error_code);
                debug!(flow = %self.context.flow.id(), broker = id, %code, "fetch session starts over");
            }
            Err(error) => {
                side.sessions.on_failed(session);
                self.on_fetch_failed(id, &error);
            }
        }
    }

    fn on_session_response(&mut self, id: i32, session: usize, response: FetchResponse, told_at_ms: u64) {
        let now_ms = self.now_ms();
        let (session_id, is_throttled) = (response.session_id, response.throttle_time_ms > 0);
        let uses_ranges = self.uses_ranges(id);
        let parts = self.partitions_of(response);
        let (broker, side) = self.sources.get(id);
        let answered_before_ms = side.sessions.answered_at_ms();
        // Half of the extra connections are left for ranges.
        let extra_connections =
            if broker.is_far() { broker.pool.limit(self.budget.extra_connections()) / 2 } else { 0 };
        let response = SessionResponse {
            session_id,
            partitions: parts.len(),
            record_bytes: parts.iter().map(|(_, data)| record_bytes(data)).sum(),
            has_errors: parts.iter().any(|(_, data)| !ErrorCode(data.error_code).is_ok()),
            is_throttled,
            round_trip_ms: broker.round_trip_ms,
            connections: 1 + extra_connections,
        };
        let groups_before = side.sessions.groups();
        side.sessions.on_response(session, response, now_ms);
        if side.sessions.groups() > groups_before {
            info!(
                flow = %self.context.shard, broker = id, sessions = side.sessions.groups(),
                "dividing the partitions of a far source broker among more fetch sessions to keep up with their traffic"
            );
        }
        let (mut refusals, mut arrivals) = (Refusals::new(), Vec::with_capacity(parts.len()));
        let mut may_be_behind = Vec::new();
        for (index, data) in &parts {
            let index = *index;
            let Some(copied) = self.copied[index].as_mut().filter(|copied| copied.read_broker() == id) else {
                continue;
            };
            copied.on_answered(answered_before_ms);
            let Some(asked) = self.sources.get(id).1.sessions.sent(session, index) else { continue };
            match self.on_partition(index, asked, data, told_at_ms) {
                Ok(Some(offset)) => {
                    arrivals.push(Arrival { index, offset, data });
                    may_be_behind.extend(uses_ranges.then_some((index, asked.fetch_offset, data)));
                }
                Ok(None) => {}
                Err(code) => refusals.entry(code.0).or_default().push(index),
            }
        }
        self.take_in(arrivals);
        for (index, offset, data) in may_be_behind {
            self.leave_session_if_behind(index, offset, data);
        }
        self.report_refusals(&refusals);
    }

    /// One partition's part of an answer: the offset from which its records are taken in, or an error code that asks for another try.
    fn on_partition(
        &mut self,
        index: usize,
        asked: FetchPosition,
        data: &PartitionData,
        told_at_ms: u64,
    ) -> Result<Option<i64>, ErrorCode> {
        let Some(copied) = self.copied[index].as_mut() else { return Ok(None) };
        let source = &copied.assignment.source;
        if source.leader_epoch != asked.current_leader_epoch {
            return Ok(None);
        }
        match FetchAnswer::of(data, asked.fetch_offset, copied.session_offset()) {
            FetchAnswer::Records { is_current } => {
                copied.on_source_ends(data, is_current, told_at_ms);
                let preferred = data.preferred_read_replica;
                if preferred < 0 || preferred == copied.read_broker() {
                    let offset = copied.replicator.admit_response(data, is_current);
                    if offset.is_none() {
                        self.touch(index);
                    }
                    return Ok(offset);
                }
                self.change_replica(index, |replica| replica.on_preferred(preferred, told_at_ms));
            }
            // The partition has gone back, as for a probe. The session does not report these ends again until they change.
            FetchAnswer::Outdated if data.error_code == 0 && copied.session_offset().is_some() => {
                copied.on_source_ends(data, data.diverging_epoch.epoch < 0, told_at_ms);
            }
            FetchAnswer::Outdated => {}
            _ if copied.replica.follower().is_some() => self.leave_follower(index),
            FetchAnswer::Rejected(_) if copied.replicator.on_probe_failed() => self.touch(index),
            FetchAnswer::Refused(code) if is_gone(code) && copied.replicator.on_probe_failed() => {
                self.touch(index)
            }
            FetchAnswer::Rejected(epoch_end) => self.ask_source_range(index, epoch_end),
            FetchAnswer::Refused(code) => {
                // The leader reports the partition again when the error has ended.
                copied.is_end_followed = false;
                self.news.status.insert(index);
                self.on_partition_refused(index, code);
                return Err(code);
            }
        }
        Ok(None)
    }

    fn on_partition_refused(&mut self, index: usize, code: ErrorCode) {
        if code == ErrorCode::TOPIC_AUTHORIZATION_FAILED {
            let now_ms = self.now_ms();
            let state = PartitionState::Unauthorized { code };
            self.with_partition(index, |copied| copied.replicator.on_target_end_failed(now_ms, state));
        }
    }

    /// One line for each error code of an answer, as a broker that moves refuses thousands of partitions at once.
    fn report_refusals(&mut self, refusals: &Refusals) {
        for (code, indexes) in refusals {
            self.count_source_error(&ErrorCode(*code));
            let name = indexes.first().and_then(|index| Some(&self.copied[*index].as_ref()?.assignment.name));
            let Some(TopicPartition { topic, partition }) = name else { continue };
            let others = match indexes.len() - 1 {
                0 => String::new(),
                others => format!(" and {others} more partitions"),
            };
            self.report(format!("source answers {} for {topic}-{partition}{others}", ErrorCode(*code)));
        }
    }
}
