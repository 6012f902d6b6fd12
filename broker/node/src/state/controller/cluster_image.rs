//! In a cluster the changes come from Kafka's controllers: each new image of their metadata is put in force
//! (`BrokerMetadataPublisher`).

use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::Arc;

use strait_broker_core::metadata::{ClusterImage, ImageChanges, PartitionRegistration, TopicChange};
use strait_broker_core::replica::Assignment;
use strait_broker_core::topic_config::TopicConfigs;

use super::features::FinalizedFeatures;
use super::open::OpenedTopic;
use super::{ChangeError, Controller, broker_configs, stray};
use crate::state::metadata::{BROKER_RESOURCE, GROUP_RESOURCE, METADATA_TOPIC, ScramUser, TOPIC_RESOURCE};
use crate::state::partition::Partition;
use crate::state::replication::Replication;
use crate::state::topics::Topic;
use crate::system::{random, threads};

/// An image, and how it differs from the one in force.
#[derive(Clone, Copy)]
pub(crate) struct ImageUpdate<'a> {
    pub(crate) image: &'a ClusterImage,
    pub(crate) changes: &'a ImageChanges,
    pub(crate) replication: &'a Replication,
    /// No image is in force yet, so the data folder may have logs and checkpoints from before.
    pub(crate) is_first: bool,
}

impl Controller {
    /// Puts an image in force. Returns the folders of replicas that are gone, which the caller removes after a while.
    pub(crate) fn apply_image(&self, update: ImageUpdate<'_>) -> Result<Vec<PathBuf>, ChangeError> {
        self.apply_access(update);
        self.apply_configs(update);
        let (mut removed, mut stored) = (Vec::new(), HashSet::new());
        if update.is_first {
            self.rename_unassigned(update.image)?;
            stored.extend(self.folder.partitions()?);
            removed = self.folder.deleted_partitions()?;
        }
        for topic in update.changes.deleted_topics.iter().filter_map(|topic| self.topics.by_id(topic.id)) {
            self.topics.remove(&topic);
            for partition in topic.partitions.iter().filter(|partition| partition.is_local()) {
                removed.extend(remove_replica(partition, update.replication)?);
            }
        }
        for applied in
            threads::each(&update.changes.topics, |change| self.apply_topic(change, update, &stored))
        {
            removed.extend(applied?);
        }
        // Checkpoints of a removed replica must not count for a later one of its name.
        if update.is_first || !removed.is_empty() {
            self.checkpoint()?;
        }
        update.changes.topics.iter().for_each(|change| self.assign_roles(change, update.replication));
        Ok(removed)
    }

    /// ACLs, users, quotas and features.
    fn apply_access(&self, ImageUpdate { image, changes, .. }: ImageUpdate<'_>) {
        if changes.acls {
            self.authorizer.replace(image.acls().into_values());
        }
        if changes.scram_users {
            let users = image.scram_users().into_iter();
            self.scram_users.replace(
                users.map(|((name, mechanism), secret)| (ScramUser { name, mechanism }, secret)).collect(),
            );
        }
        if changes.quotas {
            let quotas = image.quotas();
            self.quotas.set(&quotas);
            self.state().image.set_quotas(quotas);
        }
        if changes.features {
            self.state().image.set_features(image.feature_levels());
            self.features
                .replace(FinalizedFeatures { levels: image.feature_levels(), epoch: image.offset() });
        }
    }

    fn apply_configs(&self, ImageUpdate { image, changes, replication, .. }: ImageUpdate<'_>) {
        for (kind, name) in &changes.configs {
            if *kind != TOPIC_RESOURCE {
                self.state().image.set_configs(*kind, name, image.configs(*kind, name).clone());
            } else if let Some(topic) = self.topics.by_name(name) {
                self.put_topic_configs(&topic, topic_configs(image, name));
            }
            if *kind == GROUP_RESOURCE {
                self.group_configs.put(name, image.configs(*kind, name).clone());
            }
        }
        if changes.configs.iter().any(|(kind, _)| *kind == BROKER_RESOURCE) {
            broker_configs::put_in_force(&self.settings, &self.state().image);
            broker_configs::apply(&self.settings, &self.topics);
            let in_force = self.settings.in_force();
            let rate = |key| in_force.get(key).and_then(|rate| rate.parse().ok());
            replication.set_throttle_rates(
                rate("leader.replication.throttled.rate"),
                rate("follower.replication.throttled.rate"),
            );
        }
    }

    /// Renames folders of replicas that were deleted or moved while this broker was down. The copy of the metadata log
    /// that a Kafka broker left stays for its return.
    fn rename_unassigned(&self, image: &ClusterImage) -> Result<(), ChangeError> {
        for (topic, index) in self.folder.partitions()? {
            let known = image.topic_by_name(&topic).and_then(|topic| topic.partitions.get(&index));
            if topic != METADATA_TOPIC && !known.is_some_and(|partition| self.is_replica(partition)) {
                stray::rename(&self.folder, (&topic, index))?;
            }
        }
        Ok(())
    }

    fn is_replica(&self, partition: &PartitionRegistration) -> bool {
        partition.replicas.contains(&self.settings.node_id())
    }

    /// Opens the topic's new replicas, and removes those that moved away. Returns their folders.
    fn apply_topic(
        &self,
        change: &TopicChange,
        update: ImageUpdate<'_>,
        stored: &HashSet<(String, i32)>,
    ) -> Result<Vec<PathBuf>, ChangeError> {
        let (id, name, registered) = (change.topic.id, &change.topic.name, &change.topic.partitions);
        let before = self.topics.by_id(id);
        let known = |index| before.as_ref().and_then(|topic| topic.partition(index));
        let is_here = |index| registered.get(&index).is_some_and(|partition| self.is_replica(partition));
        let has_moved =
            |index: &i32| known(*index).is_none_or(|partition| partition.is_local() != is_here(*index));
        let moved: HashSet<i32> = change.partitions.iter().copied().filter(has_moved).collect();
        if moved.is_empty() {
            return Ok(Vec::new());
        }
        let configs = topic_configs(update.image, name);
        let topic = OpenedTopic { name, id, rules: &self.rules(&configs) };
        // Checkpoints count only for a folder that was there at the start.
        let is_new = |index| !stored.contains(&(name.clone(), index));
        let indexes: Vec<i32> = (0..).take(registered.len()).collect();
        let partitions = threads::each(&indexes, |&index| match known(index) {
            Some(partition) if !moved.contains(&index) => Ok(Arc::clone(partition)),
            _ if is_here(index) => {
                self.open_replica(topic, index, is_new(index), update.replication).map(Arc::new)
            }
            _ => Ok(Arc::new(Partition::elsewhere(name, index, topic.rules))),
        });
        let partitions = partitions.into_iter().collect::<Result<_, _>>()?;
        if moved.iter().any(|index| is_here(*index) && is_new(*index)) {
            self.folder.sync()?;
        }
        self.topics.put(Topic { id, name: name.clone(), partitions, configs });
        let gone = moved.into_iter().filter_map(known).filter(|partition| partition.is_local());
        gone.filter_map(|partition| remove_replica(partition, update.replication).transpose()).collect()
    }

    fn assign_roles(&self, change: &TopicChange, replication: &Replication) {
        let Some(topic) = self.topics.by_id(change.topic.id) else { return };
        for index in &change.partitions {
            let local = topic.partition(*index).filter(|partition| partition.is_local());
            if let Some((partition, registered)) = local.zip(change.topic.partitions.get(index)) {
                replication.assign(partition, assignment(registered));
            }
        }
    }
}

fn remove_replica(partition: &Partition, replication: &Replication) -> Result<Option<PathBuf>, ChangeError> {
    replication.remove(partition);
    tracing::info!(
        topic = partition.topic,
        partition = partition.index,
        "removing the partition's replica from this broker"
    );
    Ok(partition.delete(random::uuid()?)?)
}

fn topic_configs(image: &ClusterImage, topic: &str) -> TopicConfigs {
    let configs = image.configs(TOPIC_RESOURCE, topic).iter();
    TopicConfigs::stored(configs.map(|(name, value)| (name.as_str(), value.as_str())))
}

fn assignment(partition: &PartitionRegistration) -> Assignment {
    Assignment {
        leader: partition.leader,
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        replicas: partition.replicas.clone(),
        isr: partition.isr.clone(),
        is_recovering: partition.leader_recovery_state == 1,
    }
}
