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
    shared.daemon.keep_causes();
    let (daemon, output) = (&shared.daemon, shared.output);
    match action {
        Action::Drill(drill) => drill.run(daemon, output),
        Action::Approve(told) => told.run(daemon, output, "approve"),
        Action::Abort(told) => told.run(daemon, output, "abort"),
        Action::Report { mut flow, id, drill } => {
            let id = id.or_else(|| flow.take_other_word()).unwrap_or_else(|| "latest".to_owned());
            let (flow, kind) = if drill {
                (flow.last_drilled(daemon)?, "drills")
            } else {
                (flow.last_moved(daemon)?, "reports")
            };
            operation::show_report(daemon, output, &["v1", "flows", flow, kind, &id])
        }
        Action::Now(Moved { begun, topics }) => begun.run(daemon, output, "failover", &topics),
        Action::Reverse(begun) => begun.run(daemon, output, "reverse", &[]),
    }
}
