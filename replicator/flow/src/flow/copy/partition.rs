//! One partition in a copy task: its machine, its rewriter, and who leads it on both sides.

use std::sync::Arc;

use strait_replicator_core::coalesce::CoalesceRules;
use strait_replicator_core::copy::{
    FetchPosition, PartitionReplicator, PartitionState, Settings, StateName, TargetEnd, TransactionUse,
    WriteRules,
};
use strait_replicator_core::distance::{Budget, Range, ReadAhead};
use strait_replicator_core::rewrite::{
    AbortedTransactions, Poison, Prepared, RewriteRules, Rewriter, Timestamps,
};
use strait_wire::batch::{BatchError, BatchIter, Entry, closed_batches};
use strait_wire::message::fetch::PartitionData;
use strait_wire::record_data::RecordData;
use tokio::time::Instant;

use super::caught_up::CaughtUp;
use super::produce::largest_batch;
use crate::configuration;
use crate::configuration::{Delivery, Flow, Isolation, LossPolicies};
use crate::flow::assignment::Assignment;
use crate::flow::provenance::{Verdict, Verdicts};
use crate::flow::settings::Request;
use crate::status::{BehindTransaction, FlowTraffic, PartitionStatus, PartitionTraffic, SourceEnd};

/// Batches below it are put together.
const SMALL_BATCH_BYTES: usize = 4 << 10;
/// The largest batch that is made of others, if the remote topic accepts it.
const COMBINED_BATCH_BYTES: usize = 1 << 20;

pub(in crate::flow) struct CopiedPartition {
    pub(in crate::flow) assignment: Assignment,
    pub(in crate::flow) replicator: PartitionReplicator,
    pub(in crate::flow) rewriter: Rewriter,
    /// Where the source's log begins.
    pub(in crate::flow) source_begin: i64,
    /// End of what the flow reads at the source as of the last fetch: before an open transaction, where it reads committed
    /// records.
    pub(in crate::flow) source_end: i64,
    /// When the source told that last, milliseconds of the copy task's clock.
    told_at_ms: Option<u64>,
    pub(in crate::flow) high_watermark: i64,
    /// Stands in its target's list of partitions to produce.
    pub(in crate::flow) ready: bool,
    /// Which connection to its target's leader it uses.
    pub(super) pipeline: usize,
    /// While it is fetched in ranges and not in a session.
    ranges: Option<Box<Ranges>>,
    /// Bytes of its ranges as they are in the task's usage.
    pub(super) counted_range_bytes: usize,
    /// It is in its source's list of partitions with ranges to fetch.
    pub(super) is_listed_behind: bool,
    /// The offset at which ranges brought nothing.
    pub(super) stalled_at: Option<i64>,
    /// Something is being asked about it before it can be fetched again.
    pub(in crate::flow) is_asking: bool,
    /// What happens when records of it are lost or refused.
    pub(in crate::flow) policies: LossPolicies,
    /// The table of `topic_settings` that limits its rate.
    pub(in crate::flow) rate_limit: Option<usize>,
    /// That limit holds it back now.
    pub(in crate::flow) is_throttled: bool,
    /// A person paused it.
    pub(in crate::flow) is_paused: bool,
    /// Records at which it stopped, as they can't be read or rewritten.
    pub(in crate::flow) poison: Option<(i64, i64)>,
    /// What a person asked for; nothing is fetched until it is done.
    pub(in crate::flow) request: Option<Request>,
    write_rules: WriteRules,
    /// What the target last said, when the partition stopped for it.
    pub(in crate::flow) last_target_end: TargetEnd,
    caught_up: CaughtUp,
    /// Since when an open transaction is all that is ahead, and the state that says so.
    pub(in crate::flow) blocked_since_ms: Option<u64>,
    pub(in crate::flow) blocked: Option<PartitionState>,
    /// Refused records are on their way to ledger and dead-letter topic.
    pub(in crate::flow) is_setting_aside: bool,
    /// What the target refused before the partition was tried again.
    pub(in crate::flow) refusal: Option<Refusal>,
    /// Source and target offset of the last offset sync.
    pub(in crate::flow) synced: Option<(i64, i64)>,
    pub(in crate::flow) traffic: Arc<PartitionTraffic>,
}

struct Ranges {
    ahead: ReadAhead<PartitionData>,
    /// Leader, leader epoch and generation in which the source's log was seen to continue ours.
    valid_in: (i32, i32, u64),
}

/// A stop that was left behind to try again.
pub(in crate::flow) struct Refusal {
    pub(in crate::flow) state: PartitionState,
    /// The partition continues when its position is behind this source offset.
    pub(in crate::flow) offset: i64,
}

/// Why a fetched partition can't be taken in.
#[derive(Debug, thiserror::Error)]
pub(in crate::flow) enum IntakeError {
    #[error(transparent)]
    Batch(#[from] BatchError),
    #[error(transparent)]
    Poison(#[from] Poison),
    /// Not an error: these producers must be asked about first.
    #[error("producers {0:?} are not known yet")]
    UnknownProducers(Vec<i64>),
}

/// What taking in a fetch depends on.
#[derive(Clone, Copy)]
pub(in crate::flow) struct Intake<'a> {
    pub(in crate::flow) verdicts: &'a Verdicts,
    /// Batches whose newest record is older go into a transaction, milliseconds since 1970.
    pub(in crate::flow) old_before_ms: i64,
    /// The largest request that the leader of the remote partition accepts, if it has told it.
    pub(in crate::flow) request_limit: Option<usize>,
}

impl CopiedPartition {
    pub(in crate::flow) fn new(
        assignment: Assignment,
        settings: Settings,
        flow: &Flow,
        traffic: &FlowTraffic,
        now_ms: u64,
    ) -> Self {
        let (position, rules) = (assignment.position.clone(), rules(&assignment, flow));
        let write_rules = write_rules(&assignment, flow, &rules);
        let mut replicator = PartitionReplicator::new(settings, position.clone(), assignment.adopt_sequences);
        replicator.set_rules(write_rules);
        Self {
            source_begin: 0,
            source_end: position.source_offset,
            told_at_ms: None,
            high_watermark: position.source_offset,
            rewriter: Rewriter::new(rules),
            replicator,
            ready: false,
            pipeline: 0,
            ranges: None,
            counted_range_bytes: 0,
            is_listed_behind: false,
            stalled_at: None,
            is_asking: false,
            policies: flow.loss_policies(&assignment.name.topic),
            rate_limit: flow.rate_limit_of(&assignment.name.topic),
            is_throttled: false,
            is_paused: flow.is_paused(&assignment.name.topic, assignment.name.partition),
            poison: None,
            request: None,
            write_rules,
            last_target_end: TargetEnd::default(),
            caught_up: CaughtUp::new(now_ms),
            blocked_since_ms: None,
            blocked: None,
            is_setting_aside: false,
            refusal: None,
            synced: None,
            traffic: traffic.begin(&assignment.name.topic, assignment.name.partition),
            assignment,
        }
    }

    /// Follows what the planner found.
    pub(in crate::flow) fn update(&mut self, assignment: Assignment, flow: &Flow) {
        self.follow(&assignment, flow);
        // Whether there is history is known better here since the target was looked at.
        let adopt_sequences = self.assignment.adopt_sequences;
        self.assignment = Assignment { adopt_sequences, ..assignment };
    }

    /// Follows settings of the flow.
    pub(in crate::flow) fn follow(&mut self, assignment: &Assignment, flow: &Flow) {
        self.rewriter.set_rules(rules(assignment, flow));
        // Another `delivery` restarts the flow, and a target that refused transactions is not asked again.
        let transactions = self.write_rules.transactions;
        self.write_rules =
            WriteRules { transactions, ..write_rules(assignment, flow, self.rewriter.rules()) };
        self.replicator.set_rules(self.write_rules);
        self.is_paused = flow.is_paused(&assignment.name.topic, assignment.name.partition);
        self.policies = flow.loss_policies(&assignment.name.topic);
        self.rate_limit = flow.rate_limit_of(&assignment.name.topic);
    }

    /// The target takes no transactions of ours.
    pub(in crate::flow) fn without_transactions(&mut self) {
        self.write_rules.transactions = TransactionUse::Never;
        self.replicator.set_rules(self.write_rules);
    }

    /// What to ask in the session with the source's leader, if anything.
    pub(in crate::flow) fn wanted(&self) -> Option<FetchPosition> {
        if self.is_paused || self.is_throttled || self.request.is_some() {
            return None;
        }
        self.session_offset().map(|fetch_offset| FetchPosition {
            fetch_offset,
            current_leader_epoch: self.assignment.source.leader_epoch,
            last_fetched_epoch: self.replicator.fetched_epoch(),
        })
    }

    /// From where a session's response is taken in; `None` while it is dropped.
    pub(super) fn session_offset(&self) -> Option<i64> {
        self.replicator.fetch_offset().filter(|_| !self.is_asking && self.ranges.is_none())
    }

    pub(super) fn ranges(&mut self) -> Option<&mut ReadAhead<PartitionData>> {
        Some(&mut self.ranges.as_mut()?.ahead)
    }

    pub(super) fn begin_ranges(&mut self, ahead: ReadAhead<PartitionData>) {
        self.ranges = Some(Box::new(Ranges { ahead, valid_in: self.leadership() }));
    }

    pub(super) fn end_ranges(&mut self) {
        self.ranges = None;
    }

    pub(super) fn end_outdated_ranges(&mut self) {
        let (leadership, is_halted) = (self.leadership(), self.is_paused || self.request.is_some());
        self.ranges.take_if(|ranges| is_halted || ranges.valid_in != leadership);
    }

    fn leadership(&self) -> (i32, i32, u64) {
        (self.assignment.source.leader, self.assignment.source.leader_epoch, self.replicator.generation())
    }

    pub(super) fn next_range(&self, budget: &Budget) -> Option<Range> {
        let ahead = &self.ranges.as_ref()?.ahead;
        if self.is_throttled || self.replicator.queued_bytes() >= budget.partition_queue_bytes() {
            return None;
        }
        ahead.next_range(
            self.replicator.next_offset()?,
            self.source_end,
            budget.range_bytes(ahead.batch_bytes()),
        )
    }

    pub(super) fn has_unsent_records(&self) -> bool {
        let is_behind = self.replicator.next_offset().is_some_and(|next| next < self.source_end);
        !self.replicator.holds_last_record() && (self.replicator.queued_bytes() > 0 || is_behind)
    }

    /// Takes in where the source's log begins and ends. Only a response that `is_current` can move the end back:
    /// others may have been overtaken.
    pub(super) fn on_source_ends(&mut self, data: &PartitionData, is_current: bool, now_ms: u64) {
        let end = match self.rewriter.rules().read_committed && data.last_stable_offset >= 0 {
            true => data.last_stable_offset,
            false => data.high_watermark,
        };
        self.source_begin = self.source_begin.max(data.log_start_offset);
        if is_current || end >= self.source_end {
            (self.source_end, self.high_watermark, self.told_at_ms) =
                (end, data.high_watermark, Some(now_ms));
        }
    }

    /// Takes in the records of a response from `fetch_offset` on.
    pub(in crate::flow) fn take_in(
        &mut self,
        data: &PartitionData,
        fetch_offset: i64,
        intake: Intake<'_>,
    ) -> Result<(), IntakeError> {
        let mut read = Ok(());
        let mut entries = Vec::new();
        for entry in entries_of(data) {
            match entry {
                Ok(entry) if is_data_below(&entry, fetch_offset) => {}
                Ok(entry) => entries.push(entry),
                Err(error) => read = Err(error.into()),
            }
        }
        if entries.iter().any(|entry| unknown_producer(entry, intake.verdicts).is_some()) {
            return Err(IntakeError::UnknownProducers(self.unknown_producers(data, intake.verdicts)));
        }
        let aborted = data.aborted_transactions.iter().flatten();
        self.rewriter.begin_fetch(AbortedTransactions::new(
            aborted.map(|aborted| (aborted.producer_id, aborted.first_offset)),
        ));
        let of_topic = *self.rewriter.rules();
        let largest = intake.request_limit.map(|bytes| largest_batch(bytes, &self.assignment.target.topic));
        if let Some(target_max_message_bytes) =
            largest.filter(|bytes| *bytes < of_topic.target_max_message_bytes)
        {
            // A record that no request can carry is refused here, as the broker would only close the connection.
            self.rewriter.set_rules(RewriteRules {
                target_max_message_bytes,
                is_limit_assumed: false,
                ..of_topic
            });
        }
        let mut prepared: Vec<Prepared> = Vec::with_capacity(entries.len());
        for entry in entries {
            if let Err(poison) = self.prepare(entry, fetch_offset, intake, &mut prepared) {
                read = Err(poison.into());
                break;
            }
        }
        self.rewriter.set_rules(of_topic);
        prepared.retain(|item| item.source_next > fetch_offset);
        let next = prepared.last().map_or(fetch_offset, |last| last.source_next);
        self.replicator.set_old_before(intake.old_before_ms);
        self.replicator.set_source_end(self.source_end);
        self.replicator.on_fetched(prepared, next);
        read
    }

    /// With those of ranges that wait, since each question takes a round trip.
    fn unknown_producers(&self, data: &PartitionData, verdicts: &Verdicts) -> Vec<i64> {
        let waiting = self.ranges.iter().flat_map(|ranges| ranges.ahead.responses());
        let entries = waiting.chain([data]).flat_map(entries_of).flatten();
        let mut unknown: Vec<i64> = entries.filter_map(|entry| unknown_producer(&entry, verdicts)).collect();
        unknown.sort_unstable();
        unknown.dedup();
        unknown
    }

    fn prepare(
        &mut self,
        entry: Entry,
        position: i64,
        intake: Intake<'_>,
        out: &mut Vec<Prepared>,
    ) -> Result<(), Poison> {
        let begin = out.len();
        let producer_id = match &entry {
            Entry::Closed(batch) if batch.header().next_offset() > self.assignment.refills_until => {
                batch.header().producer_id
            }
            Entry::Closed(_) | Entry::Legacy(_) => -1,
        };
        let verdict = intake.verdicts.of(producer_id).unwrap_or(Verdict::Copy(Default::default()));
        let rewritten = match (verdict, entry) {
            (Verdict::Return, Entry::Closed(batch)) => {
                return self.rewriter.skip_returning(&batch, position, out);
            }
            (_, entry) => self.rewriter.rewrite(entry, position, out),
        };
        let Verdict::Copy(origin) = verdict else { return rewritten };
        for item in &mut out[begin..] {
            item.origin = origin;
        }
        rewritten
    }

    /// What a person sees: a blocked partition runs, but nothing comes, and a refused one is tried again.
    pub(in crate::flow) fn state(&self) -> &PartitionState {
        let is_moving = matches!(self.replicator.state(), PartitionState::Running | PartitionState::Waiting);
        match (&self.refusal, &self.blocked, self.replicator.state()) {
            (Some(refusal), ..) if is_moving => &refusal.state,
            (_, Some(blocked), PartitionState::Running) => blocked,
            (.., state) => state,
        }
    }

    /// The source's leader answered a fetch of the partition at this time. What it did not report of has not changed.
    pub(in crate::flow) fn on_answered(&mut self, at_ms: u64) {
        if let Some(told_at_ms) = self.told_at_ms.as_mut() {
            *told_at_ms = at_ms.max(*told_at_ms);
        }
        self.update_caught_up();
    }

    pub(super) fn update_caught_up(&mut self) {
        if let Some(told_at_ms) = self.told_at_ms {
            self.caught_up.update(self.replicator.position().source_offset, (self.source_end, told_at_ms));
        }
    }

    pub(in crate::flow) fn lag_records(&self) -> i64 {
        (self.source_end - self.replicator.position().source_offset).max(0)
    }

    /// As it is shown; `at` makes an instant of a time of the copy task's clock.
    pub(in crate::flow) fn status(&self, at: impl Fn(u64) -> Instant) -> PartitionStatus {
        let (name, state) = (&self.assignment.name, self.state());
        let end = self.told_at_ms.map(|told_at_ms| SourceEnd { offset: self.source_end, at: at(told_at_ms) });
        let position = Some(self.replicator.position().source_offset);
        let level_at = at(self.caught_up.at_ms);
        let place = (name.topic.as_str(), name.partition);
        let mut status = PartitionStatus::new(place, &self.assignment.target.topic, position, end, level_at);
        status.target_offset = Some(self.replicator.position().target_offset);
        if let PartitionState::BlockedByTransaction { since_ms, .. } = state {
            let hidden_records = (self.high_watermark - self.source_end).max(0);
            status.behind_transaction = Some(BehindTransaction { since_ms: *since_ms, hidden_records });
        }
        let status = if self.is_paused && !state.is_stopped() {
            status.in_state(StateName::Paused, "paused by `paused_topics`".to_owned())
        } else if self.replicator.waits_for_late_requests() {
            let detail = "a produce request from before a restart or a lost connection may still reach the target; \
                          the partition waits for up to 30 s, so that no record is written twice";
            status.in_state(StateName::Waiting, detail.to_owned())
        } else {
            status.in_state(state.name(), state.to_string())
        };
        status.fetched_from(self.wanted().map(|_| self.assignment.source.leader))
    }
}

fn write_rules(assignment: &Assignment, flow: &Flow, rewrite: &RewriteRules) -> WriteRules {
    WriteRules {
        transactions: match flow.delivery {
            Delivery::ExactlyOnce => TransactionUse::WhereNeeded,
            Delivery::Transactions => TransactionUse::Always,
            Delivery::AtLeastOnce => TransactionUse::Never,
        },
        source_is_compacted: assignment.source_is_compacted,
        coalesce: CoalesceRules {
            small_batch_bytes: rewrite.small_batch_bytes,
            max_batch_bytes: COMBINED_BATCH_BYTES.min(rewrite.target_max_message_bytes),
            decompression_limit: rewrite.decompression_limit,
        },
    }
}

fn rules(assignment: &Assignment, flow: &Flow) -> RewriteRules {
    let by_default = RewriteRules::default();
    RewriteRules {
        target_max_message_bytes: assignment
            .target_max_message_bytes
            .unwrap_or(by_default.target_max_message_bytes),
        is_limit_assumed: assignment.target_max_message_bytes.is_none(),
        target_log_append_time: assignment.target_log_append_time,
        read_committed: flow.isolation == Isolation::ReadCommitted,
        timestamps: match flow.timestamps_of(&assignment.name.topic) {
            configuration::Timestamps::Source => Timestamps::Source,
            configuration::Timestamps::Producer => Timestamps::Producer,
        },
        small_batch_bytes: SMALL_BATCH_BYTES,
        recompression: flow.recompression(),
        ..by_default
    }
}

pub(super) fn record_bytes(data: &PartitionData) -> usize {
    data.records.as_ref().map_or(0, RecordData::len)
}

fn entries_of(data: &PartitionData) -> BatchIter {
    closed_batches(data.records.clone().unwrap_or_default().into_bytes())
}

/// Markers below the offset are still needed: they end aborted transactions. A damaged header proves nothing.
fn is_data_below(entry: &Entry, offset: i64) -> bool {
    let Entry::Closed(batch) = entry else { return false };
    batch.header().next_offset() <= offset
        && !batch.header().attributes.is_control()
        && batch.verify_crc().is_ok()
}

fn unknown_producer(entry: &Entry, verdicts: &Verdicts) -> Option<i64> {
    let Entry::Closed(batch) = entry else { return None };
    Some(batch.header().producer_id).filter(|id| verdicts.of(*id).is_none())
}
