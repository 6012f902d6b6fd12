//! How to reach the Schema Registry of a cluster.

use std::collections::BTreeMap;
use std::path::PathBuf;

use strait_client::{ClientIdentity, Identity, SecretSource, SecurityError, Store};
use strait_login::{TokenEndpoint, TokenIssuer, TokenSource, endpoint_problem};
use ureq::http::{HeaderName, HeaderValue, Uri};

use super::check::{HIDDEN, Keys};
use super::secret::Secret;
use crate::configuration::USABLE;
use crate::configuration::key::keys;

const URL: &str = "http:// or https:// with a host, and without a user, a query or a fragment";

keys! {
    /// The address of a Schema Registry, and how Strait logs in there.
    pub struct SchemaRegistry in "clusters.ALIAS.schema_registry." {
        required "Schema Registry" {
            /// Address of the registry's REST API.
            url: String, allowed: URL, example: "\"https://registry.west:8081\"";
        }

        "Schema Registry" {
            /// User name or API key for HTTP Basic authentication.
            username: Option<String> = None, allowed: "a name without `:`; not with token_file", example: "\"strait\"";
            /// Password of the user.
            password: Option<Secret> = None, example: "\"${env:REGISTRY_PASSWORD}\"";
            /// File with the password of the user.
            password_file: Option<PathBuf> = None, allowed: "a file", example: "\"registry.password\"";
            /// File with a bearer token that another program renews. Read for each request.
            token_file: Option<PathBuf> = None, allowed: "a file; not with username", example: "\"registry.token\"";
            /// URL of an OAuth token endpoint. Strait gets and renews bearer tokens there with the grant `client_credentials`.
            token_endpoint: Option<String> = None, allowed: "an https:// or http:// URL; not with username or token_file",
                example: "\"https://login.example/oauth2/token\"";
            /// OAuth client id.
            client_id: Option<String> = None, allowed: "text, with token_endpoint", example: "\"strait\"";
            /// OAuth client secret.
            client_secret: Option<Secret> = None, example: "\"${env:REGISTRY_CLIENT_SECRET}\"";
            /// File with the client secret.
            client_secret_file: Option<PathBuf> = None, allowed: "a file", example: "\"registry.secret\"";
            /// Scopes to request, separated by spaces.
            scope: Option<String> = None, allowed: "text, with token_endpoint", example: "\"schemas\"";
            /// Trusted certificates for the token endpoint. Without this key, those of the system are trusted.
            endpoint_truststore_file: Option<PathBuf> = None, allowed: "a file in PEM, with token_endpoint", example: "\"login-ca.pem\"";
            /// Further HTTP headers of each request. They are not treated as secrets.
            headers: BTreeMap<String, String> = BTreeMap::new(), allowed: "names of headers, each with a text",
                example: "{ target-sr-cluster = \"lsrc-1\" }";
            /// Trusted certificates. Without this key, those of the system are trusted.
            ca_file: Option<PathBuf> = None, allowed: "a file in PEM", example: "\"ca.pem\"";
            /// Strait's certificate, for a registry that requires client authentication (mutual TLS).
            certificate_file: Option<PathBuf> = None, allowed: "a file in PEM, with key_file", example: "\"strait.pem\"";
            /// Private key of that certificate.
            key_file: Option<PathBuf> = None, allowed: "a file in PEM without a password, with certificate_file",
                example: "\"strait.key\"";
        }
    }
}

impl SchemaRegistry {
    pub(crate) fn password_source(&self) -> Option<SecretSource> {
        Secret::source(self.password.as_ref(), self.password_file.as_ref())
    }

    pub(crate) fn token_source(&self) -> Option<TokenSource> {
        Some(TokenSource::new(&TokenIssuer::Endpoint(Box::new(self.endpoint()?))))
    }

    fn endpoint(&self) -> Option<TokenEndpoint> {
        Some(TokenEndpoint {
            trust: self.endpoint_truststore_file.clone().map(|file| Store { file, password: None }),
            client_id: self.client_id.clone(),
            client_secret: Secret::source(self.client_secret.as_ref(), self.client_secret_file.as_ref()),
            scope: self.scope.clone(),
            ..TokenEndpoint::new(self.token_endpoint.clone()?)
        })
    }

    pub(crate) fn truststore(&self) -> Option<Store> {
        self.ca_file.clone().map(|file| Store { file, password: None })
    }

    pub(crate) fn identity(&self) -> Result<Option<Identity>, SecurityError> {
        let files = self.certificate_file.clone().zip(self.key_file.clone());
        let identity = |(certificate_file, key_file)| ClientIdentity::Pem {
            certificate_file,
            key_file,
            key_password: None,
        };
        files.map(|files| identity(files).read()).transpose()
    }

    fn validate_oauth(&self, keys: &mut Keys<'_>) {
        let (secret, secret_file) = (self.client_secret.as_ref(), self.client_secret_file.as_ref());
        keys.password("client_secret", secret, secret_file, self.token_endpoint.is_some());
        let Some(url) = &self.token_endpoint else {
            let trusted = self.endpoint_truststore_file.as_ref().map(|file| file.display().to_string());
            for (key, value) in [
                ("client_id", &self.client_id),
                ("scope", &self.scope),
                ("endpoint_truststore_file", &trusted),
            ] {
                value.iter().for_each(|value| keys.problem(key, value, "only together with token_endpoint"));
            }
            return;
        };
        if let Some(expected) = endpoint_problem(url) {
            keys.problem("token_endpoint", &HIDDEN, expected);
        } else if self.username.is_some() || self.token_file.is_some() {
            keys.problem("token_endpoint", url, "only one of username, token_file and token_endpoint");
        }
        if self.client_id.is_none() {
            keys.problem("client_id", &"nothing", "the client's id at the token endpoint");
        }
        if secret.is_none() && secret_file.is_none() {
            keys.problem("client_secret", &"nothing", "client_secret or client_secret_file");
        }
    }

    pub(super) fn validate(&self, keys: &mut Keys<'_>) {
        self.validate_oauth(keys);
        if self.url.contains('@') {
            keys.problem("url", &"(a URL with a user)", URL);
        } else if !is_url(&self.url) {
            keys.problem("url", &self.url, URL);
        }
        keys.password(
            "password",
            self.password.as_ref(),
            self.password_file.as_ref(),
            self.username.is_some(),
        );
        if let Some(username) = &self.username {
            if username.is_empty() || username.contains(':') || self.token_file.is_some() {
                keys.problem("username", username, "a name without `:`; not with token_file");
            }
            if self.password_source().is_none() {
                keys.problem("password", &"nothing", "password or password_file");
            }
        }
        for (name, value) in &self.headers {
            let is_reserved =
                ["authorization", "host", "content-type", "content-length", "transfer-encoding"]
                    .iter()
                    .any(|reserved| name.eq_ignore_ascii_case(reserved));
            if is_reserved || name.parse::<HeaderName>().is_err() || value.parse::<HeaderValue>().is_err() {
                let allowed =
                    "a valid HTTP header other than Authorization, Host and those that describe the body";
                keys.problem("headers", name, allowed);
            }
        }
        match (&self.certificate_file, &self.key_file) {
            (Some(file), None) => keys.problem("certificate_file", &file.display(), "together with key_file"),
            (None, Some(file)) => keys.problem("key_file", &file.display(), "together with certificate_file"),
            _ => {}
        }
        let password_key = if self.password_file.is_some() { "password_file" } else { "password" };
        let secret_key =
            if self.client_secret_file.is_some() { "client_secret_file" } else { "client_secret" };
        for (key, error) in [
            (secret_key, self.endpoint().and_then(|endpoint| endpoint.client_secret?.read().err())),
            (
                "endpoint_truststore_file",
                self.endpoint().and_then(|endpoint| endpoint.trust?.trusted().err()),
            ),
            (password_key, self.password_source().and_then(|source| source.read().err())),
            ("token_file", self.token_file.clone().and_then(|file| SecretSource::File(file).read().err())),
            ("ca_file", self.truststore().and_then(|store| store.trusted().err())),
            ("certificate_file", self.identity().err()),
        ] {
            if let Some(error) = error {
                let value =
                    error.file().map_or_else(|| "(secret)".to_owned(), |file| file.display().to_string());
                keys.problem(key, &value, &format!("{USABLE}: {error}"));
            }
        }
    }
}

fn is_url(text: &str) -> bool {
    let Ok(url) = text.parse::<Uri>() else { return false };
    let Some(host) = url.host().filter(|host| !host.is_empty()) else { return false };
    let has_valid_port =
        url.authority().is_some_and(|all| all == host) || url.port_u16().is_some_and(|port| port > 0);
    matches!(url.scheme_str(), Some("http" | "https")) && has_valid_port && !text.contains(['?', '#'])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn what_is_wrong_is_named_without_a_secret() {
        let url = "https://registry:8081/api";
        for (table, expected) in [
            (json!({ "url": url, "username": "u", "password": "canary" }), &[][..]),
            (json!({ "url": "registry:8081" }), &["url"]),
            (json!({ "url": "https://u:canary@registry" }), &["url"]),
            (json!({ "url": url, "username": "u" }), &["password"]),
            (
                json!({ "url": url, "token_file": "/no/such", "ca_file": "/no/such" }),
                &["token_file", "ca_file"],
            ),
            (json!({ "url": url, "headers": { "Authorization": "canary" } }), &["headers"]),
            (json!({ "url": url, "key_file": "a" }), &["key_file"]),
            (json!({ "url": url, "token_endpoint": url, "client_id": "a", "client_secret": "canary" }), &[]),
            (json!({ "url": url, "token_endpoint": url }), &["client_id", "client_secret"]),
            (json!({ "url": url, "client_secret": "canary", "scope": "a" }), &["client_secret", "scope"]),
        ] {
            let registry: SchemaRegistry = serde_json::from_value(table.clone()).expect("a table");
            let mut problems = Vec::new();
            registry.validate(&mut Keys { table: String::new(), problems: &mut problems });
            assert_eq!(Vec::from_iter(problems.iter().map(|problem| &problem.key[1..])), expected, "{table}");
            assert!(!format!("{problems:?}").contains("canary"), "{problems:?}");
        }
    }
}
