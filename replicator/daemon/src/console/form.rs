//! The keys of a flow as the fields of a form. They come from `Flow::KEYS`, so a new key needs no change here.

use serde_json::Value;
use strait_console::view::{FlowForm, FormKey, Input};
use strait_replicator_flow::configuration::{Flow, Key, Kind};
use strait_replicator_flow::status::ClusterStatus;
use strait_replicator_operations::control::{DesiredFlow, tag_of};

use crate::settings::{self, Origin};

/// The keys that make up a flow's id, and so can't be edited.
const ENDS: [&str; 2] = ["source", "target"];

pub(super) fn of_new_flow(clusters: &[ClusterStatus]) -> FlowForm {
    let aliases: Vec<String> = clusters.iter().map(|cluster| cluster.alias.clone()).collect();
    let keys = Flow::KEYS.iter().map(|key| {
        let field = field(key, &key.default.map_or(Value::Null, |default| default()));
        match ENDS.contains(&key.name()) {
            true => FormKey { input: Input::Choice(aliases.clone()), allowed: String::new(), ..field },
            false => field,
        }
    });
    FlowForm { flow: None, tag: None, keys: keys.collect() }
}

pub(super) fn of_flow(flow: &str, desired: &DesiredFlow) -> FlowForm {
    let settings = settings::of_flow(desired, str::to_owned);
    let keys = Flow::KEYS.iter().filter(|key| !ENDS.contains(&key.name())).filter_map(|key| {
        let setting = settings.iter().find(|setting| setting.key == key.name())?;
        let (is_default, is_overridden) = (setting.origin == Origin::Default, setting.origin == Origin::Rest);
        Some(FormKey { is_default, is_overridden, ..field(key, &setting.value) })
    });
    FlowForm { flow: Some(flow.to_owned()), tag: Some(tag_of(&desired.flow)), keys: keys.collect() }
}

fn field(key: &Key, value: &Value) -> FormKey {
    let input = match key.kind {
        Kind::Text | Kind::Secret | Kind::Start => Input::Text,
        Kind::Integer => Input::Number,
        Kind::Boolean => Input::Boolean,
        Kind::Enum(words) => Input::Choice(words.iter().map(|word| (*word).to_owned()).collect()),
        Kind::TextList | Kind::Patterns | Kind::Addresses => Input::Lines,
        _ => Input::Json,
    };
    let allowed = match key.kind {
        Kind::Boolean | Kind::Enum(_) => String::new(),
        Kind::Secret | Kind::Secrets => {
            "references such as `${env:NAME}`, never the secret itself".to_owned()
        }
        _ => key.allowed(),
    };
    FormKey {
        name: key.name(),
        section: key.section,
        documentation: key.documentation(),
        allowed,
        value: text(value, &input),
        input,
        is_required: key.is_required(),
        is_live: key.is_live,
        is_default: true,
        is_overridden: false,
    }
}

fn text(value: &Value, input: &Input) -> String {
    match (value, input) {
        (Value::Null, _) => String::new(),
        (_, Input::Json) => format!("{value:#}"),
        (Value::String(text), _) => text.clone(),
        (Value::Array(items), _) => items.iter().map(|item| text(item, input)).collect::<Vec<_>>().join("\n"),
        (other, _) => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads a field as form.js does.
    fn sent(field: &FormKey) -> Value {
        match field.input {
            Input::Text | Input::Choice(_) => field.value.as_str().into(),
            Input::Lines => field.value.lines().collect(),
            Input::Number | Input::Boolean | Input::Json => serde_json::from_str(&field.value).expect("JSON"),
        }
    }

    #[test]
    fn every_key_has_a_field_that_gives_its_default_back() {
        let form = of_new_flow(&[]);
        assert_eq!(form.keys.len(), Flow::KEYS.len());
        for (key, field) in Flow::KEYS.iter().zip(&form.keys) {
            match key.default.map(|default| default()) {
                None | Some(Value::Null) => assert_eq!(field.value, "", "{}", key.name()),
                Some(default) => assert_eq!(sent(field), default, "{}", key.name()),
            }
        }
    }
}
