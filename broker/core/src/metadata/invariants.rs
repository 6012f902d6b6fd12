//! What holds in every image of a healthy controller, and what an operator should know although Kafka allows it.

use std::collections::BTreeSet;

use strait_sasl::scram::ScramMechanism;
use strait_wire::metadata_record::{ClientQuotaRecord, ConfigRecord, MetadataRecord};

use super::image::{
    ClusterImage, NO_LEADER, PartitionRegistration, TOPIC_RESOURCE, TopicImage, acl_binding,
    is_reserved_directory,
};
use crate::features::unknown_level;
use crate::quota::{Entity, QuotaKind};
use crate::topic_config::{ConfigError, TopicConfigs};

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Violations {
    /// No controller writes this.
    pub errors: Vec<String>,
    /// A running cluster can have this, such as a replica on a broker that was unregistered.
    pub warnings: Vec<String>,
}

/// Describes each feature of the image whose level this version does not know. Such a level can add records, which stop a
/// backup, and tagged fields, which a backup's snapshots would lack.
pub fn unknown_levels(image: &ClusterImage) -> Vec<String> {
    image.features().iter().filter_map(|(name, level)| unknown_level(name, *level)).collect()
}

pub fn check_invariants(image: &ClusterImage) -> Violations {
    let mut found = Violations::default();
    if image.metadata_version() <= 0 {
        found.errors.push("the metadata does not set metadata.version".to_owned());
    }
    found.warnings.extend(unknown_levels(image));
    for record in image.records() {
        match record {
            MetadataRecord::Topic(record) => {
                image.topic(record.topic_id).into_iter().for_each(|topic| found.check_topic(image, topic))
            }
            MetadataRecord::Config(config) => found.warnings.extend(config_warning(image, &config)),
            MetadataRecord::ClientQuota(quota) => found.warnings.extend(quota_warning(&quota)),
            MetadataRecord::AccessControlEntry(acl) => {
                found.warnings.extend(
                    acl_binding(&acl).err().map(|field| format!("ACL {} has an unknown {field}", acl.id)),
                );
            }
            MetadataRecord::UserScramCredential(user)
                if ScramMechanism::from_code(user.mechanism).is_none() =>
            {
                found
                    .warnings
                    .push(format!("user {} has the unknown SCRAM mechanism {}", user.name, user.mechanism));
            }
            _ => {}
        }
    }
    found
}

impl Violations {
    fn check_topic(&mut self, image: &ClusterImage, topic: &TopicImage) {
        let mut expected = (0..).take(topic.partitions.len().max(1));
        if let Some(index) = expected.find(|index| !topic.partitions.contains_key(index)) {
            self.errors.push(format!("topic {} is missing partition {index}", topic.name));
        }
        for (index, partition) in &topic.partitions {
            let named = |problem: &str| format!("partition {}-{index}: {problem}", topic.name);
            self.errors.extend(partition_errors(partition).map(named));
            self.warnings.extend(replica_warnings(image, partition).map(|problem| named(&problem)));
        }
    }
}

fn partition_errors(partition: &PartitionRegistration) -> impl Iterator<Item = &'static str> {
    let replicas: BTreeSet<_> = partition.replicas.iter().collect();
    let are_replicas = |ids: &[i32]| ids.iter().all(|id| replicas.contains(id));
    let rules = [
        (!replicas.is_empty(), "the replica list is empty"),
        (replicas.len() == partition.replicas.len(), "the replica list contains a broker twice"),
        (are_replicas(&partition.isr), "the ISR contains a broker that is not in the replica list"),
        (
            are_replicas(&partition.adding_replicas) && are_replicas(&partition.removing_replicas),
            "the ongoing reassignment names a broker that is not in the replica list",
        ),
        (
            partition.leader == NO_LEADER || partition.isr.contains(&partition.leader),
            "the leader is not in the ISR",
        ),
        (
            partition.leader_epoch >= 0 && partition.partition_epoch >= 0,
            "the leader epoch or the partition epoch is negative",
        ),
        (
            partition.directories.len() == partition.replicas.len(),
            "the number of assigned log directories differs from the number of replicas",
        ),
    ];
    rules.into_iter().filter(|(holds, _)| !holds).map(|(_, problem)| problem)
}

fn replica_warnings(image: &ClusterImage, partition: &PartitionRegistration) -> impl Iterator<Item = String> {
    partition.replicas.iter().zip(&partition.directories).filter_map(|(id, directory)| {
        let Some(broker) = image.broker(*id) else { return Some(format!("broker {id} is not registered")) };
        let is_online = is_reserved_directory(*directory) || broker.log_dirs.contains(directory);
        (!is_online).then(|| format!("log directory {directory} of broker {id} is offline"))
    })
}

fn config_warning(image: &ClusterImage, config: &ConfigRecord) -> Option<String> {
    let topic = (config.resource_type == TOPIC_RESOURCE).then_some(&config.resource_name)?;
    if image.topic_by_name(topic).is_none() {
        return Some(format!("the config {} is set for topic {topic}, which does not exist", config.name));
    }
    match TopicConfigs::new([(config.name.as_str(), config.value.as_deref()?)]) {
        Err(error @ ConfigError::InvalidValue { .. }) => Some(format!("topic {topic}: {error}")),
        _ => None,
    }
}

fn quota_warning(quota: &ClientQuotaRecord) -> Option<String> {
    let parts: Vec<_> =
        quota.entity.iter().map(|part| (part.entity_type.as_str(), part.entity_name.as_deref())).collect();
    let known = QuotaKind::of_name(&quota.key).zip(Entity::of_parts(parts.iter().copied()));
    let is_valid = quota.value > 0.0 && known.is_some_and(|(kind, entity)| kind.fits(&entity));
    (!is_valid).then(|| {
        format!("the client quota {}={} for the entity {parts:?} is invalid", quota.key, quota.value)
    })
}
