//! An image as the fewest records that give it, in a fixed order, and their digest. Backups store digests, so neither
//! order nor encoding may change.

use std::fmt;

use aws_lc_rs::digest::{Context, SHA256};
use bytes::Bytes;
use strait_wire::codec::EncodeError;
use strait_wire::metadata_record::{
    AccessControlEntryRecord, ClientQuotaRecord, ConfigRecord, EntityData, FeatureLevelRecord,
    MetadataRecord, PartitionRecord, ProducerIdsRecord, TopicRecord,
};

use super::{ClusterImage, METADATA_VERSION};

/// A SHA-256, shown in hexadecimal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Digest(Vec<u8>);

impl Digest {
    pub fn of(bytes: &[u8]) -> Self {
        let mut context = Context::new(&SHA256);
        context.update(bytes);
        context.into()
    }
}

impl From<Context> for Digest {
    fn from(context: Context) -> Self {
        Self(context.finish().as_ref().to_vec())
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(formatter, "{byte:02x}"))
    }
}

/// Encodes a record in the oldest version that has all its values, which every node of its cluster can read.
pub(crate) fn encode(record: &MetadataRecord) -> Result<Bytes, EncodeError> {
    let newest = record.max_version();
    (0..newest).find_map(|version| record.encode(version).ok()).map_or_else(|| record.encode(newest), Ok)
}

impl ClusterImage {
    /// Equal for equal contents, whatever log or snapshot they came from.
    pub fn digest(&self) -> Digest {
        let mut context = Context::new(&SHA256);
        for record in self.records() {
            // A value that is too long to be encoded still counts.
            context.update(&encode(&record).unwrap_or_else(|_| format!("{record:?}").into()));
        }
        context.into()
    }

    /// The records of a snapshot.
    pub fn records(&self) -> impl Iterator<Item = MetadataRecord> {
        let producer_ids =
            ProducerIdsRecord { broker_id: -1, broker_epoch: -1, next_producer_id: self.next_producer_id };
        let users = self.scram_users.sorted();
        self.feature_records()
            .chain(self.brokers.values().map(|broker| broker.clone().into()))
            .chain(self.controllers.values().map(|controller| controller.clone().into()))
            .chain(self.topic_records())
            .chain(self.config_records())
            .chain(self.quota_records().map(Into::into))
            .chain((self.next_producer_id > 0).then(|| producer_ids.into()))
            .chain(self.acl_records().map(|acl| acl.clone().into()))
            .chain(
                users.map(|((name, mechanism), credential)| {
                    credential.to_record(name.clone(), *mechanism).into()
                }),
            )
            .chain(self.tokens.sorted().map(|(_, token)| token.clone().into()))
    }

    /// Kafka needs `metadata.version` first.
    fn feature_records(&self) -> impl Iterator<Item = MetadataRecord> {
        let others = self.features.iter().filter(|(name, _)| *name != METADATA_VERSION);
        let features = self.features.get_key_value(METADATA_VERSION).into_iter().chain(others);
        features.map(|(name, level)| FeatureLevelRecord { name: name.clone(), feature_level: *level }.into())
    }

    fn topic_records(&self) -> impl Iterator<Item = MetadataRecord> {
        self.topic_ids.sorted().filter_map(|(_, id)| self.topic(*id)).flat_map(|topic| {
            let record = TopicRecord { name: topic.name.clone(), topic_id: topic.id };
            let partitions =
                topic.partitions.values().map(|partition| PartitionRecord::clone(partition).into());
            std::iter::once(record.into()).chain(partitions)
        })
    }

    fn config_records(&self) -> impl Iterator<Item = MetadataRecord> {
        self.configs.sorted().flat_map(|((resource_type, resource), configs)| {
            configs.iter().map(|(name, value)| {
                MetadataRecord::Config(ConfigRecord {
                    resource_type: *resource_type,
                    resource_name: resource.clone(),
                    name: name.clone(),
                    value: Some(value.clone()),
                })
            })
        })
    }

    pub(in crate::metadata) fn acl_records(&self) -> impl Iterator<Item = &AccessControlEntryRecord> {
        self.acls.sorted().map(|(_, acl)| acl)
    }

    pub(in crate::metadata) fn quota_records(&self) -> impl Iterator<Item = ClientQuotaRecord> {
        self.quotas.sorted().flat_map(|(entity, limits)| {
            limits.iter().map(|(key, value)| {
                let parts = entity.clone().into_iter();
                let entity =
                    parts.map(|(entity_type, entity_name)| EntityData { entity_type, entity_name }).collect();
                ClientQuotaRecord { entity, key: key.clone(), value: *value, remove: false }
            })
        })
    }
}
