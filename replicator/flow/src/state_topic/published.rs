//! The producer ids that a shard has published. Without them nobody can tell its copies from the records of applications, and the topic
//! can lose one before any reader has seen it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use strait_replicator_core::state_record::{Key, State, Value};

#[derive(Clone, Default)]
pub(crate) struct PublishedIds(Arc<Mutex<BTreeMap<Key, Value>>>);

impl PublishedIds {
    /// Remembers the producer ids among records that were written.
    pub(super) fn note(&self, written: Vec<(Key, Value)>) {
        let ids = written.into_iter().filter(|(key, _)| matches!(key, Key::Producer { .. }));
        self.0.lock().unwrap_or_else(PoisonError::into_inner).extend(ids);
    }

    /// The records that have to be written again.
    pub(crate) fn missing_from(&self, state: &State) -> Vec<(Key, Value)> {
        let published = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let missing = published.iter().filter(|(key, _)| state.get(key).is_none());
        missing.map(|(key, value)| (key.clone(), value.clone())).collect()
    }
}
