//! Translates offsets by what a flow has stored at its target. This needs neither a running flow nor its source.

use std::collections::BTreeMap;
use std::error::Error;

use strait_client::Cluster;
use strait_failover::Place;
use strait_failover::copies::Copies;
use strait_replicator_core::group::ByPartition;
use strait_replicator_core::offset_map::Run;
use strait_replicator_core::shares::Shard;
use strait_replicator_core::state_record::{Key, Value};
use strait_replicator_core::topic_partition::TopicPartition;

use super::chunk_cache::ChunkCache;
use super::chunk_topic::ChunkTopic;
use super::peers::{CopiedPartition, LostCopies, PeerOffsets, Sought};
use super::question::{Direction, InTurn, in_turn, questions};
use crate::state_topic::{Isolation, StateError, StateTopic, StateView};

/// The stored offset maps of one flow.
pub struct StoredOffsets {
    pub(in crate::flow) maps: PeerOffsets,
    chunks: ChunkCache,
}

impl StoredOffsets {
    /// Returns `None` if the flow has never stored a position. If its source was rebuilt, the newest positions count.
    pub async fn find(flow: &str, target: &Cluster) -> Result<Option<Self>, StateError> {
        let (mut state, mut view) = (StateTopic::of(target.clone()), StateView::default());
        if !state.exists().await? {
            return Ok(None);
        }
        state.catch_up(&mut view, Isolation::OutsideTransactions).await?;
        let sources = view.state.iter().filter_map(|record| match record {
            (Key::Position { flow: owner, source_cluster_id, .. }, Value::Position(position))
                if owner == flow =>
            {
                Some((position.generation, source_cluster_id))
            }
            _ => None,
        });
        let Some((_, source_id)) = sources.max() else { return Ok(None) };
        Ok(Some(Self::of(flow, source_id.clone(), None, target, state)))
    }

    /// The same for a caller that knows the source's cluster id. Of the state topic, these maps read only what `earlier` has not read.
    pub async fn of_source(
        flow: &str,
        source_id: String,
        target: &Cluster,
        earlier: Option<&Self>,
    ) -> Result<Option<Self>, StateError> {
        let mut state = StateTopic::of(target.clone());
        if !state.exists().await? {
            return Ok(None);
        }
        let found = Self::of(flow, source_id, None, target, state);
        if let Some(earlier) = earlier {
            found.maps.take_view_of(&earlier.maps).await;
        }
        Ok(Some(found))
    }

    /// If `source` is given, the map of a topic that has been recreated there translates nothing.
    pub(in crate::flow) fn of(
        flow: &str,
        source_id: String,
        source: Option<Cluster>,
        target: &Cluster,
        state: StateTopic,
    ) -> Self {
        let chunks =
            ChunkTopic::new(target.clone(), state.offset_map(), -1, flow.to_owned(), source_id.clone());
        Self::new(PeerOffsets::of(Shard::whole(flow), source_id, source, state, chunks))
    }

    fn new(maps: PeerOffsets) -> Self {
        Self { chunks: ChunkCache::new(maps.map_topic.clone()), maps }
    }

    /// Reads the state topic now, so that the next question has little left to read.
    pub async fn catch_up(&self) -> Result<(), StateError> {
        self.maps.stored_answers(Direction::ToTarget, &[], LostCopies::Included).await.map(drop)
    }

    /// The same maps for many small questions: the target is asked only if the last read is more than a few seconds old.
    pub fn recent(&self) -> Self {
        Self::new(self.maps.recent())
    }

    /// All partitions that the flow has copied.
    pub async fn partitions(&self) -> Result<Vec<CopiedPartition>, StateError> {
        self.maps.copied().await
    }

    /// The offsets of the target that hold the copies of each partition. It reads all chunks of the maps that have any.
    pub async fn written(&self) -> Result<BTreeMap<Place, Copies>, Box<dyn Error + Send + Sync>> {
        let maps = self.maps.all_maps().await?;
        let in_chunks = match maps.iter().any(|(_, map)| map.chunks().len() > 0) {
            true => self.maps.map_topic.written().await?,
            false => BTreeMap::new(),
        };
        let written = maps.into_iter().map(|(name, map)| {
            let older = map.chunks().filter_map(|place| in_chunks.get(&place.stored_at));
            let ranges = older.flat_map(|copies| copies.ranges().iter().cloned());
            ((name.topic, name.partition), ranges.chain(map.newest_runs().map(Run::target_offsets)).collect())
        });
        Ok(written.collect())
    }

    /// Gives one answer for each offset, in order. In both directions topics have their names at the source.
    pub async fn translate(
        &self,
        direction: Direction,
        offsets: &ByPartition<Vec<i64>>,
    ) -> Result<InTurn, StateError> {
        self.translate_with(direction, offsets, LostCopies::Included).await
    }

    /// The same, but no answer lies beyond the copies that the target still has.
    pub async fn translate_for_consumers(
        &self,
        direction: Direction,
        offsets: &ByPartition<Vec<i64>>,
    ) -> Result<InTurn, StateError> {
        self.translate_with(direction, offsets, LostCopies::LeftOut).await
    }

    async fn translate_with(
        &self,
        direction: Direction,
        offsets: &ByPartition<Vec<i64>>,
        lost: LostCopies,
    ) -> Result<InTurn, StateError> {
        let mut translated = ByPartition::new();
        for asked in questions(offsets) {
            let answers = self.maps.stored_answers(direction, &asked, lost).await?;
            self.chunks.finish_all(direction, asked, answers, &mut translated).await;
        }
        Ok(in_turn(translated))
    }

    /// The offset at the other side of the record at an offset, or of the next one that was copied. Returns `None` if that is not known,
    /// or if the target has lost the copy. The answer may be a few seconds old, but never older than the last one of [`Self::partitions`].
    pub async fn exact(&self, direction: Direction, name: &TopicPartition, offset: i64) -> Option<i64> {
        let answers = self.maps.recent().answers(direction, &[(name.clone(), vec![offset])]).await;
        let answer = answers.into_iter().flatten().next()?;
        self.chunks.finish(direction, name, offset, answer).await.exact()
    }

    /// For each offset of the target, gives the source offset of the first copied record at or after it. The answer is not exact
    /// if no copied record follows.
    pub async fn next_copied(&self, offsets: &ByPartition<Vec<i64>>) -> Result<InTurn, StateError> {
        self.copied_from(offsets, Sought::Next, true).await
    }

    /// The same for either kind of [`Sought`]. Unless it `asks_target`, it goes by what was last read of the state topic.
    pub(in crate::flow) async fn copied_from(
        &self,
        offsets: &ByPartition<Vec<i64>>,
        sought: Sought,
        asks_target: bool,
    ) -> Result<InTurn, StateError> {
        let mut translated = ByPartition::new();
        for asked in questions(offsets) {
            let answers = self.maps.copied_from(&asked, sought, asks_target).await?;
            self.chunks.finish_all(Direction::ToSource, asked, answers, &mut translated).await;
        }
        self.maps.leave_out_lost_originals(&mut translated).await;
        Ok(in_turn(translated))
    }
}
