//! Connect's `ConfigInfos`: the keys of a connector, and what is wrong with the values that somebody gives them.
//!
//! Tools build their configuration pages from it. Connectors can't be created or changed here, so the only valid
//! configuration is the one that a connector has.

use serde_json::{Map, Value, json};

const GROUP: &str = "Common";
const READ_ONLY: &str = "Connectors are read-only in this API, because they represent Strait's flows; change the flows in Strait's configuration instead.";

/// The keys that connectors show: name, type, whether it is required, and documentation.
const KEYS: [(&str, &str, bool, &str); 8] = [
    ("name", "STRING", true, "The name of the connector, such as east->west.MirrorSourceConnector."),
    ("connector.class", "STRING", true, "The connector of MirrorMaker 2 that the flow stands for."),
    ("tasks.max", "INT", false, "Each connector is shown with one task."),
    ("source.cluster.alias", "STRING", false, "The alias of the cluster that the flow reads from."),
    ("target.cluster.alias", "STRING", false, "The alias of the cluster that the flow writes to."),
    ("source.cluster.bootstrap.servers", "LIST", false, "The bootstrap servers of the source."),
    ("target.cluster.bootstrap.servers", "LIST", false, "The bootstrap servers of the target."),
    ("topics", "LIST", false, "The topics that the flow copies."),
];

/// Compares `given` with the configuration of the connector that it names, if there is one of this class.
pub(super) fn validate(class: &str, given: &Map<String, Value>, current: Option<&Value>) -> Value {
    let others = given.keys().filter(|name| KEYS.iter().all(|(known, ..)| known != name));
    let others = others.map(|name| (name.as_str(), "STRING", false, "Strait has no such key."));
    let keys = KEYS.iter().map(|&(name, kind, is_required, text)| (name, kind, is_required, text));
    let info = |(order, (name, kind, is_required, documentation)): (usize, (&str, &str, bool, &str))| {
        let value = given.get(name).and_then(text);
        let error = problem(name, is_required, value.as_deref(), current);
        // The value of an unknown key may be a password.
        let shown = value.filter(|_| order < KEYS.len());
        json!({
            "definition": {
                "name": name, "type": kind, "required": is_required, "default_value": null, "importance": "HIGH",
                "documentation": documentation, "group": GROUP, "width": "LONG", "display_name": name,
                "dependents": [], "order": order + 1,
            },
            "value": {
                "name": name, "value": shown, "recommended_values": [], "errors": Vec::from_iter(error), "visible": true,
            },
        })
    };
    let configs: Vec<Value> = keys.chain(others).enumerate().map(info).collect();
    let error_count = configs.iter().filter(|config| config["value"]["errors"][0].is_string()).count();
    json!({ "name": class, "error_count": error_count, "groups": [GROUP], "configs": configs })
}

/// Connect reads numbers and booleans as strings.
fn text(value: &Value) -> Option<String> {
    match value {
        Value::Null => None,
        Value::String(text) => Some(text.clone()),
        other => Some(other.to_string()),
    }
}

fn problem(name: &str, is_required: bool, value: Option<&str>, current: Option<&Value>) -> Option<String> {
    match (value, current) {
        (None, _) => is_required.then(|| format!("The key {name} is required.")),
        (Some(_), None) => {
            (name == "name").then(|| format!("There is no connector of this name and class. {READ_ONLY}"))
        }
        (Some(value), Some(current)) => match current[name].as_str() {
            Some(current) if current == value => None,
            Some(_) if name == "connector.class" => None,
            Some(current) => Some(format!("The value is {current}. {READ_ONLY}")),
            None => Some(format!("The connector does not have this key. {READ_ONLY}")),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_configuration_that_a_connector_has_is_valid() {
        let current = json!({ "name": "a", "connector.class": "x.C", "tasks.max": "1", "topics": "orders" });
        let wrong_keys = |given: Value, current: Option<&Value>| {
            let answer = validate("x.C", given.as_object().expect("an object"), current);
            assert!(!answer.to_string().contains("S3cret"), "{answer}");
            let configs = answer["configs"].as_array().expect("a list").iter();
            let wrong = configs.filter(|config| config["value"]["errors"] != json!([]));
            let wrong: Vec<String> = wrong.filter_map(|config| text(&config["definition"]["name"])).collect();
            assert_eq!(answer["error_count"], wrong.len());
            wrong
        };
        assert!(wrong_keys(current.clone(), Some(&current)).is_empty());
        assert_eq!(wrong_keys(current.clone(), None), ["name"]);
        // As AKHQ asks for the definitions.
        assert_eq!(wrong_keys(json!({ "connector.class": "x.C", "topics": "getPlugins" }), None), ["name"]);
        let changed = json!({ "name": "a", "connector.class": "C", "tasks.max": 1, "topics": "b", "password": "S3cret" });
        assert_eq!(wrong_keys(changed, Some(&current)), ["topics", "password"]);
    }
}
