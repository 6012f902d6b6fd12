//! `strait flow wait`: follows an initial copy, or a flow that catches up, to its end.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::choice::FlowChoice;
use crate::command::daemon::answers::failover::Readiness;
use crate::command::daemon::answers::flows::{Flow, HealthTime, Partition, PartitionList, Workers};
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
struct Goals(BTreeMap<(String, i32), (i64, i64)>);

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
    fn of_workers(readiness: &Readiness, since_ms: i64) -> Self {
        let Readiness { loss, evaluated_at_ms, .. } = readiness;
        let is_fresh = loss.measured_at_ms > Some(since_ms);
        if is_fresh
            && loss.seconds.is_some_and(|seconds| evaluated_at_ms - (seconds * 1_000.0) as i64 > since_ms)
        {
            return Self::default();
        }
        let left = loss.records.unwrap_or_default();
        let failed = readiness.failures().find(|check| check.check == "partitions");
        // A partition without a position leaves the loss unknown for good.
        let is_lasting = is_fresh || *evaluated_at_ms > since_ms + REPORT_DELAY_MS;
        let stopped = failed.filter(|_| is_lasting).map(|check| check.found.clone());
        Self { total: left, left, unmeasured: usize::from(!is_fresh || left == 0), stopped }
    }
}

impl Goals {
    fn measure(&mut self, partitions: &[Partition], since_ms: i64) -> Distance {
        let mut distance = Distance { unmeasured: usize::from(partitions.is_empty()), ..Distance::default() };
        for Partition { topic, partition: number, state, position, source_end, lag_measured_at_ms, .. } in
            partitions
        {
            // An end that was measured before the wait began may lack the newest records.
            let known = position.zip(*source_end).filter(|_| *lag_measured_at_ms > Some(since_ms));
            let left = known.map(|(position, end)| {
                let (begin, goal) = *self.0.entry((topic.clone(), *number)).or_insert((position, end));
                let left = (goal.min(end) - position).max(0);
                distance.total += (goal - begin).max(left);
                left
            });
            distance.left += left.unwrap_or_default();
            distance.unmeasured += usize::from(left.is_none());
            if (left > Some(0) || position.is_none()) && !MOVING.contains(&state.as_str()) {
                distance.stopped = Some(match state.as_str() {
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
    let path = ["v1", "flows", flow, "partitions"];
    let read = || daemon.call_as(&Request::get(&path)).map(|list: PartitionList| list.partitions);
    // By the daemon's clock, which may differ from this machine's.
    let since_ms = read()?
        .iter()
        .filter_map(|partition| partition.lag_measured_at_ms)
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
            Some(since_ms) => match daemon.read_as(&["v1", "flows", flow, "readiness"]) {
                Err(failure) if failure.cause() == Some(Cause::Unreachable) => {
                    Distance { unmeasured: 1, ..Distance::default() }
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
    let workers = daemon.read_as::<Workers>(&["v1", "workers"]);
    if workers.is_ok_and(|list| list.workers.is_empty() && list.errors.is_empty()) {
        return Ok(None);
    }
    Ok(Some(daemon.read_as::<HealthTime>(&["v1", "health"])?.evaluated_at_ms))
}

/// The reason, if the flow rests because of a move.
fn inactivity(daemon: &DaemonArguments, flow: &str) -> Option<String> {
    let Flow { state, target, inactive, .. } = daemon.read_as(&["v1", "flows", flow]).ok()?;
    (state == "paused" && inactive.is_some()).then(|| format!("clients work at its target {target}"))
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
    use crate::command::daemon::answers::parse;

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
                "flow": "a--b", "is_ready": false, "evaluated_at_ms": 20_000, "replay": [],
                "loss": { "measured_at_ms": measured_at_ms, "seconds": seconds, "records": records, "partitions": [] },
                "checks": [{ "check": "partitions", "level": level, "found": "t-0 is refused", "fix": "" }],
            });
            let Distance { left, unmeasured, stopped, .. } =
                Distance::of_workers(&parse(&readiness).expect(case), 10_000);
            assert_eq!((left, unmeasured, stopped.is_some()), expected, "{case}");
        }
    }

    #[test]
    fn the_goal_is_the_end_that_was_first_seen() {
        let mut goals = Goals::default();
        let mut at = |position: Option<i64>, end: i64, state: &str, at_ms: i64| {
            let partition = json!({ "topic": "t", "partition": 0, "position": position, "source_end": end, "state": state,
                "detail": "", "lag_measured_at_ms": at_ms });
            let Distance { total, left, unmeasured, stopped } =
                goals.measure(&[parse(&partition).expect("a partition")], 5);
            (total, left, unmeasured, stopped.is_some())
        };
        assert_eq!(at(None, 100, "waiting", 9), (0, 0, 1, false));
        assert_eq!(at(Some(20), 20, "running", 5), (0, 0, 1, false));
        assert_eq!(at(Some(20), 100, "running", 9), (80, 80, 0, false));
        assert_eq!(at(Some(60), 150, "refused", 9), (80, 40, 0, true));
        assert_eq!(at(Some(120), 200, "paused", 9), (80, 0, 0, false));
    }
}
