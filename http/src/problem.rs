//! Problem details (RFC 9457): `type` is stable, `detail` is for people.

use axum::body::to_bytes;
use axum::http::{Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Serialize;

/// Bytes of an error's text that are shown.
const LONGEST_TEXT: usize = 64 << 10;

/// An error as a body.
#[derive(Clone, Debug, Serialize)]
pub struct Problem {
    #[serde(rename = "type")]
    kind: String,
    title: String,
    status: u16,
    detail: String,
}

impl Problem {
    /// `kind` is the stable end of the type, e.g. `flow-not-found`.
    pub fn new(status: StatusCode, kind: &str, title: &str, detail: String) -> Self {
        let kind = format!("urn:strait:problem:{kind}");
        Self { kind, title: title.to_owned(), status: status.as_u16(), detail }
    }

    /// There is no such thing.
    pub fn not_found(noun: &str, name: &str) -> Self {
        let (kind, title) = (format!("{noun}-not-found"), format!("No such {noun}"));
        Self::new(StatusCode::NOT_FOUND, &kind, &title, format!("there is no {noun} `{name}`"))
    }

    /// An error that the router or the reading of a request answered, with its text if it has one.
    fn of_status(status: StatusCode, (method, path): (&Method, &str), text: &str) -> Self {
        let (kind, title, detail) = match status {
            StatusCode::NOT_FOUND => ("not-found", "Not found", format!("there is nothing at {path}")),
            StatusCode::METHOD_NOT_ALLOWED => {
                let detail = format!("{path} does not support {method}; see the Allow header");
                ("method-not-allowed", "Method not allowed", detail)
            }
            StatusCode::PAYLOAD_TOO_LARGE => {
                ("body-too-large", "The body is too large", "the body is too large".to_owned())
            }
            StatusCode::UNSUPPORTED_MEDIA_TYPE => {
                ("not-json", "The body is not JSON", "the body must be JSON".to_owned())
            }
            StatusCode::BAD_REQUEST => {
                ("invalid-request", "Invalid request", "the request can't be read".to_owned())
            }
            StatusCode::UNPROCESSABLE_ENTITY => (
                "invalid-body",
                "Invalid body",
                "the request body does not have the expected fields".to_owned(),
            ),
            _ => ("failed", status.canonical_reason().unwrap_or("Failed"), "the request failed".to_owned()),
        };
        let text = text.trim();
        Self::new(status, kind, title, if text.is_empty() { detail } else { text.to_owned() })
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let status = StatusCode::from_u16(self.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let body = serde_json::to_string(&self).unwrap_or_default();
        (status, [(header::CONTENT_TYPE, "application/problem+json")], body).into_response()
    }
}

/// Gives an error without a body, or with one in plain text, the form of problem details.
pub(crate) async fn with_details(response: Response, request: (&Method, &str)) -> Response {
    let status = response.status();
    let kind = response.headers().get(header::CONTENT_TYPE).map(|kind| kind.as_bytes());
    let is_plain = kind.is_none_or(|kind| kind.starts_with(b"text/plain"));
    if !(status.is_client_error() || status.is_server_error()) || !is_plain {
        return response;
    }
    let (parts, body) = response.into_parts();
    let text = to_bytes(body, LONGEST_TEXT).await.unwrap_or_default();
    let mut answer = Problem::of_status(status, request, &String::from_utf8_lossy(&text)).into_response();
    for (name, value) in &parts.headers {
        // These are of the former body.
        if name != header::CONTENT_TYPE && name != header::CONTENT_LENGTH {
            answer.headers_mut().append(name, value.clone());
        }
    }
    answer
}
