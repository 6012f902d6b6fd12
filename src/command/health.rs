//! `strait health`: whether a replicator or broker works, for health checks of containers that have no curl.

use super::daemon::DaemonArguments;
use crate::{Failure, output};

#[derive(clap::Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    daemon: DaemonArguments,
    /// Also require that every flow reaches its clusters (`/readyz` instead of `/livez`). Do not use it in a check that restarts
    /// the container, because a restart does not repair a cluster.
    #[arg(long)]
    ready: bool,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let path = if arguments.ready { "readyz" } else { "livez" };
    output::print(&arguments.daemon.read_text(&[path])?)?;
    Ok(())
}
