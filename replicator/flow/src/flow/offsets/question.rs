//! Questions about offsets of the other side, and the answers that an offset map has.

use std::{mem, vec};

use bytes::Bytes;
use strait_replicator_core::group::{ByPartition, Translated, each};
use strait_replicator_core::offset_map::{
    Chunk, ChunkError, ChunkPlace, Located, NOT_STORED, OffsetMap, Translation,
};
use strait_replicator_core::offsets::{Downstream, Offset, Upstream};
use strait_replicator_core::topic_partition::TopicPartition;
use strait_wire::ids::Uuid;
use tokio::sync::oneshot;

use super::chunk_topic::ChunkAt;

/// Offsets asked about at once, so that the copy task is not held up.
const AT_ONCE: usize = 2_000;

/// Which way offsets are translated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    ToTarget,
    /// The way back.
    ToSource,
}

/// Offsets of partitions by their source names; each is the next that somebody will read.
pub(in crate::flow) type Asked = (TopicPartition, Vec<i64>);

/// Offsets to translate. The answers are in the same order, those of each partition together.
pub(crate) struct Question {
    pub(in crate::flow) direction: Direction,
    pub(in crate::flow) offsets: Vec<Asked>,
    pub(in crate::flow) answer: oneshot::Sender<Vec<Vec<Answer>>>,
}

/// Splits offsets so that no question has more of them than the copy task answers at once.
pub(super) fn questions(offsets: &ByPartition<Vec<i64>>) -> Vec<Vec<Asked>> {
    let (mut questions, mut question, mut room) = (Vec::new(), Vec::new(), AT_ONCE);
    for (topic, partition, offsets) in each(offsets) {
        let mut offsets = offsets.as_slice();
        while !offsets.is_empty() {
            let (now, later) = offsets.split_at(offsets.len().min(room));
            let name = TopicPartition { topic: topic.to_owned(), partition };
            question.push((name, now.to_vec()));
            offsets = later;
            room -= now.len();
            if room == 0 {
                questions.push(mem::take(&mut question));
                room = AT_ONCE;
            }
        }
    }
    if !question.is_empty() {
        questions.push(question);
    }
    questions
}

/// One answer for each offset that was asked about, by partition and in order.
pub(crate) type InTurn = ByPartition<vec::IntoIter<Translated>>;

pub(super) fn in_turn(translated: ByPartition<Vec<Translated>>) -> InTurn {
    let topics = translated.into_iter().map(|(topic, partitions)| {
        let partitions = partitions.into_iter().map(|(partition, found)| (partition, found.into_iter()));
        (topic, partitions.collect())
    });
    topics.collect()
}

/// What the copy task knows of an offset.
pub(in crate::flow) enum Answer {
    Known(Translated),
    /// In this chunk, which is not stored yet.
    Chunk(Bytes),
    /// In this chunk, which is stored.
    Stored(ChunkAt),
}

/// Where a map says that an offset is on the other side.
pub(in crate::flow) type Location = Located<i64>;

impl Answer {
    /// The map still has the copies that the target has lost from `kept_end` on. A group at such an offset would skip the next records.
    pub(in crate::flow) fn within(self, direction: Direction, kept_end: Option<i64>) -> Self {
        let Some(end) = kept_end.filter(|_| direction == Direction::ToTarget) else { return self };
        match self {
            Self::Known(known) => Self::Known(known.up_to(end)),
            Self::Chunk(_) | Self::Stored(_) => Self::Known(Translated::NoMapping),
        }
    }
}

impl Direction {
    pub(in crate::flow) fn locate(self, map: &OffsetMap, offset: i64) -> Location {
        match self {
            Self::ToTarget => values(map.locate(Upstream::offset(offset)), Downstream::<Offset>::value),
            Self::ToSource => values(map.locate_back(Downstream::offset(offset)), Upstream::<Offset>::value),
        }
    }

    pub(in crate::flow) fn look_up(self, chunk: &Chunk, offset: i64) -> Result<i64, ChunkError> {
        match self {
            Self::ToTarget => chunk.target_of(offset),
            Self::ToSource => chunk.source_of(offset),
        }
    }
}

fn values<T>(located: Located<T>, value: impl Fn(T) -> i64) -> Location {
    match located {
        Located::Known(Translation::Exact(offset)) => Located::Known(Translation::Exact(value(offset))),
        Located::Known(Translation::NotYetReplicated(end)) => {
            Located::Known(Translation::NotYetReplicated(value(end)))
        }
        Located::Known(Translation::Forgotten) => Located::Known(Translation::Forgotten),
        Located::InChunk(place) => Located::InChunk(place),
    }
}

/// The answer of a map; a chunk is looked for with `find` where it is not stored yet.
pub(in crate::flow) fn answer(
    located: Location,
    source_topic_id: Uuid,
    find: impl FnOnce(ChunkPlace) -> Option<Bytes>,
) -> Answer {
    match located {
        Located::Known(Translation::Exact(offset)) => Answer::Known(Translated::Exact(offset)),
        Located::Known(Translation::NotYetReplicated(end)) => Answer::Known(Translated::NotYetCopied(end)),
        Located::Known(Translation::Forgotten) => Answer::Known(Translated::NoMapping),
        Located::InChunk(place) if place.stored_at != NOT_STORED => {
            Answer::Stored(ChunkAt { place, source_topic_id })
        }
        Located::InChunk(place) => find(place).map_or(Answer::Known(Translated::NoMapping), Answer::Chunk),
    }
}
