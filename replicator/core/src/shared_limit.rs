//! The rate limit of a table of `topic_settings`, whose partitions share their fetch requests with unlimited ones.
//!
//! The size of such a request cannot keep the limit, and releasing all partitions at once would fill a response with a burst that holds
//! the other topics up. So partitions that have caught up stay in the requests with a small allowance, and the others take turns.

use std::collections::VecDeque;

use crate::token_bucket::TokenBucket;

/// A partition that is behind asks for this part of what the bucket holds.
const TURNS: usize = 2;

/// One limit, and the partitions that wait for it, by their indexes.
#[derive(Clone, Debug, Default)]
pub struct SharedLimit {
    bucket: TokenBucket,
    partitions: usize,
    /// Each with the bytes that its next response is expected to have.
    waiting: VecDeque<(usize, usize)>,
}

/// One partition's part of a fetch response.
#[derive(Clone, Copy, Debug)]
pub struct Fetched {
    pub index: usize,
    pub bytes: usize,
    /// The size of its first batch, if it has a whole one.
    pub batch_bytes: Option<usize>,
    /// The partition had caught up, and the source has more records now.
    pub has_fallen_behind: bool,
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

    /// How much of `bytes` a request may ask for one partition. A broker returns one batch of the first partition that has any,
    /// however large that is, and moves the partition to the end of the session, so no allowance starves a partition.
    pub fn partition_bytes(&self, bytes: usize, is_behind: bool) -> usize {
        self.bucket.request_bytes(bytes, if is_behind { TURNS } else { self.partitions })
    }

    /// Pays for a response. Returns whether the partition must now wait for its turn, unless it already `is_waiting`.
    pub fn on_fetched(&mut self, fetched: Fetched, is_waiting: bool) -> bool {
        self.bucket.take(fetched.bytes);
        fetched.batch_bytes.into_iter().for_each(|bytes| self.bucket.note_batch(bytes));
        let expected = match fetched.bytes {
            _ if is_waiting => None,
            // Its allowance was too small for a batch.
            0 if fetched.has_fallen_behind => Some(self.bucket.step_bytes()),
            0 => None,
            bytes => (self.bucket.is_in_debt() || self.has_waiting()).then_some(bytes),
        };
        self.waiting.extend(expected.map(|bytes| (fetched.index, bytes)));
        expected.is_some()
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
                    .map(|(index, is_behind)| (index, is_behind, limit.partition_bytes(1 << 20, is_behind))),
            );
            for (place, (index, is_behind, allowed)) in asked.into_iter().enumerate() {
                let bytes = (allowed / batch_bytes).max(usize::from(place == 0)) * batch_bytes;
                by_second[now_ms / 1_000] += bytes;
                by_partition[index] += bytes;
                if !limit.on_fetched(
                    Fetched {
                        index,
                        bytes,
                        batch_bytes: (bytes > 0).then_some(batch_bytes),
                        has_fallen_behind: !is_behind,
                    },
                    false,
                ) {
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
        assert!(!limit.on_fetched(
            Fetched { index: 0, bytes: 1_000, batch_bytes: Some(1_000), has_fallen_behind: true },
            false
        ));
        assert!(
            !limit.on_fetched(
                Fetched { index: 1, bytes: 0, batch_bytes: None, has_fallen_behind: false },
                false
            )
        );
    }
}
