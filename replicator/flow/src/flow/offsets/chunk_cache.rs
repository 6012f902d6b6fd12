//! Completes the answers that point into a chunk of an offset map, and keeps the chunks that it has read for this.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use strait_replicator_core::group::{ByPartition, Translated};
use strait_replicator_core::offset_map::{Chunk, ChunkError, NOT_STORED};
use strait_replicator_core::topic_partition::TopicPartition;
use tracing::warn;

use super::chunk_topic::{ChunkAt, ChunkTopic, ChunkTopicError};
use super::question::{Answer, Asked, Direction};

/// Chunks that can't be read and were named.
const SAID: usize = 256;
/// Bytes of chunks held in memory.
const CACHED_BYTES: usize = 4 << 20;
/// Results from stored chunks that are remembered of one round of the group sync.
const REMEMBERED: usize = 1 << 18;

/// Why an offset can't be looked up.
#[derive(Debug, thiserror::Error)]
enum LookUpError {
    #[error(transparent)]
    Topic(#[from] ChunkTopicError),
    #[error(transparent)]
    Chunk(#[from] ChunkError),
}

/// Chunks that were read.
#[derive(Default)]
struct Cache {
    /// The last used at the end.
    chunks: VecDeque<(TopicPartition, ChunkAt, Chunk)>,
    bytes: usize,
    /// By the offset at which they are stored: why they could not be read, as it was logged.
    failed: BTreeMap<i64, String>,
    results: Results,
}

/// What is asked of a stored chunk: the direction, the partition, the chunk and the offset.
type LookUp = (Direction, TopicPartition, ChunkAt, i64);

/// Look-ups and their results, by the offset at which the chunk is stored and the offset that was asked about.
type ByOffsets = BTreeMap<(i64, i64), (LookUp, i64)>;

/// What stored chunks have answered in this round of the group sync and in the last one. Idle groups ask the same in every round, and
/// their chunks need not fit into the cache together.
#[derive(Default)]
struct Results {
    /// `None` unless there are rounds.
    current: Option<ByOffsets>,
    previous: ByOffsets,
}

impl Results {
    fn begin_round(&mut self) {
        self.previous = self.current.replace(BTreeMap::new()).unwrap_or_default();
    }

    fn get(&mut self, asked: &LookUp) -> Option<i64> {
        let (key, current) = ((asked.2.place.stored_at, asked.3), self.current.as_mut()?);
        current.extend(self.previous.remove_entry(&key));
        current.get(&key).filter(|(known, _)| known == asked).map(|(_, found)| *found)
    }

    fn add(&mut self, asked: LookUp, found: i64) {
        if let Some(current) = &mut self.current
            && current.len() + self.previous.len() < REMEMBERED
        {
            current.insert((asked.2.place.stored_at, asked.3), (asked, found));
        }
    }
}

/// Clones share what was read.
#[derive(Clone)]
pub(super) struct ChunkCache {
    topic: ChunkTopic,
    cache: Arc<Mutex<Cache>>,
}

impl ChunkCache {
    pub(super) fn new(topic: ChunkTopic) -> Self {
        Self { topic, cache: Arc::default() }
    }

    pub(super) fn begin_round(&self) {
        self.cache().results.begin_round();
    }

    /// Adds what is in chunks.
    pub(super) async fn finish_all(
        &self,
        direction: Direction,
        asked: Vec<Asked>,
        answers: Vec<Vec<Answer>>,
        translated: &mut ByPartition<Vec<Translated>>,
    ) {
        for ((name, offsets), answers) in asked.into_iter().zip(answers) {
            let mut found = Vec::with_capacity(offsets.len());
            for (offset, answer) in offsets.into_iter().zip(answers) {
                found.push(self.finish(direction, &name, offset, answer).await);
            }
            translated.entry(name.topic).or_default().entry(name.partition).or_default().extend(found);
        }
    }

    /// Looks up what is in a chunk.
    pub(super) async fn finish(
        &self,
        direction: Direction,
        name: &TopicPartition,
        offset: i64,
        answer: Answer,
    ) -> Translated {
        let found = match answer {
            Answer::Known(translated) => return translated,
            Answer::Chunk(bytes) => {
                let chunk = Chunk::decode(bytes).map_err(LookUpError::from);
                (NOT_STORED, chunk.and_then(|chunk| Ok(direction.look_up(&chunk, offset)?)))
            }
            Answer::Stored(stored) => {
                (stored.place.stored_at, self.look_up((direction, name.clone(), stored, offset)).await)
            }
        };
        match found {
            (_, Ok(target)) => Translated::Exact(target),
            (chunk, Err(error)) => {
                self.say(name, chunk, &error);
                Translated::NoMapping
            }
        }
    }

    /// What can't be read is logged once for each chunk, not for each offset in it.
    fn say(&self, name: &TopicPartition, chunk: i64, error: &LookUpError) {
        let reason = error.to_string();
        let mut cache = self.cache();
        if cache.failed.len() == SAID {
            cache.failed.clear();
        }
        if cache.failed.insert(chunk, reason.clone()).as_ref() != Some(&reason) {
            let (topic, partition) = (&name.topic, name.partition);
            warn!(topic, partition, chunk, %error, "failed to read a chunk of the source-to-target offset map, so consumer offsets in that \
                chunk are not translated");
        }
    }

    async fn look_up(&self, asked: LookUp) -> Result<i64, LookUpError> {
        if let Some(found) = self.cache().results.get(&asked) {
            return Ok(found);
        }
        let (direction, name, stored, offset) = &asked;
        let found = direction.look_up(&self.stored(name, *stored).await?, *offset)?;
        self.cache().results.add(asked, found);
        Ok(found)
    }

    async fn stored(&self, name: &TopicPartition, stored: ChunkAt) -> Result<Chunk, ChunkTopicError> {
        if let Some(chunk) = self.cache().get(name, stored) {
            return Ok(chunk);
        }
        let chunk = self.topic.chunk(name, stored).await?;
        self.cache().add(name.clone(), stored, chunk.clone());
        Ok(chunk)
    }

    fn cache(&self) -> MutexGuard<'_, Cache> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Cache {
    fn get(&mut self, name: &TopicPartition, stored: ChunkAt) -> Option<Chunk> {
        let index = self.chunks.iter().position(|(of, known, _)| *known == stored && of == name)?;
        let found = self.chunks.remove(index)?;
        let chunk = found.2.clone();
        self.chunks.push_back(found);
        Some(chunk)
    }

    fn add(&mut self, name: TopicPartition, stored: ChunkAt, chunk: Chunk) {
        self.bytes += chunk.resident_bytes();
        self.chunks.push_back((name, stored, chunk));
        while self.bytes > CACHED_BYTES
            && let Some((_, _, oldest)) = self.chunks.pop_front()
        {
            self.bytes -= oldest.resident_bytes();
        }
    }
}

#[cfg(test)]
mod tests {
    use strait_replicator_core::offset_map::{Bound, ChunkPlace};
    use strait_wire::ids::Uuid;

    use super::*;

    #[test]
    fn a_result_is_remembered_for_as_long_as_every_round_asks_for_it() {
        let asked = |partition| {
            let (from, to) = (Bound { source: 0, target: 0 }, Bound { source: 9, target: 7 });
            let stored =
                ChunkAt { place: ChunkPlace { from, to, stored_at: 3 }, source_topic_id: Uuid::default() };
            (Direction::ToTarget, TopicPartition::new("orders", partition), stored, 5)
        };
        let mut results = Results::default();
        results.add(asked(0), 4);
        assert_eq!(results.get(&asked(0)), None, "nothing would forget it without rounds");
        results.begin_round();
        results.add(asked(0), 4);
        for _ in 0..3 {
            results.begin_round();
            assert_eq!((results.get(&asked(0)), results.get(&asked(1))), (Some(4), None));
        }
        results.begin_round();
        results.begin_round();
        assert_eq!(results.get(&asked(0)), None);
    }
}
