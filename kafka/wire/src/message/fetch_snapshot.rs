//! FetchSnapshot (API key 59), versions 0 to 1, flexible.
//!
//! - 1: directory ids, and the leader's address (KIP-853)

use strait_wire_derive::Message;

use crate::ids::Uuid;
use crate::record_data::RecordData;

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 59, versions = "0-1", flexible = "0+", response = FetchSnapshotResponse)]
pub struct FetchSnapshotRequest {
    #[field(versions = "0+", nullable = "0+", tag = 0, tagged = "0+", default = "null")]
    pub cluster_id: Option<String>,
    #[field(versions = "0+", default = "-1")]
    pub replica_id: i32,
    #[field(versions = "0+", default = "0x7fffffff")]
    pub max_bytes: i32,
    #[field(versions = "0+")]
    pub topics: Vec<TopicSnapshot>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct TopicSnapshot {
    #[field(versions = "0+")]
    pub name: String,
    #[field(versions = "0+")]
    pub partitions: Vec<PartitionSnapshot>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct PartitionSnapshot {
    #[field(versions = "0+")]
    pub partition: i32,
    #[field(versions = "0+")]
    pub current_leader_epoch: i32,
    #[field(versions = "0+")]
    pub snapshot_id: SnapshotId,
    #[field(versions = "0+")]
    pub position: i64,
    #[field(versions = "1+", tag = 0, tagged = "1+", ignorable)]
    pub replica_directory_id: Uuid,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct SnapshotId {
    #[field(versions = "0+")]
    pub end_offset: i64,
    #[field(versions = "0+")]
    pub epoch: i32,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 59, versions = "0-1", flexible = "0+")]
pub struct FetchSnapshotResponse {
    #[field(versions = "0+", ignorable)]
    pub throttle_time_ms: i32,
    #[field(versions = "0+")]
    pub error_code: i16,
    #[field(versions = "0+")]
    pub topics: Vec<TopicSnapshotResponse>,
    #[field(versions = "1+", tag = 0, tagged = "1+")]
    pub node_endpoints: Vec<NodeEndpoint>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct TopicSnapshotResponse {
    #[field(versions = "0+")]
    pub name: String,
    #[field(versions = "0+")]
    pub partitions: Vec<PartitionSnapshotResponse>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct PartitionSnapshotResponse {
    #[field(versions = "0+")]
    pub index: i32,
    #[field(versions = "0+")]
    pub error_code: i16,
    #[field(versions = "0+")]
    pub snapshot_id: SnapshotId,
    #[field(versions = "0+", tag = 0, tagged = "0+")]
    pub current_leader: LeaderIdAndEpoch,
    #[field(versions = "0+")]
    pub size: i64,
    #[field(versions = "0+")]
    pub position: i64,
    #[field(versions = "0+")]
    pub unaligned_records: RecordData,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct LeaderIdAndEpoch {
    #[field(versions = "0+")]
    pub leader_id: i32,
    #[field(versions = "0+")]
    pub leader_epoch: i32,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct NodeEndpoint {
    #[field(versions = "1+")]
    pub node_id: i32,
    #[field(versions = "1+")]
    pub host: String,
    #[field(versions = "1+")]
    pub port: u16,
}
