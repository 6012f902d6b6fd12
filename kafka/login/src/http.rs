//! Blocking requests to token endpoints and metadata services. Errors name the service and never contain a secret.

use std::net::IpAddr;
use std::time::Duration;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use strait_client::{LoginError, Secret, Store};
use strait_http::{client_config, is_https, system_authorities};
use ureq::http::Uri;

const TIMEOUT: Duration = Duration::from_secs(10);
/// A metadata service is on the same host, and a machine without one does not answer at all.
const METADATA_CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
const LONGEST_RESPONSE: u64 = 1 << 20;
/// Characters of another program's text in an error.
const LONGEST_QUOTE: usize = 160;
/// Everything but the unreserved characters of RFC 3986.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

pub(crate) const FORM_TYPE: &str = "application/x-www-form-urlencoded";

pub(crate) struct Request<'a> {
    /// What errors call the server, such as "the token endpoint".
    service: &'static str,
    method: &'static str,
    url: &'a str,
    headers: Vec<(&'static str, String)>,
    body: String,
    trust: Option<&'a Store>,
    is_metadata: bool,
}

pub(crate) struct Response {
    /// The service with its URL.
    pub(crate) from: String,
    pub(crate) status: u16,
    pub(crate) body: Secret,
}

impl<'a> Request<'a> {
    pub(crate) fn post_form(service: &'static str, url: &'a str, body: String) -> Self {
        let headers = vec![("content-type", FORM_TYPE.to_owned())];
        Self { service, method: "POST", url, headers, body, trust: None, is_metadata: false }
    }

    /// A request to a service of this machine's platform, which never passes a proxy.
    pub(crate) fn metadata(service: &'static str, method: &'static str, url: &'a str) -> Self {
        Self {
            service,
            method,
            url,
            headers: Vec::new(),
            body: String::new(),
            trust: None,
            is_metadata: true,
        }
    }

    pub(crate) fn header(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.headers.push((name, value.into()));
        self
    }

    /// Trusts these authorities instead of the system's.
    pub(crate) fn trusting(self, trust: Option<&'a Store>) -> Self {
        Self { trust, ..self }
    }

    /// Returns a response of any status.
    pub(crate) fn send(self) -> Result<Response, LoginError> {
        if let Some(expected) = endpoint_problem(self.url) {
            return Err(LoginError::refused(format!(
                "{} has an invalid URL: expected {expected}",
                self.service
            )));
        }
        let from = format!("{} {}", self.service, self.url.split('?').next().unwrap_or_default());
        let mut request = ureq::http::Request::builder().method(self.method).uri(self.url);
        for (name, value) in &self.headers {
            request = request.header(*name, value);
        }
        let agent = self.agent()?;
        let sent = match self.method {
            "GET" => request.body(()).map(|request| agent.run(request)),
            _ => request.body(self.body.as_bytes()).map(|request| agent.run(request)),
        };
        let sent = sent.map_err(|error| LoginError::refused(format!("{from}: invalid request: {error}")))?;
        let mut response = sent.map_err(|error| failure(&from, &error))?;
        let body =
            response.body_mut().with_config().limit(LONGEST_RESPONSE).lossy_utf8(true).read_to_string();
        let body = Secret::new(body.map_err(|error| failure(&from, &error))?);
        Ok(Response { from, status: response.status().as_u16(), body })
    }

    fn agent(&self) -> Result<ureq::Agent, LoginError> {
        let authorities = match self.trust {
            Some(store) if is_https(self.url) => store.trusted()?,
            _ => system_authorities(self.url),
        };
        let mut config = client_config(self.url, &authorities, None).timeout_global(Some(TIMEOUT));
        if self.is_metadata {
            config = config.timeout_connect(Some(METADATA_CONNECT_TIMEOUT)).proxy(None);
        }
        Ok(config.build().into())
    }
}

fn failure(from: &str, error: &ureq::Error) -> LoginError {
    let cause = match error {
        ureq::Error::Io(error) => error.to_string(),
        other => other.to_string(),
    };
    match cause.contains("invalid peer certificate") {
        true => LoginError::refused(format!("{from} is not trusted: {cause}")),
        false => LoginError::temporary(format!("{from} is unreachable: {cause}")),
    }
}

impl Response {
    pub(crate) fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }

    /// The error for a status other than 2xx; `details` must be free of secrets.
    pub(crate) fn error(&self, details: &str) -> LoginError {
        let details = if details.is_empty() { String::new() } else { format!(": {details}") };
        match self.status {
            408 | 429 | 500.. => {
                LoginError::temporary(format!("{} is unavailable (HTTP {}){details}", self.from, self.status))
            }
            status => {
                LoginError::refused(format!("{} refused the request (HTTP {status}){details}", self.from))
            }
        }
    }

    pub(crate) fn success(self) -> Result<Self, LoginError> {
        if self.is_success() { Ok(self) } else { Err(self.error("")) }
    }

    /// The body as a JSON object; null if it is anything else.
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(self.body.expose()).ok().filter(Value::is_object).unwrap_or_default()
    }

    pub(crate) fn lacks(&self, field: &str) -> LoginError {
        LoginError::refused(format!("the response of {} has no valid {field}", self.from))
    }
}

/// What is expected instead, if Strait cannot send credentials to `url`. Such a URL may contain a password, so it must
/// not be shown.
pub fn endpoint_problem(url: &str) -> Option<&'static str> {
    let uri = url.parse::<Uri>().ok().filter(|_| url.starts_with("https://") || url.starts_with("http://"));
    match uri.as_ref().and_then(Uri::authority) {
        Some(authority) if authority.as_str().contains('@') => Some("a URL without a user name or password"),
        Some(authority) if !authority.host().is_empty() => None,
        _ => Some("a URL that begins with https:// or http://"),
    }
}

/// The host of a URL, without the brackets of an IPv6 address; empty if the URL is invalid.
pub(crate) fn host_of(url: &str) -> String {
    let uri = url.parse::<Uri>().ok();
    uri.as_ref().and_then(Uri::host).unwrap_or_default().trim_matches(['[', ']']).to_ascii_lowercase()
}

pub(crate) fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

pub(crate) fn encode(text: &str) -> String {
    utf8_percent_encode(text, ENCODED).to_string()
}

/// Pairs as a query or as the body of a form.
pub(crate) fn form(pairs: &[(&str, impl AsRef<str>)]) -> String {
    let pairs = pairs.iter().map(|(name, value)| format!("{}={}", encode(name), encode(value.as_ref())));
    pairs.collect::<Vec<_>>().join("&")
}

/// Another program's text as part of an error: one short line without any of `secrets`, which a server may echo.
pub(crate) fn quote(text: &str, secrets: &[&str]) -> String {
    let mut text = text.to_owned();
    for secret in secrets.iter().filter(|secret| !secret.is_empty()) {
        text = text.replace(secret, "***").replace(&encode(secret), "***");
    }
    let printable = text.trim().chars().map(|letter| if letter.is_control() { ' ' } else { letter });
    printable.take(LONGEST_QUOTE).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endpoint_is_an_http_url_without_a_password() {
        for (url, is_valid) in [
            ("https://login.example/token?tenant=1", true),
            ("http://[::1]:8080/token", true),
            ("https://user:canary@login.example/token", false),
            ("login.example/token", false),
            ("file:///run/token", false),
            ("https://", false),
            ("https://a b/", false),
        ] {
            assert_eq!(endpoint_problem(url).is_none(), is_valid, "{url}");
        }
    }

    #[test]
    fn a_quote_is_one_short_line_without_secrets() {
        assert_eq!(quote("bad a+b\n\u{1b}or a%2Bb\n", &["a+b", ""]), "bad ***  or ***");
        assert_eq!(quote(&"é".repeat(500), &[]).chars().count(), LONGEST_QUOTE);
    }
}
