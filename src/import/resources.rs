//! What JSON and YAML files hold: the resources of Strimzi and Confluent, also in lists as kubectl prints them, and Connect's connectors.

use serde_json::{Value, json};

use super::plan::Plan;
use super::report::{MISSING, Report};
use super::{connector, strimzi};

const MIRROR: &str = "KafkaMirrorMaker2";
const MIRROR_1: &str = "KafkaMirrorMaker";
const CONNECTOR: &str = "KafkaConnector";
/// The resource of Confluent for Kubernetes.
const CONFLUENT_CONNECTOR: &str = "Connector";

/// A plan for each MirrorMaker, and one for all connectors, which belong together wherever they stand.
pub(super) fn plans(values: Vec<Value>, report: &mut Report) -> Vec<Plan> {
    let mut found = Found::default();
    for value in values {
        found.sort(value);
    }
    let is_empty = found.mirrors.is_empty() && found.connectors.is_empty();
    let expected = format!("expected {MIRROR}, {MIRROR_1}, {CONNECTOR} or {CONFLUENT_CONNECTOR}");
    for kind in &found.others {
        match is_empty {
            true => report.refuse("kind", &format!("{kind:?}"), &expected),
            false => report.note(&format!("kind {kind}"), "it describes no replicator"),
        }
    }
    if is_empty && found.others.is_empty() {
        report.refuse("kind", MISSING, &expected);
    }
    let mut plans = Vec::from_iter(found.mirrors.iter().map(|resource| match resource["kind"] == MIRROR_1 {
        true => strimzi::version_1::plan(resource, report),
        false => strimzi::plan(resource, report),
    }));
    if !found.connectors.is_empty() {
        plans.push(connector::plan(&found.connectors, report));
    }
    plans
}

#[derive(Default)]
struct Found {
    mirrors: Vec<Value>,
    connectors: Vec<Value>,
    /// Kinds of other resources.
    others: Vec<String>,
}

impl Found {
    fn sort(&mut self, mut value: Value) {
        match value["kind"].as_str() {
            Some(MIRROR | MIRROR_1) => self.mirrors.push(value),
            Some(CONNECTOR) => self.connectors.push(as_connect_tells(&value, "config")),
            Some(CONFLUENT_CONNECTOR) => self.connectors.push(as_connect_tells(&value, "configs")),
            Some(kind) if kind.ends_with("List") && value["items"].is_array() => {
                if let Value::Array(items) = value["items"].take() {
                    items.into_iter().for_each(|item| self.sort(item));
                }
            }
            Some(kind) => self.others.push(kind.to_owned()),
            None if value.is_null() => {}
            None => self.connectors.push(value),
        }
    }
}

/// The resource of a connector in the form of Connect's REST. `settings` is the key of its `spec` that holds them.
fn as_connect_tells(resource: &Value, settings: &str) -> Value {
    let spec = &resource["spec"];
    let mut config = spec[settings].clone();
    if !config.is_object() {
        config = json!({});
    }
    config["connector.class"] = spec["class"].clone();
    let state = if spec["pause"] == true { "paused" } else { spec["state"].as_str().unwrap_or_default() };
    let name = spec["name"].as_str().or(resource["metadata"]["name"].as_str());
    json!({ "name": name, "config": config, "initial_state": state.to_uppercase() })
}
