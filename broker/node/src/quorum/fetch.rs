//! Fetch and FetchSnapshot for the metadata log (KIP-595, KIP-630).

use bytes::Bytes;
use strait_broker_core::metadata::LogPosition;
use strait_client::Connection;
use strait_wire::api_key::ApiKey;
use strait_wire::ids::Uuid;
use strait_wire::message::fetch::{FetchPartition, FetchRequest, FetchTopic, NodeEndpoint, PartitionData};
use strait_wire::message::fetch_snapshot::{
    FetchSnapshotRequest, PartitionSnapshot, SnapshotId, TopicSnapshot,
};

use super::error::QuorumError;

pub(super) const METADATA_TOPIC: &str = "__cluster_metadata";
const METADATA_TOPIC_ID: Uuid = Uuid(1_u128.to_be_bytes());
const MAX_BYTES: i32 = 8 << 20;
/// Small enough to cross a slow link within the timeout of a fetch.
const SNAPSHOT_PART_BYTES: i32 = 1 << 20;
/// Controllers serve no position beyond this.
const LARGEST_SNAPSHOT: i64 = i32::MAX as i64;

/// What a reader knows of the quorum. It sends no replica id: if a broker had a voter's id by mistake, the leader would
/// count its fetches as that voter's acknowledgements.
#[derive(Debug)]
pub(super) struct Fetcher {
    pub(super) cluster_id: Option<String>,
    pub(super) leader_epoch: i32,
    pub(super) high_watermark: i64,
}

impl Fetcher {
    pub(super) fn new() -> Self {
        Self { cluster_id: None, leader_epoch: 0, high_watermark: -1 }
    }

    /// The partition of the response, which can have an error, and the leader's endpoint.
    pub(super) async fn fetch(
        &self,
        connection: &Connection,
        from: LogPosition,
        max_wait_ms: i32,
    ) -> Result<(PartitionData, Vec<NodeEndpoint>), QuorumError> {
        let partition = FetchPartition {
            current_leader_epoch: self.leader_epoch,
            fetch_offset: from.offset,
            last_fetched_epoch: from.epoch,
            high_watermark: self.high_watermark,
            ..Default::default()
        };
        let request = FetchRequest {
            cluster_id: self.cluster_id.clone(),
            max_wait_ms,
            max_bytes: MAX_BYTES,
            topics: vec![FetchTopic {
                topic: METADATA_TOPIC.to_owned(),
                topic_id: METADATA_TOPIC_ID,
                partitions: vec![partition],
            }],
            ..Default::default()
        };
        let (response, address) = (connection.call(&request).await?, connection.address());
        QuorumError::check(address, ApiKey::FETCH, response.error_code)?;
        let partition = response.responses.into_iter().flat_map(|topic| topic.partitions).next();
        let partition = partition.ok_or_else(|| {
            QuorumError::invalid(
                address,
                ApiKey::FETCH,
                "the response does not include the requested partition",
            )
        })?;
        Ok((partition, response.node_endpoints))
    }

    /// All bytes of a snapshot.
    pub(super) async fn fetch_snapshot(
        &self,
        connection: &Connection,
        id: LogPosition,
    ) -> Result<Bytes, QuorumError> {
        let (address, api, mut bytes) = (connection.address(), ApiKey::FETCH_SNAPSHOT, Vec::new());
        loop {
            let position = bytes.len() as i64;
            let response = connection.call(&self.snapshot_request(id, position)).await?;
            QuorumError::check(address, api, response.error_code)?;
            let part = response.topics.into_iter().flat_map(|topic| topic.partitions).next();
            let part = part.ok_or_else(|| {
                QuorumError::invalid(address, api, "the response does not include the requested partition")
            })?;
            QuorumError::check(address, api, part.error_code)?;
            if part.position != position || part.unaligned_records.is_empty() || part.size > LARGEST_SNAPSHOT
            {
                return Err(QuorumError::invalid(
                    address,
                    api,
                    format!(
                        "expected the snapshot chunk at byte {position}, but got an empty or different chunk, or the snapshot ({} bytes) is too large",
                        part.size
                    ),
                ));
            }
            bytes.extend_from_slice(&part.unaligned_records.into_bytes());
            if bytes.len() as i64 >= part.size {
                return Ok(bytes.into());
            }
        }
    }

    fn snapshot_request(&self, id: LogPosition, position: i64) -> FetchSnapshotRequest {
        let partition = PartitionSnapshot {
            partition: 0,
            current_leader_epoch: self.leader_epoch,
            snapshot_id: SnapshotId { end_offset: id.offset, epoch: id.epoch },
            position,
            replica_directory_id: Uuid::ZERO,
        };
        FetchSnapshotRequest {
            cluster_id: self.cluster_id.clone(),
            replica_id: -1,
            max_bytes: SNAPSHOT_PART_BYTES,
            topics: vec![TopicSnapshot { name: METADATA_TOPIC.to_owned(), partitions: vec![partition] }],
        }
    }
}
