use std::collections::BTreeSet;

use super::*;

const ROUND_TRIP_MS: u64 = 100;
const PARTITIONS: usize = 40;
const EMPTY: SessionResponse = SessionResponse {
    session_id: 7,
    partitions: 1,
    record_bytes: 0,
    has_errors: false,
    is_throttled: false,
    round_trip_ms: ROUND_TRIP_MS,
    connections: 33,
};

/// The sessions of a client, and the partitions that the leader has in each of them.
#[derive(Default)]
struct Link {
    sessions: LeaderSessions,
    watched: BTreeMap<usize, BTreeSet<usize>>,
    now_ms: u64,
}

impl Link {
    fn new() -> Self {
        let mut link = Self::default();
        let position = FetchPosition { fetch_offset: 0, current_leader_epoch: 0, last_fetched_epoch: -1 };
        (0..PARTITIONS).for_each(|index| link.sessions.want(index, Some(position)));
        link
    }

    /// Sends all requests that are due, and returns their sessions.
    fn send(&mut self) -> Vec<usize> {
        let mut sent = Vec::new();
        while let Some(turn) =
            self.sessions.next_turn(ROUND_TRIP_MS, self.now_ms).filter(|turn| turn.due_ms <= self.now_ms)
        {
            let request = self.sessions.build(turn, self.now_ms);
            let watched = self.watched.entry(turn.session).or_default();
            watched.retain(|index| request.session_epoch > 0 && !request.forget.contains(index));
            watched.extend(request.add.iter().map(|(index, _)| index));
            sent.push(turn.session);
        }
        sent
    }

    fn answer(&mut self, session: usize, record_bytes: usize) {
        self.sessions.on_response(session, SessionResponse { record_bytes, ..EMPTY }, self.now_ms);
    }

    /// In each round trip the leader sends `kib` in all. Returns the partitions of the requests in the last one, in ascending order.
    fn run(&mut self, round_trips: usize, kib: usize) -> Vec<usize> {
        let mut asked = Vec::new();
        for _ in 0..round_trips {
            let sent = self.send();
            asked = sent.iter().flat_map(|session| &self.watched[session]).copied().collect();
            self.now_ms += ROUND_TRIP_MS;
            sent.iter().for_each(|session| self.answer(*session, (kib << 10) / sent.len()));
        }
        asked.sort_unstable();
        asked
    }
}

#[test]
fn each_partition_is_asked_for_once_however_the_groups_change() {
    let mut link = Link::new();
    for (round_trips, kib, groups) in
        [(9, 50, 1), (9, 200, 4), (9, 800, 16), (240, 80, 2), (240, 50, 2), (240, 30, 1), (9, 400, 8)]
    {
        assert_eq!(link.run(round_trips, kib), (0..PARTITIONS).collect::<Vec<_>>(), "{kib} KiB");
        assert_eq!(link.sessions.groups(), groups, "{kib} KiB");
        assert_eq!(link.sessions.answered_at_ms(), link.now_ms);
        assert_eq!(
            link.watched.values().map(BTreeSet::len).sum::<usize>(),
            PARTITIONS,
            "unused sessions are closed"
        );
    }
}

#[test]
fn sessions_with_little_traffic_repeat_each_other_in_turn() {
    let mut link = Link::new();
    link.run(9, 800);
    link.run(240, 1);
    for session in 0..4 {
        assert_eq!(link.send(), [session]);
        assert_eq!(link.watched[&session].len(), PARTITIONS);
        link.now_ms += ROUND_TRIP_MS / 4;
    }
    assert_eq!(link.send(), [0; 0]);
}

#[test]
fn a_group_without_a_response_holds_back_the_time_of_the_last_answer() {
    let mut link = Link::new();
    link.run(9, 100);
    let before_ms = link.now_ms;
    assert_eq!(link.send(), [0, 1]);
    link.now_ms += ROUND_TRIP_MS;
    link.answer(0, 50 << 10);
    link.sessions.on_failed(1);
    assert_eq!(link.sessions.answered_at_ms(), before_ms);
    link.run(1, 100);
    assert_eq!(link.sessions.answered_at_ms(), link.now_ms);
}

#[test]
fn a_partition_is_watched_until_a_request_of_its_own_group_has_left_it_out() {
    let mut link = Link::new();
    link.run(9, 100);
    let index = *link.watched[&1].first().expect("a partition");
    assert_eq!(link.send(), [0, 1]);
    link.sessions.want(index, None);
    for (session, is_watched) in [(0, true), (1, false)] {
        link.answer(session, 0);
        assert_eq!(link.send(), [session]);
        assert_eq!(link.sessions.is_watched(index), is_watched);
    }
}

#[test]
fn a_throttled_response_confirms_no_end() {
    let mut link = Link::new();
    link.run(2, 50);
    assert_eq!(link.send(), [0]);
    link.sessions.on_response(0, SessionResponse { is_throttled: true, ..EMPTY }, link.now_ms + 500);
    assert_eq!(link.sessions.answered_at_ms(), link.now_ms);
}

#[test]
fn a_response_with_nothing_but_errors_delays_the_next_request() {
    for (record_bytes, sent) in [(0, vec![]), (1, vec![0])] {
        let mut link = Link::new();
        link.send();
        link.sessions.on_response(0, SessionResponse { has_errors: true, record_bytes, ..EMPTY }, 0);
        assert_eq!(link.send(), sent);
    }
}

#[test]
fn the_leader_is_told_when_the_last_partition_leaves() {
    let mut link = Link::new();
    link.run(2, 50);
    (0..PARTITIONS).for_each(|index| link.sessions.want(index, None));
    assert_eq!(link.send(), [0]);
    link.answer(0, 0);
    assert_eq!((link.send(), link.sessions.is_watched(0)), (vec![], false));
}

#[test]
fn a_refused_session_delays_the_next_request() {
    let mut link = Link::new();
    link.send();
    link.sessions.on_refused(0, link.now_ms);
    assert!(link.send().is_empty());
    link.now_ms += ERROR_BACKOFF_MS;
    assert_eq!(link.send(), [0]);
}

#[test]
fn a_response_that_has_waited_proves_nothing_about_that_time() {
    let mut link = Link::new();
    let sent = link.send();
    link.now_ms = 10_000;
    link.answer(sent[0], 0);
    assert_eq!(link.sessions.answered_at_ms(), 1_000);
}
