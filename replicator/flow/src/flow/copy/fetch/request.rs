//! Fetch requests as they are sent.

use std::collections::BTreeMap;

use strait_client::{Connection, ConnectionError};
use strait_replicator_core::copy::FetchPosition;
use strait_replicator_core::copy::fetch_session::SessionRequest;
use strait_wire::ids::Uuid;
use strait_wire::message::fetch::{FetchPartition, FetchRequest, FetchResponse, FetchTopic, ForgottenTopic};

use crate::configuration::Isolation;
use crate::flow::assignment::Assignment;
use crate::flow::copy::CopyTask;

/// From this version on topics travel by id.
const TOPIC_ID_VERSION: i16 = 13;
/// From this version on the source compares leader epochs (KIP-595).
const FETCHED_EPOCH_VERSION: i16 = 12;
/// Id and epoch that ask the broker to keep no session (KIP-227).
const NO_SESSION: (i32, i32) = (0, -1);

/// Whether the broker is certain to serve the partitions of a session in turn when responses are full. Before Kafka 3.0, it can prefer
/// the same ones for ever (KAFKA-12330).
pub(super) fn serves_in_turn(connection: &Connection) -> bool {
    connection.version_of::<FetchRequest>().is_ok_and(|version| version >= TOPIC_ID_VERSION)
}

/// A partition in a fetch.
pub(super) struct Asked {
    pub(super) index: usize,
    pub(super) position: FetchPosition,
    pub(super) max_bytes: usize,
}

/// A fetch, with partitions by their indexes.
pub(super) struct Fetch {
    session: (i32, i32),
    /// A broker serves them in this order.
    partitions: Vec<Asked>,
    forget: Vec<usize>,
    max_wait_ms: i32,
    max_bytes: usize,
}

impl Fetch {
    pub(super) fn of_session(
        request: SessionRequest,
        max_wait_ms: i32,
        max_bytes: usize,
        partition_bytes: impl Fn(usize, i64) -> usize,
    ) -> Self {
        let asked = |(index, position): (usize, FetchPosition)| Asked {
            index,
            position,
            max_bytes: partition_bytes(index, position.fetch_offset),
        };
        let partitions = request.add.into_iter().map(asked).collect();
        let session = (request.session_id, request.session_epoch);
        Self { session, partitions, forget: request.forget, max_wait_ms, max_bytes }
    }

    pub(super) fn without_session(partitions: Vec<Asked>, max_bytes: usize) -> Self {
        Self { session: NO_SESSION, partitions, forget: Vec::new(), max_wait_ms: 0, max_bytes }
    }
}

impl CopyTask {
    pub(super) fn send_fetch(
        &mut self,
        broker: i32,
        connection: &Connection,
        fetch: &Fetch,
    ) -> impl Future<Output = Result<FetchResponse, ConnectionError>> + use<> {
        let highest = connection.version_of::<FetchRequest>().unwrap_or(4);
        let version = if self.has_topic_without_id { highest.min(TOPIC_ID_VERSION - 1) } else { highest };
        let request = FetchRequest {
            max_wait_ms: fetch.max_wait_ms,
            min_bytes: 1,
            max_bytes: i32::try_from(fetch.max_bytes).unwrap_or(i32::MAX),
            isolation_level: i8::from(self.context.flow.isolation == Isolation::ReadCommitted),
            rack_id: self.rack_for(broker, self.now_ms()),
            session_id: fetch.session.0,
            session_epoch: fetch.session.1,
            topics: self.topics(&fetch.partitions, version),
            forgotten_topics_data: self.forgotten(&fetch.forget, version),
            ..FetchRequest::default()
        };
        let pending = connection.submit(&request, version);
        let timer = self.traffic.fetches.start_timer();
        async move {
            let _observed_when_dropped = timer;
            pending?.while_transferring().await
        }
    }

    fn assignment_of(&self, index: usize) -> Option<&Assignment> {
        Some(&self.copied.get(index)?.as_ref()?.assignment)
    }

    /// Topics in the order of their first partitions.
    fn topics(&self, partitions: &[Asked], version: i16) -> Vec<FetchTopic> {
        let (mut topics, mut places) = (Vec::new(), BTreeMap::<&str, usize>::new());
        for Asked { index, position, max_bytes } in partitions {
            let Some(assignment) = self.assignment_of(*index) else { continue };
            let place = *places.entry(&assignment.name.topic).or_insert_with(|| {
                let (topic, topic_id) = name_or_id(assignment, version);
                topics.push(FetchTopic { topic, topic_id, partitions: Vec::new() });
                topics.len() - 1
            });
            topics[place].partitions.push(FetchPartition {
                partition: assignment.name.partition,
                current_leader_epoch: position.current_leader_epoch,
                last_fetched_epoch: if version >= FETCHED_EPOCH_VERSION {
                    position.last_fetched_epoch
                } else {
                    -1
                },
                fetch_offset: position.fetch_offset,
                partition_max_bytes: i32::try_from(*max_bytes).unwrap_or(i32::MAX),
                ..FetchPartition::default()
            });
        }
        topics
    }

    fn forgotten(&self, indexes: &[usize], version: i16) -> Vec<ForgottenTopic> {
        let mut topics: BTreeMap<&str, ForgottenTopic> = BTreeMap::new();
        for assignment in indexes.iter().filter_map(|index| self.assignment_of(*index)) {
            let topic = topics.entry(&assignment.name.topic).or_insert_with(|| {
                let (topic, topic_id) = name_or_id(assignment, version);
                ForgottenTopic { topic, topic_id, ..ForgottenTopic::default() }
            });
            topic.partitions.push(assignment.name.partition);
        }
        topics.into_values().collect()
    }
}

fn name_or_id(assignment: &Assignment, version: i16) -> (String, Uuid) {
    match version >= TOPIC_ID_VERSION {
        true => (String::new(), assignment.source.topic_id),
        false => (assignment.name.topic.clone(), Uuid::ZERO),
    }
}
