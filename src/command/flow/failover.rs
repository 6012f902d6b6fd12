//! `strait failover`: drills, and the control of the operations that `strait move` runs.

use clap::Subcommand;

use super::Shared;
use super::choice::FlowChoice;
use super::operation::{self, Begun, DrillArguments, Moved, Told};
use crate::Failure;

#[derive(clap::Args)]
#[command(after_help = "To move clients, whether or not their cluster answers, use `strait move`.")]
pub(crate) struct Arguments {
    #[command(flatten)]
    shared: Shared,
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    /// Run a drill and show its report. By default, no client notices it. Exits with 3 if the drill fails.
    Drill(DrillArguments),
    /// Approve a move that somebody else has requested.
    Approve(Told),
    /// Abort a move and roll it back. This is possible until it has opened the other cluster to clients.
    Abort(Told),
    /// Show the report of a move or a drill. Use -o json for all details.
    Report {
        #[command(flatten)]
        flow: FlowChoice,
        /// Id of the operation or the drill. Default: the latest.
        id: Option<String>,
        /// Show the report of a drill.
        #[arg(long)]
        drill: bool,
    },
    /// Fail over at once, even if the source still answers. Records that Strait has not yet copied are then missing at the target.
    Now(Moved),
    /// After a failover, start copying back to the recovered source, and restore the records that it has lost.
    Reverse(Begun),
}

pub(crate) fn run(Arguments { mut shared, action }: Arguments) -> Result<(), Failure> {
    let action = match action {
        Action::Drill(drill) => operation::Action::RunDrill(drill),
        Action::Approve(told) => operation::Action::Approve(told),
        Action::Abort(told) => operation::Action::Abort(told),
        Action::Report { mut flow, id, drill } => {
            let id = id.or_else(|| flow.take_other_word()).unwrap_or_else(|| "latest".to_owned());
            if drill { operation::Action::Drill { flow, id } } else { operation::Action::Report { flow, id } }
        }
        Action::Now(moved) => operation::Action::Failover(moved),
        Action::Reverse(begun) => operation::Action::Reverse(begun),
    };
    shared.daemon.keep_causes();
    operation::run(&shared.daemon, shared.output, action)
}
