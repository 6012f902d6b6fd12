//! Writes what the core's `PositionPublisher` asks for, and before it the chunks of offset maps that the positions no longer have
//! (`flow/copy/publishing.rs`, `flow/copy/map_chunks.rs`).

use std::rc::Rc;

use strait_broker_core::topic_partition::TopicPartition;
use strait_replicator_core::copy::{AfterWrite, Position, PositionToStore, Publication, WriteResult};
use strait_replicator_core::offset_map::{ChunkPlace, SealedChunk};
use strait_replicator_core::state_record::{Key, Value};
use strait_replicator_core::topic_partition;

use super::copy::{Copy, CopyEnd};
use super::{FlowContext, partition::CopiedPartition};
use crate::bug::Bug;

/// A chunk with its partition.
pub(super) type Chunk = (usize, SealedChunk);
type Record = (Key, Value);

pub(super) fn place_name(place: &TopicPartition) -> String {
    format!("{}-{}", place.topic, place.partition)
}

/// The same partition as the replicator's core names it.
pub(super) fn name_of(place: &TopicPartition) -> topic_partition::TopicPartition {
    topic_partition::TopicPartition::new(&place.topic, place.partition)
}

impl FlowContext {
    /// A position as the state topic keeps it.
    pub(super) fn position_record(
        &self,
        place: &TopicPartition,
        position: &Position,
        generation: i64,
    ) -> Record {
        self.note(|| {
            let Position { source_offset, target_offset, sequences, producer_serial, layout, .. } = position;
            format!("{} position {source_offset} -> {target_offset}, next {sequences:?} of {producer_serial}, {layout:?}", place_name(place))
        });
        self.route.position_record(
            &name_of(place),
            position,
            std::slice::from_ref(&self.flow.source_id),
            generation,
        )
    }
}

impl Copy {
    /// The records for positions. Their chunks join those that wait to be stored.
    pub(super) fn position_records(&self, positions: Vec<PositionToStore>) -> Vec<Record> {
        let record = |PositionToStore { index, position, chunks }| {
            self.unstored.borrow_mut().extend(Vec::into_iter(chunks).map(|chunk| (index, chunk)));
            self.context.position_record(&self.place(index), &position, self.generation)
        };
        positions.into_iter().map(record).collect()
    }

    fn records_of(&self, publication: Publication) -> Vec<Record> {
        let Publication { ledger: mut records, mut positions, .. } = publication;
        if self.context.flow.has(Bug::LosesLedgerEntries) {
            records.clear();
        }
        for stored in &mut positions {
            let copied = &mut self.partitions.borrow_mut()[stored.index];
            copied.rewriter.left_out().forget_below(stored.position.source_offset);
            stored.position = self.with_bugs(copied, stored.position.clone());
        }
        records.extend(self.position_records(positions));
        records
    }

    fn with_bugs(&self, copied: &mut CopiedPartition, mut position: Position) -> Position {
        if self.context.flow.has(Bug::PositionBeforeAcknowledgement) {
            let sent = copied.replicator.fetch_offset().unwrap_or(position.source_offset);
            position.source_offset = position.source_offset.max(sent);
        }
        position.layout.take_if(|_| self.context.flow.has(Bug::StoresNoLayout));
        if self.context.flow.has(Bug::SequenceStandsStill) {
            let before = copied.stored.replace(position.clone());
            position.sequences = before.unwrap_or_else(|| position.clone()).sequences;
        }
        position
    }

    /// Starts the write that the publisher asks for, if any.
    pub(super) fn publish_positions(self: &Rc<Self>) {
        for index in self.indexes() {
            if self.partitions.borrow_mut()[index].replicator.take_unstored_layout() {
                self.publisher.borrow_mut().store_layout(index);
            }
        }
        let Some(publication) = self.publisher.borrow_mut().poll(&mut self.partitions.borrow_mut()) else {
            return;
        };
        let (copy, records) = (self.clone(), self.records_of(publication));
        self.context.spawn(async move {
            let is_written = copy.write(&records).await;
            let result = WriteResult {
                is_written,
                has_unanswered_position: copy.context.state.has_unanswered_position.get(),
            };
            let after = copy.publisher.borrow_mut().on_written(result, &mut copy.partitions.borrow_mut());
            match after {
                AfterWrite::Continue(indexes) => {
                    indexes.into_iter().for_each(|index| copy.on_position_stored(index))
                }
                AfterWrite::Reload => copy.end.set(Some(CopyEnd::MustReload)),
            }
            copy.news.notify();
        });
    }

    pub(super) async fn publish_positions_at_end(&self) {
        let publication = self.publisher.borrow_mut().poll_last(&mut self.partitions.borrow_mut());
        self.write(&self.records_of(publication)).await;
    }

    async fn write(&self, records: &[Record]) -> bool {
        if records.is_empty() {
            return true;
        }
        let stored = self.store_chunks().await;
        let is_written = self.context.state.write(records).await.is_ok();
        self.on_chunks_stored(stored);
        is_written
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
