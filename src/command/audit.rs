//! `strait audit`: who changed what of a running replicator.

use super::daemon::{DaemonArguments, Request, WatchArguments, show};
use super::kafka::{Columns, Output};
use crate::Failure;

#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Show only the last COUNT entries.
    #[arg(long, value_name = "COUNT")]
    last: Option<usize>,
    #[command(flatten)]
    watch: WatchArguments,
    /// `wide` shows all columns, `jsonl` one JSON object per line.
    #[arg(short, long, value_enum, default_value_t = Output::Table)]
    output: Output,
    #[command(flatten)]
    daemon: DaemonArguments,
}

const COLUMNS: Columns = Columns {
    all: &["at_ms", "caller", "role", "address", "method", "path", "status", "reason", "dry_run", "instance"],
    table: &["at_ms", "caller", "method", "status", "dry_run", "path", "reason"],
};

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    arguments.watch.run(&|| {
        let mut answer = arguments.daemon.call(&Request::get(&["v1", "audit"]))?.body;
        if let (Some(entries), Some(last)) = (answer["entries"].as_array_mut(), arguments.last) {
            drop(entries.drain(..entries.len().saturating_sub(last)));
        }
        show(arguments.output, &answer, "entries", &COLUMNS)
    })
}
