//! The shards of a coordinator, one for each partition of its topic. While the broker runs the topic may be deleted,
//! recreated or get partitions, and one of its partitions may be opened again or get another leader: the shards follow.

use std::fmt;
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::time::Duration;

use strait_broker_core::topic_partition::coordinator_partition;
use strait_wire::error_code::ErrorCode;

use crate::settings::{Settings, cluster_keys};
use crate::state::controller::Controller;
use crate::state::leadership::Leadership;
use crate::state::partition::{Absent, Partition};
use crate::state::topics::{Topic, Topics};
use crate::system::threads::blocking;

/// What one partition of the topic coordinates.
pub(crate) trait Shard: fmt::Debug {
    fn leadership(&self) -> &Leadership;

    /// The partition was deleted or has another leader epoch: waiting clients have to find the coordinator again.
    fn resign(&self);
}

#[derive(Debug)]
struct Current<S> {
    /// The topic that the shards were made for. It is another value after each change.
    topic: Option<Arc<Topic>>,
    shards: Arc<[Arc<S>]>,
}

/// All shards of a coordinator; none while its topic is missing.
#[derive(Debug)]
pub(crate) struct Shards<S> {
    name: &'static str,
    topics: Arc<Topics>,
    current: RwLock<Current<S>>,
    following: Mutex<()>,
    /// None on a single node.
    commit_timeout: Option<Duration>,
}

impl<S: Shard> Shards<S> {
    /// Those of the named topic, once [`Self::follow`] was called.
    pub(crate) fn new(name: &'static str, topics: Arc<Topics>, settings: &Settings) -> Self {
        let commit_timeout =
            settings.join.as_ref().map(|_| settings.millis(cluster_keys::OFFSETS_COMMIT_TIMEOUT_MS));
        let current = Current { topic: None, shards: Arc::new([]) };
        Self { name, topics, current: RwLock::new(current), following: Mutex::new(()), commit_timeout }
    }

    pub(crate) fn all(&self) -> Arc<[Arc<S>]> {
        Arc::clone(&self.current.read().unwrap_or_else(PoisonError::into_inner).shards)
    }

    /// Those that answer: on a single node all.
    pub(crate) fn led(&self) -> Arc<[Arc<S>]> {
        match self.commit_timeout {
            None => self.all(),
            Some(_) => {
                self.all().iter().filter(|shard| shard.leadership().check().is_ok()).cloned().collect()
            }
        }
    }

    /// Whether this broker leads a partition that it has not loaded yet.
    pub(crate) fn is_loading(&self) -> bool {
        let Some(topic) = self.commit_timeout.and_then(|_| self.topics.by_name(self.name)) else {
            return false;
        };
        topic.partitions.iter().filter(|partition| partition.led_epoch().is_some()).count() > self.led().len()
    }

    /// The shard that coordinates a key.
    pub(crate) fn of(&self, key: &str) -> Result<Arc<S>, ErrorCode> {
        let shards = self.all();
        let count = i32::try_from(shards.len()).unwrap_or(i32::MAX);
        answering(&shards, coordinator_partition(key, count))
    }

    /// The shard of a partition.
    pub(crate) fn at(&self, index: i32) -> Result<Arc<S>, ErrorCode> {
        answering(&self.all(), index)
    }

    /// Creates the topic where it is missing, and its shards. Returns false if there was nothing to do.
    pub(crate) fn ensure(
        &self,
        controller: &Controller,
        load: impl Fn(Leadership) -> Arc<S>,
    ) -> Result<bool, ErrorCode> {
        if self.is_up_to_date() && !self.all().is_empty() {
            return Ok(false);
        }
        blocking(|| {
            let made = controller.ensure_internal(self.name);
            made.inspect_err(
                |error| tracing::warn!(topic = self.name, %error, "failed to create the coordinator's internal topic"),
            )
            .map_err(|_| ErrorCode::COORDINATOR_NOT_AVAILABLE)?;
            Ok(self.follow(load))
        })
    }

    /// Shards, each with a function that checks whether a key belongs to it. None in a cluster, where keys are not moved.
    pub(crate) fn with_keys(&self) -> impl Iterator<Item = (Arc<S>, impl Fn(&str) -> bool)> {
        let shards = if self.commit_timeout.is_none() { self.all() } else { Arc::new([]) };
        let count = i32::try_from(shards.len()).unwrap_or(i32::MAX);
        let numbered: Vec<_> = (0..count).zip(shards.iter().cloned()).collect();
        numbered.into_iter().map(move |(index, shard)| {
            let is_here = move |key: &str| coordinator_partition(key, count) == index;
            (shard, is_here)
        })
    }

    /// Unloads the shards of deleted partitions, and loads those of new ones. Returns false if there was nothing to do.
    pub(crate) fn follow(&self, load: impl Fn(Leadership) -> Arc<S>) -> bool {
        if self.is_up_to_date() && !self.all().iter().any(|shard| shard.leadership().is_outdated()) {
            return false;
        }
        let _one = self.following.lock().unwrap_or_else(PoisonError::into_inner);
        let topic = self.topics.by_name(self.name);
        let partitions = topic.as_ref().map_or(&[][..], |topic| &topic.partitions);
        let is_of = |shard: &S, partition| Arc::ptr_eq(partition, &shard.leadership().partition);
        let (kept, gone): (Vec<_>, Vec<_>) = self.all().iter().cloned().partition(|shard| {
            !shard.leadership().is_outdated() && partitions.iter().any(|partition| is_of(shard, partition))
        });
        gone.iter().for_each(|shard| shard.resign());
        let shards = partitions.iter().take(self.count(topic.as_deref())).map(|partition| {
            let known = kept.iter().find(|shard| is_of(shard, partition));
            known.map_or_else(|| load(Leadership::of(partition, self.commit_timeout)), Arc::clone)
        });
        let shards = shards.collect();
        *self.current.write().unwrap_or_else(PoisonError::into_inner) = Current { topic, shards };
        true
    }

    fn is_up_to_date(&self) -> bool {
        let topic = self.topics.by_name(self.name);
        let current = self.current.read().unwrap_or_else(PoisonError::into_inner);
        match (&current.topic, &topic) {
            (Some(followed), Some(topic)) => Arc::ptr_eq(followed, topic),
            (followed, topic) => followed.is_none() && topic.is_none(),
        }
    }

    /// How many partitions coordinate. Their number decides which one has a key, so those that a topic got while the broker
    /// runs count from the next start on, as in Kafka. What has another partition then is moved. In a cluster
    /// the number is that of the metadata, by which coordinators are found.
    fn count(&self, topic: Option<&Topic>) -> usize {
        let current = self.current.read().unwrap_or_else(PoisonError::into_inner);
        let is_same = current.topic.as_ref().map(|followed| followed.id) == topic.map(|topic| topic.id);
        if is_same && self.commit_timeout.is_none() { current.shards.len() } else { usize::MAX }
    }
}

/// Whether nothing can be read or written since the partition was deleted, which is no fault.
pub(crate) fn is_deleted(partition: &Partition) -> bool {
    matches!(partition.offsets(), Err(Absent::Deleted))
}

fn answering<S: Shard>(shards: &[Arc<S>], index: i32) -> Result<Arc<S>, ErrorCode> {
    let shard =
        usize::try_from(index).ok().and_then(|index| shards.get(index)).ok_or(ErrorCode::NOT_COORDINATOR)?;
    shard.leadership().check().map(|()| Arc::clone(shard))
}
