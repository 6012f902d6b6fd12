//! Schemas are copied with their ids or translated, nothing is overwritten, and operations switch the registries.

mod apicurio;
mod decoding;
mod dialects;
mod rate_limit;
mod recorded;
mod serializers;

use std::process::Command;
use std::time::Duration;

use rdkafka::Message;
use rdkafka::producer::BaseRecord;
use serde_json::{Value, json};
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{binary, reader, topic};
use strait_test_registry::{Dialect, Registry};

const SOON: Duration = Duration::from_secs(60);
const NOT_PERMITTED: i64 = 42205;
const TRANSLATED: &str = "schema_ids = 'translated'\ntopic_settings = [{ topics = ['.*'], translate_schema_ids = 'key_and_value' }]";

struct Pair {
    bridge: Bridge,
    east: Registry,
    west: Registry,
}

impl Pair {
    fn enter(topics: &[&str]) -> Self {
        let bridge = Bridge::enter_ours(&[], &[]);
        for name in topics {
            topic::create(&bridge.east, name, 1, &[]).expect("a topic");
        }
        let [east, west] = [(); 2].map(|()| Registry::start().expect("a registry"));
        Self { bridge, east, west }
    }

    /// `of_west` has more keys of the target's registry.
    fn strait(&self, topics: &str, of_flow: &str, of_west: &str) -> Strait {
        start(&self.bridge, [&self.east.url(), &self.west.url()], topics, of_flow, of_west)
    }

    /// Runs `strait check`, and returns its exit code and output.
    fn check(&self) -> (Option<i32>, String) {
        let file = self.bridge.folder("schemas").join("strait.toml");
        let output = Command::new(binary::path())
            .args(["check", "--output", "json"])
            .arg(file)
            .output()
            .expect("it ran");
        (output.status.code(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    }
}

fn start(bridge: &Bridge, [east, west]: [&str; 2], topics: &str, of_flow: &str, of_west: &str) -> Strait {
    let tables = format!(
        "[clusters.east.schema_registry]\nurl = '{east}'\n[clusters.west.schema_registry]\nurl = '{west}'"
    );
    let interval =
        if of_flow.contains("sync_schemas_interval_ms") { "" } else { "sync_schemas_interval_ms = 200" };
    bridge.strait("schemas", topics, &format!("{interval}\n{of_flow}\n{tables}\n{of_west}"))
}

/// Writes a record whose key and value have this id, followed by the schema's own text.
fn write(kafka: &Kafka, topic: &str, id: i64, schema: &str) {
    let bytes = [&[0], &id.to_be_bytes()[4..], schema.as_bytes()].concat();
    let mut writer = Writer::open(&kafka.address(), &[]).expect("a producer");
    writer.send(BaseRecord::to(topic).key(&bytes).payload(&bytes)).expect("sent");
    writer.flush().expect("acknowledged");
}

fn produce(kafka: &Kafka, registry: &Registry, topic: &str, schema: &str) -> i64 {
    let id = registry.register(&format!("{topic}-value"), schema).expect("registered");
    write(kafka, topic, id, schema);
    id
}

/// Waits until a topic has these records, and the registry gives the right schema for the ids of each.
fn wait_readable(strait: &mut Strait, kafka: &Kafka, registry: &Registry, topic: &str, expected: &[&str]) {
    let look = |_: &Strait| {
        let mut read = Vec::new();
        reader::every(kafka, topic, |message| {
            let bytes = message.payload().expect("a value");
            let id = i32::from_be_bytes(bytes[1..5].try_into().expect("four bytes"));
            let is_right = |schema: &String| schema.as_bytes() == &bytes[5..] && message.key() == Some(bytes);
            read.push(
                registry.schema(id.into()).filter(is_right).unwrap_or_else(|| format!("unreadable id {id}")),
            );
        })?;
        Ok(if read == expected { Attempt::Done(()) } else { Attempt::NotYet(format!("{read:?}")) })
    };
    strait.wait(&format!("{topic} is readable"), SOON, look).expect("readable");
}

fn wait_schemas(strait: &mut Strait, is_so: impl Fn(&Value) -> bool) -> Value {
    strait.wait_answer(&format!("/v1/flows/{FLOW}"), |flow| is_so(&flow["schemas"])).expect("the status")["schemas"].take()
}

fn readiness(strait: &Strait) -> Value {
    let answer = strait
        .change("POST", &format!("/v1/flows/{FLOW}/readiness:evaluate"), &json!({}))
        .expect("readiness");
    answer["checks"]
        .as_array()
        .expect("checks")
        .iter()
        .find(|check| check["check"] == "schemas")
        .expect("the check")
        .clone()
}

/// Waits until the flow is ready, so that the operation needs no `force`.
fn operate(strait: &mut Strait, verb: &str) -> Value {
    let begin =
        |strait: &Strait| strait.begin_operation(FLOW, verb, &json!({ "quiet_ms": 200 })).map(Attempt::Done);
    let id = strait.wait(verb, SOON, begin).expect("begun");
    strait.wait_operation(FLOW, &id).expect(verb)
}

#[test]
fn schemas_keep_their_ids_through_promote_and_failback() {
    let pair = Pair::enter(&["orders"]);
    let (Pair { bridge, east, west }, none) = (&pair, &Value::Null);
    east.register("payments-value", "not copied").expect("registered");
    east.register("types%2Fmoney-type.proto", "money").expect("registered");
    east.register(":.lab:orders-value", "of the lab").expect("registered");
    produce(&bridge.east, east, "orders", "first");
    let references = json!([{ "name": "money", "subject": "types/money-type.proto", "version": 1 }]);
    let second = json!({ "schema": "second", "schemaType": "PROTOBUF", "references": references });
    let id =
        east.call("POST", "/subjects/orders-value/versions", &second).expect("registered")["id"].as_i64();
    write(&bridge.east, "orders", id.expect("an id"), "second");
    east.call("DELETE", "/subjects/orders-value/versions/1", none).expect("deleted");
    east.call("PUT", "/config/orders-value", &json!({ "compatibility": "FULL" })).expect("set");
    west.contents().authorization = Some("Basic c3RyYWl0OnNlY3JldA==".to_owned());

    let mut strait = pair.strait("orders", "", "username = 'strait'\npassword = 'secret'");
    let status = wait_schemas(&mut strait, |schemas| schemas["state"] == "synced");
    assert_eq!((&status["subjects"], &status["synced"]), (&json!(3), &json!(4)), "{status}");
    assert_eq!(strait.metric("strait_schema_versions", &["state=\"synced\""]).expect("a metric"), 4.0);
    assert_eq!(west.call("GET", "/subjects/east.orders-value/versions", none), Ok(json!([2])));
    assert_eq!(west.call("GET", "/subjects/:.lab:east.orders-value/versions", none), Ok(json!([1])));
    assert_eq!(
        west.call("GET", "/config/east.orders-value", none),
        Ok(json!({ "compatibilityLevel": "FULL" }))
    );
    assert_eq!((west.schema(1), west.register("east.orders-value", "early")), (None, Err(NOT_PERMITTED)));
    assert_eq!(readiness(&strait)["level"], "ok");
    let (code, said) = pair.check();
    assert!(code == Some(0) && said.contains("both registries answer"), "{said}");

    // From now on, schemas that are registered while a flow runs are left to the operations' own passes.
    strait
        .change("PATCH", &format!("/v1/flows/{FLOW}"), &json!({ "sync_schemas_interval_ms": 3_600_000 }))
        .expect("changed");
    operate(&mut strait, "promote");
    assert_eq!(east.register("orders-value", "late"), Err(NOT_PERMITTED));
    assert!(east.register("payments-value", "stays open").is_ok());
    assert!(produce(&bridge.west, west, "east.orders", "third") > 100_000);
    wait_readable(&mut strait, &bridge.west, west, "east.orders", &["first", "second", "third"]);

    operate(&mut strait, "failback");
    assert_eq!(west.register("east.orders-value", "late"), Err(NOT_PERMITTED));
    produce(&bridge.east, east, "orders", "fourth");
    wait_readable(&mut strait, &bridge.east, east, "orders", &["first", "second", "third", "fourth"]);
    assert_eq!((east.contents().overwritten.len(), west.contents().overwritten.len()), (0, 0));
}

#[test]
fn after_a_failover_no_id_is_given_out_twice() {
    let pair = Pair::enter(&["orders"]);
    let Pair { bridge, east, west } = &pair;
    produce(&bridge.east, east, "orders", "first");
    let mut strait = pair.strait("orders", "rename = 'identity'", "");
    wait_readable(&mut strait, &bridge.west, west, "orders", &["first"]);
    east.contents().is_down = true;
    let lost = produce(&bridge.east, east, "orders", "never copied");
    wait_readable(&mut strait, &bridge.west, west, "orders", &["first", "unreadable id 2"]);
    wait_schemas(&mut strait, |schemas| schemas["failed_cluster"] == "east");
    assert_eq!(readiness(&strait)["level"], "warning");

    let report = operate(&mut strait, "failover").to_string();
    assert!(report.contains("the newest schemas may be missing"), "{report}");
    assert!(produce(&bridge.west, west, "orders", "of west") > lost);
    east.contents().is_down = false;
    // Both registries have a version 2 now.
    let report = operate(&mut strait, "failback").to_string();
    assert!(report.contains("a schema differs at east, but its records are readable"), "{report}");
    for (kafka, registry) in [(&bridge.east, east), (&bridge.west, west)] {
        wait_readable(&mut strait, kafka, registry, "orders", &["first", "never copied", "of west"]);
        assert_eq!(registry.contents().overwritten.len(), 0);
    }
}

#[test]
fn colliding_ids_are_reported_and_a_context_avoids_them() {
    let pair = Pair::enter(&["orders"]);
    let Pair { bridge, east, west } = &pair;
    west.register("own-value", "of west").expect("registered");
    west.contents().authorization = Some("Bearer token".to_owned());
    produce(&bridge.east, east, "orders", "first");
    let token_file = bridge.folder("schemas").join("token");
    std::fs::write(&token_file, "expired\n").expect("written");
    let mut strait = pair.strait("orders", "", &format!("token_file = '{}'", token_file.display()));
    let status = wait_schemas(&mut strait, |schemas| schemas["state"] == "failed");
    assert!(status["error"].to_string().contains("401") && status["synced"].is_null(), "{status}");

    std::fs::write(&token_file, "token\n").expect("written");
    let status = wait_schemas(&mut strait, |schemas| schemas["state"] == "conflict");
    assert!(
        status["conflicts"][0].to_string().contains("another schema with this id, in subject own-value"),
        "{status}"
    );
    assert_eq!(readiness(&strait)["level"], "failure");
    let (code, said) = pair.check();
    assert!(code != Some(0) && said.contains("target_schema_context"), "{said}");

    strait
        .change("PATCH", &format!("/v1/flows/{FLOW}"), &json!({ "target_schema_context": ".east" }))
        .expect("changed");
    wait_schemas(&mut strait, |schemas| schemas["state"] == "synced");
    assert_eq!(
        west.call("GET", "/schemas/ids/1?subject=:.east:", &Value::Null).expect("a schema")["schema"],
        "first"
    );
    assert_eq!(west.schema(1).as_deref(), Some("of west"));
    assert!(west.register("own-value", "still open").is_ok());
}

#[test]
fn translated_records_wait_for_their_schemas_and_return() {
    let pair = Pair::enter(&["orders"]);
    let Pair { bridge, east, west } = &pair;
    for registry in [east, west] {
        registry.contents().dialect = Dialect::Karapace;
    }
    west.register("own-value", "of west").expect("registered");
    west.register(":.lab:east.orders-value", "first").expect("registered");
    east.register("shared", "referenced").expect("registered");
    let user =
        json!({ "schema": "user", "references": [{ "name": "shared", "subject": "shared", "version": 1 }] });
    east.call("POST", "/subjects/user/versions", &user).expect("registered");
    for subject in ["user", "shared"] {
        east.call("DELETE", &format!("/subjects/{subject}"), &Value::Null).expect("deleted");
    }
    produce(&bridge.east, east, "orders", "first");
    let keys = "schema_ids = 'translated'\non_refused = 'skip'\nshares = 2\n\
                topic_settings = [{ topics = ['orders'], translate_schema_ids = 'key_and_value' }]";
    let mut strait = pair.strait("orders", keys, "");
    wait_readable(&mut strait, &bridge.west, west, "east.orders", &["first"]);

    wait_schemas(&mut strait, |schemas| schemas["state"] == "synced");
    west.contents().is_down = true;
    produce(&bridge.east, east, "orders", "second");
    let path = format!("/v1/flows/{FLOW}/partitions");
    strait.wait_answer(&path, |answer| answer.to_string().contains("has schema id 4")).expect("held");
    west.contents().is_down = false;
    wait_readable(&mut strait, &bridge.west, west, "east.orders", &["first", "second"]);
    assert_eq!(strait.losses(FLOW, "orders", 0).expect("the ledger"), []);

    let started = strait.change("POST", &format!("/v1/flows/{FLOW}/verify"), &json!({})).expect("begun");
    let path = format!("/v1/flows/{FLOW}/verifications/{}", started["id"].as_str().expect("an id"));
    let verification = strait.wait_answer(&path, |answer| answer["state"] == "done").expect("verified");
    assert_eq!((&verification["differences"], &verification["is_complete"]), (&json!(0), &json!(true)));
    operate(&mut strait, "promote");
    produce(&bridge.west, west, "east.orders", "third");
    operate(&mut strait, "failback");
    wait_readable(&mut strait, &bridge.east, east, "orders", &["first", "second", "third"]);
    assert_eq!(west.schema(1).as_deref(), Some("of west"));
}
