//! A partition's log is opened, with producer state from its snapshot and batches, and closed with a new snapshot.

use std::path::PathBuf;
use std::sync::atomic::AtomicI32;
use std::sync::{Arc, RwLock};

use strait_broker_core::producer_state::Producers;
use strait_broker_log::{Budget, DataFolder, LogError, PartitionLog, ReadBuffers, Recovered};
use strait_wire::ids::Uuid;

use super::producers::{Recovery, write_snapshot};
use super::replica::Replicated;
use super::waiters::Waiters;
use super::{Absent, Partition, State};
use crate::settings::TopicRules;
use crate::state::counters::PartitionTraffic;

/// What all logs of the broker share.
#[derive(Clone, Debug)]
pub(crate) struct Budgets {
    /// Bytes of the newest batches in memory.
    pub(crate) recent_batches: Arc<Budget>,
    /// Files that stay open.
    pub(crate) files: Arc<Budget>,
    /// Memory for reading files.
    pub(crate) buffers: Arc<ReadBuffers>,
}

/// Which partition is opened, and how.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Opening<'a> {
    pub(crate) topic: &'a str,
    pub(crate) topic_id: Uuid,
    pub(crate) index: i32,
    pub(crate) rules: &'a TopicRules,
    pub(crate) now_ms: i64,
    pub(crate) producer_expiration_ms: i64,
    /// The partition is new: checkpoints of an older one of its name do not count.
    pub(crate) is_new: bool,
    pub(crate) budgets: &'a Budgets,
}

/// A partition can't be opened.
#[derive(Debug, thiserror::Error)]
pub(crate) enum OpenError {
    #[error(transparent)]
    Log(#[from] LogError),
    #[error("the partition's folder belongs to a different topic, with topic id {found}")]
    OtherTopic { found: Uuid },
}

/// A single node keeps a partition's leader epoch only in its log. If that log is lost, the seconds since 2025 exceed every earlier
/// epoch, because a broker starts less than once a second.
fn epoch_above_all(now_ms: i64) -> i32 {
    const YEAR_2025_SECONDS: i64 = 1_735_689_600;
    i32::try_from((now_ms / 1_000 - YEAR_2025_SECONDS).max(0)).unwrap_or(i32::MAX)
}

impl Partition {
    /// Opens the log, created when missing. After a stop that was not clean records may be missing at its end, so the
    /// leader's epoch grows and clients notice.
    pub(crate) fn open(folder: &DataFolder, opening: Opening<'_>) -> Result<Self, OpenError> {
        let Opening { topic, topic_id, index, rules, now_ms, is_new, .. } = opening;
        let mut recovery = Recovery::new(now_ms, opening.producer_expiration_ms);
        let mut observer = |recovered: Recovered<'_>| recovery.observe(recovered);
        let is_lost = !is_new && folder.lacks_log((topic, index));
        let mut log = match is_new {
            true => folder.create_log((topic, index), rules.log.clone(), now_ms, &mut observer)?,
            false => folder.open_log((topic, index), rules.log.clone(), now_ms, &mut observer)?,
        };
        let known = if is_lost { Some(epoch_above_all(now_ms)) } else { log.latest_epoch() };
        // A log that is empty after a crash may have had records.
        let grows = is_lost || !is_new && !folder.is_clean();
        let leader_epoch = known.unwrap_or(0).saturating_add(i32::from(grows));
        if grows {
            log.assign_epoch(leader_epoch, log.end_offset());
        }
        if is_lost {
            // Clients ignore a lower epoch, which the next start would otherwise choose.
            log.store_epochs()?;
        }
        let state = State::opened(folder, opening, log, recovery)?;
        Ok(Self::new((topic, index), topic_id, leader_epoch, state))
    }

    /// Opens the log of one replica of several. Its leader epochs come from the controller alone.
    pub(crate) fn open_replica(
        folder: &DataFolder,
        opening: Opening<'_>,
        replicated: Replicated,
    ) -> Result<Self, OpenError> {
        let Opening { topic, topic_id, index, rules, now_ms, is_new, .. } = opening;
        let mut log = folder.open_replica_log((topic, index), rules.log.clone(), is_new, now_ms)?;
        let mut recovery = Recovery::new(now_ms, opening.producer_expiration_ms);
        log.replay(&mut |recovered| recovery.observe(recovered))?;
        let mut state = State::opened(folder, opening, log, recovery)?;
        state.replicated.insert(Box::new(replicated)).set_rules(index, rules);
        Ok(Self::new((topic, index), topic_id, -1, state))
    }

    /// A partition whose log can't be opened. Clients get an error; its files stay as they are.
    pub(crate) fn offline(topic: &str, index: i32, rules: &TopicRules) -> Self {
        Self::new((topic, index), Uuid::ZERO, 0, State::absent(Absent::Offline, rules))
    }

    /// A partition whose replicas are all on other brokers.
    pub(crate) fn elsewhere(topic: &str, index: i32, rules: &TopicRules) -> Self {
        Self::new((topic, index), Uuid::ZERO, -1, State::absent(Absent::Elsewhere, rules))
    }

    fn new((topic, index): (&str, i32), topic_id: Uuid, leader_epoch: i32, state: State) -> Self {
        Self {
            topic: topic.to_owned(),
            index,
            topic_id,
            leader_epoch: AtomicI32::new(leader_epoch),
            is_replicated: state.replicated.is_some() || matches!(state.log, Err(Absent::Elsewhere)),
            is_offline: matches!(state.log, Err(Absent::Offline)),
            traffic: PartitionTraffic::default(),
            state: RwLock::new(state),
            flushing: tokio::sync::Mutex::default(),
            waiters: Waiters::default(),
        }
    }

    /// Writes what is known of producers and closes the log.
    pub(crate) fn close(&self) -> Result<(), LogError> {
        let mut state = self.exclusive();
        let State { log, producers, .. } = &mut *state;
        let Ok(log) = log else { return Ok(()) };
        if !log.has_snapshot_at_end() {
            write_snapshot(log, producers, log.end_offset())?;
        }
        log.close()
    }

    /// Deletes the partition: its folder is renamed, waiting fetches are woken. Returns the folder, to be removed later.
    pub(crate) fn delete(&self, unique: Uuid) -> Result<Option<PathBuf>, LogError> {
        let absent = if self.is_replicated { Absent::Elsewhere } else { Absent::Deleted };
        let log = std::mem::replace(&mut self.exclusive().log, Err(absent));
        self.waiters.wake();
        log.ok().map(|mut log| log.rename_for_deletion(&self.topic, self.index, unique)).transpose()
    }
}

impl State {
    fn opened(
        folder: &DataFolder,
        opening: Opening<'_>,
        mut log: PartitionLog,
        recovery: Recovery,
    ) -> Result<Self, OpenError> {
        let Opening { topic, topic_id, index, rules, is_new, budgets, .. } = opening;
        for damage in log.take_damages() {
            tracing::error!(topic, partition = index, %damage, "found damaged data in the partition's log");
        }
        log.set_random(crate::system::random::jitter);
        log.share_recent_batches_budget(Arc::clone(&budgets.recent_batches));
        log.share_file_budget(Arc::clone(&budgets.files));
        log.share_read_buffers(Arc::clone(&budgets.buffers));
        match log.topic_id()? {
            None => log.set_topic_id(topic_id)?,
            // A folder that was left by an older topic of this name.
            Some(found) if found != topic_id => return Err(OpenError::OtherTopic { found }),
            Some(_) => {}
        }
        let first_dirty = if is_new { 0 } else { folder.cleaner_offset(topic, index) };
        let producers = recovery.finish(&log);
        Ok(Self { log: Ok(Box::new(log)), replicated: None, producers, rules: rules.produce, first_dirty })
    }

    fn absent(absent: Absent, rules: &TopicRules) -> Self {
        Self {
            log: Err(absent),
            replicated: None,
            producers: Producers::default(),
            rules: rules.produce,
            first_dirty: 0,
        }
    }
}
