//! The keys and options of the login handlers for OAUTHBEARER: Kafka's, Strimzi's and Google's.

use serde_json::Map;
use strait_client::is_sasl_extension;

use super::draft::{Draft, JAAS};

pub(super) const GOOGLE_HANDLER: &str = "com.google.cloud.hosted.kafka.auth.GcpLoginCallbackHandler";
pub(in crate::import) const STRIMZI_HANDLER: &str =
    "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler";

const TOKEN_URL: &str = "sasl.oauthbearer.token.endpoint.url";
const RETRIEVER: &str = "sasl.oauthbearer.jwt.retriever.class";
const RETRIEVERS: &str = "org.apache.kafka.common.security.oauthbearer.";
const ASSERTION: &str = "sasl.oauthbearer.assertion.";
/// Keys of Strait's own, for tokens that Java's clients get from a custom class.
const PROVIDER: &str = "sasl.oauthbearer.token.provider";
const COMMAND: &str = "sasl.oauthbearer.token.command";

pub(super) fn translate(draft: &mut Draft<'_, '_>, handler: &str) {
    match handler {
        GOOGLE_HANDLER => draft.put("token_provider", "google"),
        STRIMZI_HANDLER => {
            extensions(draft, &["oauth.sasl.extension."]);
            of_strimzi(draft);
        }
        _ => {
            extensions(draft, &["extension_", "unsecuredLoginExtension_"]);
            if !of_strait(draft) {
                of_kafka(draft);
            }
        }
    }
}

/// Options that begin with one of `prefixes` are sent with the token (KIP-342).
fn extensions(draft: &mut Draft<'_, '_>, prefixes: &[&str]) {
    let mut extensions = Map::new();
    for prefix in prefixes {
        for option in draft.options_from(prefix) {
            let (name, Some(value)) = (&option[prefix.len()..], draft.option(&option)) else { continue };
            if !is_sasl_extension(name, &value) {
                draft.refuse_login(format!(
                    "the SASL extension {option} must have an ASCII value, and a name that consists of letters and is not `auth`"
                ));
            }
            extensions.insert(name.to_owned(), value.into());
        }
    }
    if !extensions.is_empty() {
        draft.put("extensions", extensions);
    }
}

/// Returns whether one of Strait's own keys is given.
fn of_strait(draft: &mut Draft<'_, '_>) -> bool {
    if let Some(provider) = draft.key(PROVIDER) {
        match provider.as_str() {
            "aws" => super::aws::translate(draft),
            "azure" => client_id_and_scope(draft),
            "google" => {}
            _ => draft.reader.refuse(PROVIDER, "expected aws, azure or google"),
        }
        draft.put("token_provider", provider);
    } else if let Some(command) = draft.key(COMMAND) {
        match shlex::split(&command) {
            Some(words) => draft.put("token_command", words),
            None => {
                draft.reader.refuse(COMMAND, "expected a program and its arguments, with every quote closed")
            }
        }
    } else {
        return false;
    }
    true
}

/// Kafka's keys take precedence over the older options of the login module.
fn client_id_and_scope(draft: &mut Draft<'_, '_>) {
    for (name, option, key) in [
        ("sasl.oauthbearer.client.credentials.client.id", "clientId", "client_id"),
        ("sasl.oauthbearer.scope", "scope", "scope"),
    ] {
        if !draft.copy_key(name, key) {
            draft.copy_option(option, key);
        }
    }
}

fn of_kafka(draft: &mut Draft<'_, '_>) {
    let retriever = draft.key(RETRIEVER);
    let is_jwt_bearer = match retriever.as_deref().map(|class| class.strip_prefix(RETRIEVERS)) {
        None | Some(Some("DefaultJwtRetriever" | "ClientCredentialsJwtRetriever" | "FileJwtRetriever")) => {
            false
        }
        Some(Some("JwtBearerJwtRetriever")) => true,
        Some(_) => {
            return draft
                .reader
                .refuse(RETRIEVER, format!("custom classes are not supported; instead, set {COMMAND}"));
        }
    };
    let Some(url) = draft.key(TOKEN_URL) else {
        let reason = format!("expected an https:// or file:// URL, or else Strait's {PROVIDER} or {COMMAND}");
        return draft.reader.refuse(TOKEN_URL, reason);
    };
    if let Some(path) = url.strip_prefix("file://").or_else(|| url.strip_prefix("file:")) {
        return draft.put("token_file", path);
    }
    draft.put("token_endpoint", url);
    client_id_and_scope(draft);
    truststore(draft, "ssl.");
    if is_jwt_bearer {
        draft.put("grant_type", "jwt-bearer");
    }
    if draft.copy_key(&format!("{ASSERTION}file"), "assertion_file") {
        return;
    }
    if is_jwt_bearer || draft.reader.raw(&format!("{ASSERTION}claim.iss")).is_some() {
        signed_assertion(draft);
    } else {
        secret(draft);
    }
}

fn secret(draft: &mut Draft<'_, '_>) {
    const SECRET: &str = "sasl.oauthbearer.client.credentials.client.secret";
    const URL_ENCODE: &str = "sasl.oauthbearer.header.urlencode";
    if !draft.copy_secret_key(SECRET, "client_secret")
        && !draft.copy_secret_option("clientSecret", "client_secret")
    {
        draft.reader.refuse(
            SECRET,
            format!("a client secret, {ASSERTION}file or {ASSERTION}claim.iss must be given"),
        );
    }
    if draft.key(URL_ENCODE).is_some() && draft.reader.boolean(URL_ENCODE) == Some(true) {
        draft.put("url_encode_credentials", true);
    }
}

fn signed_assertion(draft: &mut Draft<'_, '_>) {
    let name = |end: &str| format!("{ASSERTION}{end}");
    if !draft.copy_key(&name("private.key.file"), "assertion_key_file") {
        draft.reader.refuse(&name("private.key.file"), format!("a key or {ASSERTION}file must be given"));
    }
    draft.copy_secret_key(&name("private.key.passphrase"), "assertion_key_password");
    draft.copy_key(&name("template.file"), "assertion_template_file");
    let claim = |claim: &str| Some((claim.to_owned(), draft.key(&name(&format!("claim.{claim}")))?.into()));
    let claims: Map<_, _> = ["iss", "sub", "aud"].into_iter().filter_map(claim).collect();
    if !claims.is_empty() {
        draft.put("assertion_claims", claims);
    }
    let lifetime = name("claim.exp.seconds");
    if let Some(seconds) = draft.key(&lifetime).and_then(|_| draft.reader.number(&lifetime)) {
        draft.put("assertion_lifetime_ms", seconds.saturating_mul(1_000));
    }
}

/// The token endpoint's truststore is in options of the login module, apart from the brokers'.
fn truststore(draft: &mut Draft<'_, '_>, prefix: &str) {
    let name = |end: &str| format!("{prefix}{end}");
    if draft.copy_option(&name("truststore.location"), "endpoint_truststore_file") {
        draft.copy_secret_option(&name("truststore.password"), "endpoint_truststore_password");
    }
    if draft.has_option(&name("truststore.certificates")) {
        draft.refuse_login(format!(
            "write {prefix}truststore.certificates to a PEM file, and name that as {prefix}truststore.location"
        ));
    }
    if draft.has_option(&name("keystore.location")) || draft.has_option(&name("keystore.key")) {
        draft.refuse_login(format!(
            "a client certificate for the token endpoint is not supported; instead, set {COMMAND}"
        ));
    }
    draft.drop_options(&[&name("truststore.type")]);
}

/// In the handler's order: an access token, a refresh token, a password, a client secret and an assertion.
fn of_strimzi(draft: &mut Draft<'_, '_>) {
    if draft.copy_option("oauth.access.token.location", "token_file") {
        return;
    }
    if draft.has_option("oauth.access.token") {
        return draft.refuse_login(
            "write oauth.access.token to a file, and name that as oauth.access.token.location",
        );
    }
    let other_grants =
        ["oauth.refresh.token", "oauth.refresh.token.location", "oauth.password.grant.username"];
    if let Some(option) = other_grants.iter().find(|option| draft.has_option(option)) {
        return draft.refuse_login(format!(
            "the grant of {option} is not supported; use oauth.client.secret, or remove the handler and set {COMMAND}"
        ));
    }
    for (option, key) in [("oauth.token.endpoint.uri", "token_endpoint"), ("oauth.client.id", "client_id")] {
        if !draft.copy_option(option, key) {
            let variable = option.to_ascii_uppercase().replace('.', "_");
            draft.refuse_login(format!(
                "{option} must be given; {variable} is read only by a reference to it"
            ));
        }
    }
    draft.copy_option("oauth.scope", "scope");
    draft.copy_option("oauth.audience", "audience");
    truststore(draft, "oauth.ssl.");
    if draft.copy_secret_option("oauth.client.secret", "client_secret")
        || draft.copy_option("oauth.client.assertion.location", "assertion_file")
    {
        return;
    }
    if draft.has_option("oauth.client.assertion") {
        return draft.refuse_login(
            "write oauth.client.assertion to a file, and name that as oauth.client.assertion.location",
        );
    }
    draft.put("client_secret", "${env:OAUTH_CLIENT_SECRET}");
    draft.reader.note(JAAS, "it has no secret, so the environment variable OAUTH_CLIENT_SECRET is read");
}
