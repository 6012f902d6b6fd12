//! The records of the metadata log `__cluster_metadata` and of its snapshots.

mod cluster;
pub mod control;
mod markers;
mod nodes;
mod security;
mod topics;
// Any of them, with type and version before it.
mod frame;

pub use cluster::{
    ClientQuotaRecord, ConfigRecord, EntityData, FeatureLevelRecord, ProducerIdsRecord,
    ZkMigrationStateRecord,
};
pub use frame::{MetadataRecord, MetadataRecordError};
pub use markers::{AbortTransactionRecord, BeginTransactionRecord, EndTransactionRecord, NoOpRecord};
pub use nodes::{
    BrokerEndpoint, BrokerFeature, BrokerRegistrationChangeRecord, ControllerEndpoint, ControllerFeature,
    FenceBrokerRecord, RegisterBrokerRecord, RegisterControllerRecord, UnfenceBrokerRecord,
    UnregisterBrokerRecord, UnregisterControllerRecord, address,
};
pub use security::{
    AccessControlEntryRecord, DelegationTokenRecord, RemoveAccessControlEntryRecord,
    RemoveDelegationTokenRecord, RemoveUserScramCredentialRecord, UserScramCredentialRecord,
};
pub use topics::{ClearElrRecord, PartitionChangeRecord, PartitionRecord, RemoveTopicRecord, TopicRecord};
