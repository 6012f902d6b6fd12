//! One session: its partitions in the order in which they are read, and the offsets that were last sent for each.

use std::collections::HashMap;

use strait_wire::ids::Uuid;
use strait_wire::message::fetch::FetchPartition;

/// How a session names topics.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum TopicKey {
    Name(String),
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
    /// What the client knows from the earlier responses of its session.
    sent: Option<SentOffsets>,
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
            sent: None,
        }
    }

    fn key(&self) -> (TopicKey, i32) {
        (self.topic.clone(), self.index)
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

#[derive(Clone, Debug)]
struct CachedPartition {
    requested: SessionPartition,
    /// Partitions with a lower turn are read first.
    turn: u64,
}

/// A session.
#[derive(Clone, Debug)]
pub(crate) struct FetchSession {
    id: i32,
    is_by_id: bool,
    pub(super) is_privileged: bool,
    expected_epoch: i32,
    entries: HashMap<(TopicKey, i32), CachedPartition>,
    turns: u64,
}

impl FetchSession {
    pub(super) fn new(id: i32, is_by_id: bool, first: &Change) -> Self {
        let mut session = Self {
            id,
            is_by_id,
            is_privileged: first.is_privileged,
            expected_epoch: 0,
            entries: HashMap::new(),
            turns: 0,
        };
        session.apply(first.clone());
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

    pub(super) fn apply(&mut self, change: Change) {
        for key in &change.forgotten {
            self.entries.remove(key);
        }
        for requested in change.requested {
            self.turns += 1;
            let fresh = CachedPartition { requested: requested.clone(), turn: self.turns };
            let known = &mut self.entries.entry(requested.key()).or_insert(fresh).requested;
            *known = SessionPartition { sent: known.sent, ..requested };
        }
    }

    /// All partitions in the order in which they are read.
    pub(super) fn partitions(&self) -> Vec<SessionPartition> {
        let mut entries: Vec<&CachedPartition> = self.entries.values().collect();
        entries.sort_by_cached_key(|entry| entry.turn);
        entries.into_iter().map(|entry| entry.requested.clone()).collect()
    }

    /// Notes what is sent for a partition. Returns whether an incremental response includes it. One that gave records is
    /// read last the next time.
    pub(crate) fn answered(
        &mut self,
        requested: &SessionPartition,
        sent: SentOffsets,
        has_records: bool,
        is_error: bool,
    ) -> bool {
        if !has_records && !is_error && requested.sent == Some(sent) {
            return false;
        }
        let Some(entry) = self.entries.get_mut(&requested.key()) else { return true };
        if has_records {
            self.turns += 1;
            entry.turn = self.turns;
        }
        let is_news = entry.requested.sent != Some(sent);
        // After an error the next response includes the partition in any case.
        entry.requested.sent = Some(sent).filter(|_| !is_error);
        is_news || has_records || is_error
    }

    /// The session as the next request finds it.
    pub(super) fn next(mut self) -> Self {
        self.expected_epoch = if self.expected_epoch == i32::MAX { 1 } else { self.expected_epoch + 1 };
        self
    }
}
