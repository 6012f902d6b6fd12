//! One replica of a partition in a cluster (`Partition`, `Replica`, `AbstractFetcherThread`). The controller says who leads
//! and who is in sync; this decides what is acknowledged, which ISR is proposed, and what a follower does to its log.
//!
//! Times are milliseconds of a clock that never goes back.

// What the controller decided.
mod assignment;
// The log, as far as replication needs it.
mod log;
// A leader: how far its followers are, the high watermark, changes of the ISR.
mod isr;
mod leader;
mod progress;
// A follower: where it fetches, what it appends and truncates.
mod follower;
// Replication quotas.
mod throttle;

use strait_wire::error_code::ErrorCode;

pub use assignment::{Assignment, BrokerStatus, Brokers};
pub use follower::{FetchPosition, FetchedBatchError, LeaderResponse, fetched_batches};
pub use isr::{CommittedIsr, IsrProposal};
pub use leader::{FollowerFetch, LogEnd, diverging_epoch};
pub use log::{EpochEnd, LogOffsets, ReplicaLog};
pub use throttle::{ReplicationQuota, ThrottledReplicas};

use leader::Leadership;

/// This broker's part in one partition.
#[derive(Clone, Debug)]
pub struct Replica {
    id: i32,
    /// `replica.lag.time.max.ms`.
    max_lag_ms: i64,
    /// `min.insync.replicas`.
    min_isr: usize,
    assignment: Assignment,
    leadership: Option<Leadership>,
}

impl Replica {
    /// The replica on broker `id`. It neither leads nor follows until it is assigned.
    pub fn new(id: i32, max_lag_ms: i64, min_isr: usize) -> Self {
        Self { id, max_lag_ms, min_isr, assignment: Assignment::NONE, leadership: None }
    }

    /// Takes a state of the partition from the metadata; one that is not newer than the known one is ignored. Returns
    /// whether a leader epoch began.
    pub fn assign(&mut self, assignment: Assignment, log: &mut impl ReplicaLog, now_ms: i64) -> bool {
        if assignment.partition_epoch <= self.assignment.partition_epoch {
            return false;
        }
        let is_new_epoch = assignment.leader_epoch != self.assignment.leader_epoch;
        self.assignment = assignment;
        let Assignment { leader, leader_epoch, .. } = self.assignment;
        if leader != self.id {
            self.leadership = None;
        } else if is_new_epoch {
            log.begin_epoch(leader_epoch);
            let since_epoch = self.leadership.as_ref().map_or(leader_epoch, |before| before.since_epoch);
            self.leadership = Some(Leadership::new(since_epoch, log.offsets().end));
        }
        if let Some(leadership) = &mut self.leadership {
            leadership.assign(&self.assignment, now_ms);
        }
        is_new_epoch
    }

    /// Ends leading and following for good.
    pub fn stop(&mut self) {
        self.leadership = None;
        self.assignment.leader = Assignment::NONE.leader;
        self.assignment.partition_epoch = i32::MAX;
    }

    /// Takes another `min.insync.replicas`.
    pub fn set_min_isr(&mut self, min_isr: usize) {
        self.min_isr = min_isr;
    }

    /// The broker that this replica is on.
    pub fn id(&self) -> i32 {
        self.id
    }

    /// The newest state that the controller confirmed.
    pub fn assignment(&self) -> &Assignment {
        &self.assignment
    }

    /// The leader epoch, while this replica leads.
    pub fn led_epoch(&self) -> Option<i32> {
        self.leadership.as_ref().map(|_| self.assignment.leader_epoch)
    }

    /// The leader, while this replica follows one.
    pub fn followed_leader(&self) -> Option<i32> {
        Some(self.assignment.leader).filter(|leader| *leader >= 0 && *leader != self.id)
    }

    /// Fewer replicas are in sync than `min.insync.replicas`, or than the partition has.
    pub fn is_under_min_isr(&self) -> bool {
        self.assignment.isr.len() < self.min_isr.min(self.assignment.replicas.len())
    }
}

/// Whether the leader epoch of a request is the current one (KIP-320). -1 is not checked.
pub fn check_leader_epoch(requested: i32, current: i32) -> Result<(), ErrorCode> {
    match requested {
        -1 => Ok(()),
        older if older < current => Err(ErrorCode::FENCED_LEADER_EPOCH),
        newer if newer > current => Err(ErrorCode::UNKNOWN_LEADER_EPOCH),
        _ => Ok(()),
    }
}
