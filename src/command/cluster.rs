//! `strait tools cluster`: a broker of Strait in an Apache Kafka cluster.

use std::path::{Path, PathBuf};

use serde_json::json;
use strait_broker::Finding;
use strait_broker::backup::{self, Backup};

use super::broker;
use super::kafka::{Columns, Output, print, run_async};
use crate::{Cause, Failure, output};

const FINDINGS: Columns =
    Columns { all: &["severity", "problem", "remedy", "finding"], table: &["severity", "finding"] };

#[derive(clap::Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand)]
enum Command {
    /// Check whether `strait broker --join` would work with these options, and print the fix for each problem. Changes nothing.
    #[command(
        mut_arg("join", |join| join.required(true).help("Address of a broker of the cluster; several are separated by commas")),
        mut_arg("data", |data| data.help("The broker's data folder; it need not exist")),
        mut_arg("stop_after", |unused| unused.hide(true))
    )]
    Check {
        #[command(flatten)]
        broker: broker::Arguments,
        /// Output format. `wide` is a table with all columns, and `jsonl` prints one JSON object per line.
        #[arg(short, long, value_enum, default_value_t = Output::Table)]
        output: Output,
    },
    /// Export the metadata of a stopped standalone Strait broker, so that `strait tools metadata restore` can load it into Kafka
    /// controllers. After the export, that broker can be started only with --join.
    #[command(
        mut_arg("data", |data| data.help("The node's data folder")),
        mut_arg("join", |unused| unused.hide(true)),
        mut_arg("stop_after", |unused| unused.hide(true))
    )]
    Export {
        #[command(flatten)]
        broker: broker::Arguments,
        /// Folder to write the backup to. It is created if it is missing.
        #[arg(long, value_name = "FOLDER")]
        to: PathBuf,
    },
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    match &arguments.command {
        Command::Check { broker, output } => check(broker, *output),
        Command::Export { broker, to } => export(broker, to),
    }
}

fn export(broker: &broker::Arguments, to: &Path) -> Result<(), Failure> {
    let cluster_id =
        backup::export(broker::settings(broker)?, &Backup { path: to.to_owned(), passphrase: None })?;
    output::print_line(&format!("exported cluster {cluster_id} to {}", to.display()))?;
    output::tell("next: `strait tools metadata restore` for each controller, then `strait broker --join`");
    Ok(())
}

fn check(broker: &broker::Arguments, output: Output) -> Result<(), Failure> {
    let settings = broker::settings(broker)?;
    run_async(async {
        let findings =
            strait_broker::check_join(&settings).await.map_err(|error| Failure::Failed(error.into()))?;
        if !findings.is_empty() || output != Output::Table {
            print(output, &FINDINGS, findings.iter().map(row).collect())?;
        }
        if findings.iter().any(|finding| finding.is_blocking) {
            return Err(Failure::known(Cause::NotReady, "the broker can't join this cluster".to_owned()));
        }
        output::tell("the broker can join this cluster");
        Ok(())
    })
}

fn row(finding: &Finding) -> Vec<serde_json::Value> {
    let severity = if finding.is_blocking { "error" } else { "warning" };
    vec![json!(severity), json!(finding.problem), json!(finding.remedy), json!(finding.to_string())]
}
