//! `strait status`: the clusters and flows of a running replicator on one screen, and everything that needs attention.

use serde_json::{Value, json};

use super::daemon::{
    DaemonArguments, Request, WatchArguments, failover_note, is_reason_of_operation, rows_of, shown_state,
};
use super::kafka::{Columns, Output, preview, print, print_answer, printable};
use crate::{Cause, Failure, output};

#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Exit with code 3 if anything needs attention.
    #[arg(long, conflicts_with = "watch")]
    check: bool,
    #[command(flatten)]
    watch: WatchArguments,
    /// Output format. `json` and `yaml` print the whole status. `wide`, `jsonl` and `csv` print the flows with all columns.
    #[arg(short, long, value_enum, default_value_t = Output::Table)]
    output: Output,
    #[command(flatten)]
    daemon: DaemonArguments,
}

const CLUSTERS: Columns = Columns::few(&["cluster", "state", "brokers", "bootstrap"]);
const FLOWS: Columns = Columns {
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

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    arguments.watch.run(&|| {
        let status = collect(&arguments.daemon)?;
        match arguments.output {
            Output::Json | Output::Yaml => print_answer(arguments.output, &status)?,
            Output::Table => output::print(&text(&status))?,
            other => print(other, &FLOWS, rows_of(&status, "flows", &FLOWS))?,
        }
        match arguments.check && list(&status["attention"]).next().is_some() {
            true => Err(Failure::known(
                Cause::NotReady,
                "something needs attention; the status output lists the problems".to_owned(),
            )),
            false => Ok(()),
        }
    })
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn word<'a>(value: &'a Value, field: &str) -> &'a str {
    value[field].as_str().unwrap_or("unknown")
}

fn collect(daemon: &DaemonArguments) -> Result<Value, Failure> {
    let get = |path: &[&str]| daemon.call(&Request::get(path)).map(|answer| answer.body);
    let (version, clusters, flows) = (get(&["version"])?, get(&["v1", "clusters"])?, get(&["v1", "flows"])?);
    let (readiness, drift) = (get(&["v1", "readiness"])?, get(&["v1", "config", "drift"])?);
    let (mut attention, mut notes) = (Vec::new(), Vec::new());
    let clusters: Vec<Value> =
        list(&clusters["clusters"]).map(|cluster| of_cluster(cluster, &mut attention)).collect();
    let mut rows = Vec::new();
    for flow in list(&flows["flows"]) {
        let id = word(flow, "id");
        let active = get(&["v1", "flows", id, "active"]).unwrap_or_default();
        let ready = list(&readiness["flows"]).find(|one| one["flow"] == id);
        let until_ms = flow["paused_until_ms"].as_u64();
        attention.extend(problem_of(flow, ready));
        let state = shown_state(flow);
        if !active["split_brain_at_ms"].is_null() && (state == "failed_over" || active["moved_by"] == id) {
            let source = word(flow, "source");
            attention
                .push(format!("Split brain: applications have written at {source} since {id} failed over."));
        }
        let moved = list(&active["moved_topics"]).count();
        if moved > 0 && active["moved_by"] == id && !active["side"].is_null() {
            let cluster = word(flow, if active["side"] == "source" { "target" } else { "source" });
            notes.push(format!(
                "Topics of {id} whose clients work at {cluster}: {moved}. See `strait flow active {id}`."
            ));
        }
        if let Some(records @ 1..) = active["unsent_records"].as_u64().filter(|_| moved > 0) {
            let source = word(flow, "source");
            notes.push(format!("{records} records exist only at {source}. Decide on them with `--unsent` when you move their topics there."));
        }
        if flow["inactive"]["lacks_copy"] == true {
            let (source, target) = (word(flow, "source"), word(flow, "target"));
            attention.push(format!(
                "New records at {target} have no copy, because nothing copies them back to {source}."
            ));
        }
        if let Some(note) = failover_note(flow) {
            notes.push(format!("{note}."));
        } else if state == "paused" {
            let end = until_ms.map(|ms| {
                humantime::format_rfc3339_seconds(
                    std::time::UNIX_EPOCH + std::time::Duration::from_millis(ms),
                )
            });
            notes.push(end.map_or(format!("{id} is paused indefinitely."), |end| {
                format!("{id} is paused until {end}.")
            }));
        }
        let is_ready = match ready.map(|ready| ready["is_ready"] == true) {
            // Readiness can be some seconds older than the state of the clusters.
            _ if clusters.iter().any(|one| one["cluster"] == flow["target"] && one["state"] == "down") => {
                "no"
            }
            Some(false) => "no",
            // A standby does not see what the owner's copy lacks.
            Some(true) if state != "standby" => "yes",
            _ => "unknown",
        };
        rows.push(json!({
            "flow": id, "state": state, "partitions": flow["partition_count"], "records_per_second": flow["records_per_second"],
            "lag_records": flow["lag_records"], "lag_seconds": flow["lag_seconds"], "clients_at": word(&active, "cluster"),
            "can_fail_over": (!["failed_over", "inactive"].contains(&state)).then_some(is_ready),
            "paused_until_at_ms": until_ms,
        }));
    }
    let of_operations =
        list(&drift["overrides"]).filter(|one| is_reason_of_operation(word(one, "reason"))).count();
    if of_operations > 0 {
        notes.push(format!(
            "Settings that a promote, failover, reverse or failback has stored: {of_operations}. They need no action."
        ));
    }
    let overrides = list(&drift["overrides"]).count() - of_operations;
    if overrides > 0 {
        notes.push(format!(
            "Changes made through the REST API or the CLI that are not in the \
             configuration file: {overrides}. See `strait config drift`."
        ));
    }
    Ok(
        json!({ "version": version["version"], "started_at_ms": version["started_at_ms"], "clusters": clusters, "flows": rows, "attention": attention, "notes": notes }),
    )
}

fn of_cluster(cluster: &Value, attention: &mut Vec<String>) -> Value {
    let state = match cluster["reached"].as_bool() {
        Some(true) => "up",
        Some(false) => {
            attention.push(format!("Cluster {} is down: {}", word(cluster, "alias"), word(cluster, "error")));
            "down"
        }
        None => "unknown",
    };
    let brokers = (state == "up").then(|| list(&cluster["brokers"]).count());
    json!({ "cluster": cluster["alias"], "state": state, "brokers": brokers, "bootstrap": cluster["addresses"] })
}

/// The most important problem of a flow, with the command that shows more.
fn problem_of(flow: &Value, readiness: Option<&Value>) -> Option<String> {
    const WITHOUT_PROBLEM: [&str; 7] =
        ["running", "padding", "throttled", "waiting", "standby", "paused", "blocked_by_transaction"];
    let (id, state) = (word(flow, "id"), word(flow, "state"));
    // A standby names the flow's owner in place of an error.
    let names_owner = state == "standby" && list(&flow["errors"]).all(|error| error["subject"] == "owner");
    if let Some(error) = flow["last_error"].as_str().filter(|_| !names_owner) {
        return Some(format!("{id} is {state}: {error}. See `strait flow describe {id}`."));
    }
    if !WITHOUT_PROBLEM.contains(&state) {
        return Some(format!("{id} is {state}. See `strait flow describe {id}`."));
    }
    if let Some(error) = flow["schemas"]["error"].as_str().filter(|_| state != "paused") {
        return Some(format!("{id} does not copy schemas: {error}. See `strait flow readiness {id}`."));
    }
    let checks = list(&readiness.filter(|_| state != "paused")?["checks"]);
    let failed: Vec<&str> =
        checks.filter(|check| check["level"] == "failure").map(|check| word(check, "check")).collect();
    (!failed.is_empty()).then(|| {
        format!(
            "{id} can't fail over; failed checks: {}. See `strait flow readiness {id}`.",
            failed.join(", ")
        )
    })
}

fn text(status: &Value) -> String {
    let lines = |field: &str, indent: &str| -> Vec<String> {
        list(&status[field])
            .map(|line| format!("{indent}{}\n", printable(line.as_str().unwrap_or_default())))
            .collect()
    };
    let attention = match lines("attention", "  - ").concat() {
        problems if problems.is_empty() => "Nothing needs attention.\n".to_owned(),
        problems => format!("Needs attention:\n{problems}"),
    };
    let started = std::time::UNIX_EPOCH
        + std::time::Duration::from_millis(status["started_at_ms"].as_u64().unwrap_or_default());
    format!(
        "Strait {}, running since {}\n\n{}\n{}\n{attention}{}",
        printable(word(status, "version")),
        humantime::format_rfc3339_seconds(started),
        preview(&CLUSTERS, &rows_of(status, "clusters", &CLUSTERS)),
        preview(&FLOWS, &rows_of(status, "flows", &FLOWS)),
        lines("notes", "").concat(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_standby_needs_no_attention_for_naming_the_owner() {
        let flow = |state, subject| json!({ "id": "east--west", "state": state, "last_error": "text", "errors": [{ "subject": subject }] });
        assert_eq!(problem_of(&flow("standby", "owner"), None), None);
        assert!(problem_of(&flow("standby", "start"), None).is_some());
        assert!(problem_of(&flow("running", "owner"), None).is_some());
    }

    #[test]
    fn a_running_flow_needs_attention_while_its_registry_fails() {
        let flow = |error: Option<&str>| json!({ "id": "east--west", "state": "running", "schemas": { "error": error } });
        assert_eq!(problem_of(&flow(None), None), None);
        let problem = problem_of(&flow(Some("connection refused")), None).expect("a problem");
        assert!(problem.starts_with("east--west does not copy schemas: connection refused"), "{problem}");
    }
}
