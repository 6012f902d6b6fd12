//! AssignReplicasToDirs (API key 73), version 0, flexible.

use strait_wire_derive::Message;

use crate::ids::Uuid;

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 73, versions = "0", flexible = "0+", response = AssignReplicasToDirsResponse)]
pub struct AssignReplicasToDirsRequest {
    #[field(versions = "0+")]
    pub broker_id: i32,
    #[field(versions = "0+", default = "-1")]
    pub broker_epoch: i64,
    #[field(versions = "0+")]
    pub directories: Vec<DirectoryData>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct DirectoryData {
    #[field(versions = "0+")]
    pub id: Uuid,
    #[field(versions = "0+")]
    pub topics: Vec<TopicData>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct TopicData {
    #[field(versions = "0+")]
    pub topic_id: Uuid,
    #[field(versions = "0+")]
    pub partitions: Vec<PartitionData>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct PartitionData {
    #[field(versions = "0+")]
    pub partition_index: i32,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 73, versions = "0", flexible = "0+")]
pub struct AssignReplicasToDirsResponse {
    #[field(versions = "0+")]
    pub throttle_time_ms: i32,
    #[field(versions = "0+")]
    pub error_code: i16,
    #[field(versions = "0+")]
    pub directories: Vec<DirectoryDataResponse>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct DirectoryDataResponse {
    #[field(versions = "0+")]
    pub id: Uuid,
    #[field(versions = "0+")]
    pub topics: Vec<TopicDataResponse>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct TopicDataResponse {
    #[field(versions = "0+")]
    pub topic_id: Uuid,
    #[field(versions = "0+")]
    pub partitions: Vec<PartitionDataResponse>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct PartitionDataResponse {
    #[field(versions = "0+")]
    pub partition_index: i32,
    #[field(versions = "0+")]
    pub error_code: i16,
}
