//! What the daemon shows, and positions on their way to the state topic.

use std::time::Duration;

use strait_replicator_core::copy::{Position, Progress, StateName};
use strait_replicator_core::state_record::{Key, Value};
use tracing::{info, warn};

use super::map_chunks;
use super::map_chunks::Stored;
use super::partition::CopiedPartition;
use super::rate::Rate;
use super::reachability::Unreachable;
use super::{CopyTask, Event, TICK};
use crate::clock::unix_ms;
use crate::flow::assignment::PartitionName;
use crate::state_topic::StateError;
use crate::status::{Link, PartitionStatus, Subject};

/// Ticks between updates of the shown status.
const STATUS_TICKS: u64 = 5;
/// Ticks between lines in the log.
const LOG_TICKS: u64 = 600;
/// What failed is tried more often than this: without another failure it works again.
const MENDED_AFTER_MS: u64 = 10_000;

/// What holds partitions up that would move else.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Conditions {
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
    pub(super) fn publish(&mut self) {
        if self.is_due(STATUS_TICKS) {
            self.show_status();
        }
        if self.is_due(LOG_TICKS) {
            self.log_progress();
        }
        let interval_ms = u128::from(self.context.flow.position_interval_ms);
        let interval_ticks = u64::try_from(interval_ms / TICK.as_millis()).unwrap_or(u64::MAX).max(1);
        if self.is_due(interval_ticks) {
            self.store_again_if_lost();
            self.publish_positions();
            self.publish_hand_over();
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
        info!(flow = %self.context.shard, records, records_per_second, lag_records, "progress");
    }

    pub(super) fn is_writing_positions(&self) -> bool {
        self.positions_in_write
    }

    /// The target lost state: what was written again of positions is not the newest.
    fn store_again_if_lost(&mut self) {
        let restored = self.context.lease.borrow().restored;
        if std::mem::replace(&mut self.restored, restored) != restored {
            self.news.positions = true;
            self.copied.iter_mut().flatten().for_each(|copied| copied.replicator.store_again());
        }
    }

    /// Writes changed positions to the state topic, unless it is still busy with the last ones or a transaction.
    fn publish_positions(&mut self) {
        if self.positions_in_write || self.transaction.is_committing() || !self.owns_flow() {
            return;
        }
        let (records, forgotten) = (self.changed_positions(), self.forgotten_chunks());
        if records.is_empty() && forgotten.is_empty() {
            return;
        }
        self.positions_in_write = true;
        let chunks = self.unstored_chunks();
        let (state, map_topic) = (self.context.state.clone(), self.context.map_topic.clone());
        self.events.push(Box::pin(async move {
            let stored = map_chunks::store(map_topic.clone(), chunks).await;
            let written = if records.is_empty() { Ok(()) } else { state.write(records).await };
            if !forgotten.is_empty()
                && let Err(error) = map_topic.forget(&forgotten).await
            {
                warn!(%error, "chunks that are no longer needed are not removed");
            }
            Event::PositionsWritten(stored, written)
        }));
    }

    pub(super) fn on_positions_written(&mut self, stored: Stored, result: Result<(), StateError>) {
        self.positions_in_write = false;
        self.on_chunks_stored(stored);
        if let Err(error) = result {
            warn!(flow = %self.context.flow.id(), %error, "positions are not written, a restart reads more of the source");
        }
    }

    pub(super) async fn publish_positions_at_end(&mut self) {
        self.store_again_if_lost();
        let records = self.changed_positions();
        let stored = map_chunks::store(self.context.map_topic.clone(), self.unstored_chunks()).await;
        self.on_chunks_stored(stored);
        if !records.is_empty()
            && let Err(error) = self.context.state.write(records).await
        {
            warn!(flow = %self.context.flow.id(), %error, "last positions are not written, the next start reads more of the source");
        }
    }

    fn changed_positions(&mut self) -> Vec<(Key, Value)> {
        if !std::mem::take(&mut self.news.positions) {
            return Vec::new();
        }
        let mut changed = Vec::new();
        for index in 0..self.copied.len() {
            let Some(copied) = self.copied[index].as_mut() else { continue };
            if let Some((position, chunks)) = copied.replicator.take_changed_position() {
                copied.rewriter.left_out().forget_below(position.source_offset);
                changed.push((copied.assignment.name.clone(), position));
                self.keep_chunks(index, chunks);
            }
        }
        changed.iter().map(|(name, position)| self.position_record(name, position)).collect()
    }

    /// A position as the state topic keeps it.
    pub(super) fn position_record(&self, name: &PartitionName, position: &Position) -> (Key, Value) {
        let key = Key::Position {
            flow: self.context.flow.id(),
            source_cluster_id: self.context.source_cluster_id.clone(),
            topic: name.topic.clone(),
            partition: name.partition,
        };
        (key, Value::Position(position.to_stored(&self.context.origins, self.context.generation)))
    }

    pub(super) fn show_status(&mut self) {
        let now_ms = self.now_ms();
        self.end_copy_error(now_ms);
        let records_per_second = self.totals.records_rate.update(self.totals.records, now_ms);
        let bytes_per_second = self.totals.bytes_rate.update(self.totals.bytes, now_ms);
        let (started, sources) = (self.started, self.sources.iter_mut());
        let answered =
            sources.map(|(id, (_, side))| (id, started + Duration::from_millis(side.answered_at_ms)));
        let answered = answered.collect();
        let conditions = Conditions { unreachable: self.unreachable(), is_throttled: self.is_throttled() };
        let must_show = self.news.status
            || conditions != self.conditions
            || self.context.status.has_leaderless(&self.context.shard);
        self.conditions = conditions;
        // Until it is known which they are, what an earlier run of the part knew is shown.
        let partitions = (self.is_planned && must_show).then(|| self.partitions());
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
            if let Some((partitions, repeated)) = partitions {
                let moving =
                    if self.conditions.is_throttled { StateName::Throttled } else { StateName::Running };
                shard.repeated_records_total = repeated;
                shard.show_partitions(partitions, moving);
            }
        });
    }

    /// All partitions as they are shown, and how many records of theirs may be at the target twice.
    fn partitions(&mut self) -> (Vec<PartitionStatus>, u64) {
        self.news.status = false;
        self.end_refusals();
        self.end_partition_error();
        let (started, unreachable) = (self.started, &self.conditions.unreachable);
        let at = |at_ms| started + Duration::from_millis(at_ms);
        let copied = self.copied.iter().flatten();
        let repeated =
            copied.clone().map(|copied| copied.replicator.repeated()).sum::<u64>() + self.totals.repeated;
        (copied.map(|copied| unreachable.see(copied, copied.status(at))).collect(), repeated)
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
        let is_stopped = |copied: &CopiedPartition| copied.state().is_stopped();
        if !self.copied.iter().flatten().any(is_stopped) {
            self.context.status.end_error(&self.context.shard, Subject::Partition);
        }
    }
}
