//! The functions of version 0.2.0 that take a configuration. They convert it to the type that the daemon uses.

use std::sync::Arc;

use strait_replicator_flow::flow::mm2::take_over::{self, TakeOverError, TakeOverRow};
use strait_replicator_flow::status::DaemonStatus;
use strait_replicator_operations::control;

use crate::configuration::{Cluster, Configuration, Flow};
use crate::daemon::{DaemonError, RunOptions, run_with_options};

/// Reads the configuration again, or the text that it is given in place of the file. The error is for a person.
pub type Reload = Arc<dyn Fn(Option<String>) -> Result<Configuration, String> + Send + Sync>;

/// Runs all flows until `shutdown` completes, then drains them; `status` shows them meanwhile.
pub async fn run(
    configuration: Configuration,
    status: DaemonStatus,
    shutdown: impl Future<Output = ()>,
) -> Result<(), DaemonError> {
    run_with(configuration, None, status, || {}, shutdown).await
}

/// As `run`, with a configuration that can be read again while the flows run: on SIGHUP, or by REST. `started` is
/// called once flows and HTTP server run, whether or not clusters answer.
pub async fn run_with(
    configuration: Configuration,
    reload: Option<Reload>,
    status: DaemonStatus,
    started: impl FnOnce(),
    shutdown: impl Future<Output = ()>,
) -> Result<(), DaemonError> {
    let reload = reload.map(|reload| Arc::new(move |text| reload(text).map(Into::into)) as control::Reload);
    let options = RunOptions { reload, ..RunOptions::default() };
    run_with_options(configuration.into(), options, status, started, shutdown).await
}

/// Reads both clusters, and returns where each partition would resume after MirrorMaker 2.
pub async fn plan(
    flow: &Flow,
    source: &Cluster,
    target: &Cluster,
) -> Result<Vec<TakeOverRow>, TakeOverError> {
    take_over::plan(&flow.clone().into(), &source.clone().into(), &target.clone().into()).await
}
