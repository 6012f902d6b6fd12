//! Gives lost and refused records to the core's [`LossRules`], and carries out what those ask for.

use strait_client::{BrokerError, ClientError, Cluster, IsolationLevel, ListOffsetsAt};
use strait_replicator_core::copy::{
    AtTarget, EpochEnd, Identities, LossAction, LossPolicy, LossRules, PartitionState, Policies,
    RefusalPolicy, RejectedFetch, Suspicion,
};
use strait_replicator_core::rewrite::Poison;
use strait_wire::batch::DecompressionLimit;
use strait_wire::codec::Request;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::list_offsets::ListOffsetsRequest;
use tracing::warn;

use super::pause::pause_if_failed;
use super::{CopyTask, Event};
use crate::configuration::{LossPolicies, OnLoss, OnRefused};
use crate::partition_reader::{Leader, PartitionError, PartitionReader};

/// The ends of a partition's log at the source, asked for because the source rejected a fetch.
pub(super) struct SourceRange {
    index: usize,
    fetch_offset: i64,
    epoch_end: Option<EpochEnd>,
    log_range: Result<(i64, i64), ClientError>,
    /// The offsets from the fetch offset to the log's start were another flow's padding.
    was_padding: bool,
}

/// The answer to [`LossAction::ReadTargetRecord`].
pub(super) struct TargetRecordRead {
    index: usize,
    generation: u64,
    offset: i64,
    record: Result<AtTarget, PartitionError>,
}

impl CopyTask {
    /// Gives an event of a partition to the rules.
    pub(super) fn apply_loss_rules(
        &mut self,
        index: usize,
        event: impl FnOnce(&mut LossRules<'_>) -> Vec<LossAction>,
    ) {
        let (losses, now_ms) = (self.context.losses.clone(), self.now_ms());
        let actions = self.with_partition(index, |copied| {
            // The rules may move the fetch offset back, and ranges only go forward.
            copied.end_ranges();
            let (replicator, left_out) = (&mut copied.replicator, copied.rewriter.left_out());
            let policies = policies(copied.policies);
            losses.with_ledger(&copied.assignment.name, |ledger| {
                event(&mut LossRules { replicator, left_out, ledger, policies, now_ms })
            })
        });
        for action in actions.unwrap_or_default() {
            self.carry_out(index, action);
        }
    }

    /// Lets the rules continue with the partitions that had to wait.
    pub(super) fn poll_loss_rules(&mut self) {
        while let Some(index) = self.needing_loss_rules.pop_first() {
            self.apply_loss_rules(index, |rules| rules.poll());
        }
    }

    fn carry_out(&mut self, index: usize, action: LossAction) {
        let Some(copied) = self.copied[index].as_ref() else { return };
        let (flow, name) = (self.context.flow.id(), copied.assignment.name.clone());
        let (topic, partition) = (&name.topic, name.partition);
        match action {
            LossAction::Record(loss) => self.record_loss(&name, loss),
            LossAction::StorePosition => {
                self.publisher.store_position(index, &mut self.copied);
                self.touch(index);
            }
            LossAction::SetAside { loss, to_dead_letter_topic, cause } => {
                self.set_aside(index, loss, to_dead_letter_topic.then_some(cause));
            }
            LossAction::ReadTargetRecord { offset, generation } => {
                self.read_target_record(index, offset, generation);
            }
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
            }
            LossAction::RefreshMetadata => self.context.refresh.notify_one(),
        }
    }

    /// The source rejected a fetch. Its answer does not report the ends of the log, so they are asked for.
    pub(super) fn ask_source_range(&mut self, index: usize, epoch_end: Option<EpochEnd>) {
        let Some(copied) = self.copied[index].as_mut() else { return };
        let Some(fetch_offset) = copied.replicator.next_offset() else { return };
        copied.is_asking = true;
        let name = copied.assignment.name.clone();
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
            Event::SourceRange(SourceRange { index, fetch_offset, epoch_end, log_range, was_padding })
        }));
    }

    pub(super) fn on_source_range(&mut self, range: SourceRange) {
        let SourceRange { index, fetch_offset, epoch_end, log_range, was_padding } = range;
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
                let rejected = RejectedFetch { fetch_offset, epoch_end, log_start, log_end, leader_epoch };
                self.apply_loss_rules(index, |rules| rules.on_rejected_fetch(rejected));
            }
            Err(error) => self.report(format!("source: {error}")),
        }
    }

    fn read_target_record(&mut self, index: usize, offset: i64, generation: u64) {
        let Some(assignment) = self.copied[index].as_ref().map(|copied| &copied.assignment) else { return };
        let (target, partition) = (&assignment.target, assignment.name.partition);
        let reader = PartitionReader::new(self.context.target.clone(), target.topic.clone(), partition);
        let leader = Leader { id: target.leader, topic_id: target.topic_id };
        let (identities, limit) =
            (self.context.identities.clone(), self.context.settings.decompression_limit);
        self.events.push(Box::pin(async move {
            let record = stored_record(&reader, &leader, offset, &identities, limit).await;
            Event::TargetRecord(Box::new(TargetRecordRead { index, generation, offset, record }))
        }));
    }

    pub(super) fn on_target_record(&mut self, read: TargetRecordRead) {
        let (TargetRecordRead { index, generation, offset, record }, now_ms) = (read, self.now_ms());
        match record {
            Ok(record) => {
                self.with_partition(index, |copied| {
                    if copied.replicator.on_target_record(generation, &record) {
                        let assignment = &copied.assignment;
                        warn!(
                            topic = %assignment.target.topic, partition = assignment.name.partition, offset,
                            "cannot check whether the source partition was truncated: the check compares a source record with its copy, \
                             and the target no longer has the copy at this offset"
                        );
                    }
                });
            }
            Err(error) => {
                let detail = format!("target: {error}");
                self.report(&detail);
                let state = PartitionState::Unreachable { detail };
                self.with_partition(index, |copied| {
                    copied.replicator.on_target_record_failed(generation, state, now_ms);
                });
            }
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

/// The record at an offset of the target, unless retention or compaction has removed it.
pub(super) async fn stored_record(
    reader: &PartitionReader,
    leader: &Leader,
    offset: i64,
    identities: &Identities,
    limit: DecompressionLimit,
) -> Result<AtTarget, PartitionError> {
    // A broker returns one batch however few bytes are asked for.
    match reader.fetch(leader, offset, 1).await {
        Err(PartitionError::Refused { code: ErrorCode::OFFSET_OUT_OF_RANGE, .. }) => Ok(AtTarget::Deleted),
        fetched => {
            let bytes = fetched?.records.unwrap_or_default().into_bytes();
            AtTarget::find(bytes, offset, identities, limit).map_err(|error| reader.batch(offset, error))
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
