//! The groups that this daemon is a worker of, for questions of REST.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use strait_client::Cluster;
use strait_replicator_flow::state_topic::StateTopic;

/// The cluster that a group is at, and its state topic.
#[derive(Clone)]
pub struct WorkerHandle {
    pub cluster: Cluster,
    pub state: StateTopic,
}

/// Handles by the targets' aliases, from when a target was reached first.
#[derive(Clone, Default)]
pub struct WorkerRegistry(Arc<Mutex<BTreeMap<String, WorkerHandle>>>);

impl WorkerRegistry {
    pub(super) fn insert(&self, target: &str, handle: WorkerHandle) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(target.to_owned(), handle);
    }

    pub fn get(&self, target: &str) -> Option<WorkerHandle> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(target).cloned()
    }
}
