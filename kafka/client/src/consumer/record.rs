//! Consumed records and committed offsets.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use strait_wire::batch::Header;

use crate::cluster::TopicPartition;

/// A consumed record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumerRecord {
    pub topic: Arc<str>,
    pub partition: i32,
    pub offset: i64,
    /// `None` for records of message formats 0 and 1.
    pub leader_epoch: Option<i32>,
    /// Milliseconds since 1970; -1 when there is none.
    pub timestamp_ms: i64,
    /// Whether the timestamp is the broker's (`LogAppendTime`).
    pub is_append_time: bool,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    pub headers: Vec<Header>,
}

/// A committed offset: that of the next record to read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffsetAndMetadata {
    pub offset: i64,
    /// Of the record before it, if known.
    pub leader_epoch: Option<i32>,
    /// Free text.
    pub metadata: String,
}

impl From<i64> for OffsetAndMetadata {
    fn from(offset: i64) -> Self {
        Self { offset, leader_epoch: None, metadata: String::new() }
    }
}

/// Offsets by partition.
pub type Offsets = BTreeMap<TopicPartition, OffsetAndMetadata>;

/// A consumer as a member of its group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumerGroupMetadata {
    pub group_id: String,
    /// -1 outside of a generation.
    pub generation_id: i32,
    pub member_id: String,
    pub group_instance_id: Option<String>,
}
