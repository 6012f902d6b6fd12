//! A member of a group with the consumer protocol (KIP-848), which Strait's own consumer does not speak.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use strait_client::{Connection, Consumer, ErrorCode};
use strait_wire::message::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use strait_wire::message::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};

use crate::history::Group;

/// The first version with member epochs, and the last that names topics.
pub(super) const COMMIT_VERSION: i16 = 9;
pub(super) const LEAVING_EPOCH: i32 = -1;

pub(super) struct Member {
    /// To the cluster's only broker, which is the coordinator of every group.
    connection: Connection,
    heartbeat: ConsumerGroupHeartbeatRequest,
}

impl Member {
    /// Joins the group for a consumer that reads its partitions by assignment.
    pub(super) async fn join(consumer: &Consumer, group: Group) -> Result<Self> {
        let (group_id, member_id) = (group.to_string(), format!("member-{}", fastrand::u32(..)));
        let heartbeat = ConsumerGroupHeartbeatRequest { group_id, member_id, ..Default::default() };
        let join = ConsumerGroupHeartbeatRequest {
            rebalance_timeout_ms: 60_000,
            subscribed_topic_names: Some(Vec::from_iter(BTreeSet::from_iter(
                consumer.assignment().into_iter().map(|(topic, _)| topic),
            ))),
            topic_partitions: Some(Vec::new()),
            ..heartbeat.clone()
        };
        // The consumer has not connected yet, so it knows no broker.
        consumer.cluster().refresh(Some(&[])).await?;
        // This waits for the coordinator, which a cluster creates for its first group.
        consumer.cluster().committed_offsets(&[group.to_string()]).await?;
        let connection = consumer.cluster().controller().await?;
        let joined = connection.call(&join).await?;
        ensure!(joined.error_code == 0, "failed to join {group}: {}", ErrorCode(joined.error_code).name());
        Ok(Self {
            connection,
            heartbeat: ConsumerGroupHeartbeatRequest { member_epoch: joined.member_epoch, ..heartbeat },
        })
    }

    pub(super) async fn commit(&self, consumer: &Consumer) -> Result<()> {
        let (connection, group) = (&self.connection, &self.heartbeat.group_id);
        let commit = commit_request(&self.heartbeat, consumer);
        for partition in connection
            .call_at(&commit, COMMIT_VERSION)
            .await?
            .topics
            .iter()
            .flat_map(|topic| &topic.partitions)
        {
            ensure!(
                partition.error_code == 0,
                "failed to commit for {group}: {}",
                ErrorCode(partition.error_code).name()
            );
        }
        Ok(())
    }

    pub(super) async fn leave(self) -> Result<()> {
        self.connection
            .call(&ConsumerGroupHeartbeatRequest { member_epoch: LEAVING_EPOCH, ..self.heartbeat })
            .await?;
        Ok(())
    }
}

/// Commits the positions of a consumer for the member that sends this heartbeat.
pub(super) fn commit_request(
    heartbeat: &ConsumerGroupHeartbeatRequest,
    consumer: &Consumer,
) -> OffsetCommitRequest {
    let mut topics: Vec<OffsetCommitRequestTopic> = Vec::new();
    for partition in consumer.assignment() {
        let Some(committed_offset) = consumer.position(&partition) else { continue };
        if topics.last().is_none_or(|topic| topic.name != partition.0) {
            topics.push(OffsetCommitRequestTopic { name: partition.0, ..Default::default() });
        }
        let offset = OffsetCommitRequestPartition {
            partition_index: partition.1,
            committed_offset,
            ..Default::default()
        };
        topics.last_mut().expect("it was just added").partitions.push(offset);
    }
    OffsetCommitRequest {
        group_id: heartbeat.group_id.clone(),
        member_id: heartbeat.member_id.clone(),
        generation_id_or_member_epoch: heartbeat.member_epoch,
        topics,
        ..Default::default()
    }
}
