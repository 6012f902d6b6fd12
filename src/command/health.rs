//! `strait tools health`: whether a replicator or broker works, for health checks of containers that have no curl.

use super::daemon::DaemonArguments;
use crate::{Failure, output};

#[derive(clap::Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    daemon: DaemonArguments,
    /// Also require that every flow can reach its clusters (checks `/readyz` instead of `/livez`). Do not use this in a liveness
    /// probe, because restarting the container does not fix an unreachable cluster.
    #[arg(long)]
    ready: bool,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let path = if arguments.ready { "readyz" } else { "livez" };
    output::print(&arguments.daemon.read_text(&[path])?)?;
    Ok(())
}
