//! Notices a split brain: applications that write at the source although clients have moved to the target.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use strait_client::{IsolationLevel, ListOffsetsAt};
use strait_failover::active_side::ActiveRecord;
use strait_failover::operation::{Direction, OperationKind};
use strait_failover::topic_set::TopicSet;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::partition_reader::first_in;
use strait_replicator_flow::state_topic::Isolation;
use tokio::time::{Instant, timeout};
use tracing::error;

use super::known_state::KnownState;
use super::outcome::NotDone;
use super::progress::{Offsets, Place, named, producers_in, read_each, starts_at};
use super::steps::Steps;
use super::unsent;
use crate::control::OPERATION;
use crate::failover::FailoverContext;
use crate::failover::records::NO_PRODUCER_ID;
use crate::periodic::Periodic;

const INTERVAL: Duration = Duration::from_secs(3);
const LOOK_LIMIT: Duration = Duration::from_secs(20);
/// One look reads one fetch of at most this many partitions, so under load it takes a sample.
const MOST_PARTITIONS: usize = 50;
/// The log repeats the error at most this often.
const LOG_INTERVAL_MS: i64 = 60_000;

/// When a stray write was last seen, by flow, with the time since which the source was supposed to be closed.
#[derive(Clone, Default)]
pub(super) struct StrayWrites(Arc<Mutex<BTreeMap<String, (i64, i64)>>>);

/// What is known about the source of one flow.
struct Watch {
    since_ms: i64,
    term: u64,
    steps: Steps,
    producers: KnownState,
    /// The looks at a large flow are further apart.
    due: Instant,
    /// Each partition was looked at up to this offset.
    seen: Offsets,
    /// The last partition of the previous look.
    cursor: Place,
    logged_at_ms: i64,
}

impl StrayWrites {
    pub(super) fn last_seen_ms(&self, record: &ActiveRecord) -> Option<i64> {
        let known = self.0.lock().unwrap_or_else(PoisonError::into_inner).get(&record.flow()).copied();
        known.filter(|(since_ms, _)| *since_ms == record.since_ms).map(|(_, at_ms)| at_ms)
    }

    /// Watches the sources of all failed-over flows, forever.
    pub(super) async fn watch(&self, context: &FailoverContext) {
        let mut watches: BTreeMap<String, Watch> = BTreeMap::new();
        let warning =
            "failed to check whether applications still write to the source after the failover, retrying";
        let mut task = Periodic::new(&context.status, INTERVAL, warning);
        loop {
            task.next_round().await;
            let mut before = std::mem::take(&mut watches);
            for flow in
                context.control.applied_flows().flows.iter().filter(|flow| !context.is_away(&flow.source))
            {
                let id = flow.id();
                let Some(record) =
                    context.active_record(flow).ok().flatten().filter(|record| record.flow() == id)
                else {
                    continue;
                };
                // Until a promote has stopped the flow, the stored positions can be before the last records that the source rightly accepted.
                let last = context.control.intact_document(&id, OPERATION);
                let topics = match last
                    .filter(|last| last.kind == OperationKind::Promote && !last.state.has_ended())
                {
                    Some(promote) => promote.others_at_target(),
                    None => record.at_target(),
                };
                // A new watch begins at a timestamp, and so misses records with older ones. One therefore outlasts an aborted failback.
                let known = before
                    .remove(&id)
                    .filter(|watch| watch.since_ms == record.since_ms || watch.term == record.term);
                if topics == TopicSet::NONE {
                    watches.extend(known.filter(|_| record.writes.is_none()).map(|watch| (id, watch)));
                    continue;
                }
                let known = known.filter(|watch| watch.steps.asked.moving() == topics);
                let mut watch = known.unwrap_or_else(|| Watch::new(context, &record, &topics));
                (watch.since_ms, watch.term) = (record.since_ms, record.term);
                if Instant::now() < watch.due {
                    watches.insert(id, watch);
                    continue;
                }
                let scale = context.scale(flow);
                let looked = timeout(scale.apply(LOOK_LIMIT), Box::pin(watch.look())).await;
                // After a failure, a new watch connects again.
                let Some(found) = task.report(&id, looked.map_err(NotDone::not_yet).flatten()) else {
                    continue;
                };
                self.note(&mut watch, &record, &found);
                watch.steps.forget_states();
                watch.due = Instant::now() + scale.extra(INTERVAL);
                watches.insert(id, watch);
            }
        }
    }

    fn note(&self, watch: &mut Watch, record: &ActiveRecord, found: &Offsets) {
        if found.is_empty() {
            return;
        }
        let (flow, now_ms) = (record.flow(), unix_ms());
        if now_ms - watch.logged_at_ms >= LOG_INTERVAL_MS {
            watch.logged_at_ms = now_ms;
            error!(
                code = "split_brain",
                flow,
                cluster = record.source,
                partitions = named(found),
                "split brain: producers are still writing to the formerly active cluster, and their records are not replicated to the \
                 active cluster; stop those producers"
            );
        }
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(flow, (record.since_ms, now_ms));
    }
}

impl Watch {
    fn new(context: &FailoverContext, record: &ActiveRecord, topics: &TopicSet) -> Self {
        // It only reads, so it also accepts a rebuilt source that applications have already written to.
        let steps = Steps::watching(context.clone(), &record.flow(), topics);
        Self {
            since_ms: record.since_ms,
            term: record.term,
            steps,
            producers: KnownState::of_producers(),
            due: Instant::now(),
            seen: Offsets::new(),
            cursor: Place::default(),
            logged_at_ms: 0,
        }
    }

    /// The partitions in which applications have written since the last look, each with the number of records found.
    async fn look(&mut self) -> Result<Offsets, NotDone> {
        let leg = self.steps.leg(Direction::Forward).await?;
        let ends = leg.ends(&leg.topics().await?, IsolationLevel::ReadUncommitted).await?;
        let new: Vec<Place> = ends.keys().filter(|place| !self.seen.contains_key(*place)).cloned().collect();
        if !new.is_empty() {
            // After a planned move, even a record with an old timestamp is a stray one if it is behind the copy.
            let is_planned = !self.steps.switch_point()?.is_unplanned;
            let mut copied = Offsets::new();
            if is_planned {
                copied = leg.stored_as(|position| position.source_offset).await?;
                // So is any record in a topic that the way back has created.
                let created = BTreeSet::from_iter(leg.copies_of_target().await?);
                for place in new.iter().filter(|(topic, _)| created.contains(topic)) {
                    copied.entry(place.clone()).or_insert(0);
                }
            }
            let starts = starts_at(&leg.source, &leg.flow.source, &new).await?;
            let first = leg
                .source
                .list_offsets(&new, ListOffsetsAt::Timestamp(self.since_ms), IsolationLevel::ReadUncommitted)
                .await;
            let mut behind_copy = Vec::new();
            for (place, first) in first.map_err(|error| leg.source_failed(&error))? {
                let (Ok(first), Some(end)) = (first, ends.get(&place)) else { continue };
                let first = if first.offset < 0 { *end } else { first.offset };
                let copy_end =
                    copied.get(&place).zip(starts.get(&place)).map(|(position, start)| *position.max(start));
                behind_copy
                    .extend(copy_end.filter(|end| *end < first).map(|end| (place.clone(), end..first)));
                self.seen.insert(place, first);
            }
            if !behind_copy.is_empty() {
                // The flow may have stopped without storing its last position.
                let ends = Offsets::from_iter(
                    behind_copy.iter().map(|(place, offsets)| (place.clone(), offsets.end)),
                );
                let producers = Arc::new(leg.producers_at_source().await?);
                let copied =
                    unsent::copied_until(&leg, (&starts, &ends), &producers, &BTreeMap::new(), None).await?;
                for (place, offsets) in &mut behind_copy {
                    offsets.start = copied.get(place).map_or(offsets.start, |end| offsets.start.max(*end));
                }
                behind_copy.retain(|(_, offsets)| !offsets.is_empty());
            }
            // A move does not wait for a position that would pass only aborted records.
            let leg = &leg;
            let committed = read_each(behind_copy, |(place, offsets)| async move {
                let record = first_in(&leg.source_reader(&place).committed(), offsets).await;
                Ok(record.map_err(NotDone::not_yet)?.map(|record| (place, record.offset)))
            });
            self.seen.extend(committed.await?.into_iter().flatten());
        }
        let grown =
            ends.into_iter().filter(|(place, end)| self.seen.get(place).is_some_and(|seen| seen < end));
        let (earlier, later): (Vec<_>, Vec<_>) = grown.partition(|(place, _)| *place <= self.cursor);
        // A flow publishes its producer id before it writes, so this is read after the ends.
        let mut copies = producers_in(
            &*self.producers.read(&leg.source, &leg.flow.source, Isolation::OutsideTransactions).await?,
        );
        // The copies of such a flow cannot be told from the records of a producer without idempotence.
        let back = self.steps.context.applied_flow(&leg.flow.reversed().id());
        copies.extend(back.filter(|back| !back.paused && !back.has_producer_id()).map(|_| NO_PRODUCER_ID));
        let copies = Arc::new(copies);
        let mut found = Offsets::new();
        for (place, end) in later.into_iter().chain(earlier).take(MOST_PARTITIONS) {
            let (reader, from) = (leg.source_reader(&place).without(copies.clone()), self.seen[&place]);
            let Some(leader) = reader.known_leader().await else { continue };
            let batches = reader.batches(&leader, from).await.map_err(NotDone::not_yet)?;
            let records = batches
                .iter()
                .flat_map(|batch| &batch.records)
                .filter(|record| (from..end).contains(&record.offset));
            found.extend(Some((place.clone(), records.count() as i64)).filter(|(_, records)| *records > 0));
            self.seen.insert(place.clone(), end);
            self.cursor = place;
        }
        Ok(found)
    }
}
