//! What the daemon shows, and positions on their way to the state topic.

use std::time::Duration;

use strait_replicator_core::copy::{
    AfterWrite, PositionToStore, Progress, Publication, StateName, WriteResult,
};
use strait_replicator_core::state_record::{Key, Value};
use tracing::{info, warn};

use super::map_chunks;
use super::map_chunks::Stored;
use super::partition::CopiedPartition;
use super::rate::Rate;
use super::reachability::Unreachable;
use super::{CopyTask, Event, TICK};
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
            self.publisher.on_interval();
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
        info!(flow = %self.context.shard, records, records_per_second, lag_records, "replication progress");
    }

    /// If the target lost the state topic, the positions that were written again from a copy are not the newest.
    fn store_again_if_lost(&mut self) {
        let restored = self.context.lease.borrow().restored;
        if std::mem::replace(&mut self.restored, restored) != restored {
            self.publisher.on_state_lost(&mut self.copied);
        }
    }

    /// Starts the write that the publisher asks for, if any.
    pub(super) fn publish_positions(&mut self) {
        let Some(publication) = self.publisher.poll(&mut self.copied) else { return };
        let forgotten = self.forgotten_chunks();
        if publication.is_empty() && forgotten.is_empty() {
            return self.end_write(true);
        }
        let (write, map_topic) = (self.write(publication), self.context.map_topic.clone());
        self.events.push(Box::pin(async move {
            let (stored, written) = write.await;
            if !forgotten.is_empty()
                && let Err(error) = map_topic.forget(&forgotten).await
            {
                warn!(%error, "failed to delete obsolete chunks of the source-to-target offset map at the target");
            }
            Event::PositionsWritten(stored, written)
        }));
    }

    /// Stores the waiting chunks of offset maps, and then the publication.
    fn write(
        &mut self,
        publication: Publication,
    ) -> impl Future<Output = (Stored, Result<(), StateError>)> + use<> {
        let Publication { ledger: mut records, positions, removals } = publication;
        for PositionToStore { index, position, .. } in &positions {
            if let Some(copied) = self.copied[*index].as_mut() {
                copied.rewriter.left_out().forget_below(position.source_offset);
            }
        }
        records.extend(self.position_records(positions));
        let (state, map_topic, chunks) =
            (self.context.state.clone(), self.context.map_topic.clone(), self.unstored_chunks());
        async move {
            let stored = map_chunks::store(map_topic, chunks).await;
            (stored, state.write_and_remove(&records, &removals).await)
        }
    }

    pub(super) fn on_positions_written(&mut self, stored: Stored, result: Result<(), StateError>) {
        self.on_chunks_stored(stored);
        if let Err(error) = &result {
            warn!(flow = %self.context.flow.id(), %error, "failed to store the replication positions at the target; a restart would have to reread more of the source");
        }
        self.end_write(result.is_ok());
    }

    fn end_write(&mut self, is_written: bool) {
        let result =
            WriteResult { is_written, has_unanswered_position: self.context.state.has_unanswered_position() };
        match self.publisher.on_written(result, &mut self.copied) {
            AfterWrite::Continue(indexes) => {
                indexes.into_iter().for_each(|index| self.on_position_stored(index))
            }
            AfterWrite::Reload => {
                self.reload("an earlier write of the replication position may still reach the state topic")
            }
        }
    }

    pub(super) async fn publish_positions_at_end(&mut self) {
        self.store_again_if_lost();
        let publication = self.publisher.poll_last(&mut self.copied);
        let (stored, written) = self.write(publication).await;
        self.on_chunks_stored(stored);
        if let Err(error) = written {
            warn!(flow = %self.context.flow.id(), %error, "failed to store the final replication positions at the target; the next start has to reread more of the source");
        }
    }

    /// The records for positions. Their chunks join those that wait to be stored.
    pub(super) fn position_records(&mut self, positions: Vec<PositionToStore>) -> Vec<(Key, Value)> {
        let mut records = Vec::with_capacity(positions.len());
        for PositionToStore { index, position, chunks } in positions {
            let Some(name) = self.copied[index].as_ref().map(|copied| &copied.assignment.name) else {
                continue;
            };
            let (origins, generation) = (&self.context.origins, self.context.generation);
            records.push(self.context.route.position_record(name, &position, origins, generation));
            self.keep_chunks(index, chunks);
        }
        records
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
        self.report_offsets();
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
