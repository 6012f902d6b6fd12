//! Control records of the quorum: the bounds of a snapshot (KIP-630) and the voters (KIP-853).

use strait_wire_derive::Message;

use crate::ids::Uuid;

#[derive(Clone, Debug, PartialEq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct SnapshotHeaderRecord {
    #[field(versions = "0+")]
    pub version: i16,
    #[field(versions = "0+")]
    pub last_contained_log_timestamp: i64,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct SnapshotFooterRecord {
    #[field(versions = "0+")]
    pub version: i16,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct KRaftVersionRecord {
    #[field(versions = "0+")]
    pub version: i16,
    #[field(versions = "0+", name = "k_raft_version")]
    pub kraft_version: i16,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct VotersRecord {
    #[field(versions = "0+")]
    pub version: i16,
    #[field(versions = "0+")]
    pub voters: Vec<Voter>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct Voter {
    #[field(versions = "0+")]
    pub voter_id: i32,
    #[field(versions = "0+")]
    pub voter_directory_id: Uuid,
    #[field(versions = "0+")]
    pub endpoints: Vec<Endpoint>,
    #[field(versions = "0+", name = "k_raft_version_feature")]
    pub kraft_version_feature: KRaftVersionFeature,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct Endpoint {
    #[field(versions = "0+")]
    pub name: String,
    #[field(versions = "0+")]
    pub host: String,
    #[field(versions = "0+")]
    pub port: u16,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct KRaftVersionFeature {
    #[field(versions = "0+")]
    pub min_supported_version: i16,
    #[field(versions = "0+")]
    pub max_supported_version: i16,
}

/// The types in the keys of control records (`ControlRecordType`).
pub const SNAPSHOT_HEADER: i16 = 3;
pub const SNAPSHOT_FOOTER: i16 = 4;
pub const KRAFT_VERSION: i16 = 5;
pub const KRAFT_VOTERS: i16 = 6;
