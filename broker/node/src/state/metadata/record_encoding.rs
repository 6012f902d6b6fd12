//! Records of the metadata log as Kafka's records of version 0.

use bytes::Bytes;
use strait_broker_core::acl::AclBinding;
use strait_broker_core::metadata::acl_binding;
use strait_wire::codec::{Decoder, EncodeError};
use strait_wire::ids::Uuid;
use strait_wire::metadata_record::{self as kafka, MetadataRecord as Kafka};

use super::record::{MetadataRecord, MetadataRecordError};
use super::scram::ScramUser;

impl MetadataRecord {
    /// The value of a record in the log.
    pub(crate) fn encode(&self) -> Result<Bytes, EncodeError> {
        self.clone().into_kafka().encode(0)
    }

    /// Reads the value of a record in the log.
    pub(crate) fn decode(value: Bytes) -> Result<Self, MetadataRecordError> {
        let mut frame = Decoder::new(value.clone());
        let (_, key, version) =
            (frame.unsigned_varint()?, frame.unsigned_varint()?, frame.unsigned_varint()?);
        let known = match (version, Kafka::decode(value)) {
            (0, Ok(record)) => Self::from_kafka(record)?,
            (0, Err(kafka::MetadataRecordError::Malformed(error))) => return Err(error.into()),
            _ => None,
        };
        known.ok_or(MetadataRecordError::Unknown { key, version })
    }

    pub(crate) fn into_kafka(self) -> Kafka {
        match self {
            Self::Topic { name, id } => kafka::TopicRecord { name, topic_id: id }.into(),
            Self::Partition { topic_id, index, replica } => partition_record(topic_id, index, replica),
            Self::Config { resource_type, resource, name, value } => {
                kafka::ConfigRecord { resource_type, resource_name: resource, name, value }.into()
            }
            Self::RemoveTopic { id } => kafka::RemoveTopicRecord { topic_id: id }.into(),
            Self::ScramUser { user, credential } => credential.to_record(user.name, user.mechanism).into(),
            Self::RemoveScramUser(ScramUser { name, mechanism }) => {
                kafka::RemoveUserScramCredentialRecord { name, mechanism }.into()
            }
            Self::ProducerIds { broker_id, next_producer_id } => {
                kafka::ProducerIdsRecord { broker_id, broker_epoch: -1, next_producer_id }.into()
            }
            Self::FeatureLevel { name, level } => {
                kafka::FeatureLevelRecord { name, feature_level: level }.into()
            }
            Self::AccessControlEntry { id, binding } => acl_record(id, binding),
            Self::RemoveAccessControlEntry { id } => kafka::RemoveAccessControlEntryRecord { id }.into(),
            Self::ClientQuota { entity, key, value } => {
                let part = |(entity_type, entity_name)| kafka::EntityData { entity_type, entity_name };
                let (entity, remove) = (entity.into_iter().map(part).collect(), value.is_none());
                kafka::ClientQuotaRecord { entity, key, value: value.unwrap_or_default(), remove }.into()
            }
        }
    }

    /// None for a record that a single node does not write.
    fn from_kafka(record: Kafka) -> Result<Option<Self>, MetadataRecordError> {
        Ok(Some(match record {
            Kafka::Topic(topic) => Self::Topic { name: topic.name, id: topic.topic_id },
            Kafka::Partition(kafka::PartitionRecord { topic_id, partition_id, leader, .. }) => {
                Self::Partition { topic_id, index: partition_id, replica: leader }
            }
            Kafka::Config(kafka::ConfigRecord { resource_type, resource_name, name, value }) => {
                Self::Config { resource_type, resource: resource_name, name, value }
            }
            Kafka::RemoveTopic(topic) => Self::RemoveTopic { id: topic.topic_id },
            Kafka::UserScramCredential(user) => Self::ScramUser {
                credential: (&user).into(),
                user: ScramUser { name: user.name, mechanism: user.mechanism },
            },
            Kafka::RemoveUserScramCredential(user) => {
                Self::RemoveScramUser(ScramUser { name: user.name, mechanism: user.mechanism })
            }
            Kafka::ProducerIds(block) => {
                Self::ProducerIds { broker_id: block.broker_id, next_producer_id: block.next_producer_id }
            }
            Kafka::FeatureLevel(feature) => {
                Self::FeatureLevel { name: feature.name, level: feature.feature_level }
            }
            Kafka::AccessControlEntry(acl) => Self::AccessControlEntry {
                id: acl.id,
                binding: acl_binding(&acl).map_err(|what| MetadataRecordError::UnknownRule { what })?,
            },
            Kafka::RemoveAccessControlEntry(acl) => Self::RemoveAccessControlEntry { id: acl.id },
            Kafka::ClientQuota(quota) => Self::ClientQuota {
                entity: quota.entity.into_iter().map(|part| (part.entity_type, part.entity_name)).collect(),
                key: quota.key,
                value: (!quota.remove).then_some(quota.value),
            },
            _ => return Ok(None),
        }))
    }
}

fn partition_record(topic_id: Uuid, partition_id: i32, leader: i32) -> Kafka {
    Kafka::Partition(kafka::PartitionRecord {
        partition_id,
        topic_id,
        replicas: vec![leader],
        isr: vec![leader],
        leader,
        leader_epoch: 0,
        partition_epoch: 0,
        ..Default::default()
    })
}

fn acl_record(id: Uuid, binding: AclBinding) -> Kafka {
    Kafka::AccessControlEntry(kafka::AccessControlEntryRecord {
        id,
        resource_type: binding.resource_type.id(),
        resource_name: binding.resource_name,
        pattern_type: binding.pattern_type.id(),
        principal: binding.principal,
        host: binding.host,
        operation: binding.operation.id(),
        permission_type: binding.permission.id(),
    })
}

#[cfg(test)]
mod tests {
    use strait_broker_core::acl::{Operation, PatternType, Permission, ResourceType};
    use strait_sasl::scram::ScramCredential;

    use super::*;

    fn user() -> ScramUser {
        ScramUser { name: "al".to_owned(), mechanism: 2 }
    }

    fn credential() -> ScramCredential {
        ScramCredential { salt: vec![1], stored_key: vec![2, 2], server_key: vec![3, 3], iterations: 4_096 }
    }

    #[test]
    fn a_user_has_the_bytes_of_kafka() {
        let record = MetadataRecord::ScramUser { user: user(), credential: credential() };
        let expected = [1, 11, 0, 3, b'a', b'l', 2, 2, 1, 3, 2, 2, 3, 3, 3, 0, 0, 16, 0, 0];
        assert_eq!(record.encode().expect("encoded"), expected.as_slice());
    }

    fn rule() -> AclBinding {
        AclBinding {
            resource_type: ResourceType::Topic,
            pattern_type: PatternType::Prefixed,
            resource_name: "ord".to_owned(),
            principal: "User:a".to_owned(),
            host: "*".to_owned(),
            operation: Operation::Write,
            permission: Permission::Deny,
        }
    }

    #[test]
    fn records_are_read_as_they_were_written() {
        let id = Uuid([7; 16]);
        let config = |value: Option<&str>| MetadataRecord::Config {
            resource_type: 2,
            resource: "orders".to_owned(),
            name: "retention.ms".to_owned(),
            value: value.map(str::to_owned),
        };
        let quota = |value| MetadataRecord::ClientQuota {
            entity: vec![("user".to_owned(), Some("a".to_owned())), ("client-id".to_owned(), None)],
            key: "producer_byte_rate".to_owned(),
            value,
        };
        for record in [
            MetadataRecord::Topic { name: "orders".to_owned(), id },
            MetadataRecord::Partition { topic_id: id, index: 3, replica: 1 },
            config(Some("5")),
            config(None),
            MetadataRecord::RemoveTopic { id },
            MetadataRecord::ProducerIds { broker_id: 1, next_producer_id: 1 << 40 },
            MetadataRecord::FeatureLevel { name: "transaction.version".to_owned(), level: 1 },
            MetadataRecord::AccessControlEntry { id, binding: rule() },
            MetadataRecord::RemoveAccessControlEntry { id },
            MetadataRecord::ScramUser { user: user(), credential: credential() },
            MetadataRecord::RemoveScramUser(user()),
            quota(Some(1024.5)),
            quota(None),
        ] {
            let bytes = record.encode().expect("encoded");
            for cut in 0..bytes.len() {
                assert!(MetadataRecord::decode(bytes.slice(..cut)).is_err(), "{record:?} cut at {cut}");
            }
            assert_eq!(MetadataRecord::decode(bytes), Ok(record));
        }
    }

    #[test]
    fn a_topic_has_the_bytes_of_kafka() {
        let record = MetadataRecord::Topic { name: "ab".to_owned(), id: Uuid([9; 16]) };
        let mut expected = vec![1, 2, 0, 3, b'a', b'b'];
        expected.extend([9; 16]);
        expected.push(0);
        assert_eq!(record.encode().expect("encoded"), expected);
    }

    #[test]
    fn a_partition_has_the_bytes_of_earlier_releases() {
        let record = MetadataRecord::Partition { topic_id: Uuid([9; 16]), index: 3, replica: 7 };
        let replicas = [2, 0, 0, 0, 7];
        let expected =
            [&[1, 3, 0, 0, 0, 0, 3][..], &[9; 16], &replicas, &replicas, &[1, 1, 0, 0, 0, 7], &[0; 9]];
        assert_eq!(record.encode().expect("encoded"), expected.concat());
    }

    #[test]
    fn rules_and_quotas_have_the_bytes_of_kafka() {
        let entry = MetadataRecord::AccessControlEntry { id: Uuid([9; 16]), binding: rule() };
        let mut expected = vec![1, 18, 0];
        expected.extend([9; 16]);
        expected.extend([2, 4, b'o', b'r', b'd', 4, 7]);
        expected.extend(*b"User:a");
        expected.extend([2, b'*', 4, 2, 0]);
        assert_eq!(entry.encode().expect("encoded"), expected);
        let entity = vec![("ip".to_owned(), None)];
        let quota = MetadataRecord::ClientQuota { entity, key: "k".to_owned(), value: Some(1.0) };
        let mut expected = vec![1, 14, 0, 2, 3, b'i', b'p', 0, 0, 2, b'k'];
        expected.extend(1.0_f64.to_be_bytes());
        expected.extend([0, 0]);
        assert_eq!(quota.encode().expect("encoded"), expected);
    }

    #[test]
    fn rules_of_a_kind_that_is_not_known_are_refused() {
        let entry = MetadataRecord::AccessControlEntry { id: Uuid([9; 16]), binding: rule() };
        let mut bytes = entry.encode().expect("encoded").to_vec();
        // Frame, key, version, id.
        bytes[3 + 16] = 99;
        let unknown = MetadataRecordError::UnknownRule { what: "resource type" };
        assert_eq!(MetadataRecord::decode(bytes.into()), Err(unknown));
    }

    #[test]
    fn what_is_not_known_is_named() {
        let unknown = MetadataRecord::decode(Bytes::from_static(&[1, 27, 3, 0]));
        assert_eq!(unknown, Err(MetadataRecordError::Unknown { key: 27, version: 3 }));
    }
}
