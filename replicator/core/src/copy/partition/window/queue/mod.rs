//! Fetched batches that wait to be sent, and the ranges without data between them.

// Small batches become one while they wait.
mod combining;

use std::collections::VecDeque;

use crate::rewrite::Prepared;
pub use combining::RequestRoom;

/// The items in the order of the source's log.
#[derive(Debug, Default)]
pub(in crate::copy::partition) struct Queue {
    items: VecDeque<Prepared>,
    bytes: usize,
    /// How many of the items have data.
    batches: usize,
}

impl Queue {
    pub(in crate::copy::partition) fn items(&self) -> &VecDeque<Prepared> {
        &self.items
    }

    /// Callers may change offsets and flags, but not an item's batch.
    pub(in crate::copy::partition) fn iter_mut(&mut self) -> impl DoubleEndedIterator<Item = &mut Prepared> {
        self.items.iter_mut()
    }

    pub(in crate::copy::partition) fn bytes(&self) -> usize {
        self.bytes
    }

    /// The items that have data.
    pub(in crate::copy::partition) fn data(&self) -> impl Iterator<Item = &Prepared> {
        self.items.iter().filter(|item| item.batch().is_some())
    }

    /// The next batch to send.
    pub(in crate::copy::partition) fn next_data(&self) -> Option<&Prepared> {
        if self.batches == 0 {
            return None;
        }
        self.data().next()
    }

    pub(in crate::copy::partition) fn push_back(&mut self, item: Prepared) {
        self.count_queued(&item);
        self.items.push_back(item);
    }

    pub(in crate::copy::partition) fn push_front(&mut self, item: Prepared) {
        self.count_queued(&item);
        self.items.push_front(item);
    }

    /// Takes the first item if it is a range without data.
    pub(in crate::copy::partition) fn pop_skipped(&mut self) -> Option<Prepared> {
        self.items.pop_front_if(|item| item.batch().is_none())
    }

    pub(in crate::copy::partition) fn shrink(&mut self) {
        self.items.shrink_to_fit();
    }

    fn pop_front(&mut self) -> Option<Prepared> {
        self.items.pop_front().inspect(|item| self.count_dequeued(item))
    }

    fn count_queued(&mut self, item: &Prepared) {
        if let Some(batch) = item.batch() {
            self.bytes += batch.size();
            self.batches += 1;
        }
    }

    fn count_dequeued(&mut self, item: &Prepared) {
        if let Some(batch) = item.batch() {
            self.bytes -= batch.size();
            self.batches -= 1;
        }
    }

    pub(super) fn check_invariants(&self) {
        let batches = self.items.iter().filter_map(Prepared::batch);
        let counted = batches.fold((0, 0), |(count, bytes), batch| (count + 1, bytes + batch.size()));
        assert_eq!((self.batches, self.bytes), counted, "the queued batches and their bytes are counted");
    }
}
