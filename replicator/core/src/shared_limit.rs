//! The rate limit of a table of `topic_settings`, whose partitions share their fetch requests with unlimited ones.
//!
//! The size of such a request cannot keep the limit, and releasing all partitions at once would fill a response with a burst that holds
//! the other topics up. So partitions that have caught up stay in the requests with a small allowance, and the others take turns.

use std::collections::{BTreeMap, VecDeque};

use crate::token_bucket::TokenBucket;

/// A partition that is behind asks for this part of what the bucket holds.
const TURNS: usize = 2;
/// The first allowance of a partition that was passed over, unless larger batches were seen.
const LEAST_BATCH_BYTES: usize = 1 << 10;
/// That allowance grows up to this size, which is above any request's.
const MOST_BATCH_BYTES: usize = 1 << 30;

/// One limit, and the partitions that wait for it, by their indexes.
#[derive(Clone, Debug, Default)]
pub struct SharedLimit {
    bucket: TokenBucket,
    partitions: usize,
    /// Each with the bytes that its next response is expected to have.
    waiting: VecDeque<(usize, usize)>,
    /// The least allowance of each partition whose last response was empty although the source had records.
    passed_over: BTreeMap<usize, usize>,
    last_batch: Option<BatchSize>,
}

#[derive(Clone, Copy, Debug)]
pub struct BatchSize {
    pub bytes: usize,
    pub offsets: usize,
}

/// One partition's part of a fetch response.
#[derive(Clone, Copy, Debug)]
pub struct Fetched {
    pub index: usize,
    pub bytes: usize,
    /// Its first batch, if it has a whole one.
    pub batch: Option<BatchSize>,
    /// From the offset that was asked for to the source's end.
    pub offsets_behind: usize,
}

impl SharedLimit {
    /// See [`TokenBucket::new`].
    pub fn new(limit: u64, shards: u32, now_ms: u64) -> Self {
        Self { bucket: TokenBucket::new(limit, shards, now_ms), ..Self::default() }
    }

    /// Changes the rate, and says how many partitions share it.
    pub fn set_limit(&mut self, limit: u64, shards: u32, partitions: usize) {
        self.bucket.set_limit(limit, shards);
        self.partitions = partitions;
    }

    /// See [`TokenBucket::covers`].
    pub fn covers(&self, bytes: usize) -> bool {
        self.bucket.covers(bytes)
    }

    pub fn has_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// How much of `bytes` a request may ask for one partition. A broker returns a batch that exceeds the allowance only for the first
    /// partition that has any. Before Kafka 3.0 that can be the same one for ever (KAFKA-12330), so the allowance of the others grows.
    pub fn partition_bytes(&self, index: usize, bytes: usize, is_behind: bool) -> usize {
        let least = self.passed_over.get(&index).map_or(1, |least| bytes.min(*least));
        self.bucket.request_bytes(bytes, if is_behind { TURNS } else { self.partitions }).max(least)
    }

    /// Pays for a response. Returns whether the partition must now wait for its turn, unless it already `is_waiting`.
    pub fn on_fetched(&mut self, fetched: Fetched, is_waiting: bool) -> bool {
        self.bucket.take(fetched.bytes);
        fetched.batch.into_iter().for_each(|batch| self.bucket.note_batch(batch.bytes));
        self.last_batch = fetched.batch.or(self.last_batch);
        if is_waiting {
            return false;
        }
        if fetched.bytes == 0 && fetched.offsets_behind > 0 {
            // It has not had its turn yet.
            let expected = self.on_passed_over(fetched);
            self.waiting.push_front((fetched.index, expected));
            return true;
        }
        self.passed_over.remove(&fetched.index);
        let must_wait = fetched.bytes > 0 && (self.bucket.is_in_debt() || self.has_waiting());
        self.waiting.extend(must_wait.then_some((fetched.index, fetched.bytes)));
        must_wait
    }

    /// The partition's allowance was too small for a batch. Returns the expected size of its next response.
    fn on_passed_over(&mut self, fetched: Fetched) -> usize {
        let first = self.last_batch.map_or(0, |batch| batch.bytes).max(LEAST_BATCH_BYTES);
        let least = self.passed_over.entry(fetched.index);
        let least = *least.and_modify(|least| *least = (*least * 2).min(MOST_BATCH_BYTES)).or_insert(first);
        let backlog = self.last_batch.map_or(usize::MAX, |batch| {
            fetched.offsets_behind.saturating_mul(batch.bytes.div_ceil(batch.offsets.max(1)))
        });
        backlog.min(self.bucket.step_bytes().max(least))
    }

    /// The partitions whose turn has come.
    pub fn release(&mut self, now_ms: u64) -> Vec<usize> {
        self.bucket.refill(now_ms);
        let (mut released, mut promised) = (Vec::new(), 0_usize);
        while self.bucket.covers(promised)
            && let Some((index, bytes)) = self.waiting.pop_front()
        {
            released.push(index);
            promised = promised.saturating_add(bytes);
        }
        released
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: usize = 200_000;
    const SECONDS: usize = 200;

    /// Each batch has ten offsets.
    fn fetched(index: usize, bytes: usize, batch_bytes: usize, offsets_behind: usize) -> Fetched {
        let batch = (bytes > 0).then_some(BatchSize { bytes: batch_bytes, offsets: 10 });
        Fetched { index, bytes, batch, offsets_behind }
    }

    /// The bytes that partitions with an endless backlog get in each second, and in all. A broker answers every 10 ms.
    fn copy(partitions: usize, batch_bytes: usize) -> (Vec<usize>, Vec<usize>) {
        let mut limit = SharedLimit::new(LIMIT as u64, 1, 0);
        limit.set_limit(LIMIT as u64, 1, partitions);
        let mut session = VecDeque::from_iter((0..partitions).map(|index| (index, false)));
        let (mut by_second, mut by_partition) = (vec![0; SECONDS], vec![0; partitions]);
        for now_ms in (0..SECONDS * 1_000).step_by(10) {
            if now_ms % 100 == 0 {
                session.extend(limit.release(now_ms as u64).into_iter().map(|index| (index, true)));
            }
            let asked = Vec::from_iter(
                session
                    .drain(..)
                    .map(|(index, is_behind)| (index, limit.partition_bytes(index, 1 << 20, is_behind))),
            );
            for (place, (index, allowed)) in asked.into_iter().enumerate() {
                let bytes = (allowed / batch_bytes).max(usize::from(place == 0)) * batch_bytes;
                by_second[now_ms / 1_000] += bytes;
                by_partition[index] += bytes;
                if !limit.on_fetched(fetched(index, bytes, batch_bytes, 1_000_000), false) {
                    session.push_back((index, true));
                }
            }
        }
        (by_second, by_partition)
    }

    #[test]
    fn a_backlog_is_copied_evenly_and_every_partition_gets_its_turn() {
        for (partitions, batch_bytes) in [(1, 1_000), (6, 16_000), (100, 1_000), (100, 16_000), (30, 100_000)]
        {
            let (by_second, by_partition) = copy(partitions, batch_bytes);
            let (case, total) = (
                format!("{partitions} partitions, batches of {batch_bytes}"),
                by_second.iter().sum::<usize>(),
            );
            assert!(total.abs_diff(LIMIT * SECONDS) <= LIMIT, "{case}: {total}");
            assert!(
                by_second.iter().all(|bytes| bytes.abs_diff(LIMIT) <= LIMIT / 4 + 2 * batch_bytes),
                "{case}: {by_second:?}"
            );
            assert!(by_partition.iter().all(|bytes| *bytes > 0), "{case}: {by_partition:?}");
        }
    }

    #[test]
    fn nothing_waits_below_the_limit() {
        let mut limit = SharedLimit::new(LIMIT as u64, 1, 0);
        assert!(limit.release(1_000).is_empty());
        assert!(!limit.on_fetched(fetched(0, 1_000, 1_000, 10), false));
        assert!(!limit.on_fetched(fetched(1, 0, 0, 0), false));
    }

    #[test]
    fn many_partitions_with_one_batch_each_are_released_together() {
        let mut limit = SharedLimit::new(10_000_000, 1, 0);
        limit.set_limit(10_000_000, 1, 1_000);
        assert!(limit.release(1_000).is_empty());
        assert!(!limit.on_fetched(fetched(0, 2_000, 2_000, 10), false));
        assert!((1..1_000).all(|index| limit.on_fetched(fetched(index, 0, 0, 10), false)));
        assert_eq!(limit.release(1_100).len(), 999);
    }

    #[test]
    fn the_allowance_of_a_partition_that_is_never_first_grows_until_its_batch_fits() {
        let mut limit = SharedLimit::new(LIMIT as u64, 1, 0);
        limit.on_fetched(fetched(0, 16_000, 16_000, 10), false);
        let allowances = [(); 4].map(|()| {
            let allowed = limit.partition_bytes(1, 1 << 20, true);
            assert!(limit.on_fetched(fetched(1, 0, 0, 10), false));
            allowed
        });
        assert_eq!(allowances, [1, 16_000, 32_000, 64_000]);
        limit.on_fetched(fetched(1, 100_000, 100_000, 10), false);
        assert_eq!(limit.partition_bytes(1, 1 << 20, true), 1);
    }
}
