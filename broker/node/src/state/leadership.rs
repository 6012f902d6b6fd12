//! The partition of a coordinator's shard, in the leader epoch in which the shard was loaded. In a cluster a shard answers
//! only in that epoch, and only what the in-sync replicas have.

use std::sync::Arc;
use std::time::Duration;

use strait_wire::error_code::ErrorCode;
use tokio::time::Instant;

use crate::state::partition::Partition;

#[derive(Clone, Debug)]
pub(crate) struct Leadership {
    pub(super) partition: Arc<Partition>,
    /// None where this broker did not lead.
    pub(super) epoch: Option<i32>,
    /// How long replicas are waited for; none on a single node.
    commit_timeout: Option<Duration>,
}

impl Leadership {
    /// As it is now.
    pub(super) fn of(partition: &Arc<Partition>, commit_timeout: Option<Duration>) -> Self {
        Self { partition: Arc::clone(partition), epoch: partition.led_epoch(), commit_timeout }
    }

    pub(super) fn is_replicated(&self) -> bool {
        self.commit_timeout.is_some()
    }

    /// Whether this broker's role changed since.
    pub(super) fn is_outdated(&self) -> bool {
        self.is_replicated() && self.partition.led_epoch() != self.epoch
    }

    /// Whether the shard may answer.
    pub(super) fn check(&self) -> Result<(), ErrorCode> {
        if !self.is_replicated() {
            return Ok(());
        }
        match self.partition.led_epoch() {
            None => Err(ErrorCode::NOT_COORDINATOR),
            current if current == self.epoch => Ok(()),
            Some(_) => Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS),
        }
    }

    /// Waits until all that the shard has written or loaded is below the high watermark.
    pub(super) async fn committed(&self) -> Result<(), ErrorCode> {
        let Some(timeout) = self.commit_timeout else { return Ok(()) };
        let end = self.partition.log_end().ok().filter(|end| Some(end.leader_epoch) == self.epoch);
        match self
            .partition
            .replicated(end.ok_or(ErrorCode::NOT_COORDINATOR)?, Instant::now() + timeout)
            .await
        {
            // The high watermark moves only with enough replicas: the ISR shrank after it had passed.
            Ok(()) | Err(ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND) => Ok(()),
            Err(ErrorCode::NOT_LEADER_OR_FOLLOWER) => Err(ErrorCode::NOT_COORDINATOR),
            Err(_) => Err(ErrorCode::COORDINATOR_NOT_AVAILABLE),
        }
    }
}
