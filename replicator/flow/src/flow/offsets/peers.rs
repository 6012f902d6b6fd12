//! Offsets of partitions that other workers copy: looked up in what those wrote down at the target.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use strait_client::{Cluster, Metadata};
use strait_replicator_core::copy::{StateName, StoredLoss, feeds_of};
use strait_replicator_core::group::{ByPartition, TargetRecords, Translated};
use strait_replicator_core::offset_map::{Bound, Located, OffsetMap, StoredChunk, Translation};
use strait_replicator_core::ownership::living_owner;
use strait_replicator_core::shares::Shard;
use strait_replicator_core::state_record::{Key, State, StoredPosition, Value};
use strait_replicator_core::topic_partition::TopicPartition;
use strait_wire::ids::Uuid;
use tokio::sync::Mutex;
use tokio::time::Instant;
use tracing::warn;

use super::chunk_topic::{ChunkTopic, StoredChunks};
use super::question::{Answer, Asked, Direction, Location, answer};
use crate::configuration::Flow;
use crate::flow::notes::has_operation_between;
use crate::flow::ownership::liveness::OwnerLiveness;
use crate::flow::provenance::FlowClusters;
use crate::state_topic::{Isolation, StateError, StateTopic, StateView};
use crate::status::MISSED_TOMBSTONES;

/// How long [`PeerOffsets::recent`] relies on one read of the state topic.
const RECENT: Duration = Duration::from_secs(5);
/// Between readings of all chunks, where one is asked for.
const CHUNKS_INTERVAL: Duration = Duration::from_secs(30);

/// Looks offsets of other workers' partitions up.
#[derive(Clone)]
pub(in crate::flow) struct PeerOffsets {
    shard: Shard,
    source_cluster_id: String,
    /// Without it, a position is trusted to belong to the topic that has its name now.
    source: Option<Cluster>,
    state: StateTopic,
    pub(super) map_topic: ChunkTopic,
    known: Arc<Mutex<Known>>,
    /// A read of the state topic that is younger than this is not repeated.
    max_age: Duration,
}

/// A partition as it was copied until now.
#[derive(Clone, Debug)]
pub struct CopiedPartition {
    pub name: TopicPartition,
    /// The source topic that it is of.
    pub source_topic_id: Uuid,
    /// Offsets from here on can be translated. What is before was copied by others or before positions were lost, or is forgotten.
    pub begin: Bound,
    /// Everything below is copied.
    pub end: Bound,
    /// First and last source offsets that were not copied, as the ledger has them.
    pub losses: Vec<(i64, i64)>,
    /// Those of them that a person has chosen or accepted.
    pub accepted_losses: Vec<(i64, i64)>,
    /// At these source offsets the flow also copied the records that had come from its target.
    pub refill: Range<i64>,
}

/// Whether answers may name offsets of copies that the target has lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LostCopies {
    /// For the search for damage, which needs to know where they were.
    Included,
    /// For consumers, which would skip the records that take these offsets next.
    LeftOut,
}

/// Which copied record is sought near an offset of the target.
#[derive(Clone, Copy, Debug)]
pub(in crate::flow) enum Sought {
    /// The first one at that offset or after it.
    Next,
    /// The same, but unknown before a map that begins behind the source's first offset, because earlier copies may lie there.
    NextIfMapped,
    /// The same as `Next`, but the last one of all if none follows.
    NextOrLast,
}

/// What the target's topics say, as of the last look.
#[derive(Default)]
struct Known {
    view: StateView,
    liveness: OwnerLiveness,
    chunks: StoredChunks,
    chunks_read_at: Option<Instant>,
    followed_at: Option<Instant>,
}

impl PeerOffsets {
    /// Nothing where the flow is not split.
    pub(in crate::flow) fn new(
        shard: &Shard,
        ends: &FlowClusters,
        state: StateTopic,
        map_topic: ChunkTopic,
    ) -> Option<Self> {
        shard.share?;
        Some(Self::of(
            shard.clone(),
            ends.source_cluster_id.clone(),
            Some(ends.source.clone()),
            state,
            map_topic,
        ))
    }

    /// Whether or not the flow is split, and whether or not its source is there.
    pub(super) fn of(
        shard: Shard,
        source_cluster_id: String,
        source: Option<Cluster>,
        state: StateTopic,
        map_topic: ChunkTopic,
    ) -> Self {
        Self {
            shard,
            source_cluster_id,
            source,
            state,
            map_topic,
            known: Arc::default(),
            max_age: Duration::ZERO,
        }
    }

    /// The same maps for a caller that asks about thousands of offsets one by one, and cannot afford a round trip for each. Its answers
    /// are at least as new as the earlier answers of `self`.
    pub(in crate::flow) fn recent(&self) -> Self {
        Self { max_age: RECENT, ..self.clone() }
    }

    /// Continues with what `earlier` has read of the same state topic. That one starts over if it is asked again.
    pub(super) async fn take_view_of(&self, earlier: &Self) {
        let Known { view, .. } = std::mem::take(&mut *earlier.known.lock().await);
        self.known.lock().await.view = view;
    }

    /// All partitions of the flow, as far as they are copied.
    pub(in crate::flow) async fn copied(&self) -> Result<Vec<CopiedPartition>, StateError> {
        let mut known = self.known.lock().await;
        self.follow(&mut known).await?;
        self.read_chunks(&mut known).await;
        let state = &known.view.state;
        let (mut losses, mut accepted) = (self.losses(state, false), self.losses(state, true));
        let copied = self.maps_in(&known).map(|(name, position, map)| CopiedPartition {
            source_topic_id: position.source_topic_id,
            begin: map.translates_from(),
            end: map.end(),
            losses: losses.remove(&name).unwrap_or_default(),
            accepted_losses: accepted.remove(&name).unwrap_or_default(),
            refill: position.refill(),
            name,
        });
        Ok(copied.collect())
    }

    /// The map of each partition, with the places of its chunks.
    pub(super) async fn all_maps(&self) -> Result<Vec<(TopicPartition, OffsetMap)>, StateError> {
        let mut known = self.known.lock().await;
        self.follow(&mut known).await?;
        known.chunks_read_at = None;
        self.read_chunks(&mut known).await;
        Ok(self.maps_in(&known).map(|(name, _, map)| (name, map)).collect())
    }

    fn maps_in<'a>(
        &'a self,
        known: &'a Known,
    ) -> impl Iterator<Item = (TopicPartition, &'a StoredPosition, OffsetMap)> {
        known.view.state.iter().filter_map(|record| match record {
            (Key::Position { flow, source_cluster_id, topic, partition }, Value::Position(position))
                if *flow == self.shard.flow && *source_cluster_id == self.source_cluster_id =>
            {
                let (name, mut map) = (TopicPartition::new(topic, *partition), position.offset_map());
                map.restore_stored(chunks_of(&known.chunks, &name, position.source_topic_id));
                Some((name, position, map))
            }
            _ => None,
        })
    }

    /// Source offsets that are in the ledger, by partition. Those of an earlier topic of the same name do not count.
    fn losses(&self, state: &State, only_accepted: bool) -> BTreeMap<TopicPartition, Vec<(i64, i64)>> {
        let mut lost: BTreeMap<TopicPartition, Vec<(i64, i64, i64)>> = BTreeMap::new();
        let mut recreated_at: BTreeMap<TopicPartition, i64> = BTreeMap::new();
        let of_flow = state.iter().filter(|(key, _)| key.flow() == self.shard.flow);
        for StoredLoss { name, reason, range, at_ms, is_accepted } in
            of_flow.filter_map(|record| StoredLoss::of(record, &self.source_cluster_id))
        {
            if reason == MISSED_TOMBSTONES {
                // Every record that the source still has in such a range was copied.
                continue;
            }
            if reason == StateName::Recreated.as_str() {
                let newest = recreated_at.entry(name.clone()).or_insert(at_ms);
                *newest = (*newest).max(at_ms);
            }
            if is_accepted || !only_accepted {
                lost.entry(name).or_default().push((range.0, range.1, at_ms));
            }
        }
        let of_topic = lost.into_iter().map(|(name, lost)| {
            let since_ms = recreated_at.get(&name).copied().unwrap_or(i64::MIN);
            let counts = lost.into_iter().filter(|(first, last, at_ms)| last >= first && *at_ms >= since_ms);
            let ranges = counts.map(|(first, last, _)| (first, last)).collect();
            (name, ranges)
        });
        of_topic.collect()
    }

    pub(in crate::flow) fn has(&self, name: &TopicPartition) -> bool {
        !self.shard.has(&name.topic, name.partition)
    }

    /// One answer for each offset. What the target can't tell is not translated.
    pub(in crate::flow) async fn answers(&self, direction: Direction, asked: &[Asked]) -> Vec<Vec<Answer>> {
        self.stored_answers(direction, asked, LostCopies::LeftOut).await.unwrap_or_else(|error| {
            warn!(flow = %self.shard, %error, "failed to read the replication positions of other workers from the target, so this worker \
                can't translate consumer offsets for those workers' partitions");
            asked.iter().map(|(_, offsets)| not_copied(offsets)).collect()
        })
    }

    /// As `answers`, but a state topic that cannot be read is an error.
    pub(super) async fn stored_answers(
        &self,
        direction: Direction,
        asked: &[Asked],
        lost: LostCopies,
    ) -> Result<Vec<Vec<Answer>>, StateError> {
        let mut known = self.known.lock().await;
        self.follow(&mut known).await?;
        let found =
            self.look_up(&mut known, direction, asked, |map, offset| direction.locate(map, offset)).await;
        let limited = asked.iter().zip(found).map(|((name, _), answers)| {
            let position = self.position(&known.view.state, name).filter(|_| lost == LostCopies::LeftOut);
            let kept_end = position.and_then(StoredPosition::lost_at_target);
            answers.into_iter().map(|answer| answer.within(direction, kept_end)).collect()
        });
        Ok(limited.collect())
    }

    /// For offsets of the target where at the source the next record is that was copied; behind the copy there is none. If the target is not
    /// to be asked, by what was read last.
    pub(in crate::flow) async fn copied_from(
        &self,
        asked: &[Asked],
        sought: Sought,
        asks_target: bool,
    ) -> Result<Vec<Vec<Answer>>, StateError> {
        let mut known = self.known.lock().await;
        if asks_target && self.is_outdated(&known) {
            let looked_at = Instant::now();
            self.follow(&mut known).await?;
            known.liveness.look(&known.view.state, looked_at);
        }
        // The copy can begin in the middle of the target's log, after records that applications wrote there.
        let locate = |map: &OffsetMap, offset: i64| match offset.max(map.translates_from().target) {
            first
                if first > offset
                    && map.translates_from().source > 0
                    && matches!(sought, Sought::NextIfMapped) =>
            {
                Located::Known(Translation::Forgotten)
            }
            offset if offset < map.end().target => Direction::ToSource.locate(map, offset),
            _ if matches!(sought, Sought::NextOrLast) => {
                Direction::ToSource.locate(map, map.end().target - 1)
            }
            _ => Located::Known(Translation::NotYetReplicated(map.end().source)),
        };
        let mut answers = self.look_up(&mut known, Direction::ToSource, asked, locate).await;
        for ((name, _), answers) in asked.iter().zip(&mut answers) {
            // If there is a position, it is that of a deleted topic, so nothing of the present one is copied yet.
            for answer in
                answers.iter_mut().filter(|answer| matches!(answer, Answer::Known(Translated::NotCopied)))
            {
                if self.position(&known.view.state, name).is_some() {
                    *answer = Answer::Known(Translated::NotYetCopied(0));
                }
            }
        }
        Ok(answers)
    }

    /// A map still has the originals that the source has lost, and other records take their offsets. The copy counts as ending before them.
    pub(super) async fn leave_out_lost_originals(&self, originals: &mut ByPartition<Vec<Translated>>) {
        let state = &self.known.lock().await.view.state;
        for (topic, partitions) in originals {
            for (partition, answers) in partitions.iter_mut() {
                let position = self.position(state, &TopicPartition::new(topic, *partition));
                if let Some(lost_from) = position.and_then(StoredPosition::lost_at_source) {
                    answers.iter_mut().for_each(|answer| *answer = answer.up_to(lost_from));
                }
            }
        }
    }

    /// Those of these pairs of a source topic and a remote topic that the flow has copied, according to the last read.
    pub(in crate::flow) async fn copied_pairs<'a>(
        &self,
        flow: &Flow,
        pairs: impl Iterator<Item = (String, &'a String)>,
    ) -> Vec<(String, &'a String)> {
        let state = &self.known.lock().await.view.state;
        let is_way_back = has_operation_between(state, flow);
        let is_copied = |(topic, remote_topic): &(String, &String)| {
            self.first_position(state, topic).is_some_and(|position| match position.remote_topic.as_deref() {
                Some(named) => named == *remote_topic,
                // A position that names no remote topic leads to an original of another name only on the way back from a move.
                None => topic == *remote_topic || is_way_back,
            })
        };
        pairs.filter(is_copied).collect()
    }

    /// What the last read says about the records that were first produced to the flow's source, in each of these topics of its target.
    pub(in crate::flow) async fn records_of_source(
        &self,
        flow: &Flow,
        topics: impl Iterator<Item = &String>,
    ) -> BTreeMap<String, TargetRecords> {
        let Known { view: StateView { state, .. }, liveness, .. } = &*self.known.lock().await;
        let owner = living_owner(state, &self.shard, "", |shard, owner| liveness.is_abandoned(shard, owner));
        let records = TargetRecords {
            have_clients_moved: has_operation_between(state, flow),
            is_opposite_at_work: owner.is_some(),
            ..TargetRecords::default()
        };
        let comes_around = |key: &Key| {
            matches!(key, Key::Feed { origin_cluster_id, source_cluster_id, .. }
                if *origin_cluster_id == self.source_cluster_id && source_cluster_id != origin_cluster_id)
        };
        let of_topic = |topic: &String| {
            let mut records = records;
            records.come_around = feeds_of(state, topic).any(|(key, _)| comes_around(key));
            (topic.clone(), records)
        };
        topics.map(of_topic).collect()
    }

    async fn look_up(
        &self,
        known: &mut Known,
        direction: Direction,
        asked: &[Asked],
        locate: impl Fn(&OffsetMap, i64) -> Location,
    ) -> Vec<Vec<Answer>> {
        let metadata = self.metadata(asked).await;
        let mut answers = Vec::with_capacity(asked.len());
        for (name, offsets) in asked {
            let is_current = |at: &&StoredPosition| {
                let topic_id =
                    |metadata: &Arc<Metadata>| metadata.topics.get(&name.topic).map(|topic| topic.id);
                metadata.as_ref().is_none_or(|metadata| topic_id(metadata) == Some(at.source_topic_id))
            };
            // Of a topic that was recreated the old one's map says nothing.
            let position = self.position(&known.view.state, name).filter(is_current);
            let Some((topic_id, mut map)) = position.map(|at| (at.source_topic_id, at.offset_map())) else {
                answers.push(not_copied(offsets));
                continue;
            };
            let is_forgotten =
                |offset: &i64| direction.locate(&map, *offset) == Located::Known(Translation::Forgotten);
            if map.chunks().len() == 0 && offsets.iter().any(is_forgotten) {
                self.read_chunks(known).await;
                map.restore_stored(chunks_of(&known.chunks, name, topic_id));
            }
            let answer = |offset: &i64| answer(locate(&map, *offset), topic_id, |_| None);
            answers.push(offsets.iter().map(answer).collect());
        }
        answers
    }

    /// Topics of the source with their ids.
    async fn metadata(&self, asked: &[Asked]) -> Option<Arc<Metadata>> {
        let source = self.source.as_ref()?;
        let metadata = source.metadata().await;
        let unknown =
            asked.iter().map(|(name, _)| &name.topic).filter(|topic| !metadata.topics.contains_key(*topic));
        let unknown: BTreeSet<String> = unknown.cloned().collect();
        if unknown.is_empty() {
            return Some(metadata);
        }
        let unknown: Vec<String> = unknown.into_iter().collect();
        Some(source.refresh(Some(&unknown)).await.unwrap_or(metadata))
    }

    async fn follow(&self, known: &mut Known) -> Result<(), StateError> {
        if self.is_outdated(known) {
            self.state.catch_up(&mut known.view, Isolation::Committed).await?;
            known.followed_at = Some(Instant::now());
        }
        Ok(())
    }

    fn is_outdated(&self, known: &Known) -> bool {
        known.followed_at.is_none_or(|at| at.elapsed() >= self.max_age)
    }

    fn position<'a>(&self, state: &'a State, name: &TopicPartition) -> Option<&'a StoredPosition> {
        match state.get(&self.position_key(&name.topic, name.partition))? {
            Value::Position(position) => Some(position),
            _ => None,
        }
    }

    /// The position of the topic's lowest partition that has one.
    fn first_position<'a>(&self, state: &'a State, topic: &str) -> Option<&'a StoredPosition> {
        match state.iter_from(self.position_key(topic, 0)).next()? {
            (key, Value::Position(position)) if *key <= self.position_key(topic, i32::MAX) => Some(position),
            _ => None,
        }
    }

    fn position_key(&self, topic: &str, partition: i32) -> Key {
        Key::Position {
            flow: self.shard.flow.clone(),
            source_cluster_id: self.source_cluster_id.clone(),
            topic: topic.to_owned(),
            partition,
        }
    }

    async fn read_chunks(&self, known: &mut Known) {
        if known.chunks_read_at.is_some_and(|at| at.elapsed() < CHUNKS_INTERVAL) {
            return;
        }
        known.chunks_read_at = Some(Instant::now());
        match self.map_topic.read().await {
            Ok(chunks) => known.chunks = chunks,
            Err(error) => {
                warn!(flow = %self.shard, %error, "failed to read chunks of the source-to-target offset map from the target, so consumer \
                    offsets in those chunks are not translated");
            }
        }
    }
}

fn not_copied(offsets: &[i64]) -> Vec<Answer> {
    offsets.iter().map(|_| Answer::Known(Translated::NotCopied)).collect()
}

fn chunks_of(chunks: &StoredChunks, name: &TopicPartition, topic_id: Uuid) -> Vec<StoredChunk> {
    let of_partition = chunks.get(name).into_iter().flatten();
    of_partition.filter(|(of, _)| *of == topic_id).map(|(_, chunk)| chunk.clone()).collect()
}
