//! Rate limits of some topics: partitions of a table of `topic_settings` that read more than it allows are not fetched for a while.

use super::{CopyTask, TICK};

impl CopyTask {
    /// Takes in how many bytes were read of a partition.
    pub(super) fn count_for_topic(&mut self, index: usize, bytes: usize) {
        let table = self.copied.get(index).and_then(Option::as_ref).and_then(|copied| copied.rate_limit);
        let Some(table) = table else { return };
        let Some(allowance) = self.topic_allowances.get_mut(table) else { return };
        let was_allowed = *allowance >= 0.0;
        *allowance -= bytes as f64;
        if was_allowed && *allowance < 0.0 {
            self.throttle(table, true);
        }
    }

    /// Whether a partition's limit has room for more than the ranges in flight.
    pub(super) fn topic_allows_more(&self, index: usize) -> bool {
        let table = self.copied[index].as_ref().and_then(|copied| copied.rate_limit);
        let allowance = table.and_then(|table| self.topic_allowances.get(table));
        allowance.is_none_or(|allowance| *allowance >= self.usage.range_fetches as f64)
    }

    /// A tick's part of each limit; at most a second's is saved up. Each share of the flow has its part of it.
    pub(super) fn refill_topic_allowances(&mut self) {
        let shares = f64::from(self.context.shard.share.map_or(1, |share| share.of));
        let seconds = TICK.as_secs_f64() * self.ticks_passed as f64;
        let limits: Vec<u64> = self
            .context
            .flow
            .topic_settings
            .iter()
            .map(|table| table.rate_limit_bytes.unwrap_or(0))
            .collect();
        for (table, limit) in limits.into_iter().enumerate() {
            let limit = limit as f64 / shares;
            let allowance = &mut self.topic_allowances[table];
            let was_allowed = *allowance >= 0.0;
            // Without a limit nothing is owed.
            *allowance = if limit > 0.0 { (*allowance + limit * seconds).min(limit) } else { 0.0 };
            if !was_allowed && *allowance >= 0.0 {
                self.throttle(table, false);
            }
        }
    }

    fn throttle(&mut self, table: usize, is_throttled: bool) {
        for index in 0..self.copied.len() {
            if let Some(copied) = self.copied[index].as_mut()
                && copied.rate_limit == Some(table)
            {
                copied.is_throttled = is_throttled;
                self.touch(index);
            }
        }
    }
}
