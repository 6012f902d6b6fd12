//! Rate limits. The flow has a token bucket, and so has each table of `topic_settings`. While a bucket is in debt, the partitions
//! that it covers are not fetched.

use strait_replicator_core::token_bucket::TokenBucket;

use super::CopyTask;
use crate::clock::unix_ms;

impl CopyTask {
    /// Starts with empty buckets: what was saved up or owed belongs to the limits of before.
    pub(super) fn reset_rate_limits(&mut self) {
        let (flow, shards, now_ms) = (&self.context.flow, self.shard_count(), self.now_ms());
        self.rate_limit = TokenBucket::new(flow.rate_limit_at(unix_ms()), shards, now_ms);
        self.padding_limit = TokenBucket::new(flow.padding_rate_limit, shards, now_ms);
        let limits = flow.topic_settings.iter().map(|table| table.rate_limit_bytes.unwrap_or(0));
        self.topic_rate_limits = limits.map(|limit| TokenBucket::new(limit, shards, now_ms)).collect();
    }

    /// Gives this shard its part of each limit, which depends on where the partitions are.
    pub(super) fn share_rate_limits(&mut self) {
        let flow = &self.context.flow;
        self.padding_limit.set_limit(flow.padding_rate_limit, self.shard_count());
        for copied in self.copied.iter().flatten() {
            let Some(table) = copied.rate_limit else { continue };
            if let Some((bucket, settings)) =
                self.topic_rate_limits.get_mut(table).zip(flow.topic_settings.get(table))
            {
                bucket.set_limit(settings.rate_limit_bytes.unwrap_or(0), copied.assignment.shards_of_table);
            }
        }
    }

    pub(super) fn refill_rate_limits(&mut self) {
        let now_ms = self.now_ms();
        // The flow's limit depends on the time of day.
        self.rate_limit.set_limit(self.context.flow.rate_limit_at(unix_ms()), self.shard_count());
        self.rate_limit.refill(now_ms);
        self.padding_limit.refill(now_ms);
        for table in 0..self.topic_rate_limits.len() {
            self.update_topic_rate_limit(table, |bucket| bucket.refill(now_ms));
        }
    }

    /// Pays for bytes that were read from a partition.
    pub(super) fn count_for_rate_limits(&mut self, index: usize, bytes: usize) {
        self.rate_limit.take(bytes);
        if let Some(table) = self.copied[index].as_ref().and_then(|copied| copied.rate_limit) {
            self.update_topic_rate_limit(table, |bucket| bucket.take(bytes));
        }
    }

    /// Whether a partition's limit has room for more than the ranges in flight.
    pub(super) fn topic_allows_more(&self, index: usize) -> bool {
        let table = self.copied[index].as_ref().and_then(|copied| copied.rate_limit);
        let bucket = table.and_then(|table| self.topic_rate_limits.get(table));
        bucket.is_none_or(|bucket| bucket.covers(self.usage.range_fetches))
    }

    /// Changes the bucket of a table, and holds its partitions back or releases them if that changes whether it is in debt.
    fn update_topic_rate_limit(&mut self, table: usize, change: impl FnOnce(&mut TokenBucket)) {
        let Some(bucket) = self.topic_rate_limits.get_mut(table) else { return };
        let was_in_debt = bucket.is_in_debt();
        change(bucket);
        if bucket.is_in_debt() == was_in_debt {
            return;
        }
        for index in 0..self.copied.len() {
            if let Some(copied) = self.copied[index].as_mut()
                && copied.rate_limit == Some(table)
            {
                copied.is_throttled = !was_in_debt;
                self.touch(index);
            }
        }
    }

    /// Each shard that has partitions gets an equal part of the flow's limits.
    fn shard_count(&self) -> u32 {
        self.copied.iter().flatten().next().map_or(1, |copied| copied.assignment.shards_of_flow)
    }
}
