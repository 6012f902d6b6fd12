//! Partitions that a task has to look at. Each is there once, which bounds it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use tokio::sync::Notify;

use super::context::{PartitionKey, key, lock};
use crate::state::partition::Partition;

#[derive(Debug, Default)]
pub(super) struct Inbox {
    partitions: Mutex<BTreeMap<PartitionKey, Arc<Partition>>>,
    filled: Notify,
}

impl Inbox {
    pub(super) fn put(&self, partition: &Arc<Partition>) {
        lock(&self.partitions).insert(key(partition), Arc::clone(partition));
        self.filled.notify_one();
    }

    pub(super) fn take(&self) -> BTreeMap<PartitionKey, Arc<Partition>> {
        std::mem::take(&mut lock(&self.partitions))
    }

    /// Completes when there is something to take.
    pub(super) async fn filled(&self) {
        while lock(&self.partitions).is_empty() {
            self.filled.notified().await;
        }
    }
}
