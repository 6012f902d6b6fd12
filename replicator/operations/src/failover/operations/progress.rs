//! How far a flow has copied, and where its source ends.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::try_join3;
use futures_util::{StreamExt, TryFutureExt, TryStreamExt, stream};
use strait_client::{Cluster, IsolationLevel, ListOffsetsAt, Metadata};
use strait_failover::topic_set::TopicSet;
use strait_failover::way_back::CopiedTopics;
use strait_replicator_core::copy::OtherWriters;
use strait_replicator_core::copy::{Alignment, Identity, Position, StateName, StoredLoss};
use strait_replicator_core::selection::FlowSelection;
use strait_replicator_core::state_record::{Key, State, StoredPosition, Value};
use strait_replicator_core::topic_origin::TopicOrigins;
use strait_replicator_flow::cluster_id::stored_id;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::Leftovers;
use strait_replicator_flow::flow::{HiddenTopicSearch, records_beyond, selected_topics};
use strait_replicator_flow::partition_reader::{PartitionReader, ReadAhead};
use strait_replicator_flow::state_topic::Isolation::{Committed, OutsideTransactions};
use strait_replicator_flow::state_topic::StateTopic;
use strait_wire::batch::Record;
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use tokio::sync::MappedMutexGuard;

use super::known_state::KnownState;
use super::outcome::NotDone;
use crate::failover::producers::producers_in;
use crate::failover::{FailoverContext, way_back};

/// Partitions that are read at the same time. Each takes several round trips, and the memory of one fetch.
pub(super) const READ_AT_ONCE: usize = 32;

pub(super) use strait_failover::{Offsets, Place};

/// One direction of copying, as an operation needs it.
pub(in crate::failover) struct Leg {
    pub(super) flow: Flow,
    pub(super) source: Cluster,
    pub(super) target: Cluster,
    selection: FlowSelection,
    leftovers: Leftovers,
    source_state: KnownState,
    target_state: KnownState,
    /// The readers of each cluster use these answers.
    pub(super) source_ahead: ReadAhead,
    pub(super) target_ahead: ReadAhead,
}

impl Leg {
    pub(in crate::failover) fn new(
        context: &FailoverContext,
        flow: Flow,
        source: Cluster,
        target: Cluster,
    ) -> Result<Self, NotDone> {
        let selection = selection_of(&flow)?;
        Ok(Self {
            leftovers: context.leftovers(&flow)?,
            flow,
            source,
            target,
            selection,
            source_state: KnownState::default(),
            target_state: KnownState::default(),
            source_ahead: ReadAhead::default(),
            target_ahead: ReadAhead::default(),
        })
    }

    /// With what was read of both state topics before.
    pub(super) fn with_states(self, source_state: KnownState, target_state: KnownState) -> Self {
        Self { source_state, target_state, ..self }
    }

    /// The name of a topic at the target.
    pub(super) fn remote_topic(&self, topic: &str) -> String {
        self.selection.policy.remote_topic(self.flow.name_of_source(), topic)
    }

    pub(super) fn source_reader(&self, (topic, partition): &Place) -> PartitionReader {
        PartitionReader::new(self.source.clone(), topic.clone(), *partition).using(&self.source_ahead)
    }

    /// Reads only the records that the flow copies, in the form in which [`Self::target_reader`] reads their copies.
    pub(super) fn copied_reader(&self, place: &Place) -> PartitionReader {
        self.source_reader(place).with_record_rules(self.flow.record_rules(&place.0))
    }

    /// Reads the remote partition of a partition of the source.
    pub(super) fn target_reader(&self, (topic, partition): &Place) -> PartitionReader {
        PartitionReader::new(self.target.clone(), self.remote_topic(topic), *partition)
            .using(&self.target_ahead)
            .without_schema_ids(&self.flow.record_rules(topic))
    }

    /// As [`read_each`], for reads of the source that begin at these offsets. Their first requests are sent together.
    pub(super) async fn read_each_from<R, F: Future<Output = Result<R, NotDone>>>(
        &self,
        isolation: IsolationLevel,
        offsets: Offsets,
        at_once: usize,
        mut read: impl FnMut((Place, i64)) -> F,
    ) -> Result<Vec<R>, NotDone> {
        let (offsets, mut results) = (Vec::from_iter(offsets), Vec::new());
        for some in offsets.chunks(ReadAhead::PARTITIONS) {
            self.source_ahead.load(&self.source, isolation, some).await;
            let found: Result<Vec<R>, NotDone> =
                stream::iter(some.to_vec()).map(&mut read).buffered(at_once).try_collect().await;
            self.source_ahead.clear();
            results.extend(found?);
        }
        Ok(results)
    }

    /// The target's state topic, with what was committed in transactions.
    pub(super) async fn target_state(&self) -> Result<MappedMutexGuard<'_, State>, NotDone> {
        self.target_state.read(&self.target, &self.flow.target, Committed).await
    }

    pub(super) async fn source_state(&self) -> Result<MappedMutexGuard<'_, State>, NotDone> {
        self.source_state.read(&self.source, &self.flow.source, OutsideTransactions).await
    }

    /// Replaces stored positions. Nobody may copy these partitions meanwhile.
    pub(super) async fn store_positions(
        &self,
        positions: Vec<(Place, StoredPosition)>,
    ) -> Result<(), NotDone> {
        if positions.is_empty() {
            return Ok(());
        }
        let source_cluster_id = self.source_id().await?;
        let generation = self.target_state().await?.next_generation(&self.flow.id());
        let records = positions.into_iter().map(|(place, position)| {
            let key = self.position_key(&source_cluster_id, place);
            (key, Value::Position(StoredPosition { generation, ..position }))
        });
        self.write_state(records.collect(), &[]).await
    }

    /// Removes stored positions. Nobody may copy these partitions meanwhile.
    pub(super) async fn remove_positions(&self, places: Vec<Place>) -> Result<(), NotDone> {
        if places.is_empty() {
            return Ok(());
        }
        let source_cluster_id = self.source_id().await?;
        let keys = places.into_iter().map(|place| self.position_key(&source_cluster_id, place));
        self.write_state(Vec::new(), &Vec::from_iter(keys)).await
    }

    pub(super) fn position_key(&self, source_cluster_id: &str, (topic, partition): Place) -> Key {
        Key::Position {
            flow: self.flow.id(),
            source_cluster_id: source_cluster_id.to_owned(),
            topic,
            partition,
        }
    }

    pub(super) async fn write_state(
        &self,
        written: Vec<(Key, Value)>,
        removed: &[Key],
    ) -> Result<(), NotDone> {
        if written.is_empty() && removed.is_empty() {
            return Ok(());
        }
        let failed = |error| NotDone::at_cluster(&self.flow.target, &error);
        let state = StateTopic::open(self.target.clone(), self.flow.replication_factor, None)
            .await
            .map_err(failed)?;
        if !removed.is_empty() {
            state.remove(removed).await.map_err(failed)?;
        }
        if written.is_empty() { Ok(()) } else { state.write(written).await.map_err(failed) }
    }

    pub(super) fn selection(&self) -> &FlowSelection {
        &self.selection
    }

    /// Whether a move has found that the remote topic of this topic was deleted.
    pub(super) fn is_leftover(&self, topic: &str) -> bool {
        self.leftovers.contains(topic)
    }

    /// Topics of applications that the flow copies.
    pub(super) async fn topics(&self) -> Result<Vec<String>, NotDone> {
        self.source.refresh(None).await.map_err(|error| self.source_failed(&error))?;
        self.listed_topics().await
    }

    /// The same as the source has listed them last.
    pub(super) async fn listed_topics(&self) -> Result<Vec<String>, NotDone> {
        let metadata = self.source.metadata().await;
        let mut topics = application_topics(&self.selection, &metadata);
        if !self.leftovers.is_empty() {
            let at_target = self
                .target
                .refresh(None)
                .await
                .map_err(|error| NotDone::at_cluster(&self.flow.target, &error))?;
            let unused = self
                .leftovers
                .unused(&self.source, &metadata, &at_target)
                .await
                .map_err(|error| self.source_failed(&error))?;
            topics.retain(|topic| !unused.contains(topic));
        }
        self.without_copies_of_target(topics).await
    }

    /// Leaves out the topics that are copies of other topics of the target, as after a change of `rename`. The flow does not copy them.
    async fn without_copies_of_target(&self, mut topics: Vec<String>) -> Result<Vec<String>, NotDone> {
        let at_target = self.target.metadata().await;
        if topics.iter().all(|topic| at_target.topics.contains_key(&self.remote_topic(topic))) {
            return Ok(topics);
        }
        let (origins, target_id) = (
            TopicOrigins::of_state(&*self.source_state().await?),
            stored_id(&self.target).await.unwrap_or_default(),
        );
        topics.retain(|topic| origins.original_at(&target_id, topic, &self.remote_topic(topic)).is_none());
        Ok(topics)
    }

    /// Why [`Self::topics`] lacks a topic that the flow has copied, if it does. No count of records is complete then.
    pub(super) async fn hidden_topic(&self) -> Result<Option<String>, NotDone> {
        let at_source = &self.source.refresh(None).await.map_err(|error| self.source_failed(&error))?;
        // A way back has no position for a topic that was hidden from its start.
        let (mut stored, copies) = tokio::try_join!(self.stored_topics(), self.copies_of_target())?;
        stored.extend(copies);
        if stored.iter().all(|topic| at_source.topics.get(topic).is_some_and(|listed| listed.error.is_ok())) {
            return Ok(None);
        }
        let at_target = &self
            .target
            .refresh(None)
            .await
            .map_err(|error| NotDone::at_cluster(&self.flow.target, &error))?;
        let search = HiddenTopicSearch {
            flow: &self.flow,
            selection: &self.selection,
            source: &self.source,
            at_source,
            at_target,
        };
        let hidden = search.among(stored.iter().map(String::as_str).collect()).await;
        let hidden = hidden.map_err(|error| self.source_failed(&error))?;
        Ok(hidden
            .first()
            .map(|one| format!("{} does not copy {}: {}", self.flow.id(), one.topic, one.reason())))
    }

    /// The topics at the source that came from the target, and that the flow copies back.
    pub(super) async fn copies_of_target(&self) -> Result<Vec<String>, NotDone> {
        let Some(target_id) = stored_id(&self.target).await else { return Ok(Vec::new()) };
        let origins = TopicOrigins::of_state(&*self.source_state().await?);
        Ok(origins.copies_from(&target_id).filter(|topic| self.selection.moves(topic)).cloned().collect())
    }

    /// Fails if the source hides a topic that the flow has copied.
    pub(super) async fn check_nothing_is_hidden(&self) -> Result<(), NotDone> {
        self.hidden_topic().await?.map_or(Ok(()), |reason| Err(NotDone::lasting(reason)))
    }

    /// Where the partitions of topics end at the source.
    pub(super) async fn ends(
        &self,
        topics: &[String],
        isolation: IsolationLevel,
    ) -> Result<Offsets, NotDone> {
        ends_at(&self.source, &self.flow.source, topics, isolation).await
    }

    /// Where each partition ends as the flow reads it.
    pub(in crate::failover) async fn ends_to_copy(&self) -> Result<Offsets, NotDone> {
        self.ends(&self.topics().await?, IsolationLevel::from(self.flow.isolation)).await
    }

    /// What is copied of each partition: what this daemon copies as it knows it, all else as it is stored.
    pub(super) async fn positions(&self, context: &FailoverContext) -> Result<Offsets, NotDone> {
        let mut positions = self.stored_as(|position| position.source_offset).await?;
        let status = context.status.flow(&self.flow.id());
        // What a paused flow shows may be older than a position that an operation has stored.
        let shown = status.into_iter().flat_map(|status| status.partitions);
        for partition in shown.filter(|partition| partition.state != StateName::Paused) {
            if let Some(position) = partition.position {
                let known = positions.entry((partition.topic, partition.partition)).or_insert(position);
                *known = position.max(*known);
            }
        }
        Ok(positions)
    }

    /// Positions as the state topic has them, also those that were committed with their records.
    pub(super) async fn stored(&self) -> Result<BTreeMap<Place, StoredPosition>, NotDone> {
        self.stored_as(|position| position.clone()).await
    }

    /// A part of each of these positions, which takes less time and memory.
    pub(super) async fn stored_as<T>(
        &self,
        part: fn(&StoredPosition) -> T,
    ) -> Result<BTreeMap<Place, T>, NotDone> {
        let state = self.target_state().await?;
        let positions = self.positions_in(&state, self.reported_source_id());
        Ok(positions
            .map(|(topic, partition, position)| ((topic.to_owned(), partition), part(position)))
            .collect())
    }

    /// The topics that have one of these positions.
    pub(super) async fn stored_topics(&self) -> Result<BTreeSet<String>, NotDone> {
        let state = self.target_state().await?;
        let mut topics =
            Vec::from_iter(self.positions_in(&state, self.reported_source_id()).map(|(topic, ..)| topic));
        topics.dedup();
        Ok(topics.into_iter().map(str::to_owned).collect())
    }

    fn reported_source_id(&self) -> Option<String> {
        self.source.cluster_id().filter(|id| !id.is_empty())
    }

    /// The same for the source that the flow last copied from, even if that cluster was rebuilt since.
    pub(super) async fn newest_stored(&self) -> Result<BTreeMap<Place, StoredPosition>, NotDone> {
        let state = self.target_state().await?;
        let positions = self.positions_in(&state, newest_source_id(&state, &self.flow.id()));
        Ok(positions
            .map(|(topic, partition, position)| ((topic.to_owned(), partition), position.clone()))
            .collect())
    }

    fn positions_in<'a>(
        &'a self,
        state: &'a State,
        source_id: Option<String>,
    ) -> impl Iterator<Item = (&'a str, i32, &'a StoredPosition)> {
        // The positions of a topic follow each other, so the patterns are matched once for each topic.
        let (id, mut last) = (self.flow.id(), ("", false));
        state.iter().filter_map(move |(key, value)| match (key, value) {
            (Key::Position { flow, source_cluster_id, topic, partition }, Value::Position(position))
                if *flow == id && source_id.as_ref().is_none_or(|id| id == source_cluster_id) =>
            {
                if last.0 != topic.as_str() {
                    last = (topic.as_str(), self.selection.moves(topic));
                }
                last.1.then_some((last.0, *partition, position))
            }
            _ => None,
        })
    }

    /// For each partition, the records of the source's applications that are at the target although a stored position is before them, as
    /// after a kill.
    pub(super) async fn copied_beyond(&self, stored: &[(Place, StoredPosition)]) -> Result<Offsets, NotDone> {
        let mut counts = Offsets::from_iter(stored.iter().map(|(place, _)| (place.clone(), 0)));
        if stored.is_empty() {
            return Ok(counts);
        }
        let origin_cluster_id = self.source_id().await?;
        let (mut places, mut asked) = (Vec::new(), Vec::new());
        for (place, position) in stored {
            let position = Position::from_stored(position, std::slice::from_ref(&origin_cluster_id));
            if !position.sequences.is_empty() {
                asked.push(((self.remote_topic(&place.0), place.1), position));
                places.push(place.clone());
            }
        }
        let key = Key::Producer { flow: self.flow.id(), origin_cluster_id, transactional: false };
        let producer = match self
            .target_state
            .read(&self.target, &self.flow.target, OutsideTransactions)
            .await?
            .get(&key)
        {
            Some(&Value::Producer { producer_id, producer_epoch, .. }) => {
                Identity { producer_id, producer_epoch }
            }
            _ => return Ok(counts),
        };
        // Within a request, the logs of producers that the leader has forgotten are searched one after the other.
        let size = asked.len().div_ceil(READ_AT_ONCE).clamp(1, ReadAhead::PARTITIONS);
        let requests = Vec::from_iter(asked.chunks(size).map(<[_]>::to_vec));
        let counted = read_each(requests, |some| async move {
            records_beyond(&self.target, producer, &some)
                .await
                .map_err(|error| NotDone::at_cluster(&self.flow.target, &error))
        });
        let counted = counted.await?.concat();
        counts.extend(places.into_iter().zip(counted));
        Ok(counts)
    }

    /// What records of the state topic call the source.
    pub(super) async fn source_id(&self) -> Result<String, NotDone> {
        let unknown =
            || NotDone::not_yet(format!("{} reports neither a cluster id nor a broker", self.flow.source));
        stored_id(&self.source).await.ok_or_else(unknown)
    }

    /// Partitions whose copy is behind these ends, with by how many offsets.
    pub(in crate::failover) async fn behind(
        &self,
        context: &FailoverContext,
        ends: &Offsets,
    ) -> Result<Offsets, NotDone> {
        let positions = self.positions(context).await?;
        let behind = ends.iter().filter_map(|(place, end)| {
            let left = end - positions.get(place).copied().unwrap_or(0);
            (left > 0).then(|| (place.clone(), left))
        });
        Ok(behind.collect())
    }

    /// Offsets of all partitions that are not copied yet.
    pub(in crate::failover) async fn backlog(&self, context: &FailoverContext) -> Result<i64, NotDone> {
        Ok(self.behind(context, &self.ends_to_copy().await?).await?.values().sum())
    }

    /// Producers that flows write to the source with: what they wrote came from elsewhere.
    pub(super) async fn producers_at_source(&self) -> Result<BTreeSet<i64>, NotDone> {
        Ok(producers_in(&*self.source_state().await?))
    }

    /// Those of them whose batches the flow drops, because they came from its target.
    pub(super) async fn returning_producers(&self) -> Result<BTreeSet<i64>, NotDone> {
        let route =
            self.flow.route(self.source_id().await?, stored_id(&self.target).await.unwrap_or_default());
        Ok(OtherWriters::of(&route, &*self.source_state().await?, &*self.target_state().await?).at_source)
    }

    /// The others, which have brought the records of third clusters. These never count as unsent, and the flow always copies them.
    pub(super) async fn passing_producers(&self) -> Result<BTreeSet<i64>, NotDone> {
        Ok(&self.producers_at_source().await? - &self.returning_producers().await?)
    }

    pub(super) fn source_failed(&self, error: &strait_client::ClientError) -> NotDone {
        NotDone::at_cluster(&self.flow.source, error)
    }
}

/// Whether the cluster's topic of this name has this id, so that a position which was stored with the id still describes it.
pub(super) fn has_topic(metadata: &Metadata, topic: &str, id: Uuid) -> bool {
    metadata.topics.get(topic).is_some_and(|topic| topic.id == id)
}

/// Whether the partition is known not to exist. A topic can be created again with fewer partitions.
pub(super) fn lacks_partition(metadata: &Metadata, topic: &str, partition: i32) -> bool {
    metadata.topics.get(topic).is_none_or(|topic| {
        (topic.error.is_ok() || topic.error == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
            && !topic.partitions.contains_key(&partition)
    })
}

/// Whether both ids are known, and differ.
pub(super) fn is_other_topic(one: Uuid, other: Uuid) -> bool {
    one != other && ![one, other].contains(&Uuid::ZERO)
}

/// The entries of a flow's ledger that are about this source cluster.
pub(super) fn losses_in(state: &State, flow: &str, source_id: &str) -> impl Iterator<Item = StoredLoss> {
    let of_flow = state.iter().filter(move |(key, _)| key.flow() == flow);
    of_flow.filter_map(move |record| StoredLoss::of(record, source_id))
}

/// These topics of a flow's source, by their names at its target.
pub(super) fn remote_set(flow: &Flow, topics: &TopicSet) -> Result<TopicSet, NotDone> {
    let policy = selection_of(flow)?.policy;
    Ok(topics.renamed(|topic| policy.remote_topic(flow.name_of_source(), topic)))
}

/// The topics that a flow selects at its source, each with its remote name. The target is not asked.
pub(super) async fn remote_names(flow: &Flow, source: &Cluster) -> Result<CopiedTopics, NotDone> {
    let metadata = source.refresh(None).await.map_err(|error| NotDone::at_cluster(&flow.source, &error))?;
    let selection = selection_of(flow)?;
    let names = |topic: String| {
        let remote = selection.policy.remote_topic(flow.name_of_source(), &topic);
        (topic, remote)
    };
    Ok(application_topics(&selection, &metadata).into_iter().map(names).collect())
}

pub(super) fn selection_of(flow: &Flow) -> Result<FlowSelection, NotDone> {
    way_back::selection_of(flow).map_err(NotDone::lasting)
}

/// The partitions of these topics, as far as the connection's metadata has them.
pub(super) async fn places_of(cluster: &Cluster, topics: &[String]) -> Vec<Place> {
    let metadata = cluster.metadata().await;
    let known = topics.iter().filter_map(|name| metadata.topics.get(name));
    known
        .flat_map(|topic| topic.partitions.keys().map(|partition| (topic.name.clone(), *partition)))
        .collect()
}

/// Where the partitions of topics end.
pub(super) async fn ends_at(
    cluster: &Cluster,
    alias: &str,
    topics: &[String],
    isolation: IsolationLevel,
) -> Result<Offsets, NotDone> {
    offsets_at(cluster, alias, &places_of(cluster, topics).await, ListOffsetsAt::Latest, isolation).await
}

/// The high watermarks for a failover, in which a partition without a leader must not keep the others closed. It has `None`.
pub(super) async fn available_ends(
    cluster: &Cluster,
    alias: &str,
    topics: &[String],
) -> Result<BTreeMap<Place, Option<i64>>, NotDone> {
    const PATIENCE: Duration = Duration::from_secs(3);
    let places = places_of(cluster, topics).await;
    let listed = cluster
        .list_offsets_within(PATIENCE, &places, ListOffsetsAt::Latest, IsolationLevel::ReadUncommitted)
        .await;
    let listed = listed.map_err(|error| NotDone::at_cluster(alias, &error))?;
    Ok(listed.into_iter().map(|(place, end)| (place, end.ok().map(|end| end.offset))).collect())
}

/// Where the logs of partitions start.
pub(super) async fn starts_at(cluster: &Cluster, alias: &str, places: &[Place]) -> Result<Offsets, NotDone> {
    offsets_at(cluster, alias, places, ListOffsetsAt::Earliest, IsolationLevel::ReadUncommitted).await
}

async fn offsets_at(
    cluster: &Cluster,
    alias: &str,
    places: &[Place],
    at: ListOffsetsAt,
    isolation: IsolationLevel,
) -> Result<Offsets, NotDone> {
    let listed = cluster.list_offsets(places, at, isolation).await;
    let mut offsets = Offsets::new();
    for (place, found) in listed.map_err(|error| NotDone::at_cluster(alias, &error))? {
        let found = found
            .map_err(|error| NotDone::not_yet(format!("{}-{} at {alias}: {error}", place.0, place.1)))?;
        offsets.insert(place, found.offset);
    }
    Ok(offsets)
}

/// Runs one read for each of many partitions, several at a time. The results keep their order, and the first error ends all reads.
pub(super) async fn read_each<T, R, F: Future<Output = Result<R, NotDone>>>(
    items: impl IntoIterator<Item = T>,
    read: impl FnMut(T) -> F,
) -> Result<Vec<R>, NotDone> {
    stream::iter(items).map(read).buffered(READ_AT_ONCE).try_collect().await
}

/// Passes each record from an offset on to `take`, as long as that returns true.
pub(super) async fn read_from(
    reader: &PartitionReader,
    from: i64,
    take: impl FnMut(Record) -> bool,
) -> Result<(), NotDone> {
    let leader = async {
        reader.leader().await.map_err(NotDone::not_yet)?.ok_or_else(|| {
            NotDone::not_yet(format!(
                "{}-{} has no leader, or its topic was deleted",
                reader.topic, reader.partition
            ))
        })
    };
    let bound = |at| reader.offset(at).map_err(NotDone::not_yet);
    let (leader, start, end) =
        try_join3(leader, bound(ListOffsetsAt::Earliest), bound(ListOffsetsAt::Latest)).await?;
    // Retention may have removed the first records.
    reader.read_until(&leader, from.max(start)..end, take).await.map_err(NotDone::not_yet)
}

pub(super) fn application_topics(selection: &FlowSelection, source: &Metadata) -> Vec<String> {
    let topics = selected_topics(selection, source).map(|topic| topic.name.clone());
    topics.filter(|topic| selection.is_of_applications(topic)).collect()
}

/// Some of the partitions, for a person.
pub(super) fn named(offsets: &Offsets) -> String {
    const SHOWN: usize = 5;
    let shown = offsets
        .iter()
        .take(SHOWN)
        .map(|((topic, partition), count)| format!("{topic}-{partition} ({count})"));
    let shown = shown.collect::<Vec<_>>().join(", ");
    match offsets.len().saturating_sub(SHOWN) {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}

/// Some of many names or reasons, for a person.
pub(super) fn listed(all: &[String]) -> String {
    const SHOWN: usize = 20;
    match all.split_at_checked(SHOWN) {
        Some((shown, more)) if !more.is_empty() => format!("{} and {} more", shown.join(", "), more.len()),
        _ => all.join(", "),
    }
}

/// The id of the cluster from which a flow has copied most recently.
pub(super) fn newest_source_id(state: &State, flow: &str) -> Option<String> {
    let sources = state.iter().filter_map(|record| match record {
        (Key::Position { flow: owner, source_cluster_id, .. }, Value::Position(position))
            if owner == flow =>
        {
            Some((position.generation, source_cluster_id))
        }
        _ => None,
    });
    sources.max().map(|(_, id)| id.clone())
}

/// The positions of a flow in that cluster, for a caller that cannot ask it.
pub(super) fn newest_positions<'a>(
    state: &'a State,
    id: &str,
) -> impl Iterator<Item = (Place, &'a StoredPosition)> {
    let source_id = newest_source_id(state, id).unwrap_or_default();
    state.iter().filter_map(move |record| match record {
        (Key::Position { flow, source_cluster_id, topic, partition }, Value::Position(position))
            if flow == id && *source_cluster_id == source_id =>
        {
            Some(((topic.clone(), *partition), position))
        }
        _ => None,
    })
}

/// The alignment of a position from which a flow keeps offsets. It passes over those that both sides have, and fills those of a jump.
pub(super) fn equal_offsets() -> Box<Alignment> {
    Box::default()
}

/// A new position in the source topic with this id.
pub(super) fn position_at(source_topic_id: Uuid, source_offset: i64, target_offset: i64) -> StoredPosition {
    StoredPosition {
        source_topic_id,
        leader_epoch: -1,
        source_offset,
        target_offset,
        ..StoredPosition::default()
    }
}
