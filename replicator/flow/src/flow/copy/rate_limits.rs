//! Rate limits. Nothing is fetched while the flow's token bucket is in debt, and the partitions of each table of `topic_settings` take
//! turns under that table's limit.

use strait_replicator_core::shared_limit::{BatchSize, Fetched, SharedLimit};
use strait_replicator_core::token_bucket::TokenBucket;
use strait_wire::batch::{Entry, closed_batches};
use strait_wire::message::fetch::PartitionData;

use super::CopyTask;
use super::partition::record_bytes;
use crate::clock::unix_ms;

impl CopyTask {
    /// Starts with empty buckets: what was saved up or owed belongs to the limits of before.
    pub(super) fn reset_rate_limits(&mut self) {
        let (flow, shards, now_ms) = (&self.context.flow, self.shard_count(), self.now_ms());
        self.rate_limit = TokenBucket::new(flow.rate_limit_at(unix_ms()), shards, now_ms);
        self.padding_limit = TokenBucket::new(flow.padding_rate_limit, shards, now_ms);
        let limits = flow.topic_settings.iter().map(|table| table.rate_limit_bytes.unwrap_or(0));
        self.topic_rate_limits = limits.map(|limit| SharedLimit::new(limit, shards, now_ms)).collect();
    }

    /// Gives this shard its part of each limit, which depends on where the partitions are.
    pub(super) fn share_rate_limits(&mut self) {
        let flow = &self.context.flow;
        self.padding_limit.set_limit(flow.padding_rate_limit, self.shard_count());
        for (table, (limit, settings)) in
            self.topic_rate_limits.iter_mut().zip(&flow.topic_settings).enumerate()
        {
            let Some(rate) = settings.rate_limit_bytes else { continue };
            let mut limited =
                self.copied.iter().flatten().filter(|copied| copied.rate_limit == Some(table)).peekable();
            if let Some(shards) = limited.peek().map(|copied| copied.assignment.shards_of_table) {
                limit.set_limit(rate, shards, limited.count());
            }
        }
    }

    pub(super) fn refill_rate_limits(&mut self) {
        let now_ms = self.now_ms();
        // The flow's limit depends on the time of day.
        self.rate_limit.set_limit(self.context.flow.rate_limit_at(unix_ms()), self.shard_count());
        self.rate_limit.refill(now_ms);
        self.padding_limit.refill(now_ms);
        for index in Vec::from_iter(self.topic_rate_limits.iter_mut().flat_map(|limit| limit.release(now_ms)))
        {
            self.with_partition(index, |copied| copied.is_throttled = false);
        }
    }

    /// Pays for a partition's part of a response.
    pub(super) fn count_for_rate_limits(&mut self, index: usize, data: &PartitionData) {
        let Some(copied) = self.copied[index]
            .as_mut()
            .filter(|copied| copied.rate_limit.is_some() || self.rate_limit.is_limited())
        else {
            return;
        };
        let (bytes, batch) = (record_bytes(data), first_batch(data));
        self.rate_limit.take(bytes);
        batch.into_iter().for_each(|batch| self.rate_limit.note_batch(batch.bytes));
        let Some(limit) = copied.rate_limit.and_then(|table| self.topic_rate_limits.get_mut(table)) else {
            return;
        };
        let end = if data.last_stable_offset >= 0 { data.last_stable_offset } else { data.high_watermark };
        let behind = copied.session_offset().and_then(|offset| end.saturating_sub(offset).try_into().ok());
        let fetched = Fetched { index, bytes, batch, offsets_behind: behind.unwrap_or(0) };
        if limit.on_fetched(fetched, copied.is_throttled) {
            copied.is_throttled = true;
            self.touch(index);
        }
    }

    /// Whether a partition's limit has room for more than the ranges in flight.
    pub(super) fn topic_allows_more(&self, index: usize) -> bool {
        self.topic_rate_limit(index).is_none_or(|limit| limit.covers(self.usage.range_fetches))
    }

    /// How much a session may ask for a partition.
    pub(super) fn partition_fetch_bytes(&self, index: usize, fetch_offset: i64) -> usize {
        let bytes = self.budget.bounds.partition_fetch_bytes.value;
        let is_behind = || self.copied[index].as_ref().is_some_and(|copied| fetch_offset < copied.source.end);
        self.topic_rate_limit(index).map_or(bytes, |limit| limit.partition_bytes(index, bytes, is_behind()))
    }

    fn topic_rate_limit(&self, index: usize) -> Option<&SharedLimit> {
        self.topic_rate_limits.get(self.copied[index].as_ref()?.rate_limit?)
    }

    /// Each shard that has partitions gets an equal part of the flow's limits.
    fn shard_count(&self) -> u32 {
        self.copied.iter().flatten().next().map_or(1, |copied| copied.assignment.shards_of_flow)
    }
}

fn first_batch(data: &PartitionData) -> Option<BatchSize> {
    match closed_batches(data.records.clone()?.into_bytes()).next()? {
        Ok(Entry::Closed(batch)) if !batch.header().attributes.is_control() => {
            let offsets = usize::try_from(batch.header().last_offset_delta).ok()? + 1;
            Some(BatchSize { bytes: batch.size(), offsets })
        }
        _ => None,
    }
}
