//! Finds the members of groups of either protocol, and ends their memberships.

use std::collections::BTreeMap;

use futures_util::future::try_join_all;
use strait_client::{ClientError, Cluster, Connection, CoordinatorKey, ErrorCode, GroupDescription};
use strait_wire::message::consumer_group_describe::{ConsumerGroupDescribeRequest, Member};
use strait_wire::message::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use strait_wire::message::leave_group::{LeaveGroupRequest, MemberIdentity};

/// The member epoch with which a member of the consumer protocol leaves.
const LEAVE: i32 = -1;
/// From this version on, one LeaveGroup request names several members.
const SEVERAL_MEMBERS: i16 = 3;

/// The members of one group.
pub(crate) enum Members {
    Classic(GroupDescription),
    Consumer(Vec<Member>),
}

impl Members {
    pub(super) fn count(&self) -> usize {
        match self {
            Self::Classic(group) => group.members.len(),
            Self::Consumer(members) => members.len(),
        }
    }

    pub(super) fn client_ids(&self) -> Vec<String> {
        match self {
            Self::Classic(group) => group.members.iter().map(|member| member.client_id.clone()).collect(),
            Self::Consumer(members) => members.iter().map(|member| member.client_id.clone()).collect(),
        }
    }
}

async fn coordinator(cluster: &Cluster, group: &str) -> Result<Connection, ClientError> {
    cluster.connection_to(cluster.find_coordinator(&CoordinatorKey::Group(group.to_owned())).await?).await
}

/// Those of `groups` that have members, and that Strait may describe.
pub(crate) async fn of(
    cluster: &Cluster,
    groups: &[String],
) -> Result<BTreeMap<String, Members>, ClientError> {
    if groups.is_empty() {
        return Ok(BTreeMap::new());
    }
    let described = cluster.describe_groups(groups).await?.into_iter().map(async |(id, described)| {
        let members = match described {
            Ok(group) if group.state != "Dead" => Members::Classic(group),
            Err(error) if error.code != ErrorCode::GROUP_ID_NOT_FOUND => Members::Consumer(Vec::new()),
            _ => Members::Consumer(of_consumer_protocol(&coordinator(cluster, &id).await?, &id).await?),
        };
        Ok::<_, ClientError>((id, members))
    });
    Ok(try_join_all(described).await?.into_iter().filter(|(_, members)| members.count() > 0).collect())
}

async fn of_consumer_protocol(coordinator: &Connection, group: &str) -> Result<Vec<Member>, ClientError> {
    if coordinator.version_of::<ConsumerGroupDescribeRequest>().is_err() {
        return Ok(Vec::new());
    }
    let request = ConsumerGroupDescribeRequest { group_ids: vec![group.to_owned()], ..Default::default() };
    Ok(coordinator.call(&request).await?.groups.into_iter().flat_map(|group| group.members).collect())
}

/// Lets all members of these groups leave. A member that has left already, or that the coordinator keeps, is no error.
pub(crate) async fn remove(cluster: &Cluster, groups: &[String]) -> Result<(), ClientError> {
    let removed = of(cluster, groups).await?.into_iter().map(async |(group_id, members)| {
        let coordinator = coordinator(cluster, &group_id).await?;
        match members {
            Members::Classic(group) => {
                for member in group.members {
                    let mut request = LeaveGroupRequest { group_id: group_id.clone(), ..Default::default() };
                    match coordinator
                        .version_of::<LeaveGroupRequest>()
                        .is_ok_and(|version| version >= SEVERAL_MEMBERS)
                    {
                        true => request.members.push(MemberIdentity {
                            member_id: member.member_id,
                            group_instance_id: member.group_instance_id,
                            reason: None,
                        }),
                        false => request.member_id = member.member_id,
                    }
                    coordinator.call(&request).await?;
                }
            }
            Members::Consumer(members) => {
                for Member { member_id, instance_id, .. } in members {
                    let request = ConsumerGroupHeartbeatRequest {
                        group_id: group_id.clone(),
                        member_id,
                        instance_id,
                        member_epoch: LEAVE,
                        ..Default::default()
                    };
                    coordinator.call(&request).await?;
                }
            }
        }
        Ok::<_, ClientError>(())
    });
    try_join_all(removed).await.map(drop)
}
