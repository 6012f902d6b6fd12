//! `strait flow`: the flows of a running replicator.

// What is changed.
mod change;
// A flow that is changed.
mod changed;
// Until a change has taken effect.
mod effect;
// Moving clients to the other side.
mod failover;
// Some of a flow's partitions.
mod filter;
// The subcommands in groups.
mod help;
// How fast a flow may read.
mod limit;
// `strait move`.
pub(crate) mod move_clients;
// Whether it can fail over.
mod readiness;
// Remote topics deleted and copied again.
mod remote_topics;
// `KEY=VALUE`.
mod settings;
// What is shown.
mod show;
// Single topics of a flow.
mod topic;
// Topics that are copied, and those that are not.
mod topics;
// Both sides compared.
mod verify;
// Until the copy has caught up.
mod wait;

use clap::Subcommand;

use super::daemon::DaemonArguments;
use super::kafka::Output;
use crate::Failure;

#[derive(clap::Args)]
#[command(help_template = help::template::<Action>())]
pub(crate) struct Arguments {
    #[command(flatten)]
    daemon: DaemonArguments,
    /// Output format. `wide` is a table with all columns, and `jsonl` prints one JSON object per line.
    #[arg(short, long, global = true, value_enum, default_value_t = Output::Table)]
    output: Output,
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    #[command(flatten)]
    Show(show::Action),
    #[command(flatten)]
    Change(change::Action),
    #[command(flatten)]
    Failover(failover::Action),
    /// Show whether a flow can fail over now, how to fix failed checks, and what would be lost. Exits with 3 if the flow is not
    /// ready.
    Readiness(readiness::Arguments),
    /// Control single topics of a flow: add, remove, pause, resume or recopy a topic, reset its position, skip records, or delete
    /// copies of deleted topics.
    Topic(topic::Arguments),
    /// Compare the source and the target of a running flow record by record.
    Verify(verify::VerifyArguments),
    /// Wait until a flow has copied all records that are now at the source, and show the progress and the time left.
    Wait(wait::Arguments),
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let (daemon, output) = (&arguments.daemon, arguments.output);
    match &arguments.action {
        Action::Show(action) => show::run(daemon, output, action),
        Action::Change(action) => change::run(daemon, output, action),
        Action::Failover(action) => failover::run(daemon, output, action),
        Action::Readiness(arguments) => readiness::run(daemon, output, arguments),
        Action::Topic(arguments) => topic::run(daemon, output, arguments),
        Action::Verify(arguments) => verify::run(daemon, output, arguments),
        Action::Wait(arguments) => wait::run(daemon, arguments),
    }
}
