//! The state of a flow as people see it.

use serde_json::Value;

/// REST calls a flow `paused` also if it copies nothing because clients work at its target.
pub(crate) fn shown_state(flow: &Value) -> &str {
    match (flow["state"].as_str().unwrap_or("unknown"), flow["inactive"]["is_failed_over"].as_bool()) {
        ("paused", Some(true)) => "failed_over",
        ("paused", Some(false)) => "inactive",
        (state, _) => state,
    }
}

/// The sentence that tells what to do next, if the flow has failed over.
pub(crate) fn failover_note(flow: &Value) -> Option<String> {
    let (id, next_step) = (flow["id"].as_str()?, flow["inactive"]["next_step"].as_str()?);
    (shown_state(flow) == "failed_over").then(|| format!("{id} has failed over; {next_step}"))
}
