//! Translates offsets by what a flow has stored at its target. This needs neither a running flow nor its source.

use strait_client::Cluster;
use strait_replicator_core::group::ByPartition;
use strait_replicator_core::state_record::{Key, Value};

use super::chunk_topic::ChunkTopic;
use super::peers::{CopiedPartition, PeerOffsets, Sought};
use super::question::Direction;
use super::translator::{InTurn, Translator};
use crate::state_topic::{Isolation, StateError, StateTopic, StateView};

/// The stored offset maps of one flow.
pub struct StoredOffsets {
    offsets: PeerOffsets,
    translator: Translator,
    chunks: ChunkTopic,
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
        Ok(Some(Self::of(flow, source_id.clone(), target, state)))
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
        let found = Self::of(flow, source_id, target, state);
        if let Some(earlier) = earlier {
            found.offsets.take_view_of(&earlier.offsets).await;
        }
        Ok(Some(found))
    }

    fn of(flow: &str, source_id: String, target: &Cluster, state: StateTopic) -> Self {
        let chunks =
            ChunkTopic::new(target.clone(), state.offset_map(), -1, flow.to_owned(), source_id.clone());
        Self::new(PeerOffsets::without_source(flow, source_id, state, chunks.clone()), chunks)
    }

    /// Reads the state topic now, so that the next question has little left to read.
    pub async fn catch_up(&self) -> Result<(), StateError> {
        self.offsets.stored_answers(Direction::ToTarget, &[]).await.map(drop)
    }

    fn new(offsets: PeerOffsets, chunks: ChunkTopic) -> Self {
        Self { translator: Translator::of_stored(chunks.clone(), offsets.clone()), offsets, chunks }
    }

    /// The same maps for many small questions: the target is asked only if the last read is more than a few seconds old.
    pub fn recent(&self) -> Self {
        Self::new(self.offsets.recent(), self.chunks.clone())
    }

    /// All partitions that the flow has copied.
    pub async fn partitions(&self) -> Result<Vec<CopiedPartition>, StateError> {
        self.offsets.copied().await
    }

    /// Gives one answer for each offset, in order. In both directions topics have their names at the source.
    pub async fn translate(
        &self,
        direction: Direction,
        offsets: &ByPartition<Vec<i64>>,
    ) -> Result<InTurn, StateError> {
        self.translator.translate_stored(direction, offsets).await
    }

    /// For each offset of the target, gives the source offset of the first copied record at or after it. The answer is not exact
    /// if no copied record follows.
    pub async fn next_copied(&self, offsets: &ByPartition<Vec<i64>>) -> Result<InTurn, StateError> {
        self.translator.copied_from(offsets, Sought::Next, true).await
    }
}
