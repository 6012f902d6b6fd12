//! A server on a real socket: who gets an answer, and in which form.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};

use axum::extract::Query;
use axum::http::Method;
use axum::response::Html;
use axum::routing::{get, post};
use axum::{Extension, Json, Router};
use serde::Deserialize;
use serde_json::{Value, json};
use strait_http::{Access, AccessSettings, Caller, Role, Server, Source, health, metrics};
use tokio::sync::oneshot;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Body {
    #[serde(default)]
    dry_run: bool,
}

#[derive(Deserialize)]
struct Limit {
    #[serde(rename = "limit")]
    _limit: u8,
}

fn router() -> Router {
    let who = async |Extension(caller): Extension<Caller>| Json(json!([caller.name, caller.role]));
    let old = async |Json(Body { dry_run }): Json<Body>| Json(json!(dry_run));
    Router::new()
        .route("/who", get(who).post(who))
        .route("/old", post(old))
        .route("/page", get(async || Html("<p>")))
        .route("/console", get(async || Html("<p>")))
        .route("/limit", get(async |_: Query<Limit>| "ok"))
        .merge(health(|| Ok(()), || Ok(())))
        .merge(metrics(strait_http::Registry::new()))
}

fn need(method: &Method, path: Option<&str>) -> Role {
    match (method, path) {
        (&Method::GET, _) => Role::Viewer,
        (_, Some("/old")) => Role::Operator,
        _ => Role::Admin,
    }
}

/// A server that ends when this is dropped.
struct Running {
    address: SocketAddr,
    access: Access,
    _stop: oneshot::Sender<()>,
}

async fn start(tokens: Option<&'static str>) -> Running {
    start_at("127.0.0.1:0", tokens).await
}

async fn start_at(listen: &str, tokens: Option<&'static str>) -> Running {
    let tokens = tokens.map(|text| Source::new(vec![], move || Ok(text.to_owned())));
    let settings = AccessSettings { listen: listen.to_owned(), tokens, ..AccessSettings::default() };
    let access = Access::new(settings, need).expect("access");
    let server = Server::bind(listen).await.expect("a server");
    let (address, served) = (SocketAddr::from(([127, 0, 0, 1], server.address().port())), access.clone());
    let (stop, stopped) = oneshot::channel();
    tokio::spawn(async move {
        server
            .serve(&served, router(), async {
                let _ = stopped.await;
            })
            .await;
    });
    Running { address, access, _stop: stop }
}

/// Sends a request as it stands; gives head and body of the answer.
async fn send(address: SocketAddr, request: String) -> (String, String) {
    let sent = tokio::task::spawn_blocking(move || {
        let mut stream = TcpStream::connect(address).expect("connected");
        stream.write_all(request.as_bytes()).expect("sent");
        let mut answer = String::new();
        stream.read_to_string(&mut answer).expect("an answer");
        answer
    });
    let answer = sent.await.expect("an answer");
    let (head, body) = answer.split_once("\r\n\r\n").expect("a head");
    (head.to_ascii_lowercase(), body.to_owned())
}

/// Asks with these further lines of the head, and a body.
async fn ask(running: &Running, request: &str, lines: &str, body: &str) -> (u16, String, String) {
    let length = if body.is_empty() { String::new() } else { format!("Content-Length: {}\r\n", body.len()) };
    let host = if lines.contains("Host:") { "" } else { "Host: localhost\r\n" };
    let request = format!("{request} HTTP/1.1\r\n{host}{lines}{length}Connection: close\r\n\r\n{body}");
    let (head, body) = send(running.address, request).await;
    let status = head.split(' ').nth(1).and_then(|status| status.parse().ok()).expect("a status");
    (status, head, body)
}

const TOKENS: &str = "vera viewer canary-v\noscar operator canary-o\nada admin canary-a";

#[tokio::test]
async fn roles_open_routes() {
    let running = start(Some(TOKENS)).await;
    // Without a token, with a wrong one, and as each role.
    let table = [
        ("GET /livez", [200, 200, 200, 200, 200]),
        ("GET /readyz", [200, 200, 200, 200, 200]),
        ("GET /metrics", [401, 401, 200, 200, 200]),
        ("GET /who", [401, 401, 200, 200, 200]),
        ("HEAD /who", [401, 401, 200, 200, 200]),
        ("POST /old", [401, 401, 403, 200, 200]),
        ("POST /who", [401, 401, 403, 403, 200]),
        ("GET /nothing", [401, 401, 404, 404, 404]),
        ("DELETE /who", [401, 401, 403, 403, 405]),
    ];
    for (request, expected) in table {
        let tokens = ["", "wrong", "canary-v", "canary-o", "canary-a"];
        for (token, expected) in tokens.into_iter().zip(expected) {
            let line =
                if token.is_empty() { String::new() } else { format!("Authorization: Bearer {token}\r\n") };
            let (status, head, body) = ask(&running, request, &line, "").await;
            assert_eq!(status, expected, "{request} {token}: {body}");
            assert_eq!(status == 401, head.contains("www-authenticate: bearer"), "{head}");
            assert!(!body.contains("canary"), "{body}");
            // A token that is valid is enough, whatever the server is called, and whoever asks.
            let foreign = format!("Host: evil.example\r\nOrigin: http://other.example\r\n{line}");
            let (status, ..) = ask(&running, request, &foreign, "").await;
            assert_eq!(status, if token.contains("canary") { expected } else { 421 }, "{request} {token}");
        }
    }
    let entries = running.access.audit().entries();
    let found: Vec<(&str, u16)> = entries.iter().map(|entry| (entry.caller.as_str(), entry.status)).collect();
    let once = [("vera", 403), ("oscar", 200), ("ada", 200), ("vera", 403), ("oscar", 403), ("ada", 200)];
    let deleted = [("vera", 403), ("oscar", 403), ("ada", 405)];
    let twice: Vec<(&str, u16)> = once.into_iter().chain(deleted).flat_map(|entry| [entry, entry]).collect();
    assert_eq!(found, twice, "strangers are not in it");
}

#[tokio::test]
async fn without_tokens_this_machine_may_do_all() {
    let running = start(None).await;
    let remote = "X-Forwarded-For: 10.0.0.9\r\n";
    for (request, lines, expected) in [
        ("GET /who", "", (200, r#"["anonymous","admin"]"#)),
        ("POST /who", "", (200, r#"["anonymous","admin"]"#)),
        ("GET /who", "Authorization: Bearer outdated\r\n", (200, r#"["anonymous","admin"]"#)),
        ("GET /console", "", (200, "<p>")),
        ("GET /livez", remote, (200, "ok")),
        ("GET /readyz", remote, (200, "")),
        ("GET /metrics", remote, (200, "")),
        ("GET /who", remote, (403, "set http.tokens_file")),
        ("GET /console", remote, (403, "only-local")),
        ("POST /old", remote, (403, "only-local")),
        ("POST /who", remote, (403, "only-local")),
        ("GET /who", "Host: evil.example\r\n", (421, "foreign-host")),
        ("GET /livez", "Host: evil.example\r\n", (421, "foreign-host")),
        ("POST /old", "Host: evil.example\r\n", (421, "foreign-host")),
        ("POST /old", "Origin: http://evil.example\r\nContent-Type: text/plain\r\n", (403, "foreign-origin")),
        ("GET /who", "Host: 127.0.0.1:1\r\n", (200, "")),
        ("GET /who", "Host: [::1]:1\r\n", (200, "")),
    ] {
        let (status, _, body) = ask(&running, request, lines, "").await;
        assert_eq!(status, expected.0, "{request} {lines}: {body}");
        assert!(body.contains(expected.1), "{request} {lines}: {body}");
    }
    // As some probes ask.
    let (head, body) = send(running.address, "GET /livez HTTP/1.0\r\n\r\n".to_owned()).await;
    assert!(head.starts_with("http/1.0 200"), "{head}");
    assert_eq!(body, "ok\n");
}

#[tokio::test]
async fn on_all_interfaces_only_probes_and_metrics_answer_to_every_name() {
    for (tokens, expected) in [(None, [200, 200, 200, 421, 421]), (Some(TOKENS), [200, 200, 401, 421, 421])] {
        let running = start_at("0.0.0.0:0", tokens).await;
        for (path, expected) in
            ["/livez", "/readyz", "/metrics", "/who", "/console"].into_iter().zip(expected)
        {
            let (status, _, body) =
                ask(&running, &format!("GET {path}"), "Host: other.example\r\n", "").await;
            assert_eq!(status, expected, "{path} {tokens:?}: {body}");
        }
    }
}

#[tokio::test]
async fn every_error_is_problem_details() {
    let running = start(None).await;
    let json = "Content-Type: application/json\r\n";
    // More than sockets buffer: it is still being sent when it is refused.
    let large = " ".repeat(12 << 20);
    for (request, lines, body, expected) in [
        ("GET /nothing", "", "", (404, "not-found", "/nothing")),
        ("GET /who/", "", "", (404, "not-found", "/who/")),
        ("PUT /old", "", "", (405, "method-not-allowed", "PUT")),
        ("POST /old", json, "{", (400, "invalid-request", "EOF")),
        ("POST /old", json, r#"{"dryrun": true}"#, (422, "invalid-body", "expected `dry_run`")),
        ("POST /old", "", "{}", (415, "not-json", "application/json")),
        ("POST /old", json, &large, (413, "body-too-large", "larger than 2097152 bytes")),
        ("POST /old", "Host: evil.example\r\n", &large, (421, "foreign-host", "evil.example")),
        ("GET /limit", "", "", (400, "invalid-request", "missing field `limit`")),
        ("GET /limit?limit=300", "", "", (400, "invalid-request", "too large")),
    ] {
        let (status, head, body) = ask(&running, request, lines, body).await;
        let problem: Value =
            serde_json::from_str(&body).unwrap_or_else(|_| panic!("{request}: {head}\n{body}"));
        let (expected_status, kind, detail) = expected;
        assert_eq!(
            (status, &problem["status"]),
            (expected_status, &json!(expected_status)),
            "{request}: {body}"
        );
        assert_eq!(problem["type"], format!("urn:strait:problem:{kind}"), "{request}");
        assert!(problem["detail"].as_str().is_some_and(|text| text.contains(detail)), "{request}: {body}");
        assert!(head.contains("content-type: application/problem+json"), "{head}");
        assert_eq!(status == 405, head.contains("allow: post"), "{head}");
    }
}

#[tokio::test]
async fn answers_are_protected() {
    let running = start(None).await;
    for (request, is_page) in [("GET /page", true), ("GET /who", false), ("GET /nothing", false)] {
        let (_, head, _) = ask(&running, request, "", "").await;
        assert!(head.contains("cache-control: no-store") && head.contains("x-content-type-options: nosniff"));
        assert_eq!(head.contains("content-security-policy: default-src 'none'"), is_page, "{head}");
    }
}

#[tokio::test]
async fn what_changes_something_is_noted_with_its_reason() {
    let running = start(None).await;
    let (status, _, body) =
        ask(&running, "POST /old?token=canary&reason=maintenance%0Aof+west", "", "").await;
    assert_eq!((status, body.as_str()), (200, "false"), "a missing body is an empty object");
    let long = format!("POST /old?reason={}", "a".repeat(501));
    let (status, _, body) = ask(&running, &long, "", "").await;
    assert_eq!(status, 400);
    assert!(body.contains("at most 500"), "{body}");
    ask(&running, "GET /who?reason=none", "", "").await;
    let entries = running.access.audit().entries();
    let found: Vec<(u16, Option<&str>)> =
        entries.iter().map(|entry| (entry.status, entry.reason.as_deref())).collect();
    assert_eq!(found, [(200, Some("maintenance of west")), (400, None)]);
    assert_eq!((entries[0].method.as_str(), entries[0].path.as_str()), ("POST", "/old"));
}
