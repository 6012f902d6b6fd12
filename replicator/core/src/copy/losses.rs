//! How a partition reacts when records are lost or refused: the `on_*` policies of a flow.

use super::ledger::{Loss, PartitionLedger};
use super::partition::{PartitionReplicator, TargetRead};
use super::position::{TargetEnd, Truncation, TruncationKind};
use super::state::{PartitionState, Side};
use super::state_name::StateName;
use super::target_loss::{Suspicion, TargetSurvey};
use crate::rewrite::{LeftOut, Poison};

/// Whether a partition continues after a loss.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LossPolicy {
    Stop,
    Continue,
}

/// Whether a partition continues without a record that can't be written to the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RefusalPolicy {
    Stop,
    Skip,
    DeadLetter,
}

/// The `on_*` keys as they apply to one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Policies {
    pub on_retention_gap: LossPolicy,
    pub on_recreated: LossPolicy,
    pub on_truncated: LossPolicy,
    pub on_diverged: LossPolicy,
    pub on_refused: RefusalPolicy,
}

/// A person has accepted the loss at which a partition had stopped. The partition finds a truncation again when it resumes, and must
/// then pass that one, but no later one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AcceptedStop {
    source_offset: i64,
    /// Records that the target has lost are copied again. If that fails, the loss is not the one that was accepted.
    pub covers_ledger_entries: bool,
}

impl AcceptedStop {
    /// `None` unless the partition has stopped because of a policy.
    pub fn of(replicator: &PartitionReplicator) -> Option<Self> {
        let position = replicator.position();
        let covers_ledger_entries = match replicator.state() {
            _ if replicator.is_held() => return None,
            PartitionState::Truncated { side: Side::Target, .. } => false,
            PartitionState::RetentionGap { .. }
            | PartitionState::Recreated { .. }
            | PartitionState::Truncated { .. } => true,
            PartitionState::Diverged { .. } if position.noticed_loss.at_source.is_some() => true,
            _ => return None,
        };
        Some(Self { source_offset: position.source_offset, covers_ledger_entries })
    }

    /// Whether the partition has copied nothing since.
    pub fn applies_to(self, replicator: &PartitionReplicator) -> bool {
        replicator.position().source_offset <= self.source_offset
    }

    /// Whether the partition has passed the loss with this action.
    pub fn ends_with(action: &LossAction) -> bool {
        matches!(action, LossAction::Record(_) | LossAction::ReportCopiedAgain { .. })
    }

    /// The policies that apply until then.
    pub fn policies(configured: Policies) -> Policies {
        Policies { on_truncated: LossPolicy::Continue, on_diverged: LossPolicy::Continue, ..configured }
    }
}

/// The source's answer to a fetch whose last leader epoch does not reach the fetch offset in its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EpochEnd {
    /// The latest epoch in the source's log that is not later than the one in the fetch.
    pub epoch: i32,
    pub end_offset: i64,
}

/// What is known about the source's log after it rejected a fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RejectedFetch {
    pub fetch_offset: i64,
    /// `None` if the answer was `OFFSET_OUT_OF_RANGE`.
    pub epoch_end: Option<EpochEnd>,
    pub log_start: i64,
    pub log_end: i64,
    /// What the log has kept ends with a hole, or with a transaction that has lost its marker.
    pub is_end_unsound: bool,
    /// The current leader epoch of the source partition, or -1 if it is unknown.
    pub leader_epoch: i32,
}

/// What the rules ask their caller to do. The actions of one call are carried out in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LossAction {
    /// Add the entry to the ledger, and to the next publication of positions.
    Record(Loss),
    /// Publish the position now. The partition fetches nothing until that has succeeded.
    StorePosition,
    /// Write the records to the dead-letter topic if asked to, then the entry to the state topic, then call
    /// [`LossRules::on_set_aside`]. The partition stays stopped if any of that fails.
    SetAside { loss: Loss, to_dead_letter_topic: bool, cause: String },
    /// Fetch from the remote partition, for [`PartitionReplicator::on_target_read`].
    ReadTarget(TargetRead),
    /// Tell the operator that the partition has stopped, and why.
    ReportStop(&'static str),
    /// Warn that up to so many records may reach the target twice.
    ReportRepeats(u64),
    /// Warn that the target lost these source offsets, which are copied again. It may have lost records of its own too, so ask both
    /// clusters for [`LossRules::on_target_survey`]. Its log ended at `kept_end` after the loss, and may have grown since.
    ReportCopiedAgain { first_offset: i64, last_offset: i64, kept_end: i64 },
    /// The answer contradicts the rejection, so the broker that gave it is probably not the leader any more.
    RefreshMetadata,
}

/// The reaction of one partition to lost and refused records.
///
/// Each method takes an event, changes the partition, and returns what the caller must do. Every source offset that the partition
/// passes over without copying it is in a [`LossAction::Record`] or [`LossAction::SetAside`], and the entry reaches the state topic
/// before the position that is beyond it. A crash in between therefore meets the same loss again and never hides it. With a policy of
/// `stop` the partition stops instead, and continues when the policy is changed, or an operator accepts the loss or resets it.
pub struct LossRules<'a> {
    pub replicator: &'a mut PartitionReplicator,
    /// The ranges that the partition's rewriter drops.
    pub left_out: &'a mut LeftOut,
    pub ledger: &'a PartitionLedger,
    pub policies: Policies,
    pub now_ms: u64,
}

impl LossRules<'_> {
    /// Continues with what had to wait. Call it whenever [`PartitionReplicator::needs_loss_rules`] is true.
    pub fn poll(&mut self) -> Vec<LossAction> {
        if self.replicator.take_must_store() {
            return vec![LossAction::StorePosition];
        }
        if let Some(read) = self.replicator.poll_target_read() {
            return vec![LossAction::ReadTarget(read)];
        }
        self.replicator.due_truncation().map(|due| self.on_drained(due)).unwrap_or_default()
    }

    /// The source rejected a fetch: retention has overtaken the partition, or the log was truncated.
    pub fn on_rejected_fetch(&mut self, rejected: RejectedFetch) -> Vec<LossAction> {
        let RejectedFetch { fetch_offset, epoch_end, log_start, log_end, is_end_unsound, leader_epoch } =
            rejected;
        let fetched_epoch = self.replicator.fetched_epoch();
        let (offset, leader_epoch, kind) = match epoch_end {
            // The epoch that was fetched last is not in the log at all, and the one before it reaches further than it did.
            Some(end) if end.end_offset >= fetch_offset => {
                let kind = TruncationKind::ReplacedEarlier;
                self.replicator.on_missing_epoch(Truncation {
                    offset: fetch_offset,
                    leader_epoch: end.epoch,
                    kind,
                });
                return Vec::new();
            }
            // The source never had our last epoch, which may have begun before its own earlier one ended (KIP-279).
            Some(end) if log_end > end.end_offset && end.epoch < fetched_epoch => {
                (end.end_offset, end.epoch, TruncationKind::ReplacedEarlier)
            }
            Some(end) if log_end > end.end_offset => (end.end_offset, end.epoch, TruncationKind::Replaced),
            Some(end) => (end.end_offset, end.epoch, TruncationKind::Shortened),
            None if log_start > fetch_offset => return self.jump_to_log_start(log_start, true),
            None if log_end < fetch_offset && fetched_epoch < 0 && log_end > log_start => {
                (log_end, -1, TruncationKind::ShortenedEarlier)
            }
            None if log_end < fetch_offset => (log_end, -1, TruncationKind::Shortened),
            // The source was restored from an older state and has grown since. It rejects an epoch that it does not know.
            None if (0..fetched_epoch).contains(&leader_epoch) => {
                (fetch_offset, -1, TruncationKind::ReplacedEarlier)
            }
            None => return vec![LossAction::RefreshMetadata],
        };
        // Only a sound record before the offset shows that the loss begins there.
        let kind = if is_end_unsound || (1..=log_start).contains(&offset) { kind.or_earlier() } else { kind };
        self.replicator.on_truncation(Truncation { offset, leader_epoch, kind });
        Vec::new()
    }

    /// The source rejected a fetch, and had only another flow's padding from the fetch offset to `log_start`. Nothing is lost.
    pub fn on_padding_deleted(&mut self, log_start: i64) -> Vec<LossAction> {
        self.jump_to_log_start(log_start, false)
    }

    /// A partition that still holds batches does nothing here: it writes them, and its next fetch is rejected again.
    fn jump_to_log_start(&mut self, log_start: i64, had_records: bool) -> Vec<LossAction> {
        const CAUSE: &str = "retention deleted records at the source before they were copied";
        if self.replicator.next_offset().is_none() {
            return Vec::new();
        }
        let repeated_before = self.replicator.repeated();
        let Some((first_lost, last_lost)) = self.replicator.on_retention_gap(log_start) else {
            return self.report_if_stopped(CAUSE);
        };
        let mut actions = self.repeats_since(repeated_before);
        if first_lost <= last_lost && had_records {
            actions.push(LossAction::Record(Loss::new(StateName::RetentionGap, (first_lost, last_lost))));
            if self.policies.on_retention_gap == LossPolicy::Stop {
                self.replicator.stop(PartitionState::RetentionGap { first_lost, last_lost });
                actions.push(LossAction::ReportStop(CAUSE));
            }
        }
        actions.push(LossAction::StorePosition);
        actions
    }

    /// Everything that was fetched before a truncation is at the target or was dropped, so it is known what the target has of it.
    fn on_drained(&mut self, truncation: Truncation) -> Vec<LossAction> {
        let first_offset = truncation.offset.min(self.replicator.position().source_offset);
        let Some(loss) = self.loss_at(truncation) else {
            // None of the lost records reached the target, so the copy still agrees with the source.
            if self.replicator.may_leave_truncation() {
                self.replicator.forget_truncation();
            }
            return Vec::new();
        };
        let reason = loss.reason;
        let policy = if reason == StateName::Truncated {
            self.policies.on_truncated
        } else {
            self.policies.on_diverged
        };
        self.replicator.note_lost_source();
        if policy == LossPolicy::Stop {
            self.replicator.stop_at_truncation(truncation, stopped_for(loss));
            let report = LossAction::ReportStop("the source lost records that were already copied");
            return vec![report, LossAction::StorePosition];
        }
        if !self.replicator.may_leave_truncation() {
            return Vec::new();
        }
        let repeated_before = self.replicator.repeated();
        // Markers and dropped records lie between the copies that were never counted, so these may reach further than their number.
        let is_end_known = self.replicator.uncounted_records() == 0 || loss.first_offset < 0;
        self.replicator.move_back_to(truncation, self.now_ms);
        let mut actions = self.repeats_since(repeated_before);
        // The offsets of records that were refused now belong to other records, which must not be left out.
        let replaced = self.ledger.refused().filter(|(first, _)| *first >= first_offset);
        actions.extend(replaced.map(|range| LossAction::Record(Loss::new(reason, range))));
        self.leave_out_refused_below(first_offset);
        let loss = Loss { last_offset: if is_end_known { loss.last_offset } else { -1 }, ..loss };
        actions.extend([LossAction::Record(loss), LossAction::StorePosition]);
        actions
    }

    /// The copied offsets that the source has lost, if there can be any.
    fn loss_at(&self, Truncation { offset, kind, .. }: Truncation) -> Option<Loss> {
        let position = self.replicator.position().source_offset;
        let first_offset = if kind == kind.or_earlier() { -1 } else { offset.min(position) };
        let last_offset = position + self.replicator.uncounted_records() - 1;
        let reason = match kind {
            TruncationKind::Shortened | TruncationKind::ShortenedEarlier => StateName::Truncated,
            TruncationKind::Replaced | TruncationKind::ReplacedEarlier => StateName::Diverged,
        };
        (first_offset <= last_offset).then(|| Loss::new(reason, (first_offset, last_offset)))
    }

    /// Call this after the partition has taken in the target's end, which may show that the target lost records.
    pub fn on_target_end(&mut self, end: &TargetEnd) -> Vec<LossAction> {
        if !matches!(self.replicator.state(), PartitionState::Truncated { side: Side::Target, .. }) {
            return Vec::new();
        }
        if self.policies.on_truncated == LossPolicy::Stop && !self.replicator.has_only_lost_end(end) {
            let report = LossAction::ReportStop("the target lost records that were already copied");
            return vec![report, LossAction::StorePosition];
        }
        let (last_offset, repeated_before) =
            (self.replicator.position().source_offset - 1, self.replicator.repeated());
        let noticed_end = self.replicator.position().noticed_loss.kept_end().unwrap_or(i64::MAX);
        // The position will move back, and no longer show which of the remaining copies are of records that the source has lost.
        let at_source =
            self.replicator.position().noticed_loss.at_source.and_then(|truncation| self.loss_at(truncation));
        let from = self.replicator.accept_truncated_target(end, self.now_ms);
        let mut actions = self.repeats_since(repeated_before);
        actions.extend(at_source.map(LossAction::Record));
        match from {
            Some(first_offset) => {
                self.leave_out_refused_below(i64::MAX);
                let kept_end = noticed_end.min(self.replicator.position().target_offset);
                actions.push(LossAction::ReportCopiedAgain { first_offset, last_offset, kept_end });
            }
            None => actions.push(LossAction::Record(Loss::new(StateName::Truncated, (-1, last_offset)))),
        }
        // A restart from the old position would misread what is copied again as a second loss.
        actions.push(LossAction::StorePosition);
        actions
    }

    /// Both clusters have answered whether the remote partition has lost records that came from it.
    pub fn on_target_survey(&mut self, suspicion: Suspicion, survey: &TargetSurvey) -> Vec<LossAction> {
        let Some(loss) = survey.loss(suspicion, self.replicator.position()) else { return Vec::new() };
        self.replicator.set_emptied_target(Some(loss.emptied));
        let mut actions = match loss.first_lost {
            Some(log_start) if suspicion == Suspicion::Empty => self.on_emptied_target(log_start),
            Some(offset) => self.on_lost_originals(offset),
            None => Vec::new(),
        };
        actions.push(LossAction::StorePosition);
        actions
    }

    /// The remote partition has lost its own records before anything was copied to it, so its end shows no loss. The partition has
    /// dropped their copies at the source, whose log begins at `log_start`, and reads those again.
    fn on_emptied_target(&mut self, log_start: i64) -> Vec<LossAction> {
        let position = self.replicator.position();
        let accounted = self.ledger.losses().map(|loss| loss.last_offset + 1);
        let from = accounted.fold(log_start.max(self.replicator.map().begin().source), i64::max);
        let has_only_dropped =
            position.target_offset == 0 && position.alignment.is_none() && from < position.source_offset;
        if has_only_dropped && self.replicator.is_idle() && !self.replicator.state().is_stopped() {
            self.reset(from)
        } else {
            Vec::new()
        }
    }

    /// A truncated remote partition has also lost records of its own, whose copies begin at this offset of the source.
    fn on_lost_originals(&mut self, offset: i64) -> Vec<LossAction> {
        let is_passed = offset < self.replicator.position().source_offset;
        if is_passed && !self.replicator.state().is_stopped() { self.reset(offset) } else { Vec::new() }
    }

    /// The source topic was deleted and created again, and the old one had been copied up to `stopped_at`.
    pub fn on_recreated(&mut self, stopped_at: i64) -> Vec<LossAction> {
        if self.policies.on_recreated == LossPolicy::Stop {
            self.replicator.stop(PartitionState::Recreated { stopped_at });
        }
        Vec::new()
    }

    /// Call this when a refusal by the target has stopped the partition.
    pub fn on_record_refused(&mut self) -> Vec<LossAction> {
        const CAUSE: &str = "the target refuses a record";
        let Some(refused) = self.replicator.refused() else { return self.report_if_stopped(CAUSE) };
        self.set_aside(
            (refused.offset, refused.offset),
            format!("the target rejected the record with {}", refused.code),
            CAUSE,
        )
    }

    /// Records of the source can't be read, or can't be rewritten for the target.
    pub fn on_poison(&mut self, poison: &Poison) -> Vec<LossAction> {
        if !self.replicator.on_poison(poison) {
            return Vec::new();
        }
        self.set_aside(
            poison.range(),
            poison.to_string(),
            "some source records cannot be read or converted for the target",
        )
    }

    fn set_aside(&self, range: (i64, i64), cause: String, stop: &'static str) -> Vec<LossAction> {
        if self.policies.on_refused == RefusalPolicy::Stop {
            return vec![LossAction::ReportStop(stop)];
        }
        let to_dead_letter_topic = self.policies.on_refused == RefusalPolicy::DeadLetter;
        vec![LossAction::SetAside { loss: Loss::new(StateName::Refused, range), to_dead_letter_topic, cause }]
    }

    /// The state topic has the entry of a [`LossAction::SetAside`], so the partition continues without those records.
    pub fn on_set_aside(&mut self, loss: Loss) -> Vec<LossAction> {
        self.left_out.add(loss.first_offset, loss.last_offset);
        self.replicator.resume_without_refused(self.now_ms);
        // The later records get lower sequences than they have in a late request.
        if !self.replicator.redirect() {
            return Vec::new();
        }
        if !self.replicator.state().is_stopped() {
            self.replicator.resume(self.now_ms);
        }
        vec![LossAction::StorePosition]
    }

    /// The policies have changed. A partition that has stopped for a loss that they now accept continues.
    pub fn on_policies_changed(&mut self) -> Vec<LossAction> {
        let policy = match self.replicator.state() {
            _ if self.replicator.is_held() => LossPolicy::Stop,
            PartitionState::RetentionGap { .. } => self.policies.on_retention_gap,
            PartitionState::Recreated { .. } => self.policies.on_recreated,
            PartitionState::Truncated { .. } => self.policies.on_truncated,
            PartitionState::Diverged { .. } => self.policies.on_diverged,
            _ => LossPolicy::Stop,
        };
        if policy == LossPolicy::Stop {
            return Vec::new();
        }
        self.replicator.resume(self.now_ms);
        vec![LossAction::StorePosition]
    }

    /// An operator has accepted the loss at which the partition has stopped. See [`AcceptedStop`].
    pub fn accept(&mut self) -> Vec<LossAction> {
        self.replicator.resume(self.now_ms);
        vec![LossAction::StorePosition]
    }

    /// An operator moves the partition to another source offset. The partition must be idle. Records that the target has lost stay
    /// lost if they are below that offset. A reset to the position says that a source has its records back, and any other that it has not.
    pub fn reset(&mut self, offset: i64) -> Vec<LossAction> {
        let (position, repeated_before) =
            (self.replicator.position().source_offset, self.replicator.repeated());
        let lost = match *self.replicator.state() {
            PartitionState::Truncated { side: Side::Target, first_offset, last_offset } => {
                let last_offset = last_offset.min(offset - 1);
                (last_offset >= first_offset.max(0))
                    .then(|| Loss::new(StateName::Truncated, (first_offset, last_offset)))
            }
            _ => {
                let truncation =
                    self.replicator.position().noticed_loss.at_source.filter(|_| offset != position);
                let mut loss = truncation.and_then(|truncation| self.loss_at(truncation));
                // The operator has found out where it begins.
                loss.iter_mut()
                    .filter(|loss| loss.first_offset < 0 && offset < position)
                    .for_each(|loss| loss.first_offset = offset);
                loss
            }
        };
        self.replicator.forget_truncation();
        self.replicator.reset_to(offset);
        self.replicator.resume(self.now_ms);
        self.leave_out_refused_below(i64::MAX);
        let skipped = (offset > position).then(|| Loss::new(StateName::Skipped, (position, offset - 1)));
        let mut actions = self.repeats_since(repeated_before);
        actions.extend(
            lost.into_iter().chain(skipped).map(LossAction::Record).chain([LossAction::StorePosition]),
        );
        actions
    }

    /// An operator has a range of records left out. A partition that has stopped at them continues. The partition must be idle.
    pub fn skip(&mut self, range: (i64, i64)) -> Vec<LossAction> {
        let loss = Loss::new(StateName::Refused, range);
        self.on_set_aside(loss);
        vec![LossAction::Record(loss), LossAction::StorePosition]
    }

    /// After a move back the partition must leave out exactly what it would after a restart, or a later count would be wrong.
    fn leave_out_refused_below(&mut self, end: i64) {
        *self.left_out = LeftOut::default();
        for (first, last) in self.ledger.refused().filter(|(first, _)| *first < end) {
            self.left_out.add(first, last);
        }
    }

    fn repeats_since(&self, before: u64) -> Vec<LossAction> {
        let repeated = self.replicator.repeated() - before;
        (repeated > 0).then_some(LossAction::ReportRepeats(repeated)).into_iter().collect()
    }

    fn report_if_stopped(&self, cause: &'static str) -> Vec<LossAction> {
        self.replicator.state().is_stopped().then_some(LossAction::ReportStop(cause)).into_iter().collect()
    }
}

fn stopped_for(Loss { reason, first_offset, last_offset }: Loss) -> PartitionState {
    if reason == StateName::Truncated {
        return PartitionState::Truncated { side: Side::Source, first_offset, last_offset };
    }
    let range = match first_offset {
        ..0 => format!(
            "the range ends at source offset {last_offset}, and the source cannot tell where it begins"
        ),
        _ => format!("source offsets {first_offset} to {last_offset}"),
    };
    let detail = format!("the source now has different records at offsets that were already copied: {range}");
    PartitionState::Diverged { detail }
}

#[cfg(test)]
mod tests;
