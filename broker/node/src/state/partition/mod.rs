//! One partition: its log and the state of its producers, under one lock. Appends go to the page cache on the
//! caller's thread; readers share the lock. Where a topic requires flushed records, their producers wait without the lock.

// Opening, and what is kept for the next start.
mod open;
// Adding batches.
mod append;
// What readers get.
mod read;
// Waiting for the disk, where a topic requires that.
mod flush;
// Compaction and flushing.
mod upkeep;
// Leading and following in a cluster.
mod replica;
mod replica_log;
// Producer state in the log's files.
mod producers;
// Requests that wait for records or for followers.
mod waiters;

use std::sync::atomic::AtomicI32;
use std::sync::{PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use strait_broker_core::produce_validation::TopicSettings;
use strait_broker_core::producer_state::Producers;
use strait_broker_log::PartitionLog;
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;

pub(crate) use append::AppendError;
pub(crate) use flush::FlushError;
pub(crate) use open::{Budgets, OpenError, Opening};
pub(crate) use read::{PartitionRead, ReadError};
pub(crate) use replica::{Replicated, SharedBrokers, Throttling, WriteFailure};
pub(crate) use strait_broker_core::replica::LogEnd;
pub(crate) use waiters::{Waiter, Waiting};

use crate::state::counters::PartitionTraffic;
use waiters::Waiters;

/// Which records a reader may see.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Isolation {
    Uncommitted,
    Committed,
    /// Also those above the high watermark.
    Replica,
}

impl Isolation {
    /// A consumer's `isolation.level`.
    pub(crate) fn of_level(level: i8) -> Self {
        if level == 1 { Self::Committed } else { Self::Uncommitted }
    }
}

/// A partition, with its log where this broker has a replica.
#[derive(Debug)]
pub(crate) struct Partition {
    pub(crate) topic: String,
    pub(crate) index: i32,
    /// Zero without a log.
    pub(crate) topic_id: Uuid,
    /// Changes under the lock only.
    leader_epoch: AtomicI32,
    /// Part of a cluster: other brokers may lead or follow.
    pub(crate) is_replicated: bool,
    /// The log could not be opened at the start.
    pub(crate) is_offline: bool,
    pub(crate) traffic: PartitionTraffic,
    state: RwLock<State>,
    /// One flush at a time: those who wait for it are served by the next one together.
    flushing: tokio::sync::Mutex<()>,
    waiters: Waiters,
}

#[derive(Debug)]
struct State {
    log: Result<Box<PartitionLog>, Absent>,
    replicated: Option<Box<Replicated>>,
    producers: Producers,
    rules: TopicSettings,
    /// Where the next compaction begins.
    first_dirty: i64,
}

/// Why a partition has no log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Absent {
    #[error("the partition was deleted")]
    Deleted,
    /// Its files have to be repaired by hand.
    #[error("the partition's log can't be opened")]
    Offline,
    #[error("this broker has no replica of the partition")]
    Elsewhere,
}

impl Absent {
    /// What a client is answered.
    pub(crate) fn code(self) -> ErrorCode {
        match self {
            Self::Deleted => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            Self::Offline => ErrorCode::KAFKA_STORAGE_ERROR,
            Self::Elsewhere => ErrorCode::NOT_LEADER_OR_FOLLOWER,
        }
    }
}

/// The offsets that bound what may be read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Offsets {
    pub(crate) log_start: i64,
    pub(crate) last_stable: i64,
    pub(crate) high_watermark: i64,
    pub(crate) log_end: i64,
}

impl Offsets {
    /// Readers see what is below.
    pub(crate) fn readable_end(&self, isolation: Isolation) -> i64 {
        match isolation {
            Isolation::Uncommitted => self.high_watermark,
            Isolation::Committed => self.last_stable,
            Isolation::Replica => self.log_end,
        }
    }
}

impl State {
    fn offsets(&self) -> Result<Offsets, Absent> {
        let log = self.log.as_ref().map_err(|absent| *absent)?;
        let high_watermark = log.high_watermark();
        let last_stable = self.producers.last_stable_offset(high_watermark);
        Ok(Offsets { log_start: log.start_offset(), last_stable, high_watermark, log_end: log.end_offset() })
    }
}

impl Partition {
    fn shared(&self) -> RwLockReadGuard<'_, State> {
        self.state.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn exclusive(&self) -> RwLockWriteGuard<'_, State> {
        self.state.write().unwrap_or_else(PoisonError::into_inner)
    }

    /// The offsets that bound what may be read.
    pub(crate) fn offsets(&self) -> Result<Offsets, Absent> {
        self.shared().offsets()
    }

    /// The topic's rules for batches.
    pub(crate) fn produce_rules(&self) -> TopicSettings {
        self.shared().rules
    }

    /// Takes other settings of the topic.
    pub(crate) fn set_rules(&self, rules: &crate::settings::TopicRules) {
        let mut state = self.exclusive();
        state.rules = rules.produce;
        if let Ok(log) = &mut state.log {
            log.set_config(rules.log.clone());
        }
        if let Some(replicated) = &mut state.replicated {
            replicated.set_rules(self.index, rules);
        }
        state.advance_high_watermark();
        drop(state);
        self.waiters.wake();
    }

    /// Reads something of the log and the producers.
    pub(crate) fn look<T>(&self, look: impl FnOnce(&PartitionLog, &Producers) -> T) -> Result<T, Absent> {
        let state = self.shared();
        state.log.as_ref().map(|log| look(log, &state.producers)).map_err(|absent| *absent)
    }

    /// Changes the log and the producers, and wakes waiting fetches.
    pub(crate) fn change<T>(
        &self,
        change: impl FnOnce(&mut PartitionLog, &mut Producers) -> T,
    ) -> Result<T, Absent> {
        let mut state = self.exclusive();
        let State { log, producers, .. } = &mut *state;
        let changed = log.as_mut().map(|log| change(log, producers)).map_err(|absent| *absent);
        drop(state);
        self.waiters.wake();
        changed
    }

    /// Has `waiter` woken by changes of this partition while the result lives.
    pub(crate) fn wait(&self, waiter: &std::sync::Arc<Waiter>) -> Waiting {
        self.waiters.add(waiter, None)
    }

    /// The same, and [`Waiter::take_changed`] names this partition by `tag`.
    pub(crate) fn wait_as(&self, waiter: &std::sync::Arc<Waiter>, tag: u64) -> Waiting {
        self.waiters.add(waiter, Some(tag))
    }
}
