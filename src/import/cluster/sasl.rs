//! Who Strait is: a mechanism and what it needs.

// The logins other than a password.
mod aws;
mod kerberos;
mod oauth;
// The table while it is written.
mod draft;

use serde_json::Value;
use strait_client::{LoginModule, parse_jaas};

use crate::references;

use super::super::plan::Purpose;
use super::super::settings::Reader;
use draft::{Draft, JAAS};
pub(in crate::import) use oauth::STRIMZI_HANDLER;

/// Both only hand over a name and a password, so Java's clients log in with either.
const PASSWORD_MODULES: &[&str] = &[
    "org.apache.kafka.common.security.plain.PlainLoginModule",
    "org.apache.kafka.common.security.scram.ScramLoginModule",
];
const MECHANISMS: [(&str, &[&str]); 6] = [
    ("PLAIN", PASSWORD_MODULES),
    ("SCRAM-SHA-256", PASSWORD_MODULES),
    ("SCRAM-SHA-512", PASSWORD_MODULES),
    ("OAUTHBEARER", &["org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"]),
    ("AWS_MSK_IAM", &["software.amazon.msk.auth.iam.IAMLoginModule"]),
    ("GSSAPI", &["com.sun.security.auth.module.Krb5LoginModule"]),
];
const LOGIN_HANDLER: &str = "sasl.login.callback.handler.class";
/// Keys that name a class, each with the classes whose work Strait does itself.
const CLASSES: [(&str, &[&str]); 3] = [
    ("sasl.client.callback.handler.class", &[aws::CLIENT_HANDLER, aws::BEARER_HANDLER]),
    ("sasl.login.class", &[]),
    (
        LOGIN_HANDLER,
        &[
            "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
            "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler",
            aws::BEARER_HANDLER,
            oauth::GOOGLE_HANDLER,
            STRIMZI_HANDLER,
        ],
    ),
];

pub(super) fn translate(reader: &mut Reader<'_>, alias: &str, purpose: Purpose) -> Value {
    let mechanism = reader.text("sasl.mechanism").unwrap_or_else(|| "GSSAPI".to_owned());
    let has_custom_class = refuse_custom_classes(reader, &mechanism);
    let Some((_, modules)) = MECHANISMS.iter().find(|(name, _)| *name == mechanism) else {
        let known: Vec<&str> = MECHANISMS.iter().map(|(name, _)| *name).collect();
        reader.refuse("sasl.mechanism", format!("expected {}", known.join(", ")));
        return Value::Null;
    };
    let named = match reader.raw("sasl.mechanism") {
        Some(_) => format!("sasl.mechanism {mechanism}"),
        None => format!("{mechanism}, the default of sasl.mechanism"),
    };
    let Some((login, is_foreign)) = login(reader, &named) else { return Value::Null };
    if !modules.contains(&login.class.as_str()) {
        reader.refuse(JAAS, format!("its module must be {} for {named}", modules.join(" or ")));
        return Value::Null;
    }
    let handler = reader.text(LOGIN_HANDLER).unwrap_or_default();
    let hidden_for = (is_foreign && purpose == Purpose::Write).then_some(alias);
    let mut draft = Draft::new(reader, login, hidden_for);
    draft.put("mechanism", mechanism.as_str());
    match mechanism.as_str() {
        "AWS_MSK_IAM" => aws::translate(&mut draft),
        "GSSAPI" => kerberos::translate(&mut draft),
        // Without knowing the class, further refusals would only be guesses.
        "OAUTHBEARER" if has_custom_class => {}
        "OAUTHBEARER" if handler == aws::BEARER_HANDLER => {
            draft.put("token_provider", "aws");
            aws::translate(&mut draft);
        }
        "OAUTHBEARER" => oauth::translate(&mut draft, &handler),
        _ => user(&mut draft, &mechanism),
    }
    draft.finish()
}

fn refuse_custom_classes(reader: &mut Reader<'_>, mechanism: &str) -> bool {
    let instead = match mechanism {
        "OAUTHBEARER" => {
            "set sasl.oauthbearer.token.endpoint.url, or Strait's sasl.oauthbearer.token.provider (aws, azure or \
             google) or sasl.oauthbearer.token.command"
        }
        _ => "put the credentials into sasl.jaas.config, if need be by a reference such as ${env:NAME}",
    };
    let mut is_refused = false;
    for (name, known) in CLASSES {
        if reader.text(name).is_some_and(|class| !class.is_empty() && !known.contains(&class.as_str())) {
            reader.refuse(name, format!("custom classes are not supported; instead, {instead}"));
            is_refused = true;
        }
    }
    is_refused
}

/// The login, and whether all of it came from a provider.
fn login(reader: &mut Reader<'_>, mechanism: &str) -> Option<(LoginModule, bool)> {
    let Some(setting) = reader.raw(JAAS) else {
        reader.refuse(
            JAAS,
            format!("a login must be given for {mechanism}; a JAAS file of the JVM is not read"),
        );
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

fn user(draft: &mut Draft<'_, '_>, mechanism: &str) {
    if mechanism != "PLAIN" && draft.is_option_true("tokenauth") {
        draft.put("delegation_token", true);
    }
    let given = [draft.copy_option("username", "username"), draft.copy_secret_option("password", "password")];
    if given.contains(&false) {
        draft.refuse_login("username and password must be given");
    }
}
