//! `strait status readiness`: whether a flow can fail over now, and what that would cost. Exit code 3 says that it can't.

use serde_json::{Value, json};

use crate::command::daemon::{DaemonArguments, Request, WatchArguments, flow};
use crate::command::kafka::{Columns, Output, print, print_answer};
use crate::{Cause, Failure, output};

#[derive(clap::Args)]
pub(super) struct Arguments {
    /// The flow's id, in the form SOURCE--TARGET, such as east--west. You can also write east->west.
    #[arg(value_parser = flow)]
    pub(super) flow: String,
    /// Run the readiness checks now, instead of showing the latest periodic result, which is a few seconds old.
    #[arg(long)]
    pub(super) now: bool,
    #[command(flatten)]
    pub(super) watch: WatchArguments,
}

const COLUMNS: Columns =
    Columns { all: &["check", "level", "found", "fix"], table: &["check", "level", "found"] };

pub(super) fn run(daemon: &DaemonArguments, output: Output, arguments: &Arguments) -> Result<(), Failure> {
    arguments.watch.run(&|| show_once(daemon, output, arguments))
}

fn show_once(daemon: &DaemonArguments, output: Output, arguments: &Arguments) -> Result<(), Failure> {
    let flow = &arguments.flow;
    let answer = match arguments.now {
        true => daemon.call(&Request {
            method: "POST",
            ..Request::get(&["v1", "flows", flow, "readiness:evaluate"])
        })?,
        false => daemon.call(&Request::get(&["v1", "flows", flow, "readiness"]))?,
    };
    let readiness = answer.body;
    if output.is_whole() {
        print_answer(output, &readiness)?;
    } else {
        print(output, &COLUMNS, rows(output, &readiness))?;
        output::tell(&costs(&readiness));
    }
    let failed: Vec<&str> = checks(&readiness)
        .filter(|check| check["level"] == "failure")
        .filter_map(|check| check["check"].as_str())
        .collect();
    match failed.is_empty() {
        true => Ok(()),
        false => {
            let message = format!("{flow} is not ready for a failover: {}", failed.join(", "));
            Err(Failure::known(Cause::NotReady, message))
        }
    }
}

fn checks(readiness: &Value) -> impl Iterator<Item = &Value> {
    readiness["checks"].as_array().into_iter().flatten()
}

/// For people the fix stands behind what was found.
fn rows(output: Output, readiness: &Value) -> Vec<Vec<Value>> {
    let rows = checks(readiness).map(|check| {
        let fix = check["fix"].as_str().unwrap_or_default();
        let found = match check["found"].as_str() {
            Some(found) if output == Output::Table && !fix.is_empty() => {
                json!(format!("{found}. Fix: {fix}"))
            }
            _ => check["found"].clone(),
        };
        vec![check["check"].clone(), check["level"].clone(), found, check["fix"].clone()]
    });
    rows.collect()
}

/// What a failover now would cost, in one line.
fn costs(readiness: &Value) -> String {
    let loss = &readiness["loss"];
    let known = |value: &Value, unit: &str| value.as_f64().map(|value| format!("{} {unit}", rounded(value)));
    let lost: Vec<String> =
        [known(&loss["records"], "records"), known(&loss["bytes"], "bytes"), known(&loss["seconds"], "s")]
            .into_iter()
            .flatten()
            .collect();
    let lost = if lost.is_empty() { "not known".to_owned() } else { lost.join(", ") };
    let groups = readiness["replay"].as_array().into_iter().flatten();
    let replayed: i64 = groups.clone().filter_map(|group| group["records"].as_i64()).sum();
    let unknown = match groups.filter(|group| group["records"].is_null()).count() {
        0 => String::new(),
        1 => ", and an unknown number in 1 group".to_owned(),
        count => format!(", and an unknown number in {count} groups"),
    };
    let drain = known(&readiness["drain_seconds"], "s").unwrap_or_else(|| "not known".to_owned());
    format!(
        "a failover now loses: {lost}; groups would read again: {replayed} records{unknown}; time until all records are copied: {drain}"
    )
}

fn rounded(value: f64) -> String {
    if value.fract() == 0.0 { format!("{value:.0}") } else { format!("{value:.1}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn costs_are_one_line() {
        let readiness = json!({
            "loss": { "records": 12, "bytes": null, "seconds": 0.42 },
            "replay": [{ "records": 5 }, { "records": null }, { "records": 7 }],
            "drain_seconds": null,
        });
        let expected = "a failover now loses: 12 records, 0.4 s; groups would read again: 12 records, and an unknown number in 1 group; time until all records are copied: not known";
        assert_eq!(costs(&readiness), expected);
        assert!(costs(&json!({})).starts_with("a failover now loses: not known"));
    }
}
