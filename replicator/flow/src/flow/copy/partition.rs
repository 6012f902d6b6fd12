//! One partition in a copy task: its machine, its rewriter, and who leads it on both sides.

use std::sync::Arc;

use strait_failover::verification::{Began, Beginning};
use strait_replicator_core::coalesce::CoalesceRules;
use strait_replicator_core::copy::{
    AcceptedStop, BatchProducer, EmptiedTarget, FetchPosition, Intake, PartitionReplicator, PartitionState,
    PendingDeletions, Position, ReadReplica, Settings, SourceLog, StateName, Suspicion, WriteRules,
};
use strait_replicator_core::distance::{Budget, Range, ReadAhead};
use strait_replicator_core::rewrite::{Editor, RewriteRules, Rewriter, Timestamps};
use strait_wire::message::fetch::PartitionData;
use strait_wire::record_data::RecordData;
use tokio::time::Instant;

use super::awaiting::Awaited;
use super::caught_up::CaughtUp;
use crate::configuration;
use crate::configuration::{Flow, Isolation, LossPolicies};
use crate::flow::assignment::Assignment;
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
    pub(in crate::flow) source: SourceLog,
    pub(super) replica: ReadReplica,
    /// When the source's leader last told its end, in milliseconds of the copy task's clock.
    pub(super) told_at_ms: Option<u64>,
    /// The leader's session knows the partition, so a response that does not name it means that its end is the same.
    pub(super) is_end_followed: bool,
    /// Stands in its target's list of partitions to produce.
    pub(in crate::flow) ready: bool,
    /// The same for its target's list of partitions that want a round.
    pub(super) wants_round: bool,
    /// Its topic has `offsets = "same"`.
    pub(super) keeps_offsets: bool,
    /// It is not known yet what the target can do for that.
    pub(super) awaits_abilities: bool,
    /// Where the remote partition ended when its padding was first shown, and when that was.
    pub(super) padded_since: Option<(i64, Instant)>,
    /// The first offset of the newest range of late records that was logged.
    pub(super) logged_late: Option<i64>,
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
    /// It is not known yet whether the remote partition has lost records of its own.
    pub(super) suspicion: Option<Suspicion>,
    /// The end of the remote partition has been read since the partition was assigned.
    pub(super) has_seen_target: bool,
    pub(super) awaited: Option<Awaited>,
    pub(super) deletions: PendingDeletions,
    /// The newest leader epoch in which the source's log is known to have continued what was copied.
    pub(super) continued_in_epoch: i32,
    /// What happens when records of it are lost or refused.
    pub(in crate::flow) policies: LossPolicies,
    pub(super) accepted_stop: Option<AcceptedStop>,
    /// The table of `topic_settings` that limits its rate.
    pub(in crate::flow) rate_limit: Option<usize>,
    /// That limit holds it back now.
    pub(in crate::flow) is_throttled: bool,
    /// A person paused it.
    pub(in crate::flow) is_paused: bool,
    /// The last records that could not be read or rewritten, and the state in which they stopped the partition.
    pub(in crate::flow) poison: Option<((i64, i64), PartitionState)>,
    /// What a person asked for; nothing is fetched until it is done.
    pub(in crate::flow) request: Option<Request>,
    caught_up: CaughtUp,
    began: Began,
    /// Since when an open transaction is all that is ahead, and the state that says so.
    pub(in crate::flow) blocked_since_ms: Option<u64>,
    pub(in crate::flow) blocked: Option<PartitionState>,
    /// Where the readable records ended in the source's first answer. A transaction that begins there may have been open for long.
    pub(in crate::flow) first_source_end: Option<i64>,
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
    /// Broker, leader epoch and generation in which the source's log was seen to continue ours.
    valid_in: (i32, i32, u64),
}

/// A stop that was left behind to try again.
pub(in crate::flow) struct Refusal {
    pub(in crate::flow) state: PartitionState,
    /// The partition continues when its position is behind this source offset.
    pub(in crate::flow) offset: i64,
}

impl CopiedPartition {
    pub(in crate::flow) fn new(
        assignment: Assignment,
        settings: Settings,
        flow: &Flow,
        traffic: &FlowTraffic,
        now_ms: u64,
    ) -> Self {
        let remote_topic = Some(assignment.target.topic.as_str().into());
        let (position, rules) =
            (Position { remote_topic, ..assignment.position.clone() }, rules(&assignment, flow));
        let is_refilling = matches!(position.emptied, Some(EmptiedTarget::RefillBetween(_, end)) if position.source_offset < end);
        let keeps_offsets = flow.keeps_offsets(&assignment.name.topic);
        let mut replicator = PartitionReplicator::new(settings, position.clone(), assignment.adopt_sequences);
        replicator.set_rules(write_rules(&assignment, &rules));
        replicator.doubt_source();
        let (mut rewriter, record_rules) = (Rewriter::new(rules), flow.record_rules(&assignment.name.topic));
        replicator.set_filter_hash(record_rules.filter_hash());
        *rewriter.editor() = Editor::new(record_rules);
        Self {
            source: SourceLog::reaching(position.source_offset),
            replica: ReadReplica::default(),
            told_at_ms: None,
            is_end_followed: false,
            continued_in_epoch: replicator.position().leader_epoch,
            rewriter,
            replicator,
            ready: false,
            wants_round: false,
            keeps_offsets,
            awaits_abilities: keeps_offsets,
            padded_since: None,
            logged_late: None,
            pipeline: 0,
            ranges: None,
            counted_range_bytes: 0,
            is_listed_behind: false,
            stalled_at: None,
            is_asking: false,
            suspicion: None,
            has_seen_target: false,
            awaited: None,
            deletions: PendingDeletions::default(),
            policies: flow.loss_policies(&assignment.name.topic),
            accepted_stop: None,
            rate_limit: flow.rate_limit_of(&assignment.name.topic),
            is_throttled: false,
            is_paused: flow.is_paused(&assignment.name.topic, assignment.name.partition),
            poison: None,
            request: None,
            caught_up: CaughtUp::new(now_ms),
            began: began_at(&position, 0, is_refilling),
            blocked_since_ms: None,
            blocked: None,
            first_source_end: None,
            is_setting_aside: false,
            refusal: None,
            synced: None,
            traffic: traffic.begin(&assignment.name.topic, assignment.name.partition),
            assignment,
        }
    }

    /// The target has lost its newest copies, and the position has gone back.
    pub(super) fn on_copied_again(&mut self) {
        self.began = began_at(self.replicator.position(), self.began.number.wrapping_add(1), true);
    }

    /// Follows what the planner found.
    pub(in crate::flow) fn update(&mut self, assignment: Assignment, flow: &Flow) {
        self.follow(&assignment, flow);
        let already_copied = self.assignment.already_copied.take().and(assignment.already_copied);
        self.assignment = Assignment { already_copied, ..assignment };
    }

    /// A partition that was set back before its first position copies every record again.
    pub(in crate::flow) fn leave_out_already_copied(&mut self) {
        let (already, position) =
            (&mut self.assignment.already_copied, self.replicator.position().source_offset);
        already.take_if(|copied| position < copied.source_offset);
        self.rewriter
            .editor()
            .set_present(already.as_ref().map(|copied| copied.ranges.clone()).unwrap_or_default());
    }

    /// Follows settings of the flow.
    pub(in crate::flow) fn follow(&mut self, assignment: &Assignment, flow: &Flow) {
        self.rewriter.set_rules(rules(assignment, flow));
        self.replicator.set_rules(write_rules(assignment, self.rewriter.rules()));
        let is_paused = flow.is_paused(&assignment.name.topic, assignment.name.partition);
        if std::mem::replace(&mut self.is_paused, is_paused) && !is_paused {
            self.began = began_at(self.replicator.position(), self.began.number.wrapping_add(1), false);
        }
        self.policies = flow.loss_policies(&assignment.name.topic);
        self.rate_limit = flow.rate_limit_of(&assignment.name.topic);
    }

    /// The broker of the source from which it is fetched.
    pub(super) fn read_broker(&self) -> i32 {
        self.replica.follower().unwrap_or(self.assignment.source.leader)
    }

    /// What to ask in the session with that broker, if anything.
    pub(in crate::flow) fn wanted(&self) -> Option<FetchPosition> {
        if self.is_paused || self.is_throttled || self.awaits_abilities || self.request.is_some() {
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
        self.replicator
            .fetch_offset()
            .filter(|_| !self.is_asking && self.suspicion.is_none() && self.ranges.is_none())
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
        let is_proven = self.replicator.is_source_proven();
        self.ranges.take_if(|ranges| is_halted || !is_proven || ranges.valid_in != leadership);
    }

    fn leadership(&self) -> (i32, i32, u64) {
        (self.read_broker(), self.assignment.source.leader_epoch, self.replicator.generation())
    }

    pub(super) fn next_range(&self, budget: &Budget) -> Option<Range> {
        let ahead = &self.ranges.as_ref()?.ahead;
        if self.is_throttled || self.replicator.queued_bytes() >= budget.partition_queue_bytes() {
            return None;
        }
        ahead.next_range(
            self.replicator.next_offset()?,
            self.source.end,
            budget.range_bytes(ahead.batch_bytes()),
        )
    }

    /// Takes in where the source's log begins and ends. A follower may be behind, so it can only move them forward.
    pub(super) fn on_source_ends(&mut self, data: &PartitionData, is_current: bool, now_ms: u64) {
        let is_leader = self.replica.follower().is_none();
        self.replica.on_response(data.high_watermark);
        if self.source.on_response(data, self.rewriter.rules(), is_current && is_leader) {
            self.is_end_followed = true;
            self.told_at_ms = if is_leader { Some(now_ms) } else { self.told_at_ms };
        }
        if is_current && data.preferred_read_replica < 0 {
            self.continued_in_epoch = self.assignment.source.leader_epoch;
        }
    }

    /// Takes in the leader's end of a partition that is fetched from a follower. Returns false if the answer is outdated.
    pub(super) fn on_leader_end(&mut self, end: i64, asked_at_ms: u64) -> bool {
        let is_news = self.replica.follower().is_some() && self.told_at_ms < Some(asked_at_ms);
        if is_news {
            (self.source.end, self.source.high_watermark) =
                (self.source.end.max(end), self.source.high_watermark.max(end));
            self.told_at_ms = Some(asked_at_ms);
            self.update_caught_up();
        }
        is_news
    }

    /// Whether a response that does not name the partition proves that its end is the same.
    fn is_watched_by_leader(&self) -> bool {
        self.is_end_followed && self.replica.follower().is_none()
    }

    /// The producers to ask about, with those of ranges that wait, since each question takes a round trip.
    pub(super) fn unknown_producers(&self, data: &PartitionData, intake: Intake<'_>) -> Vec<BatchProducer> {
        let waiting = self.ranges.iter().flat_map(|ranges| ranges.ahead.responses());
        intake.unknown_producers(waiting.chain([data]))
    }

    /// What a person sees: a blocked partition runs, but nothing comes, and a refused one is tried again.
    pub(in crate::flow) fn state(&self) -> &PartitionState {
        let state = self.replicator.shown_state();
        let is_moving = matches!(state, PartitionState::Running | PartitionState::Waiting);
        match (&self.refusal, &self.assignment.unwritable, &self.blocked) {
            (Some(refusal), ..) if is_moving => &refusal.state,
            (_, Some(cause), _) if is_moving && self.lag_records() > 0 => cause,
            (.., Some(blocked)) if *state == PartitionState::Running => blocked,
            _ => state,
        }
    }

    /// The records that have caused `state`, if they could not be read or rewritten.
    pub(super) fn poison_of(&self, state: &PartitionState) -> Option<(i64, i64)> {
        self.poison.as_ref().filter(|(_, caused)| caused == state).map(|(range, _)| *range)
    }

    /// The source's leader answered a fetch of the partition at this time. What it did not report of has not changed.
    pub(in crate::flow) fn on_answered(&mut self, at_ms: u64) {
        if self.is_watched_by_leader()
            && let Some(told_at_ms) = &mut self.told_at_ms
        {
            *told_at_ms = at_ms.max(*told_at_ms);
        }
        self.update_caught_up();
    }

    pub(super) fn update_caught_up(&mut self) {
        if let Some(told_at_ms) = self.told_at_ms {
            self.caught_up.update(self.replicator.position().source_offset, (self.source.end, told_at_ms));
        }
    }

    pub(in crate::flow) fn lag_records(&self) -> i64 {
        (self.source.end - self.replicator.position().source_offset).max(0)
    }

    /// As it is shown; `at` makes an instant of a time of the copy task's clock.
    pub(in crate::flow) fn status(&self, at: impl Fn(u64) -> Instant) -> PartitionStatus {
        let (name, state) = (&self.assignment.name, self.state());
        let end = self.told_at_ms.map(|told_at_ms| SourceEnd { offset: self.source.end, at: at(told_at_ms) });
        let position = Some(self.replicator.position().source_offset);
        let level_at = at(self.caught_up.at_ms);
        let place = (name.topic.as_str(), name.partition);
        let mut status = PartitionStatus::new(place, &self.assignment.target.topic, position, end, level_at);
        status.target_offset = Some(self.replicator.position().target_offset);
        status.map = Some(self.replicator.map().outline(self.replicator.position().target_offset));
        status.compacted = self.assignment.delete_retention_ms.map(|retention_ms| (retention_ms, self.began));
        status.has_begun_empty = self.began.cause == Beginning::Afresh;
        status.has_come_near = Some(self.caught_up.was_near);
        status.awaits_acceptance = AcceptedStop::of(&self.replicator).is_some();
        if let PartitionState::BlockedByTransaction { since_ms, .. } = state {
            let hidden_records = (self.source.high_watermark - self.source.end).max(0);
            status.behind_transaction = Some(BehindTransaction { since_ms: *since_ms, hidden_records });
        }
        let status = if self.is_paused && !state.is_stopped() {
            status.in_state(StateName::Paused, "paused by `paused_topics`".to_owned())
        } else if let Some(awaited) = self.awaited.filter(|_| *state == PartitionState::Running) {
            status.in_state(StateName::Waiting, awaited.detail())
        } else if self.assignment.held == Some(PartitionState::Waiting) {
            let detail = "Strait is finding out where an existing copy of the partition ends. If this lasts, the copy has records \
                          that the source lacks, and the partition resumes with the source's next record";
            status.in_state(StateName::Waiting, detail.to_owned())
        } else if *state == PartitionState::Running && self.request.as_ref().is_some_and(Request::is_reset) {
            // Its position may be a mere placeholder, by which the audit would take an existing copy for stray records.
            status.in_state(StateName::Waiting, "its replication position is being reset".to_owned())
        } else if self.replicator.waits_for_late_requests() {
            let detail = "a produce request from before a restart or a lost connection may still reach the target; \
                          the partition waits for up to 30 s, so that no record is lost or written twice";
            status.in_state(StateName::Waiting, detail.to_owned())
        } else {
            status.in_state(state.name(), state.to_string())
        };
        self.with_offsets(status).fetched_from(
            self.wanted().filter(|_| self.is_watched_by_leader()).map(|_| self.assignment.source.leader),
        )
    }
}

fn began_at(position: &Position, number: u32, is_again: bool) -> Began {
    let cause = match position.target_offset {
        0 => Beginning::Afresh,
        _ if is_again => Beginning::Again,
        _ => Beginning::Resumed,
    };
    Began { source_offset: position.source_offset, cause, number }
}

fn write_rules(assignment: &Assignment, rewrite: &RewriteRules) -> WriteRules {
    WriteRules {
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
        source_is_compacted: assignment.source_is_compacted,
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
