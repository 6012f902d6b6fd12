//! The configuration of a running replicator: what it has, what a file would change, and reading the file again.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use strait_replicator::drift::Override;

use crate::command::daemon::answers::configuration::{Change, ChangedKey, Reloaded};
use crate::command::daemon::answers::parse;
use crate::command::daemon::{ChangeArguments, DaemonArguments, Request, show_change, show_values};
use crate::command::kafka::Output;
use crate::{Cause, Failure, load, output, yaml};

/// What the three commands share.
#[derive(clap::Args)]
struct Asked {
    #[command(flatten)]
    daemon: DaemonArguments,
    /// Output format. `wide` is a table with all columns, and `jsonl` prints one JSON object per line.
    #[arg(short, long, value_enum, default_value_t = Output::Table)]
    output: Output,
}

#[derive(clap::Args)]
pub(super) struct ShowArguments {
    /// Show only keys with this prefix, such as `limits` or `flows[0]`.
    #[arg(default_value = "", hide_default_value = true)]
    key: String,
    /// Show only values that differ from the default.
    #[arg(long)]
    changed: bool,
    /// List the changes made through the REST API or the CLI that override the configuration file.
    #[arg(long, conflicts_with_all = ["key", "changed"])]
    overrides: bool,
    /// With --overrides: exit with code 8 if there are any.
    #[arg(long, requires = "overrides", conflicts_with_all = ["key", "changed"])]
    check: bool,
    #[command(flatten)]
    asked: Asked,
}

#[derive(clap::Args)]
pub(super) struct PlanArguments {
    /// Configuration file to compare with the running configuration, in TOML or YAML. Default: the file that the replicator was
    /// started with, as it is now.
    file: Option<PathBuf>,
    /// Exit with code 8 if a reload would change anything, or if a change made through the REST API or the CLI overrides a value
    /// of the file.
    #[arg(long)]
    check: bool,
    #[command(flatten)]
    asked: Asked,
}

#[derive(clap::Args)]
pub(super) struct ReloadArguments {
    #[command(flatten)]
    change: ChangeArguments,
    #[command(flatten)]
    asked: Asked,
}

pub(super) fn show(arguments: &ShowArguments) -> Result<(), Failure> {
    let Asked { daemon, output } = &arguments.asked;
    if arguments.overrides {
        return super::drift::show(daemon, *output, arguments.check);
    }
    let answer = daemon.call(&Request::get(&["v1", "config"]))?;
    show_values(*output, answer, arguments.changed, &arguments.key)
}

pub(super) fn plan(arguments: &PlanArguments) -> Result<(), Failure> {
    let body = match &arguments.file {
        Some(file) => json!({ "toml": toml(file)? }),
        None => json!({}),
    };
    let request = Request { method: "POST", body: Some(&body), ..Request::get(&["v1", "config:plan"]) };
    let answer = arguments.asked.daemon.call(&request)?.body;
    let count = show_changes(arguments.asked.output, &answer)?;
    match arguments.check && count > 0 {
        true => Err(Failure::known(
            Cause::Differs,
            "the running configuration of the replicator differs from this file".to_owned(),
        )),
        false => Ok(()),
    }
}

pub(super) fn reload(arguments: &ReloadArguments) -> Result<(), Failure> {
    let body = json!({});
    let request = Request { method: "POST", body: Some(&body), ..Request::get(&["v1", "config:reload"]) };
    let answer = arguments.change.call(&arguments.asked.daemon, request, false)?;
    show_changes(arguments.asked.output, &answer).map(drop)
}

/// Prints the differences between the file and the running configuration, and returns their number.
fn show_changes(output: Output, answer: &Value) -> Result<usize, Failure> {
    let Reloaded { dry_run, changes, keys, after_restart: later, hidden, warnings } = parse(answer)?;
    // A key outside the flows gets a row like that of a flow's setting.
    let of_key = |ChangedKey { setting, applied }| Change {
        flow: None,
        dry_run: dry_run == Some(true),
        kind: "changed".to_owned(),
        applied,
        settings: vec![setting],
        topics: None,
        warnings: Vec::new(),
    };
    let changes = Vec::from_iter(keys.into_iter().map(of_key).chain(changes));
    let count = changes.iter().filter(|change| change.kind != "unchanged").count() + later.len();
    if count == 0 {
        output::tell(if hidden.is_empty() {
            "nothing changes"
        } else {
            "no flow changes, because changes made through the REST API or the CLI override the file"
        });
    }
    show_change(output, answer, &changes)?;
    if !later.is_empty() {
        output::tell(&format!(
            "these keys take effect only after a restart of the replicator: {}",
            later.join(", ")
        ));
    }
    let overrides = hidden.iter().filter_map(|one| parse::<Override>(one).ok());
    for warning in warnings.into_iter().chain(overrides.map(|one| one.describe())) {
        output::tell(&format!("warning: {warning}"));
    }
    Ok(count + hidden.len())
}

/// The text of a file; YAML becomes TOML, which the replicator reads.
fn toml(file: &Path) -> Result<String, Failure> {
    let text = load::text(file)?;
    match load::ending(file).as_str() {
        "yaml" | "yml" => {
            let value = yaml::tables(&text).map_err(|reason| load::wrong(file, &reason))?;
            toml::to_string(&value).map_err(|error| match yaml::line_before_null(&text) {
                Some(line) => load::wrong(
                    file,
                    &format!("a value is empty near line {line}; fill it in, or remove its key"),
                ),
                None => load::wrong(file, &error.to_string()),
            })
        }
        _ => load::parse_toml(&text).map(|_| text).map_err(|reason| load::wrong(file, &reason)),
    }
}
