//! The calls of the audit log that changed something, as pages take them.

use serde::Deserialize;
use serde_json::Value;
use strait_console::view::{Event, EventKind, Loss};
use strait_http::AuditedChange;
use strait_replicator_operations::control::AuditLog;

use super::history::HOUR_MS;

/// The newest is last.
pub(super) struct Calls(Vec<Call>);

/// An entry as the state topic stores it. Another version of Strait may have written it.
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
    #[serde(default)]
    changes: Vec<AuditedChange>,
}

impl Calls {
    /// Leaves out dry runs, and calls that were refused or failed.
    pub(super) fn of(entries: Vec<Value>) -> Self {
        let calls = entries.into_iter().filter_map(|entry| Call::deserialize(entry).ok());
        let has_changed =
            |call: &Call| call.status < 400 && AuditLog::is_change(&call.path, call.dry_run, call.status);
        Self(calls.filter(has_changed).collect())
    }

    /// Those of the last hour, each with the flow that it was about.
    pub(super) fn events(self, now_ms: i64) -> Vec<Event> {
        let recent = self.0.into_iter().filter(|call| call.at_ms > now_ms - HOUR_MS);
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
        let is_past = |change: &AuditedChange| {
            change.flow.as_deref() == Some(flow)
                && change.key == key
                && change.to == loss.last_offset.saturating_add(1)
        };
        let skips =
            self.0.iter().filter(|call| call.path.ends_with("/skip") && call.changes.iter().any(is_past));
        let call = skips.min_by_key(|call| call.at_ms.abs_diff(loss.at_ms))?;
        Some((call.caller.clone(), call.reason.clone().unwrap_or_default()))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_successful_changes_are_shown() {
        let entry = |at_ms: i64, path: &str, status: u16| {
            json!({ "at_ms": at_ms, "caller": "alice", "method": "POST", "path": path, "reason": "too large", "status": status,
                    "changes": [{ "flow": "a--b", "key": "position of orders:0", "from": 26, "to": 27 }] })
        };
        let calls = Calls::of(vec![
            entry(0, "/v1/flows/a--b/topics/orders/skip", 200),
            entry(HOUR_MS, "/v1/flows/c--d/resume", 200),
            entry(HOUR_MS, "/v1/flows/c--d/pause", 502),
            entry(HOUR_MS, "/v1/config:plan", 200),
            entry(HOUR_MS, "/v1/config:reload", 200),
            entry(HOUR_MS, "/v1/flows", 201),
        ]);
        let loss = |last_offset| Loss { topic: "orders", reason: "skipped", last_offset, ..Loss::default() };
        assert_eq!(calls.who_skipped("a--b", &loss(26)), Some(("alice".to_owned(), "too large".to_owned())));
        assert_eq!(calls.who_skipped("a--b", &loss(40)), None);
        let events = calls.events(HOUR_MS + 1);
        assert_eq!(events.iter().map(|call| call.flow.as_str()).collect::<Vec<_>>(), ["c--d", "", "a--b"]);
    }
}
