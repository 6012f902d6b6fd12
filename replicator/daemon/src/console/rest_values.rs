//! What pages show of other routes: settings of a flow, and calls that changed something. They are asked within the process, and
//! what is not answered is not shown.

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::Request;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use strait_console::view::{Event, EventKind, Setting};
use tower::ServiceExt;

use super::history::HOUR_MS;

/// Bytes of an answer: settings and the audit log are far smaller.
const LONGEST_ANSWER: usize = 16 << 20;

#[derive(Deserialize)]
struct Settings {
    values: Vec<SettingValue>,
}

#[derive(Deserialize)]
struct SettingValue {
    key: String,
    value: Value,
    origin: String,
    at_ms: Option<i64>,
    by: Option<String>,
    reason: Option<String>,
}

#[derive(Deserialize)]
struct AuditLog {
    entries: Vec<Call>,
}

#[derive(Deserialize)]
struct Call {
    at_ms: i64,
    caller: String,
    method: String,
    path: String,
    reason: Option<String>,
    status: u16,
    #[serde(default)]
    dry_run: bool,
}

/// The settings of a flow, which has an id without special characters.
pub(super) async fn settings(rest: &Router, flow: &str) -> Option<Vec<Setting>> {
    let settings: Settings = get(rest, &format!("/v1/flows/{flow}/config")).await?;
    let shown = |value: SettingValue| Setting {
        key: value.key,
        value: value.value.to_string(),
        origin: value.origin,
        at_ms: value.at_ms,
        by: value.by,
        reason: value.reason,
    };
    Some(settings.values.into_iter().map(shown).collect())
}

/// Calls of the last hour without dry runs, each with the flow that it was about.
pub(super) async fn calls(rest: &Router, now_ms: i64) -> Vec<Event> {
    let Some(log) = get::<AuditLog>(rest, "/v1/audit").await else { return Vec::new() };
    let recent = log.entries.into_iter().filter(|call| call.at_ms > now_ms - HOUR_MS && !call.dry_run);
    let event = |Call { at_ms, caller, method, path, reason, status, .. }| {
        let flow = flow_of(&path).to_owned();
        Event { at_ms, flow, kind: EventKind::Call { caller, method, path, reason, status } }
    };
    recent.map(event).collect()
}

fn flow_of(path: &str) -> &str {
    let rest = path.strip_prefix("/v1/flows/").unwrap_or_default();
    rest.split('/').next().unwrap_or_default()
}

async fn get<T: DeserializeOwned>(rest: &Router, path: &str) -> Option<T> {
    let request = Request::get(path).body(Body::empty()).ok()?;
    let Ok(response) = rest.clone().oneshot(request).await;
    if !response.status().is_success() {
        return None;
    }
    let body = to_bytes(response.into_body(), LONGEST_ANSWER).await.ok()?;
    serde_json::from_slice(&body).ok()
}

#[cfg(test)]
mod tests {
    use axum::Json;
    use axum::routing::get;
    use serde_json::json;

    use super::*;

    #[tokio::test]
    async fn settings_and_calls_come_from_their_routes() {
        let value = json!({ "key": "rate_limit_bytes", "value": 1_000, "origin": "rest", "at_ms": 5, "by": "alice", "reason": "night" });
        let entry = |at_ms: i64, path: &str| {
            json!({ "at_ms": at_ms, "caller": "alice", "role": "admin", "address": "127.0.0.1", "method": "POST", "path": path,
                    "reason": null, "status": 200 })
        };
        let entries = json!({ "entries": [
            entry(0, "/v1/flows/a--b/pause"), entry(HOUR_MS, "/v1/flows/a--b/resume"), entry(HOUR_MS, "/v1/config:reload"),
        ] });
        let config = json!({ "flow": "a--b", "origin": "file", "values": [value] });
        let answer = |answer: Value| get(move || std::future::ready(Json(answer)));
        let rest = Router::new()
            .route("/v1/flows/{flow}/config", answer(config))
            .route("/v1/audit", answer(entries));
        let settings = settings(&rest, "a--b").await.expect("settings");
        let shown: Vec<_> =
            settings.iter().map(|one| (one.key.as_str(), one.value.as_str(), one.by.as_deref())).collect();
        assert_eq!(shown, [("rate_limit_bytes", "1000", Some("alice"))]);
        let calls = calls(&rest, HOUR_MS + 1).await;
        assert_eq!(calls.iter().map(|call| call.flow.as_str()).collect::<Vec<_>>(), ["a--b", ""]);
    }

    #[tokio::test]
    async fn what_is_not_answered_is_not_shown() {
        let other = Router::new().route("/v1/audit", get(async || "no JSON"));
        assert!(settings(&other, "a--b").await.is_none());
        assert!(calls(&other, 0).await.is_empty());
    }
}
