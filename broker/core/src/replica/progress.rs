//! What a leader knows of one follower from its fetches in this leader epoch (`ReplicaState`).

use super::{Brokers, FollowerFetch};

#[derive(Clone, Debug)]
pub(super) struct Progress {
    pub(super) id: i32,
    /// Of its log; -1 before the first fetch.
    pub(super) start: i64,
    pub(super) end: i64,
    /// None before the first fetch.
    pub(super) broker_epoch: Option<i64>,
    /// It has all that the leader had at this time.
    pub(super) caught_up_ms: Option<i64>,
    /// The time of the last fetch, and where the leader's log ended then.
    last_fetch: Option<(i64, i64)>,
}

impl Progress {
    pub(super) fn new(id: i32, caught_up_ms: Option<i64>) -> Self {
        Self { id, start: -1, end: -1, broker_epoch: None, caught_up_ms, last_fetch: None }
    }

    /// Under steady writes a follower never fetches at the very end, so the end at its fetch before counts too.
    pub(super) fn fetched(&mut self, fetch: &FollowerFetch, leader_end: i64, now_ms: i64) {
        let moments = [Some((now_ms, leader_end)), self.last_fetch].into_iter().flatten();
        let reached = moments.filter(|(_, end)| fetch.position.offset >= *end).map(|(time_ms, _)| time_ms);
        self.caught_up_ms = self.caught_up_ms.max(reached.max());
        self.last_fetch = Some((now_ms, leader_end));
        (self.start, self.end) = (fetch.position.log_start, fetch.position.offset);
        self.broker_epoch = Some(fetch.broker_epoch);
    }

    /// Whether it has everything, or had at `since_ms` or later.
    pub(super) fn is_caught_up(&self, leader_end: i64, since_ms: i64) -> bool {
        self.end == leader_end || self.caught_up_ms.is_some_and(|time_ms| time_ms >= since_ms)
    }

    pub(super) fn is_isr_eligible(&self, brokers: &dyn Brokers) -> bool {
        let known = self.broker_epoch.zip(brokers.status(self.id));
        known.is_some_and(|(epoch, status)| status.is_isr_eligible(epoch))
    }

    /// Whether a fetch was sent before the follower's broker registered again.
    pub(super) fn is_stale(&self, broker_epoch: i64, brokers: &dyn Brokers) -> bool {
        let newest = self.broker_epoch.max(brokers.status(self.id).map(|status| status.epoch));
        broker_epoch != -1 && Some(broker_epoch) < newest
    }
}
