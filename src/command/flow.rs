//! `strait flow`: the flows of a running replicator.

// What is changed.
mod change;
// A flow that is changed.
mod changed;
// The argument FLOW.
pub(super) mod choice;
// A topic that is changed.
mod chosen_topic;
// `strait flow convert`.
mod convert;
// What differs between its clusters.
mod differences;
// Until a change has taken effect.
mod effect;
// `strait failover`.
pub(crate) mod failover;
// Some of a flow's partitions.
mod filter;
// The instances of its gateway.
mod gateway;
// How fast a flow may read.
mod limit;
// `strait move`.
pub(crate) mod move_clients;
// Moving clients to the other side.
mod operation;
// Whether it can fail over.
mod readiness;
// Remote topics deleted and copied again.
mod remote_topics;
// `strait repair`.
pub(crate) mod repair;
// `strait retire`.
pub(crate) mod retire;
// The sections of `strait status`.
pub(super) mod section;
// `KEY=VALUE`.
mod settings;
// What is shown.
mod show;
// The settings of one topic.
mod topic_settings;
// Topics that are copied, and those that are not.
mod topics;
// `strait flow update`.
mod update;
// Both sides compared.
mod verify;
// Until the copy has caught up.
mod wait;

use clap::Subcommand;

use super::daemon::DaemonArguments;
use super::kafka::Output;
use crate::Failure;

/// The options that `strait flow`, `failover` and `repair` pass to all their subcommands.
#[derive(clap::Args)]
struct Shared {
    #[command(flatten)]
    daemon: DaemonArguments,
    /// Output format. `wide` is a table with all columns, and `jsonl` prints one JSON object per line.
    #[arg(short, long, global = true, value_enum, default_value_t = Output::Table)]
    output: Output,
}

#[derive(clap::Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    shared: Shared,
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    #[command(flatten)]
    Change(change::Action),
    /// Make the target of a flow a standby, whose topics have the same names and offsets. The command first shows what that costs.
    Convert(convert::Arguments),
    /// Wait until a flow has copied all records that are now at the source, and show the progress and the time left.
    Wait(wait::Arguments),
    /// Compare the source and the target of a running flow record by record.
    Verify(verify::VerifyArguments),
}

pub(crate) fn run(Arguments { shared, action }: Arguments) -> Result<(), Failure> {
    let (daemon, output) = (&shared.daemon, shared.output);
    match action {
        Action::Change(action) => change::run(daemon, output, action),
        Action::Convert(arguments) => convert::run(daemon, output, &arguments),
        Action::Wait(arguments) => wait::run(daemon, output, &arguments),
        Action::Verify(arguments) => verify::run(daemon, output, &arguments),
    }
}
