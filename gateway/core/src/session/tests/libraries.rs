//! What some libraries need at a switch.

use strait_failover::gateways::Restarts;
use strait_wire::message::add_offsets_to_txn::AddOffsetsToTxnRequest;
use strait_wire::message::create_topics::{CreatableTopic, CreateTopicsRequest};
use strait_wire::message::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse,
    ListOffsetsTopic, ListOffsetsTopicResponse,
};

use super::*;

fn session_of(library: &str) -> Session {
    let mut session = session();
    let request = ApiVersionsRequest { client_software_name: library.to_owned(), ..Default::default() };
    exchange(&mut session, &request, 3, &Default::default());
    session
}

#[test]
fn only_librdkafka_may_be_stuck_and_only_between_its_offsets_and_the_end_of_its_transaction() {
    for (library, expected) in [("librdkafka", true), ("confluent-kafka-python", true), ("sarama", false)] {
        let mut session = session_of(library);
        assert!(!session.may_be_stuck());
        let request = AddOffsetsToTxnRequest {
            transactional_id: "payments".to_owned(),
            producer_id: 7,
            producer_epoch: 3,
            ..Default::default()
        };
        exchange(&mut session, &request, 0, &Default::default());
        let (other, end) =
            (frame_of(&MetadataRequest::default(), 12), frame_of(&EndTxnRequest::default(), 1));
        let stuck =
            [(other.clone(), 15 * 60_000), (other, COORDINATOR_CACHE_MS), (end, 0)].map(|(frame, now_ms)| {
                let incoming = session.read(frame).expect("a request");
                session.on_arrival(&incoming, now_ms).expect("a request");
                session.may_be_stuck()
            });
        assert_eq!(stuck, [expected, false, false], "{library}");
    }
}

#[test]
fn a_library_that_checks_its_offsets_against_the_end_sees_the_real_one() {
    let topics = vec![ListOffsetsTopic {
        name: "orders".to_owned(),
        partitions: vec![ListOffsetsPartition {
            timestamp: -1,
            current_leader_epoch: -1,
            ..Default::default()
        }],
    }];
    let request = ListOffsetsRequest { topics, ..Default::default() };
    let partitions = vec![ListOffsetsPartitionResponse { offset: 90, ..Default::default() }];
    let topics = vec![ListOffsetsTopicResponse { name: "orders".to_owned(), partitions }];
    let answer = ListOffsetsResponse { topics, ..Default::default() };
    for (library, expected) in [("apache-kafka-java", 40), ("librdkafka", 40), ("sarama", 90)] {
        let mut arrival = Arrival::default();
        arrival.restarts =
            Restarts::new(["client".to_owned()].into(), [(("orders".to_owned(), 0), 40)].into(), 0);
        let directive = Directive { term: TERM, ..Directive::first("west".to_owned(), None) };
        let route = Arc::new(Route::new(&directive, arrival, |_| false));
        let mut session = Session { route, ..session_of(library) };
        let response = exchange(&mut session, &request, 5, &answer).response;
        assert_eq!(response.topics[0].partitions[0].offset, expected, "{library}");
    }
}

#[test]
fn a_held_change_gets_an_error_unless_its_library_resends_it_after_a_closed_connection() {
    let topics = vec![CreatableTopic { name: "new".to_owned(), ..Default::default() }];
    let request = CreateTopicsRequest { topics, ..Default::default() };
    for (library, expected) in [("librdkafka", Some(ErrorCode::NOT_CONTROLLER)), ("apache-kafka-java", None)]
    {
        let session = session_of(library);
        let answer = session.on_switch(&session.read(frame_of(&request, 4)).expect("a request"));
        let code = answer.map(|answer| {
            let (_, response) =
                response_body::<CreateTopicsRequest>(without_length(&answer), 4).expect("a response");
            ErrorCode(response.topics[0].error_code)
        });
        assert_eq!(code, expected, "{library}");
    }
}
