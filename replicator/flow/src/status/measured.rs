//! What the monitor found of a flow beside its copy: where the source ends, and the partitions of a flow that copies nothing
//! here.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::Instant;

use super::partitions::{PartitionStatus, SourceEnd, TotalLag};
use super::{DaemonStatus, FlowStatus};
use crate::clock::unix_ms;

/// A summary reuses the total lag for this long for each so many partitions. Computing it holds the lock that the copy needs too.
const TOTAL_AGE: (Duration, usize) = (Duration::from_millis(100), 10_000);

/// What was measured of one flow.
#[derive(Clone, Debug, Default)]
pub(super) struct Measured {
    ends: Ends,
    /// The last total, and when it was computed.
    pub(super) total: Option<(TotalLag, Instant)>,
    /// Positions as they are stored; counts while no part of the flow lists its own.
    pub(super) partitions: Option<Vec<PartitionStatus>>,
    /// When the source was asked for the list of these partitions.
    pub(super) topics_listed_at_ms: Option<i64>,
}

type Ends = BTreeMap<String, BTreeMap<i32, SourceEnd>>;

/// Finds the measured ends of partitions. Those of a topic follow each other, so each topic is looked up once.
fn end_finder(ends: &Ends) -> impl FnMut(&PartitionStatus) -> Option<SourceEnd> {
    let (mut topic, mut of_topic) = (String::new(), None::<&BTreeMap<i32, SourceEnd>>);
    move |partition: &PartitionStatus| {
        if topic != partition.topic {
            topic.clone_from(&partition.topic);
            of_topic = ends.get(&topic);
        }
        of_topic?.get(&partition.partition).copied()
    }
}

impl FlowStatus {
    pub(super) fn listed(&self) -> impl Iterator<Item = &PartitionStatus> + Clone {
        let beside = self.measured.partitions.iter().filter(|_| !self.parts.have_partitions()).flatten();
        self.parts.partitions().chain(beside)
    }

    /// The last total lag of a large flow, if a summary may still show it.
    pub(super) fn recent_total(&self) -> Option<TotalLag> {
        let (total, at) = self.measured.total?;
        let steps = u32::try_from(total.partitions / TOTAL_AGE.1).ok()?;
        (at.elapsed() < TOTAL_AGE.0 * steps && total.partitions == self.listed().count()).then_some(total)
    }

    /// Computes the lag of each partition as of now.
    pub(super) fn measure_partitions(&mut self) {
        let now = (Instant::now(), unix_ms());
        self.parts.see_answers();
        let mut end_of = end_finder(&self.measured.ends);
        for partition in self.parts.partitions_mut().chain(self.measured.partitions.iter_mut().flatten()) {
            partition.measure(end_of(partition), now);
        }
    }
}

impl DaemonStatus {
    /// Whether a part that runs here, or ran, knows which partitions the flow has.
    pub fn has_partitions(&self, flow: &str) -> bool {
        self.lock().get(flow).is_some_and(|flow| flow.parts.have_partitions())
    }

    /// How many partitions a flow has. A worker estimates that from its own shards.
    pub fn partition_count(&self, flow: &str) -> usize {
        let listed = self.lock().get(flow).map_or(0, |flow| flow.listed().count());
        let shards = self.started_shards(flow);
        shards.first().map_or(listed, |shard| listed * usize::from(shard.of) / shards.len())
    }

    /// Partitions of which the source's end was not told for so long.
    pub(crate) fn unmeasured(&self, flow: &str, age: Duration) -> Vec<(String, i32)> {
        let (mut flows, now) = (self.lock(), Instant::now());
        let Some(flow) = flows.get_mut(flow) else { return Vec::new() };
        flow.parts.see_answers();
        let is_old = |end: Option<SourceEnd>| end.is_none_or(|end| now.duration_since(end.at) >= age);
        let mut end_of = end_finder(&flow.measured.ends);
        let old = flow.listed().filter(|one| is_old(one.end) && is_old(end_of(one)));
        old.map(|partition| (partition.topic.clone(), partition.partition)).collect()
    }

    /// Takes in where partitions of the source ended when they were asked `at` a time.
    pub(crate) fn set_ends(&self, flow: &str, ends: Vec<((String, i32), i64)>, at: Instant) {
        self.update(flow, |flow| {
            for ((topic, partition), offset) in ends {
                flow.measured.ends.entry(topic).or_default().insert(partition, SourceEnd { offset, at });
            }
            flow.measure_partitions();
            let listed = BTreeSet::from_iter(flow.listed().map(|partition| partition.topic.as_str()));
            let gone = Vec::from_iter(
                flow.measured.ends.keys().filter(|topic| !listed.contains(topic.as_str())).cloned(),
            );
            gone.iter().for_each(|topic| _ = flow.measured.ends.remove(topic));
        });
    }

    /// The hidden topics of a flow that copies nothing here.
    pub(crate) fn set_hidden_topics(&self, flow: &str, hidden: Vec<super::HiddenTopic>) {
        self.update(flow, |flow| flow.hidden_topics = hidden);
    }

    /// Partitions of a flow that copies nothing here, with their stored positions.
    pub(crate) fn set_stored_partitions(
        &self,
        flow: &str,
        partitions: Option<Vec<PartitionStatus>>,
        listed_at_ms: Option<i64>,
    ) {
        self.update(flow, |flow| {
            let name = |partition: &PartitionStatus| (partition.topic.clone(), partition.partition);
            let before = flow.measured.partitions.take().unwrap_or_default();
            let before: BTreeMap<_, _> =
                before.iter().map(|one| (name(one), (one.end, one.level_at, one.was_level))).collect();
            flow.measured.topics_listed_at_ms = listed_at_ms.filter(|_| partitions.is_some());
            flow.measured.partitions = partitions;
            for partition in flow.measured.partitions.iter_mut().flatten() {
                if let Some((end, level_at, was_level)) = before.get(&name(partition)) {
                    (partition.end, partition.level_at, partition.was_level) = (*end, *level_at, *was_level);
                }
            }
        });
    }
}
