//! Opening the logs of partitions.

use std::ops::Range;
use std::sync::Arc;

use strait_wire::ids::Uuid;

use super::{ChangeError, Controller, stray};
use crate::settings::{TopicRules, broker_keys};
use crate::state::partition::{OpenError, Opening, Partition};
use crate::state::replication::Replication;
use crate::system::clock::now_ms;
use crate::system::threads;

/// A topic whose partitions are opened.
#[derive(Clone, Copy, Debug)]
pub(super) struct OpenedTopic<'a> {
    pub(super) name: &'a str,
    pub(super) id: Uuid,
    pub(super) rules: &'a TopicRules,
}

impl Controller {
    /// Creates the logs of new partitions: of all or of none.
    pub(super) fn create_partitions(
        &self,
        topic: OpenedTopic<'_>,
        indexes: Range<i32>,
    ) -> Result<Vec<Arc<Partition>>, ChangeError> {
        let openings: Vec<Opening<'_>> = indexes.map(|index| self.opening(topic, index, true)).collect();
        let opened = threads::each(&openings, |opening| self.open_partition(*opening).map(Arc::new));
        let failed = opened.iter().any(Result::is_err);
        if failed {
            self.discard(opened.iter().flatten());
        }
        let partitions = opened.into_iter().collect::<Result<Vec<_>, _>>()?;
        self.folder.sync()?;
        Ok(partitions)
    }

    /// Removes partitions that were made for nothing.
    pub(super) fn discard<'a>(&self, partitions: impl Iterator<Item = &'a Arc<Partition>>) {
        for partition in partitions {
            let removed = crate::system::random::uuid().map(|unique| partition.delete(unique));
            match removed {
                Ok(Ok(folder)) => folder.iter().for_each(|folder| self.remove_folder(folder)),
                // What is left belongs to no topic, which the next start notices.
                Ok(Err(error)) => {
                    tracing::warn!(%error, "failed to rename the folder of a discarded partition for removal")
                }
                Err(error) => {
                    tracing::warn!(%error, "failed to rename the folder of a discarded partition for removal")
                }
            }
        }
    }

    /// Opens the logs of partitions that were there before. One that can't be opened is offline, without effect on
    /// the others.
    pub(super) fn open_known_partitions(&self, partitions: &[(OpenedTopic<'_>, i32)]) -> Vec<Arc<Partition>> {
        let opened = threads::each(partitions, |(topic, index)| {
            self.open_partition(self.opening(*topic, *index, false)).unwrap_or_else(|error| {
                tracing::error!(topic = topic.name, partition = index, %error, "the partition is offline, because its log could not be opened");
                Partition::offline(topic.name, *index, topic.rules)
            })
        });
        opened.into_iter().map(Arc::new).collect()
    }

    fn opening<'a>(&'a self, topic: OpenedTopic<'a>, index: i32, is_new: bool) -> Opening<'a> {
        Opening {
            topic: topic.name,
            topic_id: topic.id,
            index,
            rules: topic.rules,
            now_ms: now_ms(),
            producer_expiration_ms: self.settings.number(broker_keys::PRODUCER_ID_EXPIRATION_MS),
            is_new,
            budgets: &self.budgets,
        }
    }

    /// Opens this broker's replica of a partition in a cluster.
    pub(super) fn open_replica(
        &self,
        topic: OpenedTopic<'_>,
        index: i32,
        is_new: bool,
        replication: &Replication,
    ) -> Result<Partition, ChangeError> {
        let opening = self.opening(topic, index, is_new);
        self.open_with(opening, |opening| replication.open(&self.folder, opening))
    }

    fn open_partition(&self, opening: Opening<'_>) -> Result<Partition, ChangeError> {
        self.open_with(opening, |opening| Partition::open(&self.folder, opening))
    }

    /// Opens a partition. A folder of an older topic of this name is renamed first, and its checkpoints do not count.
    fn open_with(
        &self,
        opening: Opening<'_>,
        open: impl Fn(Opening<'_>) -> Result<Partition, OpenError>,
    ) -> Result<Partition, ChangeError> {
        let found = match open(opening) {
            Ok(partition) => return Ok(partition),
            Err(OpenError::Log(error)) => return Err(error.into()),
            Err(OpenError::OtherTopic { found }) => found,
        };
        stray::rename(&self.folder, (opening.topic, opening.index))?;
        match open(Opening { is_new: true, ..opening }) {
            Ok(partition) => Ok(partition),
            Err(OpenError::Log(error)) => Err(error.into()),
            Err(OpenError::OtherTopic { .. }) => Err(ChangeError::OtherTopic { found }),
        }
    }
}
