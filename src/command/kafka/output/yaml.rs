//! A value as YAML.

use serde_json::Value;
use strait_failover::report::is_unprintable;
use yaml_rust2::{Yaml, YamlEmitter};

pub(super) fn text(value: &Value) -> std::io::Result<String> {
    let mut text = String::new();
    YamlEmitter::new(&mut text).dump(&yaml(value)).map_err(std::io::Error::other)?;
    let text = text.strip_prefix("---\n").unwrap_or(&text);
    Ok(format!("{text}\n"))
}

fn yaml(value: &Value) -> Yaml {
    match value {
        Value::Null => Yaml::Null,
        Value::Bool(value) => Yaml::Boolean(*value),
        Value::Number(number) => Yaml::Real(number.to_string()),
        Value::String(text) => scalar(text),
        Value::Array(items) => Yaml::Array(items.iter().map(yaml).collect()),
        Value::Object(fields) => {
            Yaml::Hash(fields.iter().map(|(name, value)| (scalar(name), yaml(value))).collect())
        }
    }
}

/// The library quotes what is no text in YAML 1.2. YAML 1.1 also has dates and `1_000`, and control characters must be
/// escaped; JSON's strings are strings of YAML.
fn scalar(text: &str) -> Yaml {
    let is_plain = !text.starts_with(|first: char| first.is_ascii_digit()) && !text.contains(is_unprintable);
    if is_plain { Yaml::String(text.to_owned()) } else { Yaml::Real(Value::from(text).to_string()) }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use yaml_rust2::YamlLoader;

    use super::*;

    #[test]
    fn texts_stay_texts() {
        for word in
            ["orders", "no", "null", "2026-12-24", "1_000", "a: b", "\u{1b}[2J", "- x", "two\nlines", "", "'"]
        {
            let written = text(&json!({ "flows": [{ "id": word, "lag": 1.5 }] })).expect("written");
            let read = YamlLoader::load_from_str(&written).expect("YAML");
            assert_eq!(read[0]["flows"][0]["id"].as_str(), Some(word), "{written}");
            assert!(!written.contains('\u{1b}'));
        }
        assert_eq!(
            text(&json!({ "flows": [{ "id": "a", "lag": 1 }] })).expect("written"),
            "flows:\n  - id: a\n    lag: 1\n"
        );
    }
}
