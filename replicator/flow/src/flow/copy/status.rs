//! What the daemon shows of a shard and its partitions.

use std::time::Duration;

use strait_replicator_core::copy::{Progress, StateName};
use tracing::info;

use super::partition::CopiedPartition;
use super::rate::Rate;
use super::reachability::Unreachable;
use super::{CopyTask, TICK};
use crate::status::{Link, PartitionStatus, ShardStatus, Subject};

/// Ticks between updates of the shown status.
const STATUS_TICKS: u64 = 5;
/// Ticks between lines in the log.
const LOG_TICKS: u64 = 600;
/// What failed is tried more often than this: without another failure it works again.
const MENDED_AFTER_MS: u64 = 10_000;
/// Each update also shows this many partitions that have not changed, in turn, because a status can also depend on the time.
const UNCHANGED_AT_ONCE: usize = 2_000;

/// What the last update has shown.
#[derive(Debug, Default)]
pub(super) struct Shown {
    /// `None` if the list of partitions is outdated.
    conditions: Option<Conditions>,
    /// For each partition, its place in that list and its count of repeated records.
    rows: Vec<(usize, u64)>,
    /// The sum of these counts.
    repeated: u64,
    next_unchanged: usize,
}

impl Shown {
    /// Partitions were added or removed.
    pub(super) fn outdate(&mut self) {
        self.conditions = None;
    }

    pub(super) fn is_current(&self) -> bool {
        self.conditions.is_some()
    }
}

/// The partitions of an update.
enum Update {
    All(Vec<PartitionStatus>),
    Changed(Vec<(usize, PartitionStatus)>),
}

/// What holds partitions up that would move else.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Conditions {
    unreachable: Unreachable,
    is_throttled: bool,
}

/// What the copy task copied since it began.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Totals {
    records: u64,
    bytes: u64,
    /// Of partitions that are gone.
    pub(super) repeated: u64,
    /// As of the last line in the log.
    logged_records: u64,
    records_rate: Rate,
    bytes_rate: Rate,
}

impl Totals {
    pub(super) fn add(&mut self, progress: Progress) {
        self.records += u64::try_from(progress.records).unwrap_or(0);
        self.bytes += progress.bytes as u64;
    }
}

impl CopyTask {
    pub(super) fn show_when_due(&mut self) {
        if self.is_due(STATUS_TICKS) {
            self.show_status();
        }
        if self.is_due(LOG_TICKS) {
            self.log_progress();
        }
    }

    fn log_progress(&mut self) {
        let records = self.totals.records - self.totals.logged_records;
        self.totals.logged_records = self.totals.records;
        let lag_records: i64 = self.copied.iter().flatten().map(CopiedPartition::lag_records).sum();
        if records == 0 && lag_records == 0 {
            return;
        }
        let seconds = TICK.as_secs_f64() * LOG_TICKS as f64;
        let records_per_second = (records as f64 / seconds).round();
        info!(flow = %self.context.shard, records, records_per_second, lag_records, "replication progress");
    }

    pub(super) fn show_status(&mut self) {
        let now_ms = self.now_ms();
        self.end_copy_error(now_ms);
        let records_per_second = self.totals.records_rate.update(self.totals.records, now_ms);
        let bytes_per_second = self.totals.bytes_rate.update(self.totals.bytes, now_ms);
        let (started, sources) = (self.started, self.sources.iter_mut());
        let answered = sources
            .map(|(id, (_, side))| (id, started + Duration::from_millis(side.sessions.answered_at_ms())));
        let answered = answered.collect();
        let conditions = Conditions { unreachable: self.unreachable(), is_throttled: self.is_throttled() };
        let moving = if conditions.is_throttled { StateName::Throttled } else { StateName::Running };
        // Until it is known which they are, what an earlier run of the part knew is shown.
        let update = if self.is_planned { self.partitions_to_show(&conditions) } else { None };
        self.shown.conditions = Some(conditions);
        self.context.status.update_shard(&self.context.shard, |shard| {
            shard.records_total = self.totals.records;
            shard.bytes_total = self.totals.bytes;
            shard.buffered_bytes = self.usage.held + self.usage.out_of_order;
            shard.buffer_limit_bytes = Some(self.budget.memory_bytes());
            shard.source_link =
                Link { round_trip_ms: self.sources.round_trip_ms(), connections: self.sources.connections() };
            shard.target_link =
                Link { round_trip_ms: self.targets.round_trip_ms(), connections: self.targets.connections() };
            shard.records_per_second = records_per_second;
            shard.bytes_per_second = bytes_per_second;
            shard.set_answered(answered);
            if !self.is_planned {
                shard.state = StateName::Waiting;
            }
            let Some(update) = update else { return };
            shard.repeated_records_total = self.shown.repeated + self.totals.repeated;
            match update {
                Update::All(partitions) => shard.show_partitions(partitions, moving),
                Update::Changed(partitions) => shard.update_partitions(partitions, moving),
            }
        });
    }

    fn partitions_to_show(&mut self, conditions: &Conditions) -> Option<Update> {
        let is_complete = self.shown.conditions.as_ref() == Some(conditions)
            && !self.context.status.needs_all_partitions(&self.context.shard);
        if is_complete && self.news.status.is_empty() {
            return None;
        }
        let (count, first) = (self.copied.len(), self.shown.next_unchanged);
        let unchanged = if is_complete { count.min(UNCHANGED_AT_ONCE) } else { count };
        (first..first + unchanged).for_each(|turn| self.news.status.insert(turn % count));
        self.shown.next_unchanged = (first + unchanged) % count.max(1);
        if !is_complete {
            let mut rows = 0..;
            self.shown.rows = self
                .copied
                .iter()
                .map(|slot| (slot.as_ref().and_then(|_| rows.next()).unwrap_or(0), 0))
                .collect();
            self.shown.repeated = 0;
        }
        let changed = self.news.status.take(usize::MAX);
        let mut partitions = Vec::with_capacity(changed.len());
        partitions.extend(
            changed.into_iter().filter_map(|index| self.partition_to_show(index, &conditions.unreachable)),
        );
        self.end_partition_error();
        Some(match is_complete {
            true => Update::Changed(partitions),
            false => Update::All(partitions.into_iter().map(|(_, partition)| partition).collect()),
        })
    }

    fn partition_to_show(
        &mut self,
        index: usize,
        unreachable: &Unreachable,
    ) -> Option<(usize, PartitionStatus)> {
        let (copied, (row, repeated)) = (self.copied[index].as_mut()?, self.shown.rows.get_mut(index)?);
        copied.replicator.shrink_if_idle();
        copied.end_refusal(&self.context.shard);
        copied.report_offsets(&self.context.shard);
        self.shown.repeated += copied.replicator.repeated();
        self.shown.repeated -= std::mem::replace(repeated, copied.replicator.repeated());
        let status = copied.status(|at_ms| self.started + Duration::from_millis(at_ms));
        Some((*row, unreachable.see(copied, status)))
    }

    fn is_throttled(&self) -> bool {
        self.rate_limit.is_in_debt() || self.sources.is_throttled() || self.targets.is_throttled()
    }

    /// Clears an error whose cause is gone.
    fn end_copy_error(&mut self, now_ms: u64) {
        if self.failed_at_ms.take_if(|failed_at_ms| now_ms >= *failed_at_ms + MENDED_AFTER_MS).is_some() {
            self.context.status.end_error(&self.context.shard, Subject::Copy);
        }
    }

    fn end_partition_error(&self) {
        let has_error =
            |shard: &ShardStatus| shard.errors.iter().any(|error| error.subject == Subject::Partition);
        if self.context.status.with_shard(&self.context.shard, has_error) == Some(true)
            && !self.copied.iter().flatten().any(|copied| copied.state().is_stopped())
        {
            self.context.status.end_error(&self.context.shard, Subject::Partition);
        }
    }
}
