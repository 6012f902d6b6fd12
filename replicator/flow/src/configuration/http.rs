//! The daemon's HTTP server, and who may call it.

use std::path::PathBuf;

use strait_client::{ClientIdentity, SecretSource, SecurityError, Store};
use strait_http::{Access, AccessError, AccessSettings, AdminTokenFile, Certificates, Role, Source};

use super::address::is_address;
use super::cluster::{Keys, Secret};
use super::key::{choice, keys};
use super::{Problem, USABLE, problem};

const LISTEN: &str = "host:port; port 0 takes any free one";
const HOST: &str = "names of hosts, `*.example.com` for those below one, or `*`";

keys! {
    /// The daemon's HTTP server.
    pub struct Http in "http." {
        "HTTP" {
            /// Address for REST, health checks and metrics.
            listen: String = "127.0.0.1:8080".to_owned(), allowed: LISTEN, example: "\"127.0.0.1:8081\"";
            /// File with the tokens of the allowed callers, one `NAME ROLE SECRET` per line. Roles are viewer, operator and
            /// admin. Without any tokens, every caller on this machine is an admin, and other machines get only probes and metrics.
            tokens_file: Option<PathBuf> = None, allowed: "a file", example: "\"/etc/strait/tokens\"";
            /// File with one token for the role admin, which every caller then needs except for probes and metrics. The daemon
            /// creates the file if it is missing, and ignores this key if `tokens_file` is set. The systemd unit, the Compose file
            /// and the Helm chart set it.
            admin_token_file: Option<PathBuf> = None, allowed: "a file", example: "\"/run/strait/token\"";
            /// Allows reading `/metrics` without a token, even if `tokens_file` is set.
            open_metrics: bool = false, example: "true";
            /// Host names that callers may use for this server, such as a proxy's name. A call to any other name is refused
            /// unless it has a token. IP addresses and loopback names are always allowed. Without this key, a server that is not on
            /// loopback answers probes and metrics under any name.
            allowed_hosts: Vec<String> = Vec::new(), allowed: HOST, example: "[\"strait.example.com\"]";
            /// Also shows flows as connectors of MirrorMaker 2, in the REST interface of Kafka Connect.
            /// [rest.md](rest.md#kafka-connect) lists the tools that can use it.
            connect_rest: bool = false, example: "true";
        }

        besides {
            /// Encryption.
            tls: Option<HttpTls>,
        }
    }
}

keys! {
    /// HTTPS. The table enables it.
    pub struct HttpTls in "http.tls." {
        required "HTTPS" {
            /// The server's certificate, followed by any intermediate certificates.
            certificate_file: PathBuf, allowed: "a file in PEM", example: "\"/etc/strait/http.pem\"";
            /// Private key of that certificate.
            key_file: PathBuf, allowed: "a file in PEM", example: "\"/etc/strait/http.key\"";
        }

        "HTTPS" {
            /// Password of the private key.
            key_password: Option<Secret> = None, example: "\"${env:KEY_PASSWORD}\"";
            /// File with the password of the private key.
            key_password_file: Option<PathBuf> = None, allowed: "a file", example: "\"key.password\"";
            /// Certificate authorities whose client certificates are accepted instead of tokens. `tokens_file` assigns a role to
            /// each certificate's subject.
            client_ca_file: Option<PathBuf> = None, allowed: "a file in PEM, with tokens_file",
                example: "\"/etc/strait/clients.pem\"";
            /// Whether clients must present a certificate. `required` also applies to health checks.
            client_auth: ClientAuth = ClientAuth::Requested, example: "\"required\"";
        }
    }
}

choice! {
    /// What a client without a certificate gets.
    pub enum ClientAuth {
        /// It can use a token.
        Requested = "requested",
        /// No connection.
        Required = "required",
    }
}

/// The text of a file with secrets, in any encoding.
pub(super) fn secret_file(file: PathBuf) -> Source<String> {
    let secret = SecretSource::File(file.clone());
    let read = move || secret.read().map(|text| text.expose().to_owned());
    Source::new(vec![file], move || read().map_err(|error| error.to_string()))
}

impl Http {
    /// Whether callers need a token.
    pub fn has_tokens(&self) -> bool {
        self.tokens_file.is_some() || self.admin_token_file.is_some()
    }

    /// The administrator's token, if it is in effect.
    pub fn admin_token(&self) -> Option<AdminTokenFile> {
        self.admin_token_file.clone().filter(|_| self.tokens_file.is_none()).map(AdminTokenFile)
    }

    /// What decides who may call, without the administrator's token, which exists only while the daemon runs.
    pub fn access(&self) -> AccessSettings {
        AccessSettings {
            listen: self.listen.clone(),
            allowed_hosts: self.allowed_hosts.clone(),
            tokens: self.tokens_file.clone().map(secret_file),
            admin_token: None,
            certificates: self
                .tls
                .clone()
                .map(|tls| Source::new(tls.files(), move || tls.read().map_err(|error| error.to_string()))),
            open_metrics: self.open_metrics,
        }
    }

    pub(super) fn validate(&self, problems: &mut Vec<Problem>) {
        let before = problems.len();
        if !is_address(&self.listen, 0) {
            problems.push(problem("http.listen", &self.listen, LISTEN));
        }
        for (index, host) in self.allowed_hosts.iter().enumerate().filter(|(_, host)| !is_host(host)) {
            problems.push(problem(&format!("http.allowed_hosts[{index}]"), host, HOST));
        }
        if let Some(tls) = &self.tls {
            tls.validate(self.tokens_file.is_some(), &mut Keys { table: "http.tls".to_owned(), problems });
        }
        // Files are read only when it is clear which ones count.
        if problems.len() > before {
            return;
        }
        let need = |_: &_, _: Option<&str>| Role::Admin;
        let shown = |file: Option<&PathBuf>| file.map(|file| file.display().to_string()).unwrap_or_default();
        match Access::new(self.access(), need) {
            Ok(_) => {}
            Err(AccessError::Tokens(reason) | AccessError::AdminToken(reason)) => {
                let (file, allowed) = (shown(self.tokens_file.as_ref()), format!("{USABLE}: {reason}"));
                problems.push(problem("http.tokens_file", &file, &allowed));
            }
            Err(AccessError::Tls(reason)) => {
                let file = shown(self.tls.as_ref().map(|tls| &tls.certificate_file));
                problems.push(problem("http.tls", &file, &format!("{USABLE}: {reason}")));
            }
        }
    }
}

impl HttpTls {
    fn files(&self) -> Vec<PathBuf> {
        let others = [&self.key_password_file, &self.client_ca_file].into_iter().flatten();
        [&self.certificate_file, &self.key_file].into_iter().chain(others).cloned().collect()
    }

    /// What the files have.
    fn read(&self) -> Result<Certificates, SecurityError> {
        let identity = ClientIdentity::Pem {
            certificate_file: self.certificate_file.clone(),
            key_file: self.key_file.clone(),
            key_password: Secret::source(self.key_password.as_ref(), self.key_password_file.as_ref()),
        };
        let identity = identity.read()?;
        let authorities = self.client_ca_file.clone().map(|file| Store { file, password: None }.trusted());
        Ok(Certificates {
            chain: identity.chain,
            key: identity.key,
            client_authorities: authorities.transpose()?.unwrap_or_default(),
            is_client_certificate_required: self.client_auth == ClientAuth::Required,
        })
    }

    fn validate(&self, has_tokens: bool, keys: &mut Keys<'_>) {
        keys.password("key_password", self.key_password.as_ref(), self.key_password_file.as_ref(), true);
        match &self.client_ca_file {
            Some(file) if !has_tokens => {
                keys.problem("client_ca_file", &file.display(), "together with http.tokens_file");
            }
            None if self.client_auth == ClientAuth::Required => {
                keys.problem("client_auth", &self.client_auth.name(), "only with client_ca_file");
            }
            _ => {}
        }
    }
}

/// Whether a name can be compared with a request's `Host`.
fn is_host(host: &str) -> bool {
    let name = host.strip_prefix('*').map_or(host, |below| below.strip_prefix('.').unwrap_or(below));
    let is_letter = |byte: u8| byte.is_ascii_alphanumeric() || b"-._:[]".contains(&byte);
    host == "*"
        || !name.is_empty() && host.starts_with("*.") == host.starts_with('*') && name.bytes().all(is_letter)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn what_is_wrong_is_named() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = |name: &str, bytes: &[u8]| {
            let path = folder.path().join(name);
            std::fs::write(&path, bytes).expect("written");
            path
        };
        let utf_16: Vec<u8> =
            "\u{feff}alice Admin canary\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
        let (good, bad) = (file("good", &utf_16), file("bad", b"alice canary admin"));
        let tls = json!({ "certificate_file": "a", "key_file": "b" });
        let with = |key: &str, value: serde_json::Value| {
            let mut tls = tls.clone();
            tls[key] = value;
            json!({ "tls": tls })
        };
        for (http, expected) in [
            (json!({}), vec![]),
            (json!({ "listen": "nowhere" }), vec!["http.listen"]),
            (json!({ "tokens_file": good }), vec![]),
            (json!({ "tokens_file": bad }), vec!["http.tokens_file"]),
            (json!({ "tokens_file": "/no/such" }), vec!["http.tokens_file"]),
            (json!({ "allowed_hosts": ["a.example", "*.example", "*", "a:80", "[::1]"] }), vec![]),
            (
                json!({ "allowed_hosts": ["http://a", "a*", "*a", "", "*."] }),
                vec!["[0]", "[1]", "[2]", "[3]", "[4]"],
            ),
            (json!({ "tls": tls }), vec!["http.tls"]),
            (with("client_ca_file", "c".into()), vec!["http.tls.client_ca_file"]),
            (with("client_auth", "required".into()), vec!["http.tls.client_auth"]),
        ] {
            let parsed: Http = serde_json::from_value(http.clone()).expect("a table");
            let mut problems = Vec::new();
            parsed.validate(&mut problems);
            let keys: Vec<&str> =
                problems.iter().map(|problem| problem.key.trim_start_matches("http.allowed_hosts")).collect();
            assert_eq!(keys, expected, "{http}");
            assert!(problems.iter().all(|problem| !problem.allowed.contains("canary")), "{problems:?}");
        }
    }
}
