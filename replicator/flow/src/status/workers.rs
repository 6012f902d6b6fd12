//! This daemon as a worker of groups, by target.

use std::sync::PoisonError;

use super::DaemonStatus;

/// A worker of the group at one target.
#[derive(Clone, Debug)]
pub struct WorkerStatus {
    pub group: String,
    /// Shares that it is to run.
    pub shares: usize,
    pub rebalances_total: u64,
}

impl WorkerStatus {
    pub fn new(group: &str) -> Self {
        Self { group: group.to_owned(), shares: 0, rebalances_total: 0 }
    }
}

impl DaemonStatus {
    pub fn add_worker(&self, target: &str, worker: WorkerStatus) {
        let mut workers = self.workers.lock().unwrap_or_else(PoisonError::into_inner);
        workers.insert(target.to_owned(), worker);
    }

    /// Changes one worker's status; unknown targets are ignored.
    pub fn update_worker(&self, target: &str, change: impl FnOnce(&mut WorkerStatus)) {
        let mut workers = self.workers.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(worker) = workers.get_mut(target) {
            change(worker);
        }
    }

    /// With the aliases of their targets.
    pub fn workers(&self) -> Vec<(String, WorkerStatus)> {
        let workers = self.workers.lock().unwrap_or_else(PoisonError::into_inner);
        workers.iter().map(|(target, worker)| (target.clone(), worker.clone())).collect()
    }
}
