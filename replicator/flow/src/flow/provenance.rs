//! Reads the state topics of both clusters for the core's [`FlowProducers`], which decides whose batch a batch is. It publishes the
//! producer ids that this asks for, and claims the [`Feed`]s of the origins that it finds.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use strait_client::Cluster;
use strait_failover::placement::Placement;
use strait_replicator_core::copy::{
    BatchProducer, CopiedTopic, Feed, FlowProducers, Identities, Identity, Origin, OtherWriters,
    ProducerIdLost, Route, UnpublishedOrigin, Verdict, copying_producers, feeds_of,
    has_records_of_replaced_target, padded_ranges,
};
use strait_replicator_core::state_record::{Key, State, Value};
use strait_replicator_core::topic_origin::TopicOrigins;
use strait_replicator_core::topic_partition::TopicPartition;
use strait_schemas::SchemaLeftovers;
use tracing::{debug, warn};

use super::notes::has_operation_between;
use super::restart::restart_record;
use super::{Leftovers, notes};
use crate::configuration::Flow;
use crate::state_topic::{Isolation, StateError, StateTopic, StateView, after_rebuild};

/// Follows both state topics, and keeps a producer id for each origin at the target.
pub(super) struct Provenance {
    producers: FlowProducers,
    source_state: StateTopic,
    source_view: StateView,
    /// The ranges of the source that other flows have padded, as of an offset of its state topic.
    padded: (i64, BTreeMap<TopicPartition, (i64, i64)>),
    target: Cluster,
    target_state: StateTopic,
    /// Has only producer ids and feeds.
    target_view: StateView,
}

/// What is to be found out about the batches of one topic.
#[derive(Debug, Default)]
pub(super) struct Unclassified {
    pub(super) producers: BTreeSet<BatchProducer>,
    /// An operator has decided that this flow replaces any other that brings the records of these origins.
    pub(super) taken_over: BTreeSet<Origin>,
}

/// What a look at both state topics brought.
pub(super) struct Classified {
    pub(super) verdicts: Vec<(BatchProducer, Verdict)>,
    /// An error names the other flow that brings the origin's records.
    pub(super) admissions: Vec<(CopiedTopic, Origin, Result<(), String>)>,
    pub(super) identities: Identities,
    pub(super) origins: Vec<String>,
}

/// Producer ids whose records are no copies of a flow's, nor what it copies.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WritersBeside {
    /// Flows that brought the target's records to the source.
    pub at_source: Arc<BTreeSet<i64>>,
    /// Flows that brought records of other clusters to the target.
    pub at_target: Arc<BTreeSet<i64>>,
    /// The flow's own producer ids at the target. Every other id there belongs to an application or to another flow.
    pub own: BTreeSet<i64>,
    /// The topics that flows copy to the source, by their names at the clusters that they come from.
    pub arriving_topics: Arc<BTreeSet<String>>,
}

/// What the source's state topic says about the records that came from the target.
pub(super) struct Returned {
    /// The topics that flows have copied to the source, by their names at the clusters that they came from.
    pub(super) topics: BTreeSet<String>,
    /// Clients have moved between the two clusters, and not all of them work at the target.
    pub(super) is_target_standby: bool,
}

/// The ends of a flow that provenance looks at.
#[derive(Clone)]
pub(super) struct FlowClusters {
    pub(super) source: Cluster,
    pub(super) source_cluster_id: String,
    pub(super) target: Cluster,
    pub(super) target_cluster_id: String,
}

impl FlowClusters {
    pub(super) fn route(&self, flow: &Flow) -> Route {
        flow.route(self.source_cluster_id.clone(), self.target_cluster_id.clone())
    }
}

impl Provenance {
    pub(super) fn new(
        producers: FlowProducers,
        ends: FlowClusters,
        (target_state, target_view): (StateTopic, StateView),
    ) -> Self {
        let (source_state, source_view, padded) =
            (StateTopic::of(ends.source), StateView::of_provenance(), (-1, BTreeMap::new()));
        Self { producers, source_state, source_view, padded, target: ends.target, target_state, target_view }
    }

    /// The verdict on each producer, and whether its records may be copied to the remote topic.
    pub(super) async fn classify(
        &mut self,
        asked: &BTreeMap<CopiedTopic, Unclassified>,
    ) -> Result<Classified, StateError> {
        self.read_source().await?;
        let unknown = BTreeSet::from_iter(asked.values().flat_map(|one| &one.producers).copied());
        let unknown = Vec::from_iter(unknown);
        let verdicts = loop {
            match self.producers.classify(&self.source_view.state, &unknown) {
                Ok(verdicts) => break BTreeMap::from_iter(verdicts),
                Err(UnpublishedOrigin(cluster_id)) => self.publish(&cluster_id).await?,
            }
        };
        let (identities, origins) = (self.producers.identities().clone(), self.producers.origins().to_vec());
        let mut feeds = BTreeMap::new();
        for (topic, Unclassified { producers, taken_over }) in asked {
            let of_producers = producers.iter().filter_map(|producer| verdicts.get(producer)?.origin());
            for origin in of_producers.chain(taken_over.iter().copied()) {
                let origin_cluster_id = origins[usize::from(origin.0)].clone();
                feeds.insert(
                    Feed { of: topic.clone(), origin_cluster_id },
                    (origin, taken_over.contains(&origin)),
                );
            }
        }
        // A claim holds until the flow restarts, so a new producer of a known origin does not wait for the target.
        let (route, target) = (self.producers.route(), &self.target_view.state);
        if feeds
            .keys()
            .any(|feed| !feed.is_claimed(route, target) || feed.rivals(route, target).next().is_some())
        {
            self.read_target().await?;
        }
        for (feed, _) in feeds.iter().filter(|(_, (_, takes_over))| *takes_over) {
            self.displace_rivals(feed).await?;
        }
        let conflicts = self.claim(feeds.keys()).await?;
        let admissions = feeds.into_iter().zip(conflicts);
        let admissions =
            admissions.map(|((feed, (origin, _)), conflict)| (feed.of, origin, conflict.map_or(Ok(()), Err)));
        Ok(Classified {
            verdicts: verdicts.into_iter().collect(),
            admissions: admissions.collect(),
            identities,
            origins,
        })
    }

    /// Claims the feeds that are free, and returns the conflict of each.
    async fn claim(
        &mut self,
        feeds: impl Iterator<Item = &Feed> + Clone,
    ) -> Result<Vec<Option<String>>, StateError> {
        let route = self.producers.route().clone();
        let target = &self.target_view.state;
        let moves = self.moves_elsewhere(feeds.clone())?;
        let way_back = |feed: &Feed, target: &State| {
            moves
                .iter()
                .filter(|_| !feed.is_claimed(&route, target))
                .find_map(|record| record.way_back_of(feed, &route))
        };
        let is_free = |feed: &&Feed| {
            !feed.is_claimed(&route, target)
                && way_back(feed, target).is_none()
                && feed.rivals(&route, target).next().is_none()
        };
        let free = BTreeSet::from_iter(feeds.clone().filter(is_free));
        if !free.is_empty() {
            let claims = free.iter().map(|feed| feed.claim(&route, &self.source_view.state));
            self.target_state.write(claims.collect()).await?;
            self.read_target().await?;
        }
        let conflict = |feed: &Feed| {
            let (source, target) = (&self.source_view.state, &self.target_view.state);
            feed.conflict(&route, source, target)
                .filter(|_| !(free.contains(feed) && feed.is_first(&route, target)))
                .or_else(|| Some(feed.second_path(&route, source, &[way_back(feed, target)?])))
        };
        // Another flow claimed these at the same moment, and may already be copying.
        let lost = free.iter().filter(|feed| conflict(feed).is_some());
        self.target_state.remove(&Vec::from_iter(lost.map(|feed| feed.key(&route)))).await?;
        Ok(feeds.map(conflict).collect())
    }

    /// The placements that the source stores, if one of these feeds is new and has passed another cluster.
    fn moves_elsewhere<'a>(
        &self,
        mut feeds: impl Iterator<Item = &'a Feed>,
    ) -> Result<Vec<Placement>, StateError> {
        let (route, source) = (self.producers.route(), &self.source_view.state);
        if feeds.all(|feed| {
            feed.origin_cluster_id == route.source_cluster_id
                || feed.is_claimed(route, &self.target_view.state)
        }) {
            return Ok(Vec::new());
        }
        let records = notes::owners(source, Placement::DOCUMENT)
            .filter_map(|pair| notes::placement(source, pair).transpose());
        Ok(records.collect::<Result<_, _>>()?)
    }

    /// The other flows restart, and find that they are the second path now.
    async fn displace_rivals(&mut self, feed: &Feed) -> Result<(), StateError> {
        let rivals = feed.rivals(self.producers.route(), &self.target_view.state);
        let keys = Vec::from_iter(rivals.map(|(key, _)| key.clone()));
        let mut records = vec![feed.claim(self.producers.route(), &self.source_view.state)];
        records.extend(keys.iter().map(|key| restart_record(key.flow())));
        self.target_state.write_and_remove(&records, &keys).await?;
        self.read_target().await
    }

    /// Removes the claims that these flows have on a remote topic, because this flow continues their copy.
    pub(super) async fn remove_feeds(
        &mut self,
        flows: &BTreeSet<String>,
        remote_topic: &str,
    ) -> Result<(), StateError> {
        self.read_target().await?;
        let keys = feeds_of(&self.target_view.state, remote_topic).map(|(key, _)| key);
        self.target_state
            .remove(&Vec::from_iter(keys.filter(|key| flows.contains(key.flow())).cloned()))
            .await
    }

    /// Which topics of the source are copies, as the flows that made them recorded it.
    pub(super) async fn topic_origins(&mut self) -> Result<TopicOrigins, StateError> {
        self.read_source().await?;
        Ok(TopicOrigins::of_state(&self.source_view.state))
    }

    /// Whether the records of a source topic are older than any that applications have written at the target, as the source's state topic
    /// was last read. That is so if clients have moved to the target, or if the records come from the cluster that the target has replaced.
    pub(super) fn is_outdated(&self, flow: &Flow, topic: &str) -> Result<bool, StateError> {
        // A move along this flow leaves the unsent records out itself.
        let is_target_active = self.placement(flow)?.is_some_and(|record| {
            record.has_all_at(&flow.target) && record.term() > 0 && !record.is_left(&flow.source)
        });
        let (route, source) = (self.producers.route(), &self.source_view.state);
        Ok(is_target_active || has_records_of_replaced_target(route, &flow.target, source, topic))
    }

    /// The topics of the source that a move is refilling from a third cluster.
    pub(super) async fn refilled_topics(&mut self) -> Result<BTreeSet<String>, StateError> {
        let (route, source) = (self.producers.route(), &self.source_view.state);
        let writers = source.iter().filter_map(|(key, _)| match key {
            Key::Position { flow, source_cluster_id, .. }
                if *source_cluster_id != route.target_cluster_id =>
            {
                Some(flow.as_str())
            }
            _ => None,
        });
        // A position that a move has stored does not name its remote topic yet.
        let ways_back = BTreeMap::from_iter(
            BTreeSet::from_iter(writers)
                .into_iter()
                .filter_map(|id| Some((id, notes::running_way_back(source, id)?))),
        );
        if ways_back.is_empty() {
            return Ok(BTreeSet::new());
        }
        // Earlier releases committed positions in transactions.
        let mut view = StateView::of_positions();
        self.source_state.catch_up(&mut view, Isolation::Committed).await?;
        let refilled = view.state.iter().filter_map(|record| match record {
            (Key::Position { flow, topic, .. }, Value::Position(position))
                if position.source_offset < position.refill().end =>
            {
                ways_back.get(flow.as_str())?.original_name(topic)
            }
            _ => None,
        });
        Ok(refilled.collect())
    }

    /// Where clients work, as the source's state topic was last read.
    fn placement(&self, flow: &Flow) -> Result<Option<Placement>, StateError> {
        Ok(notes::placement(&self.source_view.state, &flow.pair_id())?)
    }

    /// The leftovers at the source, as its state topic was last read.
    pub(super) fn leftovers(&self, flow: &Flow) -> Result<Leftovers, StateError> {
        Ok(notes::document(&self.source_view.state, &flow.pair_id(), Leftovers::DOCUMENT)?
            .unwrap_or_default())
    }

    /// Reads the leftovers of the source's Schema Registry.
    pub(super) async fn schema_leftovers(&mut self, flow: &Flow) -> Result<SchemaLeftovers, StateError> {
        self.read_source().await?;
        Ok(notes::document(&self.source_view.state, &flow.pair_id(), SchemaLeftovers::DOCUMENT)?
            .unwrap_or_default())
    }

    /// Whether these offsets of a source partition never had records, because the flow that writes to it has padded them.
    pub(super) async fn is_padding(
        &mut self,
        name: &TopicPartition,
        (begin, end): (i64, i64),
    ) -> Result<bool, StateError> {
        self.read_source().await?;
        if self.padded.0 != self.source_view.next_offset() {
            self.padded = (self.source_view.next_offset(), padded_ranges(&self.source_view.state));
        }
        Ok(self.padded.1.get(name).is_some_and(|(from, to)| *from <= begin && end <= *to))
    }

    /// The producer ids under which the flow has copied its source.
    pub(super) async fn copying_producers(&mut self) -> Result<BTreeSet<i64>, StateError> {
        self.read_target().await?;
        Ok(copying_producers(self.producers.route(), &self.target_view.state))
    }

    async fn read_source(&mut self) -> Result<(), StateError> {
        if self.source_state.exists().await? {
            self.source_state.catch_up(&mut self.source_view, Isolation::OutsideTransactions).await?;
        } else if self.source_state.is_rebuilt(&self.source_view.state).await? {
            self.source_view.state = after_rebuild(&self.source_view.state);
        }
        Ok(())
    }

    async fn read_target(&mut self) -> Result<(), StateError> {
        self.target_state.catch_up(&mut self.target_view, Isolation::OutsideTransactions).await
    }

    /// Who wrote what is no copy of this source.
    pub(super) async fn writers_beside(&mut self) -> Result<WritersBeside, StateError> {
        self.read_source().await?;
        self.read_target().await?;
        let OtherWriters { at_source, at_target, own } =
            OtherWriters::of(self.producers.route(), &self.source_view.state, &self.target_view.state);
        let arriving_topics = Arc::new(self.arriving_topics());
        Ok(WritersBeside {
            at_source: Arc::new(at_source),
            at_target: Arc::new(at_target),
            own,
            arriving_topics,
        })
    }

    fn arriving_topics(&self) -> BTreeSet<String> {
        let topics = self.source_view.state.iter().filter_map(|(key, _)| match key {
            Key::Position { topic, partition: 0, .. } => Some(topic.clone()),
            _ => None,
        });
        topics.collect()
    }

    /// Which records of the target the source may hold. `None` if no flow has brought any.
    pub(super) async fn returned(&mut self, flow: &Flow) -> Result<Option<Returned>, StateError> {
        self.read_source().await?;
        let source = &self.source_view.state;
        if OtherWriters::of(self.producers.route(), source, &self.target_view.state).at_source.is_empty() {
            return Ok(None);
        }
        let is_active = self.placement(flow)?.is_some_and(|record| record.has_all_at(&flow.target));
        Ok(Some(Returned {
            topics: self.arriving_topics(),
            is_target_standby: has_operation_between(source, flow) && !is_active,
        }))
    }

    /// Gives an origin a producer id. Another shard may have published one before, which then counts.
    async fn publish(&mut self, cluster_id: &str) -> Result<(), StateError> {
        let view = (&mut self.target_view, Isolation::OutsideTransactions);
        publish_producer_id(self.producers.route(), cluster_id, &self.target, &self.target_state, view)
            .await?;
        self.producers.learn_published(&self.target_view.state);
        if self.producers.is_full() {
            let flow = &self.producers.route().flow;
            warn!(%flow, cluster_id, "the source has records that were first produced on more clusters than Strait can track. Strait \
                treats records from the untracked clusters as produced at the source, so other flows may copy those records back to the \
                cluster that they came from");
        } else if !self.producers.origins().iter().any(|origin| origin == cluster_id) {
            return Err(StateError::Lost {
                topic: self.target_state.name(),
                reason: ProducerIdLost.to_string(),
            });
        }
        Ok(())
    }
}

/// Gets a new producer id from the target for the records of an origin, writes it to the target's state topic, and reads that on.
///
/// If several shards publish an id, the first one counts, but compaction would keep the last. So the others write the first one again.
pub(super) async fn publish_producer_id(
    route: &Route,
    origin_cluster_id: &str,
    target: &Cluster,
    state: &StateTopic,
    (view, isolation): (&mut StateView, Isolation),
) -> Result<(), StateError> {
    let new = target.init_producer_id().await?;
    let allocated = Identity { producer_id: new.producer_id, producer_epoch: new.producer_epoch };
    // A cluster that was formatted again under its old id counts from 0 again, while other flows keep their ids.
    let identity =
        allocated.set_apart(&format!("{} {} {origin_cluster_id}", route.target_cluster_id, route.flow));
    state.write(vec![route.producer_record(origin_cluster_id, identity)]).await?;
    debug!(flow = %route.flow, producer_id = identity.producer_id, origin_cluster_id, "stored the flow's producer id in the state topic");
    state.catch_up(view, isolation).await?;
    state.write(view.state.contested(&route.flow)).await
}
