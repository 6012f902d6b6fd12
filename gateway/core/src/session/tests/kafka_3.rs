//! The bytes are written by hand, after the definitions of Kafka 3.9.

use strait_wire::message::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResourceResult, DescribeConfigsResponse, DescribeConfigsResult,
};
use strait_wire::message::offset_commit::OffsetCommitRequest;

use super::*;

const ONE: &[u8] = &[0, 0, 0, 1];
const ZERO: &[u8] = &[0; 4];
const ORDERS: &[u8] = b"\0\x06orders";
const OFFSET: &[u8] = &[0, 0, 0, 0, 0, 0, 0, 3];
const CORRELATION_ID: &[u8] = &[0, 0, 0, 5];

fn request(key: u8, version: u8, body: &[&[u8]]) -> Bytes {
    [&[0, key, 0, version], CORRELATION_ID, b"\0\x06client", &body.concat()].concat().into()
}

/// What the broker and the client get.
fn relay(request: Bytes, response: Bytes) -> (Vec<Bytes>, Bytes) {
    let mut session = session();
    let incoming = session.read(request).expect("an offered request");
    let Ok(Action::Forward(segments, Some(expected))) = session.on_request(&incoming) else {
        panic!("not forwarded")
    };
    (segments, without_length(&session.on_response(expected, response).expect("a response").segments))
}

#[test]
fn dropped_versions_pass_unchanged() {
    // A message of format 0 with an offset, a size, a checksum, a null key and an empty value.
    let messages = &[&[0, 0, 0, 26][..], OFFSET, &[0, 0, 0, 14], ZERO, &[0, 0], &[255; 4], ZERO].concat()[..];
    let (partition, answered) =
        (&[ONE, ORDERS, ONE, ZERO].concat()[..], &[ONE, ORDERS, ONE, ZERO, &[0, 0]].concat()[..]);
    let cases: [(Bytes, &[&[u8]]); 5] = [
        (request(0, 0, &[&[0, 1], ONE, partition, messages]), &[answered, OFFSET]),
        (request(0, 2, &[&[0, 1], ONE, partition, messages]), &[answered, OFFSET, &[255; 8], ZERO]),
        (request(1, 2, &[&[255; 4], ONE, ONE, partition, OFFSET, ONE]), &[ZERO, answered, OFFSET, messages]),
        (request(2, 0, &[&[255; 4], partition, &[255; 8], ONE]), &[answered, ONE, OFFSET]),
        (request(20, 0, &[ONE, ORDERS, ONE]), &[ONE, ORDERS, &[0, 0]]),
    ];
    for (request, response) in cases {
        let response = Bytes::from([CORRELATION_ID, &response.concat()].concat());
        let (received, returned) = relay(request.clone(), response.clone());
        assert_eq!((without_length(&received), returned), (request, response));
    }
}

#[test]
fn a_commit_of_version_1_reaches_its_seat_in_version_2() {
    let commit = request(
        8,
        1,
        &[b"\0\x07billing", ONE, b"\0\x06member", ONE, ORDERS, ONE, ZERO, OFFSET, &[255; 8], b"\0\x01m"],
    );
    let response = Bytes::from([CORRELATION_ID, ONE, ORDERS, ONE, ZERO, &[0, 0]].concat());
    let (received, returned) = relay(commit.clone(), response.clone());
    let (received, version) = request_in::<OffsetCommitRequest>(&received);
    let partition = &received.topics[0].partitions[0];
    assert_eq!(
        (version, received.member_id.as_str(), received.retention_time_ms, returned),
        (2, "seat", -1, response)
    );
    assert_eq!((partition.committed_offset, partition.committed_metadata.as_deref()), (3, Some("m")));
    assert!((0..commit.len()).all(|length| session().read(commit.slice(..length)).is_err()));
}

#[test]
fn version_0_of_describe_configs_hides_addresses_too() {
    let config = DescribeConfigsResourceResult {
        name: "listeners".to_owned(),
        value: Some(REAL_HOST.to_owned()),
        config_source: 5,
        ..Default::default()
    };
    let result = DescribeConfigsResult {
        error_message: None,
        resource_type: 4,
        resource_name: "1".to_owned(),
        configs: vec![config],
        ..Default::default()
    };
    let answer = DescribeConfigsResponse { results: vec![result], ..Default::default() };
    let answer =
        without_length(&response_frame::<DescribeConfigsRequest>(&answer, 1, 5).expect("a response"));
    let (received, returned) = relay(request(32, 0, &[ONE, b"\x04\0\x011", &[255; 4]]), answer);
    assert_eq!(request_in::<DescribeConfigsRequest>(&received).1, 1);
    let expected: [&[u8]; 8] = [
        CORRELATION_ID,
        ZERO,
        ONE,
        b"\0\0\xff\xff\x04\0\x011",
        ONE,
        b"\0\x09listeners",
        b"\0\x17(hidden by the gateway)",
        &[0, 1, 0],
    ];
    assert_eq!(returned, expected.concat());
}

#[test]
fn a_dropped_version_needs_both_clusters_and_offsets_in_zookeeper_are_refused() {
    for (fetch_from, expected) in [(0, [true, true, false]), (4, [false; 3])] {
        let mut session = session();
        let versions = [(0, (0, 9)), (1, (fetch_from, 12)), (8, (0, 8))].into();
        session.offer = Some(Arc::new(Offer { versions, ..Offer::default() }));
        assert_eq!(
            [(0, 2), (1, 3), (8, 0)].map(|(key, version)| session.read(request(key, version, &[])).is_ok()),
            expected
        );
    }
}
