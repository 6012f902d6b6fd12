//! Membership in a group of the classic protocol whose members are not consumers. Their metadata and assignments are
//! bytes here.

use std::time::Duration;

use bytes::Bytes;
use strait_wire::codec::{Message, Request};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use strait_wire::message::join_group::{JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse};
use strait_wire::message::leave_group::{LeaveGroupRequest, LeaveGroupResponse, MemberIdentity};
use strait_wire::message::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment, SyncGroupResponse};

use crate::cluster::{Cluster, Coordinator, CoordinatorKey};
use crate::error::{ClientError, check_code};

/// A group, and the identity of the member.
#[derive(Clone, Debug)]
pub struct MembershipConfig {
    pub group: String,
    /// `group.instance.id`: the identity after a restart (KIP-345).
    pub instance: String,
    pub protocol_type: String,
    /// The protocol of all members.
    pub protocol: String,
    /// The coordinator removes a member after this time without a heartbeat.
    pub session_timeout: Duration,
    /// How long a rebalance waits for members to join again.
    pub rebalance_timeout: Duration,
}

/// A new generation of the group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Round {
    pub generation: i32,
    /// For the leader: member ids and metadata of all members, to which it must assign.
    pub to_assign: Option<Vec<(String, Bytes)>>,
}

/// A static member. JoinGroup waits for the other members and blocks the control connection to that broker, so
/// `cluster` should not be shared.
#[derive(Debug)]
pub struct Membership {
    config: MembershipConfig,
    coordinator: Coordinator,
    member_id: String,
    generation: i32,
    /// A join was cancelled, so the group may have this member under an id that it has not told yet.
    is_joining: bool,
}

impl Membership {
    pub fn new(cluster: Cluster, config: MembershipConfig) -> Self {
        let key = CoordinatorKey::Group(config.group.clone());
        let coordinator = Coordinator::new(cluster, key);
        Self { config, coordinator, member_id: String::new(), generation: -1, is_joining: false }
    }

    /// Joins with this metadata, and waits for the other members.
    pub async fn join(&mut self, metadata: Bytes, reason: &str) -> Result<Round, ClientError> {
        let config = &self.config;
        let millis = |duration: Duration| i32::try_from(duration.as_millis()).unwrap_or(i32::MAX);
        let mut request = JoinGroupRequest {
            group_id: config.group.clone(),
            session_timeout_ms: millis(config.session_timeout),
            rebalance_timeout_ms: millis(config.rebalance_timeout),
            member_id: self.member_id.clone(),
            group_instance_id: Some(config.instance.clone()),
            protocol_type: config.protocol_type.clone(),
            protocols: vec![JoinGroupRequestProtocol { name: config.protocol.clone(), metadata }],
            reason: Some(reason.to_owned()),
        };
        let code = |response: &JoinGroupResponse| match ErrorCode(response.error_code) {
            ErrorCode::MEMBER_ID_REQUIRED => Ok(()),
            _ => check_code(response.error_code, None),
        };
        self.is_joining = true;
        let joined =
            self.coordinator.call_unless_replaced(&request, JoinGroupRequest::MAX_VERSION, &code).await;
        self.is_joining = false;
        let mut joined = joined?;
        if ErrorCode(joined.error_code) == ErrorCode::MEMBER_ID_REQUIRED {
            request.member_id = joined.member_id;
            joined =
                self.coordinator.call_unless_replaced(&request, JoinGroupRequest::MAX_VERSION, &code).await?;
            check_code(joined.error_code, None)
                .map_err(|error| ClientError::Broker { api: JoinGroupRequest::KEY, error })?;
        }
        (self.member_id, self.generation) = (joined.member_id, joined.generation_id);
        let is_leader = joined.leader == self.member_id && !joined.skip_assignment;
        let members = joined.members.into_iter().map(|member| (member.member_id, member.metadata));
        Ok(Round { generation: self.generation, to_assign: is_leader.then(|| members.collect()) })
    }

    /// Returns this member's assignment. The leader passes all assignments, by member id.
    pub async fn sync(&self, assignments: Vec<(String, Bytes)>) -> Result<Bytes, ClientError> {
        let assignments = assignments.into_iter();
        let assignments =
            assignments.map(|(member_id, assignment)| SyncGroupRequestAssignment { member_id, assignment });
        let request = SyncGroupRequest {
            group_id: self.config.group.clone(),
            generation_id: self.generation,
            member_id: self.member_id.clone(),
            group_instance_id: Some(self.config.instance.clone()),
            protocol_type: Some(self.config.protocol_type.clone()),
            protocol_name: Some(self.config.protocol.clone()),
            assignments: assignments.collect(),
        };
        let code = |response: &SyncGroupResponse| check_code(response.error_code, None);
        let synced =
            self.coordinator.call_unless_replaced(&request, SyncGroupRequest::MAX_VERSION, &code).await?;
        Ok(synced.assignment)
    }

    /// Sends a heartbeat. The code of an error tells whether the member must join again.
    pub async fn heartbeat(&self) -> Result<(), ClientError> {
        let request = HeartbeatRequest {
            group_id: self.config.group.clone(),
            generation_id: self.generation,
            member_id: self.member_id.clone(),
            group_instance_id: Some(self.config.instance.clone()),
        };
        let code = |response: &HeartbeatResponse| check_code(response.error_code, None);
        self.coordinator.call_unless_replaced(&request, HeartbeatRequest::MAX_VERSION, &code).await.map(drop)
    }

    /// Forgets the member id: the next `join` is that of a new member.
    pub fn forget(&mut self) {
        self.member_id.clear();
        self.generation = -1;
    }

    /// Leaves the group, which rebalances at once instead of after the session timeout.
    pub async fn leave(&mut self, reason: &str) -> Result<(), ClientError> {
        // Without a member id, Kafka removes the member that has the instance id.
        if !std::mem::take(&mut self.is_joining) && self.member_id.is_empty() {
            return Ok(());
        }
        let identity = MemberIdentity {
            member_id: std::mem::take(&mut self.member_id),
            group_instance_id: Some(self.config.instance.clone()),
            reason: Some(reason.to_owned()),
        };
        self.forget();
        let (group_id, member_id) = (self.config.group.clone(), String::new());
        let request = LeaveGroupRequest { group_id, member_id, members: vec![identity] };
        let code = |response: &LeaveGroupResponse| {
            let of_member = response.members.first().map_or(0, |member| member.error_code);
            check_code(if response.error_code == 0 { of_member } else { response.error_code }, None)
        };
        self.coordinator.call_apart(&request, LeaveGroupRequest::MAX_VERSION, code).await.map(drop)
    }
}
