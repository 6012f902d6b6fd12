//! The daemon's version and the rows of its clusters and flows. Nothing here decides what needs attention.

use std::time::{Duration, UNIX_EPOCH};

use serde_json::{Value, json};

use crate::Failure;
use crate::command::daemon::{DaemonArguments, rows_of, shown_state};
use crate::command::kafka::{Columns, preview, printable};

const CLUSTERS: Columns = Columns::few(&["cluster", "state", "brokers", "bootstrap"]);
pub(super) const FLOWS: Columns = Columns {
    all: &[
        "flow",
        "state",
        "partitions",
        "records_per_second",
        "lag_records",
        "lag_seconds",
        "clients_at",
        "can_fail_over",
        "paused_until_at_ms",
    ],
    table: &["flow", "state", "lag_records", "lag_seconds", "clients_at", "can_fail_over"],
};

const ERRORS: Columns = Columns::few(&["flow", "subject", "at_ms", "error"]);

pub(super) fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

pub(super) fn word<'a>(value: &'a Value, field: &str) -> &'a str {
    value[field].as_str().unwrap_or("unknown")
}

pub(super) fn time(ms: &Value) -> Option<String> {
    Some(humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_millis(ms.as_u64()?)).to_string())
}

pub(super) fn read(daemon: &DaemonArguments, flows: &[Value]) -> Result<Value, Failure> {
    let (version, readiness) = (daemon.read(&["version"])?, daemon.read(&["v1", "readiness"])?);
    let clusters = Vec::from_iter(list(&daemon.read(&["v1", "clusters"])?["clusters"]).map(of_cluster));
    let rows = Vec::from_iter(flows.iter().map(|flow| {
        let id = word(flow, "id");
        let active = daemon.read(&["v1", "flows", id, "active"]).unwrap_or_default();
        json!({
            "flow": id, "state": shown_state(flow), "partitions": flow["partition_count"], "records_per_second": flow["records_per_second"],
            "lag_records": flow["lag_records"], "lag_seconds": flow["lag_seconds"], "clients_at": word(&active, "cluster"),
            "can_fail_over": can_fail_over(flow, &readiness, &clusters), "paused_until_at_ms": flow["paused_until_ms"],
        })
    }));
    Ok(
        json!({ "version": version["version"], "started_at_ms": version["started_at_ms"], "clusters": clusters, "flows": rows }),
    )
}

fn can_fail_over(flow: &Value, readiness: &Value, clusters: &[Value]) -> Option<&'static str> {
    let ready = list(&readiness["flows"]).find(|one| one["flow"] == flow["id"]);
    match (shown_state(flow), ready.map(|ready| ready["is_ready"] == true)) {
        ("failed_over" | "inactive", _) => None,
        // Readiness can be some seconds older than the state of the clusters.
        _ if clusters.iter().any(|one| one["cluster"] == flow["target"] && one["state"] == "down") => {
            Some("no")
        }
        (_, Some(false)) => Some("no"),
        // A standby does not see what the owner's copy lacks.
        ("standby", _) | (_, None) => Some("unknown"),
        (_, Some(true)) => Some("yes"),
    }
}

fn of_cluster(cluster: &Value) -> Value {
    let state = match cluster["reached"].as_bool() {
        Some(true) => "up",
        Some(false) => "down",
        None => "unknown",
    };
    let brokers = (state == "up").then(|| list(&cluster["brokers"]).count());
    json!({ "cluster": cluster["alias"], "state": state, "brokers": brokers, "bootstrap": cluster["addresses"] })
}

pub(super) fn text(details: &Value, flows: &[Value]) -> String {
    let errors = Vec::from_iter(flows.iter().flat_map(|flow| {
        list(&flow["errors"]).map(|one| {
            [&flow["id"], &one["subject"], &one["at_ms"], &one["error"]].map(Value::clone).to_vec()
        })
    }));
    let started = time(&details["started_at_ms"]).unwrap_or_else(|| "an unknown time".to_owned());
    let mut parts = vec![
        format!("Strait {}, running since {started}\n", printable(word(details, "version"))),
        preview(&CLUSTERS, &rows_of(details, "clusters", &CLUSTERS)),
        preview(&FLOWS, &rows_of(details, "flows", &FLOWS)),
    ];
    parts.extend((!errors.is_empty()).then(|| preview(&ERRORS, &errors)));
    parts.join("\n")
}
