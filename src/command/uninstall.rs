//! `strait tools uninstall`: removes what Strait has kept at the clusters of a configuration.

use std::path::PathBuf;

use serde_json::json;
use strait_replicator::uninstall::Uninstallation;

use super::daemon::{DaemonArguments, rows_of, show};
use super::flow::retire::REMOVED;
use super::kafka::{Output, confirm, preview, run_async};
use crate::{Cause, Failure, load, output};

#[derive(clap::Args)]
#[command(
    after_help = "Stop all daemons and gateways first. Afterwards, Strait no longer knows where clients work, so never start it with the same \
                  flows again. Copies stay, and are open for writes."
)]
pub(crate) struct Arguments {
    /// Configuration file with the clusters.
    #[arg(default_value = "strait.toml")]
    file: PathBuf,
    #[command(flatten)]
    daemon: DaemonArguments,
    /// Show what the command would remove, and change nothing.
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation.
    #[arg(long)]
    yes: bool,
    /// Output format. `wide` is a table with all columns, and `jsonl` prints one JSON object per line.
    #[arg(short, long, value_enum, default_value_t = Output::Table)]
    output: Output,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let configuration = load::configuration(&arguments.file)?;
    // A daemon whose flows were all deleted writes nothing, but would run those of its file again without its state.
    if arguments.daemon.read(&["version"]).is_ok() {
        return Err(Failure::known(
            Cause::Conflict,
            "the replicator still runs; stop all daemons and gateways first".to_owned(),
        ));
    }
    run_async(async {
        let planned = Uninstallation::plan(&configuration).await;
        let planned = planned.map_err(|error| Failure::known(Cause::Conflict, error.to_string()))?;
        let answer = json!({ "dry_run": arguments.dry_run, "removed": planned.list() });
        if arguments.dry_run {
            output::tell("dry run: the command would remove the following; it changed nothing");
        } else {
            if !arguments.yes {
                output::tell_lines(&preview(&REMOVED, &rows_of(&answer, "removed", &REMOVED)));
            }
            confirm("remove all this, including Strait's positions, reports and audit log", arguments.yes)?;
            planned.perform().await.map_err(|error| Failure::Failed(error.into()))?;
        }
        planned.notes().iter().for_each(|note| output::tell(&format!("note: {note}")));
        show(arguments.output, &answer, "removed", &REMOVED)
    })
}
