//! Each type reads fields that the daemon's OpenAPI document has, and requires none that is optional there.

use std::fmt::Debug;

use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::{configuration, failover, flows, parse, verification};

/// A value of the schema, in which nothing is null, false or empty. No word in it is a known value of an enum.
fn example(document: &Value, schema: &Value, has_optional: bool) -> Value {
    let of = |schema: &Value| example(document, schema, has_optional);
    if let Some(path) = schema["$ref"].as_str() {
        return of(document.pointer(&path[1..]).expect("a schema"));
    }
    if let Some(choices) = schema["oneOf"].as_array() {
        return of(choices.iter().find(|choice| choice["type"] != "null").expect("a choice"));
    }
    if let Some(parts) = schema["allOf"].as_array() {
        return parts.iter().flat_map(|part| of(part).as_object().cloned().expect("fields")).collect();
    }
    if let Some(fields) = schema["properties"].as_object() {
        let is_required =
            |name: &str| schema["required"].as_array().is_some_and(|all| all.contains(&json!(name)));
        let fields = fields.iter().filter(|(name, _)| has_optional || is_required(name));
        return fields.map(|(name, field)| (name.clone(), of(field))).collect();
    }
    match schema["type"].as_str().or(schema["type"][0].as_str()) {
        Some("array") => json!([of(&schema["items"])]),
        Some("object") => json!({ "key": of(&schema["additionalProperties"]) }),
        Some("string") => json!("word"),
        Some("boolean") => json!(true),
        _ => json!(1),
    }
}

fn reads<T: DeserializeOwned + Debug>(document: &Value, name: &str) {
    let schema = &document["components"]["schemas"][name];
    parse::<T>(&example(document, schema, false)).expect(name);
    let read = format!("{:?}", parse::<T>(&example(document, schema, true)).expect(name));
    assert!(!["None", "Null", "false", "[]"].iter().any(|unread| read.contains(unread)), "{name}: {read}");
}

#[test]
fn the_types_match_the_openapi_document() {
    let document = &serde_json::from_str(include_str!("../../../../docs/openapi.json")).expect("JSON");
    reads::<configuration::Settings>(document, "Settings");
    reads::<configuration::AcceptedLosses>(document, "AcceptedLosses");
    reads::<configuration::Conversion>(document, "Conversion");
    reads::<configuration::Retirement>(document, "Retirement");
    reads::<flows::Losses>(document, "Ledger");
    reads::<configuration::Reloaded>(document, "Reloaded");
    reads::<configuration::DriftRemoved>(document, "DriftRemoved");
    reads::<configuration::Overrides>(document, "Drift");
    reads::<configuration::ChangedPartitions>(document, "ChangedPartitions");
    reads::<configuration::LongCall>(document, "Operation");
    reads::<failover::Started>(document, "Drill");
    reads::<failover::Started>(document, "FailoverOperation");
    reads::<failover::Plan>(document, "Plan");
    reads::<failover::Report>(document, "Report");
    reads::<failover::Drill>(document, "Drill");
    reads::<failover::ActiveSide>(document, "ActiveSide");
    reads::<failover::ReadinessList>(document, "ReadinessList");
    reads::<failover::Gateway>(document, "GatewayStatus");
    reads::<flows::Flows>(document, "Flows");
    reads::<flows::PartitionList>(document, "PartitionList");
    reads::<flows::TopicList>(document, "TopicList");
    reads::<flows::SyncStatus>(document, "AclsStatus");
    reads::<flows::Group>(document, "Group");
    reads::<flows::Clusters>(document, "Clusters");
    reads::<flows::Workers>(document, "Workers");
    reads::<flows::Version>(document, "Version");
    reads::<flows::HealthTime>(document, "Health");
    reads::<verification::Verification>(document, "VerificationDetails");
}
