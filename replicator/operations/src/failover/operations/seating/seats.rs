//! Makes a *seat* at the new coordinator for each member of a stable classic group: a member with the same subscription and assignment.
//! The gateway then replaces each client's member id and generation with those of its seat, so the group does not rebalance.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::time::Duration;

use futures_util::future::try_join_all;
use strait_client::{
    ClientConfig, ClientError, Cluster, Connection, ConnectionError, CoordinatorKey, ErrorCode,
    GroupDescription, GroupMember,
};
use strait_failover::gateways::Use;
use strait_wire::message::heartbeat::HeartbeatRequest;
use strait_wire::message::join_group::{JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse};
use strait_wire::message::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestTopic, OffsetCommitResponse,
};
use strait_wire::message::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use tokio::time::sleep;

use crate::failover::members::{self, Members};

/// The defaults of Kafka's consumer, for a group whose last JoinGroup no instance has seen.
const SESSION_TIMEOUT_MS: i32 = 45_000;
const REBALANCE_TIMEOUT_MS: i32 = 300_000;
/// A second protocol that no client offers. A coordinator ignores a follower that rejoins with unchanged protocols, but the client may
/// have been the leader, and have rejoined because a topic has new partitions.
const MARK: &str = "strait-seat";
const POLL_INTERVAL: Duration = Duration::from_millis(10);
const HEARTBEATS_AT_ONCE: usize = 16;
/// Later versions of OffsetCommit have topic ids.
const LAST_COMMIT_BY_NAME: i16 = 9;

/// The seats of one group.
pub(super) struct Taken {
    /// As the old cluster has described it.
    group: GroupDescription,
    pub(super) generation: i32,
    /// In the order of the group's members.
    seats: Vec<GroupMember>,
}

/// One seat, with a connection of its own, because a broker answers the requests of a connection one by one.
struct Seat<'a> {
    member: &'a GroupMember,
    connection: Connection,
    join: JoinGroupRequest,
}

fn text(error: impl Display) -> String {
    error.to_string()
}

fn checked(code: i16) -> Result<(), String> {
    if ErrorCode(code).is_ok() {
        Ok(())
    } else {
        Err(format!("the new coordinator answered {}", ErrorCode(code)))
    }
}

/// Replaces the `present` members of a group at the new cluster. The first member's seat leads. The caller bounds all waits.
pub(super) async fn take(
    cluster: &Cluster,
    id: &str,
    group: GroupDescription,
    used: Use,
    present: Option<&Members>,
) -> Result<Taken, String> {
    let coordinator = cluster.find_coordinator(&CoordinatorKey::Group(id.to_owned())).await.map_err(text)?;
    let address = cluster
        .metadata()
        .await
        .brokers
        .get(&coordinator)
        .map(|broker| broker.address())
        .ok_or("its coordinator is not known")?;
    let seats = group.members.iter().map(async |member| {
        let config = ClientConfig { client_id: member.client_id.clone(), ..cluster.config().clone() };
        let protocol = |name: &str| JoinGroupRequestProtocol {
            name: name.to_owned(),
            metadata: member.metadata.clone(),
        };
        let join = JoinGroupRequest {
            group_id: id.to_owned(),
            session_timeout_ms: used.timeout_ms.unwrap_or(SESSION_TIMEOUT_MS),
            rebalance_timeout_ms: used.rebalance_ms.unwrap_or(REBALANCE_TIMEOUT_MS),
            group_instance_id: member.group_instance_id.clone(),
            protocol_type: group.protocol_type.clone(),
            protocols: vec![protocol(&group.protocol), protocol(MARK)],
            ..JoinGroupRequest::default()
        };
        Ok::<_, String>(Seat {
            member,
            connection: Connection::open(&config, &address).await.map_err(text)?,
            join,
        })
    });
    let seats = try_join_all(seats).await?;
    let joined = join_together(cluster, id, &seats, present).await?;
    let generation = joined.first().map_or(-1, |first| first.generation_id);
    if joined.iter().any(|one| {
        one.generation_id != generation || one.member_id == one.leader && one.members.len() != seats.len()
    }) {
        return Err("another member has joined at the new coordinator".to_owned());
    }
    let assignments =
        Vec::from_iter(seats.iter().zip(&joined).map(|(seat, joined)| SyncGroupRequestAssignment {
            member_id: joined.member_id.clone(),
            assignment: seat.member.assignment.clone(),
        }));
    try_join_all(seats.iter().zip(&joined).map(|(seat, joined)| seat.sync(joined, &assignments))).await?;
    drop(seats);
    let seats = group
        .members
        .iter()
        .zip(joined)
        .map(|(member, joined)| GroupMember { member_id: joined.member_id, ..member.clone() });
    Ok(Taken { seats: seats.collect(), generation, group })
}

/// The first seat joins alone, so that it leads, and because each member that arrives during the initial delay would extend it. The
/// others then begin a second rebalance, which ends as soon as the first rejoins.
async fn join_together(
    cluster: &Cluster,
    id: &str,
    seats: &[Seat<'_>],
    present: Option<&Members>,
) -> Result<Vec<JoinGroupResponse>, String> {
    let Some((first, others)) = seats.split_first() else { return Ok(Vec::new()) };
    let alone = replace(cluster, id, first, present).await?;
    if others.is_empty() {
        return Ok(vec![alone]);
    }
    let rejoined = async {
        await_members(cluster, id, seats.len()).await?;
        first.join(alone.member_id).await
    };
    let (first, others) =
        tokio::try_join!(rejoined, try_join_all(others.iter().map(|seat| seat.join(String::new()))))?;
    Ok([first].into_iter().chain(others).collect())
}

/// Makes a seat the only member. The `present` ones leave after it has arrived, because an empty group has the initial delay again.
async fn replace(
    cluster: &Cluster,
    id: &str,
    seat: &Seat<'_>,
    present: Option<&Members>,
) -> Result<JoinGroupResponse, String> {
    if let Some(Members::Consumer(members)) = present {
        members::remove_consumers(cluster, id, members).await.map_err(text)?;
    }
    // A seat would take the place of a static member with its instance id, without a rebalance.
    let (same, others): (Vec<_>, Vec<_>) =
        present.into_iter().flat_map(Members::classic).cloned().partition(|member| {
            member.group_instance_id.is_some() && member.group_instance_id == seat.member.group_instance_id
        });
    members::remove_classic(cluster, id, &same).await.map_err(text)?;
    let removed = async {
        if !others.is_empty() {
            await_members(cluster, id, others.len() + 1).await?;
        }
        members::remove_classic(cluster, id, &others).await.map_err(text)
    };
    Ok(tokio::try_join!(seat.join(String::new()), removed)?.0)
}

async fn await_members(cluster: &Cluster, id: &str, count: usize) -> Result<(), String> {
    let has_all = |(_, group): &(String, Result<GroupDescription, _>)| {
        group.as_ref().is_ok_and(|group| group.members.len() >= count)
    };
    while !cluster.describe_groups(&[id.to_owned()]).await.map_err(text)?.iter().any(has_all) {
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

impl Taken {
    /// Whether the old cluster still has this `group`, and the new one only these seats as its `present` members.
    pub(super) fn stand_for(&self, group: &GroupDescription, present: Option<&Members>) -> bool {
        let ids =
            |members: &[GroupMember]| BTreeSet::from_iter(members.iter().map(|one| one.member_id.clone()));
        self.group == *group
            && present.is_some_and(|present| {
                !present.is_rebalancing() && ids(present.classic()) == ids(&self.seats)
            })
    }

    /// The member id of each seat, by that of its member.
    pub(super) fn member_ids(&self) -> BTreeMap<String, String> {
        let pairs = self.group.members.iter().zip(&self.seats);
        pairs.map(|(member, seat)| (member.member_id.clone(), seat.member_id.clone())).collect()
    }

    /// The seats of all but these members.
    pub(super) fn seats_without(&self, members: &[GroupMember]) -> Vec<GroupMember> {
        let ids = BTreeSet::from_iter(members.iter().map(|member| &member.member_id));
        let pairs = self.group.members.iter().zip(&self.seats);
        pairs.filter(|(member, _)| !ids.contains(&member.member_id)).map(|(_, seat)| seat.clone()).collect()
    }

    pub(super) async fn send_heartbeats(&self, cluster: &Cluster, id: &str) -> Result<(), ClientError> {
        let coordinator = members::coordinator(cluster, id).await?;
        let requests = Vec::from_iter(self.seats.iter().map(|seat| HeartbeatRequest {
            group_id: id.to_owned(),
            generation_id: self.generation,
            member_id: seat.member_id.clone(),
            group_instance_id: seat.group_instance_id.clone(),
        }));
        for some in requests.chunks(HEARTBEATS_AT_ONCE) {
            try_join_all(some.iter().map(|request| coordinator.call(request))).await?;
        }
        Ok(())
    }

    /// A group with members accepts offsets only from one of them.
    pub(super) async fn commit(
        &self,
        cluster: &Cluster,
        id: &str,
        topics: Vec<OffsetCommitRequestTopic>,
    ) -> Result<OffsetCommitResponse, ClientError> {
        let (coordinator, seat) = (members::coordinator(cluster, id).await?, self.seats.first());
        let request = OffsetCommitRequest {
            group_id: id.to_owned(),
            generation_id_or_member_epoch: self.generation,
            member_id: seat.map(|seat| seat.member_id.clone()).unwrap_or_default(),
            group_instance_id: seat.and_then(|seat| seat.group_instance_id.clone()),
            topics,
            ..OffsetCommitRequest::default()
        };
        let version = coordinator.version_of::<OffsetCommitRequest>().map_err(ConnectionError::from)?;
        Ok(coordinator.call_at(&request, version.min(LAST_COMMIT_BY_NAME)).await?)
    }
}

impl Seat<'_> {
    async fn join(&self, member_id: String) -> Result<JoinGroupResponse, String> {
        let mut request = JoinGroupRequest { member_id, ..self.join.clone() };
        let mut response = self.connection.call(&request).await.map_err(text)?;
        if ErrorCode(response.error_code) == ErrorCode::MEMBER_ID_REQUIRED {
            request.member_id = response.member_id;
            response = self.connection.call(&request).await.map_err(text)?;
        }
        checked(response.error_code).map(|()| response)
    }

    async fn sync(
        &self,
        joined: &JoinGroupResponse,
        assignments: &[SyncGroupRequestAssignment],
    ) -> Result<(), String> {
        let request = SyncGroupRequest {
            group_id: self.join.group_id.clone(),
            generation_id: joined.generation_id,
            member_id: joined.member_id.clone(),
            group_instance_id: self.join.group_instance_id.clone(),
            protocol_type: joined.protocol_type.clone(),
            protocol_name: joined.protocol_name.clone(),
            assignments: if joined.member_id == joined.leader { assignments.to_vec() } else { Vec::new() },
        };
        checked(self.connection.call(&request).await.map_err(text)?.error_code)
    }
}
