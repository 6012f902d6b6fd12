//! Committed offsets of groups.

use std::collections::BTreeMap;

use litemap::LiteMap;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchResponse};

use super::GroupResults;
use super::coordinators::call_in_chunks;
use crate::cluster::Cluster;
use crate::connection::Connection;
use crate::error::{BrokerError, ClientError, ConnectionError, check_code};

/// From this version on a request can have many groups.
const MANY_GROUPS_VERSION: i16 = 8;
/// Requests in flight to a coordinator that is too old for that.
const SINGLE_REQUESTS_IN_FLIGHT: usize = 32;
/// From version 10 on topics are identified by id.
pub(super) const LAST_VERSION_BY_NAME: i16 = 9;

/// A committed offset of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommittedOffset {
    /// The next offset to read; -1 where a client committed no offset.
    pub offset: i64,
    /// Leader epoch of the last record read; -1 when it is unknown.
    pub leader_epoch: i32,
    pub metadata: String,
}

/// Committed offsets by topic and partition.
pub type CommittedOffsets = BTreeMap<String, LiteMap<i32, CommittedOffset>>;

impl Cluster {
    /// All committed offsets of each group. A group that does not exist has none.
    pub async fn committed_offsets(
        &self,
        groups: &[String],
    ) -> Result<GroupResults<CommittedOffsets>, ClientError> {
        self.call_coordinators(groups, async |connection, _, groups| {
            let version = connection.version_of::<OffsetFetchRequest>().map_err(ConnectionError::from)?;
            let version = version.min(LAST_VERSION_BY_NAME);
            if version >= MANY_GROUPS_VERSION {
                return Ok(call_in_chunks(connection, version, groups, request_for, many_groups).await?);
            }
            Ok(one_by_one(connection, version, groups).await?)
        })
        .await
    }
}

/// Older brokers take one group in each request, so many requests share a round trip.
async fn one_by_one(
    connection: &Connection,
    version: i16,
    groups: &[String],
) -> Result<GroupResults<CommittedOffsets>, ConnectionError> {
    let mut results = GroupResults::with_capacity(groups.len());
    for groups in groups.chunks(SINGLE_REQUESTS_IN_FLIGHT) {
        let mut pending = Vec::with_capacity(groups.len());
        for group in groups {
            let request =
                OffsetFetchRequest { group_id: group.clone(), topics: None, ..OffsetFetchRequest::default() };
            pending.push((group, connection.submit(&request, version)?));
        }
        for (group, pending) in pending {
            results.push((group.clone(), one_group(pending.await?)));
        }
    }
    Ok(results)
}

fn request_for(groups: Vec<String>) -> OffsetFetchRequest {
    let groups = groups.into_iter().map(|group_id| OffsetFetchRequestGroup {
        group_id,
        topics: None,
        ..OffsetFetchRequestGroup::default()
    });
    OffsetFetchRequest { groups: groups.collect(), ..OffsetFetchRequest::default() }
}

fn many_groups(response: OffsetFetchResponse) -> GroupResults<CommittedOffsets> {
    let results = response.groups.into_iter().map(|group| {
        let topics = group.topics.into_iter().map(|mut topic| {
            topic.partitions.retain(|partition| partition.error_code == ErrorCode::NONE.0);
            let partitions = topic.partitions.into_iter().map(|partition| {
                let committed = CommittedOffset {
                    offset: partition.committed_offset,
                    leader_epoch: partition.committed_leader_epoch,
                    metadata: partition.metadata.unwrap_or_default(),
                };
                (partition.partition_index, committed)
            });
            (topic.name, partitions.collect())
        });
        let offsets = check_code(group.error_code, None).map(|()| topics.collect());
        (group.group_id, offsets)
    });
    results.collect()
}

fn one_group(response: OffsetFetchResponse) -> Result<CommittedOffsets, BrokerError> {
    check_code(response.error_code, None)?;
    let mut offsets = CommittedOffsets::new();
    for topic in response.topics {
        let mut partitions = LiteMap::with_capacity(topic.partitions.len());
        for partition in topic.partitions {
            check_code(partition.error_code, None)?;
            let committed = CommittedOffset {
                offset: partition.committed_offset,
                leader_epoch: partition.committed_leader_epoch,
                metadata: partition.metadata.unwrap_or_default(),
            };
            partitions.insert(partition.partition_index, committed);
        }
        offsets.insert(topic.name, partitions);
    }
    Ok(offsets)
}
