//! Drops, exports or replays the records that the source accepted and Strait had not yet copied.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use strait_failover::operation::{Direction, OperationKind, Unsent};
use strait_failover::report::{Findings, UnsentPartition};
use strait_replicator_core::copy::StateName;

use super::export::export;
use super::late_batches::rule_out_late_batches;
use super::outcome::{Done, NotDone, Tried, changed, unchanged};
use super::progress::{Leg, Offsets, Place, places_of, read_each, read_from};
use super::resumption::pass_returned;
use super::steps::Steps;
use super::waiting::Waiting;
use crate::failover::pair::SWITCH_POINT;

/// The most ranges that a replay leaves out because their keys have newer values. Each is an entry of the ledger.
const MOST_OUTDATED_RANGES: usize = 10_000;
const CLEANUP_POLICY: &str = "cleanup.policy";

/// A partition with the first and last offset of a range.
type SkippedRange = (Place, i64, i64);

/// Does what `--unsent` says, as far as an abort can still take it back.
pub(super) async fn settle(steps: &Steps, findings: &mut Findings) -> Tried {
    let (unsent, records) = (unsent_of(findings), findings.unsent_records().unwrap_or(0));
    if findings.unsent_records().is_none() {
        return unchanged(
            "the source has no records to drop, export or replay; it is not known how many it has lost",
        );
    }
    if records == 0 {
        return unchanged("all records reached the target, so there are none to drop, export or replay");
    }
    let leg = steps.leg(Direction::Forward).await?;
    match steps.asked.options.unsent {
        Unsent::Ask => Err(NotDone::lasting(format!(
            "{records} records never reached the target; repeat the failback with `--unsent drop`, `export` or `replay`"
        ))),
        Unsent::Drop => unchanged(format!(
            "{records} records will not be copied; `strait flow losses` lists them after the failback"
        )),
        Unsent::Export => {
            let topics = export(steps, &leg, unsent).await?;
            unchanged(format!("{records} records are in {}", topics.join(", ")))
        }
        Unsent::Replay if let Err(refusal) = check_replayable(steps, &leg, unsent) => Err(refusal),
        Unsent::Replay if replays_last(steps)? => put_off_replay(steps, Direction::Forward, unsent).await,
        Unsent::Replay if !has_compacted(&leg, unsent).await? => replay(steps, &leg, findings).await,
        Unsent::Replay => changed(format!(
            "{records} records will be replayed after writes to the target are blocked, because some topics are compacted"
        )),
    }
}

/// The same in a promote, for the records that are [`Waiting`] at the target. The way back does the rest when it starts.
pub(super) async fn settle_waiting(steps: &Steps, findings: &mut Findings) -> Tried {
    let waiting = Waiting::at(steps)?;
    findings.unsent_at_target = Some(waiting.records());
    let (back, choice, records) =
        (steps.leg(Direction::Back).await?, steps.asked.options.unsent, waiting.records());
    if leaves_records_out(steps, &back, &waiting.moving).await? {
        rule_out_late_batches(&back, waiting.counted_at_ms).await?;
    }
    match choice {
        Unsent::Export if records > 0 => unchanged(format!(
            "{records} records are in {}",
            export(steps, &back, &waiting.moving).await?.join(", ")
        )),
        Unsent::Drop | Unsent::Export => unchanged(format!("{records} records will not be copied")),
        Unsent::Ask | Unsent::Replay => {
            check_replayable(steps, &back, &waiting.moving)?;
            put_off_replay(steps, Direction::Back, &waiting.moving).await
        }
    }
}

fn check_replayable(steps: &Steps, leg: &Leg, unsent: &[UnsentPartition]) -> Result<(), NotDone> {
    if !unsent.is_empty() && steps.gets_anonymous_copies(leg) {
        return Err(NotDone::lasting(
            "a replay would also bring back the copies of a flow with `delivery = \"at_least_once\"`; use `--unsent export` or `drop`",
        ));
    }
    match unsent.iter().any(|one| leg.flow.keeps_offsets(&one.topic)) {
        true => Err(NotDone::lasting(
            "a replay would give records other offsets in topics with `offsets = \"same\"`; use `--unsent export` or `drop`",
        )),
        false => Ok(()),
    }
}

/// Leaves the replay to the flow. This fails if too many ranges are outdated, while the move can still be aborted.
async fn put_off_replay(steps: &Steps, direction: Direction, unsent: &[UnsentPartition]) -> Tried {
    outdated_ranges(steps, direction, ranges_of(unsent)).await?;
    let records: u64 = unsent.iter().map(|one| one.records).sum();
    unchanged(format!(
        "{records} records will be copied when {} resumes",
        steps.flow_of(direction).await?.id()
    ))
}

/// Replays what `settle` has put off. Only while the target accepts no writes is it known which keys have newer values there.
pub(super) async fn replay_compacted(
    steps: &Steps,
    findings: &mut Findings,
) -> Result<Option<Done>, NotDone> {
    if steps.asked.options.unsent != Unsent::Replay || unsent_of(findings).is_empty() || replays_last(steps)?
    {
        return Ok(None);
    }
    let leg = steps.leg(Direction::Forward).await?;
    if !has_compacted(&leg, unsent_of(findings)).await? {
        return Ok(None);
    }
    replay(steps, &leg, findings).await.map(Some)
}

/// The reverse flow would take copies without a producer id for new records, so they are replayed only after it has stopped.
fn replays_last(steps: &Steps) -> Result<bool, NotDone> {
    Ok(steps.asked.options.unsent == Unsent::Replay && !steps.configured_flow()?.has_producer_id())
}

/// Enters dropped and exported records into the ledger, so that the flow leaves them out. This happens only after the source
/// was opened, so an aborted failback has decided nothing.
pub(super) async fn record_dropped(steps: &Steps, findings: &Findings) -> Result<(), NotDone> {
    let unsent = ranges_of(unsent_of(findings));
    let ranges = match steps.asked.options.unsent {
        Unsent::Drop | Unsent::Export => unsent,
        _ if !unsent.is_empty() && replays_last(steps)? => {
            outdated_ranges(steps, Direction::Forward, unsent).await?
        }
        _ => return Ok(()),
    };
    skip(&steps.leg(Direction::Forward).await?, ranges).await
}

/// Whether `--unsent` may make the flow skip some of these records.
pub(super) async fn leaves_records_out(
    steps: &Steps,
    leg: &Leg,
    unsent: &[UnsentPartition],
) -> Result<bool, NotDone> {
    Ok(!unsent.is_empty()
        && match steps.asked.options.unsent {
            Unsent::Ask => false,
            Unsent::Drop | Unsent::Export => true,
            Unsent::Replay => has_compacted(leg, unsent).await?,
        })
}

fn unsent_of(findings: &Findings) -> &[UnsentPartition] {
    findings.unsent.as_deref().unwrap_or_default()
}

fn ranges_of(unsent: &[UnsentPartition]) -> Vec<SkippedRange> {
    unsent.iter().map(|one| (place_of(one), one.first_offset, one.last_offset)).collect()
}

fn place_of(unsent: &UnsentPartition) -> Place {
    (unsent.topic.clone(), unsent.partition)
}

/// Lets the flow copy the records to the end of their remote partitions, and stops it again.
async fn replay(steps: &Steps, leg: &Leg, findings: &mut Findings) -> Tried {
    let unsent = &unsent_of(findings).to_vec();
    let ends: Offsets = unsent.iter().map(|one| (place_of(one), one.last_offset + 1)).collect();
    // Until the repair has ended, the stored positions refer to records that the source has lost.
    let is_repairing =
        steps.pending_repair()?.is_some_and(|repair| ends.keys().any(|place| repair.damage(place).is_some()));
    let left: i64 = leg.behind(&steps.context, &ends).await?.values().sum();
    if left > 0 || is_repairing {
        let prepare = async || {
            steps.finish_repair().await?;
            pass_returned(steps, Direction::Forward, findings).await?;
            skip(leg, outdated_ranges(steps, Direction::Forward, ranges_of(unsent)).await?).await
        };
        steps.start_forward(prepare).await?;
        let reason = format!("{left} offsets are still to be copied to {}", leg.flow.target);
        return Err(NotDone::not_yet(reason).at(i64::MAX - left));
    }
    steps.stop_forward().await?;
    steps.offset_maps.forget().await;
    let (records, target) = (findings.unsent_records().unwrap_or(0), &leg.flow.target);
    changed(match has_compacted(leg, unsent).await? {
        false => format!("{records} records were appended at {target}"),
        true => format!(
            "{records} records were appended at {target}, except those whose keys have \
             newer values there, which `strait flow losses` lists"
        ),
    })
}

/// Prepares a reverse flow that a failover once stopped. Its unsent records are at the active cluster now, so they are copied, except
/// for those that the user has dropped and those whose keys have newer values at its target.
pub(super) async fn skip_outdated_back(steps: &Steps, findings: &mut Findings) -> Result<(), NotDone> {
    let (back, point) = (steps.leg(Direction::Back).await?, steps.switch_point()?);
    let (stored, mut places) = (back.stored().await?, places_of(&back.source, &back.topics().await?).await);
    if steps.asked.kind == OperationKind::Promote
        && (matches!(steps.asked.options.unsent, Unsent::Drop | Unsent::Export)
            || steps.gets_anonymous_copies(&back))
    {
        let Waiting { moving: dropped, is_incomplete, .. } = Waiting::at(steps)?;
        if is_incomplete {
            findings.note_gap(format!(
                "some records exist only at {} and may not be copied. The ledger does not list them, because the report that \
                 counted them is missing or damaged",
                back.flow.source
            ));
        }
        let settled = BTreeSet::from_iter(dropped.iter().map(place_of));
        places.retain(|place| !settled.contains(place));
        skip(&back, ranges_of(&dropped)).await?;
    }
    let unsent = places.into_iter().filter_map(|place| {
        let from = stored.get(&place).map_or(0, |position| position.source_offset);
        let reopened_at = point.end_of(&place.0, place.1).filter(|end| *end > from)?;
        Some((place, from, reopened_at - 1))
    });
    let ranges = outdated_ranges(steps, Direction::Back, unsent.collect()).await?;
    if !ranges.is_empty() {
        let (id, target) = (back.flow.id(), &back.flow.target);
        findings.note(format!("some records from before an earlier failover are not copied, because their keys have newer values at {target}; \
             `strait flow losses {id}` lists them"));
    }
    skip(&back, ranges).await
}

async fn has_compacted(leg: &Leg, unsent: &[UnsentPartition]) -> Result<bool, NotDone> {
    Ok(!compacted_topics(leg, unsent.iter().map(|one| one.topic.clone()).collect()).await?.is_empty())
}

pub(super) async fn compacted_topics(
    leg: &Leg,
    topics: BTreeSet<String>,
) -> Result<BTreeSet<String>, NotDone> {
    let existing = leg.source.refresh(None).await.map_err(|error| leg.source_failed(&error))?;
    let topics = Vec::from_iter(topics.into_iter().filter(|topic| existing.topics.contains_key(topic)));
    let described = leg.source.describe_some_topic_configs(&topics, &[CLEANUP_POLICY]).await;
    let mut compacted = BTreeSet::new();
    for (topic, configs) in described.map_err(|error| leg.source_failed(&error))? {
        let configs = configs
            .map_err(|error| NotDone::not_yet(format!("failed to read the configs of {topic}: {error}")))?;
        let mut policies =
            configs.iter().filter(|config| config.name == CLEANUP_POLICY).flat_map(|config| &config.value);
        if policies.any(|policy| policy.contains("compact")) {
            compacted.insert(topic);
        }
    }
    Ok(compacted)
}

/// The unsent records of compacted topics whose keys applications have written at the target since the failover.
async fn outdated_ranges(
    steps: &Steps,
    direction: Direction,
    mut unsent: Vec<SkippedRange>,
) -> Result<Vec<SkippedRange>, NotDone> {
    let leg = &steps.leg(direction).await?;
    let compacted =
        compacted_topics(leg, unsent.iter().map(|((topic, _), ..)| topic.clone()).collect()).await?;
    let point = &steps.context.control.document(&leg.flow.id(), SWITCH_POINT)?.unwrap_or_default();
    let remote_topics =
        leg.target.refresh(None).await.map_err(|error| NotDone::at_cluster(&leg.flow.target, &error))?;
    let copies_at_source = &Arc::new(leg.producers_at_source().await?);
    let copies_at_target = &Arc::new(steps.leg(direction.opposite()).await?.producers_at_source().await?);
    let stored = &leg.stored().await?;
    unsent.retain(|((topic, partition), ..)| {
        let remote = remote_topics.topics.get(&leg.remote_topic(topic));
        compacted.contains(topic) && remote.is_some_and(|remote| remote.partitions.contains_key(partition))
    });
    let ranges = read_each(unsent, |(place, first_offset, last_offset)| async move {
        let (remote, mut records) = (leg.remote_topic(&place.0), Vec::new());
        let source = leg.copied_reader(&place).committed().without(copies_at_source.clone());
        read_from(&source, first_offset, |record| {
            // A copy of the key, because the record shares the memory of its whole batch.
            records.push((record.offset, record.key.map(|key| key.to_vec())));
            record.offset < last_offset
        })
        .await?;
        records.retain(|(offset, _)| *offset <= last_offset);
        if records.is_empty() {
            return Ok(Vec::new());
        }
        let mut current: HashSet<&[u8]> = records.iter().filter_map(|(_, key)| key.as_deref()).collect();
        // Records before the switch point may be unsent ones of an even earlier failover.
        let copied_until = stored.get(&place).map(|position| position.target_offset);
        let from = point.end_of(&remote, place.1).or(copied_until);
        let target = leg.target_reader(&place).committed().without(copies_at_target.clone());
        read_from(&target, from.unwrap_or(0), |record| {
            if let Some(key) = record.key {
                current.remove(&key[..]);
            }
            true
        })
        .await?;
        let is_outdated = |key: &Option<Vec<u8>>| key.as_deref().is_some_and(|key| !current.contains(key));
        let runs = records.chunk_by(|one, next| is_outdated(&one.1) == is_outdated(&next.1));
        let outdated = runs.filter(|run| is_outdated(&run[0].1));
        Ok(Vec::from_iter(outdated.map(|run| (place.clone(), run[0].0, run[run.len() - 1].0))))
    });
    let ranges: Vec<SkippedRange> = ranges.await?.concat();
    if ranges.len() > MOST_OUTDATED_RANGES {
        return Err(NotDone::lasting(format!(
            "{} ranges of unsent records have keys with newer values, and a replay leaves out at most {MOST_OUTDATED_RANGES}; use `--unsent export`",
            ranges.len()
        )));
    }
    Ok(ranges)
}

/// Enters ranges into the ledger, as `strait flow topic skip` does. The flow reads there what to leave out when it starts.
async fn skip(leg: &Leg, ranges: Vec<SkippedRange>) -> Result<(), NotDone> {
    leg.record_losses(StateName::Refused, ranges).await
}
