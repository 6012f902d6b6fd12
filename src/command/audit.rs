//! `strait audit`: who changed what of a running replicator, and the export for an auditor.

use std::fs;
use std::path::{Path, PathBuf};

use strait_http::AuditedChange;

use super::daemon::answers::parse;
use super::daemon::{DaemonArguments, Request, WatchArguments, flow, rows_of, show};
use super::kafka::{Columns, Output, print_unwrapped, time};
use crate::{Failure, load, output};

#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Show only the last COUNT entries of the audit log.
    #[arg(long, value_name = "COUNT")]
    last: Option<usize>,
    /// Show only the REST calls that concern this flow, such as east--west.
    #[arg(long, value_parser = flow)]
    flow: Option<String>,
    /// Show only the REST calls of this caller, which is the name of its token or client certificate.
    #[arg(long, value_name = "NAME")]
    caller: Option<String>,
    /// Show only the REST calls from this time on, such as 2026-01-31T08:00:00Z.
    #[arg(long, value_name = "TIME", value_parser = time)]
    since: Option<i64>,
    /// Show only the REST calls before this time.
    #[arg(long, value_name = "TIME", value_parser = time)]
    until: Option<i64>,
    /// Write one HTML file for an auditor instead, which also has the moves, drills, verifications and RPO of the period. The default
    /// period is the last 365 days, and --flow stands for both directions.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["last", "caller", "changes_only", "output", "watch"])]
    export: Option<PathBuf>,
    /// Show only calls that changed something: leave out dry runs, plans and refused calls.
    #[arg(long)]
    changes_only: bool,
    #[command(flatten)]
    watch: WatchArguments,
    /// Output format. `wide` is a table with all columns, and `jsonl` prints one JSON object per line.
    #[arg(short, long, value_enum, default_value_t = Output::Table)]
    output: Output,
    #[command(flatten)]
    daemon: DaemonArguments,
}

const COLUMNS: Columns = Columns {
    all: &[
        "at_ms", "caller", "role", "address", "method", "path", "status", "reason", "dry_run", "instance",
        "changes",
    ],
    table: &["at_ms", "caller", "method", "status", "dry_run", "path", "reason"],
};

const WITH_CHANGES: Columns =
    Columns::few(&["at_ms", "caller", "method", "status", "dry_run", "path", "reason", "changes"]);

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let [since, until] = [arguments.since, arguments.until].map(|time| time.map(|ms| ms.to_string()));
    let [changes_only, is_export] =
        [arguments.changes_only, arguments.export.is_some()].map(|is_set| is_set.then(|| "true".to_owned()));
    let filters = [
        ("flow", &arguments.flow),
        ("caller", &arguments.caller),
        ("since_ms", &since),
        ("until_ms", &until),
        ("changes_only", &changes_only),
        ("export", &is_export),
    ];
    let query = filters.iter().filter_map(|(name, value)| Some((*name, value.as_deref()?))).collect();
    let request = Request { query, ..Request::get(&["v1", "audit"]) };
    if let Some(file) = &arguments.export {
        return export(&arguments.daemon, &request, file);
    }
    arguments.watch.run(&|| {
        let mut answer = arguments.daemon.call(&request)?.body;
        if matches!(arguments.output, Output::Table | Output::Wide | Output::Csv) {
            let entries = answer["entries"].as_array_mut().into_iter().flatten();
            for changes in entries.filter_map(|entry| entry.get_mut("changes")) {
                *changes = in_words(&parse::<Vec<_>>(changes)?).into();
            }
        }
        if let (Some(entries), Some(last)) = (answer["entries"].as_array_mut(), arguments.last) {
            drop(entries.drain(..entries.len().saturating_sub(last)));
        }
        let has_changes =
            answer["entries"].as_array().into_iter().flatten().any(|entry| entry.get("changes").is_some());
        match arguments.output {
            // Wrapped into the little width that is left, the values would be unreadable.
            Output::Table if has_changes => {
                print_unwrapped(&WITH_CHANGES, &rows_of(&answer, "entries", &WITH_CHANGES))
            }
            output => show(output, &answer, "entries", &COLUMNS),
        }
    })
}

pub(super) fn export(daemon: &DaemonArguments, request: &Request, file: &Path) -> Result<(), Failure> {
    let page = daemon.call_text(request)?;
    fs::write(file, page).map_err(|error| load::wrong(file, &format!("can't be written: {error}")))?;
    output::tell(&format!("Wrote {}. Open it in a browser; it needs no daemon.", file.display()));
    Ok(())
}

/// Such as `paused: false -> true`.
fn in_words(changes: &[AuditedChange]) -> String {
    Vec::from_iter(changes.iter().map(|AuditedChange { key, from, to, .. }| format!("{key}: {from} -> {to}")))
        .join("; ")
}
