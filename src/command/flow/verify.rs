//! `strait flow verify`: both sides of a flow compared record by record.

use std::time::{Duration, Instant};

use serde_json::{Map, Value, json};

use super::choice::FlowChoice;
use super::limit::rate;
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
    if arguments.wait && other.pause.is_none() {
        let id = begun["id"].as_str().unwrap_or_default();
        return result(output, &arguments.wait_for(daemon, id)?);
    }
    if !arguments.scope.topic.is_empty() {
        wait_for_matches(daemon, flow, begun["id"].as_str().unwrap_or_default())?;
    }
    let listed = json!({ "verifications": [begun] });
    match output.is_whole() {
        true => show(output, &listed["verifications"][0], "", &VERIFICATION_COLUMNS),
        false => show(output, &listed, "verifications", &VERIFICATION_COLUMNS),
    }
}

/// A verification resolves its topics just after it has begun.
fn wait_for_matches(daemon: &DaemonArguments, flow: &str, id: &str) -> Result<(), Failure> {
    let begun = Instant::now();
    loop {
        let answer = details(daemon, flow, id)?;
        check_matches(&answer)?;
        if answer["partitions"] != 0 || answer["state"] != "running" || begun.elapsed() >= MATCHED_WITHIN {
            return Ok(());
        }
        std::thread::sleep(INTERVAL / 10);
    }
}

fn check_matches(answer: &Value) -> Result<(), Failure> {
    let unmatched: Vec<&str> =
        answer["unmatched_topics"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    if unmatched.is_empty() {
        return Ok(());
    }
    Err(Failure::known(
        Cause::NotFound,
        format!("--topic {} matches no topic that the flow copies", unmatched.join(", ")),
    ))
}

/// The mean of the partitions' fractions, because the size of a partition is unknown until its comparison begins.
fn fraction_done(answer: &Value) -> f64 {
    let number = |value: &Value| value.as_f64().unwrap_or_default();
    let partitions = answer["by_partition"].as_array().into_iter().flatten();
    let begun = partitions.map(|one| {
        (number(&one["source_records"]), number(&one["end"]["source"]) - number(&one["next"]["source"]))
    });
    let partly: f64 =
        begun.filter(|(_, left)| *left > 0.0).map(|(compared, left)| compared / (compared + left)).sum();
    (number(&answer["partitions_done"]) + partly) / number(&answer["partitions"])
}

fn change(daemon: &DaemonArguments, path: &[&str]) -> Result<Value, Failure> {
    daemon.call(&Request { method: "POST", ..Request::get(path) }).map(|answer| answer.body)
}

/// The id that is meant.
fn chosen(daemon: &DaemonArguments, flow: &str, id: &str) -> Result<String, Failure> {
    if id != NEWEST {
        return Ok(id.to_owned());
    }
    let answer = daemon.read(&["v1", "flows", flow, "verifications"])?;
    let newest = answer["verifications"][0]["id"].as_str().map(str::to_owned);
    newest.ok_or_else(|| Failure::known(Cause::NotFound, format!("flow {flow} has no verification")))
}

fn details(daemon: &DaemonArguments, flow: &str, id: &str) -> Result<Value, Failure> {
    daemon.call(&Request::get(&["v1", "flows", flow, "verifications", id])).map(|answer| answer.body)
}

/// Shows what was found. It succeeds only if everything that was asked for was compared and found equal.
fn result(output: Output, answer: &Value) -> Result<(), Failure> {
    show(output, answer, "differing_records", &DIFFERENCE_COLUMNS)?;
    let texts = |list: &Value| -> Vec<String> {
        list.as_array().into_iter().flatten().filter_map(Value::as_str).map(str::to_owned).collect()
    };
    for partition in answer["by_partition"].as_array().into_iter().flatten() {
        let name = format!("{}-{}", partition["topic"].as_str().unwrap_or_default(), partition["partition"]);
        if let Some(reason) = partition["reason"].as_str().filter(|reason| !reason.is_empty()) {
            output::tell(&format!("{name}: {reason}"));
        }
        for reason in texts(&partition["not_compared"]) {
            output::tell(&format!("{name} was not compared completely: {reason}"));
        }
    }
    let summary = summary(answer);
    if answer["state"] == "failed" {
        let error = answer["error"].as_str().unwrap_or_default();
        return Err(Failure::Failed(anyhow::Error::msg(format!("{summary}; it can't continue: {error}"))));
    }
    if let Err(unmatched) = check_matches(answer) {
        // Differences matter more to a script than a misspelled name.
        if answer["differences"] == 0 {
            output::tell(&summary);
            return Err(unmatched);
        }
        output::tell(&unmatched.message());
    }
    if answer["differences"] != 0 || answer["is_complete"] == false {
        return Err(Failure::known(Cause::NotReady, summary));
    }
    output::tell(&summary);
    Ok(())
}

/// One sentence that says what a verification covered and what it found.
fn summary(answer: &Value) -> String {
    let number = |name: &str| answer[name].as_u64().unwrap_or_default();
    let text = |name: &str| answer[name].as_str().unwrap_or_default();
    let state = match text("state") {
        "done" if answer["is_complete"] == false => "incomplete",
        state => state,
    };
    let waiting = match number("offsets_not_yet_copied") {
        0 => String::new(),
        count => format!("; the flow had not yet copied the newest {count} offsets"),
    };
    let partitions = answer["by_partition"].as_array().into_iter().flatten();
    let lost = match partitions.filter_map(|partition| partition["known_losses"].as_u64()).sum::<u64>() {
        0 => String::new(),
        count => format!("; the target lacks {count} records that `strait status losses` lists"),
    };
    format!(
        "verification {} is {state}: {} records compared, {} differ; {} of {} partitions were compared completely{lost}{waiting}",
        text("id"),
        number("records"),
        number("differences"),
        number("partitions_done").saturating_sub(number("partitions_incomplete")),
        number("partitions"),
    )
}

impl VerifyArguments {
    fn wait_for(&self, daemon: &DaemonArguments, id: &str) -> Result<Value, Failure> {
        let (begun, mut progress) = (Instant::now(), Progress::new());
        loop {
            let answer = match details(daemon, self.flow.copying(daemon)?, id) {
                // A daemon that starts again continues it.
                Err(failure) if failure.cause() == Some(Cause::Unreachable) => Value::Null,
                answer => answer?,
            };
            if ["done", "failed", "paused"].iter().any(|state| answer["state"] == *state) {
                return Ok(answer);
            }
            if let Some(limit) = self.timeout.filter(|limit| begun.elapsed() >= *limit) {
                let limit = humantime::format_duration(limit);
                let done = format!("{} of {} partitions", answer["partitions_done"], answer["partitions"]);
                let message = format!("verification {id} is not done after {limit}: {done}; it continues");
                return Err(Failure::known(Cause::TimedOut, message));
            }
            if !answer.is_null() {
                progress.show(
                    fraction_done(&answer),
                    &format!("{} records compared, {} differ", answer["records"], answer["differences"]),
                );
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
