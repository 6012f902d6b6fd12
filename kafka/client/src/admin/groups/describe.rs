//! Groups and their members: list, describe, delete.

use strait_wire::message::delete_groups::{DeleteGroupsRequest, DeleteGroupsResponse};
use strait_wire::message::describe_groups::{DescribeGroupsRequest, DescribeGroupsResponse, DescribedGroup};
use strait_wire::message::list_groups::{ListGroupsRequest, ListGroupsResponse};

use super::GroupResults;
use super::coordinators::call_in_chunks;
use crate::cluster::Cluster;
use crate::error::{BrokerError, ClientError, ConnectionError, check_code};

/// The protocol type of consumer groups; groups of Connect workers, for example, have another.
const CONSUMER: &str = "consumer";
/// The protocol type of Kafka Streams applications with `group.protocol=streams` (KIP-1071).
const STREAMS: &str = "streams";
/// The protocol type of share groups (KIP-932).
const SHARE: &str = "share";

/// A group in a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupListing {
    pub group_id: String,
    /// `consumer`, the name of another protocol, or empty for a group that only has committed offsets.
    pub protocol_type: String,
    /// Kafka's name, such as `Stable`; empty from brokers before 2.6.
    pub state: String,
    /// `classic`, `consumer` and so on; empty from brokers before 3.8.
    pub group_type: String,
}

/// A group and its members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupDescription {
    /// Kafka's name: `Empty`, `PreparingRebalance`, `CompletingRebalance`, `Stable` or `Dead`.
    pub state: String,
    pub protocol_type: String,
    /// The assignor of the group.
    pub protocol: String,
    pub members: Vec<GroupMember>,
}

/// A member of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupMember {
    pub member_id: String,
    pub group_instance_id: Option<String>,
    pub client_id: String,
    pub client_host: String,
    /// The subscription with which the member joined; empty while the group rebalances.
    pub metadata: bytes::Bytes,
    /// The encoded assignment.
    pub assignment: bytes::Bytes,
}

impl GroupListing {
    /// Whether the group keeps its progress as committed offsets, as consumer groups and Streams groups do. Share groups and groups
    /// of Connect workers do not.
    pub fn is_of_consumers(&self) -> bool {
        ["", CONSUMER, STREAMS].contains(&self.protocol_type.as_str())
    }

    /// Whether it is a share group, whose members acknowledge single records and commit no offsets.
    pub fn is_share_group(&self) -> bool {
        self.protocol_type == SHARE
    }
}

impl Cluster {
    /// All groups of all coordinators.
    pub async fn list_groups(&self) -> Result<Vec<GroupListing>, ClientError> {
        let check = |response: &ListGroupsResponse| {
            check_code(response.error_code, None).map_err(ClientError::refused::<ListGroupsRequest>)
        };
        let responses = self.call_every_broker(&ListGroupsRequest::default(), check).await?;
        let groups = responses.into_iter().flat_map(|(_, response)| response.groups);
        let mut listed = Vec::from_iter(groups.map(|group| GroupListing {
            group_id: group.group_id,
            protocol_type: group.protocol_type,
            state: group.group_state,
            group_type: group.group_type,
        }));
        listed.sort_by(|one, other| one.group_id.cmp(&other.group_id));
        Ok(listed)
    }

    /// States and members of classic groups; ConsumerGroupDescribe describes the others. A group that does not exist is
    /// `Dead`, or fails with GROUP_ID_NOT_FOUND (KIP-1043).
    pub async fn describe_groups(
        &self,
        groups: &[String],
    ) -> Result<GroupResults<GroupDescription>, ClientError> {
        self.call_coordinators(groups, async |connection, _, groups| {
            let version = connection.version_of::<DescribeGroupsRequest>().map_err(ConnectionError::from)?;
            let request = |groups| DescribeGroupsRequest { groups, ..Default::default() };
            let described =
                |response: DescribeGroupsResponse| response.groups.into_iter().map(description).collect();
            Ok(call_in_chunks(connection, version, groups, request, described).await?)
        })
        .await
    }

    /// Deletes groups without members, with their committed offsets.
    pub async fn delete_groups(&self, groups: &[String]) -> Result<GroupResults<()>, ClientError> {
        self.call_coordinators(groups, async |connection, _, groups| {
            let version = connection.version_of::<DeleteGroupsRequest>().map_err(ConnectionError::from)?;
            let request = |groups_names| DeleteGroupsRequest { groups_names };
            let deleted = |response: DeleteGroupsResponse| {
                let results = response.results.into_iter();
                results.map(|group| (group.group_id, check_code(group.error_code, None))).collect()
            };
            Ok(call_in_chunks(connection, version, groups, request, deleted).await?)
        })
        .await
    }
}

fn description(group: DescribedGroup) -> (String, Result<GroupDescription, BrokerError>) {
    let members = group.members.into_iter().map(|member| GroupMember {
        member_id: member.member_id,
        group_instance_id: member.group_instance_id,
        client_id: member.client_id,
        client_host: member.client_host,
        metadata: member.member_metadata,
        assignment: member.member_assignment,
    });
    let description = GroupDescription {
        state: group.group_state,
        protocol_type: group.protocol_type,
        protocol: group.protocol_data,
        members: members.collect(),
    };
    (group.group_id, check_code(group.error_code, group.error_message).map(|()| description))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn streams_groups_commit_offsets_and_share_groups_do_not() {
        for (protocol_type, expected) in [
            ("", (true, false)),
            ("consumer", (true, false)),
            ("streams", (true, false)),
            ("share", (false, true)),
            ("connect", (false, false)),
        ] {
            let (group_id, state, group_type) = Default::default();
            let group = GroupListing { group_id, protocol_type: protocol_type.to_owned(), state, group_type };
            assert_eq!((group.is_of_consumers(), group.is_share_group()), expected, "{protocol_type}");
        }
    }
}
