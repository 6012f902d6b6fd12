//! Posts export requests to an OTLP/HTTP receiver. Blocks.

use std::time::Duration;

use axum::http::{HeaderName, HeaderValue, Uri, header};
use rustls::pki_types::CertificateDer;
use serde_json::Value;
use ureq::Agent;

use super::OtlpError;
use crate::client::{client_config, is_https, system_authorities};
use crate::reload::Source;

const PATH: &str = "/v1/metrics";
/// Of one request; the default of OpenTelemetry's exporters.
const TIMEOUT: Duration = Duration::from_secs(10);
const MAX_RESPONSE_BYTES: u64 = 64 << 10;
/// Of a response, in the log.
const LOGGED_CHARACTERS: usize = 300;

type Headers = Vec<(HeaderName, HeaderValue)>;

#[derive(Clone)]
pub(super) struct Client {
    agent: Agent,
    url: Uri,
    headers: Option<Source<String>>,
}

impl Client {
    pub(super) fn new(
        endpoint: &str,
        headers: Option<Source<String>>,
        mut authorities: Vec<CertificateDer<'static>>,
    ) -> Result<Self, OtlpError> {
        let url = metrics_url(endpoint).ok_or(OtlpError::Endpoint)?;
        if is_https(endpoint) && authorities.is_empty() {
            authorities = system_authorities(endpoint);
            authorities.first().ok_or(OtlpError::NoAuthorities)?;
        }
        let agent = client_config(endpoint, &authorities, None).timeout_global(Some(TIMEOUT)).build().into();
        let client = Self { agent, url, headers };
        client.headers().map_err(OtlpError::Headers)?;
        Ok(client)
    }

    pub(super) fn url(&self) -> &Uri {
        &self.url
    }

    fn headers(&self) -> Result<Headers, String> {
        self.headers.as_ref().map_or(Ok(Vec::new()), |source| parse_headers(&source.read()?))
    }

    /// Stops at the first request that fails. Rejected data points are reported after all were sent.
    pub(super) fn post_all(&self, requests: impl Iterator<Item = Value>) -> Result<(), String> {
        let headers = self.headers().map_err(|reason| format!("headers file: {reason}"))?;
        let mut rejected = None;
        for request in requests {
            rejected = rejection(&self.post(&headers, &request)?).or(rejected);
        }
        rejected.map_or(Ok(()), Err)
    }

    /// Gives the body of a successful response.
    fn post(&self, headers: &Headers, body: &Value) -> Result<String, String> {
        let mut request = self.agent.post(&self.url).content_type("application/json");
        for (name, value) in headers {
            request = request.header(name, value);
        }
        let mut response = request.send(body.to_string()).map_err(|error| error.to_string())?;
        let body =
            response.body_mut().with_config().limit(MAX_RESPONSE_BYTES).read_to_string().unwrap_or_default();
        let status = response.status();
        match status.as_u16() {
            200..300 => Ok(body),
            // The body may quote the credentials.
            401 | 403 => Err(format!("the OTLP receiver responded with {status}")),
            _ => Err(format!("the OTLP receiver responded with {status}: {body:.LOGGED_CHARACTERS$}")),
        }
    }
}

/// The URL is logged, so it must have no place for a secret.
fn metrics_url(endpoint: &str) -> Option<Uri> {
    let base = endpoint.trim_end_matches('/');
    let url: Uri = format!("{}{PATH}", base.strip_suffix(PATH).unwrap_or(base)).parse().ok()?;
    let host = url.host().filter(|host| !host.is_empty())?;
    let has_valid_port = url.authority()? == host || url.port_u16().is_some_and(|port| port > 0);
    let is_http = matches!(url.scheme_str()?, "http" | "https");
    (is_http && has_valid_port && !endpoint.contains(['@', '?', '#'])).then_some(url)
}

fn parse_headers(text: &str) -> Result<Headers, String> {
    let parse = |line: &str| -> Option<(HeaderName, HeaderValue)> {
        let (name, value) = line.split_once(':')?;
        let mut value: HeaderValue = value.trim().parse().ok()?;
        value.set_sensitive(true);
        line.is_ascii().then_some((name.trim().parse().ok()?, value))
    };
    let reserved =
        [header::CONTENT_TYPE, header::CONTENT_LENGTH, header::CONTENT_ENCODING, header::TRANSFER_ENCODING];
    let lines =
        text.lines().map(str::trim).zip(1..).filter(|(line, _)| !line.is_empty() && !line.starts_with('#'));
    let headers = lines.map(|(line, number)| match parse(line) {
        Some((name, _)) if reserved.contains(&name) => {
            Err(format!("line {number}: the header {name} is set by Strait and can't be overridden"))
        }
        header => header.ok_or_else(|| format!("line {number} must have the form `Name: value`, in ASCII")),
    });
    headers.collect()
}

/// What a response with `partialSuccess` says was rejected.
fn rejection(response: &str) -> Option<String> {
    let response: Value = serde_json::from_str(response).ok()?;
    let partial = &response["partialSuccess"];
    let count = &partial["rejectedDataPoints"];
    let count = count.as_u64().or_else(|| count.as_str()?.parse().ok()).filter(|count| *count > 0)?;
    let message = partial["errorMessage"].as_str().unwrap_or_default();
    Some(format!("the OTLP receiver rejected {count} data points: {message:.LOGGED_CHARACTERS$}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_path_of_metrics_is_appended_once() {
        for (endpoint, url) in [
            ("http://a:4318", "http://a:4318/v1/metrics"),
            ("https://a/otlp/", "https://a/otlp/v1/metrics"),
            ("http://[::1]:1/v1/metrics", "http://[::1]:1/v1/metrics"),
        ] {
            assert_eq!(metrics_url(endpoint).expect(endpoint), url);
        }
        for wrong in [
            "",
            "a:4318",
            "grpc://a",
            "http://",
            "http://:1",
            "http://a:99999",
            "http://u:p@a:1",
            "http://a?k=1",
        ] {
            assert_eq!(metrics_url(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn errors_of_headers_name_the_line_and_no_secret() {
        let headers = parse_headers("# note\r\n\r\nAuthorization : Basic a:b \r\n").expect("headers");
        assert_eq!(headers, [(header::AUTHORIZATION, HeaderValue::from_static("Basic a:b"))]);
        for wrong in ["canary", "a b: canary", "a: canaryé", "Content-Length: 1"] {
            let error = parse_headers(&format!("\n{wrong}")).expect_err(wrong);
            assert!(error.starts_with("line 2") && !error.contains("canary"), "{error}");
        }
    }

    #[test]
    fn rejected_data_points_are_reported() {
        for count in ["2", "\"2\""] {
            let response =
                format!(r#"{{"partialSuccess":{{"rejectedDataPoints":{count},"errorMessage":"old"}}}}"#);
            assert_eq!(
                rejection(&response).as_deref(),
                Some("the OTLP receiver rejected 2 data points: old")
            );
        }
        assert_eq!(["", "[]", r#"{"partialSuccess":{}}"#].map(rejection), [None, None, None]);
    }
}
