//! What the tasks of replication share: the cluster, settings, quotas and counters.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use strait_broker_core::replica::ReplicationQuota;
use strait_wire::ids::Uuid;

use super::cluster::ClusterAccess;
use crate::settings::{Settings, replica_keys};
use crate::state::partition::{Partition, Throttling};
use crate::system::clock::monotonic_ms;

/// Topic id and partition index.
pub(super) type PartitionKey = (Uuid, i32);

/// Brokers learn of a new leader within milliseconds of each other, so the first retry comes soon.
const FIRST_BACKOFF: Duration = Duration::from_millis(10);

#[derive(Debug)]
pub(super) struct Context {
    pub(super) id: i32,
    pub(super) cluster: Arc<dyn ClusterAccess>,
    pub(super) fetch: FetchSettings,
    pub(super) traffic: ReplicationTraffic,
}

/// `replica.fetch.*`.
#[derive(Debug)]
pub(super) struct FetchSettings {
    pub(super) min_bytes: i32,
    pub(super) partition_max_bytes: i32,
    pub(super) response_max_bytes: i32,
    pub(super) max_wait: Duration,
    max_backoff: Duration,
}

/// What replication did since the start.
#[derive(Debug, Default)]
pub(crate) struct ReplicationTraffic {
    pub(crate) sent: ReplicatedBytes,
    pub(crate) received: ReplicatedBytes,
    pub(crate) isr_expands: AtomicU64,
    pub(crate) isr_shrinks: AtomicU64,
    pub(crate) failed_isr_updates: AtomicU64,
    pub(crate) fetch_errors: AtomicU64,
}

/// Bytes to followers, or from leaders, and their quota.
#[derive(Debug, Default)]
pub(crate) struct ReplicatedBytes {
    pub(crate) total: AtomicU64,
    quota: Mutex<ReplicationQuota>,
}

impl FetchSettings {
    pub(super) fn new(settings: &Settings) -> Self {
        let bytes = |key| i32::try_from(settings.number(key)).unwrap_or(i32::MAX);
        Self {
            min_bytes: bytes(replica_keys::REPLICA_FETCH_MIN_BYTES),
            partition_max_bytes: bytes(replica_keys::REPLICA_FETCH_MAX_BYTES),
            response_max_bytes: bytes(replica_keys::REPLICA_FETCH_RESPONSE_MAX_BYTES),
            max_wait: duration(settings.number(replica_keys::REPLICA_FETCH_WAIT_MAX_MS)),
            max_backoff: duration(settings.number(replica_keys::REPLICA_FETCH_BACKOFF_MS)),
        }
    }

    /// The pause after a failure that followed so many others.
    pub(super) fn backoff(&self, failures: u32) -> Duration {
        FIRST_BACKOFF.saturating_mul(2_u32.saturating_pow(failures)).min(self.max_backoff)
    }
}

impl ReplicatedBytes {
    pub(super) fn set_limit(&self, bytes_per_second: Option<u64>) {
        lock(&self.quota).set_limit(bytes_per_second);
    }

    /// Counts bytes that `follower` fetched.
    pub(crate) fn count(&self, partition: &Partition, follower: i32, bytes: usize) {
        self.total.fetch_add(bytes as u64, Ordering::Relaxed);
        if bytes > 0 && partition.throttling(follower) != Throttling::Exempt {
            lock(&self.quota).record(bytes, monotonic_ms());
        }
    }

    /// Whether `follower` gets no records of the partition for now.
    pub(crate) fn is_throttled(&self, partition: &Partition, follower: i32) -> bool {
        partition.throttling(follower) == Throttling::Limited && lock(&self.quota).is_exceeded(monotonic_ms())
    }
}

pub(super) fn key(partition: &Partition) -> PartitionKey {
    (partition.topic_id, partition.index)
}

/// At least a millisecond, so that no loop spins.
pub(super) fn duration(milliseconds: i64) -> Duration {
    Duration::from_millis(milliseconds.max(1).unsigned_abs())
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
