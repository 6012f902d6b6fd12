//! Keeps track of the offsets that the opposite flow appends to the source of a resting flow. `strait-failover` has the rule.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use strait_client::{IsolationLevel, Metadata};
use strait_failover::operation::{Direction, OperationKind};
use strait_failover::returned_range::{AnonymousCopies, AnonymousRange, CopyEnd, ReturnedRange};
use strait_failover::topic_set::TopicSet;
use strait_replicator_flow::flow::Direction::ToTarget;
use strait_replicator_flow::partition_reader::{Leader, PartitionReader, first_in};
use tokio::time::{Instant, timeout};

use super::outcome::NotDone;
use super::progress::{Leg, Offsets, Place, READ_AT_ONCE, places_of, read_each, selection_of, starts_at};
use super::steps::Steps;
use crate::control::Document;
use crate::failover::FailoverContext;
use crate::failover::records::NO_PRODUCER_ID;
use crate::periodic::Periodic;
use crate::wait::Wait;

/// By topic: its id, and the range of each partition.
type Stored = BTreeMap<String, (String, BTreeMap<i32, ReturnedRange>)>;

/// It is stored at the cluster whose logs it describes, so that it is lost or restored together with them.
const RANGES: &Document<Stored> = &Document::new("returned-ranges");
/// The pause between two rounds grows with the size of the document that they write.
const INTERVAL: Duration = Duration::from_secs(10);
const INTERVAL_PER_PARTITION: Duration = Duration::from_millis(10);
/// A round of a large flow reads all of its positions, even if it finds no range. This grows with the flow, and is added to the pause.
const INTERVAL_OF_LARGE_FLOW: Duration = Duration::from_secs(40);
/// A round reads one partition for at most this long, and the next round continues there.
const READING_LIMIT: Duration = Duration::from_secs(10);
const ROUND_LIMIT: Duration = Duration::from_secs(30 * 60);
/// How long a move waits for the opposite flow to store the position that it has reached.
const POSITION_WAIT: Duration = Duration::from_secs(2);
const POSITION_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// A probe takes one round trip and the memory of one batch.
const PROBED_AT_ONCE: usize = 4 * READ_AT_ONCE;

/// The partitions of a flow's source to which the opposite flow has written beyond the flow's position.
struct Ranges<'a> {
    leg: &'a Leg,
    partitions: BTreeMap<Place, (ReturnedRange, CopyEnd)>,
    /// The producer ids whose batches the flow drops.
    returning: Arc<BTreeSet<i64>>,
    /// Has the ids of the topics that the ranges describe.
    metadata: Arc<Metadata>,
}

impl<'a> Ranges<'a> {
    /// The stored ranges, extended as far as the positions of the opposite flow allow.
    async fn load(steps: &Steps, leg: &'a Leg, opposite: &Leg) -> Result<Self, NotDone> {
        let (stored, positions) = (stored(&steps.context, leg), leg.stored().await?);
        let (copies, log_ends, metadata) =
            (opposite.stored().await?, leg.ends_to_copy().await?, leg.source.metadata().await);
        let repair = steps.pending_repair_of(&leg.flow.id())?;
        let partitions = copies.into_iter().filter_map(|((topic, partition), copied)| {
            let place = (opposite.remote_topic(&topic), partition);
            let topic_id = metadata.topics.get(&place.0)?.id;
            let position = positions.get(&place).filter(|position| position.source_topic_id == topic_id);
            let lost_from =
                repair.as_ref().and_then(|repair| repair.damage(&place)).map(|damage| damage.lost_from);
            let position = lost_from.or(position.map(|position| position.source_offset)).unwrap_or(0);
            let end = copied.target_offset.min(*log_ends.get(&place)?);
            let end = CopyEnd::new(end, copied.total_sequence().filter(|_| end >= copied.target_offset));
            let known = stored
                .get(&place.0)
                .filter(|(id, _)| *id == topic_id.to_string())
                .and_then(|(_, ranges)| ranges.get(&partition));
            let known = known.filter(|range| (position..=end.offset).contains(&range.offsets().end));
            let mut range = known.copied().unwrap_or(ReturnedRange::at(position));
            range.extend_by_count(end);
            (end.offset > position).then_some((place, (range, end)))
        });
        let partitions = partitions.collect();
        // A flow publishes its producer id before it writes, so this is read after its positions.
        let returning = leg.returning_producers().await?;
        Ok(Self { leg, partitions, returning: Arc::new(returning), metadata })
    }

    /// Reads the records that the flow would copy.
    async fn reader(&self, place: &Place) -> Result<(PartitionReader, Leader), NotDone> {
        let reader = self.leg.source_reader(place).without(self.returning.clone());
        let reader = if IsolationLevel::from(self.leg.flow.isolation) == IsolationLevel::ReadCommitted {
            reader.committed()
        } else {
            reader
        };
        let topic_id = self.metadata.topics.get(&place.0).map(|topic| topic.id);
        let leader = reader.known_leader().await.filter(|leader| Some(leader.topic_id) == topic_id);
        Ok((
            reader,
            leader.ok_or_else(|| NotDone::not_yet(format!("{}-{} has no leader", place.0, place.1)))?,
        ))
    }

    /// Reads the offsets that no count explains, such as those of transactions.
    async fn examine(&mut self) -> Result<(), NotDone> {
        let behind = self.partitions.iter().filter(|(_, (range, end))| range.offsets().end < end.offset);
        let behind = Vec::from_iter(behind.map(|(place, _)| place.clone()));
        let (mut unread, this) = (starts_at(&self.leg.source, &self.leg.flow.source, &behind).await?, &*self);
        for (place, start) in &mut unread {
            *start = this.partitions.get(place).map_or(*start, |(range, _)| range.offsets().end.max(*start));
        }
        let examined = this
            .leg
            .read_each_from(
                this.leg.flow.isolation.into(),
                unread,
                READ_AT_ONCE,
                |(place, start)| async move {
                    let Some((mut range, end)) = this.partitions.get(&place).copied() else {
                        return Ok(None);
                    };
                    if start > range.offsets().end {
                        range = ReturnedRange::at(start);
                    }
                    let ((reader, leader), began) = (this.reader(&place).await?, Instant::now());
                    while range.offsets().end < end.offset && began.elapsed() < READING_LIMIT {
                        let (before, batches) = (
                            range,
                            reader.batches(&leader, range.offsets().end).await.map_err(NotDone::not_yet)?,
                        );
                        for batch in batches.iter().take_while(|batch| batch.next_offset <= end.offset) {
                            range.extend_by_log(
                                batch.next_offset,
                                batch.records.last().map(|record| record.offset),
                                end,
                            );
                        }
                        if range == before {
                            break;
                        }
                    }
                    Ok(Some((place, (range, end))))
                },
            )
            .await?;
        self.partitions.extend(examined.into_iter().flatten());
        Ok(())
    }

    async fn store(&self, context: &FailoverContext) -> Result<(), NotDone> {
        let (flow, metadata, mut ranges) = (&self.leg.flow, &self.metadata, Stored::new());
        for ((name, partition), (range, _)) in &self.partitions {
            let Some(topic) = metadata.topics.get(name) else { continue };
            ranges
                .entry(name.clone())
                .or_insert_with(|| (topic.id.to_string(), BTreeMap::new()))
                .1
                .insert(*partition, *range);
        }
        if ranges == stored(context, self.leg) {
            return Ok(());
        }
        context
            .control
            .write_document_at(&flow.source, &flow.pair_id(), RANGES, &ranges)
            .await
            .map_err(NotDone::not_yet)
    }
}

/// Without the document the log is read instead, so one that is damaged is logged and replaced.
fn stored(context: &FailoverContext, leg: &Leg) -> Stored {
    context.control.intact_document_at(&leg.flow.source, &leg.flow.pair_id(), RANGES).unwrap_or_default()
}

/// The ranges that the source's logs confirm. A log loses records from its end, so the last batch of a range vouches for the others.
pub(super) async fn confirmed(
    steps: &Steps,
    leg: &Leg,
    opposite: Direction,
) -> Result<BTreeMap<Place, Range<i64>>, NotDone> {
    let has_run = steps.asked.kind == OperationKind::Failback || is_copying_back(steps, leg);
    if has_run && opposite == Direction::Back && steps.gets_anonymous_copies(leg) {
        return of_anonymous_copies(steps, leg).await;
    }
    if stored(&steps.context, leg).is_empty() {
        return Ok(BTreeMap::new());
    }
    let ranges = &Ranges::load(steps, leg, &steps.leg(opposite).await?).await?;

    let mut found = BTreeMap::from_iter(
        ranges.partitions.iter().map(|(place, (range, _))| (place.clone(), range.offsets())),
    );
    found.retain(|_, offsets| !offsets.is_empty());
    let starts = starts_at(&leg.source, &leg.flow.source, &Vec::from_iter(found.keys().cloned())).await?;
    let last_offsets = Offsets::from_iter(
        found
            .iter()
            .filter(|(place, offsets)| starts.get(*place) < Some(&offsets.end))
            .map(|(place, offsets)| (place.clone(), offsets.end - 1)),
    );
    let refuted = leg
        .read_each_from(
            leg.flow.isolation.into(),
            last_offsets,
            PROBED_AT_ONCE,
            |(place, last_offset)| async move {
                let (reader, leader) = ranges.reader(&place).await?;
                let last = reader.batch_at(&leader, last_offset).await.map_err(NotDone::not_yet)?;
                Ok(last
                    .is_none_or(|batch| batch.records.iter().any(|record| record.offset <= last_offset))
                    .then_some(place))
            },
        )
        .await?;
    for place in refuted.into_iter().flatten() {
        found.remove(&place);
    }
    Ok(found)
}

fn is_copying_back(steps: &Steps, leg: &Leg) -> bool {
    steps.context.applied_flow(&leg.flow.reversed().id()).is_some_and(|flow| !flow.paused)
}

/// Like [`confirmed`], for an opposite flow that copies without a producer id.
async fn of_anonymous_copies(steps: &Steps, leg: &Leg) -> Result<BTreeMap<Place, Range<i64>>, NotDone> {
    let (copies, map) =
        (&steps.leg(Direction::Back).await?.stored().await?, &steps.offset_map(Direction::Back).await?);
    let is_growing = is_copying_back(steps, leg);
    let (positions, places) = (&leg.stored().await?, places_of(&leg.source, &leg.topics().await?).await);
    let starts = starts_at(&leg.source, &leg.flow.source, &places).await?;
    let log_ends = &leg.ends_to_copy().await?;
    let begins = &map.begins().await?;
    // These are newer than the ends of the copies, so a position that has reached them covers every copy.
    let mut to_copy = steps.leg(Direction::Back).await?.ends_to_copy().await?;
    let running =
        steps.context.applied_flow(&leg.flow.reversed().id()).as_ref().map(selection_of).transpose()?;
    to_copy.retain(|(topic, _), _| running.as_ref().is_some_and(|selection| selection.moves(topic)));
    let to_copy = &to_copy;
    let found = read_each(starts, |(place, start)| async move {
        let remote = (leg.remote_topic(&place.0), place.1);
        // A partition that was added after the move has no position in the resting flow, and at first none in the other.
        let (position, copied) =
            (positions.get(&place).map_or(0, |one| one.source_offset), copies.get(&remote));
        let mut facts = AnonymousCopies {
            position,
            log_end: log_ends.get(&place).copied(),
            is_growing,
            ..AnonymousCopies::default()
        };
        let (copied_from, copied_to) = copied.map_or((0, 0), |one| (one.source_offset, one.target_offset));
        facts.may_be_ahead = to_copy.get(&remote) > Some(&copied_from) && facts.log_end > Some(copied_to);
        if let Some(copied) = copied {
            // A map that the last reverse has begun starts behind the unsent records.
            let from = begins.get(&remote).map_or(position, |begin| position.max(*begin));
            let Some(original) = map.next_copied_one(&remote, from).await?.offset() else {
                return Ok(None);
            };
            let first = map.translate_one(ToTarget, &remote, original).await?.exact();
            // The end of the stored map translates too, although records of others may follow it.
            let is_copied = original < copied.source_offset
                && map.translate_one(ToTarget, &remote, original + 1).await?.offset() > first;
            (facts.first, facts.end) = (first.filter(|_| is_copied), copied.target_offset);
        } else if !to_copy.contains_key(&remote) {
            return Ok(None);
        }
        let Range { start: first, end } = match facts.range() {
            AnonymousRange::UnlessOthersWrote(offsets) => offsets,
            AnonymousRange::Future(offsets) => return Ok(offsets.map(|offsets| (place, offsets))),
            AnonymousRange::NotStored => {
                let (id, (topic, partition)) = (leg.flow.reversed().id(), place);
                return Err(NotDone::not_yet(format!(
                    "{id} has yet to store where its copies begin in {topic}-{partition}"
                )));
            }
        };
        let others = leg.source_reader(&place).committed().without(Arc::new([NO_PRODUCER_ID].into()));
        let original = first_in(&others, first.max(start)..end).await.map_err(NotDone::not_yet)?;
        Ok(original.is_none().then_some((place, first..end)))
    });
    Ok(found.await?.into_iter().flatten().collect())
}

/// Keeps the ranges of each resting flow up to date, if its opposite flow runs in this daemon.
pub(super) async fn keep_stored(context: &FailoverContext) {
    let mut watched = BTreeMap::<(String, i64), Steps>::new();
    let warning = "failed to record which offsets of the source were copied there from the target, retrying";
    let mut task = Periodic::new(&context.status, INTERVAL, warning).first_after(Duration::ZERO);
    loop {
        task.next_round().await;
        let mut before = std::mem::take(&mut watched);
        for writer in
            context.control.applied_flows().flows.iter().filter(|flow| !flow.paused && flow.has_producer_id())
        {
            let id = writer.reversed().id();
            let wanted = context.control.wanted(&id);
            // A derived flow may select only the topics of the last move, so the configured flow says which ones rest.
            let (configured, direction) = if wanted.is_derived {
                (writer.id(), Direction::Back)
            } else {
                (id.clone(), Direction::Forward)
            };
            let split = context.control.wanted(&configured).split();
            let rests = context.applied_flow(&id).is_some() && (wanted.is_held || split.is_some());
            let topics = split.map_or(TopicSet::ALL, |moved| {
                if direction == Direction::Back { moved.complement() } else { moved }
            });
            if !rests
                || context.synced_here(&writer.id()).is_none()
                || context.is_away(&writer.source)
                || context.is_away(&writer.target)
            {
                continue;
            }
            let steps = before
                .remove(&(id.clone(), wanted.generation))
                .filter(|steps| steps.asked.moving() == topics)
                .unwrap_or_else(|| {
                    // Ranges name their topic's id, so a rebuilt cluster does no harm.
                    Steps::watching(context.clone(), &configured, &topics)
                });
            let scale = context.scale(writer);
            task.delay_next(scale.extra(INTERVAL_OF_LARGE_FLOW));
            let done = timeout(scale.apply(ROUND_LIMIT), Box::pin(round(&steps, direction))).await;
            // After a failure, the next round connects again.
            let Some(partitions) = task.report(&id, done.map_err(NotDone::not_yet).flatten()) else {
                continue;
            };
            task.delay_next(INTERVAL_PER_PARTITION * u32::try_from(partitions).unwrap_or(u32::MAX));
            if scale.is_large() {
                steps.forget_states();
            }
            watched.insert((id, wanted.generation), steps);
        }
    }
}

/// A move is about to delete the destination's records below these `ends`. The flow that rests there would take those of them that no
/// range covers for a loss.
pub(super) async fn cover(
    steps: &Steps,
    copying: &Leg,
    resting: Direction,
    ends: &[(Place, i64)],
) -> Result<(), NotDone> {
    let has_rested =
        steps.context.applied_flow(&copying.flow.reversed().id()).is_some() && steps.takes_turns()?;
    if ends.is_empty() || !has_rested || !copying.flow.has_producer_id() {
        return Ok(());
    }
    let (ends, wait) = (
        Offsets::from_iter(ends.iter().cloned()),
        Wait::every(POSITION_POLL_INTERVAL).at_most(POSITION_WAIT),
    );
    // A range ends at the stored position at most.
    let is_behind = |((topic, partition), end): (Place, i64)| {
        ends.get(&(copying.remote_topic(&topic), partition)) > Some(&end)
    };
    while copying.stored_as(|position| position.target_offset).await?.into_iter().any(is_behind)
        && wait.pause().await
    {}
    round(steps, resting).await.map(drop)
}

/// Returns the number of partitions that have a range.
async fn round(steps: &Steps, direction: Direction) -> Result<usize, NotDone> {
    let leg = steps.leg(direction).await?;
    let mut ranges = Ranges::load(steps, &leg, &steps.leg(direction.opposite()).await?).await?;
    ranges.examine().await?;
    ranges.store(&steps.context).await?;
    Ok(ranges.partitions.len())
}
