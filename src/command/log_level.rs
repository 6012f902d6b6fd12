//! `strait tools log-level`: shows the log level of a running replicator, or changes it for a while.

use std::time::Duration;

use serde_json::json;

use super::daemon::{ChangeArguments, DaemonArguments, Request};
use super::kafka::{Columns, Output, print, print_answer};
use crate::Failure;

#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// The new log level, such as debug, or levels per module, such as info,strait_client=debug. If you omit it, the command
    /// shows the current level.
    filter: Option<String>,
    /// Return to the startup log level after this time, which can be at most 7 days. Default: 15m.
    #[arg(long = "for", value_name = "DURATION", requires = "filter", value_parser = humantime::parse_duration)]
    duration: Option<Duration>,
    /// Return to the startup log level now.
    #[arg(long, conflicts_with = "filter")]
    reset: bool,
    #[command(flatten)]
    change: ChangeArguments,
    /// Output format. `wide` is a table with all columns, and `jsonl` prints one JSON object per line.
    #[arg(short, long, value_enum, default_value_t = Output::Table)]
    output: Output,
    #[command(flatten)]
    daemon: DaemonArguments,
}

const COLUMNS: Columns = Columns::few(&["filter", "ends_at_ms", "initial_filter"]);

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let request = Request::get(&["v1", "log-level"]);
    let level = if arguments.filter.is_none() && !arguments.reset {
        arguments.daemon.call(&request)?.body
    } else {
        let duration_ms =
            arguments.duration.map(|duration| u32::try_from(duration.as_millis()).unwrap_or(u32::MAX));
        let body = json!({ "filter": arguments.filter, "duration_ms": duration_ms });
        arguments.change.call(
            &arguments.daemon,
            Request { method: "PUT", body: Some(&body), ..request },
            false,
        )?
    };
    if arguments.output.is_whole() {
        return print_answer(arguments.output, &level);
    }
    print(
        arguments.output,
        &COLUMNS,
        vec![["filter", "until_ms", "initial_filter"].map(|field| level[field].clone()).to_vec()],
    )
}
