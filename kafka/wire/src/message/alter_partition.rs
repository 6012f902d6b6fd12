//! AlterPartition (API key 56), versions 2 to 3, flexible.
//!
//! - 3: the broker epoch of each member (KIP-903)

use strait_wire_derive::Message;

use crate::ids::Uuid;

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 56, versions = "2-3", flexible = "0+", response = AlterPartitionResponse)]
pub struct AlterPartitionRequest {
    #[field(versions = "0+")]
    pub broker_id: i32,
    #[field(versions = "0+", default = "-1")]
    pub broker_epoch: i64,
    #[field(versions = "0+")]
    pub topics: Vec<TopicData>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct TopicData {
    #[field(versions = "2+", ignorable)]
    pub topic_id: Uuid,
    #[field(versions = "0+")]
    pub partitions: Vec<PartitionData>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct PartitionData {
    #[field(versions = "0+")]
    pub partition_index: i32,
    #[field(versions = "0+")]
    pub leader_epoch: i32,
    #[field(versions = "0-2")]
    pub new_isr: Vec<i32>,
    #[field(versions = "3+")]
    pub new_isr_with_epochs: Vec<BrokerState>,
    #[field(versions = "1+")]
    pub leader_recovery_state: i8,
    #[field(versions = "0+")]
    pub partition_epoch: i32,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct BrokerState {
    #[field(versions = "3+")]
    pub broker_id: i32,
    #[field(versions = "3+", default = "-1")]
    pub broker_epoch: i64,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 56, versions = "2-3", flexible = "0+")]
pub struct AlterPartitionResponse {
    #[field(versions = "0+")]
    pub throttle_time_ms: i32,
    #[field(versions = "0+")]
    pub error_code: i16,
    #[field(versions = "0+")]
    pub topics: Vec<TopicDataResponse>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct TopicDataResponse {
    #[field(versions = "2+", ignorable)]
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
    #[field(versions = "0+")]
    pub leader_id: i32,
    #[field(versions = "0+")]
    pub leader_epoch: i32,
    #[field(versions = "0+")]
    pub isr: Vec<i32>,
    #[field(versions = "1+", ignorable)]
    pub leader_recovery_state: i8,
    #[field(versions = "0+")]
    pub partition_epoch: i32,
}
