//! Incremental fetch sessions (KIP-227): the broker remembers what a client fetches, so that requests and responses name
//! only what changed. A session that has no room is no error: the client then names everything each time.

// One session.
mod session;
// Which of its partitions a request reads.
mod turns;

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use strait_wire::error_code::ErrorCode;

pub(crate) use session::{Answer, Change, FetchSession, FoundTopic, SentOffsets, SessionPartition, TopicKey};

/// Epoch of a request that wants no session after it.
const FINAL_EPOCH: i32 = -1;
/// Epoch of a request that names everything.
const FIRST_EPOCH: i32 = 0;
/// A session that was not used for this long is closed, because each append to its partitions has to tell it.
const EVICTABLE: Duration = Duration::from_secs(120);

/// All sessions but those of requests that are being answered.
#[derive(Debug)]
pub(crate) struct FetchSessions {
    slots: usize,
    sessions: Mutex<HashMap<i32, (Instant, FetchSession)>>,
}

/// What a request refers to.
#[derive(Debug)]
pub(crate) enum Begun {
    /// The client wants no session, or there is no room for one.
    Alone(Vec<SessionPartition>),
    /// The first request of a session, whose response names all partitions.
    First(FetchSession),
    Incremental(FetchSession),
}

impl FetchSessions {
    /// Room for `slots` sessions (`max.incremental.fetch.session.cache.slots`).
    pub(crate) fn new(slots: usize) -> Self {
        Self { slots, sessions: Mutex::new(HashMap::new()) }
    }

    fn sessions(&self) -> MutexGuard<'_, HashMap<i32, (Instant, FetchSession)>> {
        self.sessions.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes the session of a request out, so that no other request uses it until it is kept again.
    pub(crate) fn begin(
        &self,
        id: i32,
        epoch: i32,
        is_by_id: bool,
        change: Change,
    ) -> Result<Begun, ErrorCode> {
        if epoch == FINAL_EPOCH || epoch == FIRST_EPOCH {
            // Closing a large session takes long, so it happens without the lock.
            let closed = self.sessions().remove(&id);
            drop(closed);
            let change = Change { forgotten: Vec::new(), ..change };
            let session = (epoch == FIRST_EPOCH).then(|| self.create(is_by_id, &change)).flatten();
            return Ok(session.map_or(Begun::Alone(change.requested), Begun::First));
        }
        let mut sessions = self.sessions();
        let (_, found) = sessions.get(&id).ok_or(ErrorCode::FETCH_SESSION_ID_NOT_FOUND)?;
        if found.expected_epoch() != epoch {
            return Err(ErrorCode::INVALID_FETCH_SESSION_EPOCH);
        }
        if found.is_by_id() != is_by_id {
            return Err(ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR);
        }
        let (_, mut session) = sessions.remove(&id).ok_or(ErrorCode::FETCH_SESSION_ID_NOT_FOUND)?;
        drop(sessions);
        session.apply(&change);
        // As in Kafka, a request that forgets the last partition closes its session, and is answered like one without a session.
        Ok(if session.is_empty() { Begun::Alone(change.requested) } else { Begun::Incremental(session) })
    }

    fn create(&self, is_by_id: bool, change: &Change) -> Option<FetchSession> {
        let mut sessions = self.sessions();
        if !self.make_room(&mut sessions, change.is_privileged) {
            return None;
        }
        let mut bytes = [0; 4];
        getrandom::fill(&mut bytes).ok()?;
        let id = (i32::from_be_bytes(bytes) & i32::MAX).max(1);
        let is_free = !sessions.contains_key(&id);
        is_free.then(|| FetchSession::new(id, is_by_id, change))
    }

    /// Evicts the session that was unused longest, of those that may be.
    fn make_room(&self, sessions: &mut HashMap<i32, (Instant, FetchSession)>, is_privileged: bool) -> bool {
        if sessions.len() < self.slots {
            return true;
        }
        let now = Instant::now();
        let evictable = sessions.iter().filter(|(_, (used, session))| {
            now - *used > EVICTABLE || (is_privileged && !session.is_privileged)
        });
        let oldest = evictable.min_by_key(|(_, (used, _))| *used).map(|(id, _)| *id);
        oldest.is_some_and(|id| sessions.remove(&id).is_some())
    }

    /// Closes the sessions that their clients have abandoned.
    pub(crate) fn close_unused(&self, now: Instant) {
        let closed = Vec::from_iter(self.sessions().extract_if(|_, (used, _)| now - *used > EVICTABLE));
        drop(closed);
    }

    /// Keeps a session for its next request. Returns its id, or 0 where there is no room.
    pub(crate) fn keep(&self, session: FetchSession) -> i32 {
        let mut sessions = self.sessions();
        if !self.make_room(&mut sessions, session.is_privileged) {
            return 0;
        }
        let id = session.id();
        sessions.insert(id, (Instant::now(), session.next()));
        id
    }
}

#[cfg(test)]
mod tests;
