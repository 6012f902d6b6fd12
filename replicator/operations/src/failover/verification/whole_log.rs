//! Looks for records anywhere in the target's log, whoever wrote them there: for those that came from the target, and for those of earlier
//! moves. Their origin does not prove that they are still there. No position and no offset map says where to look.

use std::collections::VecDeque;
use std::ops::Range;

use strait_client::ListOffsetsAt;
use strait_failover::verification::{
    Doubt, Mark, PartitionVerification, Presence, Rules, UsedRecords, marks,
};
use strait_replicator_flow::flow::CopiedPartition;

use super::log::{Log, LogError, Reading};
use super::pace::Pace;
use super::work::{Logs, Work};

/// How often the target's log is read at most. Only records that are missing or far out of order need a second pass.
const MOST_PASSES: usize = 4;

/// Adds its findings to `entry` only at its end, so that it can be repeated after an interruption.
pub(super) async fn look_for(
    work: &Work<'_>,
    copied: &CopiedPartition,
    logs: &Logs,
    entry: &mut PartitionVerification,
) -> Result<(), LogError> {
    let (has_returned, ordered_from) = (!work.sides.others().at_source.is_empty(), work.ordered_from(copied));
    if !work.searches_whole_log() || !has_returned && ordered_from == 0 {
        return Ok(());
    }
    let (from, to) = work.bounds(logs, logs.source.offset(ListOffsetsAt::Latest).await?).await?;
    let from = from
        .max(work.first_expected_offset(copied, logs).await?)
        .max(logs.source.offset(ListOffsetsAt::Earliest).await?);
    let rules = Rules {
        ignores_times: work.sides.settings(&copied.name.topic).has_append_times,
        ..logs.rules.clone()
    };
    let (target, mut found) = (logs.target.clone().complete_at(0..i64::MAX), entry.clone());
    let mut used = UsedRecords::default();
    let earlier = Marks::new(&logs.source, from..to.min(ordered_from), &rules, work.pace);
    // Copies without a producer id are among these, and the opposite flow may have edited them.
    search(
        earlier,
        &target,
        ("should have reached the target before the last move", !work.sides.has_anonymous_copies()),
        &mut used,
        &mut found,
    )
    .await?;
    if has_returned {
        let rules_back = work.sides.record_rules_back(&entry.remote_topic);
        let (are_rules_known, rules_back) = (rules_back.is_some(), rules_back.unwrap_or_default());
        let source = logs.source.clone().only_left_out().copied_with(&rules_back);
        let returned = Marks::new(&source, from..to, &rules, work.pace);
        search(
            returned,
            &target.with_record_rules(rules_back, false),
            ("came from the target", are_rules_known),
            &mut used,
            &mut found,
        )
        .await?;
    }
    *entry = found;
    Ok(())
}

/// Whether the target has all records of these source offsets somewhere.
pub(super) async fn has_all(pace: &Pace, logs: &Logs, offsets: Range<i64>) -> Result<bool, LogError> {
    let (target, mut entry) =
        (logs.target.clone().complete_at(0..i64::MAX), PartitionVerification::default());
    let wanted = Marks::new(&logs.source, offsets, &logs.rules, pace);
    search(wanted, &target, ("were copied", true), &mut UsedRecords::default(), &mut entry).await?;
    Ok(entry.tally.differences.records() == 0 && entry.not_compared.is_empty())
}

/// `origin` describes the wanted records for a person.
async fn search(
    mut wanted: Marks<'_>,
    target: &Log,
    (origin, are_rules_known): (&str, bool),
    used: &mut UsedRecords,
    entry: &mut PartitionVerification,
) -> Result<(), LogError> {
    let mut presence = Presence::new(wanted.rules.known.clone(), entry.tally.clone());
    presence.swap_used(used);
    let mut left_out = Vec::new();
    wanted.fill(&mut presence).await?;
    for _ in 0..MOST_PASSES {
        if presence.is_idle() {
            break;
        }
        let offsets =
            target.offset(ListOffsetsAt::Earliest).await?..target.offset(ListOffsetsAt::Latest).await?;
        let mut present = Marks::new(target, offsets.clone(), wanted.rules, wanted.pace);
        presence.begin_pass();
        while !presence.is_idle()
            && let Some(record) = present.next().await?
        {
            presence.on_target_record(record);
            wanted.fill(&mut presence).await?;
        }
        let (doubt, cause) = match are_rules_known {
            true => (
                (present.offsets.start > 0).then_some(Doubt::DeletedStart),
                "the start of its log was deleted",
            ),
            false => (Some(Doubt::UnknownRules), "they were deleted there, or another flow has edited them"),
        };
        left_out.extend(presence.end_pass(offsets.end, doubt).map(|(first, last)| {
            format!("records among the source offsets {first} to {last} {origin}, and were not found there: {cause}")
        }));
        wanted.fill(&mut presence).await?;
    }
    presence.swap_used(used);
    let (tally, undecided) = presence.finish();
    left_out.extend(undecided.map(|first| {
        format!("too many records that {origin} were not found there, so the search for them ended at source offset {first}")
    }));
    entry.tally = tally;
    left_out.into_iter().for_each(|reason| entry.leave_out(reason));
    Ok(())
}

/// The records of a range of offsets, one by one.
struct Marks<'a> {
    log: &'a Log,
    /// Its start moves if retention overtakes the reading.
    offsets: Range<i64>,
    reading: Reading<'a>,
    read: VecDeque<Mark>,
    rules: &'a Rules,
    pace: &'a Pace,
}

impl<'a> Marks<'a> {
    fn new(log: &'a Log, offsets: Range<i64>, rules: &'a Rules, pace: &'a Pace) -> Self {
        Self {
            log,
            reading: log.read(offsets.start, offsets.end),
            offsets,
            read: VecDeque::new(),
            rules,
            pace,
        }
    }

    async fn next(&mut self) -> Result<Option<Mark>, LogError> {
        while self.read.is_empty() {
            let fetched = self.reading.next().await;
            if let Err(LogError::Deleted { offset, .. }) = fetched {
                self.offsets.start = self.log.offset(ListOffsetsAt::Earliest).await?.max(offset + 1);
                self.reading = self.log.read(self.offsets.start, self.offsets.end);
                continue;
            }
            let Some((batches, bytes)) = fetched? else { break };
            for batch in batches {
                let marks = marks(&batch, self.rules)
                    .map_err(|error| self.log.wrong(batch.header().base_offset, error))?;
                self.read.extend(marks.into_iter().filter(|mark| self.offsets.contains(&mark.offset)));
            }
            self.pace.after(bytes).await;
        }
        Ok(self.read.pop_front())
    }

    async fn fill(&mut self, presence: &mut Presence) -> Result<(), LogError> {
        while presence.has_room()
            && let Some(record) = self.next().await?
        {
            presence.want(record);
        }
        Ok(())
    }
}
