//! The schemas of all messages are those of Kafka's definitions.

// Definitions in the jars of Kafka.
mod definition;
// Ours against Kafka's.
mod compare;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use compare::{Room, compare};
use definition::Definition;
use strait_wire::api_key::ApiKey;
use strait_wire::codec::{Message, Request, Value};
use strait_wire::consumer_protocol::{ConsumerProtocolAssignment, ConsumerProtocolSubscription};
use strait_wire::message::{RequestVisitor, visit_requests};
use strait_wire::metadata_record::{MetadataRecord, control};
use strait_wire::principal::DefaultPrincipalData;
use strait_wire::schema::Struct;

#[derive(Default)]
struct Structs(Vec<&'static Struct>);

impl RequestVisitor for Structs {
    fn visit<R: Request>(&mut self) {
        for (name, structure) in [(R::NAME, R::STRUCT), (R::Response::NAME, <R::Response as Value>::STRUCT)] {
            self.0.push(structure.unwrap_or_else(|| panic!("{name} has no schema")));
        }
    }
}

fn structs() -> Vec<&'static Struct> {
    let mut structs = Structs::default();
    visit_requests(&mut structs);
    structs.0
}

/// Messages of `ConsumerProtocol`.
fn of_members() -> Vec<&'static Struct> {
    let subscription = <ConsumerProtocolSubscription as Value>::STRUCT;
    let assignment = <ConsumerProtocolAssignment as Value>::STRUCT;
    [subscription, assignment].map(|structure| structure.expect("a schema")).to_vec()
}

/// Kafka's definitions of a version, from the jars that `tests/run` fetches.
fn definitions(version: &str) -> BTreeMap<String, Definition> {
    let libs = std::env::var_os("STRAIT_KAFKA_LIBS")
        .map_or_else(|| Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target/peers"), PathBuf::from);
    let jar = |name| libs.join(format!("libs-{version}/kafka-{name}-{version}.jar"));
    ["clients", "metadata"].into_iter().flat_map(|name| definition::read_jar(&jar(name))).collect()
}

/// Messages that had another name before Kafka 4.1.
const RENAMED: &[&str] = &["ListConfigResourcesRequest", "ListConfigResourcesResponse"];

/// Kafka 4.4 renamed a field, which has the name of Kafka 4.3 here.
fn with_names_of_4_3(mut definitions: BTreeMap<String, Definition>) -> BTreeMap<String, Definition> {
    let fields = &mut definitions.get_mut("TxnOffsetCommitRequest").expect("a definition").fields;
    for field in fields.iter_mut().filter(|field| field.name == "generation_id_or_member_epoch") {
        field.name = "generation_id".to_owned();
    }
    definitions
}

fn check(version: &str, room: Room) {
    let definitions = with_names_of_4_3(definitions(version));
    let mut differences = Vec::new();
    for ours in structs().into_iter().chain(of_members()) {
        match definitions.get(ours.name) {
            Some(kafka) => differences.extend(compare(ours, kafka, room)),
            None if room == Room::VersionsBothKnow && RENAMED.contains(&ours.name) => {}
            None => differences.push(format!("{}: Kafka has no such message", ours.name)),
        }
    }
    assert!(differences.is_empty(), "Kafka {version} differs:\n{}", differences.join("\n"));
}

#[test]
fn messages_are_those_of_kafka_4_3_1() {
    check("4.3.1", Room::AllVersions);
}

#[test]
fn messages_are_those_of_kafka_3_9_2_in_the_versions_both_know() {
    check("3.9.2", Room::VersionsBothKnow);
}

#[test]
fn messages_are_those_of_kafka_4_4_0_in_the_versions_both_know() {
    check("4.4.0", Room::VersionsBothKnow);
}

#[test]
fn metadata_records_are_all_those_of_kafka_4_4_0() {
    let definitions = definitions("4.4.0");
    let records = definitions.iter().filter(|(name, kafka)| name.ends_with("Record") && kafka.key.is_some());
    assert_eq!(records.count(), MetadataRecord::SCHEMAS.len());
    let others = [
        control::SnapshotHeaderRecord::STRUCT,
        control::SnapshotFooterRecord::STRUCT,
        control::KRaftVersionRecord::STRUCT,
        control::VotersRecord::STRUCT,
        DefaultPrincipalData::STRUCT,
    ];
    let keyed = MetadataRecord::SCHEMAS.iter().copied().map(|(key, ours)| (Some(key), ours));
    for (key, ours) in keyed.chain(others.map(|ours| (None, ours))) {
        let ours = ours.expect("a schema");
        assert_eq!(ours.key, key, "{}", ours.name);
        assert_eq!(compare(ours, &definitions[ours.name], Room::AllVersions), [""; 0]);
    }
}

/// `ApiVersionsRequest` is the key `API_VERSIONS`.
fn key_name(request: &str) -> Option<String> {
    Some(definition::snake_case(request.strip_suffix("Request")?).to_uppercase())
}

#[test]
fn api_keys_have_the_names_of_kafka_4_4_0() {
    for (name, kafka) in definitions("4.4.0") {
        if let Some(name) = key_name(&name) {
            assert_eq!(ApiKey(kafka.key.expect("an API key")).name(), name);
        }
    }
}

#[test]
fn each_file_of_a_message_is_visited() {
    let folder = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("src/message");
    let files = fs::read_dir(folder).expect("folder").map(|entry| entry.expect("entry").file_name());
    let files = files.filter(|name| name != "mod.rs" && name != "every.rs").count();
    assert_eq!(structs().len(), 2 * files);
}
