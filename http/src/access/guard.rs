//! From a request to its answer: the caller is checked, the body read, and the answer protected.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use axum::body::{Body, Bytes, HttpBody, to_bytes};
use axum::extract::{MatchedPath, Query, Request, State};
use axum::http::{HeaderValue, Method, StatusCode, Uri, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use serde::Deserialize;
use tokio::time::timeout;

use super::audit::{self, AuditEntry};
use super::caller::Identified;
use super::rules::{Proof, decide};
use super::{Access, AuditedChanges, Caller, Peer};
use crate::problem::{Problem, with_details};

/// For the body of a request.
const READ_LIMIT: Duration = Duration::from_secs(30);
/// Bytes of a body; as axum's own limit for JSON.
const LARGEST_BODY: usize = 2 << 20;
/// Characters of a reason, and of a path in the audit log.
const LONGEST_TEXT: usize = 500;
/// Characters of a method in the audit log.
const LONGEST_METHOD: usize = 20;
/// A page may use the scripts, styles and data of this server only.
const PAGE_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; \
                           font-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'self'; \
                           frame-ancestors 'none'";

/// Answers a request, or refuses it.
pub(super) async fn answer(State(access): State<Access>, request: Request, next: Next) -> Response {
    let (method, uri) = (request.method().clone(), request.uri().clone());
    let changes = !method.is_safe();
    let tokens = match &access.0.tokens {
        Some(tokens) => Some(tokens.current().await),
        None => None,
    };
    let takes_basic = takes_basic(request.extensions().get());
    let identified =
        Identified::of(request.headers(), request.extensions().get(), tokens.as_deref(), takes_basic);
    let caller = identified.caller.clone();
    let allowed = access.check(&request, &identified);
    // What strangers send must not push anything out of the memory.
    let is_kept = allowed.is_ok() || matches!(identified.call.proof, Proof::Known(_));
    let reason = if changes { reason(&uri) } else { Ok(None) };
    let noted = reason.as_ref().ok().cloned().flatten();
    let admitted = match (allowed, reason) {
        (Ok(()), Ok(_)) => read(request).await,
        (Err(problem), _) | (Ok(()), Err(problem)) => Err(problem),
    };
    let dry_run = is_dry_run(&uri, admitted.as_ref().map_or(&[][..], |(_, body)| &body[..]));
    let changed = AuditedChanges::default();
    let response = match admitted {
        Ok((mut request, _)) => {
            request.extensions_mut().insert(caller.clone());
            request.extensions_mut().insert(changed.clone());
            next.run(request).await
        }
        Err(problem) => problem.into_response(),
    };
    let response = with_details(response, (&method, uri.path())).await;
    if changes {
        let entry = entry(caller, (&method, &uri), noted, response.status(), dry_run);
        let entry = AuditEntry { changes: changed.take(), ..entry };
        if is_kept { access.0.audit.add(entry) } else { audit::write(&entry) }
    }
    protected(response, takes_basic)
}

/// Tools for Kafka Connect can't send a bearer token. Other routes take none but that, so that no browser asks for a
/// password there and then sends it with every request.
fn takes_basic(path: Option<&MatchedPath>) -> bool {
    path.is_some_and(|path| path.as_str() == "/" || path.as_str().starts_with("/connector"))
}

impl Access {
    /// Whether the caller may send this request.
    fn check(&self, request: &Request, identified: &Identified) -> Result<(), Problem> {
        let (method, headers) = (request.method(), request.headers());
        let path = request.extensions().get().map(MatchedPath::as_str);
        // A browser shows remembered credentials only to the name for which they were given, so a rebound page has none.
        if !matches!(identified.call.proof, Proof::Known(_)) {
            let peer: Option<&Peer> = request.extensions().get();
            let is_remote_monitoring = peer.is_some_and(|peer| !peer.is_listener_loopback)
                && matches!(path, Some("/livez" | "/readyz" | "/metrics"));
            if let Some(host) = self.0.hosts.foreign(request.uri(), headers, is_remote_monitoring) {
                return Err(foreign_host(&host, self.0.has_allowed_hosts));
            }
        }
        if !identified.has_token
            && let Some(origin) = self.0.hosts.foreign_origin(method, headers)
        {
            return Err(foreign_origin(&origin));
        }
        if path.is_some_and(|path| self.0.is_open(path)) {
            return Ok(());
        }
        let method = if method.is_safe() { &Method::GET } else { method };
        let need = (self.0.need)(method, path);
        decide(need, identified.call, self.0.tokens.is_some())
            .map_err(|refusal| refusal.problem(&identified.caller.name, self.0.admin_token.as_ref()))
    }
}

fn foreign_host(host: &str, has_allowed_hosts: bool) -> Problem {
    let key = if has_allowed_hosts {
        ", send a valid token, or add the host name to http.allowed_hosts"
    } else {
        ""
    };
    let detail = format!(
        "the Host header `{host}` is not an allowed name for this server: use the server's IP address{key}"
    );
    Problem::new(StatusCode::MISDIRECTED_REQUEST, "foreign-host", "Host not allowed", detail)
}

fn foreign_origin(origin: &str) -> Problem {
    let detail = format!(
        "web pages from the origin `{origin}` are not allowed to make changes; to allow them, add the \
             origin's host to http.allowed_hosts"
    );
    Problem::new(StatusCode::FORBIDDEN, "foreign-origin", "Cross-origin request not allowed", detail)
}

/// Reads the body of a request that changes something, and returns it beside the request. A missing one is `{}`.
async fn read(request: Request) -> Result<(Request, Bytes), Problem> {
    if request.method().is_safe() {
        return Ok((request, Bytes::new()));
    }
    let (mut parts, body) = request.into_parts();
    let too_large = || {
        let detail = format!("the request body is larger than {LARGEST_BODY} bytes");
        Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "body-too-large", "The body is too large", detail)
    };
    if body.size_hint().lower() > LARGEST_BODY as u64 {
        return Err(too_large());
    }
    let Ok(body) = timeout(READ_LIMIT, to_bytes(body, LARGEST_BODY)).await else {
        let detail = format!("the request body did not arrive within {} seconds", READ_LIMIT.as_secs());
        return Err(Problem::new(StatusCode::REQUEST_TIMEOUT, "request-timeout", "Request timeout", detail));
    };
    let body = body.map_err(|_| too_large())?;
    // Routes take objects; a list would be read as one by the order of its values.
    if body.iter().find(|byte| !byte.is_ascii_whitespace()) == Some(&b'[') {
        let detail = "the request body is a JSON array; expected an object".to_owned();
        return Err(Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "wrong-body", "Invalid body", detail));
    }
    if !body.is_empty() {
        return Ok((Request::from_parts(parts, Body::from(body.clone())), body));
    }
    parts.headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    parts.headers.remove(header::CONTENT_LENGTH);
    Ok((Request::from_parts(parts, Body::from("{}")), body))
}

#[derive(Deserialize)]
struct DryRun {
    #[serde(default)]
    dry_run: bool,
}

/// Whether the query or the body asks for a dry run. Each route either honours that or refuses the request.
fn is_dry_run(uri: &Uri, body: &[u8]) -> bool {
    Query::<DryRun>::try_from_uri(uri).is_ok_and(|query| query.dry_run)
        || serde_json::from_slice::<DryRun>(body).is_ok_and(|body| body.dry_run)
}

#[derive(Deserialize)]
struct Reason {
    reason: Option<String>,
}

/// Why the caller changes something, by the query.
fn reason(uri: &Uri) -> Result<Option<String>, Problem> {
    let wrong =
        |detail: String| Problem::new(StatusCode::BAD_REQUEST, "invalid-reason", "Invalid reason", detail);
    let Query(Reason { reason }) = Query::try_from_uri(uri).map_err(|error| wrong(error.body_text()))?;
    let length = reason.as_ref().map_or(0, |reason| reason.chars().count());
    if length > LONGEST_TEXT {
        return Err(wrong(format!(
            "the reason is {length} characters long, but at most {LONGEST_TEXT} are allowed"
        )));
    }
    // One entry is one line of the log.
    let one_line = |reason: String| reason.replace(char::is_control, " ").trim().to_owned();
    Ok(reason.map(one_line).filter(|reason| !reason.is_empty()))
}

fn entry(
    caller: Caller,
    (method, uri): (&Method, &Uri),
    reason: Option<String>,
    status: StatusCode,
    dry_run: bool,
) -> AuditEntry {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    AuditEntry {
        at_ms: i64::try_from(now.as_millis()).unwrap_or(i64::MAX),
        caller: caller.name,
        role: caller.role,
        address: caller.address,
        method: method.as_str().chars().take(LONGEST_METHOD).collect(),
        path: uri.path().chars().take(LONGEST_TEXT).collect(),
        reason,
        status: status.as_u16(),
        dry_run,
        changes: Vec::new(),
    }
}

/// Headers that hold for every answer, unless the route sets them.
fn protected(mut response: Response, takes_basic: bool) -> Response {
    let status = response.status();
    let headers = response.headers_mut();
    let is_page =
        headers.get(header::CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().starts_with(b"text/html"));
    let mut set = |name, value| {
        headers.entry(name).or_insert(HeaderValue::from_static(value));
    };
    set(header::CACHE_CONTROL, "no-store");
    set(header::X_CONTENT_TYPE_OPTIONS, "nosniff");
    if is_page {
        set(header::CONTENT_SECURITY_POLICY, PAGE_POLICY);
    }
    if status == StatusCode::UNAUTHORIZED {
        set(header::WWW_AUTHENTICATE, "Bearer");
        if takes_basic {
            headers.append(
                header::WWW_AUTHENTICATE,
                HeaderValue::from_static("Basic realm=\"Strait\", charset=\"UTF-8\""),
            );
        }
    }
    response
}
