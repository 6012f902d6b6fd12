//! What can change in the cluster's metadata: the records of its log.

use strait_broker_core::acl::AclBinding;
use strait_sasl::scram::ScramCredential;
use strait_wire::codec::DecodeError;
use strait_wire::ids::Uuid;

use super::scram::ScramUser;

/// A change of the cluster's metadata.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum MetadataRecord {
    Topic {
        name: String,
        id: Uuid,
    },
    Partition {
        topic_id: Uuid,
        index: i32,
        replica: i32,
    },
    /// `value` is none when the setting was removed.
    Config {
        resource_type: i8,
        resource: String,
        name: String,
        value: Option<String>,
    },
    RemoveTopic {
        id: Uuid,
    },
    ScramUser {
        user: ScramUser,
        credential: ScramCredential,
    },
    RemoveScramUser(ScramUser),
    ProducerIds {
        broker_id: i32,
        next_producer_id: i64,
    },
    FeatureLevel {
        name: String,
        level: i16,
    },
    /// An ACL.
    AccessControlEntry {
        id: Uuid,
        binding: AclBinding,
    },
    RemoveAccessControlEntry {
        id: Uuid,
    },
    ClientQuota {
        /// Types and names; no name is the default.
        entity: Vec<(String, Option<String>)>,
        key: String,
        /// None when the quota was removed.
        value: Option<f64>,
    },
}

/// A record of the metadata log that can't be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MetadataRecordError {
    #[error("a metadata record is truncated or malformed: {0}")]
    Malformed(#[from] DecodeError),
    #[error("unknown metadata record type {key}, version {version}")]
    Unknown { key: u32, version: u32 },
    #[error("an ACL record has an unknown {what}")]
    UnknownRule { what: &'static str },
}
