//! The partitions of a request: all of them are in the request, or in a session (KIP-227) that the request changes.

use std::sync::Arc;

use strait_broker_core::acl::{Operation, ResourceType};
use strait_broker_core::replica::{FetchPosition, FollowerFetch};
use strait_broker_log::FileRange;
use strait_wire::api_key::ApiKey;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::fetch::{
    FetchRequest, FetchResponse, FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint, PartitionData,
};

use super::partition::{FetchTarget, FetchedPartition};
use super::reader::{Follower, Reader};
use crate::request::RequestContext;
use crate::state::fetch_session::{Change, FetchSession, SessionPartition, TopicKey};
use crate::state::partition::Partition;
use crate::state::replication::{BrokerEndpoint, CurrentLeader};
use crate::system::clock::monotonic_ms;

/// First version with topics by id.
const BY_ID: i16 = 13;
/// First version whose responses name the leader (KIP-951).
const WITH_LEADER: i16 = 16;

/// A request with its session.
#[derive(Debug)]
pub(super) struct Fetch {
    pub(super) reader: Reader,
    targets: Vec<FetchTarget>,
    /// None where the client did not request one.
    session: Option<FetchSession>,
    /// Only what changed is answered.
    is_incremental: bool,
}

/// Finds the session of a request and the partitions that it requests.
pub(super) fn fetch(
    context: &RequestContext,
    reader: Reader,
    request: FetchRequest,
) -> Result<Fetch, ErrorCode> {
    let (session_id, session_epoch) = (request.session_id, request.session_epoch);
    let is_by_id = context.version >= BY_ID;
    let change = Change { is_privileged: reader.is_exempt(), ..change(request, is_by_id) };
    let (session, requested, is_incremental) =
        context.node.fetch_sessions.begin(session_id, session_epoch, is_by_id, change)?;
    let targets = requested.into_iter().map(|requested| {
        let partition = find(context, &reader, &requested);
        FetchTarget { requested, partition }
    });
    let mut targets: Vec<FetchTarget> = targets.collect();
    if let Some(follower) = &reader.follower {
        note_progress(follower, &mut targets);
    }
    // As in Kafka those that do not exist are answered last.
    targets.sort_by_key(|target| target.partition.is_err());
    Ok(Fetch { reader, targets, session, is_incremental })
}

/// A follower's fetch offsets acknowledge the records before them, once for each request.
fn note_progress(follower: &Follower, targets: &mut [FetchTarget]) {
    let now_ms = monotonic_ms();
    for target in targets {
        let FetchTarget { requested, partition: Ok(partition) } = target else { continue };
        let position = FetchPosition {
            leader_epoch: requested.current_leader_epoch.max(-1),
            offset: requested.fetch_offset,
            last_epoch: requested.last_fetched_epoch,
            log_start: requested.log_start_offset,
        };
        let fetch = FollowerFetch { replica: follower.id, broker_epoch: follower.broker_epoch, position };
        if let Err(error) = follower.replication.follower_fetched(partition, &fetch, now_ms) {
            target.partition = Err(error);
        }
    }
}

fn change(request: FetchRequest, is_by_id: bool) -> Change {
    let key = |name: String, id| if is_by_id { TopicKey::Id(id) } else { TopicKey::Name(name) };
    let mut change = Change::default();
    for topic in request.topics {
        let topic_key = key(topic.topic, topic.topic_id);
        change.requested.extend(topic.partitions.iter().map(|one| SessionPartition::new(&topic_key, one)));
    }
    for topic in request.forgotten_topics_data {
        let topic_key = key(topic.topic, topic.topic_id);
        change.forgotten.extend(topic.partitions.iter().map(|index| (topic_key.clone(), *index)));
    }
    change
}

fn find(
    context: &RequestContext,
    reader: &Reader,
    requested: &SessionPartition,
) -> Result<Arc<Partition>, ErrorCode> {
    let may_read = |name: &str| match &reader.follower {
        Some(follower) if follower.is_allowed => Ok(()),
        None if context.may(Operation::Read, ResourceType::Topic, name) => Ok(()),
        _ => Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED),
    };
    let topic = match &requested.topic {
        TopicKey::Name(name) => {
            may_read(name)?;
            context.node.topics.by_name(name).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?
        }
        TopicKey::Id(id) => {
            let topic = context.node.topics.by_id(*id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?;
            may_read(&topic.name)?;
            topic
        }
    };
    if reader.follower.is_none() && context.is_sent_away_from(&topic) {
        return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
    }
    topic.partition(requested.index).cloned().ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
}

impl Fetch {
    pub(super) fn targets(&self) -> impl Iterator<Item = &FetchTarget> {
        self.targets.iter()
    }

    pub(super) fn is_empty(&self) -> bool {
        // A session without partitions waits, as in Kafka: its client sends the request again.
        self.targets.is_empty() && self.session.is_none()
    }

    pub(super) fn partitions(&self) -> impl Iterator<Item = &Arc<Partition>> {
        self.targets.iter().filter_map(|target| target.partition.as_ref().ok())
    }

    /// An empty response for a throttled client. An incremental session stays as it is.
    pub(super) fn put_off(self, context: &RequestContext, throttle_time_ms: i32) -> FetchResponse {
        let session = self.session.filter(|_| self.is_incremental);
        let session_id = session.map_or(0, |session| context.node.fetch_sessions.keep(session));
        FetchResponse { session_id, throttle_time_ms, ..Default::default() }
    }

    /// The response with what was read of each partition, in order, and the records that stay in files. Keeps the session
    /// for the next request.
    pub(super) fn respond(
        mut self,
        context: &RequestContext,
        fetched: Vec<FetchedPartition>,
    ) -> (FetchResponse, Vec<FileRange>) {
        let (mut files, mut node_endpoints) = (Vec::new(), Vec::new());
        let mut responses: Vec<FetchableTopicResponse> = Vec::new();
        let mut last: Option<TopicKey> = None;
        for (target, fetched) in self.targets.into_iter().zip(fetched) {
            let mut is_shown = !self.is_incremental;
            if let Some(session) = &mut self.session {
                is_shown |= session.answered(
                    &target.requested,
                    fetched.offsets(),
                    fetched.has_records(),
                    fetched.is_error(),
                );
            }
            if !is_shown {
                continue;
            }
            let size = fetched.size();
            let (mut data, file) = fetched.into_data(target.requested.index);
            if let Ok(partition) = &target.partition {
                match &self.reader.follower {
                    Some(follower) => follower.replication.traffic().sent.count(partition, follower.id, size),
                    None => partition.traffic.read(size),
                }
                name_leader(context, partition, &mut data, &mut node_endpoints);
            }
            context.node.errors.count(ApiKey::FETCH.0, std::iter::once(data.error_code));
            files.extend(file);
            match responses.last_mut().filter(|_| last.as_ref() == Some(&target.requested.topic)) {
                Some(topic) => topic.partitions.push(data),
                None => responses.push(topic_response(&target.requested.topic, data)),
            }
            last = Some(target.requested.topic);
        }
        let session_id = self.session.map_or(0, |session| context.node.fetch_sessions.keep(session));
        (FetchResponse { session_id, responses, node_endpoints, ..Default::default() }, files)
    }
}

/// Tells a client that asked the wrong broker, or in an old epoch, where the leader is.
fn name_leader(
    context: &RequestContext,
    partition: &Partition,
    data: &mut PartitionData,
    endpoints: &mut Vec<NodeEndpoint>,
) {
    let Some(replication) = context.node.replication.get().filter(|_| context.version >= WITH_LEADER) else {
        return;
    };
    let leader = replication.current_leader(partition, ErrorCode(data.error_code), &context.session.listener);
    let Some(CurrentLeader { id, epoch, endpoint: BrokerEndpoint { host, port, rack } }) = leader else {
        return;
    };
    data.current_leader = LeaderIdAndEpoch { leader_id: id, leader_epoch: epoch };
    if endpoints.iter().all(|known| known.node_id != id) {
        endpoints.push(NodeEndpoint { node_id: id, host, port, rack });
    }
}

fn topic_response(key: &TopicKey, data: PartitionData) -> FetchableTopicResponse {
    let partitions = vec![data];
    match key.clone() {
        TopicKey::Name(topic) => FetchableTopicResponse { topic, partitions, ..Default::default() },
        TopicKey::Id(topic_id) => FetchableTopicResponse { topic_id, partitions, ..Default::default() },
    }
}
