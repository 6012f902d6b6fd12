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

use super::partition::{self, Budget, FetchTarget, FetchedPartition};
use super::reader::{Follower, Reader};
use crate::request::RequestContext;
use crate::state::fetch_session::{Begun, Change, FetchSession, FoundTopic, SessionPartition, TopicKey};
use crate::state::partition::{Partition, Waiter, Waiting};
use crate::state::replication::{BrokerEndpoint, CurrentLeader};
use crate::system::clock::monotonic_ms;

/// First version with topics by id.
const BY_ID: i16 = 13;
/// First version whose responses name the leader (KIP-951).
const WITH_LEADER: i16 = 16;

/// What was read of each partition, in the order of the response.
pub(super) type Fetched = Vec<(FetchTarget, FetchedPartition)>;

/// A request with its session.
#[derive(Debug)]
pub(super) struct Fetch {
    pub(super) reader: Reader,
    /// All partitions, or none if the session says which of them have news.
    targets: Option<Vec<FetchTarget>>,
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
    let begun = context.node.fetch_sessions.begin(session_id, session_epoch, is_by_id, change)?;
    let (requested, session, is_incremental) = match begun {
        Begun::Alone(requested) => (requested, None, false),
        Begun::First(session) => (session.partitions(), Some(session), false),
        Begun::Incremental(mut session) if reader.needs_only_news(context) => {
            session.find_topics(|key| find_topic(context, &reader, key));
            return Ok(Fetch { reader, targets: None, session: Some(session), is_incremental: true });
        }
        Begun::Incremental(session) => (session.partitions(), Some(session), true),
    };
    let targets = requested.into_iter().map(|requested| {
        let partition = find(context, &reader, &requested);
        FetchTarget { requested, partition }
    });
    let mut targets: Vec<FetchTarget> = targets.collect();
    if let Some(follower) = &reader.follower {
        note_progress(follower, &mut targets);
    }
    Ok(Fetch { reader, targets: Some(targets), session, is_incremental })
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
    let key = |name: String, id| if is_by_id { TopicKey::Id(id) } else { TopicKey::Name(name.into()) };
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
    let topic = find_topic(context, reader, &requested.topic)?;
    topic.partition(requested.index).cloned().ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
}

fn find_topic(context: &RequestContext, reader: &Reader, key: &TopicKey) -> FoundTopic {
    let may_read = |name: &str| match &reader.follower {
        Some(follower) if follower.is_allowed => Ok(()),
        None if context.may(Operation::Read, ResourceType::Topic, name) => Ok(()),
        _ => Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED),
    };
    let topic = match key {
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
    Ok(topic)
}

impl Fetch {
    /// Reads the partitions within the budget.
    pub(super) fn read(&mut self, context: &RequestContext, budget: &mut Budget) -> Fetched {
        let mut fetched = Fetched::with_capacity(self.targets.as_ref().map_or(0, Vec::len));
        let mut read = |target: FetchTarget| {
            let read = partition::read(context, &target, &self.reader, budget);
            fetched.push((target, read));
            budget.has_room()
        };
        if let Some(targets) = &self.targets {
            targets.iter().for_each(|target| _ = read(target.clone()));
        } else if let Some(session) = &mut self.session {
            session.read_news(|requested, found| {
                let partition = found.cloned().map_or_else(|| find(context, &self.reader, requested), Ok);
                read(FetchTarget { requested: requested.clone(), partition })
            });
        }
        // As in Kafka those that do not exist are answered last.
        if fetched.iter().any(|(target, _)| target.partition.is_err()) {
            fetched.sort_by_key(|(target, _)| target.partition.is_err());
        }
        fetched
    }

    pub(super) fn is_empty(&self) -> bool {
        self.targets.as_ref().is_some_and(Vec::is_empty)
    }

    /// A waiter that each change of a partition wakes, for as long as the second value lives.
    pub(super) fn watch(&self) -> (Arc<Waiter>, Vec<Waiting>) {
        let waiter = self.session.as_ref().map_or_else(Arc::default, |session| Arc::clone(session.waiter()));
        let partitions = self.targets.iter().flatten().filter_map(|target| target.partition.as_ref().ok());
        let waiting = partitions.map(|partition| partition.wait(&waiter)).collect();
        (waiter, waiting)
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
        fetched: Fetched,
    ) -> (FetchResponse, Vec<FileRange>) {
        let (mut files, mut node_endpoints) = (Vec::new(), Vec::new());
        let mut responses: Vec<FetchableTopicResponse> = Vec::new();
        let mut last: Option<TopicKey> = None;
        for (target, fetched) in fetched {
            let mut is_shown = !self.is_incremental;
            if let Some(session) = &mut self.session {
                is_shown |= session.answered(&target.requested, fetched.answer(&target.requested));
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
    match key {
        TopicKey::Name(name) => {
            FetchableTopicResponse { topic: name.to_string(), partitions, ..Default::default() }
        }
        TopicKey::Id(id) => FetchableTopicResponse { topic_id: *id, partitions, ..Default::default() },
    }
}
