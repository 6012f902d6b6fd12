//! What each record changes in an image (`MetadataDelta`). What has several encodings is kept in one, so that an image
//! from the log equals that from a snapshot.

use std::collections::BTreeMap;
use std::sync::Arc;

use strait_sasl::scram::ScramCredential;
use strait_wire::ids::Uuid;
use strait_wire::metadata_record::{
    BrokerRegistrationChangeRecord, ClientQuotaRecord, FeatureLevelRecord, MetadataRecord,
    PartitionChangeRecord, RegisterControllerRecord, TopicRecord, UserScramCredentialRecord,
};

use super::{BrokerRegistration, ClusterImage, PartitionRegistration, TOPIC_RESOURCE, TopicImage};

const NO_LEADER_CHANGE: i32 = -2;
const NO_RECOVERY_STATE_CHANGE: i8 = -1;
/// The directory of a replica from before directories had ids (`DirectoryId.MIGRATING`).
const MIGRATING: Uuid = Uuid::ZERO;

/// A record that contradicts those before it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplayError {
    #[error("the record refers to the unknown topic id {0}")]
    UnknownTopic(Uuid),
    #[error("the record refers to partition {index} of topic id {topic}, which does not exist")]
    UnknownPartition { topic: Uuid, index: i32 },
    #[error("a topic with the name `{name}` or the id {id} already exists")]
    DuplicateTopic { name: String, id: Uuid },
    #[error("the record refers to broker {id} with broker epoch {epoch}, which is not registered")]
    UnknownBroker { id: i32, epoch: i64 },
    #[error("the next producer id to allocate decreases from {from} to {to}")]
    ProducerIdsGoBack { from: i64, to: i64 },
    #[error("a metadata transaction begins while another is still open")]
    NestedTransaction,
    #[error("the record ends a metadata transaction, but none is open")]
    NoTransaction,
}

impl ClusterImage {
    /// Applies one record. Offsets and transactions are the concern of the loader.
    ///
    /// # Errors
    /// The record contradicts the image, which is unchanged then.
    pub fn replay(&mut self, record: MetadataRecord) -> Result<(), ReplayError> {
        use MetadataRecord as Record;
        match record {
            Record::RegisterBroker(broker) => self.put_broker(broker),
            Record::UnregisterBroker(record) => {
                drop(Arc::make_mut(&mut self.brokers).remove(&record.broker_id))
            }
            Record::FenceBroker(record) => self.broker_mut(record.id, record.epoch)?.fenced = true,
            Record::UnfenceBroker(record) => self.broker_mut(record.id, record.epoch)?.fenced = false,
            Record::BrokerRegistrationChange(change) => self.change_broker(change)?,
            Record::RegisterController(controller) => self.put_controller(controller),
            // As in Kafka, a controller that is not registered is ignored.
            Record::UnregisterController(record) => {
                drop(Arc::make_mut(&mut self.controllers).remove(&record.controller_id))
            }
            Record::Topic(topic) => self.add_topic(topic)?,
            Record::RemoveTopic(record) => self.remove_topic(record.topic_id)?,
            Record::Partition(partition) => self.put_partition(partition)?,
            Record::PartitionChange(change) => self.change_partition(change)?,
            Record::ClearElr(record) => self.clear_eligible_leaders(&record.topic_name)?,
            Record::Config(config) => {
                self.configs.set((config.resource_type, config.resource_name), config.name, config.value)
            }
            Record::ClientQuota(quota) => self.set_quota(quota),
            Record::FeatureLevel(feature) => self.set_feature(feature),
            Record::ProducerIds(block) => self.advance_producer_ids(block.next_producer_id)?,
            Record::AccessControlEntry(acl) => self.acls.insert(acl.id, acl),
            Record::RemoveAccessControlEntry(acl) => self.acls.remove(&acl.id),
            Record::UserScramCredential(user) => self.put_scram_user(user),
            Record::RemoveUserScramCredential(user) => self.scram_users.remove(&(user.name, user.mechanism)),
            Record::DelegationToken(token) => self.tokens.insert(token.token_id.clone(), token),
            Record::RemoveDelegationToken(token) => self.tokens.remove(&token.token_id),
            // Kafka 4 ignores the state of a migration from ZooKeeper too.
            Record::ZkMigrationState(_)
            | Record::NoOp(_)
            | Record::BeginTransaction(_)
            | Record::EndTransaction(_)
            | Record::AbortTransaction(_) => {}
        }
        Ok(())
    }

    fn put_broker(&mut self, mut broker: BrokerRegistration) {
        broker.end_points.sort_by(|one, other| one.name.cmp(&other.name));
        broker.features.sort_by(|one, other| one.name.cmp(&other.name));
        broker.log_dirs.sort();
        broker.cordoned_log_dirs.iter_mut().for_each(|directories| directories.sort());
        Arc::make_mut(&mut self.brokers).insert(broker.broker_id, broker);
    }

    fn broker_mut(&mut self, id: i32, epoch: i64) -> Result<&mut BrokerRegistration, ReplayError> {
        let broker = Arc::make_mut(&mut self.brokers).get_mut(&id);
        broker.filter(|broker| broker.broker_epoch == epoch).ok_or(ReplayError::UnknownBroker { id, epoch })
    }

    fn change_broker(&mut self, change: BrokerRegistrationChangeRecord) -> Result<(), ReplayError> {
        let mut broker = self.broker_mut(change.broker_id, change.broker_epoch)?.clone();
        if change.fenced != 0 {
            broker.fenced = change.fenced > 0;
        }
        broker.in_controlled_shutdown |= change.in_controlled_shutdown > 0;
        if !change.log_dirs.is_empty() {
            broker.log_dirs = change.log_dirs;
        }
        broker.cordoned_log_dirs = change.cordoned_log_dirs.or(broker.cordoned_log_dirs);
        self.put_broker(broker);
        Ok(())
    }

    fn put_controller(&mut self, mut controller: RegisterControllerRecord) {
        controller.end_points.sort_by(|one, other| one.name.cmp(&other.name));
        controller.features.sort_by(|one, other| one.name.cmp(&other.name));
        Arc::make_mut(&mut self.controllers).insert(controller.controller_id, controller);
    }

    fn add_topic(&mut self, TopicRecord { name, topic_id: id }: TopicRecord) -> Result<(), ReplayError> {
        if self.topic(id).is_some() || self.topic_ids.get(&name).is_some() {
            return Err(ReplayError::DuplicateTopic { name, id });
        }
        self.topic_ids.insert(name.clone(), id);
        self.topics.insert(id, TopicImage { id, name, partitions: BTreeMap::new() });
        Ok(())
    }

    fn remove_topic(&mut self, id: Uuid) -> Result<(), ReplayError> {
        let name = self.topic(id).ok_or(ReplayError::UnknownTopic(id))?.name.clone();
        self.topics.remove(&id);
        self.topic_ids.remove(&name);
        self.configs.remove(&(TOPIC_RESOURCE, name));
        Ok(())
    }

    fn put_partition(&mut self, mut partition: PartitionRegistration) -> Result<(), ReplayError> {
        let id = partition.topic_id;
        let topic = self.topics.get_mut(&id).ok_or(ReplayError::UnknownTopic(id))?;
        if partition.directories.iter().all(|directory| *directory == MIGRATING) {
            partition.directories.resize(partition.replicas.len(), MIGRATING);
        }
        partition.eligible_leader_replicas.take_if(|replicas| replicas.is_empty());
        partition.last_known_elr.take_if(|replicas| replicas.is_empty());
        topic.partitions.insert(partition.partition_id, Arc::new(partition));
        Ok(())
    }

    fn change_partition(&mut self, change: PartitionChangeRecord) -> Result<(), ReplayError> {
        let (topic, index) = (change.topic_id, change.partition_id);
        let partition = self.partition(topic, index).ok_or(ReplayError::UnknownPartition { topic, index })?;
        self.put_partition(merge(PartitionRegistration::clone(partition), change))
    }

    /// An empty name stands for all topics. Only partitions that had any get a new partition epoch.
    fn clear_eligible_leaders(&mut self, name: &str) -> Result<(), ReplayError> {
        let topics: Vec<_> = match name {
            "" => self.topics().collect(),
            _ => self.topic_by_name(name).into_iter().collect(),
        };
        let partitions = topics.into_iter().flat_map(|topic| topic.partitions.values());
        let changes: Vec<_> = partitions
            .filter(|partition| {
                partition.eligible_leader_replicas.is_some() || partition.last_known_elr.is_some()
            })
            .map(|partition| PartitionChangeRecord {
                topic_id: partition.topic_id,
                partition_id: partition.partition_id,
                eligible_leader_replicas: Some(Vec::new()),
                last_known_elr: Some(Vec::new()),
                ..Default::default()
            })
            .collect();
        changes.into_iter().try_for_each(|change| self.change_partition(change))
    }

    fn set_quota(&mut self, quota: ClientQuotaRecord) {
        let entity = quota.entity.into_iter().map(|part| (part.entity_type, part.entity_name)).collect();
        self.quotas.set(entity, quota.key, (!quota.remove).then_some(quota.value));
    }

    fn set_feature(&mut self, feature: FeatureLevelRecord) {
        let features = Arc::make_mut(&mut self.features);
        match feature.feature_level {
            0 => features.remove(&feature.name),
            level => features.insert(feature.name, level),
        };
    }

    fn advance_producer_ids(&mut self, to: i64) -> Result<(), ReplayError> {
        if to < self.next_producer_id {
            return Err(ReplayError::ProducerIdsGoBack { from: self.next_producer_id, to });
        }
        self.next_producer_id = to;
        Ok(())
    }

    fn put_scram_user(&mut self, user: UserScramCredentialRecord) {
        let credential = ScramCredential::from(&user);
        self.scram_users.insert((user.name, user.mechanism), credential);
    }
}

/// A change that names a leader begins a leader epoch, also with the same leader (`PartitionRegistration.merge`).
fn merge(old: PartitionRegistration, change: PartitionChangeRecord) -> PartitionRegistration {
    let (leader, leader_epoch) = match change.leader {
        NO_LEADER_CHANGE => (old.leader, old.leader_epoch),
        leader => (leader, old.leader_epoch.wrapping_add(1)),
    };
    PartitionRegistration {
        leader,
        leader_epoch,
        partition_epoch: old.partition_epoch.wrapping_add(1),
        replicas: change.replicas.unwrap_or(old.replicas),
        isr: change.isr.unwrap_or(old.isr),
        removing_replicas: change.removing_replicas.unwrap_or(old.removing_replicas),
        adding_replicas: change.adding_replicas.unwrap_or(old.adding_replicas),
        directories: change.directories.unwrap_or(old.directories),
        eligible_leader_replicas: change.eligible_leader_replicas.or(old.eligible_leader_replicas),
        last_known_elr: change.last_known_elr.or(old.last_known_elr),
        leader_recovery_state: match change.leader_recovery_state {
            NO_RECOVERY_STATE_CHANGE => old.leader_recovery_state,
            state => state,
        },
        ..old
    }
}
