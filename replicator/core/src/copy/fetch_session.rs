//! Incremental fetch sessions (KIP-227): only what changed travels in a request.

use std::collections::{BTreeMap, BTreeSet};

/// Each full request begins so many partitions after the one before. It is a prime, so that every partition is first at some time.
const ROTATION: usize = 1_000_003;

/// What to ask of a partition; its index is chosen by the caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchPosition {
    pub fetch_offset: i64,
    pub current_leader_epoch: i32,
    /// Leader epoch of the batch before the offset, -1 when it is not known: the broker reports where logs diverge.
    pub last_fetched_epoch: i32,
}

/// One request of a session.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SessionRequest {
    pub session_id: i32,
    pub session_epoch: i32,
    /// Partitions that are new to the session or changed.
    pub add: Vec<(usize, FetchPosition)>,
    /// Partitions that the broker shall no longer watch.
    pub forget: Vec<usize>,
}

/// The session with one broker.
#[derive(Debug, Default)]
pub struct FetchSession {
    id: i32,
    epoch: i32,
    wanted: BTreeMap<usize, FetchPosition>,
    /// What the broker knows, while the session lasts.
    sent: BTreeMap<usize, FetchPosition>,
    /// Where `wanted` may differ from `sent`.
    changed: BTreeSet<usize>,
    /// The next request is a full one, whatever the response to a request in flight says.
    must_start_over: bool,
    /// The place at which the next full request begins.
    rotation: usize,
}

impl FetchSession {
    /// Replaces all that the next request shall ask.
    pub fn want_only(&mut self, wanted: BTreeMap<usize, FetchPosition>) {
        self.changed.extend(self.wanted.keys().chain(wanted.keys()));
        self.wanted = wanted;
    }

    pub fn all_wanted(&self) -> impl Iterator<Item = (usize, FetchPosition)> {
        self.wanted.iter().map(|(index, wanted)| (*index, *wanted))
    }

    /// What the next request shall ask of a partition; `None` leaves it out.
    pub fn want(&mut self, index: usize, wanted: Option<FetchPosition>) {
        match wanted {
            Some(wanted) => self.wanted.insert(index, wanted),
            None => self.wanted.remove(&index),
        };
        self.changed.insert(index);
    }

    /// What the next request asks of a partition.
    pub fn wanted(&self, index: usize) -> Option<FetchPosition> {
        self.wanted.get(&index).copied()
    }

    /// What the broker was asked last of a partition.
    pub fn sent(&self, index: usize) -> Option<FetchPosition> {
        self.sent.get(&index).copied()
    }

    /// How many partitions the next request is about.
    pub fn wanted_count(&self) -> usize {
        self.wanted.len()
    }

    /// Whether the broker still watches partitions although none is wanted. A request that forgets them closes the session.
    pub fn is_left_over(&self) -> bool {
        self.wanted.is_empty() && !self.sent.is_empty()
    }

    /// The next request; remembers it as sent.
    pub fn build(&mut self) -> SessionRequest {
        if std::mem::take(&mut self.must_start_over) {
            self.epoch = 0;
        }
        let mut request =
            SessionRequest { session_id: self.id, session_epoch: self.epoch, ..Default::default() };
        let changed = std::mem::take(&mut self.changed);
        if self.epoch == 0 {
            request.add = self.all_wanted().collect();
            // A broker without a session serves partitions in this order, so a backlog in the first ones would starve the others.
            let first = self.rotation % request.add.len().max(1);
            request.add.rotate_left(first);
            self.rotation = first + ROTATION;
            self.sent.clone_from(&self.wanted);
            return request;
        }
        for index in changed {
            match self.wanted.get(&index) {
                Some(wanted) if self.sent.insert(index, *wanted) != Some(*wanted) => {
                    request.add.push((index, *wanted));
                }
                Some(_) => {}
                None if self.sent.remove(&index).is_some() => request.forget.push(index),
                None => {}
            }
        }
        request
    }

    /// The broker answered with `session_id` (0: it keeps no session, each request is a full one).
    pub fn on_response(&mut self, session_id: i32) {
        self.epoch = match session_id {
            0 => 0,
            _ => self.epoch.checked_add(1).unwrap_or(1),
        };
        self.id = session_id;
    }

    /// Starts over with a full request: after a lost response, a session error, or the removal of a partition. That request still names
    /// the old session, so that the broker frees its slot.
    pub fn reset(&mut self) {
        self.must_start_over = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(fetch_offset: i64) -> Option<FetchPosition> {
        Some(FetchPosition { fetch_offset, current_leader_epoch: 0, last_fetched_epoch: -1 })
    }

    #[test]
    fn only_changes_travel() {
        let mut session = FetchSession::default();
        session.want(0, at(0));
        session.want(1, at(0));
        let first = session.build();
        assert_eq!((first.session_id, first.session_epoch, first.add.len()), (0, 0, 2));
        session.on_response(77);
        session.want(0, at(10));
        session.want(1, at(0));
        let second = session.build();
        assert_eq!((second.session_id, second.session_epoch), (77, 1));
        assert_eq!(second.add.iter().map(|(index, _)| *index).collect::<Vec<_>>(), [0]);
        session.on_response(77);
        session.want(1, None);
        let third = session.build();
        assert_eq!((third.session_epoch, third.add.len(), third.forget), (2, 0, vec![1]));
    }

    #[test]
    fn a_broker_without_sessions_gets_full_requests() {
        let mut session = FetchSession::default();
        session.want(0, at(0));
        session.want(1, at(0));
        session.build();
        session.on_response(0);
        session.want(0, at(5));
        let next = session.build();
        assert_eq!((next.session_epoch, next.add.len()), (0, 2));
    }

    #[test]
    fn a_session_that_starts_over_holds_what_is_wanted_now() {
        let mut session = FetchSession::default();
        session.want(0, at(0));
        session.want(1, at(0));
        session.build();
        session.on_response(7);
        session.want(1, None);
        session.reset();
        let next = session.build();
        assert_eq!((next.session_id, next.session_epoch), (7, 0));
        assert_eq!(next.add, vec![(0, at(0).expect("a partition"))]);
    }

    #[test]
    fn a_response_that_was_in_flight_does_not_undo_a_reset() {
        let mut session = FetchSession::default();
        session.want(0, at(0));
        session.build();
        session.reset();
        session.on_response(7);
        let next = session.build();
        assert_eq!((next.session_id, next.session_epoch, next.add.len()), (7, 0, 1));
        session.on_response(8);
        let next = session.build();
        assert_eq!((next.session_id, next.session_epoch, next.add.len()), (8, 1, 0));
    }

    #[test]
    fn without_a_session_each_partition_is_first_in_turn() {
        let mut session = FetchSession::default();
        (0..12).for_each(|index| session.want(index, at(0)));
        let first = (0..12).map(|_| {
            let request = session.build();
            session.on_response(0);
            request.add[0].0
        });
        assert_eq!(first.collect::<BTreeSet<_>>().len(), 12);
    }
}
