//! A follower's side of an incremental fetch session (KIP-227): a request names only partitions whose position changed.

use std::collections::{BTreeSet, HashMap};

use strait_broker_core::replica::FetchPosition;
use strait_wire::message::fetch::{FetchPartition, FetchRequest, FetchTopic, ForgottenTopic};

use super::context::PartitionKey;

#[derive(Debug, Default)]
pub(super) struct Session {
    id: i32,
    /// 0 for a full request.
    epoch: i32,
    /// Each with the count of changes when it was set.
    positions: HashMap<PartitionKey, (u64, FetchPosition)>,
    changes: u64,
    /// Since the last request.
    changed: BTreeSet<PartitionKey>,
}

impl Session {
    /// Where a partition is fetched from the next request on; none leaves it out.
    pub(super) fn set(&mut self, key: PartitionKey, position: Option<FetchPosition>) {
        if self.position(key) == position {
            return;
        }
        self.changes += 1;
        self.changed.insert(key);
        match position {
            Some(position) => self.positions.insert(key, (self.changes, position)),
            None => self.positions.remove(&key),
        };
    }

    pub(super) fn position(&self, key: PartitionKey) -> Option<FetchPosition> {
        self.positions.get(&key).map(|(_, position)| *position)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.positions.is_empty()
    }

    /// The session's part of the next request.
    pub(super) fn request(&mut self, partition_max_bytes: i32) -> FetchRequest {
        let mut keys: Vec<PartitionKey> = std::mem::take(&mut self.changed).into_iter().collect();
        if self.epoch == 0 {
            // A leader without room for a session reads in this order: what got records last comes last.
            keys = self.positions.keys().copied().collect();
            keys.sort_by_cached_key(|key| self.positions[key].0);
        }
        let mut request =
            FetchRequest { session_id: self.id, session_epoch: self.epoch, ..Default::default() };
        for of_topic in keys.chunk_by(|one, next| one.0 == next.0) {
            let mut fetched = FetchTopic { topic_id: of_topic[0].0, ..Default::default() };
            let mut forgotten = ForgottenTopic { topic_id: fetched.topic_id, ..Default::default() };
            for key in of_topic {
                match self.position(*key) {
                    Some(position) => {
                        fetched.partitions.push(requested(key.1, position, partition_max_bytes))
                    }
                    None => forgotten.partitions.push(key.1),
                }
            }
            request.topics.extend(Some(fetched).filter(|topic| !topic.partitions.is_empty()));
            request
                .forgotten_topics_data
                .extend(Some(forgotten).filter(|topic| !topic.partitions.is_empty()));
        }
        request
    }

    /// The leader answered with this session id; 0 where it keeps none.
    pub(super) fn answered(&mut self, id: i32) {
        self.id = id;
        self.epoch = if id == 0 { 0 } else { self.epoch.checked_add(1).unwrap_or(1) };
    }

    /// The next request is a full one, which also closes the old session.
    pub(super) fn reset(&mut self) {
        self.epoch = 0;
    }
}

fn requested(partition: i32, position: FetchPosition, partition_max_bytes: i32) -> FetchPartition {
    FetchPartition {
        partition,
        current_leader_epoch: position.leader_epoch,
        fetch_offset: position.offset,
        last_fetched_epoch: position.last_epoch,
        log_start_offset: position.log_start,
        partition_max_bytes,
        ..Default::default()
    }
}

#[cfg(test)]
mod tests {
    use strait_wire::ids::Uuid;

    use super::*;

    fn set(session: &mut Session, index: i32, offset: Option<i64>) {
        let at = |offset| FetchPosition { leader_epoch: 0, offset, last_epoch: -1, log_start: 0 };
        session.set((Uuid([1; 16]), index), offset.map(at));
    }

    /// Id, epoch, fetched and forgotten partitions.
    fn next(session: &mut Session) -> (i32, i32, Vec<i32>, Vec<i32>) {
        let request = session.request(1);
        let fetched = request.topics.iter().flat_map(|topic| &topic.partitions).map(|one| one.partition);
        let forgotten = request.forgotten_topics_data.into_iter().flat_map(|topic| topic.partitions);
        (request.session_id, request.session_epoch, fetched.collect(), forgotten.collect())
    }

    #[test]
    fn requests_name_what_changed_and_everything_without_a_session() {
        let mut session = Session::default();
        (0..3).for_each(|index| set(&mut session, index, Some(0)));
        assert_eq!(next(&mut session), (0, 0, vec![0, 1, 2], vec![]));
        session.answered(7);
        for (index, offset) in [(0, Some(5)), (1, Some(0)), (2, None)] {
            set(&mut session, index, offset);
        }
        assert_eq!(next(&mut session), (7, 1, vec![0], vec![2]));
        session.reset();
        assert_eq!(next(&mut session), (7, 0, vec![1, 0], vec![]));
        session.answered(0);
        assert_eq!(next(&mut session), (0, 0, vec![1, 0], vec![]));
    }
}
