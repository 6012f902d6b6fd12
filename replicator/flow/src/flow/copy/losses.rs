//! Records that are not copied: said in log and ledger, and the flow's policy decides whether the partition continues.

use strait_client::{BrokerError, ClientError, Cluster, IsolationLevel, ListOffsetsAt};
use strait_replicator_core::copy::{PartitionState, Side, StateName};
use strait_replicator_core::rewrite::Poison;
use strait_wire::codec::Request;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::list_offsets::ListOffsetsRequest;
use tracing::warn;

use super::{CopyTask, Event};
use crate::configuration::{LossPolicies, OnLoss, OnRefused};

/// Where a leader's epoch ended, as the source tells.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct EpochEnd {
    pub(super) epoch: i32,
    pub(super) end_offset: i64,
}

/// The ends of a partition's log at the source, asked for because a fetch was refused.
pub(super) struct SourceRange {
    index: usize,
    epoch_end: Option<EpochEnd>,
    log_range: Result<(i64, i64), ClientError>,
}

impl CopyTask {
    /// What the flow does when records of the partition are lost or refused.
    pub(super) fn policies(&self, index: usize) -> LossPolicies {
        let of_partition = self.copied.get(index).and_then(Option::as_ref).map(|copied| copied.policies);
        of_partition.unwrap_or_else(|| self.context.flow.loss_policies(""))
    }

    /// The position is outside the source's log, whose ends the answer does not report: they are asked for.
    pub(super) fn on_out_of_range(&mut self, index: usize) {
        self.ask_source_range(index, None);
    }

    /// The source's leader epoch of the batch before the position ended earlier: the log was cut, and may have grown.
    pub(super) fn on_epoch_ended(&mut self, index: usize, end: EpochEnd) {
        self.ask_source_range(index, Some(end));
    }

    fn ask_source_range(&mut self, index: usize, epoch_end: Option<EpochEnd>) {
        let Some(copied) = self.copied[index].as_mut() else { return };
        copied.is_asking = true;
        let place = [(copied.assignment.name.topic.clone(), copied.assignment.name.partition)];
        self.touch(index);
        let source = self.context.source.clone();
        self.events.push(Box::pin(async move {
            let log_range = log_range(&source, &place).await;
            Event::SourceRange(SourceRange { index, epoch_end, log_range })
        }));
    }

    /// Retention took records, or the log was truncated.
    pub(super) fn on_source_range(&mut self, range: SourceRange) {
        let SourceRange { index, epoch_end, log_range } = range;
        let offset = self.with_partition(index, |copied| {
            copied.is_asking = false;
            copied.replicator.fetch_offset()
        });
        let Some(offset) = offset.flatten() else { return };
        match log_range {
            Ok((_, log_end)) if epoch_end.is_some_and(|end| log_end > end.end_offset) => {
                self.on_source_diverged(index, epoch_end.unwrap_or_default());
            }
            Ok((log_start, _)) if log_start > offset => self.on_retention_gap(index, log_start),
            Ok((_, log_end)) if log_end < offset => self.on_source_truncated(index, log_end),
            Ok(_) => self.context.refresh.notify_one(),
            Err(error) => self.report(format!("source: {error}")),
        }
    }

    fn on_retention_gap(&mut self, index: usize, log_start: i64) {
        let flow = self.context.flow.id();
        let lost = self.with_partition(index, |copied| {
            let before = copied.replicator.repeated();
            let lost = copied.replicator.on_retention_gap(log_start);
            let (name, repeated) = (&copied.assignment.name, copied.replicator.repeated() - before);
            if repeated > 0 {
                warn!(
                    flow, topic = %name.topic, partition = name.partition, log_start, repeated,
                    "retention deleted records that were copied after the stored position: if there were transactions or gaps among \
                     them, records are written twice, at most this many"
                );
            }
            lost
        });
        let Some((first_lost, last_lost)) = lost.flatten() else {
            self.say_stopped(index, "retention took records");
            return;
        };
        if last_lost < first_lost {
            return;
        }
        self.record_loss_of(index, StateName::RetentionGap, (first_lost, last_lost));
        if self.policies(index).on_retention_gap == OnLoss::Stop {
            let state = PartitionState::RetentionGap { first_lost, last_lost };
            self.with_partition(index, |copied| copied.replicator.stop(state));
            self.say_stopped(index, "retention took records");
        }
    }

    /// The source ends before the position: what it holds from there on will be other records.
    fn on_source_truncated(&mut self, index: usize, source_end: i64) {
        let Some(position) =
            self.copied[index].as_ref().map(|copied| copied.replicator.position().source_offset)
        else {
            return;
        };
        if self.policies(index).on_truncated == OnLoss::Stop {
            let (first_offset, last_offset) = (source_end, position - 1);
            let state = PartitionState::Truncated { side: Side::Source, first_offset, last_offset };
            self.with_partition(index, |copied| copied.replicator.stop(state));
            self.say_stopped(index, "the source's log was truncated");
            return;
        }
        self.record_loss_of(index, StateName::Truncated, (source_end, position - 1));
        self.resume_at(index, source_end);
    }

    /// The source replaced what was copied by other records of a later leader.
    fn on_source_diverged(&mut self, index: usize, EpochEnd { epoch, end_offset }: EpochEnd) {
        let Some(copied) = self.copied[index].as_ref() else { return };
        let position = copied.replicator.position().source_offset;
        if self.policies(index).on_diverged == OnLoss::Stop {
            let detail = format!(
                "the source's leader epoch {epoch} ends at {end_offset}, and records up to {position} were copied: \
                 {end_offset} to {} were replaced",
                position - 1
            );
            self.with_partition(index, |copied| copied.replicator.stop(PartitionState::Diverged { detail }));
            self.say_stopped(index, "the source's history changed");
            return;
        }
        self.record_loss_of(index, StateName::Diverged, (end_offset, position - 1));
        self.resume_at(index, end_offset);
    }

    fn resume_at(&mut self, index: usize, source_offset: i64) {
        let now_ms = self.now_ms();
        self.with_partition(index, |copied| {
            copied.replicator.move_to(source_offset);
            copied.replicator.resume(now_ms);
        });
    }

    /// Called after the target's end was read.
    pub(super) fn on_target_truncated(&mut self, index: usize) {
        let Some(copied) = self.copied[index].as_ref() else { return };
        if !matches!(copied.replicator.state(), PartitionState::Truncated { side: Side::Target, .. }) {
            return;
        }
        if self.policies(index).on_truncated == OnLoss::Stop {
            self.say_stopped(index, "the target lost records");
            return;
        }
        let now_ms = self.now_ms();
        let position = copied.replicator.position().source_offset;
        let copied_again_from = self
            .with_partition(index, |copied| {
                let tail = copied.last_target_end.clone();
                copied.replicator.accept_truncated_target(&tail, now_ms)
            })
            .flatten();
        match copied_again_from {
            Some(from) => warn!(
                flow = %self.context.flow.id(), from, to = position - 1,
                "the target lost records, they are copied again"
            ),
            None => self.record_loss_of(index, StateName::Truncated, (-1, position - 1)),
        }
    }

    /// A single record of the source that the target does not take.
    pub(super) fn on_record_refused(&mut self, index: usize) {
        let refused = self.copied[index].as_ref().and_then(|copied| copied.replicator.refused());
        match refused {
            Some(refused) if self.policies(index).on_refused != OnRefused::Stop => {
                let reason = format!("the target answers {}", refused.code);
                self.leave_out(index, (refused.offset, refused.offset), reason);
            }
            Some(_) | None => self.say_stopped(index, "the target refuses a record"),
        }
    }

    /// Records that can't be read or rewritten.
    pub(super) fn on_poison(&mut self, index: usize, poison: &Poison) {
        self.with_partition(index, |copied| {
            copied.poison = Some(poison.range());
            copied.replicator.on_poison(poison);
        });
        if self.policies(index).on_refused == OnRefused::Stop {
            self.say_stopped(index, "records can't be copied");
        } else {
            self.leave_out(index, poison.range(), poison.to_string());
        }
    }
}

/// First offset of a partition's log and the one behind its last record.
async fn log_range(source: &Cluster, place: &[(String, i32)]) -> Result<(i64, i64), ClientError> {
    let (first, end) = tokio::join!(
        source.list_offsets(place, ListOffsetsAt::Earliest, IsolationLevel::ReadUncommitted),
        source.list_offsets(place, ListOffsetsAt::Latest, IsolationLevel::ReadUncommitted),
    );
    let offset = |listed: strait_client::PartitionOffsets| {
        let missing = BrokerError { code: ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, message: None };
        let answer = listed.into_iter().next().map_or(Err(missing), |(_, answer)| answer);
        let refused = |error| ClientError::Broker { api: ListOffsetsRequest::KEY, error };
        answer.map(|at| at.offset).map_err(refused)
    };
    Ok((offset(first?)?, offset(end?)?))
}
