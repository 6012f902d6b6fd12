use serde::Deserialize;
use serde_json::{Value, json};
use strait_replicator_flow::configuration as internal;

use super::{v0_2, v0_3};

fn file_of_0_2() -> Value {
    json!({
        "instance_id": "a",
        "http": { "tls": { "certificate_file": "a", "key_file": "b", "client_auth": "required" } },
        "limits": { "requests_in_flight": 5 },
        "clusters": { "east": { "bootstrap": "e:1", "tls": {}, "sasl": { "mechanism": "SCRAM-SHA-512" } } },
        "flows": [{ "source": "east", "target": "west", "topic_settings": [{ "topics": ["a"], "on_refused": "skip" }] }],
    })
}

#[test]
fn the_keys_of_0_2_reach_the_daemon_directly_and_through_0_3() {
    let file = file_of_0_2();
    let released = v0_2::Configuration::deserialize(&file).expect("released keys");
    let mechanism = released.clusters["east"].sasl.as_ref().map(|sasl| sasl.mechanism);
    assert_eq!(mechanism, Some(v0_2::Mechanism::ScramSha512));
    let expected = internal::Configuration::deserialize(&file).expect("the same keys");
    assert_eq!(internal::Configuration::from(released.clone()), expected);
    assert_eq!(internal::Configuration::from(v0_3::Configuration::from(released)), expected);
}

#[test]
fn the_keys_of_0_3_reach_the_daemon() {
    let mut file = file_of_0_2();
    file["clusters"]["west"] = json!({
        "bootstrap": "w:1",
        "sasl": { "mechanism": "OAUTHBEARER", "token_provider": "google", "grant_type": "jwt-bearer" },
        "schema_registry": { "url": "http://registry" },
    });
    file["flows"][0]["offsets"] = json!("same");
    file["flows"][0]["topic_settings"] = json!([{
        "topics": ["a"],
        "keep_if": [{ "header": "region", "equals": "eu" }],
        "add_headers": [{ "name": "from", "value": "{source}" }],
        "translate_schema_ids": "key_and_value",
    }]);
    let released = v0_3::Configuration::deserialize(&file).expect("released keys");
    assert_eq!(json!(released.flows[0].topic_settings), file["flows"][0]["topic_settings"]);
    assert!(released.flows[0].keeps_offsets("a"));
    assert_eq!(Vec::from_iter(released.flows[0].unused_topic_settings(&["b"])), [["a"]]);
    let expected = internal::Configuration::deserialize(&file).expect("the same keys");
    assert_eq!(internal::Configuration::from(released), expected);
}

#[test]
fn released_flows_hold_no_compression_as_level_zero() {
    let file = json!({ "source": "east", "target": "west", "compression": "none" });
    let expected = (v0_3::Compression::Source, Some(0));
    let older = v0_2::Flow::deserialize(&file).expect("a flow");
    assert_eq!((older.compression, older.compression_level), expected);
    let newer = v0_3::Flow::from(older);
    assert_eq!((newer.compression, newer.compression_level), expected);
    let flow = internal::Flow::from(newer);
    assert_eq!((flow.compression, flow.compression_level), (internal::Compression::None, None));
}

#[test]
fn a_later_key_or_value_is_refused_and_not_dropped() {
    let file = json!({ "source": "east", "target": "west", "offsets": "same" });
    let error = v0_2::Flow::deserialize(&file).expect_err("a later key").to_string();
    assert!(error.contains("after version 0.2.0") && error.contains("config::Flow"), "{error}");
    let settings = json!({ "offsets": "same" }).as_object().cloned().expect("a table");
    assert!(v0_2::Flow::new("east", "west").with_settings(settings).is_err());
    assert!(v0_2::Sasl::deserialize(json!({ "mechanism": "GSSAPI" })).is_err());
}
