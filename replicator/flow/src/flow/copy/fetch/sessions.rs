//! Fetch sessions: one request for all partitions of a leader, which it holds until there are new records.
//!
//! A record that is appended just after a response waits a whole round trip for the next request. So a far leader
//! with little traffic gets several sessions for the same partitions, spread evenly over a round trip. Records
//! that come again are dropped by their offsets.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use strait_client::{Connection, ConnectionError};
use strait_replicator_core::copy::{FetchAnswer, FetchPosition, FetchSession, PartitionState};
use strait_replicator_core::distance::{FetchKind, MOST_SESSIONS, session_count};
use strait_replicator_core::topic_partition::TopicPartition;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::fetch::{FetchResponse, PartitionData};
use tracing::debug;

use super::intake::Arrival;
use super::request::Fetch;
use crate::flow::copy::partition::record_bytes;
use crate::flow::copy::{CopyTask, Event};

/// How long a broker holds a fetch open when all partitions are asked for, and when some are not.
const MAX_WAIT_MS: (i32, i32) = (100, 20);
/// The same when the broker had nothing new for a while: Kafka's default (`fetch.max.wait.ms`).
const QUIET_WAIT_MS: i32 = 500;
const QUIET_AFTER_MS: u64 = 5_000;

/// The partitions of one answer that have an error code, by code.
type Refusals = BTreeMap<i16, Vec<usize>>;

/// What is fetched from one leader.
#[derive(Default)]
pub(in crate::flow::copy) struct SourceSide {
    first: Session,
    others: Vec<Session>,
    /// Partitions that may have a range to fetch, in turn.
    pub(in crate::flow::copy) behind: VecDeque<usize>,
    /// Partitions that were not asked for when they changed last. Some may have returned, stopped or left since.
    pub(in crate::flow::copy) absent: BTreeSet<usize>,
    /// When a fetch was answered last.
    pub(in crate::flow::copy) answered_at_ms: u64,
    /// When an answer last told anything new.
    news_at_ms: u64,
    /// When the last request was sent.
    pub(in crate::flow::copy) sent_at_ms: u64,
    /// A timer wakes the copy task at this time.
    wakes_at_ms: u64,
    /// Of the last response.
    record_bytes: usize,
}

#[derive(Default)]
struct Session {
    state: FetchSession,
    is_fetching: bool,
}

/// A session's request in flight.
pub(in crate::flow::copy) struct SessionFetch {
    broker: i32,
    /// The first session has 0.
    number: usize,
    /// The others take a connection of the pool.
    extra: Option<Connection>,
    max_bytes: usize,
    sent_at_ms: u64,
}

impl SourceSide {
    pub(in crate::flow::copy) fn wanted(&self, index: usize) -> Option<FetchPosition> {
        self.first.state.wanted(index)
    }

    pub(in crate::flow::copy) fn want(&mut self, index: usize, wanted: Option<FetchPosition>) {
        self.sessions().for_each(|session| session.state.want(index, wanted));
    }

    pub(in crate::flow::copy) fn reset(&mut self) {
        self.sessions().for_each(|session| session.state.reset());
    }

    pub(in crate::flow::copy) fn is_fetching(&self) -> bool {
        self.fetching().any(|is_fetching| is_fetching)
    }

    /// Whether no partition is missing from the session that `is_awaited` back.
    fn asks_for_all(&mut self, is_awaited: impl Fn(usize) -> bool) -> bool {
        while self.absent.first().is_some_and(|index| self.wanted(*index).is_some() || !is_awaited(*index)) {
            self.absent.pop_first();
        }
        self.absent.is_empty()
    }

    fn fetching(&self) -> impl Iterator<Item = bool> {
        std::iter::once(&self.first).chain(&self.others).map(|session| session.is_fetching)
    }

    fn sessions(&mut self) -> impl Iterator<Item = &mut Session> {
        std::iter::once(&mut self.first).chain(&mut self.others)
    }

    /// The number of the first session without a request in flight, which may be a new one.
    fn next_free(&self) -> usize {
        self.fetching().take_while(|is_fetching| *is_fetching).count()
    }

    fn session(&mut self, number: usize) -> &mut Session {
        while self.others.len() < number {
            self.others.push(Session { state: self.first.state.another(), is_fetching: false });
        }
        number.checked_sub(1).map_or(&mut self.first, |other| &mut self.others[other])
    }

    fn session_count(&self, round_trip_ms: u64, now_ms: u64) -> usize {
        if self.is_quiet(now_ms) { 1 } else { session_count(round_trip_ms, self.record_bytes) }
    }

    fn is_quiet(&self, now_ms: u64) -> bool {
        now_ms >= self.news_at_ms + QUIET_AFTER_MS
    }

    fn wants_fetch(&self, round_trip_ms: u64, now_ms: u64) -> bool {
        self.first.state.wanted_count() > 0 && self.next_free() < self.session_count(round_trip_ms, now_ms)
    }
}

impl CopyTask {
    /// Who waited longest is first: memory may not suffice for all brokers at once.
    pub(super) fn fetch_sessions(&mut self, now_ms: u64) {
        let waiting = self.sources.iter_mut().filter(|(_, (broker, side))| {
            broker.connection.is_some() && side.wants_fetch(broker.round_trip_ms, now_ms)
        });
        let mut brokers: Vec<(u64, i32)> = waiting.map(|(id, (_, side))| (side.sent_at_ms, id)).collect();
        brokers.sort_unstable();
        for (_, id) in brokers {
            let max_bytes = match self.uses_ranges(id) {
                true => self.budget.far_session_bytes(MOST_SESSIONS * self.sources.len()),
                false => self.budget.bounds.fetch_bytes.value,
            };
            let is_allowed = !self.rate_limit.is_in_debt();
            if is_allowed
                && self.budget.allows(FetchKind::Session, self.usage, max_bytes)
                && self.is_turn(id, now_ms)
            {
                self.fetch_session(id, max_bytes, now_ms);
                // For the timer of the next session.
                self.is_turn(id, now_ms);
            }
        }
    }

    /// Whether the last request is its part of a round trip ahead; if not, the task is woken then.
    fn is_turn(&mut self, id: i32, now_ms: u64) -> bool {
        let (broker, side) = self.sources.get(id);
        let due_ms = side.sent_at_ms
            + broker.round_trip_ms / side.session_count(broker.round_trip_ms, now_ms).max(2) as u64;
        if !side.is_fetching() || now_ms >= due_ms {
            return true;
        }
        if side.wants_fetch(broker.round_trip_ms, now_ms)
            && std::mem::replace(&mut side.wakes_at_ms, due_ms) != due_ms
        {
            let due = self.started + Duration::from_millis(due_ms);
            self.events.push(Box::pin(async move {
                tokio::time::sleep_until(due).await;
                Event::Timer
            }));
        }
        false
    }

    fn fetch_session(&mut self, id: i32, max_bytes: usize, now_ms: u64) {
        let (broker, side) = self.sources.get(id);
        let number = side.next_free();
        let connection = if number > 0 { broker.pool.take() } else { broker.connection.clone() };
        let Some(connection) = connection else { return broker.pool.want(1) };
        let is_awaited = |index: usize| {
            let copied = self.copied[index].as_ref();
            copied.is_some_and(|copied| {
                copied.assignment.source.leader == id && !copied.replicator.state().is_stopped()
            })
        };
        let max_wait_ms = match side.asks_for_all(is_awaited) {
            true if side.is_quiet(now_ms) => QUIET_WAIT_MS,
            true => MAX_WAIT_MS.0,
            false => MAX_WAIT_MS.1,
        };
        side.sent_at_ms = now_ms;
        let session = side.session(number);
        session.is_fetching = true;
        let partition_bytes = self.budget.bounds.partition_fetch_bytes.value;
        let request = Fetch::of_session(session.state.build(), max_wait_ms, max_bytes, partition_bytes);
        self.usage.session_fetches += max_bytes;
        let response = self.send_fetch(&connection, &request);
        let fetch = SessionFetch {
            broker: id,
            number,
            extra: (number > 0).then_some(connection),
            max_bytes,
            sent_at_ms: now_ms,
        };
        self.events.push(Box::pin(async move { Event::Fetched(fetch, response.await) }));
    }

    pub(in crate::flow::copy) fn on_fetched(
        &mut self,
        fetch: SessionFetch,
        result: Result<FetchResponse, ConnectionError>,
    ) {
        let (id, number, now_ms) = (fetch.broker, fetch.number, self.now_ms());
        self.usage.session_fetches -= fetch.max_bytes;
        let (broker, side) = self.sources.get(id);
        match (fetch.extra, &result) {
            (Some(connection), Ok(_)) => broker.pool.give_back(connection, now_ms),
            (Some(_), Err(_)) => broker.pool.on_failed(),
            (None, Ok(_)) => broker.on_response(now_ms - fetch.sent_at_ms),
            (None, Err(_)) => broker.on_failed(now_ms),
        }
        let session = side.session(number);
        session.is_fetching = false;
        match result {
            Ok(response) if ErrorCode(response.error_code).is_ok() => {
                session.state.on_response(response.session_id);
                self.on_session_response(id, number, response, now_ms);
            }
            Ok(response) => {
                session.state.reset();
                let code = ErrorCode(response.error_code);
                debug!(flow = %self.context.flow.id(), broker = id, %code, "fetch session starts over");
            }
            Err(error) => {
                session.state.reset();
                self.on_fetch_failed(id, &error);
            }
        }
    }

    fn on_session_response(&mut self, id: i32, number: usize, response: FetchResponse, now_ms: u64) {
        let parts = self.partitions_of(response);
        let (_, side) = self.sources.get(id);
        let answered_before_ms = std::mem::replace(&mut side.answered_at_ms, now_ms);
        side.record_bytes = parts.iter().map(|(_, data)| record_bytes(data)).sum();
        if !parts.is_empty() {
            side.news_at_ms = now_ms;
        }
        let (mut refusals, mut arrivals) = (Refusals::new(), Vec::with_capacity(parts.len()));
        let (uses_ranges, mut may_be_behind) = (self.uses_ranges(id), Vec::new());
        for (index, data) in &parts {
            let index = *index;
            if let Some(copied) = self.copied[index].as_mut() {
                copied.on_answered(answered_before_ms);
            }
            let Some(asked) = self.sources.get(id).1.session(number).state.sent(index) else { continue };
            match self.on_partition(index, asked, data, now_ms) {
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
        now_ms: u64,
    ) -> Result<Option<i64>, ErrorCode> {
        let Some(copied) = self.copied[index].as_mut() else { return Ok(None) };
        let source = &copied.assignment.source;
        if source.leader_epoch != asked.current_leader_epoch {
            return Ok(None);
        }
        match FetchAnswer::of(data, asked.fetch_offset, copied.session_offset()) {
            FetchAnswer::Records { offset, is_current } => {
                copied.on_source_ends(data, is_current, now_ms);
                return Ok(Some(offset));
            }
            FetchAnswer::Outdated => {}
            FetchAnswer::Rejected(epoch_end) => self.ask_source_range(index, epoch_end),
            FetchAnswer::Refused(code) => {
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
