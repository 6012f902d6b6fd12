//! What JSON and YAML files hold: Strimzi's resources, also in lists as kubectl prints them, and Connect's connectors.

use serde_json::{Value, json};

use super::plan::Plan;
use super::report::{MISSING, Report};
use super::{connector, strimzi};

const MIRROR: &str = "KafkaMirrorMaker2";
const CONNECTOR: &str = "KafkaConnector";

/// A plan for each `KafkaMirrorMaker2`, and one for all connectors, which belong together wherever they stand.
pub(super) fn plans(values: Vec<Value>, report: &mut Report) -> Vec<Plan> {
    let mut found = Found::default();
    for value in values {
        found.sort(value);
    }
    let is_empty = found.mirrors.is_empty() && found.connectors.is_empty();
    for kind in &found.others {
        match is_empty {
            true => report.refuse("kind", &format!("{kind:?}"), format!("expected {MIRROR}")),
            false => report.note(&format!("kind {kind}"), format!("it is not a {MIRROR}")),
        }
    }
    if is_empty && found.others.is_empty() {
        report.refuse("kind", MISSING, format!("expected {MIRROR}"));
    }
    let mut plans: Vec<Plan> = found.mirrors.iter().map(|resource| strimzi::plan(resource, report)).collect();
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
            Some(MIRROR) => self.mirrors.push(value),
            Some(CONNECTOR) => self.connectors.push(as_connect_tells(&value)),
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

/// Strimzi's resource of a connector in the form of Connect's REST.
fn as_connect_tells(resource: &Value) -> Value {
    let spec = &resource["spec"];
    let mut config = spec["config"].clone();
    if !config.is_object() {
        config = json!({});
    }
    config["connector.class"] = spec["class"].clone();
    let state = if spec["pause"] == true { "paused" } else { spec["state"].as_str().unwrap_or_default() };
    json!({ "name": resource["metadata"]["name"], "config": config, "initial_state": state.to_uppercase() })
}
