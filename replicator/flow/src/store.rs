//! The data folder: copies of state topics, so that a start reads only what came since. It may vanish without loss.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use sled::{Batch, IVec, Tree};
use strait_replicator_core::state_record::{Key, State, StateRecordError};
use strait_wire::ids::Uuid;

/// Where a copy ends in the topic.
const PROGRESS: &[u8] = b"progress";
/// When it was read up to there.
const READ_AT: &[u8] = b"read-at";
/// Before the key of each record.
const RECORD: u8 = b'/';
/// The tree with the changes by REST that each cluster had when it was last read.
const LAST_CHANGES: &str = "last-changes";
/// Memory for pages of the database.
const CACHE_BYTES: u64 = 1 << 20;
/// For this long after one shard of a flow has begun to write a copy, no other does.
const TURN: Duration = Duration::from_secs(5);

/// Why the data folder can't be used.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    #[error("cache_dir {}: {source}", folder.display())]
    Open { folder: PathBuf, source: sled::Error },
    #[error("failed to access the local cache in cache_dir: {0}")]
    Database(#[from] sled::Error),
    #[error("the local cache in cache_dir has an invalid record: {0}")]
    Record(#[from] StateRecordError),
    #[error("the local cache in cache_dir is corrupt: its end marker has {found} bytes, expected 13")]
    Progress { found: usize },
}

/// One state topic: of which cluster, and which of those that had its name there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicIdentity {
    pub cluster_id: String,
    pub topic_id: Uuid,
}

/// How far a state topic was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    pub next_offset: i64,
    /// Of the batch before it.
    pub leader_epoch: i32,
    /// Records at the topic's beginning were gone before they could be copied.
    pub(crate) has_gap: bool,
    /// When `next_offset` was the topic's end, in milliseconds since 1970, if that is known.
    pub(crate) read_at_ms: Option<i64>,
}

/// The database in the data folder.
#[derive(Clone)]
pub struct Store {
    database: sled::Db,
    /// One flow at a time compares and writes a copy.
    writing: Arc<Mutex<()>>,
    /// One flow at a time opens a state topic.
    opening: Arc<tokio::sync::Mutex<()>>,
    /// When each flow's current turn began.
    turns: Arc<Mutex<BTreeMap<String, Instant>>>,
}

impl Store {
    /// Opens the folder, or makes it.
    pub fn open(folder: &Path) -> Result<Self, StoreError> {
        let opened = sled::Config::new().path(folder).cache_capacity(CACHE_BYTES).open();
        let database = opened.map_err(|source| StoreError::Open { folder: folder.to_owned(), source })?;
        Ok(Self { database, writing: Arc::default(), opening: Arc::default(), turns: Arc::default() })
    }

    /// The copy of a topic, if there is one.
    pub(crate) fn load(&self, topic: &TopicIdentity) -> Result<Option<(State, Progress)>, StoreError> {
        self.load_without(topic, |_| false)
    }

    /// The same without the records that `skips` chooses by the bytes of their keys.
    pub(crate) fn load_without(
        &self,
        topic: &TopicIdentity,
        skips: impl Fn(&[u8]) -> bool,
    ) -> Result<Option<(State, Progress)>, StoreError> {
        let tree = self.tree(topic)?;
        let Some(progress) = progress_of(&tree)? else { return Ok(None) };
        Ok(Some((state_of(&tree, skips)?, progress)))
    }

    /// Whether no other shard of the flow has just been given the turn to write a copy.
    pub(crate) fn take_turn(&self, flow: &str) -> bool {
        let mut turns = self.turns.lock().unwrap_or_else(PoisonError::into_inner);
        turns.retain(|_, began| began.elapsed() < TURN);
        !turns.contains_key(flow) && turns.insert(flow.to_owned(), Instant::now()).is_none()
    }

    /// Replaces the copy of a topic, unless that one goes further.
    pub fn keep(&self, topic: &TopicIdentity, state: &State, progress: Progress) -> Result<(), StoreError> {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        let tree = self.tree(topic)?;
        if progress_of(&tree)?.is_some_and(|kept| kept.next_offset >= progress.next_offset) {
            return Ok(());
        }
        let mut batch = Batch::default();
        for key in tree.scan_prefix([RECORD]).keys() {
            let key = key?;
            if Key::decode(&key[1..]).is_ok_and(|key| state.get(&key).is_none()) {
                batch.remove(key);
            }
        }
        for (key, value) in state.iter() {
            batch.insert([&[RECORD], &key.encode()[..]].concat(), &value.encode()[..]);
        }
        batch.insert(PROGRESS, encoded(progress));
        match progress.read_at_ms {
            Some(at_ms) => batch.insert(READ_AT, &at_ms.to_be_bytes()),
            None => batch.remove(READ_AT),
        }
        tree.apply_batch(batch)?;
        tree.flush()?;
        // A cluster has one at a time.
        self.others(topic).iter().try_for_each(|other| self.forget(other))
    }

    /// All copies, of whichever clusters.
    pub fn copies(&self) -> Result<Vec<State>, StoreError> {
        let names = self.database.tree_names().into_iter().filter(|name| name.starts_with(b"state/"));
        names.map(|name| state_of(&self.database.open_tree(name)?, |_| false)).collect()
    }

    /// Saves the changes of flows that a cluster stores, for a start during which the cluster is unreachable.
    pub fn save_last_changes(&self, cluster: &str, changes: &[u8]) -> Result<(), StoreError> {
        let tree = self.database.open_tree(LAST_CHANGES)?;
        if tree.get(cluster)?.as_deref() != Some(changes) {
            tree.insert(cluster, changes)?;
            tree.flush()?;
        }
        Ok(())
    }

    /// The bytes that [`Self::save_last_changes`] saved for a cluster.
    pub fn last_changes(&self, cluster: &str) -> Result<Option<Vec<u8>>, StoreError> {
        Ok(self.database.open_tree(LAST_CHANGES)?.get(cluster)?.map(|bytes| bytes.to_vec()))
    }

    /// Held while a state topic is opened: who comes next finds it as it shall be.
    pub(crate) async fn opening(&self) -> tokio::sync::OwnedMutexGuard<()> {
        self.opening.clone().lock_owned().await
    }

    /// The copy of another topic of the same cluster, if there is just one, and whether it has a gap.
    pub(crate) fn orphan(
        &self,
        topic: &TopicIdentity,
    ) -> Result<Option<(TopicIdentity, State, bool)>, StoreError> {
        if progress_of(&self.tree(topic)?)?.is_some() {
            return Ok(None);
        }
        let others = self.others(topic);
        let [other] = &others[..] else { return Ok(None) };
        Ok(self.load(other)?.map(|(state, progress)| (other.clone(), state, progress.has_gap)))
    }

    /// Copies of other topics of the same cluster.
    fn others(&self, topic: &TopicIdentity) -> Vec<TopicIdentity> {
        let (prefix, own) = (prefix_of(&topic.cluster_id), name_of(topic));
        let names = self.database.tree_names().into_iter();
        let others = names.filter_map(|name| {
            let name = std::str::from_utf8(&name).ok().filter(|name| *name != own)?;
            let topic_id = topic_id_of(name.strip_prefix(&prefix)?)?;
            Some(TopicIdentity { topic_id, ..topic.clone() })
        });
        others.collect()
    }

    /// Removes a copy that the topic does not continue.
    pub fn forget(&self, topic: &TopicIdentity) -> Result<(), StoreError> {
        self.database.drop_tree(name_of(topic))?;
        Ok(())
    }

    fn tree(&self, topic: &TopicIdentity) -> Result<Tree, StoreError> {
        Ok(self.database.open_tree(name_of(topic))?)
    }
}

fn state_of(tree: &Tree, skips: impl Fn(&[u8]) -> bool) -> Result<State, StoreError> {
    let mut state = State::default();
    for record in tree.scan_prefix([RECORD]) {
        let (key, value) = record?;
        if !skips(&key[1..]) {
            state.restore(&key[1..], &value)?;
        }
    }
    Ok(state)
}

fn prefix_of(cluster_id: &str) -> String {
    format!("state/{cluster_id}/")
}

/// From its 32 hexadecimal digits.
fn topic_id_of(digits: &str) -> Option<Uuid> {
    let number = u128::from_str_radix(digits, 16).ok().filter(|_| digits.len() == 32)?;
    Some(Uuid(number.to_be_bytes()))
}

fn name_of(topic: &TopicIdentity) -> String {
    let mut name = prefix_of(&topic.cluster_id);
    for byte in topic.topic_id.0 {
        // Writing to a string does not fail.
        let _ = write!(name, "{byte:02x}");
    }
    name
}

fn encoded(progress: Progress) -> IVec {
    let Progress { next_offset, leader_epoch, has_gap, .. } = progress;
    let numbers = [&next_offset.to_be_bytes()[..], &leader_epoch.to_be_bytes()[..]].concat();
    IVec::from([&numbers[..], &[u8::from(has_gap)]].concat())
}

fn progress_of(tree: &Tree) -> Result<Option<Progress>, StoreError> {
    let Some(bytes) = tree.get(PROGRESS)? else { return Ok(None) };
    let has_gap = match bytes.get(12..) {
        Some([0]) => false,
        Some([1]) => true,
        _ => return Err(StoreError::Progress { found: bytes.len() }),
    };
    let (Some(offset), Some(epoch)) = (bytes.first_chunk(), bytes[8..].first_chunk()) else {
        return Err(StoreError::Progress { found: bytes.len() });
    };
    let (next_offset, leader_epoch) = (i64::from_be_bytes(*offset), i32::from_be_bytes(*epoch));
    let read_at_ms = tree.get(READ_AT)?.and_then(|bytes| Some(i64::from_be_bytes(*bytes.first_chunk()?)));
    Ok(Some(Progress { next_offset, leader_epoch, has_gap, read_at_ms }))
}

#[cfg(test)]
mod tests;
