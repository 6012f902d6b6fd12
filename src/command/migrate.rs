//! `strait tools migrate mm2`: what taking over from MirrorMaker 2 would do.

use std::path::PathBuf;

use clap::Subcommand;
use serde_json::json;
use strait_replicator::config::Configuration;
use strait_replicator::take_over::{TakeOverRow, plan_flow};

use super::kafka::{Columns, Output, print, run_async};
use crate::import::{self, Purpose};
use crate::{Failure, load};

#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Output format. `wide` is a table with all columns, and `jsonl` prints one JSON object per line.
    #[arg(short, long, global = true, value_enum, default_value_t = Output::Table)]
    output: Output,
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    /// Show the offset at which Strait would resume each partition when it takes over from MirrorMaker 2. Reads MirrorMaker 2's
    /// properties file, Kafka Connect's JSON, Strimzi's YAML or Strait's TOML. To really migrate, run `strait replicate`.
    Mm2 {
        /// MirrorMaker 2's configuration files, or Strait's.
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
        /// Show only flows whose target cluster has one of these aliases.
        #[arg(long, value_name = "ALIAS", value_delimiter = ',', num_args = 1..)]
        clusters: Vec<String>,
        /// Required, as a reminder that this command only shows the plan and changes nothing.
        #[arg(long, required = true)]
        dry_run: bool,
    },
}

const COLUMNS: Columns = Columns {
    all: &[
        "flow",
        "topic",
        "partition",
        "remote_topic",
        "positions_topic",
        "connector",
        "last_copied",
        "source_offset",
        "source_end",
        "target_offset",
        "said",
    ],
    table: &["topic", "partition", "source_offset", "source_end", "said"],
};

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let Action::Mm2 { files, clusters, dry_run: _ } = &arguments.action;
    let configuration = configuration(files, clusters)?;
    let is_near = |target: &String| clusters.is_empty() || clusters.contains(target);
    run_async(async {
        let mut rows = Vec::new();
        for flow in configuration.flows.iter().filter(|flow| is_near(&flow.target)) {
            let ends = (configuration.clusters.get(&flow.source), configuration.clusters.get(&flow.target));
            let (Some(source), Some(target)) = ends else { continue };
            let planned = plan_flow(flow, source, target).await;
            rows.extend(planned.map_err(|error| Failure::Failed(error.into()))?.iter().map(cells));
        }
        print(arguments.output, &COLUMNS, rows)
    })
}

fn configuration(files: &[PathBuf], clusters: &[String]) -> Result<Configuration, Failure> {
    let imported = match files {
        [file] => match load::ending(file).as_str() {
            "toml" => return load::configuration(file),
            "json" | "yaml" | "yml" => import::any(files, Purpose::Run)?,
            _ => import::mirror_maker(file, clusters, Purpose::Run)?,
        },
        files => import::any(files, Purpose::Run)?,
    };
    imported.warn();
    let translated = imported.translated;
    load::checked(&imported.files, translated.configuration.clone(), |key| translated.name_of(key))
}

fn cells(row: &TakeOverRow) -> Vec<serde_json::Value> {
    let row = json!(row);
    COLUMNS.all.iter().map(|column| row[*column].clone()).collect()
}
