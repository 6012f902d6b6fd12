//! Confluent's Python serializers write Avro, Protobuf and JSON Schema records, and its deserializers read them at the active side.
//! `STRAIT_PYTHON` names an interpreter that has them; without it they are installed for the test.

use std::ffi::OsString;
use std::process::Command;

use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::registry::Registry;
use strait_cluster_tests::world::repository;

use super::{Pair, operate};

const TOPICS: [&str; 3] = ["avro", "protobuf", "json"];
const PACKAGE: &str = "confluent-kafka[avro,protobuf,json,schemaregistry]==2.16.2";

fn run(command: &mut Command) {
    assert!(command.status().expect("it ran").success(), "{command:?}");
}

fn python(pair: &Pair) -> OsString {
    std::env::var_os("STRAIT_PYTHON").unwrap_or_else(|| {
        let folder = pair.bridge.folder("python");
        run(Command::new("python3").args(["-m", "venv"]).arg(&folder));
        run(Command::new(folder.join("bin/pip")).args(["install", "--quiet", PACKAGE]));
        folder.join("bin/python").into()
    })
}

fn move_clients_and_back(pair: &Pair, of_flow: &str) {
    let python = python(pair);
    let client = |(kafka, registry, prefix): (&Kafka, &Registry, &str), arguments: &str| {
        let script = repository().join("tests/cluster/tests/replicator/schemas/serializers.py");
        run(Command::new(&python)
            .arg(script)
            .args([&kafka.address(), &registry.url(), prefix])
            .args(arguments.split(' ')));
    };
    let (east, west) = ((&*pair.bridge.east, &pair.east, ""), (&*pair.bridge.west, &pair.west, "east."));
    client(east, "write=1");
    let mut strait = pair.strait(&TOPICS.join("|"), of_flow, "");
    client(east, "write=2");
    operate(&mut strait, "promote");
    client(west, "read=2 write=3 read=3");
    operate(&mut strait, "failback");
    client(east, "read=3 write=4 read=4");
    assert_eq!((pair.east.contents().overwritten.len(), pair.west.contents().overwritten.len()), (0, 0));
}

#[test]
#[ignore = "needs Confluent's Python serializers"]
fn real_deserializers_read_records_with_the_same_ids() {
    move_clients_and_back(&Pair::enter(&TOPICS), "");
}

#[test]
#[ignore = "needs Confluent's Python serializers"]
fn real_deserializers_read_records_with_translated_ids() {
    let pair = Pair::enter(&TOPICS);
    let own = Vec::from_iter((1..=5).map(|number| format!("own {number}")));
    let ids =
        Vec::from_iter(own.iter().map(|schema| pair.west.register("own-value", schema).expect("registered")));
    let keys = "schema_ids = 'translated'\ntopic_settings = [{ topics = ['.*'], translate_schema_ids = 'key_and_value' }]";
    move_clients_and_back(&pair, keys);
    assert_eq!(Vec::from_iter(ids.into_iter().filter_map(|id| pair.west.schema(id))), own);
}
