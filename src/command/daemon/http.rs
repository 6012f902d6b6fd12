//! How a running replicator is asked over HTTP, and what is said where it does not answer.

use std::io::{BufRead, BufReader, Read};
use std::time::Duration;

use anyhow::anyhow;
use rustls::pki_types::CertificateDer;
use serde_json::Value;
use strait_client::Secret;
use strait_http::{client_config, system_authorities};
use ureq::Body;
use ureq::http::header::AUTHORIZATION;
use ureq::http::response::Parts;
use ureq::http::{Response, StatusCode};

use super::credentials::Credentials;
use super::problem::failure;
use crate::{Cause, Failure};

/// For what the replicator has in memory.
pub(super) const KNOWN_WITHIN: Duration = Duration::from_secs(10);
/// For what it asks clusters about first, which has limits of its own.
pub(super) const ASKED_WITHIN: Duration = Duration::from_secs(300);
/// For a repair that reads whole topics.
pub(super) const FINISHED_WITHIN: Duration = Duration::from_hours(24);
/// Bytes of an answer: some hundred for each partition.
const LONGEST_ANSWER: u64 = 1 << 30;
/// Bytes of a line in an answer that does not end.
const LONGEST_LINE: u64 = 16 << 20;
/// A proxy in front of the replicator may redirect. The token is not sent to the new address.
const MOST_REDIRECTS: u32 = 10;
const OWN_PROBLEM: &str = "urn:strait:problem:";
const FLOW_NOT_FOUND: &str = "urn:strait:problem:flow-not-found";

/// An HTTP client for `address`, which trusts the system's authorities.
pub(in crate::command) fn agent(address: &str, within: Duration) -> ureq::Agent {
    client_config(address, &system_authorities(address), None).timeout_global(Some(within)).build().into()
}

/// A colon stays: paths such as `groups:sync` have one.
fn encoded(part: &str) -> String {
    let letter = |byte: u8| match byte {
        b'-' | b'.' | b'_' | b'~' | b':' => char::from(byte).to_string(),
        _ if byte.is_ascii_alphanumeric() => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    part.bytes().map(letter).collect()
}

/// What is asked.
pub(in crate::command) struct Request<'a> {
    pub(in crate::command) method: &'a str,
    /// Names stand in it as they are.
    pub(in crate::command) path: &'a [&'a str],
    pub(in crate::command) query: Vec<(&'a str, &'a str)>,
    pub(in crate::command) body: Option<&'a Value>,
    /// Only if the resource is still the one that had this ETag.
    pub(in crate::command) if_match: Option<&'a str>,
}

impl<'a> Request<'a> {
    pub(in crate::command) fn get(path: &'a [&'a str]) -> Self {
        Self { method: "GET", path, query: Vec::new(), body: None, if_match: None }
    }

    pub(super) fn url(&self, address: &str) -> String {
        let path: String = self.path.iter().map(|part| format!("/{}", encoded(part))).collect();
        let pairs: Vec<String> =
            self.query.iter().map(|(name, value)| format!("{name}={}", encoded(value))).collect();
        let mark = if pairs.is_empty() { "" } else { "?" };
        format!("{address}{path}{mark}{}", pairs.join("&"))
    }
}

/// What is answered.
pub(in crate::command) struct Answer {
    pub(in crate::command) body: Value,
    pub(in crate::command) etag: Option<String>,
    /// The operation that continues, where the answer does not wait for it.
    pub(super) operation: Option<String>,
}

/// A replicator's HTTP server.
pub(super) struct Server {
    /// With its scheme.
    address: String,
    authorization: Option<Secret>,
    authorities: Vec<CertificateDer<'static>>,
}

impl Server {
    pub(super) fn new(address: String, credentials: &Credentials) -> Result<Self, Failure> {
        let (authorization, authorities) =
            (credentials.authorization(&address)?, credentials.authorities(&address)?);
        Ok(Self { address, authorization, authorities })
    }

    /// Asks once.
    pub(super) fn ask(&self, request: &Request, within: Duration) -> Result<Answer, Failure> {
        let (head, text) = self.answer(request, within)?;
        let header = |name: &str| head.headers.get(name)?.to_str().ok().map(str::to_owned);
        let operation = header("Location").filter(|_| head.status == StatusCode::ACCEPTED);
        let url = request.url(&self.address);
        let no_json = |_| anyhow!("{url}: the server is not a replicator: it does not send JSON");
        let body = serde_json::from_str(&text).map_err(no_json).map_err(Failure::Failed)?;
        Ok(Answer { body, etag: header("ETag"), operation })
    }

    /// The same for an answer that is plain text.
    pub(super) fn ask_text(&self, request: &Request, within: Duration) -> Result<String, Failure> {
        self.answer(request, within).map(|(_, text)| text)
    }

    fn answer(&self, request: &Request, within: Duration) -> Result<(Parts, String), Failure> {
        let (address, url) = (&self.address, request.url(&self.address));
        let agent = self.agent(request, Some(within));
        let response =
            self.send(&agent, &url, request).map_err(|error| unanswered(address, &agent, &error))?;
        let (head, mut body) = response.into_parts();
        let text = body.with_config().limit(LONGEST_ANSWER).read_to_string();
        let text = text.map_err(|error| unanswered(address, &agent, &error))?;
        if head.status.is_success() {
            return Ok((head, text));
        }
        Err(self.refusal(&url, head.status, &text, &serde_json::from_str(&text).unwrap_or_default()))
    }

    /// Gives each line of an answer that does not end.
    pub(super) fn stream(
        &self,
        request: &Request,
        line: &mut dyn FnMut(&str) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let (address, url) = (&self.address, request.url(&self.address));
        let agent = self.agent(request, None);
        let unanswered = |error: ureq::Error| unanswered(address, &agent, &error);
        let mut response = self.send(&agent, &url, request).map_err(unanswered)?;
        let status = response.status();
        if !status.is_success() {
            let text = response.body_mut().read_to_string().map_err(unanswered)?;
            let problem = serde_json::from_str(&text).unwrap_or_default();
            return Err(self.refusal(&url, status, &text, &problem));
        }
        let mut reader = BufReader::new(response.body_mut().as_reader());
        loop {
            let mut bytes = Vec::new();
            let read = reader.by_ref().take(LONGEST_LINE).read_until(b'\n', &mut bytes);
            read.map_err(|error| unanswered(error.into()))?;
            let Some(whole) = bytes.strip_suffix(b"\n") else {
                let message = format!("{url}: the replicator ended the connection");
                return Err(Failure::known(Cause::Unreachable, message));
            };
            line(String::from_utf8_lossy(whole).trim_end_matches('\r'))?;
        }
    }

    /// Even if the whole response has no time limit, its beginning has one.
    fn agent(&self, request: &Request, within: Option<Duration>) -> ureq::Agent {
        // A redirect turns any other request into a GET, whose success would be taken for that of the change.
        let redirects = if request.method == "GET" { MOST_REDIRECTS } else { 0 };
        let begin = Some(within.unwrap_or(KNOWN_WITHIN));
        let config = client_config(&self.address, &self.authorities, None).max_redirects(redirects);
        config.timeout_global(within).timeout_connect(begin).timeout_recv_response(begin).build().into()
    }

    /// What an answer with an error says.
    fn refusal(&self, url: &str, status: StatusCode, text: &str, problem: &Value) -> Failure {
        let plain = if text.trim().is_empty() { status.to_string() } else { text.trim().to_owned() };
        let detail = problem["detail"].as_str().unwrap_or(&plain).trim_start_matches("error: ");
        let hint = match status {
            StatusCode::UNAUTHORIZED => {
                "; name the token's file with --token-file or STRAIT_TOKEN_FILE".to_owned()
            }
            _ if problem["type"] == FLOW_NOT_FOUND => self.flows(),
            _ => String::new(),
        };
        // The replicator's own errors say what they are about. The URL helps only if something else may have answered.
        let is_explained = problem["type"].as_str().is_some_and(|kind| kind.starts_with(OWN_PROBLEM));
        let message = if is_explained { format!("{detail}{hint}") } else { format!("{url}: {detail}{hint}") };
        failure(status.as_u16(), message, problem)
    }

    fn send(&self, agent: &ureq::Agent, url: &str, request: &Request) -> Result<Response<Body>, ureq::Error> {
        let mut asked = ureq::http::Request::builder().method(request.method).uri(url);
        if let Some(secret) = &self.authorization {
            asked = asked.header(AUTHORIZATION, secret.expose());
        }
        if let Some(etag) = request.if_match {
            asked = asked.header("If-Match", etag);
        }
        match request.body {
            Some(body) => agent.run(asked.header("Content-Type", "application/json").body(body.to_string())?),
            None => agent.run(asked.body(())?),
        }
    }

    /// The flows there are, for who named another one.
    fn flows(&self) -> String {
        let flows = Request::get(&["v1", "flows"]);
        let Ok(answer) = self.ask(&flows, KNOWN_WITHIN) else { return String::new() };
        let flows = answer.body["flows"].as_array().into_iter().flatten();
        let ids: Vec<&str> = flows.filter_map(|flow| flow["id"].as_str()).collect();
        if ids.is_empty() { String::new() } else { format!("; there are {}", ids.join(", ")) }
    }
}

fn unanswered(address: &str, agent: &ureq::Agent, error: &ureq::Error) -> Failure {
    let reason = match error {
        ureq::Error::Io(error) => error.to_string(),
        ureq::Error::Timeout(_) => "the request timed out".to_owned(),
        ureq::Error::BadUri(_) | ureq::Error::Http(_) | ureq::Error::TlsRequired => {
            let message = format!("error: --address {address}: expected host:port, or http://host:port");
            return Failure::WrongInput(message);
        }
        other => other.to_string(),
    };
    let way = if agent.config().proxy().is_some() { " through the proxy that is set" } else { "" };
    let message = format!("{address} does not answer{way}: {reason}. {}", advice(address, &reason));
    Failure::known(Cause::Unreachable, message)
}

/// What to do about a request that has failed for this reason. The HTTP client reports errors of TLS only as text.
fn advice(address: &str, reason: &str) -> &'static str {
    if reason.contains("UnknownIssuer") {
        "Pass the certificate of the CA that issued the replicator's certificate with --ca-file or STRAIT_CA_FILE"
    } else if reason.contains("invalid peer certificate") {
        "Check that the replicator's certificate is valid and names this host"
    } else if reason.contains("http parse fail") && !address.starts_with("https://") {
        "The answer is not plain HTTP. If the replicator uses TLS, begin its address with https://"
    } else {
        "Is `strait replicate` running there? Set its address with --address or STRAIT_ADDRESS; `strait demo` prints its own \
         address"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_of_tls_have_their_own_advice() {
        for (address, reason, expected) in [
            ("http://a", "protocol: http parse fail: invalid HTTP version", "https://"),
            ("https://a", "invalid peer certificate: UnknownIssuer", "--ca-file"),
            ("https://a", "invalid peer certificate: Expired", "is valid"),
            ("https://a", "Connection refused", "running there"),
        ] {
            assert!(advice(address, reason).contains(expected), "{reason}");
        }
    }

    #[test]
    fn a_name_is_one_part_of_a_path() {
        let table = [
            ("billing#eu", "/v1/billing%23eu"),
            ("a/b", "/v1/a%2Fb"),
            ("billing service?x=%2F", "/v1/billing%20service%3Fx%3D%252F"),
            ("groups:sync", "/v1/groups:sync"),
            ("gr\u{fc}n", "/v1/gr%C3%BCn"),
        ];
        for (name, expected) in table {
            assert_eq!(Request::get(&["v1", name]).url(""), expected);
        }
    }

    #[test]
    fn a_reason_is_one_value_of_the_query() {
        let query = vec![("dry_run", "true"), ("reason", "ticket 7 & more")];
        let request = Request { query, ..Request::get(&["v1", "flows"]) };
        assert_eq!(request.url("http://a"), "http://a/v1/flows?dry_run=true&reason=ticket%207%20%26%20more");
    }
}
