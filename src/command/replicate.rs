//! `strait replicate`: the daemon in the foreground.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use strait_replicator::config::{Configuration, Reload};
use strait_replicator::status::DaemonStatus;
use strait_replicator::{DaemonOptions, ProcessLog};

use super::hooks::HookArguments;
use super::live;
use super::systemd::{self, Reloading};
use crate::import::{self, Purpose};
use crate::stop::daemon_stop_requested;
use crate::{Failure, load};

/// Unoptimized builds keep several copies of each large future on the stack. Pages that are never touched take no memory.
pub(crate) const STACK_BYTES: usize = 16 << 20;

#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Strait's configuration file, in TOML or YAML. `strait config explain --template` prints an example.
    #[arg(long, required_unless_present = "mm2")]
    config: Option<PathBuf>,
    /// Run from this MirrorMaker 2 properties file, instead of a Strait configuration file (`--config`).
    #[arg(long, value_name = "FILE", conflicts_with = "config")]
    mm2: Option<PathBuf>,
    /// With `--mm2`: run only flows whose target cluster has one of these aliases.
    #[arg(long, value_name = "ALIAS", value_delimiter = ',', num_args = 1.., requires = "mm2")]
    clusters: Vec<String>,
    /// Use only the configuration file for flow settings: refuse changes through the REST API or the CLI, and ignore such changes
    /// that were stored earlier. Failovers still work.
    #[arg(long)]
    file_wins: bool,
    /// Exit after running for this long, such as `30s`. Alias: --duration.
    #[arg(long = "for", alias = "duration", value_parser = humantime::parse_duration)]
    stop_after: Option<Duration>,
    #[command(flatten)]
    hooks: HookArguments,
}

pub(crate) fn run(arguments: &Arguments, log: Arc<dyn ProcessLog>) -> Result<(), Failure> {
    // Huge pages that buffers use only in part cost about 25 MiB, and save no measurable CPU.
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::disable_transparent_huge_pages(true);
    // Each flow has its own connections, so the usual soft limit of 1,024 is too low for 100 flows.
    strait_broker::raise_open_file_limit();
    let configuration = configuration(arguments)?;
    let options = DaemonOptions {
        reload: Some(reload(arguments)),
        hooks: arguments.hooks.hooks()?,
        file_wins: arguments.file_wins,
        log: Some(log),
    };
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .thread_stack_size(STACK_BYTES)
        .enable_all()
        .build()
        .map_err(|error| Failure::Failed(error.into()))?;
    let stop = systemd::stopping(daemon_stop_requested(arguments.stop_after, "reloading the configuration"));
    let status = DaemonStatus::default();
    let daemon = strait_replicator::replicate(configuration, options, status.clone(), systemd::ready, stop);
    let run = async {
        tokio::select! {
            ended = daemon => ended,
            () = shown_for_ever(status.clone()) => Ok(()),
            () = systemd::keep_watchdog(|| status.hanging_threads()) => Ok(()),
        }
    };
    runtime.block_on(run).map_err(|error| Failure::Failed(error.into()))
}

/// Reads the configuration again, or a text in its place, while the daemon runs.
fn reload(arguments: &Arguments) -> Reload {
    let (config, mm2, clusters) =
        (arguments.config.clone(), arguments.mm2.clone(), arguments.clusters.clone());
    Arc::new(move |text| {
        let _reloading = Reloading::begin();
        let mm2 = mm2.as_deref().unwrap_or(Path::new(""));
        let read = match (&text, &config) {
            // If the daemon's own file is broken, the text can use none of its references.
            (Some(text), Some(path)) => {
                load::sent_configuration(text, &load::tables(path).unwrap_or_default())
            }
            (Some(text), None) => {
                let own = import::mirror_maker(mm2, &clusters, Purpose::Run);
                let own = own.map(|imported| imported.translated.configuration).unwrap_or_default();
                load::sent_configuration(text, &own)
            }
            (None, Some(path)) => load::configuration(path),
            (None, None) => of_mirror_maker(mm2, &clusters),
        };
        read.map_err(|failure| match failure {
            Failure::WrongInput(message) => message,
            Failure::Failed(error) => error.to_string(),
        })
    })
}

async fn shown_for_ever(status: DaemonStatus) {
    live::show(status).await;
    std::future::pending().await
}

fn configuration(arguments: &Arguments) -> Result<Configuration, Failure> {
    match (&arguments.config, &arguments.mm2) {
        (_, Some(path)) => of_mirror_maker(path, &arguments.clusters),
        (Some(path), None) => load::configuration(path),
        (None, None) => Err(Failure::WrongInput("error: --config or --mm2 must be given".to_owned())),
    }
}

pub(super) fn of_mirror_maker(path: &Path, clusters: &[String]) -> Result<Configuration, Failure> {
    let imported = import::mirror_maker(path, clusters, Purpose::Run)?;
    imported.warn();
    let translated = imported.translated;
    load::checked(path, translated.configuration.clone(), |key| translated.name_of(key))
}
