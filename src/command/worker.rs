//! `strait tools worker`: the daemons that share flows, by one of them that runs.

use clap::Subcommand;
use serde_json::json;

use super::daemon::answers::flows::Workers;
use super::daemon::answers::parse;
use super::daemon::{DaemonArguments, show};
use super::kafka::{Columns, Output, confirm};
use crate::{Failure, output};

#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Output format. `wide` is a table with all columns, and `jsonl` prints one JSON object per line.
    #[arg(short, long, global = true, value_enum, default_value_t = Output::Table)]
    output: Output,
    #[command(flatten)]
    daemon: DaemonArguments,
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    /// List all workers (replicator processes that share flows) and the shards (subsets of a flow's partitions) that each one
    /// copies.
    List,
    /// Move all of a worker's partitions to the other workers, so that you can stop it. After a restart, the worker is assigned
    /// partitions again.
    Drain {
        /// The worker to drain, named by the `instance_id` in its configuration.
        worker: String,
        /// Undo the drain, so that the worker is assigned partitions again. Alias: --resume.
        #[arg(long, alias = "resume")]
        undo: bool,
        /// Do not ask for confirmation.
        #[arg(long)]
        yes: bool,
        /// Only show which shards (subsets of a flow's partitions) the worker copies, without draining it.
        #[arg(long)]
        dry_run: bool,
    },
}

const COLUMNS: Columns = Columns {
    all: &[
        "worker",
        "target",
        "state",
        "share_count",
        "partition_count",
        "host",
        "address",
        "site",
        "load_bytes_per_second",
    ],
    table: &["worker", "target", "site", "state", "share_count", "partition_count"],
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
    let Workers { workers, errors } = parse(&answer)?;
    if workers.is_empty() {
        output::tell("there are no workers, because the configuration does not set `worker_group`");
    }
    for error in errors {
        output::tell(&format!("the list is incomplete: {error}"));
    }
    if matches!(arguments.action, Action::Drain { dry_run: false, .. }) {
        output::tell(
            "this is the worker's state before the change; `strait tools worker list` shows the new one",
        );
    }
    show(arguments.output, &answer, "workers", &COLUMNS)
}
