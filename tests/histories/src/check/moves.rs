//! Each figure in the report of an operation is the checker's or is unknown, and a healthy system can be moved.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::answers::PartitionAccount;
use super::excuses::SHORT_JUMP;
use super::groups::{
    deleted_offsets, requested_repeats, rereads, rereads_before_cleanup, returned_offset, stands_before_copy,
};
use super::reports::Reports;
use super::routes::{carries, routes};
use super::verdict::{are_logs_right, check_destination};
use super::{Circumstance, Facts, Failure, Fate, LogId, Loss, RecordId, Report, Symptom};
use crate::history::{Group, Move, Naming, Operation, Topic};

/// After this long without a disturbance, a planned move has no reason to fail.
const READY_TIME: Duration = Duration::from_secs(20);

/// What the checker knew just before an operation during which no application was at work.
pub(crate) struct BeforeMove {
    asked: Move,
    should_pass: bool,
    /// What a refusal has to say, if the move could not be exact.
    inexact: Option<&'static str>,
    /// Both clusters are up to date, so `strait move --topics` has to work in either direction.
    should_take_topics: bool,
    is_one_way: bool,
    /// The next record of some group was never copied, so its offset has no translation.
    has_unmapped_group: bool,
    /// A cluster has been unreachable since shortly before the last rehearsal.
    has_rehearsed_in_outage: bool,
    /// The cluster that clients are to leave has only copies of the other one's topics.
    has_nothing_to_copy: bool,
    /// The source partitions that the flow had stopped because their logs no longer matched the copy.
    stopped: BTreeSet<(String, i32)>,
    /// For each group and topic, the records that it was going to read again anyway, and the requested repeats among them.
    rereads: BTreeMap<(Group, Topic), (usize, usize)>,
    /// The records that the flow's source has accepted, and that Strait has neither copied nor named.
    unsent: BTreeSet<RecordId>,
    /// The offsets at the destination that were deleted where the groups work.
    deleted_offsets: Vec<(Group, LogId)>,
}

impl BeforeMove {
    pub(crate) fn new(facts: &Facts, asked: Move) -> Self {
        let at_home = |&(group, topic): &(Group, Topic)| {
            let site = facts.topics[&topic].consumers_at;
            let all = rereads_before_cleanup(facts, group, topic, site);
            ((group, topic), (all, requested_repeats(facts, group, topic, site)))
        };
        let (copied, named) = (facts.ever_copied(), Reports::all(facts).records());
        let is_unsent = |id: &RecordId| {
            let record = &facts.records[*id];
            let is_moved = facts.topics[&record.topic].producers_at == asked.flow.target;
            let is_excused = record.is_optional()
                || record.can_vanish()
                || record.is_private
                || record.topic.is_compacted();
            record.log.site == asked.flow.source
                && record.fate == Fate::Acknowledged
                && is_moved
                && !is_excused
        };
        let unsent = (0..facts.records.len())
            .filter(|id| is_unsent(id) && !copied.contains(id) && !named.contains(id))
            .collect();
        let stopped = facts.status.partitions.iter().filter(|(flow, one)| {
            *flow == asked.flow && ["recreated", "truncated", "diverged"].contains(&one.state.as_str())
        });
        Self {
            asked,
            stopped: stopped.map(|(_, one)| (one.topic.clone(), one.partition)).collect(),
            should_pass: should_pass(facts, asked),
            inexact: inexact(facts, asked),
            is_one_way: !facts.has(Circumstance::TwoWay) && !facts.has(Circumstance::Edit),
            has_unmapped_group: stands_before_copy(facts, asked.destination()),
            has_rehearsed_in_outage: facts
                .rehearsed_at
                .is_some_and(|at| !facts.reachable.has_lasted(READY_TIME, at)),
            has_nothing_to_copy: routes(facts).iter().all(|route| route.to.site != asked.destination()),
            should_take_topics: asked.names_cluster
                && asked.operation != Operation::Failover
                && !facts.has(Circumstance::TwoWay)
                && facts.calm.has_lasted(READY_TIME, facts.now)
                && facts.status.flows.iter().all(|(_, flow)| flow.next_operation().is_none()),
            rereads: facts.readers.keys().map(at_home).collect(),
            unsent,
            deleted_offsets: deleted_offsets(facts, asked.destination()),
        }
    }

    pub(crate) fn check_refusal(&self, reason: &str) -> Option<Failure> {
        // Readiness fails until a drill is repeated that the operator has aborted, or has interrupted with a move, or that has met an outage.
        let interruptions = ["aborted: by ", "aborted: superseded by ", "records: the flow is not running"];
        let is_advised = reason.contains("is not ready: drill: ")
            && (interruptions.iter().any(|cause| reason.contains(cause))
                || self.has_rehearsed_in_outage && reason.contains("did not pass: readiness: "))
            && !reason.contains("same_offsets: ");
        let is_true = self.inexact.is_some_and(|words| reason.contains(words))
            || self.has_unmapped_group && reason.contains("is not ready: groups: ")
            || self.has_nothing_to_copy && reason.contains("finds none of its topics");
        (self.should_pass && !is_advised && !is_true
            || self.is_one_way && reason.contains("you have configured the reverse flow")
            || self.should_take_topics && reason.contains("expected no topics"))
        .then(|| {
            Failure::new(
                Symptom::HealthyMoveFailed,
                format!("the {} was refused: {reason}", self.asked.operation),
            )
        })
    }

    pub(crate) fn check_report(&self, facts: &Facts, report: &Report) -> Vec<Failure> {
        let has_passed = report.result == "passed";
        let failed = (self.should_pass
            && !has_passed
            && !is_rightly_incomplete(facts, report, self.has_unmapped_group))
        .then(|| {
            Failure::new(
                Symptom::HealthyMoveFailed,
                format!("the {} ended as {}", self.asked.operation, report.summary()),
            )
        });
        let is_done = report.operation.state == "done";
        let is_planned = matches!(self.asked.operation, Operation::Promote | Operation::Failback);
        let figures = [
            self.inexact.filter(|_| has_passed).map(|words| {
                Failure::new(
                    Symptom::WronglyPassed,
                    format!("the {} passed instead of being refused with `{words}`", self.asked.operation),
                )
            }),
            gaps(report).filter(|_| has_passed && self.asked.operation != Operation::Reverse),
            (has_passed && is_planned).then(|| check_destination(facts, self.asked)).flatten(),
            returned_offset(facts, &self.deleted_offsets).filter(|_| has_passed && is_planned),
            self.unsent_count(facts, report),
            self.reread_count(facts, report),
            report.findings.partitions.iter().find_map(|account| self.wrong_account(facts, report, account)),
        ];
        failed.into_iter().chain(figures.into_iter().flatten().filter(|_| is_done)).collect()
    }

    fn unsent_count(&self, facts: &Facts, report: &Report) -> Option<Failure> {
        let is_counted = matches!(self.asked.operation, Operation::Reverse | Operation::Failback)
            && !report.findings.has_source_lost_records;
        let unsent = report.findings.unsent.as_ref().filter(|_| is_counted && self.asked.only.is_none())?;
        let reported: usize = unsent.iter().filter_map(|loss| loss.records).sum();
        if let Some(failure) = unsent.iter().find_map(|loss| self.miscounted(facts, loss)) {
            return Some(failure);
        }
        // A late batch may have brought some of them since, and a ledger may have named others.
        let (copied, named) = (facts.ever_copied(), Reports::all(facts).records());
        let counted = self.unsent.iter().filter(|id| !copied.contains(id) && !named.contains(id)).count();
        (counted > 0).then(|| {
            let detail = format!(
                "the {} counts {reported} unsent records, and leaves out {counted}; it ended as {}",
                self.asked.operation,
                report.summary()
            );
            Failure::new(Symptom::WrongUnsentCount, detail)
        })
    }

    /// Compares the count of one partition with the records that the source has in the reported range.
    fn miscounted(&self, facts: &Facts, loss: &Loss) -> Option<Failure> {
        let log = LogId { site: self.asked.flow.source, name: loss.topic.clone(), partition: loss.partition };
        // Strait leaves out what a filter drops or what came from the target, and the cleaner may have been at work since.
        let has_filter = facts.setup.flows.iter().any(|flow| flow.has_filter);
        let entries = &facts.logs.get(&log).filter(|_| !has_filter && !log.is_of(Topic::Prices))?.entries;
        let in_range =
            entries.iter().filter(|entry| (loss.first_offset..=loss.last_offset).contains(&entry.offset));
        let counted = in_range
            .filter_map(|entry| Some((entry.record?, entry.offset)))
            // A gateway's producer sends an unacknowledged record again, to the target.
            .filter(|&(id, offset)| {
                facts.records[id].log.site != self.asked.flow.target
                    || facts.records[id].restored_at == Some(log.site)
                    || facts.gateways.has_arrived(id, log.site, offset)
            })
            .count();
        let reported = loss.records.filter(|reported| *reported != counted)?;
        let detail = format!(
            "{log} has {counted} unsent records, and the report of the {} says {reported}",
            self.asked.operation
        );
        Some(Failure::new(Symptom::WrongUnsentCount, detail))
    }

    /// Compares what a promote or a failover says of a source partition with its log.
    fn wrong_account(&self, facts: &Facts, report: &Report, account: &PartitionAccount) -> Option<Failure> {
        let log =
            LogId { site: self.asked.flow.source, name: account.topic.clone(), partition: account.partition };
        let is_forward = matches!(self.asked.operation, Operation::Promote | Operation::Failover);
        let entries = &facts.logs.get(&log).filter(|_| is_forward && !log.is_of(Topic::Prices))?.entries;
        // A failover can only speak of the earlier topic if its source was lost before anybody could see the new one.
        let was_deleted = facts.has(Circumstance::DeletedTopic)
            && facts.ever_in(&log).any(|id| facts.records[id].is_deleted);
        let is_unseen = |at: Duration| !facts.reachable.has_synced(at);
        if self.asked.operation == Operation::Failover
            && was_deleted
            && facts.topics[&Topic::named(&log.name)?].changed_at.is_some_and(is_unseen)
        {
            return None;
        }
        // The same holds for a log that damage has replaced, unless the flow has noticed that.
        let mut last_copied = facts.ever_at(&log, account.copied_until - 2..=account.copied_until - 1);
        let is_of_earlier_log = last_copied.any(|id| {
            facts.records[id].destroyed_at.contains(&log.site)
                && entries.iter().all(|entry| entry.record != Some(id))
        });
        let is_noticed = self.stopped.contains(&(log.name.clone(), log.partition))
            || report
                .findings
                .gaps
                .iter()
                .any(|gap| gap.contains(&format!("; {}-{} was ", log.name, log.partition)));
        if self.asked.operation == Operation::Failover
            && facts.has(Circumstance::Damage)
            && is_of_earlier_log
            && !is_noticed
        {
            return None;
        }
        let copied = facts.ever_copied();
        let (offset, wrong) = entries.iter().find_map(|entry| {
            let (id, offset) = (entry.record?, entry.offset);
            let record = &facts.records[id];
            let is_listed = account.not_copied.iter().any(|(first, last)| (*first..=*last).contains(&offset));
            let is_excused = record.is_optional()
                || record.can_vanish()
                || record.is_private
                || record.log != log
                || is_listed;
            let is_missing = offset < account.copied_until && !copied.contains(&id) && !is_excused;
            // The opposite flow of a two-way pair brings the records of a deleted topic back at any time.
            let has_come_back = record.is_deleted && facts.has(Circumstance::TwoWay);
            let is_beyond =
                account.end_offset.is_some_and(|end| offset >= end) && record.log == log && !has_come_back;
            (is_missing.then_some("was never copied"))
                .or(is_beyond.then_some("is behind that end"))
                .map(|wrong| (offset, wrong))
        })?;
        let detail = format!(
            "the {} says that {log} is copied up to {} and ends at {:?}, but the record at offset {offset} {wrong}",
            self.asked.operation, account.copied_until, account.end_offset
        );
        Some(Failure::new(Symptom::WrongPartitionAccount, detail))
    }

    fn reread_count(&self, facts: &Facts, report: &Report) -> Option<Failure> {
        let is_planned = matches!(self.asked.operation, Operation::Promote | Operation::Failback);
        report.findings.groups.iter().filter(|_| is_planned).find_map(|moved| {
            let of_group = self.rereads.iter().filter(|((group, _), _)| group.to_string() == moved.group);
            let added = of_group.map(|(&(group, topic), &(before, repeats_before))| {
                let site = facts.topics[&topic].consumers_at;
                let new_repeats = requested_repeats(facts, group, topic, site).saturating_sub(repeats_before);
                rereads(facts, group, topic, site).saturating_sub(before + new_repeats)
            });
            let (counted, reported): (usize, usize) = (added.sum(), moved.replayed?);
            (counted > reported).then(|| {
                let detail = format!(
                    "{} reads {counted} records again, and the report of the {} says {reported}",
                    moved.group, self.asked.operation
                );
                Failure::new(Symptom::WrongRereadCount, detail)
            })
        })
    }
}

/// The words with which Strait has to refuse a planned move that could not be exact.
fn inexact(facts: &Facts, asked: Move) -> Option<&'static str> {
    let flow = facts.setup.flow(asked.flow).filter(|_| asked.operation == Operation::Promote)?;
    let origin = asked.flow.source;
    let has_guests = facts.arrived_by.get(&origin).is_some_and(|inbound| {
        !facts.setup.is_two_way(*inbound)
            && inbound.source != asked.flow.target
            && facts.topics.iter().any(|(topic, state)| {
                state.producers_at == origin
                    && asked.only.is_none_or(|only| only == *topic)
                    && carries(facts, asked.flow, *topic)
            })
    });
    // A regular expression may leave a name as it is, so Strait gives such a flow a producer id.
    let is_anonymous = flow.is_anonymous() && flow.naming != Naming::Regex;
    has_guests.then_some("onward to a third cluster").or(is_anonymous.then_some("delivery=exactly_once"))
}

fn should_pass(facts: &Facts, asked: Move) -> bool {
    use Circumstance::*;
    let is_whole =
        facts.topics.values().all(|topic| topic.producers_at == facts.topics[&Topic::Orders].producers_at);

    let is_due = facts.status.of(asked.flow).any(|flow| match asked.operation {
        Operation::Promote => {
            flow.inactive.is_none() && facts.topics[&Topic::Orders].producers_at == asked.flow.source
        }
        Operation::Reverse => flow.next_operation() == Some((Operation::Reverse, asked.flow)),
        Operation::Failback => flow.is_failed_over(),
        Operation::Failover => false,
    });
    let is_just_recreated = facts.has(DeletedTopic)
        && facts.topics.values().any(|topic| topic.changed_at.is_some_and(|at| !facts.calm.has_synced(at)));
    let may_be_shifted = (facts.has_missed_topic || is_just_recreated) && facts.has(SameOffsets);
    let is_calm = facts.calm.has_lasted(READY_TIME, facts.now);
    is_whole && is_due && asked.only.is_none() && !may_be_shifted && is_calm && are_logs_right(facts)
}

/// Whether the history has a cause for each reason that keeps a move from passing.
fn is_rightly_incomplete(facts: &Facts, report: &Report, has_unmapped_group: bool) -> bool {
    // `offsets.rs` judges whether the jump could have been longer.
    let is_true = |gap: &String| {
        gap.contains(SHORT_JUMP)
            || gap.ends_with("the offset map does not cover it") && has_unmapped_group
            || gap.contains("was created again") && facts.has(Circumstance::DeletedTopic)
    };
    let gaps = &report.findings.gaps;
    report.result == "incomplete" && gaps.iter().all(is_true) && !gaps.is_empty()
}

fn gaps(report: &Report) -> Option<Failure> {
    let mut groups = report.findings.groups.iter();
    let group = groups.find(|group| {
        ["no_mapping", "failed"].contains(&group.state.as_str())
            || group.skipped.is_some_and(|count| count > 0)
    })?;
    let detail = format!(
        "the {} passed, although the group {} is {} and skips {:?} records",
        report.operation.kind, group.group, group.state, group.skipped
    );
    Some(Failure::new(Symptom::PassedWithGaps, detail))
}
