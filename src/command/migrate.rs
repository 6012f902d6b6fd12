//! `strait tools migrate`: what taking over from another replicator would do.

use std::path::PathBuf;

use serde_json::json;
use strait_replicator::config::Configuration;
use strait_replicator::take_over::{TakeOverRow, plan_flow};

use super::kafka::{Columns, Output, print, run_async};
use crate::import::{self, ClientFiles, Purpose};
use crate::{Failure, load};

#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Output format. `wide` is a table with all columns, and `jsonl` prints one JSON object per line.
    #[arg(short, long, value_enum, default_value_t = Output::Table)]
    output: Output,
    /// MirrorMaker 2's properties file, Kafka Connect's JSON, Strimzi's YAML or Strait's TOML.
    #[arg(required = true, conflicts_with = "consumer_config", value_name = "FILE")]
    files: Vec<PathBuf>,
    #[command(flatten)]
    clients: ClientFiles,
    /// Show only flows whose target cluster has one of these aliases.
    #[arg(long, value_name = "ALIAS", value_delimiter = ',', num_args = 1..)]
    clusters: Vec<String>,
    /// Required, as a reminder that this command only shows the plan. To really migrate, run `strait replicate`.
    #[arg(long, required = true)]
    dry_run: bool,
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
    let clusters = &arguments.clusters;
    let configuration = configuration(arguments)?;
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

fn configuration(Arguments { files, clients, clusters, .. }: &Arguments) -> Result<Configuration, Failure> {
    let imported = match files.as_slice() {
        [] => import::client_files(clients, Purpose::Run)?,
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
