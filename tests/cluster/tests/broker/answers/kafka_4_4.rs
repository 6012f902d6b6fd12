//! What Kafka 4.4 added for clients: subnets as the host of an ACL, and four topic configs.

use anyhow::{Result, ensure};
use strait_cluster_tests::kafka::KRAFT_4_4;
use strait_cluster_tests::wait::{self, Attempt};
use strait_wire::message::create_acls::{AclCreation, CreateAclsRequest};
use strait_wire::message::create_topics::{CreatableTopic, CreatableTopicConfig, CreateTopicsRequest};
use strait_wire::message::describe_acls::DescribeAclsRequest;
use strait_wire::message::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use strait_wire::message::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};

use super::compare_with;
use super::forged::{Forged, Part};
use super::golden::Answers;
use super::peer::Peer;
use super::requests::{self, error};
use crate::wire::Wire;

const LIMIT: &str = "max.decompressed.message.bytes";
const PRODUCE: i16 = 11;
/// Kafka's numbers in an ACL.
const ANY: i8 = 1;
const TOPIC: i8 = 2;
const LITERAL: i8 = 3;
const WRITE: i8 = 4;
const ALL: i8 = 2;
const DENY: i8 = 2;
const ALLOW: i8 = 3;

/// The tests connect from 127.0.0.1.
const HOSTS: [&str; 20] = [
    "127.0.0.0/8",
    "127.0.0.1/32",
    "127.0.0.2/32",
    "127.0.0.0/31",
    "127.0.0.2/31",
    "127.9.9.9/8",
    "127.000.0.0/08",
    "0.0.0.0/0",
    "10.0.0.0/8",
    "::/0",
    "2001:db8::/32",
    "[2001:db8::]/32",
    "::ffff:127.0.0.0/104",
    "::/129",
    "127.0.0.0/33",
    "127.0.0.0/+8",
    "127.0.0/8",
    "127.0.0.256/8",
    "127.0.0.1/",
    "",
];

#[test]
fn additions_of_kafka_4_4_work_the_same() {
    let properties = [
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true",
    ];
    compare_with(KRAFT_4_4, "additions", &properties, |peer| {
        Answers::in_turn(peer, &[subnets, topic_configs, decompressed_records])
    });
}

/// Creates an ACL for everybody, and waits until the broker applies it. Returns the error code.
fn create_acl(wire: &mut Wire, topic: &str, host: &str, operation: i8, permission_type: i8) -> Result<i16> {
    let creation = AclCreation {
        resource_type: TOPIC,
        resource_name: topic.to_owned(),
        resource_pattern_type: LITERAL,
        principal: "User:*".to_owned(),
        host: host.to_owned(),
        operation,
        permission_type,
    };
    let code = wire.ask(&CreateAclsRequest { creations: vec![creation] }, 3)?.results[0].error_code;
    let filter = DescribeAclsRequest {
        resource_type_filter: TOPIC,
        resource_name_filter: Some(topic.to_owned()),
        pattern_type_filter: ANY,
        principal_filter: None,
        host_filter: Some(host.to_owned()),
        operation,
        permission_type,
    };
    wait::until("the ACL is in force", wait::HANG, || {
        let is_done = code != 0 || !wire.ask(&filter, 3)?.resources.is_empty();
        Ok(if is_done { Attempt::Done(code) } else { Attempt::NotYet(host.to_owned()) })
    })
}

fn subnets(peer: &mut Peer) -> Result<Answers> {
    let (mut wire, mut answers) = (peer.wire()?, Answers::default());
    let update = FeatureUpdateKey {
        feature: "metadata.version".to_owned(),
        max_version_level: 33,
        ..Default::default()
    };
    let upgraded =
        wire.ask(&UpdateFeaturesRequest { feature_updates: vec![update], ..Default::default() }, 2)?;
    ensure!(upgraded.error_code == 0, "{upgraded:?}");
    for (number, host) in HOSTS.into_iter().enumerate() {
        for (name, permission) in [("allow", ALLOW), ("deny", DENY)] {
            let topic = format!("{name}-{number}");
            requests::create(&mut wire, &topic, 1, &[])?;
            // The first ACL gives the answer for a client that the second one does not match.
            create_acl(&mut wire, &topic, if permission == DENY { "*" } else { "192.0.2.1" }, ALL, ALLOW)?;
            let created = error(create_acl(&mut wire, &topic, host, WRITE, permission)?);
            let written =
                requests::produce(&mut wire, PRODUCE, &topic, None, Forged::plain(0).bytes().into())?;
            answers.add(
                format!("{name} `{host}`"),
                format!("{created}, then a write: {}", error(written.error_code)),
            );
        }
    }
    Ok(answers)
}

fn topic_configs(peer: &mut Peer) -> Result<Answers> {
    let (mut wire, mut answers) = (peer.wire()?, Answers::default());
    requests::create(&mut wire, "defaults", 1, &[])?;
    let resource = DescribeConfigsResource {
        resource_type: TOPIC,
        resource_name: "defaults".to_owned(),
        configuration_keys: None,
    };
    let request =
        DescribeConfigsRequest { resources: vec![resource], include_synonyms: true, ..Default::default() };
    let mut configs = wire.ask(&request, 4)?.results.remove(0).configs;
    configs.sort_by(|one, other| one.name.cmp(&other.name));
    answers.add("all names", configs.iter().map(|config| config.name.as_str()).collect::<Vec<_>>().join(" "));
    for (name, values) in [
        (LIMIT, ["0", "1", "2147483639", "2147483640"]),
        ("remote.copy.lag.ms", ["-2", "-1", "9223372036854775807", "soon"]),
        ("remote.copy.lag.bytes", ["-2", "-1", "9223372036854775807", "many"]),
        ("errors.deadletterqueue.group.enable", ["true", "FALSE", "1", "yes"]),
    ] {
        for config in configs.iter().filter(|config| config.name == name) {
            let synonyms: Vec<_> = config.synonyms.iter().map(|synonym| &synonym.name).collect();
            answers.add(name, format!("{:?} of type {}, {synonyms:?}", config.value, config.config_type));
        }
        for value in values {
            let configs = vec![CreatableTopicConfig { name: name.to_owned(), value: Some(value.to_owned()) }];
            let topic = CreatableTopic {
                name: "tried".to_owned(),
                num_partitions: 1,
                replication_factor: 1,
                configs,
                ..Default::default()
            };
            let request =
                CreateTopicsRequest { topics: vec![topic], timeout_ms: 30_000, validate_only: true };
            answers.add(format!("{name}={value}"), error(wire.ask(&request, 7)?.topics[0].error_code));
        }
    }
    Ok(answers)
}

/// A record with the key `k` has 7 bytes besides its value.
fn decompressed_records(peer: &mut Peer) -> Result<Answers> {
    let (mut wire, mut answers) = (peer.wire()?, Answers::default());
    for compression in ["producer", "uncompressed", "gzip"] {
        let topic = format!("limited-{compression}");
        requests::create(&mut wire, &topic, 1, &[(LIMIT, "12"), ("compression.type", compression)])?;
        for (codec, value) in (0..=4).flat_map(|codec| [(codec, "12345"), (codec, "123456")]) {
            let records = vec![Part::at(0).bytes(), Part { value: Some(value), ..Part::at(1) }.bytes()];
            let written = requests::produce(
                &mut wire,
                PRODUCE,
                &topic,
                None,
                Forged::of(codec, records).bytes().into(),
            )?;
            answers.add(
                format!("{topic}: {} bytes with codec {codec}", value.len() + 7),
                requests::place(&written),
            );
        }
    }
    Ok(answers)
}
