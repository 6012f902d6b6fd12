//! Plays a client and a broker around one session.

// Frames with random damage.
mod fuzz;
// The request versions that Kafka 4 has dropped.
mod kafka_3;
// What some libraries need at a switch.
mod libraries;
// Logins that the gateway checks itself.
mod mapped_logins;
// Batches that are sent again after a failover.
mod resent;
// The cluster that clients see.
mod shown;

use strait_failover::gateways::{Arrival, CarriedTransaction, Directive, LastBatch, Term};
use strait_wire::batch::{BatchBuilder, BatchHeader, ClosedBatch, Compression, Stamp};
use strait_wire::codec::{
    Decoder, Message, Request, decode_request_header, request_frame, response_body, response_frame,
};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::RecordData;
use strait_wire::message::api_versions::{
    ApiVersion, ApiVersionsRequest, ApiVersionsResponse, FinalizedFeatureKey,
};
use strait_wire::message::end_txn::{EndTxnRequest, EndTxnResponse};
use strait_wire::message::fetch::{
    FetchPartition, FetchRequest, FetchResponse, FetchTopic, FetchableTopicResponse, PartitionData,
};
use strait_wire::message::heartbeat::HeartbeatRequest;
use strait_wire::message::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use strait_wire::message::join_group::JoinGroupRequest;
use strait_wire::message::metadata::{
    MetadataRequest, MetadataResponse, MetadataResponseBroker, MetadataResponsePartition,
    MetadataResponseTopic,
};
use strait_wire::message::offset_for_leader_epoch::{
    EpochEndOffset, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, OffsetForLeaderPartition,
    OffsetForLeaderTopic, OffsetForLeaderTopicResult,
};
use strait_wire::message::produce::{
    NodeEndpoint, PartitionProduceData, PartitionProduceResponse, ProduceRequest, ProduceResponse,
    TopicProduceData, TopicProduceResponse,
};
use strait_wire::message::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use strait_wire::message::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};

use super::*;
use crate::addresses::Addresses;

const TERM: Term = Term::new(2);
const SHOWN_ID: Uuid = Uuid([1; 16]);
const REAL_ID: Uuid = Uuid([2; 16]);
const REAL_HOST: &str = "broker.internal";

/// Term 2. Term 0 ended with a failover at offset 100 of `orders-0`. The producer `payments` and one member were carried across.
fn session() -> Session {
    let (orders, audit) = ("orders".to_owned(), "audit".to_owned());
    let mut arrival = Arrival::default().next([(&orders, REAL_ID, Some(SHOWN_ID))]);
    arrival.cut(Term::FIRST, [((orders.clone(), 0), 100)].into());
    arrival.with_other_offsets.insert(audit);
    let mut carried = CarriedTransaction {
        shown: (7, 3),
        real: (50, 0),
        last_committed: Some(true),
        ended_with: (7, 2),
        ..CarriedTransaction::default()
    };
    arrival.note_last_batch(Term::FIRST, (8, 0), &(orders.clone(), 0), LastBatch::new(39, 1_000));
    carried.sequences.insert(orders, [(0, 10)].into());
    arrival.transactions.insert("payments".to_owned(), carried);
    let seats = arrival.carry_members("billing", 9, [("member".to_owned(), "seat".to_owned())].into());
    arrival.seats.insert("billing".to_owned(), seats);
    let mut directive = Directive::first("west".to_owned(), Some("shown-cluster".to_owned()));
    directive.term = TERM;
    let brokers = BrokerIds::new(Arc::new(Addresses::new("gateway", 9092, [1, 2].into())));
    brokers.renumber([].into(), &[1, 2, 3].into(), &[].into());
    Session::new(SessionSettings::new(
        Arc::new(brokers),
        Arc::new(OwnTopics::new(|topic| topic == "heartbeats")),
        Arc::new(Route::new(&directive, arrival, |_| false)),
    ))
}

fn without_length(segments: &[Bytes]) -> Bytes {
    let frame = Bytes::from(segments.concat());
    assert_eq!(frame[..4], i32::try_from(frame.len() - 4).expect("a short frame").to_be_bytes());
    frame.slice(4..)
}

fn frame_of<R: Request>(request: &R, version: i16) -> Bytes {
    without_length(&request_frame(request, version, 5, "client").expect("a request"))
}

fn request_in<R: Request>(segments: &[Bytes]) -> (R, i16) {
    let mut input = Decoder::new(without_length(segments));
    let header =
        decode_request_header(&mut input, |_, version| version >= R::FLEXIBLE_FROM).expect("a header");
    assert_eq!(
        (header.api_key, header.correlation_id, header.client_id.as_deref()),
        (R::KEY.0, 5, Some("client"))
    );
    (R::decode(header.api_version, &mut input).expect("a request"), header.api_version)
}

/// What the broker has received, unless the gateway has refused the request, and what the client gets.
struct Exchange<B, R: Request> {
    received: Option<B>,
    response: R::Response,
    is_awaited: bool,
    is_last: bool,
}

/// The broker may get another kind of request than the client has sent.
fn exchange_as<B: Request, R: Request>(
    session: &mut Session,
    (request, version): (&R, i16),
    answer: &B::Response,
) -> Exchange<B, R> {
    let incoming = session.read(frame_of(request, version)).expect("an offered request");
    let (received, is_awaited, reply) = match session.on_request(&incoming).expect("a valid request") {
        Action::Refuse(segments) => {
            (None, false, Reply { segments, is_last: false, has_ended_transaction: false })
        }
        Action::CheckLogin => panic!("logins are not mapped"),
        Action::Forward(segments, expected) => {
            let ((received, version), expected) =
                (request_in::<B>(&segments), expected.expect("a response is expected"));
            let frame = without_length(&response_frame::<B>(answer, version, 5).expect("a response"));
            (
                Some(received),
                expected.is_awaited(),
                session.on_response(expected, frame).expect("a valid response"),
            )
        }
    };
    let (correlation_id, response) =
        response_body::<R>(without_length(&reply.segments), version).expect("a response");
    assert_eq!(correlation_id, 5);
    Exchange { received, response, is_awaited, is_last: reply.is_last }
}

fn exchange<R: Request>(
    session: &mut Session,
    request: &R,
    version: i16,
    answer: &R::Response,
) -> Exchange<R, R> {
    exchange_as::<R, R>(session, (request, version), answer)
}

fn batch((producer_id, producer_epoch): (i64, i16), base_sequence: i32, transactional: bool) -> ClosedBatch {
    let mut builder = BatchBuilder::new(Compression::None, 1_000);
    builder.push(1_000, None, Some(&Bytes::from(vec![7; 300])), &[]);
    builder.finish(Stamp { producer_id, producer_epoch, base_sequence, transactional }, 0).expect("a batch")
}

fn produce(transactional_id: Option<&str>, producer: (i64, i16), sequence: i32) -> ProduceRequest {
    let records =
        Some(RecordData::single(batch(producer, sequence, transactional_id.is_some()).bytes().clone()));
    let topic = TopicProduceData {
        name: "orders".to_owned(),
        topic_id: SHOWN_ID,
        partition_data: vec![PartitionProduceData { index: 0, records }],
    };
    ProduceRequest {
        transactional_id: transactional_id.map(str::to_owned),
        acks: -1,
        timeout_ms: 1_000,
        topic_data: vec![topic],
    }
}

fn produced(code: ErrorCode) -> ProduceResponse {
    let partition_responses = vec![PartitionProduceResponse { error_code: code.0, ..Default::default() }];
    ProduceResponse {
        responses: vec![TopicProduceResponse {
            name: "orders".to_owned(),
            topic_id: REAL_ID,
            partition_responses,
        }],
        ..Default::default()
    }
}

/// The producer and the sequence of the batch that the broker has received, whose checksum must be right.
fn stamp_in(request: Option<ProduceRequest>) -> (i64, i16, i32) {
    let records =
        request.expect("forwarded").topic_data.remove(0).partition_data.remove(0).records.expect("records");
    let batch = ClosedBatch::new(records.into_bytes()).expect("a batch");
    batch.verify_crc().expect("its checksum");
    (batch.header().producer_id, batch.header().producer_epoch, batch.header().base_sequence)
}

fn metadata() -> MetadataResponse {
    let broker =
        |node_id| MetadataResponseBroker { node_id, host: REAL_HOST.to_owned(), port: 1, rack: None };
    let partition =
        |leader_id| MetadataResponsePartition { leader_id, leader_epoch: 4, ..Default::default() };
    let topic = MetadataResponseTopic {
        name: Some("orders".to_owned()),
        topic_id: REAL_ID,
        partitions: vec![partition(1), partition(3)],
        ..Default::default()
    };
    MetadataResponse {
        brokers: vec![broker(1), broker(3)],
        cluster_id: Some("real".to_owned()),
        controller_id: 3,
        topics: vec![topic],
        ..Default::default()
    }
}

fn fetch(current_leader_epoch: i32) -> FetchRequest {
    let partitions = vec![FetchPartition { current_leader_epoch, ..Default::default() }];
    FetchRequest {
        topics: vec![FetchTopic { topic: "orders".to_owned(), topic_id: SHOWN_ID, partitions }],
        ..Default::default()
    }
}

fn fetched(topic: &str, code: ErrorCode, records: Vec<u8>) -> FetchResponse {
    let partitions = vec![PartitionData {
        error_code: code.0,
        records: Some(RecordData::single(records.into())),
        ..Default::default()
    }];
    FetchResponse {
        responses: vec![FetchableTopicResponse { topic: topic.to_owned(), topic_id: REAL_ID, partitions }],
        ..Default::default()
    }
}

#[test]
fn metadata_has_only_the_gateways_addresses_in_every_version() {
    for version in MetadataRequest::MIN_VERSION..=MetadataRequest::MAX_VERSION {
        let request = MetadataRequest { topics: Some(Vec::new()), ..Default::default() };
        let response = exchange(&mut session(), &request, version, &metadata()).response;
        assert_eq!(
            Vec::from_iter(response.brokers.iter().map(|one| (one.node_id, one.host.as_str(), one.port))),
            [(1, "gateway", 9094)]
        );
        let without_port = &response.topics[0].partitions[1];
        assert_eq!(
            (without_port.leader_id, without_port.error_code),
            (-1, ErrorCode::LEADER_NOT_AVAILABLE.0)
        );
        if version == MetadataRequest::MAX_VERSION {
            assert_eq!((response.cluster_id.as_deref(), response.controller_id), (Some("shown-cluster"), 1));
            assert_eq!(
                (response.topics[0].topic_id, response.topics[0].partitions[0].leader_epoch),
                (SHOWN_ID, 2 << 20 | 4)
            );
        }
    }
}

#[test]
fn the_new_leader_in_a_produce_response_is_at_the_gateway() {
    let mut answer = produced(ErrorCode::NOT_LEADER_OR_FOLLOWER);
    answer.node_endpoints = [2, 3]
        .map(|node_id| NodeEndpoint { node_id, host: REAL_HOST.to_owned(), port: 1, rack: None })
        .to_vec();
    let response = exchange(&mut session(), &produce(None, (-1, -1), -1), 13, &answer).response;
    assert_eq!(
        response.node_endpoints,
        [NodeEndpoint { node_id: 2, host: "gateway".to_owned(), port: 9095, rack: None }]
    );
    assert_eq!(response.responses[0].topic_id, SHOWN_ID);
}

#[test]
fn clients_are_offered_what_the_gateway_and_both_clusters_support() {
    let api = |api_key, min_version, max_version| ApiVersion { api_key, min_version, max_version };
    let feature = |name: &str| FinalizedFeatureKey {
        name: name.to_owned(),
        max_version_level: 2,
        min_version_level: 2,
    };
    let mut session = session();
    let offer = Offer {
        versions: [(0, (0, 11)), (1, (0, 99)), (24, (0, 5)), (76, (1, 1))].into(),
        features: [("transaction.version".to_owned(), 1)].into(),
    };
    session.offer = Some(Arc::new(offer));
    let answer = ApiVersionsResponse {
        api_keys: vec![api(0, 0, 13), api(1, 0, 99), api(24, 0, 5), api(68, 0, 1), api(76, 1, 1)],
        finalized_features: vec![feature("transaction.version"), feature("group.version")],
        ..Default::default()
    };
    let response = exchange(&mut session, &ApiVersionsRequest::default(), 4, &answer).response;
    assert_eq!(response.api_keys, [api(0, 0, 11), api(1, 0, 18), api(24, 0, 3)]);
    assert_eq!(
        Vec::from_iter(
            response.finalized_features.iter().map(|one| (one.name.as_str(), one.max_version_level))
        ),
        [("transaction.version", 1)]
    );
    // A client may send what it was not offered.
    let share_group_heartbeat = Bytes::from_static(&[0, 76, 0, 1, 0, 0, 0, 5, 255, 255, 0]);
    assert!(matches!(session.read(share_group_heartbeat), Err(Violation::NotOffered { .. })));
}

#[test]
fn nothing_but_the_login_passes_before_the_broker_has_accepted_it() {
    let mut session = Session { login: Login::new(true), ..session() };
    let is_refused = |session: &Session| {
        matches!(session.read(frame_of(&MetadataRequest::default(), 12)), Err(Violation::NotLoggedIn(_)))
    };
    let handshake = |session: &mut Session, mechanism: &str| {
        exchange(
            session,
            &SaslHandshakeRequest { mechanism: mechanism.to_owned() },
            1,
            &SaslHandshakeResponse::default(),
        )
    };
    let kerberos = handshake(&mut session, "GSSAPI");
    assert_eq!(
        (kerberos.received, kerberos.response.error_code),
        (None, ErrorCode::UNSUPPORTED_SASL_MECHANISM.0)
    );
    assert!(handshake(&mut session, "PLAIN").is_awaited && is_refused(&session));
    for (code, expected) in [(ErrorCode::SASL_AUTHENTICATION_FAILED, true), (ErrorCode::NONE, false)] {
        exchange(
            &mut session,
            &SaslAuthenticateRequest::default(),
            2,
            &SaslAuthenticateResponse { error_code: code.0, ..Default::default() },
        );
        assert_eq!(is_refused(&session), expected);
    }
}

#[test]
fn the_first_batch_of_an_earlier_producer_goes_alone_until_one_is_accepted() {
    let mut session = session();
    let mut send = |producer_id, code| {
        let sent = exchange(&mut session, &produce(None, (producer_id, 0), 40), 13, &produced(code));
        (stamp_in(sent.received), sent.is_awaited, sent.is_last)
    };
    let new = TERM.real_producer(7);
    assert_eq!(send(7, ErrorCode::NOT_LEADER_OR_FOLLOWER), ((new, 0, 40), true, true));
    assert_eq!(send(7, ErrorCode::NONE), ((new, 0, 40), true, false));
    assert_eq!(send(7, ErrorCode::NOT_LEADER_OR_FOLLOWER), ((new, 0, 40), false, false));
    // This cluster has issued the same id to another producer.
    assert_eq!(send(TERM.show_producer(7).expect("it fits"), ErrorCode::NONE), ((7, 0, 40), false, false));
    assert_eq!(session.take_news(), [Noted::TopicId(REAL_ID)]);
}

#[test]
fn a_carried_producer_continues_and_every_other_old_one_is_stopped() {
    let send = |id, producer| {
        exchange(&mut session(), &produce(Some(id), producer, 12), 11, &produced(ErrorCode::NONE))
    };
    assert_eq!(stamp_in(send("payments", (7, 3)).received), (50, 0, 2));
    for (id, expected) in [
        ("payments", (ErrorCode::INVALID_PRODUCER_EPOCH.0, -1)),
        ("other", (ErrorCode::UNKNOWN_PRODUCER_ID.0, -2)),
    ] {
        let refused = send(id, (7, 2));
        let partition = &refused.response.responses[0].partition_responses[0];
        assert_eq!((refused.received, (partition.error_code, partition.log_start_offset)), (None, expected));
    }
    for (id, expected) in [("payments", None), ("other", Some(-1))] {
        let request = InitProducerIdRequest {
            transactional_id: Some(id.to_owned()),
            producer_id: 7,
            producer_epoch: 2,
            ..Default::default()
        };
        let init = exchange(
            &mut session(),
            &request,
            4,
            &InitProducerIdResponse { producer_id: 60, ..Default::default() },
        );
        assert_eq!(init.received.map(|request| request.producer_id), expected);
        assert_eq!(init.response.error_code == ErrorCode::PRODUCER_FENCED.0, expected.is_none());
    }
}

#[test]
fn a_repeated_end_of_a_transaction_succeeds_only_with_its_outcome_and_the_brokers_permission() {
    let end = |(version, producer_epoch, committed), code: ErrorCode| {
        let request = EndTxnRequest {
            transactional_id: "payments".to_owned(),
            producer_id: 7,
            producer_epoch,
            committed,
        };
        let response = exchange(
            &mut session(),
            &request,
            version,
            &EndTxnResponse { error_code: code.0, ..Default::default() },
        )
        .response;
        (ErrorCode(response.error_code), response.producer_epoch)
    };
    let (unknown, denied, wrong_state) = (
        ErrorCode::INVALID_PRODUCER_ID_MAPPING,
        ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
        ErrorCode::INVALID_TXN_STATE,
    );
    assert_eq!(end((5, 2, true), unknown), (ErrorCode::NONE, 3));
    assert_eq!(end((5, 2, true), denied), (denied, -1));
    assert_eq!(end((5, 2, false), unknown), (ErrorCode::PRODUCER_FENCED, -1));
    assert_eq!(end((5, 1, true), unknown), (ErrorCode::PRODUCER_FENCED, -1));
    assert_eq!(end((3, 3, true), wrong_state), (ErrorCode::NONE, -1));
    assert_eq!(end((3, 3, false), wrong_state), (wrong_state, -1));
}

#[test]
fn after_a_failover_a_commit_fails_and_an_abort_gives_new_ids() {
    let request = |committed| EndTxnRequest {
        transactional_id: "other".to_owned(),
        producer_id: 7,
        producer_epoch: 1,
        committed,
    };
    let commit = exchange(&mut session(), &request(true), 5, &EndTxnResponse::default());
    assert_eq!((commit.received, commit.response.error_code), (None, ErrorCode::UNKNOWN_PRODUCER_ID.0));
    let given = InitProducerIdResponse { producer_id: 60, producer_epoch: 4, ..Default::default() };
    let abort = exchange_as::<InitProducerIdRequest, _>(&mut session(), (&request(false), 5), &given);
    assert_eq!(
        abort.received.map(|init| (init.transactional_id, init.producer_id)),
        Some((Some("other".to_owned()), -1))
    );
    assert_eq!(
        (abort.response.error_code, Some(abort.response.producer_id), abort.response.producer_epoch),
        (0, TERM.show_producer(60), 4)
    );
}

#[test]
fn a_member_uses_its_seat_until_it_has_adopted_that_id() {
    for (sent, received) in
        [(("member", 3), ("seat", 9)), (("seat", 10), ("seat", 10)), (("stranger", 3), ("stranger", 3))]
    {
        let request = HeartbeatRequest {
            group_id: "billing".to_owned(),
            member_id: sent.0.to_owned(),
            generation_id: sent.1,
            group_instance_id: None,
        };
        let request = exchange(&mut session(), &request, 4, &Default::default()).received.expect("forwarded");
        assert_eq!((request.member_id.as_str(), request.generation_id), received);
    }
}

#[test]
fn fetched_batches_show_the_term_and_keep_their_checksums() {
    let stored = batch((7, 0), 0, false).assign(0, 4).segments.concat();
    let records = [&stored[..], &stored, &stored[..70]].concat();
    let sent = exchange(
        &mut session(),
        &fetch(TERM.show_epoch(4)),
        17,
        &fetched("orders", ErrorCode::NONE, records),
    );
    let received = sent.received.expect("forwarded");
    assert_eq!(
        (
            received.max_bytes,
            received.topics[0].topic_id,
            received.topics[0].partitions[0].current_leader_epoch
        ),
        (8 << 20, REAL_ID, 4)
    );
    let records = sent.response.responses[0].partitions[0].records.clone().expect("records").into_bytes();
    let epochs = records
        .chunks(stored.len())
        .map(|batch| BatchHeader::peek(batch).expect("a header").partition_leader_epoch);
    assert_eq!(Vec::from_iter(epochs), [TERM.show_epoch(4); 3]);
    ClosedBatch::new(records.slice(..stored.len())).expect("a batch").verify_crc().expect("its checksum");
}

#[test]
fn a_fetch_is_refused_for_an_earlier_term_and_for_a_topic_with_other_offsets() {
    let earlier = exchange(
        &mut session(),
        &fetch(4),
        12,
        &fetched("orders", ErrorCode::UNKNOWN_LEADER_EPOCH, Vec::new()),
    );
    assert_eq!(earlier.received.expect("forwarded").topics[0].partitions[0].current_leader_epoch, i32::MAX);
    assert_eq!(earlier.response.responses[0].partitions[0].error_code, ErrorCode::FENCED_LEADER_EPOCH.0);
    let other = exchange(
        &mut session(),
        &fetch(-1),
        12,
        &fetched("audit", ErrorCode::NONE, batch((7, 0), 0, false).bytes().to_vec()),
    )
    .response;
    let partition = &other.responses[0].partitions[0];
    assert_eq!(
        (partition.error_code, partition.records.as_ref().map(RecordData::len)),
        (ErrorCode::TOPIC_AUTHORIZATION_FAILED.0, Some(0))
    );
}

#[test]
fn a_topic_that_is_fetched_by_an_unknown_id_is_withheld_until_its_name_is_known() {
    for (name, expected) in [("audit", ErrorCode::TOPIC_AUTHORIZATION_FAILED), ("new", ErrorCode::NONE)] {
        let (mut session, id) = (session(), Uuid([9; 16]));
        let mut response = fetched("", ErrorCode::NONE, batch((7, 0), 0, false).bytes().to_vec());
        response.responses[0].topic_id = id;
        let route = Arc::clone(&session.route);
        let mut error = || {
            exchange(&mut session, &fetch(-1), 13, &response).response.responses[0].partitions[0].error_code
        };
        assert_eq!((error(), route.unnamed_topics()), (ErrorCode::UNKNOWN_TOPIC_ID.0, vec![id]));
        route.name_topics(&[id], [(&name.to_owned(), id)]);
        assert_eq!((error(), route.unnamed_topics()), (expected.0, Vec::new()));
    }
}

#[test]
fn an_epoch_ends_at_the_cut_only_if_a_failover_has_followed_it() {
    for (asked, code, expected) in [
        (3, ErrorCode::NONE, (3, 100)),
        (1 << 20 | 3, ErrorCode::NONE, (1 << 20 | 3, i64::MAX)),
        (2 << 20 | 3, ErrorCode::NONE, (2 << 20 | 2, 500)),
        (3, ErrorCode::TOPIC_AUTHORIZATION_FAILED, (2 << 20 | 2, 500)),
    ] {
        let partitions =
            vec![OffsetForLeaderPartition { partition: 0, current_leader_epoch: -1, leader_epoch: asked }];
        let request = OffsetForLeaderEpochRequest {
            topics: vec![OffsetForLeaderTopic { topic: "orders".to_owned(), partitions }],
            ..Default::default()
        };
        let partitions =
            vec![EpochEndOffset { error_code: code.0, partition: 0, leader_epoch: 2, end_offset: 500 }];
        let answer = OffsetForLeaderEpochResponse {
            topics: vec![OffsetForLeaderTopicResult { topic: "orders".to_owned(), partitions }],
            ..Default::default()
        };
        let end =
            exchange(&mut session(), &request, 4, &answer).response.topics.remove(0).partitions.remove(0);
        assert_eq!((end.leader_epoch, end.end_offset), expected, "epoch {asked}");
    }
}

#[test]
fn a_held_request_is_sent_to_another_broker_if_it_has_an_error_for_that() {
    let refusal = |frame| session().on_switch(&session().read(frame).expect("a request"));
    let refused = refusal(frame_of(&produce(None, (7, 0), 0), 13)).expect("an error");
    let (_, response) = response_body::<ProduceRequest>(without_length(&refused), 13).expect("a response");
    assert_eq!(
        (response.responses[0].topic_id, response.responses[0].partition_responses[0].error_code),
        (SHOWN_ID, ErrorCode::NOT_LEADER_OR_FOLLOWER.0)
    );
    assert_eq!(refusal(frame_of(&ProduceRequest { acks: 0, ..produce(None, (-1, -1), -1) }, 13)), None);
    assert_eq!(refusal(frame_of(&MetadataRequest::default(), 12)), None);
    assert_eq!(refusal(frame_of(&HeartbeatRequest::default(), 4)), None);
    let refused = refusal(frame_of(&JoinGroupRequest::default(), 9)).expect("an error");
    let (_, response) = response_body::<JoinGroupRequest>(without_length(&refused), 9).expect("a response");
    assert_eq!(response.error_code, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS.0);
}

#[test]
fn after_a_planned_switch_a_producer_continues_with_exactly_its_next_batch() {
    let send = |sequence, at_ms, is_known: bool| {
        let (mut session, request) = (session(), produce(None, (8, 0), sequence));
        let early = session
            .on_arrival(&session.read(frame_of(&request, 13)).expect("a request"), at_ms)
            .expect("a request");
        if !early.is_empty() {
            session.on_overtaking(early.iter().filter(|_| !is_known).cloned());
        }
        let sent = exchange(&mut session, &request, 13, &ProduceResponse::default());
        let withheld = sent
            .response
            .responses
            .first()
            .map(|topic| (topic.topic_id, ErrorCode(topic.partition_responses[0].error_code)));
        assert_eq!(sent.received.expect("forwarded").topic_data.is_empty(), withheld.is_some());
        (early.len(), withheld)
    };
    assert_eq!(send(40, 0, false), (0, None));
    assert_eq!(send(39, 0, false), (0, Some((SHOWN_ID, ErrorCode::DUPLICATE_SEQUENCE_NUMBER))));
    assert_eq!(send(41, 0, false), (1, Some((SHOWN_ID, ErrorCode::NOT_LEADER_OR_FOLLOWER))));
    assert_eq!(send(41, 0, true), (1, None));
    assert_eq!(send(41, SEQUENCES_MS, false), (0, None));
}

#[test]
fn after_a_planned_switch_no_new_record_is_acknowledged_as_a_duplicate() {
    let (duplicate, refused) =
        (ErrorCode::DUPLICATE_SEQUENCE_NUMBER, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
    // The last batch at the old cluster ends with the sequence 39, and has the timestamp 1,000.
    for (base_sequence, records, timestamp, expected) in [
        (38, 2, 1_000, duplicate),
        (38, 3, 1_000, refused),
        (30, 2, 2_000, duplicate),
        (0, 2, 1_000, duplicate),
        (0, 2, 1_001, refused),
        (0, 40, 1_001, duplicate),
    ] {
        let mut builder = BatchBuilder::new(Compression::None, timestamp);
        for _ in 0..records {
            builder.push(timestamp, None, None, &[]);
        }
        let stamp = Stamp { producer_id: 8, producer_epoch: 0, base_sequence, transactional: false };
        let (mut session, mut request) = (session(), produce(None, (8, 0), base_sequence));
        request.topic_data[0].partition_data[0].records =
            Some(RecordData::single(builder.finish(stamp, 0).expect("a batch").bytes().clone()));
        let incoming = session.read(frame_of(&request, 13)).expect("a request");
        assert!(session.on_arrival(&incoming, 0).expect("a request").is_empty());
        let sent = exchange(&mut session, &request, 13, &ProduceResponse::default());
        assert_eq!(
            ErrorCode(sent.response.responses[0].partition_responses[0].error_code),
            expected,
            "{records} records from {base_sequence} at {timestamp}"
        );
    }
}

#[test]
fn a_producer_that_has_been_idle_since_before_a_failover_is_no_zombie() {
    let mut session = session();
    Arc::get_mut(&mut session.route).expect("the only one").arrival.last_uncarried = Some(Term::FIRST);
    let refused =
        exchange(&mut session, &produce(Some("payments"), (9, 0), 0), 11, &ProduceResponse::default())
            .response;
    assert_eq!(refused.responses[0].partition_responses[0].error_code, ErrorCode::UNKNOWN_PRODUCER_ID.0);
}

#[test]
fn a_topic_without_acknowledgements_counts_only_if_the_connection_survives() {
    let mut session = session();
    let incoming = session
        .read(frame_of(&ProduceRequest { acks: 0, ..produce(None, (-1, -1), -1) }, 13))
        .expect("a request");
    let news = [0, 999, 1_000].map(|at_ms| {
        assert!(
            session.on_arrival(&incoming, at_ms).is_ok()
                && matches!(session.on_request(&incoming), Ok(Action::Forward(_, None)))
        );
        session.take_news()
    });
    let risk = Noted::Client(Observation::Risk { risk: Risk::NoAcks, client_id: "client".to_owned() });
    assert_eq!(news, [vec![], vec![], vec![Noted::TopicId(REAL_ID), risk]]);
}

#[test]
fn a_transactional_id_counts_only_if_the_broker_has_checked_it() {
    let plain =
        ProduceRequest { transactional_id: Some("payments".to_owned()), ..produce(None, (-1, -1), -1) };
    let counts = [plain, produce(Some("payments"), (7, 3), 10)].map(|request| {
        let mut session = session();
        exchange(&mut session, &request, 13, &produced(ErrorCode::NONE));
        session.take_news().contains(&Noted::Name(Used::TransactionalId("payments".to_owned(), None)))
    });
    assert_eq!(counts, [false, true]);
}
