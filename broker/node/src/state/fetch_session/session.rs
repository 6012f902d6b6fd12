//! One session: its partitions in the order in which they are read, and the offsets that were last sent for each.

use std::collections::HashMap;
use std::sync::Arc;

use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::fetch::FetchPartition;

use super::turns::{Need, Turns};
use crate::state::partition::{Partition, Waiter, Waiting};
use crate::state::topics::Topic;

/// How a session names topics.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum TopicKey {
    Name(Arc<str>),
    Id(Uuid),
}

/// What a client requests of one partition.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct SessionPartition {
    pub(crate) topic: TopicKey,
    pub(crate) index: i32,
    pub(crate) current_leader_epoch: i32,
    pub(crate) fetch_offset: i64,
    pub(crate) last_fetched_epoch: i32,
    /// Of a follower's log.
    pub(crate) log_start_offset: i64,
    pub(crate) max_bytes: usize,
    /// Identifies it within its session. Without a session it is 0.
    number: u64,
}

impl SessionPartition {
    pub(crate) fn new(topic: &TopicKey, requested: &FetchPartition) -> Self {
        Self {
            topic: topic.clone(),
            index: requested.partition,
            current_leader_epoch: requested.current_leader_epoch,
            fetch_offset: requested.fetch_offset,
            last_fetched_epoch: requested.last_fetched_epoch,
            log_start_offset: requested.log_start_offset,
            max_bytes: usize::try_from(requested.partition_max_bytes).unwrap_or(0),
            number: 0,
        }
    }
}

/// The offsets of a partition that its client got last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SentOffsets {
    pub(crate) log_start: i64,
    pub(crate) last_stable: i64,
    pub(crate) high_watermark: i64,
}

/// What a request changes in its session.
#[derive(Clone, Debug, Default)]
pub(crate) struct Change {
    pub(crate) requested: Vec<SessionPartition>,
    pub(crate) forgotten: Vec<(TopicKey, i32)>,
    /// A follower's: where there is no room, its session takes that of a consumer.
    pub(crate) is_privileged: bool,
}

/// What a response has for one partition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Answer {
    pub(crate) offsets: SentOffsets,
    pub(crate) has_records: bool,
    pub(crate) is_error: bool,
    /// The requested offset is the end of the log, so no isolation level has anything to read.
    pub(crate) is_at_end: bool,
}

/// A topic, or why the client cannot read it.
pub(crate) type FoundTopic = Result<Arc<Topic>, ErrorCode>;

#[derive(Debug)]
struct CachedPartition {
    requested: SessionPartition,
    turn: u64,
    /// What the client knows from the earlier responses.
    sent: Option<SentOffsets>,
    /// While it is there, the session hears of each change of the partition.
    watched: Option<(Arc<Partition>, Waiting)>,
}

#[derive(Debug, Default)]
struct CachedTopic {
    /// The numbers of its partitions by their index.
    numbers: HashMap<i32, u64>,
    /// The topic whose partitions are watched.
    found: Option<Arc<Topic>>,
}

/// A session.
#[derive(Debug)]
pub(crate) struct FetchSession {
    id: i32,
    is_by_id: bool,
    pub(super) is_privileged: bool,
    expected_epoch: i32,
    topics: HashMap<TopicKey, CachedTopic>,
    /// By their number, which is their first turn.
    partitions: HashMap<u64, CachedPartition>,
    turns: Turns,
    waiter: Arc<Waiter>,
}

impl FetchSession {
    pub(super) fn new(id: i32, is_by_id: bool, first: &Change) -> Self {
        let mut session = Self {
            id,
            is_by_id,
            is_privileged: first.is_privileged,
            expected_epoch: 0,
            topics: HashMap::new(),
            partitions: HashMap::new(),
            turns: Turns::default(),
            waiter: Arc::default(),
        };
        session.apply(first);
        session
    }

    pub(super) fn id(&self) -> i32 {
        self.id
    }

    pub(super) fn is_by_id(&self) -> bool {
        self.is_by_id
    }

    pub(super) fn expected_epoch(&self) -> i32 {
        self.expected_epoch
    }

    pub(super) fn apply(&mut self, change: &Change) {
        for requested in &change.requested {
            let numbers = &mut self.topics.entry(requested.topic.clone()).or_default().numbers;
            let number = *numbers.entry(requested.index).or_insert_with(|| self.turns.take_last());
            let requested = SessionPartition { number, ..requested.clone() };
            let fresh =
                CachedPartition { requested: requested.clone(), turn: number, sent: None, watched: None };
            let cached = self.partitions.entry(number).or_insert(fresh);
            cached.requested = requested;
            self.turns.set(cached.turn, number, Need::Offsets);
        }
        for (topic, index) in &change.forgotten {
            self.forget(topic, *index);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.partitions.is_empty()
    }

    fn forget(&mut self, key: &TopicKey, index: i32) {
        let Some(topic) = self.topics.get_mut(key) else { return };
        if let Some(cached) = topic.numbers.remove(&index).and_then(|number| self.partitions.remove(&number))
        {
            self.turns.set(cached.turn, cached.requested.number, Need::Nothing);
        }
        if topic.numbers.is_empty() {
            self.topics.remove(key);
        }
    }

    /// All partitions in the order in which they are read.
    pub(crate) fn partitions(&self) -> Vec<SessionPartition> {
        let mut partitions = Vec::from_iter(self.partitions.values());
        partitions.sort_by_cached_key(|cached| cached.turn);
        partitions.into_iter().map(|cached| cached.requested.clone()).collect()
    }

    /// Looks up each topic again. All partitions of a topic have changed if its metadata or the client's permission has.
    pub(crate) fn find_topics(&mut self, find: impl Fn(&TopicKey) -> FoundTopic) {
        for (key, topic) in &mut self.topics {
            let found = find(key).ok();
            if found.as_ref().map(Arc::as_ptr) == topic.found.as_ref().map(Arc::as_ptr) {
                continue;
            }
            topic.found = found;
            for number in topic.numbers.values() {
                let Some(cached) = self.partitions.get_mut(number) else { continue };
                cached.watched = None;
                self.turns.set(cached.turn, *number, Need::Offsets);
            }
        }
    }

    /// Calls `read` with each partition that can add something to a response, and with its log if [`Self::find_topics`] has found
    /// one. `read` returns whether the response has room for more records.
    pub(crate) fn read_news(
        &mut self,
        mut read: impl FnMut(&SessionPartition, Option<&Arc<Partition>>) -> bool,
    ) {
        for number in self.waiter.take_changed() {
            if let Some(cached) = self.partitions.get(&number) {
                self.turns.set(cached.turn, number, Need::Offsets);
            }
        }
        self.turns.visit(|number| {
            let Some(CachedPartition { requested, watched, .. }) = self.partitions.get_mut(&number) else {
                return true;
            };
            // The watch begins before the read, so that no later change is missed.
            if watched.is_none() {
                let topic = self.topics.get(&requested.topic).and_then(|topic| topic.found.as_ref());
                let partition = topic.and_then(|topic| topic.partition(requested.index));
                *watched = partition.map(|found| (Arc::clone(found), found.wait_as(&self.waiter, number)));
            }
            read(requested, watched.as_ref().map(|(partition, _)| partition))
        });
    }

    /// It is woken when a partition changes that [`Self::read_news`] has read.
    pub(crate) fn waiter(&self) -> &Arc<Waiter> {
        &self.waiter
    }

    /// Notes what is sent for a partition. Returns whether an incremental response includes it. One that gave records is
    /// read last the next time.
    pub(crate) fn answered(&mut self, requested: &SessionPartition, answer: Answer) -> bool {
        let Answer { offsets, has_records, is_error, is_at_end } = answer;
        let Some(cached) = self.partitions.get_mut(&requested.number) else { return true };
        if has_records {
            self.turns.set(cached.turn, requested.number, Need::Nothing);
            cached.turn = self.turns.take_last();
        }
        let need = match is_at_end {
            _ if is_error || cached.watched.is_none() => Need::Offsets,
            true => Need::Nothing,
            false => Need::Records,
        };
        self.turns.set(cached.turn, requested.number, need);
        let is_news = cached.sent != Some(offsets);
        // After an error the next response includes the partition in any case.
        cached.sent = (!is_error).then_some(offsets);
        is_news || has_records || is_error
    }

    /// The session as the next request finds it.
    pub(super) fn next(mut self) -> Self {
        self.expected_epoch = if self.expected_epoch == i32::MAX { 1 } else { self.expected_epoch + 1 };
        self
    }
}
