//! Joining a group: JoinGroup and SyncGroup. One member, the leader, assigns the partitions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use strait_wire::error_code::ErrorCode;
use strait_wire::message::join_group::{JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse};
use strait_wire::message::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};

use super::membership::Group;
use super::protocol;
use crate::cluster::TopicPartition;
use crate::config::ClientConfig;
use crate::connection::{Call, Connection};
use crate::consumer::assignor::{Counts, Member, Strategy};
use crate::consumer::error::ConsumerError;
use crate::error::{BrokerError, ClientError};
use crate::retry::{Attempts, is_retriable, is_retriable_code};

/// The protocol type of consumers.
const CONSUMER: &str = "consumer";
/// How much later than the rebalance timeout a response may arrive.
const GRACE: Duration = Duration::from_secs(5);

/// The subscription and the state of this member.
#[derive(Clone, Debug)]
pub(crate) struct JoinContext {
    pub(crate) topics: BTreeSet<String>,
    pub(crate) owned: BTreeSet<TopicPartition>,
    pub(crate) generation: i32,
    pub(crate) reason: String,
}

/// The assignment of this member.
#[derive(Debug)]
pub(crate) struct JoinResult {
    pub(crate) assignment: BTreeSet<TopicPartition>,
    /// The partition counts of the group's topics, if this member is the leader.
    pub(crate) counts: Option<Counts>,
}

/// Why an attempt to join failed.
enum JoinError {
    /// To be retried, at once or after a pause.
    Retriable {
        pause: bool,
    },
    Final(ConsumerError),
}

impl From<ConsumerError> for JoinError {
    fn from(error: ConsumerError) -> Self {
        Self::Final(error)
    }
}

impl From<ClientError> for JoinError {
    fn from(error: ClientError) -> Self {
        match is_retriable(&error)
            || matches!(error, ClientError::Bootstrap { .. } | ClientError::Deadline { .. })
        {
            true => Self::Retriable { pause: true },
            false => Self::Final(error.into()),
        }
    }
}

/// Joins, with retries until it succeeds or fails with a final error.
pub(crate) async fn join(group: Arc<Group>, context: JoinContext) -> Result<JoinResult, ConsumerError> {
    let mut attempts = Attempts::within(Duration::MAX / 4);
    loop {
        match group.try_join(&context).await {
            Ok(joined) => return Ok(joined),
            Err(JoinError::Final(error)) => return Err(error),
            Err(JoinError::Retriable { pause: false }) => {}
            Err(JoinError::Retriable { pause: true }) => {
                attempts.pause().await;
            }
        }
    }
}

impl Group {
    async fn try_join(&self, context: &JoinContext) -> Result<JoinResult, JoinError> {
        let connection = self.coordinator.connect_with(|node| self.open_join_connection(node)).await?;
        let joined = self.call(&connection, &self.join_request(context)?).await?;
        self.check(ErrorCode(joined.error_code), &joined.member_id).await?;
        let strategy = joined.protocol_name.as_deref().and_then(Strategy::named);
        let unknown = || ConsumerError::Protocol {
            reason: format!(
                "the group selected the unknown partition assignment strategy {:?}",
                joined.protocol_name
            ),
        };
        let strategy = strategy.ok_or_else(unknown)?;
        let (assignments, counts) = match joined.leader == joined.member_id {
            true => self.assign(strategy, &joined).await?,
            false => (Vec::new(), None),
        };
        let request = SyncGroupRequest {
            group_id: self.id.clone(),
            generation_id: joined.generation_id,
            member_id: joined.member_id.clone(),
            group_instance_id: self.instance_id.clone(),
            protocol_type: Some(CONSUMER.to_owned()),
            protocol_name: joined.protocol_name.clone(),
            assignments,
        };
        let synced = self.call(&connection, &request).await?;
        self.check(ErrorCode(synced.error_code), &joined.member_id).await?;
        let assignment = protocol::assigned(synced.assignment)?;
        self.on_joined(joined.generation_id, joined.member_id);
        Ok(JoinResult { assignment, counts })
    }

    fn join_request(&self, context: &JoinContext) -> Result<JoinGroupRequest, ConsumerError> {
        let member_id = self.state().member_id.clone();
        let member = Member {
            id: member_id.clone(),
            instance_id: None,
            topics: context.topics.clone(),
            owned: context.owned.iter().cloned().collect(),
            generation: context.generation,
        };
        let strategies = self.config.partition_assignment_strategy.iter();
        let protocols = strategies.map(|strategy| {
            let metadata = protocol::subscription(*strategy, &member)?;
            Ok(JoinGroupRequestProtocol { name: strategy.name().to_owned(), metadata })
        });
        Ok(JoinGroupRequest {
            group_id: self.id.clone(),
            session_timeout_ms: self.config.session_timeout_ms.value(),
            rebalance_timeout_ms: self.config.max_poll_interval_ms,
            member_id,
            group_instance_id: self.instance_id.clone(),
            protocol_type: CONSUMER.to_owned(),
            protocols: protocols.collect::<Result<_, ConsumerError>>()?,
            reason: Some(context.reason.clone()),
        })
    }

    /// Assigns the partitions to all members, as the leader.
    async fn assign(
        &self,
        strategy: Strategy,
        joined: &JoinGroupResponse,
    ) -> Result<(Vec<SyncGroupRequestAssignment>, Option<Counts>), JoinError> {
        let members = joined.members.iter().map(|member| {
            let instance = member.group_instance_id.clone();
            protocol::member(strategy, &member.member_id, instance, member.metadata.clone())
        });
        let members: Vec<Member> = members.collect::<Result<_, _>>()?;
        let counts = self.counts(&members).await?;
        if joined.skip_assignment {
            return Ok((Vec::new(), Some(counts)));
        }
        let assignments = strategy.assign(&members, &counts).into_iter().map(|(member_id, partitions)| {
            let assignment = protocol::assignment(&partitions)?;
            Ok(SyncGroupRequestAssignment { member_id, assignment })
        });
        Ok((assignments.collect::<Result<_, ConsumerError>>()?, Some(counts)))
    }

    async fn counts(&self, members: &[Member]) -> Result<Counts, ClientError> {
        let topics: BTreeSet<&String> = members.iter().flat_map(|member| &member.topics).collect();
        let topics: Vec<String> = topics.into_iter().cloned().collect();
        let metadata = match self.config.allow_auto_create_topics {
            true => self.cluster.refresh_or_create(&topics).await?,
            false => self.cluster.refresh(Some(&topics)).await?,
        };
        Ok(counts_of(&metadata, topics.iter()))
    }

    /// Handles the error code of JoinGroup or SyncGroup.
    async fn check(&self, code: ErrorCode, member_id: &str) -> Result<(), JoinError> {
        match code {
            ErrorCode::NONE => return Ok(()),
            ErrorCode::MEMBER_ID_REQUIRED => {
                member_id.clone_into(&mut self.state().member_id);
                return Err(JoinError::Retriable { pause: false });
            }
            ErrorCode::UNKNOWN_MEMBER_ID => self.state().reset(true),
            ErrorCode::ILLEGAL_GENERATION => self.state().reset(false),
            ErrorCode::REBALANCE_IN_PROGRESS => return Err(JoinError::Retriable { pause: false }),
            ErrorCode::NOT_COORDINATOR | ErrorCode::COORDINATOR_NOT_AVAILABLE => {
                self.coordinator.forget().await
            }
            code if is_retriable_code(code) => {}
            code => return Err(JoinError::Final(self.refused(BrokerError { code, message: None }))),
        }
        Err(JoinError::Retriable { pause: true })
    }

    async fn call<R: Call>(&self, connection: &Connection, request: &R) -> Result<R::Response, ClientError> {
        let response = connection.call(request).await;
        if let Err(error) = &response {
            tracing::debug!(group = self.id, api = %R::KEY, %error, "request to the coordinator failed");
            *self.join_connection.lock().await = None;
            self.coordinator.forget().await;
        }
        Ok(response?)
    }

    async fn open_join_connection(&self, node: i32) -> Result<Connection, ClientError> {
        let mut current = self.join_connection.lock().await;
        if let Some((_, open)) = current.as_ref().filter(|(id, open)| *id == node && !open.is_closed()) {
            return Ok(open.clone());
        }
        let metadata = self.cluster.metadata().await;
        let broker = metadata.brokers.get(&node).ok_or(ClientError::UnknownBroker { id: node })?;
        let known = self.cluster.config();
        let longest = Duration::from_millis(self.config.max_poll_interval_ms.unsigned_abs().into()) + GRACE;
        let request_timeout = known.request_timeout.max(longest);
        let connection =
            Connection::open(&ClientConfig { request_timeout, ..known.clone() }, &broker.address()).await?;
        *current = Some((node, connection.clone()));
        Ok(connection)
    }
}

/// The partition counts of topics.
pub(crate) fn counts_of<'a>(
    metadata: &crate::cluster::Metadata,
    topics: impl Iterator<Item = &'a String>,
) -> Counts {
    let counted = topics.filter_map(|name| {
        let count = i32::try_from(metadata.topics.get(name)?.partitions.len()).ok()?;
        (count > 0).then(|| (name.clone(), count))
    });
    counted.collect::<BTreeMap<_, _>>()
}
