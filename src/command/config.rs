//! `strait config`: show, reload, export, import and explain the configuration.

// Changes by REST that override the file.
mod drift;
// The running flows as a file.
mod export;
// The configuration of a running replicator.
mod running;

use std::path::{Path, PathBuf};

use clap::Subcommand;

use crate::import::{self, ClientFiles, Purpose};
use crate::keys::{self, Key};
use crate::{Failure, load, output, private_file};
use running::{PlanArguments, ReloadArguments, ShowArguments};

#[derive(clap::Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    /// Show the configuration of a running replicator, and where each value comes from. Secrets are hidden.
    Show(ShowArguments),
    /// Show what reloading the configuration file would change, and which of its values are overridden.
    Plan(PlanArguments),
    /// Make a running replicator read its configuration file again and apply the differences.
    Reload(ReloadArguments),
    /// Print the running flows or the configuration file as TOML, with the changes made through the REST API or the CLI.
    Export(export::ExportArguments),
    /// Discard the changes that were made through the REST API or the CLI, so that the configuration file applies again.
    Reset(drift::ResetArguments),
    /// Convert the configuration of MirrorMaker 1 or 2, uReplicator or Confluent Replicator.
    Import {
        /// MirrorMaker 2's properties file, Kafka Connect's JSON, or the YAML of Strimzi or Confluent. If the connectors are in separate files, name all of them.
        #[arg(required = true, conflicts_with = "consumer_config", value_name = "FILE")]
        files: Vec<PathBuf>,
        #[command(flatten)]
        clients: ClientFiles,
        /// File to write, which must not exist yet. Default: standard output.
        #[arg(long)]
        output: Option<PathBuf>,
    },
    /// Explain a configuration key or section, list all keys, or print a template of the file.
    Explain {
        /// The configuration key or section to explain, such as limits.memory_bytes.
        key: Option<String>,
        /// Print a template of the configuration file, with a comment on every key.
        #[arg(long, conflicts_with = "key")]
        template: bool,
    },
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    match &arguments.action {
        Action::Explain { template: true, .. } => output::print(&keys::template())?,
        Action::Import { files, clients, output } => import_files(files, clients, output.as_deref())?,
        Action::Explain { key: Some(key), .. } => explain(key)?,
        Action::Explain { key: None, .. } => output::print(&keys::table())?,
        Action::Show(arguments) => running::show(arguments)?,
        Action::Plan(arguments) => running::plan(arguments)?,
        Action::Reload(arguments) => running::reload(arguments)?,
        Action::Export(arguments) => export::run(arguments)?,
        Action::Reset(arguments) => drift::reset(arguments)?,
    }
    Ok(())
}

fn import_files(files: &[PathBuf], clients: &ClientFiles, output: Option<&Path>) -> Result<(), Failure> {
    let imported = match files {
        [] => import::client_files(clients, Purpose::Write)?,
        files => import::any(files, Purpose::Write)?,
    };
    imported.warn();
    let translated = &imported.translated;
    load::check_written(&imported.files, &translated.configuration, |key| translated.name_of(key))?;
    let text = import::toml(&translated.configuration);
    match output {
        Some(output) => private_file::create(output, &text),
        None => private_file::print_configuration(&text),
    }
}

/// How many keys are suggested for an unknown one.
const OFFERED: usize = 3;

fn explain(wanted: &str) -> Result<(), Failure> {
    let by_name = || {
        let mut found = keys::all().filter(|key| key.is_named(wanted));
        found.next().filter(|_| found.next().is_none())
    };
    let table = format!("{wanted}.");
    let in_table = keys::all().filter(|key| key.path.starts_with(&table));
    let found: Vec<&Key> = match keys::find(wanted).or_else(by_name) {
        Some(key) => vec![key],
        None => in_table.collect(),
    };
    if found.is_empty() {
        return Err(Failure::WrongInput(unknown(wanted)));
    }
    let explanations: Vec<String> = found.into_iter().map(explanation).collect();
    Ok(output::print(&explanations.join("\n"))?)
}

fn explanation(key: &Key) -> String {
    let unset = if key.is_required() { "none, required" } else { "none" };
    let default = keys::default_of(key).unwrap_or_else(|| unset.to_owned());
    let former = key.former_path().map_or(String::new(), |path| format!("  formerly: {path}\n"));
    format!(
        "{}\n  {}\n  type:     {}\n  default:  {default}\n  allowed:  {}\n  example:  {} = {}\n{former}",
        key.path,
        key.documentation(),
        key.kind.name(),
        key.allowed(),
        key.name(),
        key.example
    )
}

fn unknown(wanted: &str) -> String {
    let nearest = keys::nearest_paths(wanted, OFFERED);
    let offer = match nearest.as_slice() {
        [] => "`strait config explain` lists all keys".to_owned(),
        names => format!("did you mean {}?", names.join(", ")),
    };
    format!("error: `{wanted}` is not a configuration key; {offer}")
}
