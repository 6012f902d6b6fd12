//! What a daemon keeps of each registry between passes. Flows, operations and verifications share it, as they share the registry's rate limit.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use strait_login::TokenSource;
use strait_schemas::{Answers, Catalog, Pace, Schema, Settings, Subject, Version};
use tokio::time::Instant;

/// The answers of each kind that a pass asks for again.
const REFRESHED: usize = 50;
/// Settings and translated ids rarely change, so they are kept for this many intervals.
const KEPT_INTERVALS: i64 = 30;

/// The memories of a daemon's registries, by alias and URL.
#[derive(Clone, Debug, Default)]
pub struct KnownRegistries(Arc<Mutex<BTreeMap<(String, String), SharedMemory>>>);

#[derive(Clone, Debug)]
pub(super) struct SharedMemory {
    memory: Arc<Mutex<Memory>>,
    /// The times of the pace count from here.
    pub(super) created_at: Instant,
}

#[derive(Debug, Default)]
pub(super) struct Memory {
    pub(super) pace: Pace,
    /// A token is kept only while a source of it exists.
    pub(super) tokens: Option<TokenSource>,
    /// The last complete listing, for a failover that cannot ask for one.
    pub(super) catalog: Option<Arc<Catalog>>,
    /// Empty unless the registry is listed subject by subject.
    pub(super) versions: Answers<Subject, Vec<Version>>,
    pub(super) settings: Answers<Subject, KnownSettings>,
    /// By subject and by the hash of the schema.
    pub(super) registered: Answers<(Subject, u64), Registered>,
    /// The schema with the highest id among these. A registry that has lost data has lost this one.
    pub(super) newest: Option<(Subject, Schema, i32)>,
    /// Confluent 6 refuses IMPORT for a subject with versions, or erases them if they are soft-deleted.
    pub(super) imports_only_new_subjects: bool,
    /// Open subjects that are in the mode IMPORT only for a moment.
    pub(super) to_reopen: BTreeSet<Subject>,
    /// The mode that an operation has set, with the id of that operation.
    pub(super) modes: BTreeMap<Subject, (&'static str, String)>,
}

#[derive(Clone, Debug)]
pub(super) struct KnownSettings {
    /// `None` if the registry does not know the subject.
    pub(super) in_force: Option<Settings>,
    /// The request that has led to them. Repeating it would change nothing.
    pub(super) requested: Option<serde_json::Value>,
}

/// Where a subject has a schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Registered {
    pub(super) id: i32,
    pub(super) version: i32,
}

impl KnownRegistries {
    pub(super) fn of(&self, alias: &str, url: &str) -> SharedMemory {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let new = || SharedMemory { memory: Arc::default(), created_at: Instant::now() };
        known.entry((alias.to_owned(), url.to_owned())).or_insert_with(new).clone()
    }
}

impl SharedMemory {
    pub(super) fn lock(&self) -> MutexGuard<'_, Memory> {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Memory {
    /// The registry has lost data, so an id may mean another schema now.
    pub(super) fn forget_answers(&mut self) {
        (self.versions, self.settings, self.registered, self.newest) = Default::default();
    }

    pub(super) fn expire_oldest(&mut self, interval_ms: i64, now_ms: i64) {
        let kept_from_ms = now_ms.saturating_sub(interval_ms.saturating_mul(KEPT_INTERVALS));
        self.versions.expire_oldest(REFRESHED, now_ms - interval_ms / 2);
        self.settings.expire_oldest(REFRESHED, kept_from_ms);
        self.registered.expire_oldest(REFRESHED, kept_from_ms);
    }
}
