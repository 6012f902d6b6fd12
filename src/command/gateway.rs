//! `strait gateway`: one instance of the gateway in the foreground.

use std::path::PathBuf;
use std::time::Duration;

use strait_gateway::{GatewayError, GatewayOptions};

use super::replicate::STACK_BYTES;
use super::systemd;
use crate::stop::daemon_stop_requested;
use crate::{Failure, load};

#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Strait's configuration file, in TOML or YAML. The gateway uses its clusters, one of its flows, and its `[gateway]` table.
    #[arg(long)]
    config: PathBuf,
    /// Serve at this cluster although the other one does not answer, and no instance has run within the last minute. Make sure that
    /// clients have not failed over to the other one.
    #[arg(long, value_name = "CLUSTER")]
    assume: Option<String>,
    /// Exit after running for this long, such as `30s`.
    #[arg(long = "for", value_parser = humantime::parse_duration)]
    stop_after: Option<Duration>,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    // Huge pages would make each connection's buffers resident, whether or not they are used.
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::disable_transparent_huge_pages(true);
    strait_broker::raise_open_file_limit();
    let configuration = load::configuration(&arguments.config)?;
    let mut options = GatewayOptions::default();
    options.assume.clone_from(&arguments.assume);
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .thread_stack_size(STACK_BYTES)
        .enable_all()
        .build()
        .map_err(|error| Failure::Failed(error.into()))?;
    let stop = systemd::stopping(daemon_stop_requested(
        arguments.stop_after,
        "ignored; restart the gateway to change its configuration",
    ));
    let served = runtime.block_on(async {
        tokio::select! {
            served = strait_gateway::serve(configuration, options, systemd::ready, stop) => served,
            () = systemd::keep_watchdog(Vec::new) => Ok(()),
        }
    });
    served.map_err(|error| match error {
        GatewayError::Settings(reason) => Failure::WrongInput(format!("error: {reason}")),
        error => Failure::Failed(error.into()),
    })
}
