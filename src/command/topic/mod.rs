//! `strait tools topic`: topics of any Kafka cluster.

// What there is.
mod show;
// What is made, changed and deleted.
mod change;

use clap::Subcommand;

use super::kafka::{ConnectionArguments, Output, run_async};
use crate::Failure;

#[derive(clap::Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    connection: ConnectionArguments,
    /// Output format. `wide` is a table with all columns, and `jsonl` prints one JSON object per line.
    #[arg(short, long, global = true, value_enum, default_value_t = Output::Table)]
    output: Output,
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    /// Create a topic.
    Create(change::CreateArguments),
    /// List all topics.
    List {
        /// Leave out internal topics.
        #[arg(long)]
        exclude_internal: bool,
    },
    /// Show the partitions of topics with their leaders and offsets. With --configs, show the topic configs.
    Describe {
        /// Names of the topics to describe.
        #[arg(required = true)]
        topics: Vec<String>,
        /// Show the topic configs.
        #[arg(long)]
        configs: bool,
    },
    /// Delete topics and all their records.
    Delete(change::DeleteArguments),
    /// Add partitions to a topic, or set and delete its configs.
    Alter(change::AlterArguments),
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    run_async(async {
        let cluster = arguments.connection.connect().await?;
        match &arguments.action {
            Action::Create(create) => change::create(&cluster, create).await,
            Action::List { exclude_internal } => {
                show::list(&cluster, arguments.output, *exclude_internal).await
            }
            Action::Describe { topics, configs: false } => {
                show::partitions(&cluster, arguments.output, topics).await
            }
            Action::Describe { topics, configs: true } => {
                show::configs(&cluster, arguments.output, topics).await
            }
            Action::Delete(delete) => change::delete(&cluster, delete).await,
            Action::Alter(alter) => change::alter(&cluster, alter).await,
        }
    })
}

/// `key=value`.
fn pair(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.is_empty() => Ok((key.to_owned(), value.to_owned())),
        _ => Err("must be KEY=VALUE".to_owned()),
    }
}

fn failed(error: impl Into<anyhow::Error>) -> Failure {
    Failure::Failed(error.into())
}
