//! Who Strait is: a mechanism and what it needs.

use serde_json::{Map, Value};
use strait_client::{LoginModule, is_sasl_extension, parse_jaas};

use crate::references;

use super::super::plan::Purpose;
use super::super::settings::Reader;
use super::secret;

const MODULES: &str = "org.apache.kafka.common.security.";
/// Both only hand over a name and a password, so Java's clients log in with either.
const PASSWORD_MODULES: [&str; 2] = ["plain.PlainLoginModule", "scram.ScramLoginModule"];
const TOKEN_MODULES: [&str; 1] = ["oauthbearer.OAuthBearerLoginModule"];
const MECHANISMS: [(&str, &[&str]); 4] = [
    ("PLAIN", &PASSWORD_MODULES),
    ("SCRAM-SHA-256", &PASSWORD_MODULES),
    ("SCRAM-SHA-512", &PASSWORD_MODULES),
    ("OAUTHBEARER", &TOKEN_MODULES),
];
/// Beginnings of options that are sent beside a token, of Kafka's two login handlers (KIP-342).
const EXTENSIONS: [&str; 2] = ["extension_", "unsecuredLoginExtension_"];
const HANDLERS: [&str; 2] = ["sasl.client.callback.handler.class", "sasl.login.class"];
const LOGIN_HANDLER: &str = "sasl.login.callback.handler.class";
const KAFKAS_LOGIN_HANDLERS: [&str; 3] = [
    "",
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
    "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler",
];
const TOKEN_URL: &str = "sasl.oauthbearer.token.endpoint.url";
const JAAS: &str = "sasl.jaas.config";

pub(super) fn translate(reader: &mut Reader<'_>, alias: &str, purpose: Purpose) -> Value {
    let mut sasl = Map::new();
    for name in HANDLERS {
        if reader.text(name).is_some_and(|class| !class.is_empty()) {
            reader.refuse(name, "custom classes are not supported");
        }
    }
    if reader.text(LOGIN_HANDLER).is_some_and(|class| !KAFKAS_LOGIN_HANDLERS.contains(&class.as_str())) {
        reader.refuse(LOGIN_HANDLER, "custom classes are not supported");
    }
    let mechanism = reader.text("sasl.mechanism").unwrap_or_else(|| "GSSAPI".to_owned());
    let Some((_, modules)) = MECHANISMS.iter().find(|(name, _)| *name == mechanism) else {
        let known: Vec<&str> = MECHANISMS.iter().map(|(name, _)| *name).collect();
        let missing = if reader.raw("sasl.mechanism").is_none() { " (GSSAPI without it)" } else { "" };
        reader.refuse("sasl.mechanism", format!("expected {}{missing}", known.join(", ")));
        return Value::Object(sasl);
    };
    sasl.insert("mechanism".to_owned(), mechanism.as_str().into());
    if let Some((login, is_foreign)) = login(reader) {
        let module = login.class.strip_prefix(MODULES).unwrap_or_default();
        if !modules.contains(&module) {
            let allowed = modules.iter().map(|module| format!("{MODULES}{module}"));
            let allowed = allowed.collect::<Vec<_>>().join(" or ");
            reader.refuse(JAAS, format!("its module must be {allowed} for sasl.mechanism {mechanism}"));
        } else if mechanism == "OAUTHBEARER" {
            extensions(reader, &login, &mut sasl);
        } else {
            user(reader, &login, &mut sasl, (alias, purpose), is_foreign);
        }
    }
    if mechanism == "OAUTHBEARER" {
        token(reader, &mut sasl);
    }
    Value::Object(sasl)
}

/// The login, and whether all of it came from a provider.
fn login(reader: &mut Reader<'_>) -> Option<(LoginModule, bool)> {
    let Some(setting) = reader.raw(JAAS) else {
        reader.refuse(JAAS, "a login must be given");
        return None;
    };
    let raw = setting.value.trim();
    let is_foreign = references::first(raw).is_some_and(|reference| reference.at == 0);
    let text = if is_foreign { reader.text(JAAS)? } else { raw.to_owned() };
    let reason = match parse_jaas(&text).as_deref() {
        Ok([login]) => return Some((login.clone(), is_foreign)),
        Ok(modules) => format!("a client needs exactly one login module, but it has {}", modules.len()),
        Err(error) => error.to_string(),
    };
    reader.refuse(JAAS, reason);
    None
}

fn user(
    reader: &mut Reader<'_>,
    login: &LoginModule,
    sasl: &mut Map<String, Value>,
    (alias, purpose): (&str, Purpose),
    is_foreign: bool,
) {
    if login.options.get("tokenauth").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
        reader.refuse(JAAS, "delegation tokens can't be used");
    }
    for name in login.options.keys() {
        if !["username", "password", "tokenauth"].contains(&name.as_str()) {
            reader.ignore(JAAS, format!("its option {name} has no effect"));
        }
    }
    let option = |name: &str| login.options.get(name).map(String::as_str).unwrap_or_default();
    if option("username").is_empty() || option("password").is_empty() {
        reader.refuse(JAAS, "username and password must be given");
    }
    match reader.providers.resolved(option("username")) {
        Ok(username) => sasl.insert("username".to_owned(), username.into()),
        Err(error) => return reader.refuse(JAAS, error.to_string()),
    };
    if is_foreign && purpose == Purpose::Write {
        let variable = format!("{}_SASL_PASSWORD", alias.to_ascii_uppercase().replace(['-', '.'], "_"));
        reader.note(JAAS, format!("put its password into the environment variable {variable}"));
        sasl.insert("password".to_owned(), format!("${{env:{variable}}}").into());
    } else {
        secret::put_text(reader, JAAS, option("password"), sasl, "password");
    }
}

/// What is sent beside the token.
fn extensions(reader: &mut Reader<'_>, login: &LoginModule, sasl: &mut Map<String, Value>) {
    let mut extensions = Map::new();
    for (option, value) in &login.options {
        let Some(name) = EXTENSIONS.iter().find_map(|prefix| option.strip_prefix(prefix)) else {
            reader.ignore(JAAS, format!("its option {option} has no effect: the token is read from a file"));
            continue;
        };
        match reader.providers.resolved(value) {
            Ok(value) if is_sasl_extension(name, &value) => {
                extensions.insert(name.to_owned(), value.into());
            }
            Ok(_) => {
                let reason =
                    format!("{option} must have a name of letters, but not `auth`, and a text of ASCII");
                reader.refuse(JAAS, reason);
            }
            Err(error) => reader.refuse(JAAS, error.to_string()),
        }
    }
    if !extensions.is_empty() {
        sasl.insert("extensions".to_owned(), extensions.into());
    }
}

fn token(reader: &mut Reader<'_>, sasl: &mut Map<String, Value>) {
    let url = reader.text(TOKEN_URL).unwrap_or_default();
    match url.strip_prefix("file://") {
        Some(path) => {
            sasl.insert("token_file".to_owned(), path.into());
        }
        None => reader.refuse(
            TOKEN_URL,
            "tokens are read from a file only: file:///PATH, which another process refreshes",
        ),
    }
}
