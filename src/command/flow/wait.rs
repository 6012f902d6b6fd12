//! `strait flow wait`: follows an initial copy, or a flow that catches up, to its end.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::choice::FlowChoice;
use crate::command::daemon::{DaemonArguments, Request};
use crate::command::kafka::{Columns, Output, print, print_answer};
use crate::progress::Progress;
use crate::{Cause, Failure, output};

const COLUMNS: Columns = Columns::few(&["flow", "result", "partitions", "records_left"]);
const INTERVAL: Duration = Duration::from_millis(500);
/// A longer list is read less often, because encoding it takes CPU time from the copy.
const PARTITIONS_PER_INTERVAL: usize = 20_000;
const MOST_INTERVALS: usize = 10;
/// After this time, a failure that workers report was found during the wait.
const REPORT_DELAY_MS: i64 = 30_000;
/// A partition in any other state does not move until somebody acts.
const MOVING: [&str; 8] = [
    "running",
    "padding",
    "shifted",
    "throttled",
    "waiting",
    "blocked_by_transaction",
    "unreachable",
    "standby",
];

#[derive(clap::Args)]
#[command(after_help = "The exit code is 3 if a partition that is behind is paused or stopped.")]
pub(super) struct Arguments {
    #[command(flatten)]
    flow: FlowChoice,
    /// Stop waiting after this time, and exit with code 7. Default: no limit.
    #[arg(long, value_name = "DURATION", value_parser = humantime::parse_duration)]
    timeout: Option<Duration>,
}

/// The offsets that each partition has to cover. They are fixed when a partition is first seen, so the wait ends although producers
/// keep writing.
#[derive(Default)]
struct Goals(BTreeMap<(String, i64), (i64, i64)>);

/// How far the partitions are from their goals.
#[derive(Debug, Default, PartialEq, Eq)]
struct Distance {
    total: i64,
    left: i64,
    unmeasured: usize,
    /// A partition that is behind and does not move.
    stopped: Option<String>,
}

impl Distance {
    /// A worker lists only its own partitions, but its `readiness` covers all. They have caught up once the oldest record that may be
    /// missing is younger than the wait.
    fn of_workers(readiness: &Value, since_ms: i64) -> Self {
        let loss = &readiness["loss"];
        let is_fresh = loss["measured_at_ms"].as_i64() > Some(since_ms);
        let times = readiness["evaluated_at_ms"].as_i64().zip(loss["seconds"].as_f64());
        if is_fresh && times.is_some_and(|(at_ms, seconds)| at_ms - (seconds * 1_000.0) as i64 > since_ms) {
            return Self::default();
        }
        let left = loss["records"].as_i64().unwrap_or_default();
        let mut checks = readiness["checks"].as_array().into_iter().flatten();
        let failed = checks.find(|check| check["check"] == "partitions" && check["level"] == "failure");
        // A partition without a position leaves the loss unknown for good.
        let is_lasting = is_fresh || readiness["evaluated_at_ms"].as_i64() > Some(since_ms + REPORT_DELAY_MS);
        let stopped =
            failed.filter(|_| is_lasting).and_then(|check| check["found"].as_str()).map(str::to_owned);
        Self { total: left, left, unmeasured: usize::from(!is_fresh || left == 0), stopped }
    }
}

impl Goals {
    fn measure(&mut self, partitions: &[Value], since_ms: i64) -> Distance {
        let mut distance = Distance { unmeasured: usize::from(partitions.is_empty()), ..Distance::default() };
        for partition in partitions {
            let (topic, number) = (
                partition["topic"].as_str().unwrap_or_default(),
                partition["partition"].as_i64().unwrap_or_default(),
            );
            // An end that was measured before the wait began may lack the newest records.
            let is_fresh = partition["lag_measured_at_ms"].as_i64() > Some(since_ms);
            let known =
                partition["position"].as_i64().zip(partition["source_end"].as_i64()).filter(|_| is_fresh);
            let left = known.map(|(position, end)| {
                let (begin, goal) = *self.0.entry((topic.to_owned(), number)).or_insert((position, end));
                let left = (goal.min(end) - position).max(0);
                distance.total += (goal - begin).max(left);
                left
            });
            distance.left += left.unwrap_or_default();
            distance.unmeasured += usize::from(left.is_none());
            let state = partition["state"].as_str().unwrap_or("unknown");
            if (left > Some(0) || partition["position"].is_null()) && !MOVING.contains(&state) {
                distance.stopped = Some(match state {
                    "refused" | "unauthorized" => format!(
                        "{topic}:{number} is {state}. If you have just removed the cause, the partition resumes automatically, \
                         so run this command again in a moment"
                    ),
                    _ => format!("{topic}:{number} is {state}"),
                });
            }
        }
        distance
    }
}

pub(super) fn run(daemon: &DaemonArguments, output: Output, arguments: &Arguments) -> Result<(), Failure> {
    let (flow, timeout) = (arguments.flow.copying(daemon)?, arguments.timeout);
    let read = || -> Result<Vec<Value>, Failure> {
        let mut answer = daemon.call(&Request::get(&["v1", "flows", flow, "partitions"]))?.body;
        Ok(answer.get_mut("partitions").and_then(Value::as_array_mut).map(std::mem::take).unwrap_or_default())
    };
    // By the daemon's clock, which may differ from this machine's.
    let since_ms = read()?
        .iter()
        .filter_map(|partition| partition["lag_measured_at_ms"].as_i64())
        .max()
        .map_or(0, |at_ms| at_ms + 10);
    let (begun, mut goals, mut progress) = (Instant::now(), Goals::default(), Progress::new());
    let (worker_since_ms, mut pause, mut largest) = (time_of_worker(daemon)?, INTERVAL, 0);
    loop {
        std::thread::sleep(pause);
        let partitions = match read() {
            Err(failure) if failure.cause() == Some(Cause::Unreachable) => Vec::new(),
            other => other?,
        };
        pause = INTERVAL * (partitions.len() / PARTITIONS_PER_INTERVAL).clamp(1, MOST_INTERVALS) as u32;
        let Distance { total, left, unmeasured, stopped } = match worker_since_ms {
            None => goals.measure(&partitions, since_ms),
            Some(since_ms) => match daemon.read(&["v1", "flows", flow, "readiness"]) {
                Err(failure) if failure.cause() == Some(Cause::Unreachable) => {
                    Distance::of_workers(&Value::Null, since_ms)
                }
                other => Distance::of_workers(&other?, since_ms),
            },
        };
        largest = total.max(largest);
        let end = |result: &str| {
            let count = Some(partitions.len()).filter(|count| *count > 0 && worker_since_ms.is_none());
            show_end(
                output,
                [json!(flow), json!(result), json!(count), json!((unmeasured == 0).then_some(left))],
            )
        };
        let inactivity = (stopped.is_some() || unmeasured > 0).then(|| inactivity(daemon, flow));
        if let Some(stopped) = inactivity.flatten().or(stopped) {
            drop(progress);
            end("stopped")?;
            return Err(Failure::known(Cause::NotReady, format!("{flow} can't catch up, because {stopped}")));
        }
        if left == 0 && unmeasured == 0 {
            drop(progress);
            output::tell(&match worker_since_ms {
                None => format!("{flow} has caught up; partitions: {}", partitions.len()),
                Some(_) => format!("{flow} has caught up on all of its workers"),
            });
            return end("caught_up");
        }
        let detail = match unmeasured {
            0 => format!("{left} records to copy"),
            _ if worker_since_ms.is_some() => {
                "not all workers have reported their progress yet, which can take 20 s; `strait status` shows whether the flow has stopped".to_owned()
            }
            _ if partitions.is_empty() => "the flow has no partitions yet".to_owned(),
            _ => format!("at least {left} records to copy; partitions not measured yet: {unmeasured}"),
        };
        if let Some(limit) = timeout.filter(|limit| begun.elapsed() >= *limit) {
            drop(progress);
            end("timed_out")?;
            return Err(Failure::known(
                Cause::TimedOut,
                format!("{flow} has not caught up after {}: {detail}", humantime::format_duration(limit)),
            ));
        }
        progress.show((largest - left) as f64 / largest as f64, &detail);
    }
}

/// The time by the daemon's clock, if other workers may have shards of the flow.
fn time_of_worker(daemon: &DaemonArguments) -> Result<Option<i64>, Failure> {
    let is_alone = daemon.read(&["v1", "workers"]).is_ok_and(|answer| {
        answer["errors"].is_null() && answer["workers"].as_array().is_some_and(Vec::is_empty)
    });
    Ok(if is_alone { None } else { daemon.read(&["v1", "health"])?["evaluated_at_ms"].as_i64() })
}

/// The reason, if the flow rests because of a move.
fn inactivity(daemon: &DaemonArguments, flow: &str) -> Option<String> {
    let status = daemon.read(&["v1", "flows", flow]).ok()?;
    let target =
        status["target"].as_str().filter(|_| status["state"] == "paused" && !status["inactive"].is_null())?;
    Some(format!("clients work at its target {target}"))
}

/// Prints the result for programs. People read it on standard error.
fn show_end(output: Output, row: [Value; 4]) -> Result<(), Failure> {
    match output {
        Output::Table | Output::Wide => Ok(()),
        Output::Json | Output::Yaml => print_answer(output, &COLUMNS.all.iter().copied().zip(row).collect()),
        Output::Jsonl | Output::Csv => print(output, &COLUMNS, vec![row.into()]),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn workers_have_caught_up_when_all_that_may_be_missing_is_younger_than_the_wait() {
        for (case, measured_at_ms, seconds, records, level, expected) in [
            ("caught up", Some(15_000), 4.0, 9, "ok", (0, 0, false)),
            ("behind", Some(15_000), 40.0, 9, "ok", (9, 0, false)),
            ("measured before the wait", Some(9_000), 0.0, 0, "ok", (0, 1, false)),
            ("a report is missing", None, 4.0, 0, "warning", (0, 1, false)),
            ("stopped", Some(15_000), 40.0, 9, "failure", (9, 0, true)),
        ] {
            let readiness = json!({
                "evaluated_at_ms": 20_000,
                "loss": { "measured_at_ms": measured_at_ms, "seconds": seconds, "records": records },
                "checks": [{ "check": "partitions", "level": level, "found": "t-0 is refused" }],
            });
            let Distance { left, unmeasured, stopped, .. } = Distance::of_workers(&readiness, 10_000);
            assert_eq!((left, unmeasured, stopped.is_some()), expected, "{case}");
        }
    }

    #[test]
    fn the_goal_is_the_end_that_was_first_seen() {
        let mut goals = Goals::default();
        let mut at = |position: Option<i64>, end: i64, state: &str, at_ms: i64| {
            let partition = json!({ "topic": "t", "partition": 0, "position": position, "source_end": end, "state": state, "lag_measured_at_ms": at_ms });
            let Distance { total, left, unmeasured, stopped } = goals.measure(&[partition], 5);
            (total, left, unmeasured, stopped.is_some())
        };
        assert_eq!(at(None, 100, "waiting", 9), (0, 0, 1, false));
        assert_eq!(at(Some(20), 20, "running", 5), (0, 0, 1, false));
        assert_eq!(at(Some(20), 100, "running", 9), (80, 80, 0, false));
        assert_eq!(at(Some(60), 150, "refused", 9), (80, 40, 0, true));
        assert_eq!(at(Some(120), 200, "paused", 9), (80, 0, 0, false));
    }
}
