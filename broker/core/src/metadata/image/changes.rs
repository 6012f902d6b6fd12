//! What differs between two images.

use std::sync::Arc;

use super::{ClusterImage, TopicImage};
use crate::metadata::shared_map::{is_same, new_or_changed};

/// A topic that is new or has changed.
#[derive(Clone, Debug, PartialEq)]
pub struct TopicChange {
    pub topic: Arc<TopicImage>,
    /// Its new and changed partitions.
    pub partitions: Vec<i32>,
}

/// What a broker has to apply to get from one image to another.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ImageChanges {
    /// A topic that was recreated is here with its old id, and in `topics` with its new one.
    pub deleted_topics: Vec<Arc<TopicImage>>,
    pub topics: Vec<TopicChange>,
    /// Type and name of the resources whose configs differ.
    pub configs: Vec<(i8, String)>,
    pub brokers: bool,
    pub features: bool,
    pub acls: bool,
    pub quotas: bool,
    pub scram_users: bool,
}

impl ImageChanges {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl ClusterImage {
    /// Compares any two images. What one has inherited from the other is not read.
    pub fn changes_since(&self, older: &Self) -> ImageChanges {
        let mut changes = ImageChanges {
            configs: self.configs.changed_keys(&older.configs).cloned().collect(),
            brokers: !is_same(&self.brokers, &older.brokers),
            features: !is_same(&self.features, &older.features) || self.kraft_version != older.kraft_version,
            acls: self.acls.differs_from(&older.acls),
            quotas: self.quotas.differs_from(&older.quotas),
            scram_users: self.scram_users.differs_from(&older.scram_users),
            ..ImageChanges::default()
        };
        for id in self.topics.changed_keys(&older.topics) {
            let Some(topic) = self.topic(*id).cloned() else {
                changes.deleted_topics.extend(older.topic(*id).cloned());
                continue;
            };
            let partitions = match older.topic(*id) {
                Some(old) => new_or_changed(&topic.partitions, &old.partitions).copied().collect(),
                None => topic.partitions.keys().copied().collect(),
            };
            changes.topics.push(TopicChange { topic, partitions });
        }
        changes
    }

    /// Whether both have the same contents, at whatever offsets.
    pub fn has_contents_of(&self, other: &Self) -> bool {
        self.next_producer_id == other.next_producer_id
            && is_same(&self.controllers, &other.controllers)
            && !self.tokens.differs_from(&other.tokens)
            && self.changes_since(other).is_empty()
    }
}
