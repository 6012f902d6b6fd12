//! The state of a member, its heartbeats, and leaving the group.

use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::Duration;

use strait_wire::codec::Message;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use strait_wire::message::leave_group::{LeaveGroupRequest, LeaveGroupResponse, MemberIdentity};
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::cluster::{Cluster, Coordinator, CoordinatorKey};
use crate::connection::Connection;
use crate::consumer::config::ConsumerConfig;
use crate::consumer::error::ConsumerError;
use crate::consumer::record::ConsumerGroupMetadata;
use crate::error::{BrokerError, ClientError, check_code};
use crate::sync::lock;

/// From this version on a request has a list of members.
const MEMBERS_VERSION: i16 = 3;

/// The state of this member.
#[derive(Debug)]
pub(crate) struct MemberState {
    /// -1 outside of a generation.
    pub(crate) generation: i32,
    pub(crate) member_id: String,
    pub(crate) joined: bool,
    /// Why the next `poll` must join again.
    pub(crate) rejoin: Option<String>,
    /// The member was removed: its partitions may be assigned to others.
    pub(crate) lost: bool,
    /// An error after which every `poll` fails.
    pub(crate) fatal: Option<ConsumerError>,
    pub(crate) last_poll: Instant,
    last_heartbeat: Instant,
}

impl MemberState {
    /// Whether the member is joining the generation after this one, or has joined it. The coordinator then refuses this generation,
    /// although the member still belongs to the group.
    pub(super) fn is_rebalancing_from(&self, generation: i32) -> bool {
        self.generation >= 0 && (!self.joined || self.generation != generation)
    }

    /// The member was removed, or has left.
    pub(crate) fn reset(&mut self, forget_id: bool) {
        self.lost |= self.generation >= 0;
        (self.generation, self.joined) = (-1, false);
        if forget_id {
            self.member_id.clear();
        }
    }

    /// The same, and the next `poll` joins again.
    pub(crate) fn reset_and_rejoin(&mut self, reason: &str, forget_id: bool) {
        self.reset(forget_id);
        self.rejoin.get_or_insert_with(|| reason.to_owned());
    }
}

/// A group with this consumer as a member.
#[derive(Debug)]
pub(crate) struct Group {
    pub(crate) id: String,
    pub(crate) instance_id: Option<String>,
    pub(crate) config: ConsumerConfig,
    pub(crate) cluster: Cluster,
    pub(crate) coordinator: Coordinator,
    /// For JoinGroup and SyncGroup, which wait for other members and would delay all other requests.
    pub(crate) join_connection: tokio::sync::Mutex<Option<(i32, Connection)>>,
    state: Mutex<MemberState>,
    /// Wakes `poll` after a change of the state.
    pub(crate) changed: Notify,
}

impl Group {
    pub(crate) fn new(cluster: Cluster, config: &ConsumerConfig, id: &str) -> Arc<Self> {
        let now = Instant::now();
        let state = MemberState {
            generation: -1,
            member_id: String::new(),
            joined: false,
            rejoin: Some("it is new".to_owned()),
            lost: false,
            fatal: None,
            last_poll: now,
            last_heartbeat: now,
        };
        Arc::new(Self {
            id: id.to_owned(),
            instance_id: config.group_instance_id.clone(),
            config: config.clone(),
            coordinator: Coordinator::new(cluster.clone(), CoordinatorKey::Group(id.to_owned())),
            cluster,
            join_connection: tokio::sync::Mutex::default(),
            state: Mutex::new(state),
            changed: Notify::new(),
        })
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, MemberState> {
        lock(&self.state)
    }

    pub(crate) fn metadata(&self) -> ConsumerGroupMetadata {
        let state = self.state();
        ConsumerGroupMetadata {
            group_id: self.id.clone(),
            generation_id: state.generation,
            member_id: state.member_id.clone(),
            group_instance_id: self.instance_id.clone(),
        }
    }

    /// The next `poll` joins again.
    pub(crate) fn request_rejoin(&self, reason: &str) {
        self.state().rejoin.get_or_insert_with(|| reason.to_owned());
        self.changed.notify_one();
    }

    pub(crate) fn refused(&self, error: BrokerError) -> ConsumerError {
        ConsumerError::Group { group: self.id.clone(), error }
    }

    /// Sends a heartbeat, or leaves the group when `max.poll.interval.ms` has passed.
    async fn heartbeat(&self) {
        let (generation, is_overdue) = {
            let state = self.state();
            if !state.joined {
                return;
            }
            let longest = Duration::from_millis(self.config.max_poll_interval_ms.unsigned_abs().into());
            (state.generation, state.last_poll.elapsed() > longest)
        };
        if is_overdue {
            tracing::warn!(
                group = self.id,
                "the time since the last poll exceeded max.poll.interval.ms; the consumer is leaving the group until its next poll"
            );
            self.leave("consumer poll timeout has expired.").await;
            return;
        }
        let ConsumerGroupMetadata { group_id, generation_id, member_id, group_instance_id } = self.metadata();
        let request = HeartbeatRequest { group_id, generation_id, member_id, group_instance_id };
        let code = |response: &HeartbeatResponse| check_code(response.error_code, None);
        let outcome = self.coordinator.call_once(&request, HeartbeatRequest::MAX_VERSION, &code).await;
        let mut state = self.state();
        if state.generation == generation && state.joined {
            self.on_heartbeat(&mut state, outcome.err());
        }
    }

    fn on_heartbeat(&self, state: &mut MemberState, error: Option<ClientError>) {
        let Some(error) = error else {
            state.last_heartbeat = Instant::now();
            return;
        };
        let code = match &error {
            ClientError::Broker { error, .. } => error.code,
            _ => ErrorCode::NETWORK_EXCEPTION,
        };
        match code {
            ErrorCode::REBALANCE_IN_PROGRESS => {
                state.last_heartbeat = Instant::now();
                state.rejoin.get_or_insert_with(|| "group is already rebalancing".to_owned());
            }
            ErrorCode::ILLEGAL_GENERATION => state.reset_and_rejoin("encountered ILLEGAL_GENERATION", false),
            ErrorCode::UNKNOWN_MEMBER_ID => state.reset_and_rejoin("encountered UNKNOWN_MEMBER_ID", true),
            ErrorCode::FENCED_INSTANCE_ID | ErrorCode::GROUP_AUTHORIZATION_FAILED => {
                state.fatal = Some(self.refused(BrokerError { code, message: None }));
            }
            _ => {
                tracing::debug!(group = self.id, %error, "the consumer's heartbeat to the group coordinator failed")
            }
        }
        self.changed.notify_one();
    }

    /// Leaves the group. Static members only stop their heartbeats, so that they can return.
    pub(crate) async fn leave(&self, reason: &str) {
        let member_id = {
            let mut state = self.state();
            let member_id = std::mem::take(&mut state.member_id);
            state.reset_and_rejoin(reason, true);
            member_id
        };
        if member_id.is_empty() || self.instance_id.is_some() {
            return;
        }
        if let Err(error) = self.send_leave(member_id, reason).await {
            tracing::debug!(group = self.id, %error, "the LeaveGroup request failed");
        }
    }

    async fn send_leave(&self, member_id: String, reason: &str) -> Result<(), ClientError> {
        let version = self.coordinator.connection().await?.version_of::<LeaveGroupRequest>();
        let version = version.map_err(crate::error::ConnectionError::from)?;
        let identity = MemberIdentity {
            member_id: member_id.clone(),
            group_instance_id: None,
            reason: Some(reason.to_owned()),
        };
        let (member_id, members) = match version {
            MEMBERS_VERSION.. => (String::new(), vec![identity]),
            _ => (member_id, Vec::new()),
        };
        let request = LeaveGroupRequest { group_id: self.id.clone(), member_id, members };
        let code = |response: &LeaveGroupResponse| check_code(response.error_code, None);
        self.coordinator.call_once(&request, version, &code).await.map(drop)
    }
}

/// Sends heartbeats until the group is dropped.
pub(crate) async fn send_heartbeats(group: Weak<Group>, interval: Duration) {
    loop {
        tokio::time::sleep(interval).await;
        let Some(group) = group.upgrade() else { return };
        group.heartbeat().await;
        let elapsed = group.state().last_heartbeat.elapsed();
        if elapsed
            > Duration::from_millis(group.config.session_timeout_ms.value().max(0).unsigned_abs().into())
        {
            // The coordinator may have moved.
            group.coordinator.forget().await;
        }
    }
}

impl Group {
    pub(crate) fn interval(&self) -> Duration {
        // At least 1: 0 would be a busy loop.
        Duration::from_millis(self.config.heartbeat_interval_ms.value().max(1).unsigned_abs().into())
    }

    /// The member has joined a new generation.
    pub(crate) fn on_joined(&self, generation: i32, member_id: String) {
        let mut state = self.state();
        (state.generation, state.member_id, state.joined) = (generation, member_id, true);
        (state.lost, state.last_heartbeat) = (false, Instant::now());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_that_joins_again_was_not_removed() {
        let now = Instant::now();
        for (generation, joined, expected) in
            [(3, true, false), (3, false, true), (4, true, true), (-1, false, false)]
        {
            let state = MemberState {
                generation,
                member_id: "member".to_owned(),
                joined,
                rejoin: None,
                lost: false,
                fatal: None,
                last_poll: now,
                last_heartbeat: now,
            };
            assert_eq!(state.is_rebalancing_from(3), expected, "{state:?}");
        }
    }
}
