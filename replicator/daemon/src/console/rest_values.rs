//! What pages show of other routes: settings of a flow, workers, and calls that changed something. They are asked within the
//! process.

use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::{Request, header};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use strait_console::view::{self, Event, EventKind, Loss};
use tokio::time::timeout;
use tower::ServiceExt;

use super::history::HOUR_MS;

/// Bytes of an answer: settings and the audit log are far smaller.
const LONGEST_ANSWER: usize = 16 << 20;
/// Only the list of workers has to ask a cluster.
const ANSWER_LIMIT: Duration = Duration::from_secs(10);

/// The settings of a flow.
#[derive(Deserialize)]
pub(super) struct Settings {
    pub(super) values: Vec<Setting>,
    /// Their ETag.
    #[serde(skip)]
    pub(super) tag: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct Setting {
    pub(super) key: String,
    pub(super) value: Value,
    pub(super) origin: String,
    at_ms: Option<i64>,
    by: Option<String>,
    reason: Option<String>,
}

impl Settings {
    pub(super) fn shown(self) -> Vec<view::Setting> {
        let shown = |Setting { key, value, origin, at_ms, by, reason }| view::Setting {
            key,
            value: value.to_string(),
            origin,
            at_ms,
            by,
            reason,
        };
        self.values.into_iter().map(shown).collect()
    }
}

/// The settings of a flow, which has an id without special characters.
pub(super) async fn settings(rest: &Router, flow: &str) -> Option<Settings> {
    let (settings, tag) = get::<Settings>(rest, &format!("/v1/flows/{flow}/config")).await.ok()?;
    Some(Settings { tag, ..settings })
}

#[derive(Deserialize)]
struct Workers {
    workers: Vec<Worker>,
    #[serde(default)]
    errors: Vec<String>,
}

#[derive(Deserialize)]
struct Worker {
    worker: String,
    target: String,
    address: String,
    state: String,
    partition_count: usize,
    shares: Vec<String>,
}

/// The workers, and the errors of the targets that could not list theirs.
pub(super) async fn workers(rest: &Router) -> (Vec<view::Worker>, Vec<String>) {
    let Workers { workers, errors } = match get(rest, "/v1/workers").await {
        Ok((listed, _)) => listed,
        Err(error) => return (Vec::new(), vec![error]),
    };
    let shown = |Worker { worker, target, address, state, partition_count, shares }| view::Worker {
        name: worker,
        target,
        address,
        state,
        partition_count,
        shards: shares,
    };
    (workers.into_iter().map(shown).collect(), errors)
}

/// The calls of the audit log that changed something, the newest last.
#[derive(Default, Deserialize)]
pub(super) struct Calls {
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
    changes: Vec<Change>,
}

#[derive(Deserialize)]
struct Change {
    flow: Option<String>,
    key: String,
    to: Value,
}

/// Without dry runs, and without calls that were refused or failed.
pub(super) async fn calls(rest: &Router) -> Calls {
    let answer = get::<Calls>(rest, "/v1/audit?changes_only=true").await;
    let mut calls = answer.map(|(calls, _)| calls).unwrap_or_default();
    calls.entries.retain(|call| call.status < 400);
    calls
}

impl Calls {
    /// Those of the last hour, each with the flow that it was about.
    pub(super) fn events(self, now_ms: i64) -> Vec<Event> {
        let recent = self.entries.into_iter().filter(|call| call.at_ms > now_ms - HOUR_MS);
        let event = |Call { at_ms, caller, method, path, reason, changes, .. }| {
            let flow = match path.strip_prefix("/v1/flows") {
                Some("") => changes.first().and_then(|change| change.flow.clone()),
                Some(below) => below.split('/').nth(1).map(str::to_owned),
                None => None,
            };
            let keys = changes.into_iter().map(|change| change.key).collect();
            let kind = EventKind::Call { caller, method, path, reason, keys };
            Event { at_ms, flow: flow.unwrap_or_default(), kind }
        };
        recent.map(event).collect()
    }

    /// The caller and the reason of the skip that moved the position just past this loss.
    pub(super) fn who_skipped(&self, flow: &str, loss: &Loss<'_>) -> Option<(String, String)> {
        // A refused record keeps that reason when somebody skips it.
        if !["skipped", "refused"].contains(&loss.reason) {
            return None;
        }
        let key = format!("position of {}:{}", loss.topic, loss.partition);
        let is_past = |change: &Change| {
            change.flow.as_deref() == Some(flow)
                && change.key == key
                && change.to == loss.last_offset.saturating_add(1)
        };
        let skips = self
            .entries
            .iter()
            .filter(|call| call.path.ends_with("/skip") && call.changes.iter().any(is_past));
        let call = skips.min_by_key(|call| call.at_ms.abs_diff(loss.at_ms))?;
        Some((call.caller.clone(), call.reason.clone().unwrap_or_default()))
    }
}

/// The body of an answer and its ETag, or why there is none.
async fn get<T: DeserializeOwned>(rest: &Router, path: &str) -> Result<(T, Option<String>), String> {
    let request = Request::get(path).body(Body::empty()).map_err(|error| error.to_string())?;
    let answered = timeout(ANSWER_LIMIT, rest.clone().oneshot(request)).await;
    let Ok(response) = answered.map_err(|_| format!("no answer within {} s", ANSWER_LIMIT.as_secs()))?;
    let (parts, body) = response.into_parts();
    let body = to_bytes(body, LONGEST_ANSWER).await.map_err(|error| error.to_string())?;
    if !parts.status.is_success() {
        let problem: Value = serde_json::from_slice(&body).unwrap_or_default();
        return Err(problem["detail"].as_str().map_or_else(|| parts.status.to_string(), str::to_owned));
    }
    let tag = parts.headers.get(header::ETAG).and_then(|tag| tag.to_str().ok()).map(str::to_owned);
    Ok((serde_json::from_slice(&body).map_err(|error| error.to_string())?, tag))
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
        let entry = |at_ms: i64, path: &str, status: u16| {
            json!({ "at_ms": at_ms, "caller": "alice", "method": "POST", "path": path, "reason": "too large", "status": status,
                    "changes": [{ "flow": "a--b", "key": "position of orders:0", "from": 26, "to": 27 }] })
        };
        let entries = json!({ "entries": [
            entry(0, "/v1/flows/a--b/topics/orders/skip", 200), entry(HOUR_MS, "/v1/flows/c--d/resume", 200),
            entry(HOUR_MS, "/v1/flows/c--d/pause", 502), entry(HOUR_MS, "/v1/config:reload", 200), entry(HOUR_MS, "/v1/flows", 201),
        ] });
        let config = json!({ "flow": "a--b", "origin": "file", "values": [value] });
        let answer =
            |answer: Value| get(move || std::future::ready(([(header::ETAG, "\"1\"")], Json(answer))));
        let rest = Router::new()
            .route("/v1/flows/{flow}/config", answer(config))
            .route("/v1/audit", answer(entries));
        let settings = settings(&rest, "a--b").await.expect("settings");
        assert_eq!(settings.tag.as_deref(), Some("\"1\""));
        let settings = settings.shown();
        let shown: Vec<_> =
            settings.iter().map(|one| (one.key.as_str(), one.value.as_str(), one.by.as_deref())).collect();
        assert_eq!(shown, [("rate_limit_bytes", "1000", Some("alice"))]);

        let calls = calls(&rest).await;
        let loss = |last_offset| Loss { topic: "orders", reason: "skipped", last_offset, ..Loss::default() };
        assert_eq!(calls.who_skipped("a--b", &loss(26)), Some(("alice".to_owned(), "too large".to_owned())));
        assert_eq!(calls.who_skipped("a--b", &loss(40)), None);
        let events = calls.events(HOUR_MS + 1);
        assert_eq!(events.iter().map(|call| call.flow.as_str()).collect::<Vec<_>>(), ["c--d", "", "a--b"]);
    }

    #[tokio::test]
    async fn what_is_not_answered_is_not_shown() {
        let other = Router::new().route("/v1/audit", get(async || "no JSON"));
        assert!(settings(&other, "a--b").await.is_none());
        assert!(calls(&other).await.events(0).is_empty());
        let (listed, errors) = workers(&other).await;
        assert_eq!((listed.len(), errors), (0, vec!["404 Not Found".to_owned()]));
    }
}
