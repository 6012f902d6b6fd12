//! Asks the first questions of many readers together, in a few requests to each leader.
//!
//! A reader needs its leader, the bounds of its log and a first fetch, which takes several round trips for each partition. Whatever
//! fails or is missing here, the reader asks for itself, so it reports the same errors as without this.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::{join_all, join3};
use strait_client::{Cluster, IsolationLevel, ListOffsetsAt, TopicPartition};
use strait_wire::batch::closed_batches;
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use strait_wire::record_data::RecordData;
use tokio::time::Instant;

use super::fetch::TOPIC_ID_VERSION;
use super::{Leader, PartitionReader};

/// What is fetched of each partition. A reader whose first batch is larger fetches it itself.
const PARTITION_BYTES: i32 = 16 << 10;
/// Leaders and the bounds of logs change, so older answers are not used.
const MOST_AGE: Duration = Duration::from_secs(10);

/// Answers about partitions of one cluster. Clones share them. Each offset and each fetch is handed out once, so a reader that asks
/// again learns what has changed.
#[derive(Clone, Debug, Default)]
pub struct ReadAhead(Arc<Mutex<BTreeMap<TopicPartition, Answers>>>);

#[derive(Debug)]
struct Answers {
    asked_at: Instant,
    leader: Leader,
    start: Option<i64>,
    high_watermark: Option<i64>,
    last_stable_offset: Option<i64>,
    /// The offset and isolation level of the fetch.
    question: (i64, IsolationLevel),
    fetched: Option<PartitionData>,
}

/// The partitions that one broker leads, by the name and id of their topic.
type Topics = BTreeMap<(String, Uuid), Vec<FetchPartition>>;

impl ReadAhead {
    /// How many partitions a caller loads at a time. This bounds the requests, and the memory to 16 MiB.
    pub const PARTITIONS: usize = 1_000;

    /// Replaces the answers with those for readers that will begin at these offsets.
    pub async fn load(
        &self,
        cluster: &Cluster,
        isolation: IsolationLevel,
        offsets: &[(TopicPartition, i64)],
    ) {
        self.clear();
        let mut all = find_leaders(cluster, isolation, offsets).await;
        let places = Vec::from_iter(all.keys().cloned());
        let (starts, high_watermarks, last_stable_offsets) = join3(
            list(cluster, &places, ListOffsetsAt::Earliest, isolation),
            list(cluster, &places, ListOffsetsAt::Latest, IsolationLevel::ReadUncommitted),
            list(cluster, &places, ListOffsetsAt::Latest, IsolationLevel::ReadCommitted),
        )
        .await;
        let mut by_leader = BTreeMap::<i32, Topics>::new();
        for (place, answers) in &mut all {
            answers.start = starts.get(place).copied();
            answers.high_watermark = high_watermarks.get(place).copied();
            answers.last_stable_offset = last_stable_offsets.get(place).copied();
            let (Leader { id, topic_id }, fetch_offset) = (answers.leader, answers.question.0);
            if answers.high_watermark > Some(fetch_offset) {
                by_leader.entry(id).or_default().entry((place.0.clone(), topic_id)).or_default().push(
                    FetchPartition {
                        partition: place.1,
                        fetch_offset,
                        partition_max_bytes: PARTITION_BYTES,
                        ..FetchPartition::default()
                    },
                );
            }
        }
        let fetches =
            join_all(by_leader.into_iter().map(|(leader, topics)| fetch(cluster, leader, isolation, topics)));
        for (place, data) in fetches.await.into_iter().flatten().flatten() {
            if let Some(answers) = all.get_mut(&place) {
                answers.fetched = Some(data);
            }
        }
        *self.lock() = all;
    }

    pub fn clear(&self) {
        self.lock().clear();
    }

    pub(super) fn leader(&self, reader: &PartitionReader) -> Option<Leader> {
        self.answer(reader, |answers| Some(answers.leader))
    }

    pub(super) fn take_offset(
        &self,
        reader: &PartitionReader,
        at: ListOffsetsAt,
        isolation: IsolationLevel,
    ) -> Option<i64> {
        self.answer(reader, |answers| match (at, isolation) {
            (ListOffsetsAt::Earliest, _) => answers.start.take(),
            (ListOffsetsAt::Latest, IsolationLevel::ReadUncommitted) => answers.high_watermark.take(),
            (ListOffsetsAt::Latest, IsolationLevel::ReadCommitted) => answers.last_stable_offset.take(),
            (ListOffsetsAt::Timestamp(_), _) => None,
        })
    }

    /// As from a broker, the result has a whole batch even if that exceeds `max_bytes`.
    pub(super) fn take_fetched(
        &self,
        reader: &PartitionReader,
        offset: i64,
        max_bytes: i32,
    ) -> Option<PartitionData> {
        let question = (offset, reader.isolation);
        let mut data =
            self.answer(reader, |answers| answers.fetched.take_if(|_| answers.question == question))?;
        let mut bytes = data.records.take()?.into_bytes();
        let mut batches = closed_batches(bytes.clone());
        batches.next()?.ok()?;
        let first_batch = bytes.len() - batches.truncated_bytes();
        bytes.truncate(first_batch.max(usize::try_from(max_bytes).ok()?));
        data.records = Some(RecordData::single(bytes));
        Some(data)
    }

    fn answer<T>(&self, reader: &PartitionReader, take: impl FnOnce(&mut Answers) -> Option<T>) -> Option<T> {
        let mut all = self.lock();
        let answers = all.get_mut(&(reader.topic.clone(), reader.partition));
        answers.filter(|answers| answers.asked_at.elapsed() < MOST_AGE).and_then(take)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<TopicPartition, Answers>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn find_leaders(
    cluster: &Cluster,
    isolation: IsolationLevel,
    offsets: &[(TopicPartition, i64)],
) -> BTreeMap<TopicPartition, Answers> {
    let topics = BTreeSet::from_iter(offsets.iter().map(|((topic, _), _)| topic));
    let (topics, asked_at) = (Vec::from_iter(topics.into_iter().cloned()), Instant::now());
    let Ok(metadata) = cluster.refresh(Some(&topics)).await else { return BTreeMap::new() };
    let led = offsets.iter().filter_map(|(place, offset)| {
        let topic = metadata.topics.get(&place.0).filter(|topic| topic.error.is_ok())?;
        let id = topic.partitions.get(&place.1).map(|partition| partition.leader).filter(|id| *id >= 0)?;
        let answers = Answers {
            asked_at,
            leader: Leader { id, topic_id: topic.id },
            start: None,
            high_watermark: None,
            last_stable_offset: None,
            question: (*offset, isolation),
            fetched: None,
        };
        Some((place.clone(), answers))
    });
    led.collect()
}

async fn list(
    cluster: &Cluster,
    places: &[TopicPartition],
    at: ListOffsetsAt,
    isolation: IsolationLevel,
) -> BTreeMap<TopicPartition, i64> {
    let listed = cluster.list_offsets_within(Duration::ZERO, places, at, isolation).await.unwrap_or_default();
    listed.into_iter().filter_map(|(place, found)| Some((place, found.ok()?.offset))).collect()
}

async fn fetch(
    cluster: &Cluster,
    leader: i32,
    isolation: IsolationLevel,
    topics: Topics,
) -> Option<Vec<(TopicPartition, PartitionData)>> {
    let connection = cluster.connection_to(leader).await.ok()?;
    let highest = connection.version_of::<FetchRequest>().ok()?;
    let by_id = highest >= TOPIC_ID_VERSION && topics.keys().all(|(_, id)| *id != Uuid::ZERO);
    let names = BTreeMap::from_iter(topics.keys().map(|(name, id)| (*id, name.clone())));
    let topics = Vec::from_iter(topics.into_iter().map(|((topic, topic_id), partitions)| match by_id {
        true => FetchTopic { topic_id, partitions, ..FetchTopic::default() },
        false => FetchTopic { topic, partitions, ..FetchTopic::default() },
    }));
    let request = FetchRequest {
        min_bytes: 1,
        max_bytes: PARTITION_BYTES * ReadAhead::PARTITIONS as i32,
        isolation_level: i8::from(isolation == IsolationLevel::ReadCommitted),
        session_epoch: -1,
        topics,
        ..FetchRequest::default()
    };
    let version = if by_id { highest } else { highest.min(TOPIC_ID_VERSION - 1) };
    let mut fetched = Vec::new();
    for topic in connection.call_at(&request, version).await.ok()?.responses {
        let name = if by_id { names.get(&topic.topic_id)? } else { &topic.topic };
        let answered = topic.partitions.into_iter().filter(|data| ErrorCode(data.error_code).is_ok());
        fetched.extend(answered.map(|data| ((name.clone(), data.partition_index), data)));
    }
    Some(fetched)
}
