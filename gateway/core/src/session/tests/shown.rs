//! Clients see one cluster, whichever brokers and topics stand behind it.

use strait_wire::batch::{Entry, closed_batches};
use strait_wire::message::consumer_group_heartbeat::{
    Assignment, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, TopicPartitions,
};
use strait_wire::message::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResponse, DescribeConfigsResult,
};
use strait_wire::message::find_coordinator::{FindCoordinatorRequest, FindCoordinatorResponse};
use strait_wire::message::metadata::MetadataRequestTopic;

use super::*;

const LARGE_ID: i32 = 1_685_982_883;

/// Clients know the broker with the large id as broker 2.
fn renumbered() -> Session {
    let session = session();
    session.brokers.renumber([(LARGE_ID, 2)].into(), &[LARGE_ID].into(), &[].into());
    session
}

#[test]
fn a_broker_has_its_shown_id_wherever_it_is_named() {
    let mut answer = metadata();
    (answer.brokers[0].node_id, answer.controller_id) = (LARGE_ID, LARGE_ID);
    let partition = &mut answer.topics[0].partitions[0];
    (partition.leader_id, partition.replica_nodes, partition.isr_nodes) =
        (LARGE_ID, vec![7, LARGE_ID], vec![LARGE_ID]);
    let shown = exchange(&mut renumbered(), &MetadataRequest::default(), 12, &answer).response;
    let (broker, partition) = (&shown.brokers[0], &shown.topics[0].partitions[0]);
    assert_eq!((broker.node_id, broker.port, shown.controller_id, partition.leader_id), (2, 9095, 2, 2));
    assert_eq!((&partition.replica_nodes[..], &partition.isr_nodes[..]), (&[7, 2][..], &[2][..]));

    let answer = FindCoordinatorResponse { node_id: LARGE_ID, ..Default::default() };
    let found = exchange(&mut renumbered(), &FindCoordinatorRequest::default(), 3, &answer).response;
    assert_eq!((found.node_id, found.port), (2, 9095));

    let mut answer = fetched("orders", ErrorCode::NOT_LEADER_OR_FOLLOWER, Vec::new());
    let partition = &mut answer.responses[0].partitions[0];
    (partition.current_leader.leader_id, partition.preferred_read_replica) = (LARGE_ID, LARGE_ID);
    let shown = exchange(&mut renumbered(), &fetch(-1), 17, &answer).response;
    let partition = &shown.responses[0].partitions[0];
    assert_eq!((partition.current_leader.leader_id, partition.preferred_read_replica), (2, 2));

    let mut answer = produced(ErrorCode::NOT_LEADER_OR_FOLLOWER);
    answer.responses[0].partition_responses[0].current_leader.leader_id = LARGE_ID;
    let shown = exchange(&mut renumbered(), &produce(None, (-1, -1), -1), 13, &answer).response;
    assert_eq!(shown.responses[0].partition_responses[0].current_leader.leader_id, 2);
}

#[test]
fn the_configs_of_a_broker_are_described_by_its_shown_id_and_a_topic_keeps_its_name() {
    for (resource_type, real) in [(4, LARGE_ID.to_string()), (2, "2".to_owned())] {
        let resource = DescribeConfigsResource {
            resource_type,
            resource_name: "2".to_owned(),
            configuration_keys: None,
        };
        let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
        let result =
            DescribeConfigsResult { resource_type, resource_name: real.clone(), ..Default::default() };
        let answer = DescribeConfigsResponse { results: vec![result], ..Default::default() };
        let sent = exchange(&mut renumbered(), &request, 4, &answer);
        assert_eq!(sent.received.expect("forwarded").resources[0].resource_name, real);
        assert_eq!(sent.response.results[0].resource_name, "2");
    }
}

#[test]
fn a_client_learns_of_straits_topics_only_by_naming_them() {
    let (name, topic_id) = ("heartbeats".to_owned(), Uuid([9; 16]));
    let mut answer = metadata();
    answer.topics.push(MetadataResponseTopic { name: Some(name.clone()), topic_id, ..Default::default() });
    let seen = |topics: Option<Vec<MetadataRequestTopic>>, version| {
        let request = MetadataRequest { topics, ..Default::default() };
        let mut topics = exchange(&mut session(), &request, version, &answer).response.topics;
        Vec::from_iter(topics.drain(1..).map(|topic| (topic.name, ErrorCode(topic.error_code))))
    };
    assert_eq!((seen(None, 12), seen(Some(Vec::new()), 0)), (Vec::new(), Vec::new()));
    let by_name = MetadataRequestTopic { name: Some(name.clone()), ..Default::default() };
    assert_eq!(seen(Some(vec![by_name]), 12), [(Some(name.clone()), ErrorCode::NONE)]);
    assert_eq!(
        seen(Some(vec![MetadataRequestTopic { name: None, topic_id }]), 12),
        [(None, ErrorCode::UNKNOWN_TOPIC_ID)]
    );

    let mut session = session();
    session.own_topics.on_listed([(&name, topic_id), (&"orders".to_owned(), REAL_ID)]);
    let topic_partitions =
        [topic_id, REAL_ID].map(|topic_id| TopicPartitions { topic_id, partitions: vec![0] }).to_vec();
    let answer = ConsumerGroupHeartbeatResponse {
        assignment: Some(Assignment { topic_partitions }),
        ..Default::default()
    };
    let assigned =
        exchange(&mut session, &ConsumerGroupHeartbeatRequest::default(), 1, &answer).response.assignment;
    assert_eq!(
        assigned.expect("an assignment").topic_partitions,
        [TopicPartitions { topic_id: SHOWN_ID, partitions: vec![0] }]
    );
}

/// A log with a record (`r`), a marker of Strait (`s`) or one of an application (`a`) at each offset.
fn log_from(kinds: &str, from: usize) -> Vec<u8> {
    let batches = kinds.bytes().enumerate().skip(from).flat_map(|(offset, kind)| {
        let producer_id = if kind == b's' { 1 << 52 | 1 << 40 } else { 7 };
        let mut bytes = batch((producer_id, 0), 0, true).assign(offset as i64, 4).segments.concat();
        // The control bit of the attributes.
        bytes[22] |= if kind == b'r' { 0 } else { 1 << 5 };
        bytes
    });
    batches.collect()
}

#[test]
fn a_library_that_does_not_know_markers_reads_past_those_of_strait() {
    // The offset that the broker is asked for, those that the client gets, and the high watermark.
    let read = |session: &mut Session, version, offset, (log, from): (&str, usize)| {
        let (mut request, mut answer) = (fetch(-1), fetched("orders", ErrorCode::NONE, log_from(log, from)));
        request.topics[0].partitions[0].fetch_offset = offset;
        answer.responses[0].partitions[0].high_watermark = log.len() as i64;
        let mut sent = exchange(session, &request, version, &answer);
        let partition = sent.response.responses.remove(0).partitions.remove(0);
        let offsets =
            closed_batches(partition.records.expect("records").into_bytes()).map(|entry| match entry {
                Ok(Entry::Closed(batch)) => batch.header().base_offset,
                other => panic!("{other:?}"),
            });
        let asked = sent.received.expect("forwarded").topics[0].partitions[0].fetch_offset;
        (asked, Vec::from_iter(offsets), partition.high_watermark)
    };
    let session = &mut session();
    assert_eq!(read(session, 11, 0, ("rsarss", 0)), (0, vec![0, 1, 2, 3, 4, 5], 6));
    assert_eq!(read(session, 10, 0, ("rsarss", 0)), (0, vec![0, 2, 3], 6));
    assert_eq!(read(session, 10, 4, ("rsarss", 4)), (4, vec![], 4));
    assert_eq!(read(session, 10, 4, ("rsarss", 6)), (6, vec![], 4));
    assert_eq!(read(session, 10, 4, ("rsarsss", 6)), (6, vec![], 4));
    assert_eq!(read(session, 10, 4, ("rsarsssr", 7)), (7, vec![7], 8));
    assert_eq!(read(session, 10, 4, ("rsarsssr", 4)), (4, vec![7], 8));
}
