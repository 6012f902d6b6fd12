//! How to reach a Kafka cluster.

// Strait's own certificate.
mod certificate;
// Problems below one key.
mod check;
// The proxy and the address map.
mod network;
// Authentication and encryption.
mod sasl;
mod secret;
mod tls;
// The Schema Registry beside the cluster.
mod schema_registry;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use strait_client::{ClientConfig, InlinePem, Security, SecurityError};

pub use certificate::own_certificate;
pub use sasl::{GrantType, Mechanism, Sasl, TokenProvider};
pub use schema_registry::SchemaRegistry;
pub use secret::Secret;
pub use tls::Tls;

use super::address::{Addresses, is_address};
use super::key::keys;
use super::{Problem, USABLE, problem};
pub(super) use check::{HIDDEN, Keys};

keys! {
    /// How to reach one Kafka cluster.
    pub struct Cluster in "clusters.ALIAS." {
        required "Connection" {
            /// Addresses of one or more brokers. Strait discovers the other brokers from them.
            bootstrap: Addresses, allowed: "one or more host:port", example: "[\"kafka-1:9092\", \"kafka-2:9092\"]";
        }

        "Connection" {
            /// Client id of Strait in the brokers' logs, metrics and quotas.
            client_id: String = "strait".to_owned(), allowed: "text", example: "\"strait-east\"";
            /// Strait's principal in the cluster's ACLs. The default is the SASL user name, so set it for certificates, OAuth and Kerberos.
            principal: Option<String> = None, allowed: "TYPE:NAME", example: "\"User:CN=strait\"";
            /// Declares that the brokers have `allow.everyone.if.no.acl.found=true`. The copy of a topic without an ACL may then stay
            /// open too. Strait finds that out itself, unless it is a super user or may not create ACLs.
            allow_everyone_if_no_acl_found: bool = false, example: "true";
            /// Timeout for the response to a request.
            request_timeout_ms: u64 = 30_000, range: 0..=i64::MAX, allowed: "milliseconds", example: "60000";
            /// Timeout for establishing a connection.
            connect_timeout_ms: u64 = 10_000, range: 0..=i64::MAX, allowed: "milliseconds", example: "5000";
        }

        "Network" {
            /// The site of this cluster, which workers name in their own `site`. Set it only if several clusters share a site.
            /// Workers follow a change when they restart.
            site: String = String::new(), allowed: "text; empty: the cluster's alias", example: "\"frankfurt\"";
            /// Rack or zone of this daemon, as in the brokers' `broker.rack`. Flows then fetch from a replica in that rack, if the
            /// brokers have a `replica.selector.class`.
            client_rack: String = String::new(), allowed: "text; empty: fetch from leaders", example: "\"eu-west-1a\"";
            /// SOCKS5 or HTTP proxy for the connections to brokers. The proxy resolves their host names.
            proxy: Option<String> = None, allowed: "socks5://HOST:PORT or http://HOST:PORT",
                example: "\"socks5://bastion:1080\"";
            /// User name for the proxy.
            proxy_username: Option<String> = None, allowed: "a name", example: "\"strait\"";
            /// Password for the proxy.
            proxy_password: Option<Secret> = None, example: "\"${env:PROXY_PASSWORD}\"";
            /// File with the password for the proxy.
            proxy_password_file: Option<PathBuf> = None, allowed: "a file", example: "\"proxy.password\"";
            /// Addresses to dial instead of bootstrap or advertised addresses. TLS and logins still use the original name.
            address_map: BTreeMap<String, String> = BTreeMap::new(), allowed: "host:port or host on both sides",
                example: "{ \"kafka-1.internal:9092\" = \"gateway:19092\" }";
        }

        besides {
            /// Encryption, and certificates on both sides.
            tls: Option<Tls>,
            /// User and password, or a token.
            sasl: Option<Sasl>,
            /// The registry that has the schemas of its records.
            schema_registry: Option<SchemaRegistry>,
        }
    }
}

impl Cluster {
    /// What the client is made with.
    pub fn client_config(&self) -> ClientConfig {
        ClientConfig {
            bootstrap: self.bootstrap.to_vec(),
            client_id: self.client_id.clone(),
            request_timeout: Duration::from_millis(self.request_timeout_ms),
            connect_timeout: Duration::from_millis(self.connect_timeout_ms),
            security: self.security(),
            transport: Arc::new(self.route()),
            ..ClientConfig::default()
        }
    }

    /// The principal that Strait has at the cluster, if the configuration shows it. Brokers derive that of a certificate, a token or a
    /// ticket by rules of their own.
    pub fn own_principal(&self) -> Option<String> {
        self.principal.clone().or_else(|| match &self.sasl {
            Some(sasl) => sasl.user().map(|name| format!("User:{name}")),
            None => self
                .tls
                .as_ref()
                .is_none_or(|tls| !tls.has_certificate())
                .then(|| "User:ANONYMOUS".to_owned()),
        })
    }

    /// The same, or else the principal that a broker derives from Strait's client certificate unless it has mapping rules: its subject.
    pub async fn likely_principal(&self) -> Option<String> {
        if self.own_principal().is_some() || self.sasl.is_some() {
            return self.own_principal();
        }
        let config = self.client_config();
        let subject = tokio::task::spawn_blocking(move || certificate::own_subject(&config)).await.ok()??;
        Some(format!("User:{subject}"))
    }

    /// An ACL for `User:ANONYMOUS` applies to every client without a login, so Strait creates one only if `principal` says so.
    pub(crate) async fn grantable_principal(&self) -> Option<String> {
        self.likely_principal()
            .await
            .filter(|principal| self.principal.is_some() || principal != "User:ANONYMOUS")
    }

    fn security(&self) -> Security {
        Security { tls: self.tls.as_ref().map(Tls::client), sasl: self.sasl.as_ref().and_then(Sasl::client) }
    }

    /// What is wrong with addresses and security.
    pub(super) fn validate(&self, key: &str, problems: &mut Vec<Problem>) {
        if self.bootstrap.is_empty() {
            problems.push(problem(&format!("{key}.bootstrap"), "[]", "one or more host:port"));
        }
        for (index, address) in self.bootstrap.iter().enumerate() {
            if !is_address(address, 1) {
                problems.push(problem(&format!("{key}.bootstrap[{index}]"), address, "host:port"));
            }
        }
        let is_principal = |text: &str| {
            text.split_once(':').is_some_and(|(kind, name)| !kind.is_empty() && !["", "*"].contains(&name))
        };
        if let Some(principal) = self.principal.as_deref().filter(|text| !is_principal(text)) {
            problems.push(problem(
                &format!("{key}.principal"),
                principal,
                "one principal with its type, such as User:CN=strait",
            ));
        }
        if let Some(registry) = &self.schema_registry {
            registry.validate(&mut Keys { table: format!("{key}.schema_registry"), problems });
        }
        self.validate_access(key, problems);
    }

    /// What is wrong with the keys for the network, TLS and SASL, and with the files and variables that they name.
    pub fn validate_access(&self, key: &str, problems: &mut Vec<Problem>) {
        let before = problems.len();
        self.validate_network(&mut Keys { table: key.to_owned(), problems });
        if let Some(tls) = &self.tls {
            tls.validate(&mut Keys { table: format!("{key}.tls"), problems });
        }
        if let Some(sasl) = &self.sasl {
            sasl.validate(&mut Keys { table: format!("{key}.sasl"), problems });
        }
        // Files are read only when it is clear which ones count.
        if problems.len() == before
            && let Err(error) = self.client_config().check()
        {
            let (name, value) = self.blame(&error);
            problems.push(problem(&format!("{key}.{name}"), &value, &format!("{USABLE}: {error}")));
        }
    }

    /// The key that names what can't be used, and its value.
    fn blame(&self, error: &SecurityError) -> (String, String) {
        let (tls, sasl) = (self.tls.clone().unwrap_or_default(), self.sasl.as_ref());
        if let Some(file) = error.file() {
            let shown = file.display().to_string();
            let named = |table: &str, files: &[(&str, Option<&PathBuf>)]| {
                let found = files.iter().find(|(_, path)| path.is_some_and(|path| path == file));
                found.map(|(key, _)| (format!("{table}{key}"), shown.clone()))
            };
            let inline = [("tls.ca_pem", InlinePem::TRUSTED), ("tls.certificate_pem", InlinePem::IDENTITY)];
            let inline = inline.iter().find(|(_, name)| file == Path::new(name));
            let found = named("tls.", &tls.files())
                .or_else(|| named("sasl.", &sasl?.files()))
                .or_else(|| named("", &[("proxy_password_file", self.proxy_password_file.as_ref())]))
                .or_else(|| inline.map(|(key, _)| ((*key).to_owned(), "the text".to_owned())));
            return found.unwrap_or_else(|| match sasl {
                Some(sasl) if file == Path::new(strait_login::KERBEROS_LIBRARY) => {
                    ("sasl.mechanism".to_owned(), sasl.mechanism.name().to_owned())
                }
                _ => ("tls".to_owned(), shown),
            });
        }
        let named = |table: &str, secrets: &[(&str, Option<&Secret>)]| {
            let SecurityError::NoVariable { name } = error else { return None };
            let wanted = Secret::Environment(name.clone());
            let found = secrets.iter().find(|(_, secret)| secret.is_some_and(|secret| *secret == wanted));
            found.map(|(key, _)| (format!("{table}{key}"), wanted.to_string()))
        };
        let found = named("tls.", &tls.secrets())
            .or_else(|| named("sasl.", &sasl?.secrets()))
            .or_else(|| named("", &[("proxy_password", self.proxy_password.as_ref())]));
        found.unwrap_or_else(|| ("tls".to_owned(), "the table".to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problems(tables: &serde_json::Value) -> Vec<String> {
        let mut cluster = serde_json::json!({ "bootstrap": ["kafka:9092"] });
        for (key, table) in tables.as_object().expect("tables") {
            cluster[key] = table.clone();
        }
        let cluster: Cluster = serde_json::from_value(cluster).expect("a cluster");
        let mut problems = Vec::new();
        cluster.validate("clusters.east", &mut problems);
        assert!(!format!("{problems:?} {:?}", cluster.client_config().security).contains("canary"));
        problems.into_iter().map(|problem| problem.key).collect()
    }

    #[test]
    fn each_login_takes_its_own_keys_only() {
        let endpoint = r#""mechanism": "OAUTHBEARER", "token_endpoint": "https://login.example/token""#;
        let secret = format!(r#"{endpoint}, "client_id": "a", "client_secret": "canary""#);
        let iam = r#""mechanism": "AWS_MSK_IAM""#;
        for (keys, more, expected) in [
            (secret.as_str(), "", ""),
            (&secret, r#""token_file": "a""#, "token_file"),
            (&secret, r#""assertion_file": "a""#, "assertion_file"),
            (&secret, r#""grant_type": "jwt-bearer""#, "grant_type"),
            (&secret, r#""aws_region": "eu-west-1""#, "aws_region"),
            (&secret, r#""token_endpoint": "https://me:canary@login.example""#, "token_endpoint"),
            (&secret, r#""endpoint_truststore_file": "/no/such""#, "endpoint_truststore_file"),
            (&secret, r#""client_secret": "${env:STRAIT_NO_SUCH}""#, "client_secret"),
            (endpoint, "", "client_secret"),
            (endpoint, r#""client_secret": "canary""#, "client_id"),
            (endpoint, r#""assertion_key_file": "a""#, "assertion_claims"),
            (endpoint, r#""assertion_file": "/no/such""#, "assertion_file"),
            // Validation must not run the program.
            (r#""mechanism": "OAUTHBEARER""#, r#""token_command": ["/no/such"]"#, ""),
            (r#""mechanism": "OAUTHBEARER""#, r#""token_provider": "google", "scope": "a""#, "scope"),
            (iam, "", ""),
            (iam, r#""token_provider": "aws""#, "token_provider"),
            (iam, r#""client_secret": "canary""#, "client_secret"),
            (iam, r#""aws_access_key_id": "canary""#, "aws_secret_access_key"),
            (iam, r#""aws_role_external_id": "canary""#, "aws_role_external_id"),
            (iam, r#""aws_region": "eu/west""#, "aws_region"),
            (r#""mechanism": "GSSAPI""#, r#""kerberos_keytab_file": "/no/such""#, "kerberos_keytab_file"),
            (
                r#""mechanism": "PLAIN", "username": "u", "password": "p""#,
                r#""delegation_token": true"#,
                "delegation_token",
            ),
        ] {
            let text = format!(r#"{{ "sasl": {{ {} }} }}"#, format!("{keys},{more}").trim_end_matches(','));
            let expected =
                Vec::from_iter((!expected.is_empty()).then(|| format!("clusters.east.sasl.{expected}")));
            assert_eq!(problems(&serde_json::from_str(&text).expect("JSON")), expected, "{text}");
        }
    }

    #[test]
    fn the_network_and_inline_certificates_are_checked() {
        for (keys, expected) in [
            (r#""proxy": "socks5://bastion:1080", "address_map": { "a:1": "b", "[::1]": "c:2" }"#, ""),
            (r#""proxy": "socks5://me:canary@bastion:1080""#, "proxy"),
            (r#""proxy": "http://b:1", "proxy_username": "me""#, "proxy_username"),
            (
                r#""proxy": "http://b:1", "proxy_username": "me", "proxy_password_file": "/no/such""#,
                "proxy_password_file",
            ),
            (r#""address_map": { "a": "b:port" }"#, "address_map.a"),
            (r#""tls": { "ca_pem": "none" }"#, "tls.ca_pem"),
            (r#""tls": { "ca_pem": "none", "ca_file": "a" }"#, "tls.ca_pem"),
            (r#""tls": { "key_pem": "canary" }"#, "tls.key_pem"),
            (r#""tls": { "certificate_pem": "canary" }"#, "tls.certificate_pem"),
        ] {
            let expected =
                Vec::from_iter((!expected.is_empty()).then(|| format!("clusters.east.{expected}")));
            assert_eq!(
                problems(&serde_json::from_str(&format!("{{ {keys} }}")).expect("JSON")),
                expected,
                "{keys}"
            );
        }
    }

    #[test]
    fn what_is_missing_or_too_much_is_named() {
        let user =
            |key: &str, value: &str| serde_json::json!({ "mechanism": "PLAIN", "username": "u", key: value });
        let cases = [
            (serde_json::json!({ "sasl": user("password", "canary") }), vec![]),
            (serde_json::json!({ "sasl": { "mechanism": "PLAIN" } }), vec!["sasl.username", "sasl.password"]),
            (serde_json::json!({ "sasl": user("password_file", "/no/such") }), vec!["sasl.password_file"]),
            (serde_json::json!({ "sasl": { "mechanism": "OAUTHBEARER" } }), vec!["sasl.token_file"]),
            (
                serde_json::json!({ "sasl": { "mechanism": "SCRAM-SHA-256", "username": "u", "password": "***" } }),
                vec!["sasl.password"],
            ),
            (
                serde_json::json!({ "sasl": { "mechanism": "PLAIN", "username": "u", "password": "${env:STRAIT_NO_SUCH}" } }),
                vec!["sasl.password"],
            ),
            (serde_json::json!({ "tls": { "ca_file": "/no/such.pem" } }), vec!["tls.ca_file"]),
            (serde_json::json!({ "tls": { "certificate_file": "a" } }), vec!["tls.certificate_file"]),
            (serde_json::json!({ "tls": { "key_file": "a" } }), vec!["tls.key_file"]),
            (serde_json::json!({ "tls": { "ca_file": "a", "truststore_file": "b" } }), vec!["tls.ca_file"]),
            (serde_json::json!({ "tls": { "truststore_password": "x" } }), vec!["tls.truststore_password"]),
            (serde_json::json!({ "tls": { "ca_files": ["/no/such*.pem"] } }), vec!["tls.ca_files"]),
            (serde_json::json!({ "tls": { "ca_files": ["a"], "ca_file": "b" } }), vec!["tls.ca_files"]),
            (
                serde_json::json!({ "sasl": { "mechanism": "OAUTHBEARER", "token_file": "a", "extensions": { "a_b": "x" } } }),
                vec!["sasl.extensions.a_b"],
            ),
        ];
        for (tables, expected) in cases {
            let expected: Vec<String> = expected.iter().map(|key| format!("clusters.east.{key}")).collect();
            assert_eq!(problems(&tables), expected, "{tables}");
        }
    }
}
