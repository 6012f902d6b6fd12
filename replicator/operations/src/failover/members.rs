//! Finds the members of groups of either protocol, and ends their memberships.

use std::collections::BTreeMap;

use futures_util::future::try_join_all;
use strait_client::{
    ClientError, Cluster, Connection, CoordinatorKey, ErrorCode, GroupDescription, GroupMember,
};
use strait_wire::message::consumer_group_describe::{ConsumerGroupDescribeRequest, Member};
use strait_wire::message::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use strait_wire::message::leave_group::{LeaveGroupRequest, MemberIdentity};

/// The member epoch with which a member of the consumer protocol leaves.
const LEAVE: i32 = -1;
/// From this version on, one LeaveGroup request names several members.
const SEVERAL_MEMBERS: i16 = 3;

/// The members of one group.
pub(super) enum Members {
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

    pub(super) fn classic(&self) -> &[GroupMember] {
        match self {
            Self::Classic(group) => &group.members,
            Self::Consumer(_) => &[],
        }
    }

    pub(super) fn are_consumers(&self) -> bool {
        !matches!(self, Self::Classic(group) if group.protocol_type != "consumer")
    }

    /// Whether it is a classic group whose members have no assignments.
    pub(super) fn is_rebalancing(&self) -> bool {
        matches!(self, Self::Classic(group) if group.state != "Stable")
    }

    /// Leaves out the members that connect directly. The gateway learns the id of a member only when its rebalance ends.
    pub(super) fn retain_known(&mut self, is_known: impl Fn(&String) -> bool) {
        if self.is_rebalancing() {
            return;
        }
        match self {
            Self::Classic(group) => group.members.retain(|member| is_known(&member.member_id)),
            Self::Consumer(members) => members.retain(|member| is_known(&member.member_id)),
        }
    }

    pub(super) fn client_ids(&self) -> Vec<String> {
        match self {
            Self::Classic(group) => group.members.iter().map(|member| member.client_id.clone()).collect(),
            Self::Consumer(members) => members.iter().map(|member| member.client_id.clone()).collect(),
        }
    }
}

pub(super) async fn coordinator(cluster: &Cluster, group: &str) -> Result<Connection, ClientError> {
    cluster.connection_to(cluster.find_coordinator(&CoordinatorKey::Group(group.to_owned())).await?).await
}

/// Those of `groups` that have members, and that Strait may describe.
pub(super) async fn of(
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
pub(super) async fn remove(cluster: &Cluster, groups: &[String]) -> Result<(), ClientError> {
    remove_listed(cluster, of(cluster, groups).await?).await
}

/// The same for only these members.
pub(super) async fn remove_listed(
    cluster: &Cluster,
    groups: BTreeMap<String, Members>,
) -> Result<(), ClientError> {
    let removed = groups.into_iter().map(async |(group_id, members)| match members {
        Members::Classic(group) => remove_classic(cluster, &group_id, &group.members).await,
        Members::Consumer(members) => remove_consumers(cluster, &group_id, &members).await,
    });
    try_join_all(removed).await.map(drop)
}

pub(super) async fn remove_classic(
    cluster: &Cluster,
    group: &str,
    members: &[GroupMember],
) -> Result<(), ClientError> {
    if members.is_empty() {
        return Ok(());
    }
    let coordinator = coordinator(cluster, group).await?;
    for GroupMember { member_id, group_instance_id, .. } in members.iter().cloned() {
        let mut request = LeaveGroupRequest { group_id: group.to_owned(), ..Default::default() };
        match coordinator.version_of::<LeaveGroupRequest>().is_ok_and(|version| version >= SEVERAL_MEMBERS) {
            true => request.members.push(MemberIdentity { member_id, group_instance_id, reason: None }),
            false => request.member_id = member_id,
        }
        coordinator.call(&request).await?;
    }
    Ok(())
}

pub(super) async fn remove_consumers(
    cluster: &Cluster,
    group: &str,
    members: &[Member],
) -> Result<(), ClientError> {
    let coordinator = coordinator(cluster, group).await?;
    for Member { member_id, instance_id, .. } in members.iter().cloned() {
        let request = ConsumerGroupHeartbeatRequest {
            group_id: group.to_owned(),
            member_id,
            instance_id,
            member_epoch: LEAVE,
            ..Default::default()
        };
        coordinator.call(&request).await?;
    }
    Ok(())
}
