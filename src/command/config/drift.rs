//! The overrides of the configuration file, which are changes by REST: listing them, and `strait config reset`.

use serde_json::json;
use strait_failover::operation::is_reason_of_operation;
use strait_replicator::drift::Drift;

use crate::command::daemon::answers::configuration::DriftRemoved;
use crate::command::daemon::answers::parse;
use crate::command::daemon::{
    self, ChangeArguments, DaemonArguments, Request, change_rows, flow, show_change,
};
use crate::command::kafka::{Columns, Output};
use crate::{Cause, Failure, output};

#[derive(clap::Args)]
pub(super) struct ResetArguments {
    /// Reset only this flow, such as east--west. Default: all flows.
    #[arg(value_parser = flow)]
    flow: Option<String>,
    /// Do not ask for confirmation.
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    change: ChangeArguments,
    #[command(flatten)]
    daemon: DaemonArguments,
    /// Output format. `wide` is a table with all columns, and `jsonl` prints one JSON object per line.
    #[arg(short, long, value_enum, default_value_t = Output::Table)]
    output: Output,
}

const COLUMNS: Columns = Columns {
    all: &["flow", "kind", "key", "file_value", "value", "by", "at_ms", "reason", "undo"],
    table: &["flow", "kind", "key", "by", "file_value", "value"],
};

/// Reads the drift, and warns if it may be incomplete.
pub(super) fn read(daemon: &DaemonArguments) -> Result<Drift, Failure> {
    let drift: Drift = daemon.call_as(&Request::get(&["v1", "config", "drift"]))?;
    for alias in &drift.unread_clusters {
        output::tell(&format!(
            "warning: the replicator has not been able to read cluster {alias}, which may store further overrides"
        ));
    }
    Ok(drift)
}

pub(super) fn show(daemon: &DaemonArguments, format: Output, check: bool) -> Result<(), Failure> {
    let drift = read(daemon)?;
    daemon::show(format, &json!(drift), "overrides", &COLUMNS)?;
    if drift.overrides.is_empty() {
        return Ok(());
    }
    output::tell(
        "To keep these changes, write them into the file with `strait config export FILE`. To drop them, run `strait config reset`.",
    );
    if drift.overrides.iter().any(|one| is_reason_of_operation(&one.reason)) {
        output::tell(
            "Some of them were made by a promote, failover, reverse or failback, as their reasons in `-o wide` show. Leave those as \
             they are. A reset is refused while a flow is failed over.",
        );
    }
    match check {
        true => Err(Failure::known(
            Cause::Differs,
            "changes made through the REST API or the CLI override the configuration file".to_owned(),
        )),
        false => Ok(()),
    }
}

pub(super) fn reset(arguments: &ResetArguments) -> Result<(), Failure> {
    let body = json!({ "flow": arguments.flow });
    let call = |is_dry| {
        let request = Request { method: "POST", body: Some(&body), ..Request::get(&["v1", "config:reset"]) };
        arguments.change.call(&arguments.daemon, request, is_dry)
    };
    arguments.change.confirmed(
        arguments.yes,
        "discard these changes, so that the configuration file applies again",
        &|| Ok(change_rows(&parse::<DriftRemoved>(&call(true)?)?.changes)),
    )?;
    let answer = call(false)?;
    let DriftRemoved { changes } = parse(&answer)?;
    if changes.is_empty() {
        output::tell("no overrides");
    }
    show_change(arguments.output, &answer, &changes)
}
