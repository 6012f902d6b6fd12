//! Gives lost and refused records to the core's [`LossRules`], and carries out what those ask for.

use strait_client::{BrokerError, ClientError, Cluster, IsolationLevel, ListOffsetsAt};
use strait_replicator_core::copy::{
    AcceptedStop, EpochEnd, LossAction, LossPolicy, LossRules, PartitionState, Policies, RefusalPolicy,
    RejectedFetch, Suspicion,
};
use strait_replicator_core::rewrite::Poison;
use strait_wire::batch::{Entry, closed_batches};
use strait_wire::codec::Request;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::list_offsets::ListOffsetsRequest;
use tracing::warn;

use super::partition::CopiedPartition;
use super::pause::pause_if_failed;
use super::{CopyTask, Event};
use crate::configuration::{LossPolicies, OnLoss, OnRefused};
use crate::partition_reader::PartitionReader;

/// The ends of a partition's log at the source, asked for because the source rejected a fetch.
pub(super) struct SourceRange {
    index: usize,
    fetch_offset: i64,
    epoch_end: Option<EpochEnd>,
    log_range: Result<(i64, i64), ClientError>,
    /// The offsets from the fetch offset to the log's start were another flow's padding.
    was_padding: bool,
    /// See [`RejectedFetch::is_end_unsound`].
    is_end_unsound: bool,
}

impl CopyTask {
    /// Gives an event of a partition to the rules.
    pub(super) fn apply_loss_rules(
        &mut self,
        index: usize,
        event: impl FnOnce(&mut LossRules<'_>) -> Vec<LossAction>,
    ) {
        self.apply_rules(index, false, event);
    }

    /// The same for a person's request, whose losses nobody needs to accept.
    pub(super) fn apply_request(
        &mut self,
        index: usize,
        event: impl FnOnce(&mut LossRules<'_>) -> Vec<LossAction>,
    ) {
        self.apply_rules(index, true, event);
    }

    fn apply_rules(
        &mut self,
        index: usize,
        is_requested: bool,
        event: impl FnOnce(&mut LossRules<'_>) -> Vec<LossAction>,
    ) {
        let (losses, now_ms) = (self.context.losses.clone(), self.now_ms());
        let decided = self.with_partition(index, |copied| {
            // The rules may move the fetch offset back, and ranges only go forward.
            copied.end_ranges();
            let (replicator, left_out) = (&mut copied.replicator, copied.rewriter.left_out());
            let accepted = copied.accepted_stop.filter(|stop| stop.applies_to(replicator));
            let configured = policies(copied.policies);
            let policies = accepted.map_or(configured, |_| AcceptedStop::policies(configured));
            let actions = losses.with_ledger(&copied.assignment.name, |ledger| {
                event(&mut LossRules { replicator, left_out, ledger, policies, now_ms })
            });
            copied.accepted_stop = accepted.filter(|_| !actions.iter().any(AcceptedStop::ends_with));
            (actions, accepted.is_some_and(|stop| stop.covers_ledger_entries))
        });
        let (actions, is_accepted) = decided.unwrap_or_default();
        for action in actions {
            self.carry_out(index, action, is_requested || is_accepted);
        }
    }

    /// Lets the rules continue with the partitions that had to wait.
    pub(super) fn poll_loss_rules(&mut self) {
        while let Some(index) = self.needing_loss_rules.pop_first() {
            self.apply_loss_rules(index, |rules| rules.poll());
        }
    }

    fn carry_out(&mut self, index: usize, action: LossAction, is_accepted: bool) {
        let Some(copied) = self.copied[index].as_ref() else { return };
        let (flow, name) = (self.context.flow.id(), copied.assignment.name.clone());
        let (topic, partition) = (&name.topic, name.partition);
        match action {
            LossAction::Record(loss) if is_accepted => self.record_accepted_loss(&name, loss),
            LossAction::Record(loss) => self.record_loss(&name, loss),
            LossAction::StorePosition => {
                self.publisher.store_position(index, &mut self.copied);
                self.touch(index);
            }
            LossAction::SetAside { loss, to_dead_letter_topic, cause } => {
                self.set_aside(index, loss, to_dead_letter_topic.then_some(cause));
            }
            LossAction::ReadTarget(read) => self.read_target(index, read),
            LossAction::ReportStop(cause) => self.say_stopped(index, cause),
            LossAction::ReportRepeats(repeated) => warn!(
                flow,
                topic,
                partition,
                repeated,
                "some records may be written twice to the target: Strait cannot tell exactly where to resume replication, because the \
                 source has deleted records or the partition was reset"
            ),
            LossAction::ReportCopiedAgain { first_offset, last_offset, kept_end } => {
                warn!(
                    flow,
                    topic,
                    partition,
                    from = first_offset,
                    to = last_offset,
                    "the target lost records that were already copied, so Strait copies them again"
                );
                // An empty log has raised its own suspicion.
                if copied.replicator.position().target_offset > 0 {
                    self.suspect_target(index, Suspicion::Truncated(kept_end));
                }
                self.copied[index].iter_mut().for_each(CopiedPartition::on_copied_again);
            }
            LossAction::RefreshMetadata => self.context.refresh.notify_one(),
        }
    }

    /// The source rejected a fetch. Its answer does not report the ends of the log, so they are asked for.
    pub(super) fn ask_source_range(&mut self, index: usize, epoch_end: Option<EpochEnd>) {
        let Some(copied) = self.copied[index].as_mut() else { return };
        let Some(fetch_offset) = copied.replicator.next_offset() else { return };
        copied.is_asking = true;
        let (name, is_compacted) =
            (copied.assignment.name.clone(), copied.rewriter.rules().source_is_compacted);
        self.touch(index);
        let (source, provenance) = (self.context.source.clone(), self.context.provenance.clone());
        self.events.push(Box::pin(async move {
            let log_range = log_range(&source, &[(name.topic.clone(), name.partition)]).await;
            let log_range = pause_if_failed(log_range).await;
            // If the source's state topic cannot be read, the range is reported as lost.
            let was_padding = match log_range {
                Ok((log_start, _)) if epoch_end.is_none() && log_start > fetch_offset => provenance
                    .lock()
                    .await
                    .is_padding(&name, (fetch_offset, log_start))
                    .await
                    .unwrap_or(false),
                _ => false,
            };
            let kept_end = log_range.as_ref().ok().and_then(|(log_start, log_end)| {
                let end = epoch_end.map_or(*log_end, |end| end.end_offset);
                (*log_start < end && end < fetch_offset).then_some(end)
            });
            let source = PartitionReader::new(source, name.topic, name.partition);
            let is_end_unsound = match kept_end {
                Some(end) => !ends_soundly(source, end, is_compacted).await.unwrap_or(false),
                None => false,
            };
            Event::SourceRange(SourceRange {
                index,
                fetch_offset,
                epoch_end,
                log_range,
                was_padding,
                is_end_unsound,
            })
        }));
    }

    pub(super) fn on_source_range(&mut self, range: SourceRange) {
        let SourceRange { index, fetch_offset, epoch_end, log_range, was_padding, is_end_unsound } = range;
        self.with_partition(index, |copied| copied.is_asking = false);
        match log_range {
            Ok((log_start, _)) if was_padding => {
                self.apply_loss_rules(index, |rules| rules.on_padding_deleted(log_start))
            }
            Ok((log_start, log_end)) => {
                if let Some(copied) = &self.copied[index]
                    // An epoch that ends behind the fetch offset may only mean that the log cleaner has removed a later one.
                    && epoch_end.map_or(log_end, |end| end.end_offset) < fetch_offset
                {
                    let name = &copied.assignment.name;
                    warn!(
                        flow = %self.context.flow.id(), topic = %name.topic, partition = name.partition, fetch_offset, log_end,
                        "the source partition's log was truncated; Strait first writes the already fetched records to the target, and then \
                         handles the truncation"
                    );
                }
                let leader_epoch =
                    self.copied[index].as_ref().map_or(-1, |copied| copied.assignment.source.leader_epoch);
                if let Some(copied) = self.copied[index].as_mut().filter(|_| log_start > fetch_offset) {
                    let continued_in = std::mem::replace(&mut copied.continued_in_epoch, leader_epoch);
                    if self.context.flow.deletion_delay_ms(&copied.assignment.name.topic).is_some() {
                        copied.replicator.on_gap_after_epoch(continued_in, leader_epoch);
                    }
                }
                let rejected = RejectedFetch {
                    fetch_offset,
                    epoch_end,
                    log_start,
                    log_end,
                    is_end_unsound,
                    leader_epoch,
                };
                self.apply_loss_rules(index, |rules| rules.on_rejected_fetch(rejected));
            }
            Err(error) => self.report(format!("source: {error}")),
        }
    }

    /// The target does not take a single record of the source.
    pub(super) fn on_record_refused(&mut self, index: usize) {
        self.apply_loss_rules(index, |rules| rules.on_record_refused());
    }

    /// Records can't be read or rewritten.
    pub(super) fn on_poison(&mut self, index: usize, poison: &Poison) {
        let caused = PartitionState::Poisoned { detail: poison.to_string() };
        self.with_partition(index, |copied| copied.poison = Some((poison.range(), caused)));
        self.apply_loss_rules(index, |rules| rules.on_poison(poison));
    }
}

fn policies(configured: LossPolicies) -> Policies {
    let policy = |configured| match configured {
        OnLoss::Stop => LossPolicy::Stop,
        OnLoss::Continue => LossPolicy::Continue,
    };
    Policies {
        on_retention_gap: policy(configured.on_retention_gap),
        on_recreated: policy(configured.on_recreated),
        on_truncated: policy(configured.on_truncated),
        on_diverged: policy(configured.on_diverged),
        on_refused: match configured.on_refused {
            OnRefused::Stop => RefusalPolicy::Stop,
            OnRefused::Skip => RefusalPolicy::Skip,
            OnRefused::DeadLetter => RefusalPolicy::DeadLetter,
        },
    }
}

/// The opposite of [`RejectedFetch::is_end_unsound`], or `None` if the source does not tell.
async fn ends_soundly(source: PartitionReader, end: i64, is_compacted: bool) -> Option<bool> {
    let data = source.fetch(&source.known_leader().await?, end - 1, 1).await.ok()?;
    let is_decided = !(0..end).contains(&data.last_stable_offset);
    let is_sound =
        match closed_batches(data.records.unwrap_or_default().into_bytes()).next().transpose().ok()? {
            Some(Entry::Closed(batch)) if batch.header().base_offset < end => {
                let attributes = batch.header().attributes;
                attributes.is_control() || !attributes.is_transactional()
            }
            Some(Entry::Legacy(_)) => true,
            _ => is_compacted,
        };
    Some(is_decided && is_sound)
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
