//! Positions on their way to the state topic, and before them the chunks of offset maps that they no longer have
//! (`flow/copy/publishing.rs`, `flow/copy/map_chunks.rs`).

use std::rc::Rc;

use strait_broker_core::topic_partition::TopicPartition;
use strait_replicator_core::copy::Position;
use strait_replicator_core::offset_map::{ChunkPlace, SealedChunk};
use strait_replicator_core::state_record::{Key, StoredPosition, Value};

use super::copy::Copy;
use super::{FlowContext, partition::CopiedPartition};
use crate::bug::Bug;

/// A chunk with its partition.
pub(super) type Chunk = (usize, SealedChunk);
type Record = (Key, Option<Value>);

pub(super) fn place_name(place: &TopicPartition) -> String {
    format!("{}-{}", place.topic, place.partition)
}

impl FlowContext {
    pub(super) fn position_key(&self, place: &TopicPartition) -> Key {
        Key::Position {
            flow: self.flow.id.clone(),
            source_cluster_id: self.flow.source_id.clone(),
            topic: place.topic.clone(),
            partition: place.partition,
        }
    }

    /// A position as the state topic keeps it.
    pub(super) fn position_record(
        &self,
        place: &TopicPartition,
        position: &Position,
        generation: i64,
    ) -> Record {
        let stored = position.to_stored(std::slice::from_ref(&self.flow.source_id), generation);
        self.note(|| {
            let StoredPosition { source_offset, target_offset, sequences, .. } = &stored;
            format!("{} position {source_offset} -> {target_offset}, next {sequences:?}", place_name(place))
        });
        (self.position_key(place), Some(Value::Position(stored)))
    }
}

impl Copy {
    pub(super) fn position_record(&self, place: &TopicPartition, position: &Position) -> Record {
        self.context.position_record(place, position, self.generation)
    }

    fn changed_positions(&self) -> Vec<Record> {
        let (mut records, mut chunks) = (Vec::new(), Vec::new());
        for (index, copied) in self.partitions.borrow_mut().iter_mut().enumerate() {
            if let Some((position, sealed)) = copied.replicator.take_changed_position() {
                let position = self.with_bugs(copied, position);
                records.push(self.position_record(&copied.place, &position));
                chunks.extend(sealed.into_iter().map(|chunk| (index, chunk)));
            }
        }
        self.unstored.borrow_mut().extend(chunks);
        records
    }

    fn with_bugs(&self, copied: &mut CopiedPartition, mut position: Position) -> Position {
        if self.context.flow.has(Bug::PositionBeforeAcknowledgement) {
            let sent = copied.replicator.fetch_offset().unwrap_or(position.source_offset);
            position.source_offset = position.source_offset.max(sent);
        }
        if self.context.flow.has(Bug::SequenceStandsStill) {
            let before = copied.stored.replace(position.clone());
            position.sequences = before.unwrap_or_else(|| position.clone()).sequences;
        }
        position
    }

    /// Writes changed positions to the state topic, unless it is still busy with the last ones or a transaction.
    pub(super) fn publish_positions(self: &Rc<Self>) {
        if self.is_writing_positions.get() || self.transaction.borrow().is_committing() || !self.owns_flow() {
            return;
        }
        let records = self.changed_positions();
        if records.is_empty() {
            return;
        }
        self.is_writing_positions.set(true);
        let copy = self.clone();
        self.context.spawn(async move {
            let stored = copy.store_chunks().await;
            // A restart reads more of the source without it.
            let _ = copy.context.state.write(&records).await;
            copy.is_writing_positions.set(false);
            copy.on_chunks_stored(stored);
            copy.news.notify();
        });
    }

    pub(super) async fn publish_positions_at_end(&self) {
        let records = self.changed_positions();
        self.store_chunks().await;
        if !records.is_empty() {
            let _ = self.context.state.write(&records).await;
        }
    }

    /// Gives the chunks that are stored; others are tried again.
    pub(super) async fn store_chunks(&self) -> Vec<(usize, ChunkPlace)> {
        let mut stored = Vec::new();
        let unstored = self.unstored.borrow().clone();
        for (index, SealedChunk { place, bytes }) in unstored {
            let (flow, of) = (self.context.flow.id.clone(), self.partitions.borrow()[index].place.clone());
            let kept = self.context.produces.call(move |cluster| {
                cluster.map_chunks.insert((flow, of, place.from.source), bytes);
            });
            if kept.await.is_ok() {
                stored.push((index, ChunkPlace { stored_at: place.from.source, ..place }));
            }
        }
        stored
    }

    pub(super) fn on_chunks_stored(&self, stored: Vec<(usize, ChunkPlace)>) {
        for (index, place) in stored {
            let is_stored = |of: &Chunk| of.0 == index && of.1.place.from == place.from;
            self.unstored.borrow_mut().retain(|of| !is_stored(of));
            self.partitions.borrow_mut()[index].replicator.on_chunk_stored(place);
        }
    }
}
