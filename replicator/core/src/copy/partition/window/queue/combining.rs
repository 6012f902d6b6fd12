//! Batches that are still queued when their turn comes are sent as one, whichever fetch brought them.
//!
//! A request carries one batch of a partition, and Kafka serves the requests of a connection one at a time. A target
//! that takes 20 ms for an acknowledgement therefore accepts 50 batches a second, however many are in flight. No batch
//! ever waits for another: only those that had to wait anyway are combined.

use strait_wire::batch::{BatchError, DecompressionLimit};

use super::Queue;
use crate::coalesce::{CoalesceRules, coalesce, merge_leading};
use crate::copy::partition::rules::Rules;
use crate::copy::pieces;
use crate::rewrite::Prepared;

/// What a request can still take.
#[derive(Clone, Copy, Debug)]
pub struct RequestRoom {
    /// Batches are combined up to this size, and a larger one is split.
    pub bytes: usize,
    /// The target's acknowledgements limit the copy, so that it pays to open batches that are not small.
    pub is_target_slow: bool,
}

impl RequestRoom {
    pub(in crate::copy::partition) const UNLIMITED: Self = Self { bytes: usize::MAX, is_target_slow: false };
}

/// Batches from this size on always pass closed: 50 of them a second are more than most partitions get.
const LARGE_BATCH_BYTES: usize = 256 << 10;
/// The largest batch that is made of the small ones of one response. It bounds the time of a single step.
const COALESCED_BATCH_BYTES: usize = 256 << 10;

impl Queue {
    /// Combines the small batches of one response, which begin at the index `first`, so that the queue does not hold thousands of them.
    pub(in crate::copy::partition) fn coalesce_from(
        &mut self,
        first: usize,
        rules: &Rules,
    ) -> Result<(), BatchError> {
        let fetched = Vec::from_iter(self.items.drain(first.min(self.items.len())..));
        fetched.iter().for_each(|item| self.count_dequeued(item));
        let mut limits = rules.write.coalesce;
        limits.max_batch_bytes = limits.max_batch_bytes.min(COALESCED_BATCH_BYTES);
        for item in coalesce(fetched, &limits) {
            rules.cut(item)?.into_iter().for_each(|piece| self.push_back(piece));
        }
        Ok(())
    }

    /// The size of the next batch before it is combined with others, or 0 if none is queued.
    pub(in crate::copy::partition) fn next_batch_bytes(&self) -> usize {
        self.next_data().and_then(Prepared::batch).map_or(0, |batch| batch.size())
    }

    /// Takes the batch at the front of the queue, together with those behind it that fit and lie below the source offset `end`.
    pub(in crate::copy::partition) fn pop_combined(
        &mut self,
        room: RequestRoom,
        end: i64,
        rules: &Rules,
    ) -> Option<Prepared> {
        if self.next_batch_bytes() > room.bytes {
            return self.pop_piece(room.bytes, rules.settings.decompression_limit);
        }
        let cut = rules.next_cut(self.items.front()?.source_base).min(end);
        let mut limits = rules.write.coalesce;
        limits.max_batch_bytes = limits.max_batch_bytes.min(room.bytes);
        if room.is_target_slow {
            limits.small_batch_bytes = limits.small_batch_bytes.max(LARGE_BATCH_BYTES);
        }
        let mut candidates = limits;
        loop {
            let (items, bytes) = self.combinable(&candidates, cut);
            if items < 2 {
                return self.pop_front();
            }
            match merge_leading(&self.items.make_contiguous()[..items], &limits) {
                (count, Some(merged)) => {
                    (0..count).for_each(|_| drop(self.pop_front()));
                    return Some(merged);
                }
                (1, None) => return self.pop_front(),
                // They have grown in the first one's codec.
                (_, None) => candidates.max_batch_bytes = bytes / 2,
            }
        }
    }

    /// Takes a first piece of at most `bytes` off the next batch. A single record is never split, and a batch that
    /// cannot be opened is left to the target.
    fn pop_piece(&mut self, bytes: usize, limit: DecompressionLimit) -> Option<Prepared> {
        loop {
            let count = self.next_batch_bytes().div_ceil(bytes.max(1));
            let item = self.pop_front()?;
            if count < 2 || item.records() < 2 {
                return Some(item);
            }
            let Ok(pieces) = pieces::evenly(&item, count, limit) else {
                return Some(item);
            };
            pieces.into_iter().rev().for_each(|piece| self.push_front(piece));
        }
    }

    /// How many items at the front of the queue can become one batch that ends at `cut` or before it, and their size.
    fn combinable(&self, rules: &CoalesceRules, cut: i64) -> (usize, usize) {
        let Some(first) = self.items.front() else { return (0, 0) };
        let (mut items, mut bytes) = (0, 0);
        for (index, item) in self.items.iter().enumerate() {
            if item.is_gap() {
                break;
            }
            let Some(batch) = item.batch() else { continue };
            let is_alike = item.may_join(first);
            let fits =
                batch.size() < rules.small_batch_bytes && bytes + batch.size() <= rules.max_batch_bytes;
            if !is_alike || !fits || item.source_next > cut {
                break;
            }
            (items, bytes) = (index + 1, bytes + batch.size());
        }
        (items, bytes)
    }
}
