//! `strait flow wait`: follows an initial copy, or a flow that catches up, to its end.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::choice::FlowChoice;
use crate::command::daemon::answers::failover::Readiness;
use crate::command::daemon::answers::flows::{
    Flow, HealthTime, Partition, PartitionList, TopicList, TopicNotCopied, Workers,
};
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
#[command(
    after_help = "The exit code is 3 if a partition that is behind is paused or stopped, or if a topic cannot be copied."
)]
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
    /// The source may have had further partitions when the wait began.
    may_lack_topics: bool,
    /// A partition that is behind and does not move.
    stopped: Option<String>,
}

/// A worker lists only its own partitions, but its readiness covers all.
#[derive(Default)]
struct WorkersGoal {
    /// When readiness first covered all topics. A partition that was found during the wait counts its lag from then at the latest.
    all_found_at_ms: Option<i64>,
}

impl WorkersGoal {
    /// Workers have caught up once nothing is missing, or the oldest record that may be missing is younger than the wait.
    fn measure(&mut self, readiness: &Readiness, since_ms: i64) -> Distance {
        let Readiness { loss, evaluated_at_ms, .. } = readiness;
        let may_lack_topics = loss.topics_listed_at_ms <= Some(since_ms);
        let is_fresh = loss.measured_at_ms > Some(since_ms);
        if !may_lack_topics {
            let found_at_ms = *self.all_found_at_ms.get_or_insert(*evaluated_at_ms);
            let is_young = |seconds: f64| evaluated_at_ms - (seconds * 1_000.0) as i64 > found_at_ms;
            if is_fresh && (loss.records == Some(0) || loss.seconds.is_some_and(is_young)) {
                return Distance::default();
            }
        }
        let left = loss.records.unwrap_or_default();
        let is_late = *evaluated_at_ms > since_ms + REPORT_DELAY_MS;
        // A partition without a position leaves the loss unknown for good.
        let failed = readiness.failures().find(|check| match check.check.as_str() {
            "partitions" => is_fresh || is_late,
            "remote_topics" => may_lack_topics && is_late && check.found.contains("is not copied"),
            _ => false,
        });
        let stopped = failed.map(|check| check.found.clone());
        Distance {
            total: left,
            left,
            unmeasured: usize::from(!is_fresh || left == 0),
            may_lack_topics,
            stopped,
        }
    }
}

impl Goals {
    fn measure(&mut self, list: &PartitionList, since_ms: i64) -> Distance {
        let PartitionList { partitions, topics_listed_at_ms } = list;
        let mut distance = Distance {
            unmeasured: usize::from(partitions.is_empty()),
            may_lack_topics: *topics_listed_at_ms <= Some(since_ms),
            ..Distance::default()
        };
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
    until_caught_up(daemon, output, arguments.flow.copying(daemon)?, arguments.timeout)
}

pub(super) fn until_caught_up(
    daemon: &DaemonArguments,
    output: Output,
    flow: &str,
    timeout: Option<Duration>,
) -> Result<(), Failure> {
    let path = ["v1", "flows", flow, "partitions"];
    let read = || daemon.call_as::<PartitionList>(&Request::get(&path));
    // This fails at once if there is no such flow, or no daemon.
    read()?;
    // By the daemon's clock, which may differ from this machine's.
    let since_ms = daemon.read_as::<HealthTime>(&["v1", "health"])?.evaluated_at_ms;
    let (begun, mut goals, mut progress) = (Instant::now(), Goals::default(), Progress::new());
    let (mut workers, mut pause, mut largest) = (has_workers(daemon).then(WorkersGoal::default), INTERVAL, 0);
    loop {
        std::thread::sleep(pause);
        let list = match read() {
            Err(failure) if failure.cause() == Some(Cause::Unreachable) => PartitionList::default(),
            other => other?,
        };
        let partitions = &list.partitions;
        pause = INTERVAL * (partitions.len() / PARTITIONS_PER_INTERVAL).clamp(1, MOST_INTERVALS) as u32;
        let Distance { total, left, unmeasured, may_lack_topics, mut stopped } = match &mut workers {
            None => goals.measure(&list, since_ms),
            Some(goal) => match daemon.read_as(&["v1", "flows", flow, "readiness"]) {
                Err(failure) if failure.cause() == Some(Cause::Unreachable) => {
                    Distance { unmeasured: 1, ..Distance::default() }
                }
                other => goal.measure(&other?, since_ms),
            },
        };
        if left == 0 && stopped.is_none() {
            stopped = topic_without_copy(daemon, flow);
        }
        let is_known = unmeasured == 0 && !may_lack_topics;
        largest = total.max(largest);
        let end = |result: &str| {
            let count = Some(partitions.len()).filter(|count| *count > 0 && workers.is_none());
            show_end(output, [json!(flow), json!(result), json!(count), json!(is_known.then_some(left))])
        };
        let inactivity = (stopped.is_some() || !is_known).then(|| inactivity(daemon, flow));
        if let Some(stopped) = inactivity.flatten().or(stopped) {
            drop(progress);
            end("stopped")?;
            return Err(Failure::known(Cause::NotReady, format!("{flow} can't catch up, because {stopped}")));
        }
        if left == 0 && is_known {
            drop(progress);
            output::tell(&match workers {
                None => format!("{flow} has caught up; partitions: {}", partitions.len()),
                Some(_) => format!("{flow} has caught up on all of its workers"),
            });
            return end("caught_up");
        }
        let detail = match unmeasured {
            0 if may_lack_topics => format!("at least {left} records to copy; the flow may not have found all new topics yet"),
            0 => format!("{left} records to copy"),
            _ if workers.is_some() => {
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

/// Whether other workers may have shards of the flow.
pub(super) fn has_workers(daemon: &DaemonArguments) -> bool {
    let workers = daemon.read_as::<Workers>(&["v1", "workers"]);
    !workers.is_ok_and(|list| list.workers.is_empty() && list.errors.is_empty())
}

/// The reason, if the flow selects a topic that is not copied until somebody acts.
fn topic_without_copy(daemon: &DaemonArguments, flow: &str) -> Option<String> {
    let path = ["v1", "flows", flow, "topics"];
    ["conflict", "refused"].into_iter().find_map(|state| {
        let list: TopicList =
            daemon.call_as(&Request { query: vec![("state", state)], ..Request::get(&path) }).ok()?;
        let TopicNotCopied { topic, reason, .. } = list.not_copied.first()?;
        Some(format!("{topic} is not copied: {reason}"))
    })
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
        // The wait began at 10 s. The last two columns say when the topics were listed, and since when readiness has covered them.
        for (case, measured_at_ms, seconds, records, level, expected, listed_at_ms, all_found_at_ms) in [
            ("caught up", Some(15_000), 4.0, 9, "ok", (0, 0, false), 11_000, Some(12_000)),
            ("idle", Some(15_000), 4.0, 0, "ok", (0, 0, false), 11_000, None),
            ("behind", Some(15_000), 40.0, 9, "ok", (9, 0, false), 11_000, Some(12_000)),
            ("behind in a new topic", Some(15_000), 4.0, 9, "ok", (9, 0, false), 11_000, None),
            ("listed before the wait", Some(15_000), 0.0, 0, "ok", (0, 1, false), 9_000, None),
            ("measured before the wait", Some(9_000), 0.0, 0, "ok", (0, 1, false), 11_000, None),
            ("a report is missing", None, 4.0, 0, "warning", (0, 1, false), 11_000, None),
            ("stopped", Some(15_000), 40.0, 9, "failure", (9, 0, true), 11_000, None),
        ] {
            let readiness = json!({
                "flow": "a--b", "is_ready": false, "evaluated_at_ms": 20_000, "replay": [],
                "loss": { "measured_at_ms": measured_at_ms, "topics_listed_at_ms": listed_at_ms, "seconds": seconds, "records": records,
                    "partitions": [] },
                "checks": [{ "check": "partitions", "level": level, "found": "t-0 is refused", "fix": "" }],
            });
            let Distance { left, unmeasured, stopped, .. } =
                WorkersGoal { all_found_at_ms }.measure(&parse(&readiness).expect(case), 10_000);
            assert_eq!((left, unmeasured, stopped.is_some()), expected, "{case}");
        }
    }

    #[test]
    fn the_goal_is_the_end_that_was_first_seen() {
        let mut goals = Goals::default();
        let mut at = |position: Option<i64>, end: i64, state: &str, at_ms: i64| {
            let partition = json!({ "topic": "t", "partition": 0, "position": position, "source_end": end, "state": state,
                "detail": "", "lag_measured_at_ms": at_ms });
            let Distance { total, left, unmeasured, stopped, .. } =
                goals.measure(&parse(&json!({ "partitions": [partition] })).expect("a list"), 5);
            (total, left, unmeasured, stopped.is_some())
        };
        assert_eq!(at(None, 100, "waiting", 9), (0, 0, 1, false));
        assert_eq!(at(Some(20), 20, "running", 5), (0, 0, 1, false));
        assert_eq!(at(Some(20), 100, "running", 9), (80, 80, 0, false));
        assert_eq!(at(Some(60), 150, "refused", 9), (80, 40, 0, true));
        assert_eq!(at(Some(120), 200, "paused", 9), (80, 0, 0, false));
    }
}
