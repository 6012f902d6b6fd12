//! The functions that take a released configuration. They convert it to the type that the daemon uses.

use std::sync::Arc;

use strait_replicator_flow::configuration::Configuration;
use strait_replicator_flow::flow::mm2::take_over::{self, TakeOverError, TakeOverRow};
use strait_replicator_flow::status::DaemonStatus;
use strait_replicator_operations::check::{self, CheckOptions, Report};
use strait_replicator_operations::control;
use strait_replicator_operations::failover::Hook;

use super::released::Released;
use super::{v0_2, v0_3};
use crate::daemon::{DaemonError, DaemonOptions, replicate};
use crate::log::ProcessLog;

/// Reads the configuration again, or the text that it is given in place of the file. The error is for a person.
pub type Reload = Arc<dyn Fn(Option<String>) -> Result<v0_2::Configuration, String> + Send + Sync>;

/// Reads the configuration again, or the text that it is given in place of the file. The error is for a person.
pub type ReloadOf03 = Arc<dyn Fn(Option<String>) -> Result<v0_3::Configuration, String> + Send + Sync>;

/// [`DaemonOptions`] for [`run_with_options`].
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct RunOptions {
    /// Reads the configuration again, on SIGHUP or by REST.
    pub reload: Option<ReloadOf03>,
    /// Called when an operation closes or opens a side, or moves the groups.
    pub hooks: Vec<Hook>,
    /// The configuration takes precedence over changes by REST.
    pub file_wins: bool,
    /// Lets REST read the log and change its filter.
    pub log: Option<Arc<dyn ProcessLog>>,
}

fn converting<T: Into<Configuration> + 'static>(
    reload: Arc<dyn Fn(Option<String>) -> Result<T, String> + Send + Sync>,
) -> control::Reload {
    Arc::new(move |text| reload(text).map(Into::into))
}

/// Runs all flows until `shutdown` completes, then drains them; `status` shows them meanwhile.
pub async fn run(
    configuration: v0_2::Configuration,
    status: DaemonStatus,
    shutdown: impl Future<Output = ()>,
) -> Result<(), DaemonError> {
    run_with(configuration, None, status, || {}, shutdown).await
}

/// As `run`, with a configuration that can be read again while the flows run: on SIGHUP, or by REST. `started` is
/// called once flows and HTTP server run, whether or not clusters answer.
pub async fn run_with(
    configuration: v0_2::Configuration,
    reload: Option<Reload>,
    status: DaemonStatus,
    started: impl FnOnce(),
    shutdown: impl Future<Output = ()>,
) -> Result<(), DaemonError> {
    let options = DaemonOptions { reload: reload.map(converting), ..DaemonOptions::default() };
    replicate(configuration.into(), options, status, started, shutdown).await
}

/// As [`replicate`], with the configuration of version 0.3.0.
pub async fn run_with_options(
    configuration: v0_3::Configuration,
    options: RunOptions,
    status: DaemonStatus,
    started: impl FnOnce(),
    shutdown: impl Future<Output = ()>,
) -> Result<(), DaemonError> {
    let mut converted = DaemonOptions { reload: options.reload.map(converting), ..DaemonOptions::default() };
    (converted.hooks, converted.file_wins, converted.log) = (options.hooks, options.file_wins, options.log);
    replicate(configuration.into(), converted, status, started, shutdown).await
}

/// Checks every cluster and flow of a valid configuration of version 0.3.0.
pub async fn check(configuration: &v0_3::Configuration, options: &CheckOptions) -> Report {
    check::check(&configuration.to_internal(), options).await
}

/// Reads both clusters, and returns where each partition would resume after MirrorMaker 2.
pub async fn plan(
    flow: &v0_2::Flow,
    source: &v0_2::Cluster,
    target: &v0_2::Cluster,
) -> Result<Vec<TakeOverRow>, TakeOverError> {
    take_over::plan(&flow.to_internal(), &source.to_internal(), &target.to_internal()).await
}

/// Reads both clusters, and returns where each partition would resume after MirrorMaker 2.
pub async fn plan_take_over(
    flow: &v0_3::Flow,
    source: &v0_3::Cluster,
    target: &v0_3::Cluster,
) -> Result<Vec<TakeOverRow>, TakeOverError> {
    take_over::plan(&flow.to_internal(), &source.to_internal(), &target.to_internal()).await
}
