//! The metadata of a cluster at one offset of its log (`MetadataImage`).

// What each record changes.
mod replay;
// What differs between two images.
mod changes;
// The image as records, and their digest.
mod records;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use strait_sasl::scram::ScramCredential;
use strait_wire::ids::Uuid;
use strait_wire::metadata_record::{
    AccessControlEntryRecord, DelegationTokenRecord, PartitionRecord, RegisterBrokerRecord,
    RegisterControllerRecord,
};

use super::shared_map::SharedMap;
use crate::acl::{AclBinding, Operation, PatternType, Permission, ResourceType};
use crate::features::{FEATURES, FeatureLevels};
use crate::quota::{Entity, QuotaKind, Quotas};

pub use changes::{ImageChanges, TopicChange};
pub use records::Digest;
pub(super) use records::encode;
pub use replay::ReplayError;

/// The leader of an offline partition.
pub const NO_LEADER: i32 = -1;
/// `ConfigResource.Type.TOPIC`.
pub const TOPIC_RESOURCE: i8 = 2;
const METADATA_VERSION: &str = "metadata.version";

/// A partition's record with all later changes.
pub type PartitionRegistration = PartitionRecord;
/// A broker's record with all later changes.
pub type BrokerRegistration = RegisterBrokerRecord;
/// Names by entity type; no name is the default.
pub type QuotaEntity = BTreeMap<String, Option<String>>;

#[derive(Clone, Debug, PartialEq)]
pub struct TopicImage {
    pub id: Uuid,
    pub name: String,
    pub partitions: BTreeMap<i32, Arc<PartitionRegistration>>,
}

/// The metadata of a cluster. Clones share their contents.
#[derive(Clone, Default)]
pub struct ClusterImage {
    /// The offset after the last record.
    pub(super) end_offset: i64,
    pub(super) epoch: i32,
    pub(super) timestamp: i64,
    /// The one feature that is set by control records.
    pub(super) kraft_version: i16,
    features: Arc<BTreeMap<String, i16>>,
    brokers: Arc<BTreeMap<i32, BrokerRegistration>>,
    controllers: Arc<BTreeMap<i32, RegisterControllerRecord>>,
    topics: SharedMap<Uuid, TopicImage>,
    topic_ids: SharedMap<String, Uuid>,
    configs: SharedMap<(i8, String), BTreeMap<String, String>>,
    quotas: SharedMap<QuotaEntity, BTreeMap<String, f64>>,
    acls: SharedMap<Uuid, AccessControlEntryRecord>,
    scram_users: SharedMap<(String, i8), ScramCredential>,
    tokens: SharedMap<String, DelegationTokenRecord>,
    next_producer_id: i64,
}

/// Without the contents, which are large and have secrets.
impl fmt::Debug for ClusterImage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "ClusterImage at offset {}", self.offset())
    }
}

impl ClusterImage {
    /// The offset of the last record; -1 without any.
    pub fn offset(&self) -> i64 {
        self.end_offset - 1
    }

    /// The quorum's leader epoch of the last record.
    pub fn epoch(&self) -> i32 {
        self.epoch
    }

    /// When the last record was written, by the active controller's clock.
    pub fn timestamp(&self) -> i64 {
        self.timestamp
    }

    /// In no particular order.
    pub fn topics(&self) -> impl Iterator<Item = &Arc<TopicImage>> {
        self.topics.iter().map(|(_, topic)| topic)
    }

    pub fn topic(&self, id: Uuid) -> Option<&Arc<TopicImage>> {
        self.topics.get(&id)
    }

    pub fn topic_by_name(&self, name: &str) -> Option<&Arc<TopicImage>> {
        self.topic(**self.topic_ids.get(name)?)
    }

    pub fn partition(&self, topic: Uuid, index: i32) -> Option<&Arc<PartitionRegistration>> {
        self.topic(topic)?.partitions.get(&index)
    }

    pub fn brokers(&self) -> &BTreeMap<i32, BrokerRegistration> {
        &self.brokers
    }

    pub fn broker(&self, id: i32) -> Option<&BrokerRegistration> {
        self.brokers.get(&id)
    }

    pub fn controllers(&self) -> &BTreeMap<i32, RegisterControllerRecord> {
        &self.controllers
    }

    /// The dynamic configs of a resource.
    pub fn configs(&self, resource_type: i8, name: &str) -> &BTreeMap<String, String> {
        static NONE: BTreeMap<String, String> = BTreeMap::new();
        self.configs.get(&(resource_type, name.to_owned())).map_or(&NONE, |configs| configs)
    }

    /// The names of the resources of a type that have dynamic configs, in no particular order.
    pub fn resources(&self, resource_type: i8) -> impl Iterator<Item = &str> {
        let resources = self.configs.iter().map(|(resource, _)| resource);
        resources.filter(move |(kind, _)| *kind == resource_type).map(|(_, name)| name.as_str())
    }

    /// The finalized features above level 0, without `kraft.version`.
    pub fn features(&self) -> &BTreeMap<String, i16> {
        &self.features
    }

    pub fn feature_level(&self, name: &str) -> i16 {
        match name {
            "kraft.version" => self.kraft_version,
            _ => self.features.get(name).copied().unwrap_or(0),
        }
    }

    pub fn metadata_version(&self) -> i16 {
        self.feature_level(METADATA_VERSION)
    }

    /// The levels of the features that this broker knows.
    pub fn feature_levels(&self) -> FeatureLevels {
        let mut levels = FeatureLevels::default();
        for feature in FEATURES {
            levels.set(feature.name.to_owned(), self.feature_level(feature.name));
        }
        levels
    }

    /// The ACLs, without those for resource types and operations that this broker does not have.
    pub fn acls(&self) -> BTreeMap<Uuid, AclBinding> {
        self.acls.iter().filter_map(|(id, record)| Some((*id, acl_binding(record).ok()?))).collect()
    }

    /// The quotas of the kinds that this broker knows.
    pub fn quotas(&self) -> Quotas {
        let mut quotas = Quotas::default();
        for (entity, limits) in self.quotas.iter() {
            for (key, limit) in limits.iter() {
                if let (Some(entity), Some(kind)) = (quota_entity(entity), QuotaKind::of_name(key)) {
                    quotas.set(entity, kind, Some(*limit));
                }
            }
        }
        quotas
    }

    /// By name and mechanism.
    pub fn scram_users(&self) -> BTreeMap<(String, i8), ScramCredential> {
        self.scram_users.sorted().map(|(user, credential)| (user.clone(), credential.clone())).collect()
    }

    /// The first producer id that no broker was given yet.
    pub fn next_producer_id(&self) -> i64 {
        self.next_producer_id
    }
}

/// Such ids stand for replicas that are unassigned or lost (`DirectoryId.reserved`).
pub(super) fn is_reserved_directory(id: Uuid) -> bool {
    u128::from_be_bytes(id.0) < 100
}

fn quota_entity(entity: &QuotaEntity) -> Option<Entity> {
    Entity::of_parts(entity.iter().map(|(kind, name)| (kind.as_str(), name.as_deref())))
}

/// The ACL of a record.
///
/// # Errors
/// The name of a field whose value is unknown.
pub fn acl_binding(record: &AccessControlEntryRecord) -> Result<AclBinding, &'static str> {
    Ok(AclBinding {
        resource_type: ResourceType::of_id(record.resource_type).ok_or("resource type")?,
        resource_name: record.resource_name.clone(),
        pattern_type: PatternType::of_id(record.pattern_type).ok_or("pattern type")?,
        principal: record.principal.clone(),
        host: record.host.clone(),
        operation: Operation::of_id(record.operation).ok_or("operation")?,
        permission: Permission::of_id(record.permission_type).ok_or("permission")?,
    })
}
