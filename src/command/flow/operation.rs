//! Operations that move clients, drills, and what became of them.

use std::io::{self, IsTerminal};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::choice::FlowChoice;
use crate::command::daemon::answers::failover::{ActiveSide, Drill, Operation, Plan, Report, Started, Step};
use crate::command::daemon::answers::{WithJson, parse};
use crate::command::daemon::{ChangeArguments, DaemonArguments, Request, rows_of, show};
use crate::command::kafka::{Columns, Output, print, print_answer};
use crate::{Cause, Failure, output};

const DRILL_MODES: [&str; 5] = ["rehearse", "isolate", "switchover", "failover", "failback"];
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Before the first line about what a step waits for, and between two of them: most waits end at once, and figures change all the time.
const WAITS_INTERVAL: Duration = Duration::from_secs(3);
/// How long a command follows an operation whose daemon does not answer. That leaves time for a restart.
const SILENCE_LIMIT: Duration = Duration::from_secs(300);
const STEP_COLUMNS: Columns = Columns {
    all: &["step", "started_at_ms", "ended_at_ms", "found", "has_changed", "is_undone"],
    table: &["step", "found"],
};
pub(super) const TOPIC_COLUMNS: Columns = Columns::few(&["source", "target"]);

/// An operation that is told something.
#[derive(clap::Args)]
pub(super) struct Told {
    #[command(flatten)]
    flow: FlowChoice,
    #[command(flatten)]
    change: ChangeArguments,
}

/// An operation that is asked for.
#[derive(clap::Args)]
pub(super) struct Begun {
    #[command(flatten)]
    flow: FlowChoice,
    #[command(flatten)]
    how: OperationArguments,
}

/// How an operation is carried out.
#[derive(clap::Args)]
pub(super) struct OperationArguments {
    #[command(flatten)]
    pub(super) change: ChangeArguments,
    /// Do not ask for confirmation.
    #[arg(long)]
    pub(super) yes: bool,
    /// Start even if a failover readiness check has failed. With `reverse`, also accept a rebuilt source cluster whose topics are
    /// not empty.
    #[arg(long)]
    force: bool,
    /// Do not create ACLs that deny writes on the cluster that clients leave. You must then stop the producers yourself.
    #[arg(long)]
    no_deny_writes: bool,
    /// When to disconnect clients from the old cluster and make them bootstrap again. This works only if that cluster runs
    /// `strait broker`. With `always`, it happens even while consumer groups are active, so consumers may miss or reread records.
    #[arg(long, value_name = "WHEN", default_value = "after_groups", value_parser = ["never", "after_groups", "always"])]
    send_clients_away: String,
    /// Treat the producers as stopped once no record has been written for this long.
    #[arg(long = "quiet-for", value_name = "DURATION", value_parser = humantime::parse_duration)]
    quiet: Option<Duration>,
    /// How long a step of the operation may run without progress. After this time, Strait aborts the operation, or skips the step
    /// if clients may already have moved.
    #[arg(long, value_name = "DURATION", value_parser = humantime::parse_duration)]
    step_timeout: Option<Duration>,
    /// Return as soon as the operation has started.
    #[arg(long)]
    pub(super) no_wait: bool,
}

/// An operation that can move some topics only.
#[derive(clap::Args)]
pub(super) struct Moved {
    #[command(flatten)]
    pub(super) begun: Begun,
    /// Move only the clients of the source topics that match this pattern, including their consumer groups; can be repeated.
    #[arg(long, value_name = "PATTERN")]
    pub(super) topics: Vec<String>,
}

/// A drill that is asked for.
#[derive(clap::Args)]
pub(super) struct DrillArguments {
    #[command(flatten)]
    begun: Begun,
    /// The kind of drill. `rehearse` runs checks and sends test records, and `isolate` also pauses replication for a while. The
    /// other modes move real clients to the other cluster. Default: rehearse.
    #[arg(value_parser = DRILL_MODES)]
    mode: Option<String>,
    /// How long an `isolate` drill pauses replication. Default: 2m.
    #[arg(long = "for", value_name = "DURATION", value_parser = humantime::parse_duration)]
    isolate_for: Option<Duration>,
    /// In a `failback` drill: what to do with records that the source accepted before the failover and Strait had not yet copied.
    #[arg(long, value_parser = ["drop", "export", "replay"])]
    unsent: Option<String>,
}

pub(super) fn show_latest(daemon: &DaemonArguments, output: Output, flow: &str) -> Result<(), Failure> {
    let operation: WithJson<Operation> = daemon.read_as(&["v1", "flows", flow, "operation"])?;
    output::tell(&summary(&operation));
    show_steps(output, &operation)
}

/// Shows the cluster that the clients of a flow, or of one topic, should use.
pub(super) fn show_active(
    daemon: &DaemonArguments,
    output: Output,
    flow: &str,
    topic: Option<&String>,
) -> Result<(), Failure> {
    let (path, query) =
        (["v1", "flows", flow, "active"], topic.iter().map(|topic| ("topic", topic.as_str())).collect());
    let active: WithJson<ActiveSide> = daemon.call_as(&Request { query, ..Request::get(&path) })?;
    tell_list("the clients of these topics have moved to the other cluster", &active.moved_topics);
    if active.split_brain_at_ms.is_some() {
        output::tell(
            "warning: applications have written at the cluster that clients left; the daemon's log names the partitions",
        );
    }
    print_row(output, &active.json, &["side", "groups_side", "cluster", "bootstrap"])
}

/// Text for people, or all of it.
pub(super) fn show_report(daemon: &DaemonArguments, output: Output, path: &[&str]) -> Result<(), Failure> {
    if output.is_whole() {
        return print_answer(output, &daemon.read(path)?);
    }
    let request = Request { query: vec![("format", "markdown")], ..Request::get(path) };
    let markdown = daemon.call_text(&request)?;
    Ok(output::print(&if io::stdout().is_terminal() { without_escapes(&markdown) } else { markdown })?)
}

/// A terminal does not render Markdown, so the backslashes that protect names would only be in the way.
fn without_escapes(markdown: &str) -> String {
    let mut letters = markdown.chars();
    std::iter::from_fn(|| {
        letters.next().and_then(|letter| if letter == '\\' { letters.next() } else { Some(letter) })
    })
    .collect()
}

fn print_row(output: Output, answer: &Value, columns: &'static [&'static str]) -> Result<(), Failure> {
    if output.is_whole() {
        return print_answer(output, answer);
    }
    let row = columns.iter().map(|column| answer[*column].clone()).collect();
    print(output, &Columns::few(columns), vec![row])
}

fn show_steps(output: Output, operation: &WithJson<Operation>) -> Result<(), Failure> {
    show(output, &operation.json, "steps", &STEP_COLUMNS)
}

/// One line about an operation.
pub(super) fn summary(Operation { kind, flow, state, waits_for, aborted_because, .. }: &Operation) -> String {
    // The reason for an abort already says what it had waited for.
    let waits = if waits_for.is_empty() || state == "aborted" {
        String::new()
    } else {
        format!(", waits: {waits_for}")
    };
    let because = aborted_because.as_ref().map_or_else(String::new, |because| format!(": {because}"));
    format!("{kind} of {flow} is {state}{because}{waits}")
}

impl Told {
    pub(super) fn run(&self, daemon: &DaemonArguments, output: Output, verb: &str) -> Result<(), Failure> {
        let path = ["v1", "flows", self.flow.last_moved(daemon)?, "operation", verb];
        let request = Request { method: "POST", ..Request::get(&path) };
        let operation: WithJson<Operation> = parse(&self.change.begin(daemon, request, false)?)?;
        output::tell(&summary(&operation));
        if verb == "abort" && operation.state == "running" {
            output::tell(
                "an abort takes the steps back in the background; `strait failover report` has its result when it has ended",
            );
        }
        show_steps(output, &operation)
    }
}

impl Begun {
    /// A reverse and a failback belong to the flow that clients have left.
    fn flow_for(&self, daemon: &DaemonArguments, kind: &str) -> Result<&str, Failure> {
        match kind {
            "reverse" | "failback" => self.flow.last_moved(daemon),
            _ => self.flow.unmoved(daemon),
        }
    }

    pub(super) fn run(
        &self,
        daemon: &DaemonArguments,
        output: Output,
        verb: &str,
        topics: &[String],
    ) -> Result<(), Failure> {
        let (flow, mut body) = (self.flow_for(daemon, verb)?, self.how.options(None));
        if !topics.is_empty() {
            body["topics"] = json!(topics);
        }
        let Some(operation) = self.operate(daemon, output, flow, (verb, verb), &body)? else { return Ok(()) };
        // Somebody at a terminal has just watched the steps.
        let has_seen_steps = !self.how.no_wait && output == Output::Table && io::stdout().is_terminal();
        if !has_seen_steps {
            show_steps(output, &operation)?;
        }
        tell_state(&operation)?;
        if operation.state != "done" {
            return Ok(());
        }
        if topics.is_empty() && verb != "reverse" {
            tell_active_cluster(daemon, flow);
        }
        tell_result(flow, &daemon.read_as(&["v1", "flows", flow, "reports", &operation.id])?)
    }

    /// Asks whether to do `what`, posts to the flow's `route`, and follows the operation. A dry run shows the plan, and gives none.
    fn operate(
        &self,
        daemon: &DaemonArguments,
        output: Output,
        flow: &str,
        (what, route): (&str, &str),
        body: &Value,
    ) -> Result<Option<WithJson<Operation>>, Failure> {
        let path = ["v1", "flows", flow, route];
        let request = || Request { method: "POST", body: Some(body), ..Request::get(&path) };
        if self.how.change.is_dry() {
            return show_plan(output, &self.how.change.begin(daemon, request(), true)?).map(|()| None);
        }
        let planned = || {
            let plan = self.how.change.begin(daemon, request(), true)?;
            tell_warnings(&parse(&plan)?);
            Ok((&TOPIC_COLUMNS, rows_of(&plan, "topics", &TOPIC_COLUMNS)))
        };
        self.how.change.confirmed(self.how.yes, &format!("{what} flow {flow}"), &planned)?;
        let operation = parse(&self.how.change.begin(daemon, request(), false)?)?;
        if self.how.no_wait {
            Ok(Some(operation))
        } else {
            follow(daemon, flow, operation, tell_step).map(Some)
        }
    }
}

impl OperationArguments {
    pub(super) fn options(&self, unsent: Option<&str>) -> Value {
        let mut options = json!({ "force": self.force, "deny_writes": !self.no_deny_writes });
        options["send_clients_away"] = json!(self.send_clients_away);
        for (key, duration) in [("quiet_ms", &self.quiet), ("step_timeout_ms", &self.step_timeout)] {
            if let Some(duration) = duration {
                options[key] = json!(ms(duration));
            }
        }
        if let Some(unsent) = unsent {
            options["unsent"] = json!(unsent);
        }
        options
    }
}

fn ms(duration: &Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

impl DrillArguments {
    pub(super) fn run(mut self, daemon: &DaemonArguments, output: Output) -> Result<(), Failure> {
        let mode = self.mode.or_else(|| self.begun.flow.take_other_word());
        let mode = mode.as_deref().unwrap_or("rehearse");
        if !DRILL_MODES.contains(&mode) {
            return Err(Failure::WrongInput(format!(
                "error: {mode}: expected a flow, or one of {}",
                DRILL_MODES.join(", ")
            )));
        }
        let flow = self.begun.flow_for(daemon, mode)?;
        let (begun, isolate_ms) = (&self.begun, self.isolate_for.as_ref().map(ms));
        let options = begun.how.options(self.unsent.as_deref());
        let body = json!({ "mode": mode, "isolate_ms": isolate_ms, "options": options });
        if !["rehearse", "isolate"].contains(&mode) {
            return match begun.operate(daemon, output, flow, ("move the clients of", "drills"), &body)? {
                Some(operation) if operation.ended_at_ms.is_none() => {
                    show_steps(output, &operation)?;
                    tell_state(&operation)
                }
                Some(operation) => show_drill(daemon, output, flow, &operation.json),
                None => Ok(()),
            };
        }
        let path = ["v1", "flows", flow, "drills"];
        let request = Request { method: "POST", body: Some(&body), ..Request::get(&path) };
        if begun.how.no_wait && !begun.how.change.is_dry() {
            begun.how.change.begin(daemon, request, false)?;
            output::tell(&format!(
                "the drill has begun; `strait failover report {flow} --drill` shows its report afterwards"
            ));
            return Ok(());
        }
        show_drill(daemon, output, flow, &begun.how.change.call(daemon, request, false)?)
    }
}

/// Shows the report of a drill that has ended, and fails if it did. The answer to a dry run has no id.
fn show_drill(daemon: &DaemonArguments, output: Output, flow: &str, answer: &Value) -> Result<(), Failure> {
    let Started { id: Some(id), .. } = parse(answer)? else {
        output::tell("the drill would begin; it moves no client");
        return Ok(());
    };
    let path = ["v1", "flows", flow, "drills", &id];
    show_report(daemon, output, &path)?;
    match daemon.read_as::<Drill>(&path)?.steps.iter().any(|step| !step.has_passed) {
        true => Err(Failure::known(Cause::NotReady, "the failover drill has failed".to_owned())),
        false => Ok(()),
    }
}

/// Says where clients have to go. The operation has succeeded even if that cannot be read.
fn tell_active_cluster(daemon: &DaemonArguments, flow: &str) {
    if let Ok(ActiveSide { cluster: Some(cluster), .. }) = daemon.read_as(&["v1", "flows", flow, "active"]) {
        output::tell(&format!("Clients must now use {cluster}."));
    }
}

/// Fails if the operation was aborted.
fn tell_state(operation: &Operation) -> Result<(), Failure> {
    output::tell(&summary(operation));
    match operation.state.as_str() {
        "aborted" => Err(Failure::known(Cause::Conflict, format!("{} was aborted", operation.kind))),
        _ => Ok(()),
    }
}

/// Says how an operation has ended, and fails unless it has passed.
pub(super) fn tell_result(flow: &str, report: &Report) -> Result<(), Failure> {
    tell_list(
        "warning: the state of these Kafka Streams applications may now be wrong, as `strait failover report` explains",
        &report.streams_applications,
    );
    let result = &report.result;
    if result == "passed" {
        output::tell("result: passed");
        return Ok(());
    }
    for gap in &report.findings.gaps {
        output::tell(&format!("not done or not confirmed: {gap}"));
    }
    Err(Failure::known(
        Cause::NotReady,
        format!(
            "the operation has ended with the result `{result}`; `strait failover report {flow}` says why"
        ),
    ))
}

fn tell_list(what: &str, names: &[String]) {
    if !names.is_empty() {
        output::tell(&format!("{what}: {}", names.join(", ")));
    }
}

/// Says what somebody has to know before confirming an operation.
pub(super) fn tell_warnings(plan: &Plan) {
    if let Some(seconds) = plan.pause_ms.map(|pause_ms| f64::from(pause_ms) / 1_000.0) {
        output::tell(&format!(
            "the gateway's clients wait for about {seconds:.1} s, and until their open transactions have ended"
        ));
    }
    for warning in &plan.warnings {
        output::tell(&format!("warning: {warning}"));
    }
    tell_list(
        "warning: these groups also read topics that do not move, so they would have to run on both clusters",
        &plan.split_groups,
    );
    output::tell(match plan.way_back.as_deref() {
        Some("two_way") => {
            "the clusters replicate in both directions: producers use the SOURCE name on both \
             clusters, and consumers read both names at the cluster to which they move:"
        }
        _ => {
            "clients use the topic name of the cluster that they are connected to; what they write \
             at the target is replicated back to the source's topic:"
        }
    });
}

pub(super) fn tell_step(step: &Step) {
    let given_up = if step.is_incomplete { " (given up)" } else { "" };
    output::tell(&format!("{}{given_up}: {}", step.step, step.found));
}

/// Passes each step on as it ends, and gives the operation once it has ended or waits for an approval.
pub(super) fn follow(
    daemon: &DaemonArguments,
    flow: &str,
    begun: WithJson<Operation>,
    mut on_step: impl FnMut(&Step),
) -> Result<WithJson<Operation>, Failure> {
    let id = begun.id.clone();
    let (mut told, mut waits, mut operation) = (0, String::new(), begun);
    let (mut quiet_until, mut silent_since) = (Instant::now() + WAITS_INTERVAL, None::<Instant>);
    let advice = format!(
        "The operation continues when that daemon returns, or on another one. There, `strait status {flow} operation` shows its progress, \
         and `strait status active` shows which cluster clients should use"
    );
    loop {
        let told_before = told;
        for step in operation.steps.iter().skip(told).take_while(|step| step.ended_at_ms.is_some()) {
            on_step(step);
            told += 1;
        }
        let now = operation.waits_for.as_str();
        if now.is_empty() || told > told_before {
            quiet_until = Instant::now() + WAITS_INTERVAL;
        }
        if now != waits && !now.is_empty() && silent_since.is_none() && Instant::now() >= quiet_until {
            output::tell(&format!("waits: {now}"));
            (waits, quiet_until) = (now.to_owned(), Instant::now() + WAITS_INTERVAL);
        }
        if !matches!(operation.state.as_str(), "running" | "aborting") {
            return Ok(operation);
        }
        std::thread::sleep(POLL_INTERVAL);
        let answer = daemon.read_as::<WithJson<Operation>>(&["v1", "flows", flow, "operation"]);
        silent_since = silent_since.filter(|_| answer.is_err());
        operation = match answer {
            Ok(newest) if newest.id == id => newest,
            // A failover waits for its approval, while this one continues.
            Ok(newest) if newest.state == "awaiting_approval" => return Ok(operation),
            Ok(newest) => {
                let superseded = |_| Failure::known(Cause::Conflict, format!("superseded by {}", newest.id));
                let Report { operation: ended, .. } =
                    daemon.read_as(&["v1", "flows", flow, "reports", &id]).map_err(superseded)?;
                if ended.state != "done" {
                    return Ok(ended);
                }
                // An automatic reverse has begun since the last poll, and the last steps are yet to be shown.
                ended
            }
            Err(_) => {
                let since = silent_since.get_or_insert_with(|| {
                    output::tell(&format!("The daemon does not report the operation, retrying. {advice}."));
                    Instant::now()
                });
                if since.elapsed() >= SILENCE_LIMIT {
                    let limit = humantime::format_duration(SILENCE_LIMIT);
                    let problem = format!("the daemon has not reported the operation for {limit}. {advice}");
                    return Err(Failure::known(Cause::Unreachable, problem));
                }
                operation
            }
        };
    }
}

pub(super) fn show_plan(output: Output, answer: &Value) -> Result<(), Failure> {
    if output.is_whole() {
        return print_answer(output, answer);
    }
    let plan: Plan = parse(answer)?;
    if let Some(refused) = &plan.refused {
        output::tell(&format!("the operation would be refused: {refused}"));
    }
    output::tell(&format!("steps: {}", plan.steps.join(", ")));
    if let Some(last) = &plan.can_abort_before {
        output::tell(&format!("can be aborted until the step {last} begins"));
    }
    tell_warnings(&plan);
    print(output, &TOPIC_COLUMNS, rows_of(answer, "topics", &TOPIC_COLUMNS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_terminal_gets_names_as_they_are() {
        assert_eq!(without_escapes(r"| \_\_strait | User:\* a\\b |"), r"| __strait | User:* a\b |");
    }
}
