//! Measures how the source partitions of topics with `offsets = "same"` grow, for the jump of a failover. It does not depend on the
//! copy, which may be paused or far behind, and the target stores the result for a daemon that starts after the source was lost.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use strait_client::Cluster;
use strait_failover::jump::Growth;
use strait_failover::operation::OperationKind;
use strait_failover::way_back::CopiedTopics;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::{Flow, Isolation};
use strait_replicator_flow::flow::ask_source_ends;

use super::FailoverOperations;
use super::progress::{Place, application_topics, places_of, selection_of};
use crate::control::Document;
use crate::control::way_back::derive;
use crate::failover::FailoverContext;
use crate::failover::readiness::Clusters;
use crate::periodic::Periodic;

const DOCUMENT: &Document<Growths> = &Document::new("source-growth");
/// Between measurements. It grows by a second for each [`PARTITIONS_PER_SECOND`].
const INTERVAL: Duration = Duration::from_secs(1);
const PARTITIONS_PER_SECOND: usize = 2_000;
/// The source's topics are listed, and an ordinary change is stored, once in so many intervals.
const SLOW_INTERVALS: u32 = 10;

/// By source topic and partition.
#[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize)]
struct Growths(BTreeMap<String, BTreeMap<i32, Growth>>);

impl Growths {
    fn of(&self, topic: &str, partition: i32) -> Option<Growth> {
        self.0.get(topic)?.get(&partition).copied()
    }

    fn iter(&self) -> impl Iterator<Item = (&String, i32, Growth)> {
        let topics = self.0.iter();
        topics
            .flat_map(|(topic, all)| all.iter().map(move |(partition, growth)| (topic, *partition, *growth)))
    }
}

/// What this daemon has measured of one flow.
#[derive(Clone, Default)]
struct Measured {
    growths: Growths,
    /// Clients have moved since, so the source may have grown by a copy of the other cluster, which says nothing about its rate.
    is_interrupted: bool,
}

/// The measurements of all flows.
#[derive(Clone, Default)]
pub(super) struct SourceGrowth(Arc<Mutex<BTreeMap<String, Measured>>>);

impl SourceGrowth {
    /// The highest end that each source partition is assumed to have now. One that was never measured is missing.
    pub(super) fn likely_ends(&self, context: &FailoverContext, flow: &Flow) -> BTreeMap<Place, i64> {
        let (id, now_ms) = (flow.id(), unix_ms());
        let stored = context.control.intact_document(&id, DOCUMENT).unwrap_or_default();
        let measured = self.flows().get(&id).cloned().unwrap_or_default().growths;
        let mut ends = BTreeMap::new();
        for (topic, partition, growth) in stored.iter().chain(measured.iter()) {
            let end = ends.entry((topic.clone(), partition)).or_default();
            *end = growth.likely_end(now_ms, flow.failover_jump_ms).max(*end);
        }
        ends
    }

    /// Measures forever.
    pub(super) async fn watch(&self, operations: &FailoverOperations) {
        let clusters = Clusters::new(operations.context.clone());
        let mut interval = INTERVAL;
        let warning = "failed to read or store the end offsets of the source partitions, retrying";
        let mut task =
            Periodic::new(&operations.context.status, INTERVAL, warning).first_after(Duration::ZERO);
        for round in (0..SLOW_INTERVALS).cycle() {
            task.next_round().await;
            let applied = operations.context.control.applied_flows();
            let configured = applied.flows.iter().filter(|flow| flow.may_keep_offsets());
            // After a failover, the active cluster grows long before a reverse flow exists.
            let lacks_way_back = |flow: &&Flow| {
                operations.context.applied_flow(&flow.reversed().id()).is_none()
                    && operations.is_failed_over(flow).is_ok_and(|is_failed_over| is_failed_over)
            };
            let ways_back = Vec::from_iter(
                configured
                    .clone()
                    .filter(lacks_way_back)
                    .filter_map(|flow| derive(flow, &CopiedTopics::new()).ok()),
            );
            let flows = Vec::from_iter(configured.chain(&ways_back));
            self.flows().retain(|id, _| flows.iter().any(|flow| flow.id() == *id));
            let refresh = interval * SLOW_INTERVALS;
            let all = flows.iter().map(|flow| self.measure(operations, &clusters, flow, round == 0, refresh));
            let mut partitions = 0;
            for (flow, (answered, result)) in flows.iter().zip(join_all(all).await) {
                partitions += answered;
                // The status already shows that a source is lost.
                if !operations.context.is_away(&flow.source) {
                    task.report(&flow.id(), result);
                }
            }
            let extra = Duration::from_secs((partitions / PARTITIONS_PER_SECOND) as u64);
            task.delay_next(extra);
            interval = INTERVAL + extra;
        }
    }

    /// Returns the number of partitions that have answered, even if their offsets could not be stored.
    async fn measure(
        &self,
        operations: &FailoverOperations,
        clusters: &Clusters,
        flow: &Flow,
        lists_topics: bool,
        refresh: Duration,
    ) -> (usize, Result<(), String>) {
        let (context, id) = (&operations.context, flow.id());
        // A reverse moves no clients, and can take long.
        let is_moving =
            operations.running_of(flow).is_some_and(|running| running.kind != OperationKind::Reverse);
        if is_moving || operations.has_left_source(flow) {
            self.flows().entry(id).or_default().is_interrupted = true;
            return (0, Ok(()));
        }
        let clusters = clusters.scaled(context.scale(flow));
        let asked = clusters.ask(&flow.source, |source| high_watermarks(source, flow, lists_topics)).await;
        let (topics, answers) = match asked {
            Ok(found) => found,
            Err(reason) => return (0, Err(reason)),
        };
        let (now_ms, partitions) = (unix_ms(), answers.len());
        let Measured { mut growths, is_interrupted } = self.flows().get(&id).cloned().unwrap_or_default();
        let stored = context.control.intact_document(&id, DOCUMENT).unwrap_or_default();
        // A partition that does not answer keeps what an earlier process knew of it.
        let mut to_store = stored.clone();
        let (refresh_ms, mut is_outdated) = (i64::try_from(refresh.as_millis()).unwrap_or(i64::MAX), false);
        for known in [&mut growths, &mut to_store] {
            known.0.retain(|topic, _| topics.binary_search(topic).is_ok());
        }
        for ((topic, partition), high_watermark) in answers {
            let earlier = growths.of(&topic, partition).filter(|_| !is_interrupted);
            let growth = Growth::after(earlier, high_watermark, now_ms);
            is_outdated |= growth.outdates(stored.of(&topic, partition), flow.failover_jump_ms, refresh_ms);
            for known in [&mut growths, &mut to_store] {
                known.0.entry(topic.clone()).or_default().insert(partition, growth);
            }
        }
        self.flows().insert(id.clone(), Measured { growths, is_interrupted: false });
        if !is_outdated || context.is_away(&flow.target) || context.applied_flow(&id).is_none() {
            return (partitions, Ok(()));
        }
        let written = context.control.write_document(&id, DOCUMENT, &to_store).await;
        (partitions, written.map_err(|error| error.to_string()))
    }

    fn flows(&self) -> MutexGuard<'_, BTreeMap<String, Measured>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The flow's topics that keep their offsets, in order, and the high watermarks of those of their partitions that answer.
async fn high_watermarks(
    source: Cluster,
    flow: &Flow,
    lists_topics: bool,
) -> Result<(Vec<String>, Vec<(Place, i64)>), String> {
    let mut metadata = source.metadata().await;
    if lists_topics || metadata.topics.is_empty() {
        metadata = source.refresh(None).await.map_err(|error| error.to_string())?;
    }
    let mut topics = application_topics(&selection_of(flow).map_err(|error| error.reason)?, &metadata);
    topics.retain(|topic| flow.keeps_offsets(topic));
    topics.sort_unstable();
    let answers =
        ask_source_ends(&source, places_of(&source, &topics).await, Isolation::ReadUncommitted).await;
    Ok((topics, answers))
}
