//! Requests and fetch sessions that are woken by every change of a partition. Each connection waits for one request at
//! most, and the number of sessions is limited, which bounds the list.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use tokio::sync::Notify;

/// One fetch that waits, perhaps on many partitions.
#[derive(Debug, Default)]
pub(crate) struct Waiter {
    changed: Notify,
    /// The tags of the partitions that have changed.
    tags: Mutex<BTreeSet<u64>>,
}

impl Waiter {
    /// Completes once after any number of changes since the last call.
    pub(crate) async fn changed(&self) {
        self.changed.notified().await;
    }

    /// The tags of the partitions that have changed since the last call.
    pub(crate) fn take_changed(&self) -> BTreeSet<u64> {
        std::mem::take(&mut self.tags.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

#[derive(Debug)]
struct Listed {
    number: u64,
    waiter: Arc<Waiter>,
    /// What the waiter calls this partition, if it needs to know which one has changed.
    tag: Option<u64>,
}

type List = Mutex<Vec<Listed>>;

/// Fetches that wait for one partition.
#[derive(Debug, Default)]
pub(super) struct Waiters {
    list: Arc<List>,
}

/// Ends the waiting when it is dropped.
#[derive(Debug)]
pub(crate) struct Waiting {
    number: u64,
    list: Weak<List>,
}

impl Waiters {
    pub(super) fn add(&self, waiter: &Arc<Waiter>, tag: Option<u64>) -> Waiting {
        let mut list = self.list.lock().unwrap_or_else(PoisonError::into_inner);
        let number = list.last().map_or(0, |last| last.number.wrapping_add(1));
        list.push(Listed { number, waiter: Arc::clone(waiter), tag });
        Waiting { number, list: Arc::downgrade(&self.list) }
    }

    /// Wakes all of them.
    pub(super) fn wake(&self) {
        for Listed { waiter, tag, .. } in self.list.lock().unwrap_or_else(PoisonError::into_inner).iter() {
            if let Some(tag) = tag {
                waiter.tags.lock().unwrap_or_else(PoisonError::into_inner).insert(*tag);
            }
            waiter.changed.notify_one();
        }
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        if let Some(list) = self.list.upgrade() {
            let mut list = list.lock().unwrap_or_else(PoisonError::into_inner);
            list.retain(|listed| listed.number != self.number);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_stops_waiting_is_forgotten() {
        let waiters = Waiters::default();
        let waiter = Arc::new(Waiter::default());
        let first = waiters.add(&waiter, None);
        let second = waiters.add(&waiter, None);
        drop(first);
        let third = waiters.add(&waiter, None);
        assert_eq!(waiters.list.lock().expect("the list").len(), 2);
        drop((second, third));
        assert!(waiters.list.lock().expect("the list").is_empty());
        waiters.wake();
    }

    #[tokio::test]
    async fn a_change_before_the_wait_is_not_lost() {
        let waiters = Waiters::default();
        let waiter = Arc::new(Waiter::default());
        let _waiting = waiters.add(&waiter, None);
        waiters.wake();
        waiters.wake();
        waiter.changed().await;
    }

    #[test]
    fn a_waiter_learns_once_which_partitions_have_changed() {
        let partitions: [Waiters; 3] = Default::default();
        let waiter = Arc::new(Waiter::default());
        let _waiting = Vec::from_iter((0..).zip(&partitions).map(|(tag, one)| one.add(&waiter, Some(tag))));
        for index in [2, 0, 2] {
            partitions[index].wake();
        }
        assert_eq!(Vec::from_iter(waiter.take_changed()), [0, 2]);
        assert!(waiter.take_changed().is_empty());
    }
}
