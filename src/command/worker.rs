//! `strait worker`: the daemons that share flows, by one of them that runs.

use clap::Subcommand;
use serde_json::json;

use super::daemon::{DaemonArguments, show};
use super::kafka::{Columns, Output, confirm};
use crate::{Failure, output};

#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// `wide` shows all columns, `jsonl` one JSON object per line.
    #[arg(short, long, global = true, value_enum, default_value_t = Output::Table)]
    output: Output,
    #[command(flatten)]
    daemon: DaemonArguments,
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    /// List all workers and the shards that each one runs.
    List,
    /// Move a worker's shards to the other workers, so that you can stop it. After a restart, the worker takes shards again.
    Drain {
        /// The worker's `instance_id`.
        worker: String,
        /// Let the worker take shards again; also --resume.
        #[arg(long, alias = "resume")]
        undo: bool,
        /// Do not ask for confirmation.
        #[arg(long)]
        yes: bool,
        /// Only show which shards the worker runs.
        #[arg(long)]
        dry_run: bool,
    },
}

const COLUMNS: Columns = Columns {
    all: &["worker", "target", "state", "share_count", "partition_count", "host", "address"],
    table: &["worker", "target", "state", "share_count", "partition_count"],
};

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let answer = match &arguments.action {
        Action::List => arguments.daemon.ask(&["v1", "workers"], None)?,
        Action::Drain { worker, undo, yes, dry_run } => {
            if !dry_run && !undo {
                confirm(&format!("move all shards of {worker} to other workers"), *yes)?;
            }
            let question = json!({ "dry_run": dry_run, "undo": undo });
            arguments.daemon.ask(&["v1", "workers", worker, "drain"], Some(&question))?
        }
    };
    if answer["workers"].as_array().is_some_and(Vec::is_empty) {
        output::tell("flows are shared by workers only where the configuration has `worker_group`");
    }
    show(arguments.output, &answer, "workers", &COLUMNS)
}
