//! The leases of the shards' owners, as a worker has seen them in the state topic. The worker shares them with its shards, so that a
//! shard that starts later need not wait for the whole timeout again.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use strait_replicator_core::lease::ReadTime;
use strait_replicator_core::ownership::OwnerLeases;
use strait_replicator_core::state_record::{Owner, State};
use tokio::time::Instant;

/// Shared by a worker and its shards.
#[derive(Clone, Debug, Default)]
pub struct OwnerLiveness(Arc<Mutex<OwnerLeases<std::time::Instant>>>);

impl OwnerLiveness {
    /// Takes in a read of the state topic that began at `looked_at` and has just ended. All reads must continue the same view.
    pub fn look(&self, state: &State, looked_at: Instant) {
        let read = ReadTime { began: looked_at.into_std(), ended: Instant::now().into_std() };
        self.leases().observe(state, read);
    }

    /// Whether this owner of a shard has not renewed its lease for so long that it no longer writes.
    pub fn is_abandoned(&self, shard: &str, owner: &Owner) -> bool {
        self.leases().is_abandoned(shard, owner)
    }

    fn leases(&self) -> MutexGuard<'_, OwnerLeases<std::time::Instant>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
