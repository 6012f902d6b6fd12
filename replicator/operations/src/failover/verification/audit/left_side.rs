//! Level 1 of the audit for the cluster that clients have left. Whatever arrives there must be a copy.
//!
//! Where this daemon runs the way back, its offset map tells which offsets hold no copy. Elsewhere every new offset is in question.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use strait_client::{Cluster, ListOffsetsAt};
use strait_failover::placement::Placement;
use strait_failover::{Offsets, Place};
use strait_replicator_core::selection::FlowSelection;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::state_topic::StateView;
use tokio::time::{Instant, timeout};
use tracing::error;

use super::super::VerifyError;
use super::{bounds, unmapped};
use crate::control::Document;
use crate::failover::FailoverContext;
use crate::failover::producers::published_at;
use crate::failover::records::NO_PRODUCER_ID;
use crate::failover::way_back::{narrowed, selection_of};
use crate::periodic::Periodic;

const FIRST_ENDS: &Document<FirstEnds> = &Document::new("audit/left-side");
/// Both grow with the size of a flow.
const INTERVAL: Duration = Duration::from_secs(3);
const LOOK_LIMIT: Duration = Duration::from_secs(20);
/// The partitions that one look reads, and how many it reads at a time. The others keep their turn.
const MOST_READ: usize = 128;
const AT_ONCE: usize = 16;
/// The log repeats the error at most this often, and names so many partitions.
const LOG_INTERVAL_MS: i64 = 60_000;
const MOST_NAMED: usize = 5;

/// One stay of clients at the other cluster. An aborted failback changes its time, but not its term.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
struct Stay {
    since_ms: i64,
    term: u64,
}

impl Stay {
    fn of(record: &Placement) -> Self {
        Self { since_ms: record.since_ms(), term: record.term() }
    }

    fn is_same(self, other: Self) -> bool {
        self.since_ms == other.since_ms || self.term == other.term
    }
}

/// Where the partitions ended when a daemon first looked, by topic. Timestamps would not tell all later records from the earlier ones.
#[derive(Default, Serialize, Deserialize)]
struct FirstEnds {
    stay: Stay,
    topics: BTreeMap<String, BTreeMap<i32, i64>>,
}

/// What the audit has found for the flow along which clients have moved.
#[derive(Clone, Copy, Default)]
struct Found {
    /// When an application last wrote at the source, and in which stay.
    stray_write: Option<(i64, Stay)>,
}

/// By flow.
#[derive(Clone, Default)]
pub(crate) struct LeftSides(Arc<Mutex<BTreeMap<String, Found>>>);

impl LeftSides {
    /// When this daemon last saw an application write at the cluster that clients have left.
    pub(crate) fn stray_write_at_ms(&self, record: &Placement) -> Option<i64> {
        let found = self.found();
        let writes = [record.home(), record.away()]
            .into_iter()
            .filter_map(|cluster| found.get(&record.flow_from(cluster))?.stray_write);
        writes.filter(|(_, stay)| stay.since_ms == record.since_ms()).map(|(at_ms, _)| at_ms).max()
    }

    fn found(&self) -> MutexGuard<'_, BTreeMap<String, Found>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Works forever. A move changes the flows, and so starts a round.
    pub(super) async fn run(self, context: FailoverContext) {
        let context = &context;
        let warning =
            "failed to check whether applications still write to the source after the failover, retrying";
        let mut task = Periodic::new(&context.status, Duration::ZERO, warning);
        let (mut monitored, mut watches) = (context.control.monitored(), BTreeMap::<String, Watch>::new());
        while !matches!(timeout(INTERVAL, monitored.changed()).await, Ok(Err(_))) {
            task.next_round().await;
            let (flows, mut before) =
                (monitored.borrow_and_update().flows.clone(), std::mem::take(&mut watches));
            self.found().retain(|id, _| flows.iter().any(|flow| flow.id() == *id));
            for flow in flows.iter().filter(|flow| !context.is_away(&flow.source)) {
                let (id, record) = (flow.id(), context.control.placement(flow).ok().flatten());
                let Some(record) = record.filter(|record| record.is_left(&flow.source)) else { continue };
                let known = before.remove(&id).filter(|watch| watch.stay.is_same(Stay::of(&record)));
                if record.writes_at(None).is_none() {
                    watches.extend(known.map(|watch| (id, watch)));
                    continue;
                }
                let limit = context.scale(flow).apply(LOOK_LIMIT);
                let looked = timeout(limit, Box::pin(self.look(context, flow, &record, known))).await;
                // After a failure, a new watch connects again.
                let watch = task.report(&id, looked.unwrap_or(Err(VerifyError::TooSlow(limit))));
                watches.extend(watch.map(|watch| (id, watch)));
            }
        }
    }

    async fn look(
        &self,
        context: &FailoverContext,
        flow: &Flow,
        record: &Placement,
        known: Option<Watch>,
    ) -> Result<Watch, VerifyError> {
        let mut watch = match known {
            Some(watch) if Instant::now() < watch.due => return Ok(watch),
            Some(watch) => watch,
            None => Watch::new(context.connect(&flow.source).await?),
        };
        watch.stay = Stay::of(record);
        let selection = selection_of(&narrowed(flow.clone(), &context.control.wanted(&flow.id()).at_target))
            .map_err(VerifyError::Configuration)?;
        let ends = watch.ends(context, flow, &selection).await?;
        let in_question = watch.in_question(context, flow, ends);
        let written = watch.written_by_applications(context, flow, in_question).await?;
        let now_ms = unix_ms();
        if !written.is_empty() {
            self.found().entry(flow.id()).or_default().stray_write = Some((now_ms, watch.stay));
            if now_ms - watch.logged_at_ms >= LOG_INTERVAL_MS {
                watch.logged_at_ms = now_ms;
                let named = written
                    .iter()
                    .take(MOST_NAMED)
                    .map(|((topic, partition), offset)| format!("{topic}-{partition} at offset {offset}"));
                error!(
                    code = "split_brain",
                    flow = flow.id(),
                    cluster = flow.source,
                    partitions = Vec::from_iter(named).join(", "),
                    "split brain: producers are still writing to the formerly active cluster, and their records are not replicated to the \
                     active cluster; stop those producers"
                );
            }
        }
        if let Some(first_ends) = watch.unstored.as_ref().filter(|_| !context.is_away(&flow.target))
            && let Ok(Ok(())) =
                timeout(INTERVAL, context.control.write_document(&flow.id(), FIRST_ENDS, first_ends)).await
        {
            watch.unstored = None;
        }
        watch.due = Instant::now() + context.scale(flow).extra(INTERVAL);
        Ok(watch)
    }
}

/// The source of one flow, for as long as it answers.
struct Watch {
    cluster: Cluster,
    stay: Stay,
    producers: StateView,
    /// The offsets below these have been accounted for.
    read_until: Offsets,
    /// The number of partitions of each topic at the last look.
    listed: Option<BTreeMap<String, usize>>,
    /// Where the way back stood in the last look.
    copied_until: Offsets,
    /// The next look tries again to store them.
    unstored: Option<FirstEnds>,
    /// The last partition that was read.
    cursor: Place,
    due: Instant,
    logged_at_ms: i64,
}

impl Watch {
    fn new(cluster: Cluster) -> Self {
        Self {
            cluster,
            stay: Stay::default(),
            producers: StateView::of_producers(),
            read_until: Offsets::new(),
            listed: None,
            copied_until: Offsets::new(),
            unstored: None,
            cursor: Place::default(),
            due: Instant::now(),
            logged_at_ms: 0,
        }
    }

    /// The ends of the partitions that clients have left. It also finds out where to begin in those that it sees for the first time.
    async fn ends(
        &mut self,
        context: &FailoverContext,
        flow: &Flow,
        selection: &FlowSelection,
    ) -> Result<Offsets, VerifyError> {
        let metadata = self.cluster.refresh(None).await?;
        let moved = metadata.topics.values().filter(|topic| selection.moves(&topic.name));
        let places = Vec::from_iter(
            moved.flat_map(|topic| topic.partitions.keys().map(|index| (topic.name.clone(), *index))),
        );
        let ends = bounds::list(&self.cluster, &places, ListOffsetsAt::Latest).await?;
        let listed = self.listed.replace(
            metadata.topics.values().map(|topic| (topic.name.clone(), topic.partitions.len())).collect(),
        );
        let is_created = |(topic, partition): &Place| {
            listed
                .as_ref()
                .is_some_and(|listed| listed.get(topic).is_none_or(|count| *count <= *partition as usize))
        };
        let unseen = places.into_iter().filter(|place| !self.read_until.contains_key(place));
        let (created, mut earlier): (Vec<_>, Vec<_>) = unseen.partition(is_created);
        self.read_until.extend(created.into_iter().map(|place| (place, 0)));
        earlier.retain(|place| ends.contains_key(place));
        if earlier.is_empty() {
            return Ok(ends);
        }
        let stored = || context.control.intact_document(&flow.id(), FIRST_ENDS);
        let known = self.unstored.take().map(|known| (known, true)).or_else(|| Some((stored()?, false)));
        let (mut first_ends, mut is_changed) =
            known.filter(|(known, _)| known.stay.is_same(self.stay)).unwrap_or_default();
        for (place, newer) in
            bounds::list(&self.cluster, &earlier, ListOffsetsAt::Timestamp(self.stay.since_ms)).await?
        {
            let Some(&end) = ends.get(&place) else { continue };
            let first_end =
                *first_ends.topics.entry(place.0.clone()).or_default().entry(place.1).or_insert_with(|| {
                    is_changed = true;
                    end
                });
            self.read_until.insert(place, first_end.min(if newer < 0 { end } else { newer }));
        }
        self.unstored = is_changed.then_some(FirstEnds { stay: self.stay, ..first_ends });
        Ok(ends)
    }

    /// The new offsets that may hold something other than copies, and how far each partition is accounted for once they are read.
    fn in_question(
        &mut self,
        context: &FailoverContext,
        flow: &Flow,
        ends: Offsets,
    ) -> Vec<(Place, Vec<Range<i64>>, i64)> {
        let shown = context.status.flow(&flow.reversed().id()).into_iter().flat_map(|back| back.partitions);
        let copies =
            BTreeMap::from_iter(shown.filter_map(|one| {
                Some(((one.remote_topic, one.partition), one.map.zip(one.target_offset)?))
            }));
        let positions = copies.iter().map(|(place, (_, position))| (place.clone(), *position));
        let (before, mut in_question) =
            (std::mem::replace(&mut self.copied_until, positions.collect()), Vec::new());
        for (place, end) in ends {
            let Some(from) = self.read_until.get_mut(&place) else { continue };
            // The cluster may have lost the end of its log.
            *from = end.min(*from);
            let (mut ranges, until) = match copies.get(&place) {
                None => (Vec::from_iter(Some(*from..end)), end),
                Some((map, position)) => {
                    // The flow's own batches arrive beyond its position first.
                    let until = if before.get(&place) == Some(position) { end } else { end.min(*position) };
                    let gaps = map.gaps.iter().rev().cloned();
                    (
                        Vec::from_iter(
                            Some(0..map.begin.target).into_iter().chain(gaps).chain(Some(*position..until)),
                        ),
                        until,
                    )
                }
            };
            ranges.iter_mut().for_each(|range| *range = range.start.max(*from)..range.end.min(until));
            ranges.retain(|range| !range.is_empty());
            match ranges.is_empty() {
                true => *from = until.max(*from),
                false => in_question.push((place, ranges, until)),
            }
        }
        let first = in_question.partition_point(|(place, ..)| *place <= self.cursor);
        in_question.rotate_left(first);
        in_question.truncate(MOST_READ);
        in_question
    }

    /// The partitions in which some of these offsets hold records of applications, each with the first of them.
    async fn written_by_applications(
        &mut self,
        context: &FailoverContext,
        flow: &Flow,
        in_question: Vec<(Place, Vec<Range<i64>>, i64)>,
    ) -> Result<Offsets, VerifyError> {
        let mut writers = Vec::new();
        for some in in_question.chunks(AT_ONCE) {
            let reads = Vec::from_iter(
                some.iter()
                    .map(|(place, ranges, _)| unmapped::writers(&self.cluster, place, ranges, |_| false)),
            );
            for ((place, _, until), read) in some.iter().zip(join_all(reads).await) {
                self.cursor = place.clone();
                // A partition without a leader holds up no other, and is read again.
                let Ok(read) = read else { continue };
                writers.extend(
                    read.into_iter().map(|(producer_id, (first, _))| (producer_id, place.clone(), first)),
                );
                self.read_until.insert(place.clone(), *until);
            }
        }
        if writers.is_empty() {
            return Ok(Offsets::new());
        }
        // A flow publishes its producer id before it writes, so these are read afterwards.
        let mut of_flows = published_at(self.cluster.clone(), &mut self.producers).await?;
        // The copies of such a flow cannot be told from the records of a producer without idempotence.
        let back = context.applied_flow(&flow.reversed().id());
        of_flows.extend(back.filter(|back| !back.paused && !back.has_producer_id()).map(|_| NO_PRODUCER_ID));
        writers.retain(|(producer_id, ..)| !of_flows.contains(producer_id));
        Ok(writers.into_iter().map(|(_, place, offset)| (place, offset)).collect())
    }
}
