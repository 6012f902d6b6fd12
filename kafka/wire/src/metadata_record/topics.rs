//! Topics and their partitions.

use strait_wire_derive::Message;

use crate::ids::Uuid;

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 2, versions = "0", flexible = "0+")]
pub struct TopicRecord {
    #[field(versions = "0+")]
    pub name: String,
    #[field(versions = "0+")]
    pub topic_id: Uuid,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 9, versions = "0", flexible = "0+")]
pub struct RemoveTopicRecord {
    #[field(versions = "0+")]
    pub topic_id: Uuid,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 3, versions = "0-2", flexible = "0+")]
pub struct PartitionRecord {
    #[field(versions = "0+", default = "-1")]
    pub partition_id: i32,
    #[field(versions = "0+")]
    pub topic_id: Uuid,
    #[field(versions = "0+")]
    pub replicas: Vec<i32>,
    #[field(versions = "0+")]
    pub isr: Vec<i32>,
    #[field(versions = "0+")]
    pub removing_replicas: Vec<i32>,
    #[field(versions = "0+")]
    pub adding_replicas: Vec<i32>,
    #[field(versions = "0+", default = "-1")]
    pub leader: i32,
    #[field(versions = "0+", tag = 0, tagged = "0+")]
    pub leader_recovery_state: i8,
    #[field(versions = "0+", default = "-1")]
    pub leader_epoch: i32,
    #[field(versions = "0+", default = "-1")]
    pub partition_epoch: i32,
    #[field(versions = "1+")]
    pub directories: Vec<Uuid>,
    #[field(versions = "2+", nullable = "2+", tag = 1, tagged = "2+", default = "null")]
    pub eligible_leader_replicas: Option<Vec<i32>>,
    #[field(versions = "2+", nullable = "2+", tag = 2, tagged = "2+", default = "null")]
    pub last_known_elr: Option<Vec<i32>>,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 5, versions = "0-2", flexible = "0+")]
pub struct PartitionChangeRecord {
    #[field(versions = "0+", default = "-1")]
    pub partition_id: i32,
    #[field(versions = "0+")]
    pub topic_id: Uuid,
    #[field(versions = "0+", nullable = "0+", tag = 0, tagged = "0+", default = "null")]
    pub isr: Option<Vec<i32>>,
    #[field(versions = "0+", tag = 1, tagged = "0+", default = "-2")]
    pub leader: i32,
    #[field(versions = "0+", nullable = "0+", tag = 2, tagged = "0+", default = "null")]
    pub replicas: Option<Vec<i32>>,
    #[field(versions = "0+", nullable = "0+", tag = 3, tagged = "0+", default = "null")]
    pub removing_replicas: Option<Vec<i32>>,
    #[field(versions = "0+", nullable = "0+", tag = 4, tagged = "0+", default = "null")]
    pub adding_replicas: Option<Vec<i32>>,
    #[field(versions = "0+", tag = 5, tagged = "0+", default = "-1")]
    pub leader_recovery_state: i8,
    #[field(versions = "1+", nullable = "1+", tag = 8, tagged = "1+", default = "null")]
    pub directories: Option<Vec<Uuid>>,
    #[field(versions = "2+", nullable = "2+", tag = 6, tagged = "2+", default = "null")]
    pub eligible_leader_replicas: Option<Vec<i32>>,
    #[field(versions = "2+", nullable = "2+", tag = 7, tagged = "2+", default = "null")]
    pub last_known_elr: Option<Vec<i32>>,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[message(key = 28, versions = "0", flexible = "0+")]
pub struct ClearElrRecord {
    #[field(versions = "0+")]
    pub topic_name: String,
}
