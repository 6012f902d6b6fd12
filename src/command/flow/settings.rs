//! Settings of a flow as they are typed: `KEY=VALUE` with the names and types of the configuration.

use serde_json::{Map, Value};

use crate::keys::{self, Key, Kind};
use crate::{Failure, environment, load};

/// The table of the configuration that has them.
const TABLE: &str = "flows[]";

/// One setting with its current name.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Setting {
    pub(super) key: &'static str,
    pub(super) value: Value,
}

/// All of them as a body. A key that is given twice is wrong: it is not known which value is meant.
pub(super) fn body(settings: &[Setting], unset: &[&'static str]) -> Result<Map<String, Value>, String> {
    let mut body = Map::new();
    let unset = unset.iter().map(|key| (*key, Value::Null));
    for (key, value) in settings.iter().map(|setting| (setting.key, setting.value.clone())).chain(unset) {
        if body.insert(key.to_owned(), value).is_some() {
            return Err(format!("`{key}` is given twice"));
        }
    }
    Ok(body)
}

pub(super) fn wrong_setting(reason: String) -> Failure {
    Failure::WrongInput(format!("error: {reason}"))
}

/// Reads `KEY=VALUE`.
pub(super) fn setting(text: &str) -> Result<Setting, String> {
    let (name, value) = text.split_once('=').ok_or("expected KEY=VALUE")?;
    let key = key_named(name.trim())?;
    let value = value.trim();
    if matches!(key.kind, Kind::Secret | Kind::Secrets) && !value.contains("${") {
        return Err(format!(
            "{}: others can read command lines, so a secret must be a reference such as `${{env:NAME}}`, which the \
             replicator resolves",
            key.name()
        ));
    }
    let typed = typed(value, key.kind)?;
    let Some(allowed) = keys::check::allowed_instead(&typed, key) else {
        return Ok(Setting { key: key.name(), value: typed });
    };
    let words = if let Kind::Enum(words) = key.kind { words } else { &["true", "false"][..] };
    let is_word = matches!(key.kind, Kind::Enum(_) | Kind::Boolean);
    let meant = keys::nearest(&value.to_lowercase(), words.iter().copied()).filter(|_| is_word);
    let offer = meant.map_or_else(String::new, |meant| format!("; did you mean `{meant}`?"));
    Err(format!("{} = {value}: expected {allowed}{offer}", key.name()))
}

/// The current name of a key.
pub(super) fn key(name: &str) -> Result<&'static str, String> {
    key_named(name.trim()).map(Key::name)
}

fn key_named(name: &str) -> Result<&'static Key, String> {
    let is_name = !name.contains(['.', '[']);
    if let Some(key) = keys::find(&keys::below(TABLE, name)).filter(|_| is_name) {
        return Ok(key);
    }
    let spelled = name.to_lowercase().replace('-', "_");
    let meant = keys::nearest(&spelled, keys::of_table(TABLE).map(Key::name));
    let offer = meant.map_or_else(String::new, |meant| format!("; did you mean `{meant}`?"));
    Err(format!("a flow has no setting `{name}`{offer} `strait config explain flows[]` lists all"))
}

/// Lists and tables can be given as in a TOML file or in JSON, a list also with commas only.
pub(super) fn typed(text: &str, kind: Kind) -> Result<Value, String> {
    let is_one = matches!(kind, Kind::Text | Kind::Secret | Kind::Start | Kind::Enum(_));
    if is_one || !text.starts_with(['[', '{']) {
        return Ok(environment::typed(text.to_owned(), kind));
    }
    let parsed = serde_json::from_str(text).ok().or_else(|| {
        let mut table = load::parse_toml(&format!("value = {text}")).ok()?;
        Some(table["value"].take())
    });
    // A pattern may begin with a class of letters.
    match (parsed, kind) {
        (Some(parsed), _) => Ok(parsed),
        (None, Kind::Patterns) => Ok(environment::typed(text.to_owned(), kind)),
        (None, _) => Err(format!("{text}: this is neither TOML nor JSON")),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_value_has_the_type_of_its_key() {
        for (text, key, value) in [
            ("rate_limit_bytes=1048576", "rate_limit_bytes", json!(1_048_576)),
            ("paused=true", "paused", json!(true)),
            ("topics=orders.*, payments", "topics", json!(["orders.*", "payments"])),
            (r"topics=['a{1,2}', 'b']", "topics", json!(["a{1,2}", "b"])),
            (r#"topics=["a{1,2}"]"#, "topics", json!(["a{1,2}"])),
            ("topics=[ab].*", "topics", json!(["[ab].*"])),
            ("on_refused = skip", "on_refused", json!("skip")),
            ("rename_template=a=b", "rename_template", json!("a=b")),
            ("separator=", "separator", json!("")),
            ("start=latest", "initial_offset", json!("latest")),
            (
                "topic_initial_offsets={ 'audit.*' = \"latest\" }",
                "topic_initial_offsets",
                json!({ "audit.*": "latest" }),
            ),
            ("scram_passwords={\"a\": \"${env:A}\"}", "scram_passwords", json!({ "a": "${env:A}" })),
        ] {
            assert_eq!(setting(text), Ok(Setting { key, value }), "{text}");
        }
    }

    #[test]
    fn what_is_wrong_is_named_with_what_is_allowed() {
        for (text, parts) in [
            ("rate_limit_bytes", &["KEY=VALUE"][..]),
            ("rate-limit-bytes=1", &["`rate-limit-bytes`", "did you mean `rate_limit_bytes`?"]),
            ("rate_limit_bytes=fast", &["rate_limit_bytes = fast", "bytes a second", "integer"]),
            ("refresh_interval_ms=5", &["refresh_interval_ms = 5", "100 to 3600000"]),
            ("on_refused=skp", &["on_refused = skp", "stop, skip, dead_letter", "did you mean `skip`?"]),
            ("paused=yes", &["paused = yes", "true, false"]),
            ("scram_passwords={\"a\": \"hunter2\"}", &["scram_passwords", "${env:NAME}"]),
            ("topics[0]=a", &["`topics[0]`"]),
        ] {
            let error = setting(text).expect_err(text);
            assert!(parts.iter().all(|part| error.contains(part)), "{text}: {error}");
            assert!(!error.contains("hunter2"));
        }
    }

    #[test]
    fn a_key_is_given_once() {
        let [one, two] = ["paused=true", "paused=false"].map(|text| setting(text).expect("a setting"));
        assert!(body(&[one.clone(), two], &[]).is_err());
        assert!(body(std::slice::from_ref(&one), &["paused"]).is_err());
        assert_eq!(
            body(&[one], &["topics"]),
            Ok(json!({ "paused": true, "topics": null }).as_object().expect("a table").clone())
        );
    }
}
