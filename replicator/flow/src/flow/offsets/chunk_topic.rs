//! Sealed chunks of a flow's offset maps, in a compacted topic of our own on the target.

use std::collections::BTreeMap;

use bytes::Bytes;
use strait_client::Cluster;
use strait_failover::copies::Copies;
use strait_replicator_core::offset_map::{Chunk, ChunkError, ChunkPlace, Run, SealedChunk, StoredChunk};
use strait_replicator_core::state_record::{Key, StateRecordError, Value};
use strait_replicator_core::topic_partition::TopicPartition;
use strait_wire::batch::Record;
use strait_wire::ids::Uuid;
use tracing::warn;

use crate::clock::unix_ms;
use crate::internal_topic::{InternalTopic, InternalTopicError, KeyedRecord};

/// Why a chunk can't be had.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ChunkTopicError {
    #[error(transparent)]
    Topic(#[from] InternalTopicError),
    #[error(
        "failed to decode the offset map record at offset {offset} of Strait's internal topic {topic}-0 at the target: {source}"
    )]
    Record { topic: String, offset: i64, source: StateRecordError },
    #[error(
        "failed to decode the offset map record at offset {offset} of Strait's internal topic {topic}-0 at the target: {source}"
    )]
    Chunk { topic: String, offset: i64, source: ChunkError },
    #[error(
        "a chunk of the source-to-target offset map is missing: Strait expected it at offset {offset} of its internal topic {topic}-0 \
         at the target"
    )]
    Missing { topic: String, offset: i64 },
}

/// A chunk with the partition that it is of.
#[derive(Clone, Debug)]
pub(in crate::flow) struct PartitionChunk {
    pub(in crate::flow) name: TopicPartition,
    pub(in crate::flow) source_topic_id: Uuid,
    pub(in crate::flow) chunk: SealedChunk,
}

/// The chunks of partitions, each with the topic id that it is of.
pub(in crate::flow) type StoredChunks = BTreeMap<TopicPartition, Vec<(Uuid, StoredChunk)>>;

/// Newest chunks of a partition whose bytes are kept at a start, to be merged.
const KEPT_BYTES: usize = 128;

/// A chunk that is stored, with the source topic that it is of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::flow) struct ChunkAt {
    pub(in crate::flow) place: ChunkPlace,
    pub(in crate::flow) source_topic_id: Uuid,
}

/// The topic, for one flow.
#[derive(Clone)]
pub(crate) struct ChunkTopic {
    topic: InternalTopic,
    flow: String,
    source_cluster_id: String,
}

impl ChunkTopic {
    pub(in crate::flow) fn new(
        target: Cluster,
        name: &str,
        replication_factor: i16,
        flow: String,
        source_cluster_id: String,
    ) -> Self {
        let topic = InternalTopic::new(target, name.to_owned(), replication_factor);
        Self { topic, flow, source_cluster_id }
    }

    /// Stores chunks, and gives the offset of each.
    pub(in crate::flow) async fn store(
        &self,
        chunks: &[PartitionChunk],
    ) -> Result<Vec<i64>, InternalTopicError> {
        let records: Vec<KeyedRecord> = chunks
            .iter()
            .map(|of| {
                let key = self.key(&of.name, of.chunk.place.from.source).encode();
                let (source_topic_id, chunk) = (of.source_topic_id, of.chunk.bytes.clone());
                (key, Some(Value::MapChunk { source_topic_id, chunk }.encode()))
            })
            .collect();
        self.topic.write(&records, unix_ms()).await
    }

    /// Removes chunks by their first source offsets.
    pub(in crate::flow) async fn forget(
        &self,
        chunks: &[(TopicPartition, i64)],
    ) -> Result<(), InternalTopicError> {
        let records: Vec<KeyedRecord> =
            chunks.iter().map(|(name, first)| (self.key(name, *first).encode(), None)).collect();
        self.topic.write(&records, unix_ms()).await.map(drop)
    }

    /// This flow's chunks. What can't be read is left out: offsets in it will not be translated.
    pub(in crate::flow) async fn read(&self) -> Result<StoredChunks, InternalTopicError> {
        let mut chunks: BTreeMap<TopicPartition, BTreeMap<i64, (Uuid, StoredChunk)>> = BTreeMap::new();
        let read = self.topic.read(|record| {
            let offset = record.offset;
            let Some(key) = &record.key else { return };
            let taken = Key::decode(key)
                .map_err(|source| self.record_error(offset, source))
                .and_then(|key| Ok((key, self.chunk_of(&record)?)));
            match taken {
                Ok((Key::MapChunk { flow, source_cluster_id, topic, partition, first_offset }, chunk))
                    if flow == self.flow && source_cluster_id == self.source_cluster_id =>
                {
                    let of_partition = chunks.entry(TopicPartition { topic, partition }).or_default();
                    match chunk {
                        Some((topic_id, chunk, bytes)) => {
                            let place = ChunkPlace { stored_at: offset, ..chunk.place() };
                            let bytes = chunk.is_small().then_some(bytes);
                            of_partition.insert(first_offset, (topic_id, StoredChunk { place, bytes }));
                            if let Some((_, (_, old))) = of_partition.iter_mut().rev().nth(KEPT_BYTES) {
                                old.bytes = None;
                            }
                        }
                        None => drop(of_partition.remove(&first_offset)),
                    }
                }
                Ok(_) => {}
                Err(error) => {
                    warn!(flow = self.flow, %error, "failed to read a chunk of the source-to-target offset map, so consumer offsets in \
                        that chunk are not translated");
                }
            }
        });
        read.await?;
        Ok(chunks.into_iter().map(|(name, chunks)| (name, chunks.into_values().collect())).collect())
    }

    /// The target offsets that the runs of each chunk cover, by the offset at which it is stored. A damaged chunk is left out.
    pub(super) async fn written(&self) -> Result<BTreeMap<i64, Copies>, InternalTopicError> {
        let mut written = BTreeMap::new();
        let read = self.topic.read(|record| {
            let runs = self.chunk_of(&record).ok().flatten().and_then(|(_, chunk, _)| chunk.runs().ok());
            written.extend(
                runs.map(|runs| (record.offset, runs.into_iter().map(Run::target_offsets).collect())),
            );
        });
        read.await?;
        Ok(written)
    }

    /// The chunk that was stored: in a topic that was recreated there may be another at its offset.
    pub(in crate::flow) async fn chunk(
        &self,
        name: &TopicPartition,
        stored: ChunkAt,
    ) -> Result<Chunk, ChunkTopicError> {
        let ChunkAt { place, source_topic_id } = stored;
        let offset = place.stored_at;
        let missing = || ChunkTopicError::Missing { topic: self.topic.name.clone(), offset };
        let record = self.topic.read_at(offset).await?.ok_or_else(missing)?;
        let key = self.key(name, place.from.source).encode();
        let found = self.chunk_of(&record)?.filter(|(of, chunk, _)| {
            let found = ChunkPlace { stored_at: offset, ..chunk.place() };
            record.key.as_ref() == Some(&key) && *of == source_topic_id && found == place
        });
        found.map(|(_, chunk, _)| chunk).ok_or_else(missing)
    }

    /// `None` for a record that removes a chunk.
    fn chunk_of(&self, record: &Record) -> Result<Option<(Uuid, Chunk, Bytes)>, ChunkTopicError> {
        let offset = record.offset;
        let topic = || self.topic.name.clone();
        let Some(value) = &record.value else { return Ok(None) };
        match Value::decode(value).map_err(|source| self.record_error(offset, source))? {
            Value::MapChunk { source_topic_id, chunk } => {
                // A copy, so that a chunk does not hold a whole fetched frame.
                let chunk = Bytes::copy_from_slice(&chunk);
                let decoded = Chunk::decode(chunk.clone());
                let decoded =
                    decoded.map_err(|source| ChunkTopicError::Chunk { topic: topic(), offset, source })?;
                Ok(Some((source_topic_id, decoded, chunk)))
            }
            _ => Err(ChunkTopicError::Missing { topic: topic(), offset }),
        }
    }

    fn record_error(&self, offset: i64, source: StateRecordError) -> ChunkTopicError {
        ChunkTopicError::Record { topic: self.topic.name.clone(), offset, source }
    }

    fn key(&self, name: &TopicPartition, first_offset: i64) -> Key {
        Key::MapChunk {
            flow: self.flow.clone(),
            source_cluster_id: self.source_cluster_id.clone(),
            topic: name.topic.clone(),
            partition: name.partition,
            first_offset,
        }
    }
}
