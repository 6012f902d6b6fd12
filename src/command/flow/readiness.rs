//! `strait status readiness`: whether a flow can fail over now, and what that would cost. Exit code 3 says that it can't.

use serde_json::{Value, json};

use crate::command::daemon::answers::failover::{Check, Readiness};
use crate::command::daemon::answers::parse;
use crate::command::daemon::{DaemonArguments, Request};
use crate::command::kafka::{Columns, Output, print, print_answer};
use crate::{Cause, Failure, output};

const COLUMNS: Columns =
    Columns { all: &["check", "level", "found", "fix"], table: &["check", "level", "found"] };

/// With `now`, the checks run first. Their latest periodic result is a few seconds old.
pub(super) fn show(daemon: &DaemonArguments, output: Output, flow: &str, now: bool) -> Result<(), Failure> {
    let answer = match now {
        true => daemon.call(&Request {
            method: "POST",
            ..Request::get(&["v1", "flows", flow, "readiness:evaluate"])
        })?,
        false => daemon.call(&Request::get(&["v1", "flows", flow, "readiness"]))?,
    };
    let readiness: Readiness = parse(&answer.body)?;
    if output.is_whole() {
        print_answer(output, &answer.body)?;
    } else {
        print(output, &COLUMNS, readiness.checks.iter().map(|check| row(output, check)).collect())?;
        output::tell(&costs(&readiness));
    }
    let failed = Vec::from_iter(readiness.failures().map(|check| check.check.as_str()));
    match failed.is_empty() {
        true if readiness.loss.records.is_none() && readiness.loss.seconds.is_none() => {
            let message = format!(
                "no check of {flow} has failed, but this daemon cannot tell what a failover would lose"
            );
            Err(Failure::known(Cause::Unknown, message))
        }
        true => Ok(()),
        false => {
            let message = format!("{flow} is not ready for a failover: {}", failed.join(", "));
            Err(Failure::known(Cause::NotReady, message))
        }
    }
}

/// For people the fix stands behind what was found.
fn row(output: Output, Check { check, level, found, fix }: &Check) -> Vec<Value> {
    let found =
        if output == Output::Table && !fix.is_empty() { &format!("{found}. Fix: {fix}") } else { found };
    vec![json!(check), json!(level), json!(found), json!(fix)]
}

/// What a failover now would cost, in one line.
fn costs(Readiness { loss, replay, replay_records, drain_seconds, .. }: &Readiness) -> String {
    let lost = [
        loss.records.map(|records| format!("{records} records")),
        loss.bytes.map(|bytes| format!("{bytes} bytes")),
        loss.seconds.map(seconds),
    ];
    let lost = Vec::from_iter(lost.into_iter().flatten());
    let lost = if lost.is_empty() { "not known".to_owned() } else { lost.join(", ") };
    let unknown = replay.iter().filter(|group| group.records.is_none()).count();
    let replayed = match (replay_records, unknown) {
        (None, _) => "not known".to_owned(),
        (Some(records), 0) => format!("{records} records"),
        (Some(records), 1) => format!("{records} records, and an unknown number in 1 group"),
        (Some(records), _) => format!("{records} records, and an unknown number in {unknown} groups"),
    };
    let drain = drain_seconds.map_or_else(|| "not known".to_owned(), seconds);
    format!(
        "a failover now loses: {lost}; groups would read again: {replayed}; time until all records are copied: {drain}"
    )
}

fn seconds(value: f64) -> String {
    if value.fract() == 0.0 { format!("{value:.0} s") } else { format!("{value:.1} s") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn costs_are_one_line() {
        let group = |records: Option<i64>| json!({ "group": "g", "records": records, "reason": "" });
        let mut readiness: Readiness = parse(&json!({
            "flow": "a--b", "is_ready": true, "evaluated_at_ms": 0, "checks": [],
            "loss": { "records": 12, "bytes": null, "seconds": 0.42, "partitions": [] },
            "replay": [group(Some(5)), group(None), group(Some(7))], "replay_records": 12,
        }))
        .expect("a readiness");
        let expected = "a failover now loses: 12 records, 0.4 s; groups would read again: 12 records, and an unknown number in 1 group; time until all records are copied: not known";
        assert_eq!(costs(&readiness), expected);
        (readiness.loss.records, readiness.loss.seconds) = (None, None);
        assert!(costs(&readiness).starts_with("a failover now loses: not known"));
        readiness.replay.clear();
        readiness.replay_records = None;
        assert!(costs(&readiness).contains("groups would read again: not known;"));
        readiness.replay_records = Some(0);
        assert!(costs(&readiness).contains("groups would read again: 0 records;"));
    }
}
