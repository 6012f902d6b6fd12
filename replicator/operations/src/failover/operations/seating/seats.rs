//! Makes a *seat* at the new coordinator for each member of a stable classic group: a member with the same subscription and assignment.
//! The gateway then replaces each client's member id and generation with those of its seat, so the group does not rebalance.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::time::Duration;

use futures_util::future::try_join_all;
use strait_client::{
    ClientConfig, Cluster, Connection, CoordinatorKey, ErrorCode, GroupDescription, GroupMember,
};
use strait_failover::gateways::Use;
use strait_wire::message::join_group::{JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse};
use strait_wire::message::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use tokio::time::sleep;

/// The defaults of Kafka's consumer, for a group whose last JoinGroup no instance has seen.
const SESSION_TIMEOUT_MS: i32 = 45_000;
const REBALANCE_TIMEOUT_MS: i32 = 300_000;
/// A second protocol that no client offers. A coordinator ignores a follower that rejoins with unchanged protocols, but the client may
/// have been the leader, and have rejoined because a topic has new partitions.
const MARK: &str = "strait-seat";
const POLL_INTERVAL: Duration = Duration::from_millis(10);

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

/// Returns the generation, and the member id of each member's seat. The deadline of the move bounds all waits.
pub(super) async fn take(
    cluster: &Cluster,
    id: &str,
    group: &GroupDescription,
    used: Use,
) -> Result<(i32, BTreeMap<String, String>), String> {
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
    let joined = join_together(cluster, id, &seats).await?;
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
    Ok((
        generation,
        seats
            .iter()
            .zip(joined)
            .map(|(seat, joined)| (seat.member.member_id.clone(), joined.member_id))
            .collect(),
    ))
}

/// The first seat joins alone, because each member that arrives during the initial delay would extend it. The others then begin a
/// second rebalance, which ends as soon as the first rejoins.
async fn join_together(
    cluster: &Cluster,
    id: &str,
    seats: &[Seat<'_>],
) -> Result<Vec<JoinGroupResponse>, String> {
    let Some((first, others)) = seats.split_first() else { return Ok(Vec::new()) };
    let alone = first.join(String::new()).await?;
    if others.is_empty() {
        return Ok(vec![alone]);
    }
    let rejoined = async {
        let has_all = |(_, group): &(String, Result<GroupDescription, _>)| {
            group.as_ref().is_ok_and(|group| group.members.len() >= seats.len())
        };
        while !cluster.describe_groups(&[id.to_owned()]).await.map_err(text)?.iter().any(has_all) {
            sleep(POLL_INTERVAL).await;
        }
        first.join(alone.member_id).await
    };
    let (first, others) =
        tokio::try_join!(rejoined, try_join_all(others.iter().map(|seat| seat.join(String::new()))))?;
    Ok([first].into_iter().chain(others).collect())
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
