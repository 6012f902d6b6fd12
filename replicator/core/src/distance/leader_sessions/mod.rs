//! The fetch sessions with one leader: which partitions each has, and whose request is next.
//!
//! A near leader has one session. [`session_count`](super::session_count) says when a far leader gets more. A partition can be in several
//! sessions at once, also for a moment after it has changed its group, so the caller must drop records that come again by their offsets.

use std::collections::BTreeMap;

use super::session_count::{Division, MOST_REPEATING, repeating_count};
use crate::copy::fetch_session::SessionRequest;
use crate::copy::{FetchPosition, FetchSession};

/// A leader is quiet if its responses have had nothing new for this long.
const QUIET_AFTER_MS: u64 = 5_000;
/// A leader answers at once as long as one partition has an error, so the next request waits this long if no records came.
const ERROR_BACKOFF_MS: u64 = 20;

#[derive(Debug, Default)]
struct Session {
    state: FetchSession,
    is_fetching: bool,
    /// Its last request asked for partitions, and they have not changed their groups since.
    asked_for_group: bool,
    sent_at_ms: u64,
    answered_at_ms: u64,
}

/// The session whose request is next, and the time from which it may be sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Turn {
    pub session: usize,
    pub due_ms: u64,
}

/// What a session's response had, and how the leader is reached.
#[derive(Clone, Copy, Debug)]
pub struct SessionResponse {
    pub session_id: i32,
    pub partitions: usize,
    pub record_bytes: usize,
    /// Some partition has an error code.
    pub has_errors: bool,
    /// A response that a quota throttles is empty, whatever the leader has.
    pub is_throttled: bool,
    pub round_trip_ms: u64,
    /// How many connections the sessions may use at once.
    pub connections: usize,
}

/// Sessions are known by their numbers, which begin at 0.
#[derive(Debug)]
pub struct LeaderSessions {
    /// One for each group, followed by those that repeat the only group or are no longer used.
    sessions: Vec<Session>,
    division: Division,
    /// How many sessions have all partitions, while there is only one group.
    repeating: usize,
    sent_at_ms: u64,
    answered_at_ms: u64,
    news_at_ms: u64,
    /// Of the last response.
    record_bytes: usize,
    connections: usize,
    /// No request is sent before this time.
    backoff_until_ms: u64,
}

impl Default for LeaderSessions {
    fn default() -> Self {
        Self {
            sessions: vec![Session::default()],
            division: Division::default(),
            repeating: 1,
            sent_at_ms: 0,
            answered_at_ms: 0,
            news_at_ms: 0,
            record_bytes: 0,
            connections: 1,
            backoff_until_ms: 0,
        }
    }
}

impl LeaderSessions {
    /// The time at which a response describes the source. A broker holds a fetch for less than a second, so a later response has waited
    /// on its way, perhaps for a daemon that was suspended.
    pub fn told_at_ms(sent_at_ms: u64, now_ms: u64) -> u64 {
        now_ms.min(sent_at_ms + 1_000)
    }

    /// What the next request asks of a partition.
    pub fn wanted(&self, index: usize) -> Option<FetchPosition> {
        self.sessions[self.division.group_of(index)].state.wanted(index)
    }

    /// Sets what the next request asks of a partition; `None` leaves it out.
    pub fn want(&mut self, index: usize, wanted: Option<FetchPosition>) {
        let group = self.division.group_of(index);
        self.sessions[group..group + self.repeating]
            .iter_mut()
            .for_each(|session| session.state.want(index, wanted));
    }

    /// What a session last asked of a partition.
    pub fn sent(&self, session: usize, index: usize) -> Option<FetchPosition> {
        self.sessions[session].state.sent(index)
    }

    /// Whether the leader watches a partition. If not, it reports the partition once it is asked for it again.
    pub fn is_watched(&self, index: usize) -> bool {
        self.sent(self.division.group_of(index), index).is_some()
    }

    /// Makes all sessions start over with a full request.
    pub fn reset(&mut self) {
        self.sessions.iter_mut().for_each(|session| session.state.reset());
    }

    pub fn is_fetching(&self) -> bool {
        self.sessions.iter().any(|session| session.is_fetching)
    }

    pub fn is_quiet(&self, now_ms: u64) -> bool {
        now_ms >= self.news_at_ms + QUIET_AFTER_MS
    }

    /// The most requests that can be in flight before the groups change.
    pub fn most_requests(&self) -> usize {
        self.division.groups().max(MOST_REPEATING)
    }

    pub fn groups(&self) -> usize {
        self.division.groups()
    }

    /// When the last request was sent.
    pub fn sent_at_ms(&self) -> u64 {
        self.sent_at_ms
    }

    /// The leader has reported all changes of all wanted partitions up to this time.
    pub fn answered_at_ms(&self) -> u64 {
        self.answered_at_ms
    }

    /// Groups fetch independently, the one that has waited longest first. Repeating sessions are spread evenly over a round trip.
    pub fn next_turn(&self, round_trip_ms: u64, now_ms: u64) -> Option<Turn> {
        if let Some(session) =
            self.sessions.iter().position(|session| !session.is_fetching && session.state.is_left_over())
        {
            return Some(Turn { session, due_ms: 0 });
        }
        if self.groups() > 1 {
            let waiting = self.groups_in_use().filter(|(_, session)| !session.is_fetching);
            let (session, _) = waiting.min_by_key(|(_, session)| session.sent_at_ms)?;
            return Some(Turn { session, due_ms: self.backoff_until_ms });
        }
        let count = match self.is_quiet(now_ms) {
            true => 1,
            false => repeating_count(round_trip_ms, self.record_bytes).min(self.connections),
        };
        let session = self.sessions.iter().take_while(|session| session.is_fetching).count();
        let spread_ms =
            if self.is_fetching() { self.sent_at_ms + round_trip_ms / count.max(2) as u64 } else { 0 };
        let turn = Turn { session, due_ms: spread_ms.max(self.backoff_until_ms) };
        (session < count && self.sessions[0].state.wanted_count() > 0).then_some(turn)
    }

    fn groups_in_use(&self) -> impl Iterator<Item = (usize, &Session)> {
        let groups = self.sessions[..self.groups()].iter().enumerate();
        groups.filter(|(_, session)| session.state.wanted_count() > 0)
    }

    /// The request of the session whose turn it is. It is in flight until `on_response` or `on_failed`.
    pub fn build(&mut self, turn: Turn, now_ms: u64) -> SessionRequest {
        let is_closing = self.session(turn.session).state.is_left_over();
        while !is_closing && self.groups() == 1 && self.repeating <= turn.session {
            let all = self.sessions[0].state.all_wanted().collect();
            self.session(self.repeating).state.want_only(all);
            self.repeating += 1;
        }
        self.sent_at_ms = now_ms;
        let session = &mut self.sessions[turn.session];
        (session.is_fetching, session.asked_for_group, session.sent_at_ms) = (true, !is_closing, now_ms);
        session.state.build()
    }

    fn session(&mut self, number: usize) -> &mut Session {
        if self.sessions.len() <= number {
            self.sessions.resize_with(number + 1, Session::default);
        }
        &mut self.sessions[number]
    }

    /// A request got no response.
    pub fn on_failed(&mut self, session: usize) {
        self.sessions[session].is_fetching = false;
        self.sessions[session].state.reset();
    }

    /// A response had an error that concerns its whole session. The leader sends that at once, so the next request waits.
    pub fn on_refused(&mut self, session: usize, now_ms: u64) {
        self.on_failed(session);
        self.backoff_until_ms = now_ms + ERROR_BACKOFF_MS;
    }

    pub fn on_response(&mut self, session: usize, response: SessionResponse, now_ms: u64) {
        let SessionResponse {
            session_id,
            partitions,
            record_bytes,
            has_errors,
            is_throttled,
            round_trip_ms,
            connections,
        } = response;
        let is_divided = self.groups() > 1;
        let session = &mut self.sessions[session];
        session.is_fetching = false;
        session.state.on_response(session_id);
        if session.asked_for_group && !is_throttled {
            let told_at_ms = Self::told_at_ms(session.sent_at_ms, now_ms);
            session.answered_at_ms = told_at_ms;
            let oldest = self.groups_in_use().map(|(_, session)| session.answered_at_ms).min();
            self.answered_at_ms =
                oldest.filter(|_| is_divided).unwrap_or(told_at_ms).max(self.answered_at_ms);
        }
        (self.record_bytes, self.connections) = (record_bytes, connections.max(1));
        if has_errors && record_bytes == 0 {
            self.backoff_until_ms = now_ms + ERROR_BACKOFF_MS;
        }
        if partitions > 0 {
            self.news_at_ms = now_ms;
        }
        let groups_before = self.groups();
        if self.division.on_response(record_bytes, round_trip_ms, connections, now_ms) {
            self.regroup(groups_before);
        }
    }

    fn regroup(&mut self, groups_before: usize) {
        let mut groups = vec![BTreeMap::new(); self.groups().max(self.sessions.len())];
        for (index, wanted) in
            self.sessions[..groups_before].iter().flat_map(|session| session.state.all_wanted())
        {
            groups[self.division.group_of(index)].insert(index, wanted);
        }
        self.repeating = 1;
        for (number, partitions) in groups.into_iter().enumerate() {
            let session = self.session(number);
            session.state.want_only(partitions);
            (session.asked_for_group, session.answered_at_ms) = (false, 0);
        }
    }
}

#[cfg(test)]
mod tests;
