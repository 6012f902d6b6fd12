//! Reading records, and the leader epochs with which a consumer notices that its log has changed.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::{Bytes, BytesMut};
use strait_failover::gateways::Term;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::RecordData;
use strait_wire::message::fetch::{FetchRequest, FetchResponse, PartitionData};
use strait_wire::message::list_offsets::ListOffsetsRequest;
use strait_wire::message::offset_for_leader_epoch::OffsetForLeaderEpochRequest;

use super::{Call, Outcome, forward};
use crate::library::Library;
use crate::request::Incoming;
use crate::session::{Action, Expected, Session};

/// A response is in memory as a whole, so a client may ask for no more than this. A broker still returns a larger first batch.
const MOST_FETCHED_BYTES: i32 = 8 << 20;
/// The parts of a batch's header that lie before its checksum.
const LENGTH: Range<usize> = 8..12;
const LEADER_EPOCH: Range<usize> = 12..16;
const MAGIC: usize = 16;

/// Translates the leader epoch that a client takes to be the current one. For that of another term, the broker gets one that it cannot
/// have. It then refuses just that partition, and its fetch session stays intact.
fn fence(session: &mut Session, epoch: &mut i32) {
    session.has_earlier_epochs |= session.route.earlier_term_of(*epoch).is_some();
    let real = session.route.real_epoch(*epoch);
    *epoch = if *epoch >= 0 && real < 0 { i32::MAX } else { real };
}

/// The broker takes such an epoch for a later one. The client must hear that it is an earlier one, so that it refreshes its metadata.
fn show_error(session: &Session, error_code: &mut i16) {
    if session.has_earlier_epochs && *error_code == ErrorCode::UNKNOWN_LEADER_EPOCH.0 {
        *error_code = ErrorCode::FENCED_LEADER_EPOCH.0;
    }
}

pub(super) fn fetch(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: FetchRequest = incoming.body()?;
    (request.max_bytes, request.min_bytes) =
        (request.max_bytes.min(MOST_FETCHED_BYTES), request.min_bytes.min(MOST_FETCHED_BYTES));
    for topic in &mut request.topics {
        session.route.real_topic_id(&mut topic.topic_id);
        for partition in &mut topic.partitions {
            fence(session, &mut partition.current_leader_epoch);
            partition.last_fetched_epoch = session.route.real_epoch(partition.last_fetched_epoch);
        }
    }
    request
        .forgotten_topics_data
        .iter_mut()
        .for_each(|topic| session.route.real_topic_id(&mut topic.topic_id));
    let (call, asked) = (Call::of(incoming), session.markers.skip(&mut request, incoming.version()));
    let expected = Expected::new(move |frame, session| {
        let mut response = call.read::<FetchRequest>(frame.clone())?;
        if session.route.term != Term::FIRST {
            show_batches(&mut response, frame, session.route.term);
        }
        if let Some(asked) = asked {
            session.markers.hide(&mut response, asked);
        }
        show(&mut response, session);
        call.reply::<FetchRequest>(&response)
    });
    Ok(Action::Forward(incoming.with_body(&request)?, Some(expected)))
}

fn show(response: &mut FetchResponse, session: &mut Session) {
    for topic in &mut response.responses {
        if topic.partitions.iter().any(|partition| partition.error_code == 0) {
            session.note_topic(&topic.topic, topic.topic_id);
        }
        let exists = topic.partitions.iter().any(|one| one.error_code != ErrorCode::UNKNOWN_TOPIC_ID.0);
        let withheld = exists.then(|| session.route.read_error(&topic.topic, topic.topic_id)).flatten();
        if withheld == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) {
            session.note_withheld();
        }
        let route = &session.route;
        route.show_topic_id(&mut topic.topic_id);
        for partition in &mut topic.partitions {
            show_error(session, &mut partition.error_code);
            route.show_epoch(&mut partition.diverging_epoch.epoch);
            route.show_epoch(&mut partition.current_leader.leader_epoch);
            partition.preferred_read_replica = Some(partition.preferred_read_replica)
                .filter(|replica| *replica >= 0 && session.brokers.has_address(*replica))
                .unwrap_or(-1);
            session.brokers.show(&mut partition.preferred_read_replica);
            session.brokers.show(&mut partition.current_leader.leader_id);
            if let Some(ErrorCode(error_code)) = withheld {
                let partition_index = partition.partition_index;
                *partition = PartitionData {
                    partition_index,
                    error_code,
                    high_watermark: -1,
                    records: Some(RecordData::default()),
                    ..Default::default()
                };
            }
        }
    }
    response
        .node_endpoints
        .retain_mut(|node| session.brokers.show_address(&mut node.node_id, &mut node.host, &mut node.port));
}

/// Changes the leader epoch in the header of each batch. The response lets go of its slices of `frame` for that time, so that the frame
/// can be changed where it lies.
fn show_batches(response: &mut FetchResponse, frame: Bytes, term: Term) {
    let partitions = response.responses.iter_mut().flat_map(|topic| &mut topic.partitions);
    let slices =
        partitions.flat_map(|partition| partition.records.iter_mut().flat_map(|records| &mut records.slices));
    let places = Vec::from_iter(slices.filter(|slice| !slice.is_empty()).map(|slice| {
        let start = slice.as_ptr().addr() - frame.as_ptr().addr();
        (start..start + std::mem::take(slice).len(), slice)
    }));
    if places.is_empty() {
        return;
    }
    let mut frame = BytesMut::from(frame);
    places.iter().for_each(|(place, _)| show_epochs(&mut frame[place.clone()], term));
    let frame = frame.freeze();
    places.into_iter().for_each(|(place, slice)| *slice = frame.slice(place));
}

/// The last batch may be cut off, and the messages of older formats have no epoch.
fn show_epochs(mut batches: &mut [u8], term: Term) {
    let number = |bytes: &[u8]| bytes.first_chunk().map_or(-1, |bytes| i32::from_be_bytes(*bytes));
    while let Some(&magic) = batches.get(MAGIC) {
        if magic == 2 {
            let epoch = term.show_epoch(number(&batches[LEADER_EPOCH]));
            batches[LEADER_EPOCH].copy_from_slice(&epoch.to_be_bytes());
        }
        let Ok(length) = usize::try_from(number(&batches[LENGTH])) else { return };
        batches = batches.get_mut(LENGTH.end + length..).unwrap_or_default();
    }
}

/// The timestamp with which ListOffsets asks for the end of a partition.
const LATEST: i64 = -1;

pub(super) fn list_offsets(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: ListOffsetsRequest = incoming.body()?;
    request
        .topics
        .iter_mut()
        .flat_map(|topic| &mut topic.partitions)
        .for_each(|partition| fence(session, &mut partition.current_leader_epoch));
    let (restarts, mut ends) =
        (&session.route.arrival.restarts, BTreeMap::<String, BTreeMap<i32, i64>>::new());
    // sarama discards a committed offset that lies beyond the end, and kafka-go cannot open a reader there.
    for topic in request.topics.iter().filter(|_| session.library != Library::Other) {
        for index in
            topic.partitions.iter().filter(|one| one.timestamp == LATEST).map(|one| one.partition_index)
        {
            if let Some(end) = restarts.end_for(incoming.client_id(), (&topic.name, index), session.now_ms) {
                ends.entry(topic.name.clone()).or_default().insert(index, end);
            }
        }
    }
    forward(incoming, &request, move |response, session| {
        for topic in &mut response.topics {
            for partition in &mut topic.partitions {
                show_error(session, &mut partition.error_code);
                session.route.show_epoch(&mut partition.leader_epoch);
                if let Some(end) = ends.get(&topic.name).and_then(|ends| ends.get(&partition.partition_index))
                {
                    partition.offset = partition.offset.min(*end);
                }
            }
        }
    })
}

/// A consumer asks where the epoch of its last record ends. After a planned switch, nothing of an earlier term is missing. After a
/// failover, that term ends at the cut. The broker is still asked, because it decides whether the client may know.
pub(super) fn offset_for_leader_epoch(incoming: &Incoming, session: &mut Session) -> Outcome {
    let (mut request, mut earlier) =
        (incoming.body::<OffsetForLeaderEpochRequest>()?, BTreeMap::<String, BTreeMap<_, _>>::new());
    for topic in &mut request.topics {
        let mut of_topic = BTreeMap::new();
        for partition in &mut topic.partitions {
            fence(session, &mut partition.current_leader_epoch);
            if let Some(term) = session.route.earlier_term_of(partition.leader_epoch) {
                let end = session.route.arrival.end_of(term, &topic.topic, partition.partition);
                of_topic.insert(partition.partition, (partition.leader_epoch, end.unwrap_or(i64::MAX)));
            }
            partition.leader_epoch = session.route.real_epoch(partition.leader_epoch);
        }
        earlier.entry(topic.topic.clone()).or_default().extend(of_topic);
    }
    forward(incoming, &request, move |response, session| {
        for topic in &mut response.topics {
            for partition in &mut topic.partitions {
                show_error(session, &mut partition.error_code);
                match earlier
                    .get(&topic.topic)
                    .and_then(|ends| ends.get(&partition.partition))
                    .filter(|_| partition.error_code == 0)
                {
                    Some(end) => (partition.leader_epoch, partition.end_offset) = *end,
                    None => session.route.show_epoch(&mut partition.leader_epoch),
                }
            }
        }
    })
}
