//! Metadata reports the authorized operations of the cluster and of topics, including topics that do not exist (KIP-430).

use std::collections::BTreeSet;

use strait_client::Connection;
use strait_replicator_core::acl_plan::Operation;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponse};

/// The versions of Metadata that report authorized operations for both topics and the cluster.
const FIRST_VERSION: i16 = 8;
const LAST_VERSION: i16 = 10;
/// Kafka's value for operations that it does not report.
pub const NOT_REPORTED: i32 = i32::MIN;
pub const TOO_OLD: &str = "the broker does not report authorized operations; this needs Kafka 2.3 or later, and some managed services never do";

/// Asks what the principal may do with the cluster and with these topics.
pub async fn authorized_operations(
    connection: &Connection,
    topics: &[&str],
) -> Result<MetadataResponse, String> {
    let version =
        connection.version_of::<MetadataRequest>().map_err(|error| error.to_string())?.min(LAST_VERSION);
    if version < FIRST_VERSION {
        return Err(TOO_OLD.to_owned());
    }
    let named = |name: &&str| MetadataRequestTopic {
        name: Some((*name).to_owned()),
        ..MetadataRequestTopic::default()
    };
    let request = MetadataRequest {
        topics: Some(topics.iter().map(named).collect()),
        allow_auto_topic_creation: false,
        include_cluster_authorized_operations: true,
        include_topic_authorized_operations: true,
    };
    connection.call_at(&request, version).await.map_err(|error| error.to_string())
}

/// Those of the topics that the principal may describe, but not write to.
pub(super) async fn unwritable(
    connection: &Connection,
    topics: &[String],
) -> Result<BTreeSet<String>, String> {
    let topics = Vec::from_iter(topics.iter().map(String::as_str));
    let mut refused = BTreeSet::new();
    for topic in authorized_operations(connection, &topics).await?.topics {
        match topic.topic_authorized_operations {
            _ if ErrorCode(topic.error_code) == ErrorCode::TOPIC_AUTHORIZATION_FAILED => {}
            NOT_REPORTED => return Err(TOO_OLD.to_owned()),
            bits if bits != 0 && bits & (1 << Operation::WRITE.0) == 0 => refused.extend(topic.name),
            _ => {}
        }
    }
    Ok(refused)
}
