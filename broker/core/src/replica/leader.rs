//! A leader: fetches of followers, the high watermark, acknowledgements, and which replica a consumer should read.

use strait_wire::error_code::ErrorCode;

use super::isr::PendingIsr;
use super::progress::Progress;
use super::{Assignment, Brokers, EpochEnd, FetchPosition, Replica, ReplicaLog, check_leader_epoch};

/// The state of a leader in one leader epoch.
#[derive(Clone, Debug)]
pub(super) struct Leadership {
    /// The replica has not followed anyone since this epoch, so it has all that it appended since.
    pub(super) since_epoch: i32,
    pub(super) epoch_start: i64,
    /// All other replicas, in sync or not.
    pub(super) followers: Vec<Progress>,
    pub(super) pending: Option<PendingIsr>,
}

/// What a follower's Fetch says of one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FollowerFetch {
    pub replica: i32,
    /// -1 before version 15.
    pub broker_epoch: i64,
    pub position: FetchPosition,
}

/// Where a leader's log ended after an append.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogEnd {
    pub offset: i64,
    pub leader_epoch: i32,
}

impl Leadership {
    pub(super) fn new(since_epoch: i32, epoch_start: i64) -> Self {
        Self { since_epoch, epoch_start, followers: Vec::new(), pending: None }
    }

    /// Takes a newer partition epoch, in which the controller accepts no earlier proposal. Followers keep their progress.
    pub(super) fn assign(&mut self, assignment: &Assignment, now_ms: i64) {
        self.pending = None;
        self.followers.retain(|follower| assignment.replicas.contains(&follower.id));
        for id in assignment.replicas.iter().filter(|id| **id != assignment.leader) {
            if self.follower(*id).is_none() {
                self.followers.push(Progress::new(*id, assignment.isr.contains(id).then_some(now_ms)));
            }
        }
    }

    pub(super) fn follower(&self, id: i32) -> Option<&Progress> {
        self.followers.iter().find(|follower| follower.id == id)
    }
}

impl Replica {
    /// The leader epoch for an append. One with `acks=all` needs `min.insync.replicas`.
    pub fn check_append(&self, is_acks_all: bool) -> Result<i32, ErrorCode> {
        let epoch = self.led_epoch().ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
        if is_acks_all && self.is_under_min_isr() { Err(ErrorCode::NOT_ENOUGH_REPLICAS) } else { Ok(epoch) }
    }

    /// The answer to an append with `acks=all`; none while it has to wait.
    pub fn acknowledgement(&self, end: LogEnd, high_watermark: i64) -> Option<Result<(), ErrorCode>> {
        if self.leadership.as_ref().is_none_or(|leadership| leadership.since_epoch > end.leader_epoch) {
            return Some(Err(ErrorCode::NOT_LEADER_OR_FOLLOWER));
        }
        (high_watermark >= end.offset).then(|| match self.is_under_min_isr() {
            true => Err(ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND),
            false => Ok(()),
        })
    }

    /// Takes a fetch offset as the follower's acknowledgement of all before it, unless its log diverges or the offset is
    /// out of range: the read reports both. May raise the high watermark and leave an [`Replica::isr_proposal`].
    pub fn follower_fetched(
        &mut self,
        fetch: &FollowerFetch,
        log: &mut impl ReplicaLog,
        brokers: &dyn Brokers,
        now_ms: i64,
    ) -> Result<(), ErrorCode> {
        let FetchPosition { leader_epoch, offset, last_epoch, log_start } = fetch.position;
        check_leader_epoch(leader_epoch, self.assignment.leader_epoch)?;
        let leadership = self.leadership.as_mut().ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
        let follower = match leadership.followers.iter_mut().find(|follower| follower.id == fetch.replica) {
            Some(follower) if !follower.is_stale(fetch.broker_epoch, brokers) => follower,
            // It learned of a reassignment first.
            None if leader_epoch >= 0 => return Err(ErrorCode::UNKNOWN_LEADER_EPOCH),
            _ => return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
        };
        let offsets = log.offsets();
        let diverging = diverging_epoch(last_epoch, offset, log.epoch_end(last_epoch));
        if diverging == Ok(None) && (offsets.start..=offsets.end).contains(&offset) {
            follower.fetched(fetch, offsets.end, now_ms);
            // Records that all lie before this log's start can't be compared: the follower has to delete them first.
            if offset > offsets.start || !(0..offset).contains(&log_start) {
                self.expand_isr(fetch.replica, offsets.high_watermark, brokers);
            }
            self.advance_high_watermark(log, brokers, now_ms);
        }
        Ok(())
    }

    /// Raises a leader's high watermark as far as it may go; to be called after appends, flushes and changes of the ISR.
    /// It waits for followers that are about to enter the ISR, which else could never reach it, and stands still below
    /// `min.insync.replicas`, so that eligible leader replicas have all below it (KIP-966).
    pub fn advance_high_watermark(&self, log: &mut impl ReplicaLog, brokers: &dyn Brokers, now_ms: i64) {
        let Some(leadership) = self.leadership.as_ref().filter(|_| !self.is_under_min_isr()) else { return };
        let (offsets, since_ms) = (log.offsets(), now_ms.saturating_sub(self.max_lag_ms));
        let awaited = leadership.followers.iter().filter(|follower| {
            self.is_in_maximal_isr(follower.id)
                || (follower.is_caught_up(offsets.end, since_ms) && follower.is_isr_eligible(brokers))
        });
        let reached = awaited.map(|follower| follower.end).fold(offsets.stored_end, i64::min);
        if reached > offsets.high_watermark {
            log.set_high_watermark(reached);
        }
    }

    /// Whether the leader before may have shown clients a higher high watermark than this one (KIP-207).
    pub fn is_high_watermark_behind(&self, high_watermark: i64) -> bool {
        self.leadership.as_ref().is_some_and(|leadership| high_watermark < leadership.epoch_start)
    }

    /// The log start offset of a follower's last fetch.
    pub fn follower_start(&self, id: i32) -> Option<i64> {
        self.leadership.as_ref()?.follower(id).map(|follower| follower.start)
    }

    /// The lowest log start offset of all replicas on unfenced brokers; none unless this one leads.
    pub fn low_watermark(&self, log_start: i64, brokers: &dyn Brokers) -> Option<i64> {
        let is_alive = |id| brokers.status(id).is_some_and(|status| !status.is_fenced);
        let alive = self.leadership.as_ref()?.followers.iter().filter(|follower| is_alive(follower.id));
        Some(alive.map(|follower| follower.start).fold(log_start, i64::min))
    }

    /// The follower that a consumer at `offset` should read instead of this leader: the most advanced one that is in sync
    /// and in its rack (`RackAwareReplicaSelector`, KIP-392).
    pub fn preferred_read_replica(&self, offset: i64, is_in_rack: impl Fn(i32) -> bool) -> Option<i32> {
        let followers = self.leadership.as_ref().filter(|_| !is_in_rack(self.id))?.followers.iter();
        let near = followers.filter(|follower| {
            let has_offset = (follower.start..=follower.end).contains(&offset);
            has_offset && self.assignment.isr.contains(&follower.id) && is_in_rack(follower.id)
        });
        near.max_by_key(|follower| (follower.end, follower.caught_up_ms)).map(|follower| follower.id)
    }
}

/// Where a log whose last record before `offset` is of `last_epoch` diverges from the leader's, in which that epoch has
/// the end `found` (KIP-595).
pub fn diverging_epoch(
    last_epoch: i32,
    offset: i64,
    found: Option<EpochEnd>,
) -> Result<Option<EpochEnd>, ErrorCode> {
    if last_epoch < 0 {
        return Ok(None);
    }
    let found = found.ok_or(ErrorCode::OFFSET_OUT_OF_RANGE)?;
    Ok((found.epoch < last_epoch || found.end_offset < offset).then_some(found))
}
