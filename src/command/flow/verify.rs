//! `strait flow verify`: both sides of a flow compared record by record.

use std::time::{Duration, Instant};

use serde_json::{Map, Value, json};

use super::choice::FlowChoice;
use super::limit::rate;
use crate::command::daemon::answers::verification::{PartitionVerification, Verification, VerificationList};
use crate::command::daemon::answers::{WithJson, parse};
use crate::command::daemon::{DaemonArguments, Request, show};
use crate::command::kafka::{Columns, Output, time};
use crate::progress::Progress;
use crate::{Cause, Failure, output};

/// Between looks with `--wait`.
const INTERVAL: Duration = Duration::from_secs(1);
/// Without `--wait`, how long the command waits to learn whether each `--topic` matches.
const MATCHED_WITHIN: Duration = Duration::from_secs(10);
/// Stands for the newest verification.
const NEWEST: &str = "newest";

#[derive(clap::Args)]
pub(super) struct VerifyArguments {
    #[command(flatten)]
    flow: FlowChoice,
    #[command(flatten)]
    scope: ScopeArguments,
    #[command(flatten)]
    other: Other,
    /// Wait until the verification ends, and show its progress. The exit code is 3 if records differ, or if some of the requested
    /// records could not be compared.
    #[arg(long)]
    wait: bool,
    /// With --wait: stop waiting after this time, and exit with code 7. The verification continues. Default: no limit.
    #[arg(long, value_name = "DURATION", requires = "wait", value_parser = humantime::parse_duration)]
    timeout: Option<Duration>,
}

#[derive(clap::Args)]
struct ScopeArguments {
    /// Verify only this source topic, by name or pattern; can be repeated. Default: all topics that the flow copies.
    #[arg(long, value_name = "TOPIC")]
    topic: Vec<String>,
    /// Compare only records from this time on, such as 2026-01-31T08:00:00Z.
    #[arg(long, value_name = "TIME", value_parser = time)]
    from: Option<i64>,
    /// Compare only records before this time.
    #[arg(long, value_name = "TIME", value_parser = time)]
    to: Option<i64>,
    /// Compare only this share of the records, such as 1% or 0.01.
    #[arg(long, value_name = "SHARE", value_parser = share)]
    sample: Option<f64>,
    /// With --sample: the random seed. The same seed selects the same records.
    #[arg(long, requires = "sample")]
    seed: Option<u32>,
    /// Read at most this many bytes per second from each cluster, such as 10MiB. Default: no limit, but replication has priority
    /// while the flow lags.
    #[arg(long, value_name = "BYTES", value_parser = rate)]
    limit: Option<u64>,
}

/// What is done instead of a new verification; without an id the newest one is meant.
#[derive(clap::Args)]
#[group(multiple = false, conflicts_with = "ScopeArguments")]
struct Other {
    /// List the flow's recent verifications (comparisons of the source and the target).
    #[arg(long)]
    list: bool,
    /// Show the results of a verification.
    #[arg(long, value_name = "ID", num_args = 0..=1, default_missing_value = NEWEST)]
    show: Option<String>,
    /// Pause a verification.
    #[arg(long, value_name = "ID", num_args = 0..=1, default_missing_value = NEWEST)]
    pause: Option<String>,
    /// Resume a paused or failed verification where it stopped.
    #[arg(long, value_name = "ID", num_args = 0..=1, default_missing_value = NEWEST)]
    resume: Option<String>,
}

const VERIFICATION_COLUMNS: Columns = Columns {
    all: &[
        "id",
        "state",
        "started_at_ms",
        "ended_at_ms",
        "partitions",
        "partitions_done",
        "partitions_not_comparable",
        "records",
        "bytes",
        "differences",
        "author",
        "error",
        "partitions_incomplete",
        "is_complete",
    ],
    table: &[
        "id",
        "state",
        "partitions",
        "partitions_done",
        "records",
        "differences",
        "is_complete",
        "error",
    ],
};
const DIFFERENCE_COLUMNS: Columns = Columns {
    all: &["topic", "partition", "remote_topic", "kind", "source_offset", "target_offset", "records"],
    table: &["topic", "partition", "kind", "source_offset", "target_offset", "records"],
};

pub(super) fn run(
    daemon: &DaemonArguments,
    output: Output,
    arguments: &VerifyArguments,
) -> Result<(), Failure> {
    let (flow, other) = (arguments.flow.copying(daemon)?, &arguments.other);
    if other.list {
        let answer = daemon.read(&["v1", "flows", flow, "verifications"])?;
        return show(output, &answer, "verifications", &VERIFICATION_COLUMNS);
    }
    if let Some(id) = &other.show {
        let id = chosen(daemon, flow, id)?;
        return result(output, &details(daemon, flow, &id)?);
    }
    let begun = match (&other.pause, &other.resume) {
        (Some(id), _) => {
            change(daemon, &["v1", "flows", flow, "verifications", &chosen(daemon, flow, id)?, "pause"])?
        }
        (_, Some(id)) => {
            change(daemon, &["v1", "flows", flow, "verifications", &chosen(daemon, flow, id)?, "resume"])?
        }
        _ => {
            let (path, scope) = (["v1", "flows", flow, "verify"], arguments.scope.body());
            let request = Request { method: "POST", body: Some(&scope), ..Request::get(&path) };
            daemon.call(&request)?.body
        }
    };
    let Verification { id, .. } = parse(&begun)?;
    if arguments.wait && other.pause.is_none() {
        return result(output, &arguments.wait_for(daemon, &id)?);
    }
    if !arguments.scope.topic.is_empty() {
        wait_for_matches(daemon, flow, &id)?;
    }
    let shown = if output.is_whole() { begun } else { json!({ "verifications": [begun] }) };
    show(output, &shown, "verifications", &VERIFICATION_COLUMNS)
}

/// A verification resolves its topics just after it has begun.
fn wait_for_matches(daemon: &DaemonArguments, flow: &str, id: &str) -> Result<(), Failure> {
    let begun = Instant::now();
    loop {
        let answer = details(daemon, flow, id)?;
        check_matches(&answer)?;
        if answer.partitions != 0 || answer.state != "running" || begun.elapsed() >= MATCHED_WITHIN {
            return Ok(());
        }
        std::thread::sleep(INTERVAL / 10);
    }
}

fn check_matches(answer: &Verification) -> Result<(), Failure> {
    let unmatched = &answer.unmatched_topics;
    if unmatched.is_empty() {
        return Ok(());
    }
    Err(Failure::known(
        Cause::NotFound,
        format!("--topic {} matches no topic that the flow copies", unmatched.join(", ")),
    ))
}

/// The mean of the partitions' fractions, because the size of a partition is unknown until its comparison begins.
fn fraction_done(answer: &Verification) -> f64 {
    let fraction = |one: &PartitionVerification| {
        let (compared, left) = (one.source_records as f64, (one.end?.source - one.next?.source) as f64);
        (left > 0.0).then(|| compared / (compared + left))
    };
    let partly: f64 = answer.by_partition.iter().filter_map(fraction).sum();
    (answer.partitions_done as f64 + partly) / answer.partitions as f64
}

fn change(daemon: &DaemonArguments, path: &[&str]) -> Result<Value, Failure> {
    daemon.call(&Request { method: "POST", ..Request::get(path) }).map(|answer| answer.body)
}

/// The id that is meant.
fn chosen(daemon: &DaemonArguments, flow: &str, id: &str) -> Result<String, Failure> {
    if id != NEWEST {
        return Ok(id.to_owned());
    }
    let list: VerificationList = daemon.read_as(&["v1", "flows", flow, "verifications"])?;
    let newest = list.verifications.into_iter().next().map(|newest| newest.id);
    newest.ok_or_else(|| Failure::known(Cause::NotFound, format!("flow {flow} has no verification")))
}

fn details(daemon: &DaemonArguments, flow: &str, id: &str) -> Result<WithJson<Verification>, Failure> {
    daemon.call_as(&Request::get(&["v1", "flows", flow, "verifications", id]))
}

/// Shows what was found. It succeeds only if everything that was asked for was compared and found equal.
fn result(output: Output, answer: &WithJson<Verification>) -> Result<(), Failure> {
    show(output, &answer.json, "differing_records", &DIFFERENCE_COLUMNS)?;
    for PartitionVerification { topic, partition, reason, not_compared, .. } in &answer.by_partition {
        if !reason.is_empty() {
            output::tell(&format!("{topic}-{partition}: {reason}"));
        }
        for reason in not_compared {
            output::tell(&format!("{topic}-{partition} was not compared completely: {reason}"));
        }
    }
    let summary = summary(answer);
    if answer.state == "failed" {
        let error = &answer.error;
        return Err(Failure::Failed(anyhow::Error::msg(format!("{summary}; it can't continue: {error}"))));
    }
    if let Err(unmatched) = check_matches(answer) {
        // Differences matter more to a script than a misspelled name.
        if answer.differences == 0 {
            output::tell(&summary);
            return Err(unmatched);
        }
        output::tell(&unmatched.message());
    }
    if answer.differences != 0 || !answer.is_complete {
        return Err(Failure::known(Cause::NotReady, summary));
    }
    if answer.state != "done" {
        return Err(Failure::known(Cause::Unknown, summary));
    }
    output::tell(&summary);
    Ok(())
}

/// One sentence that says what a verification covered and what it found.
fn summary(answer: &Verification) -> String {
    let Verification { id, records, differences, partitions, partitions_done, .. } = answer;
    let state = match answer.state.as_str() {
        "done" if !answer.is_complete => "incomplete",
        state => state,
    };
    let compared = partitions_done.saturating_sub(answer.partitions_incomplete);
    let waiting = match answer.offsets_not_yet_copied {
        0 => String::new(),
        count => format!("; the flow had not yet copied the newest {count} offsets"),
    };
    let lost = match answer.by_partition.iter().map(|partition| partition.known_losses).sum::<u64>() {
        0 => String::new(),
        count => format!(
            "; the target lacks {count} records whose loss is accepted, as `strait status losses` shows"
        ),
    };
    format!(
        "verification {id} is {state}: {records} records compared, {differences} differ; {compared} of {partitions} partitions were \
         compared completely{lost}{waiting}"
    )
}

impl VerifyArguments {
    fn wait_for(&self, daemon: &DaemonArguments, id: &str) -> Result<WithJson<Verification>, Failure> {
        let (begun, mut progress) = (Instant::now(), Progress::new());
        loop {
            let done = match details(daemon, self.flow.copying(daemon)?, id) {
                Ok(answer) if ["done", "failed", "paused"].contains(&answer.state.as_str()) => {
                    return Ok(answer);
                }
                Ok(answer) => {
                    let detail =
                        format!("{} records compared, {} differ", answer.records, answer.differences);
                    progress.show(fraction_done(&answer), &detail);
                    format!("{} of {} partitions", answer.partitions_done, answer.partitions)
                }
                // A daemon that starts again continues it.
                Err(failure) if failure.cause() == Some(Cause::Unreachable) => {
                    "its progress is unknown".to_owned()
                }
                Err(failure) => return Err(failure),
            };
            if let Some(limit) = self.timeout.filter(|limit| begun.elapsed() >= *limit) {
                let limit = humantime::format_duration(limit);
                let message = format!("verification {id} is not done after {limit}: {done}; it continues");
                return Err(Failure::known(Cause::TimedOut, message));
            }
            std::thread::sleep(INTERVAL);
        }
    }
}

impl ScopeArguments {
    fn body(&self) -> Value {
        let mut body = Map::new();
        let mut put =
            |key: &str, value: Option<Value>| body.extend(value.map(|value| (key.to_owned(), value)));
        put("topics", (!self.topic.is_empty()).then(|| json!(self.topic)));
        put("from_ms", self.from.map(Value::from));
        put("to_ms", self.to.map(Value::from));
        put("sample", self.sample.map(Value::from));
        put("seed", self.seed.map(Value::from));
        put("max_bytes_per_second", self.limit.map(Value::from));
        Value::Object(body)
    }
}

fn share(text: &str) -> Result<f64, String> {
    let (number, parts) = text.strip_suffix('%').map_or((text, 1.0), |number| (number, 100.0));
    let share = number.trim().parse::<f64>().ok().map(|number| number / parts);
    let allowed = "expected a fraction above 0 and at most 1, such as 0.01 or 1%";
    share.filter(|share| *share > 0.0 && *share <= 1.0).ok_or_else(|| allowed.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_share_is_a_number_or_a_percentage() {
        for (text, expected) in
            [("0.01", Some(0.01)), ("1%", Some(0.01)), ("100 %", Some(1.0)), ("1", Some(1.0))]
        {
            assert_eq!(share(text).ok(), expected, "{text}");
        }
        for wrong in ["", "0", "2", "-1%", "101%", "NaN", "half"] {
            share(wrong).expect_err(wrong);
        }
    }
}
