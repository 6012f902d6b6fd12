//! Markers into partitions; into those of `__consumer_offsets` through the groups, whose offsets then count.

use std::sync::Arc;

use strait_broker_core::producer_state::Marker;
use strait_broker_core::topic_partition::TopicPartition;
use strait_broker_core::transactions::Markers;
use strait_wire::batch::ControlKind;
use strait_wire::error_code::ErrorCode;

use crate::state::cluster::Cluster;
use crate::state::groups::GroupCoordinator;
use crate::state::partition::{Absent, AppendError, LogEnd, Partition};
use crate::state::topics::{GROUP_TOPIC, Topics};
use crate::system::clock::now_ms;

/// A marker; its place and time are set when it is written.
pub(crate) fn marker(
    (producer_id, producer_epoch): (i64, i16),
    is_commit: bool,
    coordinator_epoch: i32,
    transaction_version: i16,
) -> Marker {
    let kind = if is_commit { ControlKind::Commit } else { ControlKind::Abort };
    let (offset, timestamp) = (-1, -1);
    Marker { producer_id, producer_epoch, kind, coordinator_epoch, offset, timestamp, transaction_version }
}

pub(super) fn of_transaction(markers: &Markers) -> Marker {
    let producer = (markers.producer_id, markers.producer_epoch);
    marker(producer, markers.is_commit, markers.coordinator_epoch, markers.version.level())
}

/// Writes markers into partitions.
#[derive(Clone, Debug)]
pub(super) struct MarkerWriter {
    topics: Arc<Topics>,
    groups: Arc<GroupCoordinator>,
    /// In a cluster, coordinators send their markers to the leaders.
    pub(super) cluster: Option<Arc<Cluster>>,
}

impl MarkerWriter {
    pub(super) fn new(
        topics: Arc<Topics>,
        groups: Arc<GroupCoordinator>,
        cluster: Option<Arc<Cluster>>,
    ) -> Self {
        Self { topics, groups, cluster }
    }

    /// Writes a marker. A partition needs none if it was deleted, or if it has a later epoch of the producer. The latter happens when a
    /// power failure takes the end of `__transaction_state` and leaves that of the partition.
    pub(super) fn write(&self, partition: &TopicPartition, marker: Marker) -> Result<(), ErrorCode> {
        let Some(partition) = self.topics.partition(&partition.topic, partition.partition) else {
            return Ok(());
        };
        match self.append(&partition, marker) {
            Ok(_) | Err(AppendError::Absent(Absent::Deleted)) => Ok(()),
            Err(error) if error.code() == ErrorCode::INVALID_PRODUCER_EPOCH => Ok(()),
            Err(error) => Err(error.code()),
        }
    }

    /// Returns the end of the log behind the marker.
    pub(super) fn append(&self, partition: &Partition, marker: Marker) -> Result<LogEnd, AppendError> {
        let written = match (partition.topic == GROUP_TOPIC).then(|| self.groups.shard_at(partition.index)) {
            Some(Ok(shard)) => shard.write_marker(marker),
            // The coordinator tries again, when the groups are loaded.
            Some(Err(_)) if self.cluster.is_some() => Err(Absent::Elsewhere.into()),
            Some(Err(_)) | None => partition.append_marker(marker, now_ms()),
        };
        let usual = [
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            ErrorCode::NOT_LEADER_OR_FOLLOWER,
            ErrorCode::NOT_ENOUGH_REPLICAS,
        ];
        if let Err(error) = &written
            && !usual.contains(&error.code())
        {
            tracing::warn!(topic = partition.topic, partition = partition.index, %error, "failed to write a transaction marker to the partition");
        }
        written
    }
}
