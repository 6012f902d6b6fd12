//! Drops, exports or replays the records that the source accepted and Strait had not yet copied.

use std::collections::BTreeSet;
use std::sync::Arc;

use strait_failover::operation::{Direction, OperationKind, Unsent};
use strait_failover::outdated_values::{OutdatedUnsent, OutdatedValues};
use strait_failover::repair::Repair;
use strait_failover::report::{Findings, UnsentPartition};
use strait_failover::settlement::{Settlement, UnsentRecords};
use strait_failover::way_back::WayBack;
use strait_replicator_core::copy::{Loss, StateName};

use super::deleted_topics::{begin_recreated, mark_leftovers};
use super::export::export;
use super::late_batches::rule_out_late_batches;
use super::outcome::{Done, NotDone, Tried, changed, unchanged};
use super::progress::{Leg, Offsets, Place, named, places_of, read_each, read_from};
use super::resumption::pass_returned;
use super::starting::Starting;
use super::steps::Steps;
use super::waiting::{Waiting, counted};
use crate::failover::pair::SWITCH_POINT;

/// The most ranges that a replay leaves out because their keys have newer values. Each is an entry of the ledger.
const MOST_OUTDATED_RANGES: usize = 10_000;
const CLEANUP_POLICY: &str = "cleanup.policy";

/// A partition with the first and last offset of a range.
type SkippedRange = (Place, i64, i64);

/// Does what `--unsent` says, as far as an abort can still take it back.
pub(super) async fn settle(steps: &Steps, findings: &mut Findings) -> Tried {
    let direction = steps.asked.kind.leaves().other().outgoing();
    let leg = &steps.leg(direction).await?;
    let unsent = &match (direction, findings.unsent.clone()) {
        (Direction::Forward, Some(counted)) => counted,
        (Direction::Forward, None) => {
            return unchanged(
                "the source has no records to drop, export or replay; it is not known how many it has lost",
            );
        }
        (Direction::Back, _) => {
            let waiting = Waiting::at(steps)?;
            findings.unsent_at_target = Some(waiting.records());
            if leaves_records_out(steps, leg, &waiting.moving).await? {
                rule_out_late_batches(leg, waiting.counted_at_ms).await?;
            }
            waiting.moving
        }
    };
    let records: u64 = unsent.iter().map(|one| one.records).sum();
    match settlement(steps, leg, unsent).await? {
        Settlement::Nothing => {
            unchanged("all records reached the target, so there are none to drop, export or replay")
        }
        Settlement::Drop => unchanged(format!(
            "{records} records will not be copied; `strait status losses` lists them after the {}",
            steps.asked.kind.as_str()
        )),
        Settlement::Export => {
            unchanged(format!("{records} records are in {}", export(steps, leg, unsent).await?.join(", ")))
        }
        Settlement::ReplayNow => replay(steps, leg, findings).await,
        Settlement::ReplayWhenClosed => changed(format!(
            "{records} records will be replayed after writes to the target are blocked, because some topics are compacted"
        )),
        Settlement::ReplayAfterMove => {
            // This fails if too many ranges are outdated, while the move can still be aborted.
            outdated_ranges(steps, direction, ranges_of(unsent)).await?;
            unchanged(format!("{records} records will be copied when {} resumes", leg.flow.id()))
        }
    }
}

async fn examine(steps: &Steps, leg: &Leg, unsent: &[UnsentPartition]) -> Result<UnsentRecords, NotDone> {
    let count = unsent.iter().map(|one| one.records).sum();
    let (context, opposite) = (&steps.context, leg.flow.reversed().id());
    Ok(UnsentRecords {
        count,
        keeps_offsets: unsent.iter().any(|one| leg.flow.keeps_offsets(&one.topic)),
        is_compacted: count > 0
            && steps.asked.options.unsent == Unsent::Replay
            && has_compacted(leg, unsent).await?,
        // Behind such copies, a flow resumes at the switch point. It would pass the records that it has not replayed by then.
        is_among_anonymous_copies: context
            .applied_flow(&opposite)
            .is_some_and(|opposite| !opposite.has_producer_id())
            && (context.control.has_derived_flow(&leg.flow)
                || !leg.flow.has_producer_id()
                    && steps.reverse_for(&steps.flow()?).await?.way_back == WayBack::Inverse),
        can_copy_during_move: steps.asked.kind == OperationKind::Failback && leg.flow.has_producer_id(),
    })
}

async fn settlement(steps: &Steps, leg: &Leg, unsent: &[UnsentPartition]) -> Result<Settlement, NotDone> {
    examine(steps, leg, unsent).await?.settlement(steps.asked.options.unsent).map_err(NotDone::lasting)
}

/// Replays what `settle` has put off until the target is closed.
pub(super) async fn replay_compacted(
    steps: &Steps,
    findings: &mut Findings,
) -> Result<Option<Done>, NotDone> {
    if steps.asked.options.unsent != Unsent::Replay || unsent_of(findings).is_empty() {
        return Ok(None);
    }
    let leg = &steps.leg(Direction::Forward).await?;
    match settlement(steps, leg, unsent_of(findings)).await? {
        Settlement::ReplayWhenClosed => replay(steps, leg, findings).await.map(Some),
        _ => Ok(None),
    }
}

/// Enters the unsent records into the ledger that lie before a flow's first positions. With equal offsets it cannot begin earlier.
pub(super) async fn record_passed(
    steps: &Steps,
    Starting { leg, resting, .. }: &Starting,
    first_positions: &Offsets,
    findings: &mut Findings,
) -> Result<(), NotDone> {
    let id = leg.flow.id();
    let mut passed = match resting.is_settled {
        true => ranges_of(unsent_of(findings)),
        false => ranges_of(&counted(&steps.context, &id)),
    };
    if passed.is_empty()
        && !resting.is_settled
        && !first_positions.is_empty()
        && steps.context.control.role(&id).unsent_records > Some(0)
    {
        findings.note(format!("the ledger of {id} may lack records that stay at {} only, because the report that counted them is missing or damaged", leg.flow.source));
    }
    passed.retain(|(place, _, last)| first_positions.get(place) > Some(last));
    if passed.is_empty() {
        return Ok(());
    }
    findings.note(format!(
        "some records from before an earlier failover stay at {} only; `strait status {id} losses` lists them",
        leg.flow.source
    ));
    skip(leg, passed).await
}

/// Whether `--unsent` may make the flow skip some of these records.
pub(super) async fn leaves_records_out(
    steps: &Steps,
    leg: &Leg,
    unsent: &[UnsentPartition],
) -> Result<bool, NotDone> {
    Ok(examine(steps, leg, unsent).await?.may_be_left_out(steps.asked.options.unsent))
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

/// Lets the flow copy the records to the end of their remote partitions, and stops it again. A topic that was deleted at the target stays
/// deleted, so its unsent records stay in the original.
async fn replay(steps: &Steps, leg: &Leg, findings: &mut Findings) -> Tried {
    let copied = BTreeSet::from_iter(leg.listed_topics().await?);
    let unsent =
        &Vec::from_iter(unsent_of(findings).iter().filter(|one| copied.contains(&one.topic)).cloned());
    let ends: Offsets = unsent.iter().map(|one| (place_of(one), one.last_offset + 1)).collect();
    // Until the repair has ended, the stored positions refer to records that the source has lost.
    let is_repairing =
        steps.pending_repair()?.is_some_and(|repair| ends.keys().any(|place| repair.damage(place).is_some()));
    let left: i64 = leg.behind(&steps.context, &ends).await?.values().sum();
    if left > 0 || is_repairing {
        let prepare = async || {
            steps.finish_repair().await?;
            mark_leftovers(steps, findings).await?;
            pass_returned(steps, Direction::Forward, findings).await?;
            skip_outdated(leg, outdated_ranges(steps, Direction::Forward, ranges_of(unsent)).await?, findings)
                .await
        };
        steps.start_forward(prepare).await?;
        let reason = format!("{left} offsets are still to be copied to {}", leg.flow.target);
        return Err(NotDone::not_yet(reason).at(i64::MAX - left));
    }
    steps.stop_forward().await?;
    steps.offset_maps.forget().await;
    let (records, target) = (unsent.iter().map(|one| one.records).sum::<u64>(), &leg.flow.target);
    changed(match has_compacted(leg, unsent).await? {
        false => format!("{records} records were appended at {target}"),
        true => format!(
            "{records} records were appended at {target}, except those whose keys have \
             newer values there, which `strait status losses -o json` lists"
        ),
    })
}

/// The unsent records of a starting flow are at the active cluster now, so it copies them. This enters the exceptions into its ledger: the
/// records that the user has dropped or exported, and those whose keys have newer values at its target. It happens only after clients have
/// moved, so an aborted move has decided nothing.
pub(super) async fn skip_unsent(
    steps: &Steps,
    starting: &Starting,
    findings: &mut Findings,
) -> Result<(), NotDone> {
    let Starting { leg, opened, resting, direction, .. } = starting;
    let source = &leg.flow.source;
    // The count of a failback is complete. Otherwise any offset before the move may be unsent.
    let mut unsent = match resting.is_settled {
        true => ranges_of(unsent_of(findings)),
        false => {
            let places = places_of(&leg.source, &leg.topics().await?).await;
            Vec::from_iter(
                places
                    .into_iter()
                    .filter_map(|place| opened.end_of(&place.0, place.1).map(|end| (place, 0, end - 1))),
            )
        }
    };
    // A promote relies on the count of an earlier reverse, and a switch point on its topic id. Either may describe an earlier topic.
    let listed = leg.source.metadata().await;
    let is_of_present_topic = |(topic, _): &&Place| {
        let ids = opened.topic_id(topic).zip(listed.topics.get(topic));
        resting.is_settled
            || steps.asked.kind != OperationKind::Promote
                && ids.is_some_and(|(id, topic)| *id == topic.id.to_string())
    };
    begin_recreated(
        &steps.context,
        leg,
        unsent.iter().map(|(place, ..)| place).filter(is_of_present_topic).collect(),
    )
    .await?;
    let leaves_all_out = matches!(steps.asked.options.unsent, Unsent::Drop | Unsent::Export)
        || steps.gets_anonymous_copies(leg);
    if leaves_all_out && (resting.is_settled || steps.asked.kind == OperationKind::Promote) {
        let dropped = match resting.is_settled {
            true => unsent.clone(),
            false => {
                let waiting = Waiting::at(steps)?;
                findings.note_gaps(waiting.is_incomplete.then(|| format!(
                    "some records exist only at {source} and may not be copied. The ledger does not list them, because the report that \
                     counted them is missing or damaged"
                )));
                ranges_of(&waiting.moving)
            }
        };
        let places = BTreeSet::from_iter(dropped.iter().map(|(place, ..)| place));
        unsent.retain(|(place, ..)| !places.contains(place));
        skip(leg, dropped).await?;
    }
    let positions = leg.stored_as(|position| position.source_offset).await?;
    unsent.retain_mut(|(place, first, last)| {
        *first = positions.get(place).map_or(*first, |position| *position.max(first));
        // A refill brings the newer values too, in their order.
        let home = (leg.remote_topic(&place.0), place.1);
        first <= last && starting.refill().is_none_or(|repair| repair.damage(&home).is_none())
    });
    skip_outdated(leg, outdated_ranges(steps, *direction, unsent).await?, findings).await
}

async fn skip_outdated(
    leg: &Leg,
    outdated: Vec<SkippedRange>,
    findings: &mut Findings,
) -> Result<(), NotDone> {
    if !outdated.is_empty() {
        let offsets: i64 = outdated.iter().map(|(_, first, last)| last - first + 1).sum();
        findings.note(format!(
            "some records from before an earlier failover are not copied, because their keys have newer values at {}; \
             `strait status {} losses -o json` lists their offsets ({offsets} in all)",
            leg.flow.target,
            leg.flow.id()
        ));
    }
    leg.record_losses(StateName::Refused, outdated, Loss::superseded).await
}

/// A source that lost its tail may have accepted newer values since, which are unsent. The refill leaves out the lost records with their keys.
pub(super) async fn skip_outdated_refill(
    steps: &Steps,
    repair: &Repair,
    findings: &mut Findings,
) -> Result<(), NotDone> {
    let point = steps.switch_point()?;
    let mut damaged = Vec::from_iter(
        unsent_of(findings).iter().filter_map(|one| Some((place_of(one), repair.damage(&place_of(one))?))),
    );
    if damaged.is_empty() {
        return Ok(());
    }
    let (leg, back) = (&steps.leg(Direction::Forward).await?, &steps.leg(Direction::Back).await?);
    let compacted =
        compacted_topics(leg, damaged.iter().map(|((topic, _), _)| topic.clone()).collect()).await?;
    damaged.retain(|((topic, _), _)| compacted.contains(topic));
    let (mut comparable, mut unknown) = (Vec::new(), Offsets::new());
    for (place, damage) in damaged {
        match point.end_of(&leg.remote_topic(&place.0), place.1).filter(|_| !steps.gets_anonymous_copies(leg))
        {
            Some(moved_at) => comparable.push((place, damage, moved_at)),
            None => _ = unknown.insert(place, damage.lost_from),
        }
    }
    if !unknown.is_empty() {
        findings.note_gap(format!("the refill may put older values behind unsent ones at {}, because Strait cannot tell which are newer from these offsets on: {}", leg.flow.source, named(&unknown)));
    }
    let copies = &Arc::new(leg.producers_at_source().await?);
    let ranges = read_each(comparable, |(place, damage, moved_at)| {
        let remote = (leg.remote_topic(&place.0), place.1);

        async move {
            let mut outdated = OutdatedValues::default();
            read_from(
                &leg.copied_reader(&place).committed().without(copies.clone()),
                damage.lost_from,
                |record| {
                    outdated.add_newer(&record);
                    true
                },
            )
            .await?;
            read_from(&leg.target_reader(&place).committed(), damage.refill_from, |record| {
                if record.offset < moved_at {
                    outdated.add_older(&record);
                }
                record.offset < moved_at && outdated.ranges().len() <= MOST_OUTDATED_RANGES
            })
            .await?;
            Ok(Vec::from_iter(outdated.ranges().iter().map(|(first, last)| (remote.clone(), *first, *last))))
        }
    });
    let (ranges, source) = (ranges.await?.concat(), &leg.flow.source);
    if ranges.len() > MOST_OUTDATED_RANGES {
        findings.note_gap(format!("the refill puts older values behind unsent ones at {source}, because it leaves out at most {MOST_OUTDATED_RANGES} ranges"));
        return Ok(());
    }
    if !ranges.is_empty() {
        findings.note(format!("the refill leaves out records whose keys have newer values at {source}; `strait status {} losses -o json` lists them", back.flow.id()));
    }
    back.record_losses(StateName::Refused, ranges, Loss::superseded).await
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
        let (remote, mut outdated) = (leg.remote_topic(&place.0), OutdatedUnsent::default());
        let source = leg.copied_reader(&place).committed().without(copies_at_source.clone());
        read_from(&source, first_offset, |record| {
            if record.offset <= last_offset {
                outdated.add_unsent(&record);
            }
            record.offset < last_offset
        })
        .await?;
        if !outdated.has_keys() {
            return Ok(Vec::new());
        }
        // Records before the switch point may be unsent ones of an even earlier failover.
        let copied_until = stored.get(&place).map(|position| position.target_offset);
        let from = point.end_of(&remote, place.1).or(copied_until);
        let target = leg.target_reader(&place).committed().without(copies_at_target.clone());
        read_from(&target, from.unwrap_or(0), |record| {
            outdated.add_newer(&record);
            true
        })
        .await?;
        Ok(Vec::from_iter(outdated.ranges().into_iter().map(|(first, last)| (place.clone(), first, last))))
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

/// Enters ranges into the ledger, as `strait repair skip` does. The flow reads there what to leave out when it starts.
async fn skip(leg: &Leg, ranges: Vec<SkippedRange>) -> Result<(), NotDone> {
    leg.record_losses(StateName::Refused, ranges, Loss::accepted).await
}
