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
    let mut pause = INTERVAL;
    loop {
        std::thread::sleep(pause);
        let partitions = match read() {
            Err(failure) if failure.cause() == Some(Cause::Unreachable) => Vec::new(),
            other => other?,
        };
        pause = INTERVAL * (partitions.len() / PARTITIONS_PER_INTERVAL).clamp(1, MOST_INTERVALS) as u32;
        let Distance { total, left, unmeasured, stopped } = goals.measure(&partitions, since_ms);
        let end = |result: &str| {
            let count = Some(partitions.len()).filter(|count| *count > 0);
            show_end(
                output,
                [json!(flow), json!(result), json!(count), json!((unmeasured == 0).then_some(left))],
            )
        };
        let inactivity = (stopped.is_some() || partitions.is_empty()).then(|| inactivity(daemon, flow));
        if let Some(stopped) = inactivity.flatten().or(stopped) {
            drop(progress);
            end("stopped")?;
            return Err(Failure::known(Cause::NotReady, format!("{flow} can't catch up, because {stopped}")));
        }
        if left == 0 && unmeasured == 0 {
            drop(progress);
            let count = partitions.len();
            output::tell(&match workers_of(daemon, flow) {
                Some(0 | 1) => format!("{flow} has caught up; partitions: {count}"),
                _ => format!(
                    "this worker's part of {flow} has caught up; partitions: {count}. Ask the other workers about theirs"
                ),
            });
            return end("caught_up");
        }
        let detail = match unmeasured {
            0 => format!("{left} records to copy"),
            _ if partitions.is_empty() => {
                "the flow has no partitions yet, or other workers copy them".to_owned()
            }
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
        progress.show((total - left) as f64 / total as f64, &detail);
    }
}

/// How many workers have shards of the flow; 0 without a worker group, and `None` if any workers are unknown.
fn workers_of(daemon: &DaemonArguments, flow: &str) -> Option<usize> {
    let answer = daemon.read(&["v1", "workers"]).ok().filter(|answer| answer["errors"].is_null())?;
    let prefix = format!("{flow}#");
    let has_shard = |worker: &&Value| {
        let mut shards = worker["shares"].as_array().into_iter().flatten().filter_map(Value::as_str);
        worker["state"] == "rebalancing" || shards.any(|shard| shard.starts_with(&prefix))
    };
    Some(answer["workers"].as_array()?.iter().filter(has_shard).count())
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
