//! Strimzi's `authentication` of the type `oauth`, as the options that its operator gives to the login handler.

use serde_json::Value;

use super::super::report::Report;
use super::{table, text};

/// Fields with a plain value, and their options.
const PLAIN: [(&str, &str); 7] = [
    ("clientId", "oauth.client.id"),
    ("tokenEndpointUri", "oauth.token.endpoint.uri"),
    ("scope", "oauth.scope"),
    ("audience", "oauth.audience"),
    ("accessTokenLocation", "oauth.access.token.location"),
    ("clientAssertionLocation", "oauth.client.assertion.location"),
    ("username", "oauth.password.grant.username"),
];
/// Fields that name a key of a Secret, and the options for its file.
const IN_SECRETS: [(&str, &str); 4] = [
    ("clientSecret", "oauth.client.secret"),
    ("accessToken", "oauth.access.token.location"),
    ("refreshToken", "oauth.refresh.token.location"),
    ("clientAssertion", "oauth.client.assertion.location"),
];

/// `mounted` returns the path of a file in the Secret that a field names.
pub(super) fn options(
    authentication: &Value,
    path: &str,
    report: &mut Report,
    mounted: impl Fn(&mut Report, &str, &Value, &str) -> Option<String>,
) -> Vec<(String, String)> {
    let mut options = Vec::new();
    for (field, value) in table(authentication) {
        let key = format!("{path}.{field}");
        let option = |fields: &[(&str, &str)]| {
            fields.iter().find(|(name, _)| *name == field).map(|(_, option)| (*option).to_owned())
        };
        if let Some(option) = option(&PLAIN) {
            options.extend(text(&value).map(|value| (option, value)));
        } else if let Some(option) = option(&IN_SECRETS) {
            let Some(file) = mounted(report, &key, &value, value["key"].as_str().unwrap_or_default()) else {
                continue;
            };
            let reference = file.rsplit_once('/').map(|(folder, name)| format!("${{dir:{folder}:{name}}}"));
            options.push((option, reference.filter(|_| field == "clientSecret").unwrap_or(file)));
        } else if field == "saslExtensions" {
            let extension = |(name, value): (String, Value)| {
                Some((format!("oauth.sasl.extension.{name}"), text(&value)?))
            };
            options.extend(table(&value).into_iter().filter_map(extension));
        } else if field == "tlsTrustedCertificates" {
            match (value[0]["certificate"].as_str(), &value[1]) {
                (Some(file), Value::Null) => {
                    let file = mounted(report, &key, &value[0], file);
                    options.extend(file.map(|file| ("oauth.ssl.truststore.location".to_owned(), file)));
                }
                _ => report.refuse(
                    &key,
                    &value.to_string(),
                    "expected one `certificate`; its file may hold several",
                ),
            }
        } else if field == "disableTlsHostnameVerification" && value == true {
            report.refuse(
                &key,
                "true",
                "the token endpoint's certificate must have its host name: expected false",
            );
        } else if field != "type" {
            report.note(&key, "it is not configurable in Strait");
        }
    }
    options
}
