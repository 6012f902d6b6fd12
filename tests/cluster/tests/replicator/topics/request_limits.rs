//! A target that refuses administrative requests with more than a few topics, as some managed services do.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::thread;
use std::time::Duration;

use anyhow::Result;
use bytes::Bytes;
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::world::World;
use strait_cluster_tests::{admin, ports, topic};
use strait_wire::codec::{Decoder, Request, decode_request_header, response_frame};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::create_partitions::{
    CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitionsTopicResult,
};
use strait_wire::message::create_topics::{CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse};
use strait_wire::message::incremental_alter_configs::{
    AlterConfigsResourceResponse, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};

const LIMIT: Duration = Duration::from_secs(60);
const MOST_TOPICS: usize = 2;
const TOPICS: usize = 7;
/// A target uses this code to refuse a config too, so the flow must not conclude that it has to leave configs out.
const REFUSAL: i16 = ErrorCode::POLICY_VIOLATION.0;

#[test]
fn limits_on_topics_in_a_request_are_learned_and_shown() -> Result<()> {
    let world = World::enter();
    let (front, behind) = (TcpListener::bind("127.0.0.1:0")?, ports::free());
    let address = front.local_addr()?.to_string();
    let east = Kafka::start(OURS)?;
    let west = Kafka::start_with(
        OURS,
        &[
            &format!("listeners=PLAINTEXT://127.0.0.1:{{port}},LIMITED://127.0.0.1:{behind}"),
            &format!("advertised.listeners=PLAINTEXT://127.0.0.1:{{port}},LIMITED://{address}"),
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,LIMITED:PLAINTEXT",
        ],
    )?;
    thread::spawn(move || {
        for client in front.incoming().flatten() {
            thread::spawn(move || serve(client, behind));
        }
    });
    // One half of the topics has to be created, and the other half needs a partition and a config.
    let names: Vec<String> = (0..2 * TOPICS).map(|number| format!("topic-{number}")).collect();
    for (number, name) in names.iter().enumerate() {
        admin::create(&east, name, 2, &["retention.ms=1234567"])?;
        if number < TOPICS {
            admin::create(&west, &format!("east.{name}"), 1, &[])?;
        }
    }
    let mut strait = Strait::start(world.folder(), &Plan::one_flow(&east.address(), &address, "topic-.*"))?;
    for name in &names {
        let remote = format!("east.{name}");
        strait.wait(&format!("{remote} is like its source"), LIMIT, |_| {
            let found = (
                topic::bounds(&west, &remote)?.len(),
                admin::configs(&west, &remote)?.remove("retention.ms"),
            );
            Ok(if found == (2, Some("1234567".to_owned())) {
                Attempt::Done(())
            } else {
                Attempt::NotYet(format!("{found:?}"))
            })
        })?;
    }
    let has_all =
        |flow: &serde_json::Value| flow["target_limits"].as_array().is_some_and(|limits| limits.len() == 3);
    let flow = strait.wait_answer(&format!("/v1/flows/{FLOW}"), has_all)?;
    for (index, request) in ["alter_configs", "create_partitions", "create_topics"].into_iter().enumerate() {
        let limit = &flow["target_limits"][index];
        assert_eq!(limit["name"], format!("topics_per_{request}"));
        assert!(limit["accepted"] == MOST_TOPICS && limit["refused"] == MOST_TOPICS + 1, "{limit}");
    }
    assert!(!strait.log().contains("rejected a topic config"), "{}", strait.log_tail());
    Ok(())
}

/// Forwards the requests of one client, except those with too many topics.
fn serve(mut client: TcpStream, broker_port: u16) -> Result<()> {
    let mut broker = TcpStream::connect(("127.0.0.1", broker_port))?;
    loop {
        let request = read_frame(&mut client)?;
        let response = match refusal(&request) {
            Some(refusal) => refusal,
            None => {
                broker.write_all(&request)?;
                read_frame(&mut broker)?
            }
        };
        client.write_all(&response)?;
    }
}

fn read_frame(stream: &mut TcpStream) -> Result<Vec<u8>> {
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let mut frame = length.to_vec();
    frame.resize(4 + usize::try_from(i32::from_be_bytes(length))?, 0);
    stream.read_exact(&mut frame[4..])?;
    Ok(frame)
}

fn refusal(frame: &[u8]) -> Option<Vec<u8>> {
    let create = |request: CreateTopicsRequest| {
        let refuse = |name| CreatableTopicResult { name, error_code: REFUSAL, ..Default::default() };
        let topics: Vec<_> = request.topics.into_iter().map(|topic| refuse(topic.name)).collect();
        (topics.len(), CreateTopicsResponse { topics, ..Default::default() })
    };
    let widen = |request: CreatePartitionsRequest| {
        let refuse = |name| CreatePartitionsTopicResult { name, error_code: REFUSAL, ..Default::default() };
        let results: Vec<_> = request.topics.into_iter().map(|topic| refuse(topic.name)).collect();
        (results.len(), CreatePartitionsResponse { results, ..Default::default() })
    };
    let alter = |request: IncrementalAlterConfigsRequest| {
        let refuse = |resource_name| AlterConfigsResourceResponse {
            resource_name,
            error_code: REFUSAL,
            ..Default::default()
        };
        let responses: Vec<_> =
            request.resources.into_iter().map(|topic| refuse(topic.resource_name)).collect();
        (responses.len(), IncrementalAlterConfigsResponse { responses, ..Default::default() })
    };
    refusal_of(frame, create).or_else(|| refusal_of(frame, widen)).or_else(|| refusal_of(frame, alter))
}

/// The response to a request of one kind, if it has too many topics. `refuse` counts the topics and refuses each.
fn refusal_of<R: Request>(frame: &[u8], refuse: impl Fn(R) -> (usize, R::Response)) -> Option<Vec<u8>> {
    let mut input = Decoder::new(Bytes::copy_from_slice(&frame[4..]));
    let header =
        decode_request_header(&mut input, |key, version| key == R::KEY.0 && version >= R::FLEXIBLE_FROM);
    let header = header.ok().filter(|header| header.api_key == R::KEY.0)?;
    let (topics, response) = refuse(R::decode(header.api_version, &mut input).expect("a request"));
    let segments =
        response_frame::<R>(&response, header.api_version, header.correlation_id).expect("a response");
    (topics > MOST_TOPICS).then(|| segments.concat())
}
