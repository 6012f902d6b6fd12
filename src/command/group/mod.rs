//! `strait tools group`: groups of any Kafka cluster, and of a flow.

// What there is.
mod show;
// Committed offsets to another place.
mod reset;
// Offsets of a flow's groups to its target.
mod sync;

use clap::Subcommand;

use super::kafka::{ConnectionArguments, Output, confirm, refused, run_async};
use crate::{Failure, output};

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
    /// List all groups.
    List,
    /// Show committed offsets and lag of groups; with --members also their members.
    Describe {
        /// Ids of the consumer groups.
        #[arg(required = true)]
        groups: Vec<String>,
        /// Also show the members of each group.
        #[arg(long)]
        members: bool,
    },
    /// Reset the committed offsets of a group that has no active members.
    Reset(reset::ResetArguments),
    /// Make a running replicator sync a flow's consumer group offsets to the target now. It never moves an offset backwards, and
    /// skips groups that have active members on the target.
    Sync(sync::SyncArguments),
    /// Delete groups and their offsets. The groups must have no active members.
    Delete {
        /// Ids of the consumer groups.
        #[arg(required = true)]
        groups: Vec<String>,
        /// Do not ask for confirmation.
        #[arg(long)]
        yes: bool,
        /// Only show what would be done.
        #[arg(long)]
        dry_run: bool,
    },
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    if let Action::Sync(sync) = &arguments.action {
        return sync::sync(sync, arguments.output);
    }
    run_async(async {
        let cluster = arguments.connection.connect().await?;
        match &arguments.action {
            Action::List => show::list(&cluster, arguments.output).await,
            Action::Describe { groups, members: false } => {
                show::offsets(&cluster, arguments.output, groups).await
            }
            Action::Describe { groups, members: true } => {
                show::members(&cluster, arguments.output, groups).await
            }
            Action::Reset(reset) => reset::reset(&cluster, arguments.output, reset).await,
            Action::Sync(sync) => sync::sync(sync, arguments.output),
            Action::Delete { groups, yes, dry_run } => {
                let names = groups.join(", ");
                if *dry_run {
                    show::check_there(&cluster, groups).await?;
                    output::tell(&format!("would be deleted: {names}"));
                    return Ok(());
                }
                confirm(&format!("delete {names} with all committed offsets"), *yes)?;
                refused(cluster.delete_groups(groups).await.map_err(failed)?)?;
                output::tell(&format!("deleted: {names}"));
                Ok(())
            }
        }
    })
}

fn failed(error: impl Into<anyhow::Error>) -> Failure {
    Failure::Failed(error.into())
}
