//! A partition as one replica of several: its role, and waiting for the others. On a single node it always leads, and
//! nothing waits.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use strait_broker_core::replica::{
    Assignment, Brokers, CommittedIsr, FetchPosition, FollowerFetch, IsrProposal, LeaderResponse, LogEnd,
    Replica, ReplicaLog, check_leader_epoch,
};
use strait_broker_log::LogError;
use strait_wire::error_code::ErrorCode;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use super::replica_log::LocalLog;
use super::waiters::Waiter;
use super::{Absent, Partition, State};
use crate::settings::TopicRules;
use crate::system::clock::monotonic_ms;

/// The brokers of the cluster, for all partitions.
pub(crate) trait SharedBrokers: Brokers + std::fmt::Debug + Send + Sync {}

impl<T: Brokers + std::fmt::Debug + Send + Sync> SharedBrokers for T {}

/// Why a leader can't write its log, for all partitions.
pub(crate) type WriteFailure = watch::Sender<String>;

/// What a partition has in a cluster only.
#[derive(Debug)]
pub(crate) struct Replicated {
    pub(super) replica: Replica,
    brokers: Arc<dyn SharedBrokers>,
    write_failure: WriteFailure,
    is_throttled_as_leader: bool,
    is_throttled_as_follower: bool,
}

/// How the replication quota applies to a follower's fetches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Throttling {
    Exempt,
    /// The follower is in sync: its bytes count, but it never waits.
    Counted,
    Limited,
}

impl Replicated {
    pub(crate) fn new(
        replica: Replica,
        brokers: Arc<dyn SharedBrokers>,
        write_failure: WriteFailure,
    ) -> Self {
        Self {
            replica,
            brokers,
            write_failure,
            is_throttled_as_leader: false,
            is_throttled_as_follower: false,
        }
    }

    pub(super) fn set_rules(&mut self, index: i32, rules: &TopicRules) {
        self.replica.set_min_isr(rules.min_isr);
        self.is_throttled_as_leader = rules.throttled_leaders.contains(index, self.replica.id());
        self.is_throttled_as_follower = rules.throttled_followers.contains(index, self.replica.id());
    }
}

/// Reports a leader's failed append, where the disk is the reason and another replica could lead.
pub(super) fn report_write_failure(replicated: Option<&Replicated>, error: &LogError) {
    let is_disk = matches!(error, LogError::Io { .. } | LogError::DiskFull { .. } | LogError::Offline { .. });
    if let Some(replicated) =
        replicated.filter(|replicated| is_disk && replicated.replica.assignment().isr.len() > 1)
    {
        replicated.write_failure.send_replace(error.to_string());
    }
}

impl State {
    fn replica_parts(&mut self) -> Option<(&mut Replica, LocalLog<'_>, &dyn Brokers)> {
        let Self { log: Ok(log), producers, first_dirty, replicated: Some(replicated), .. } = self else {
            return None;
        };
        Some((&mut replicated.replica, LocalLog { log, producers, first_dirty }, replicated.brokers.as_ref()))
    }

    /// After anything that may let the high watermark rise.
    pub(super) fn advance_high_watermark(&mut self) {
        if let Some((replica, mut log, brokers)) = self.replica_parts() {
            replica.advance_high_watermark(&mut log, brokers, monotonic_ms());
        } else if let Ok(log) = &self.log {
            self.producers.high_watermark_moved(log.high_watermark());
        }
    }

    pub(super) fn check_append(&self, is_acks_all: bool) -> Result<(), ErrorCode> {
        match (&self.replicated, &self.log) {
            (_, Err(Absent::Elsewhere)) => Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
            (Some(replicated), _) => replicated.replica.check_append(is_acks_all).map(drop),
            (None, _) => Ok(()),
        }
    }
}

/// For requests.
impl Partition {
    pub(crate) fn leader_epoch(&self) -> i32 {
        self.leader_epoch.load(Ordering::Acquire)
    }

    /// Whether this broker has a replica.
    pub(crate) fn is_local(&self) -> bool {
        !matches!(self.shared().log, Err(Absent::Elsewhere))
    }

    /// The leader epoch, while this broker leads.
    pub(crate) fn led_epoch(&self) -> Option<i32> {
        let state = self.shared();
        state.check_append(false).ok().map(|()| self.leader_epoch())
    }

    /// Whether this broker leads, and for `acks=all` has enough replicas in sync.
    pub(crate) fn check_append(&self, is_acks_all: bool) -> Result<(), ErrorCode> {
        if self.is_replicated { self.shared().check_append(is_acks_all) } else { Ok(()) }
    }

    /// Reads in the leader epoch that a request names (-1: any). The result does not count if another epoch began
    /// meanwhile, since the log may have been truncated.
    pub(crate) fn in_epoch<T>(
        &self,
        requested: i32,
        needs_leader: bool,
        read: impl FnOnce() -> Result<T, ErrorCode>,
    ) -> Result<T, ErrorCode> {
        let epoch = self.leader_epoch();
        match requested {
            _ if self.is_replicated && epoch < 0 => return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
            -1 => {}
            _ if self.is_offline => return Err(ErrorCode::KAFKA_STORAGE_ERROR),
            _ => check_leader_epoch(requested, epoch)?,
        }
        if needs_leader {
            self.check_append(false)?;
        }
        let read = read();
        if self.leader_epoch() == epoch { read } else { Err(ErrorCode::NOT_LEADER_OR_FOLLOWER) }
    }

    /// Reads something of the replica; none on a single node, and without a replica here.
    pub(crate) fn look_at_replica<T>(&self, look: impl FnOnce(&Replica) -> T) -> Option<T> {
        self.shared().replicated.as_ref().map(|replicated| look(&replicated.replica))
    }

    /// Where the log of this leader ends.
    pub(crate) fn log_end(&self) -> Result<LogEnd, ErrorCode> {
        let state = self.shared();
        state.check_append(false)?;
        let log = state.log.as_ref().map_err(|absent| absent.code())?;
        Ok(LogEnd { offset: log.end_offset(), leader_epoch: self.leader_epoch() })
    }

    /// Whether the ISR has all before `end`; none while that is open.
    pub(crate) fn replication_outcome(&self, end: LogEnd) -> Option<Result<(), ErrorCode>> {
        let state = self.shared();
        match (&state.replicated, &state.log) {
            (Some(replicated), Ok(log)) => replicated.replica.acknowledgement(end, log.high_watermark()),
            _ => Some(state.check_append(false)),
        }
    }

    /// Waits until the ISR has all before `end`.
    pub(crate) async fn replicated(&self, end: LogEnd, deadline: Instant) -> Result<(), ErrorCode> {
        self.wait_for(deadline, || self.replication_outcome(end)).await
    }

    /// Waits until the logs of all live replicas start at `offset` or later. Returns the lowest start.
    pub(crate) async fn low_watermark_reached(
        &self,
        offset: i64,
        deadline: Instant,
    ) -> Result<i64, ErrorCode> {
        self.wait_for(deadline, || {
            Some(self.low_watermark()).filter(|low| !low.is_ok_and(|low| low < offset))
        })
        .await
    }

    fn low_watermark(&self) -> Result<i64, ErrorCode> {
        let state = self.shared();
        let start = state.offsets().map_err(Absent::code)?.log_start;
        let Some(Replicated { replica, brokers, .. }) = state.replicated.as_deref() else { return Ok(start) };
        replica.low_watermark(start, brokers.as_ref()).ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)
    }

    async fn wait_for<T>(
        &self,
        deadline: Instant,
        outcome: impl Fn() -> Option<Result<T, ErrorCode>>,
    ) -> Result<T, ErrorCode> {
        if let Some(outcome) = outcome() {
            return outcome;
        }
        let waiter = Arc::new(Waiter::default());
        let _waiting = self.wait(&waiter);
        loop {
            if let Some(outcome) = outcome() {
                return outcome;
            }
            if timeout_at(deadline, waiter.changed()).await.is_err() {
                return outcome().unwrap_or(Err(ErrorCode::REQUEST_TIMED_OUT));
            }
        }
    }

    /// How the quota applies to what `follower` fetches, be it from this broker or by it.
    pub(crate) fn throttling(&self, follower: i32) -> Throttling {
        let state = self.shared();
        let throttled =
            state.replicated.as_ref().filter(|replicated| match follower == replicated.replica.id() {
                true => replicated.is_throttled_as_follower,
                false => replicated.is_throttled_as_leader,
            });
        match throttled {
            None => Throttling::Exempt,
            Some(replicated) if replicated.replica.is_in_maximal_isr(follower) => Throttling::Counted,
            Some(_) => Throttling::Limited,
        }
    }
}

/// For replication. Each is the method of [`Replica`] with its name.
impl Partition {
    /// Changes the replica, and wakes who waits if the offsets of the log changed.
    fn change_replica<T>(
        &self,
        change: impl FnOnce(&mut Replica, &mut LocalLog<'_>, &dyn Brokers) -> T,
    ) -> Option<T> {
        let mut state = self.exclusive();
        let (replica, mut log, brokers) = state.replica_parts()?;
        let before = log.offsets();
        let changed = change(replica, &mut log, brokers);
        let is_moved = log.offsets() != before;
        drop(state);
        if is_moved {
            self.waiters.wake();
        }
        Some(changed)
    }

    /// Returns whether a leader epoch began.
    pub(crate) fn assign(&self, assignment: Assignment) -> bool {
        let is_new_epoch = self.change_replica(|replica, log, brokers| {
            let is_new_epoch = replica.assign(assignment, log, monotonic_ms());
            self.leader_epoch.store(replica.assignment().leader_epoch, Ordering::Release);
            replica.advance_high_watermark(log, brokers, monotonic_ms());
            is_new_epoch
        });
        self.waiters.wake();
        is_new_epoch.unwrap_or(false)
    }

    pub(crate) fn stop(&self) {
        self.change_replica(|replica, _, _| replica.stop());
        self.waiters.wake();
    }

    /// Returns whether there is a new proposal for the controller.
    pub(crate) fn follower_fetched(&self, fetch: &FollowerFetch, now_ms: i64) -> Result<bool, ErrorCode> {
        let fetched = self.change_replica(|replica, log, brokers| {
            let (start, had_proposal) =
                (replica.follower_start(fetch.replica), replica.isr_proposal().is_some());
            replica.follower_fetched(fetch, log, brokers, now_ms)?;
            if replica.follower_start(fetch.replica) != start {
                // DeleteRecords waits for this.
                self.waiters.wake();
            }
            Ok(!had_proposal && replica.isr_proposal().is_some())
        });
        // The read reports why there is no log.
        fetched.unwrap_or(Ok(false))
    }

    /// Returns whether there is a proposal for the controller.
    pub(crate) fn shrink_isr(&self, now_ms: i64) -> bool {
        let has_proposal = self.change_replica(|replica, log, brokers| {
            replica.shrink_isr(log.offsets().end, now_ms);
            // A follower outside the ISR may have held it back.
            replica.advance_high_watermark(log, brokers, now_ms);
            replica.isr_proposal().is_some()
        });
        has_proposal.unwrap_or(false)
    }

    /// Returns whether there still is a proposal for the controller.
    pub(crate) fn isr_answered(
        &self,
        proposal: &IsrProposal,
        answer: Result<CommittedIsr, ErrorCode>,
    ) -> bool {
        let has_proposal = self.change_replica(|replica, log, brokers| {
            replica.isr_answered(proposal, answer);
            replica.advance_high_watermark(log, brokers, monotonic_ms());
            replica.isr_proposal().is_some()
        });
        has_proposal.unwrap_or(false)
    }

    pub(crate) fn fetch_position(&self, leader: i32) -> Option<FetchPosition> {
        self.change_replica(|replica, log, _| replica.fetch_position(leader, log))?
    }

    pub(crate) fn leader_responded(
        &self,
        sent: FetchPosition,
        response: &LeaderResponse,
    ) -> Result<bool, LogError> {
        self.change_replica(|replica, log, _| replica.leader_responded(sent, response, log))
            .unwrap_or(Ok(false))
    }
}
