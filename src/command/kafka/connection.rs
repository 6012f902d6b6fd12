//! Where the cluster is, and who we are there.

use std::path::PathBuf;
use std::pin::Pin;
use std::time::Duration;

use strait_client::{ClientConfig, Cluster, ConsumerConfig};

use super::setting_refused;
use crate::Failure;
use crate::import::{self, Client};

#[derive(clap::Args)]
pub(crate) struct ConnectionArguments {
    /// Bootstrap servers, separated by commas.
    #[arg(long, global = true, env = "STRAIT_BOOTSTRAP", value_name = "HOST:PORT")]
    bootstrap: Option<String>,
    /// Properties file of a Kafka client: security, producer and consumer settings.
    #[arg(long, global = true, value_name = "FILE")]
    command_config: Option<PathBuf>,
}

impl ConnectionArguments {
    pub(crate) fn client(&self) -> Result<Client, Failure> {
        import::client(self.command_config.as_deref(), self.bootstrap.as_deref())
    }

    pub(crate) fn is_given(&self) -> bool {
        self.bootstrap.is_some() || self.command_config.is_some()
    }

    pub(crate) fn config(&self) -> Result<ClientConfig, Failure> {
        time_limits(&self.client()?)
    }

    pub(crate) async fn connect(&self) -> Result<Cluster, Failure> {
        Cluster::connect(self.config()?).await.map_err(|error| Failure::Failed(error.into()))
    }
}

/// The cluster with the client's settings of how long an answer, and an operation, may take.
fn time_limits(client: &Client) -> Result<ClientConfig, Failure> {
    let limit = |key: &str, limit: Duration| -> Result<Duration, Failure> {
        let Some(value) = client.settings.get(key) else { return Ok(limit) };
        let mut config = ConsumerConfig::default();
        config.set(key, value).map_err(|error| setting_refused(&error, ConsumerConfig::KEYS))?;
        let millis = config.get(key).and_then(|value| value.parse().ok());
        Ok(millis.map_or(limit, Duration::from_millis))
    };
    let cluster = client.cluster.clone();
    Ok(ClientConfig {
        request_timeout: limit("request.timeout.ms", cluster.request_timeout)?,
        operation_timeout: limit("default.api.timeout.ms", cluster.operation_timeout)?,
        ..cluster
    })
}

/// Runs a command that waits for brokers.
pub(crate) fn run_async(command: impl Future<Output = Result<(), Failure>>) -> Result<(), Failure> {
    run_boxed(Box::pin(command))
}

/// One function for all commands, so that the event loop is compiled once.
fn run_boxed(command: Pin<Box<dyn Future<Output = Result<(), Failure>> + '_>>) -> Result<(), Failure> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    runtime.map_err(|error| Failure::Failed(error.into()))?.block_on(command)
}
