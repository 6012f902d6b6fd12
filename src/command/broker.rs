//! `strait broker`: one Kafka-compatible broker in the foreground.

// Options of the OpenTelemetry export.
mod otlp;
mod server_properties;

use std::path::PathBuf;
use std::time::Duration;

use strait_broker::{MetricsDetail, Settings};

use super::systemd;
use crate::stop::daemon_stop_requested;
use crate::{Failure, output};

const DEFAULT_LISTEN: &str = "127.0.0.1:9092";

/// What has metrics of its own.
#[derive(Clone, Copy, clap::ValueEnum)]
enum Detail {
    Broker,
    Topic,
    Partition,
}

#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Folder for the broker's data. It is created and formatted if it is missing or empty.
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// Address on which to listen for plaintext connections; it overrides `listeners`. Port 0 picks any free port. Default:
    /// 127.0.0.1:9092.
    #[arg(long, value_name = "HOST:PORT")]
    listen: Option<String>,
    /// Address that the broker tells clients to connect to, if it differs from the listener's (`advertised.listeners`).
    #[arg(long, value_name = "HOST:PORT")]
    advertise: Option<String>,
    /// Experimental: join the Apache Kafka 4.x cluster that has a broker at this address, instead of running alone. Several
    /// addresses are separated by commas.
    #[arg(long, value_name = "HOST:PORT")]
    join: Option<String>,
    /// The id of this broker (`node.id`). With --join, it must be unique in the cluster.
    #[arg(long, value_name = "ID", value_parser = clap::value_parser!(i32).range(0..))]
    node_id: Option<i32>,
    /// Default number of partitions of a new topic (`num.partitions`).
    #[arg(long, value_parser = clap::value_parser!(i32).range(1..=10_000))]
    partitions: Option<i32>,
    /// Do not create topics automatically (`auto.create.topics.enable=false`).
    #[arg(long)]
    no_auto_create: bool,
    /// Address on which to serve health checks and metrics over HTTP.
    #[arg(long, value_name = "HOST:PORT")]
    http: Option<String>,
    /// Whether to report metrics only for the whole broker, also for each topic, or also for each partition.
    #[arg(long, value_name = "LEVEL", value_enum, default_value_t = Detail::Topic)]
    metrics_detail: Detail,
    #[command(flatten)]
    otlp: otlp::OtlpArguments,
    /// Path of a Kafka `server.properties` file. Command-line options override its settings.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Read broker settings from environment variables, as Kafka's container images do, such as `KAFKA_NUM_PARTITIONS=3`. They
    /// override the file of --config.
    #[arg(long)]
    environment: bool,
    /// Exit after running for this long, such as `30s`. Alias: --duration.
    #[arg(long = "for", alias = "duration", value_parser = humantime::parse_duration)]
    stop_after: Option<Duration>,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let settings = settings(arguments)?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .map_err(|error| Failure::Failed(error.into()))?;
    let data = arguments.data.display().to_string();
    let started = move |bootstrap: &str| {
        systemd::ready();
        // A broker runs on where nobody reads this.
        let _ = output::print_line(&format!("broker at {bootstrap}, data in {data}"));
    };
    let stop = systemd::stopping(daemon_stop_requested(
        arguments.stop_after,
        "ignored, the configuration is read only at startup",
    ));
    let served = async {
        tokio::spawn(systemd::keep_watchdog(Vec::new));
        // In a task of its own: work that blocks may then move other tasks to another thread.
        tokio::spawn(strait_broker::run(settings, started, stop)).await
    };
    let outcome = runtime.block_on(served).map_err(|error| Failure::Failed(error.into()))?;
    // Its text holds those of its causes.
    outcome.map_err(|error| Failure::Failed(anyhow::Error::msg(error.to_string())))
}

pub(super) fn settings(arguments: &Arguments) -> Result<Settings, Failure> {
    let listen = arguments.listen.as_deref().unwrap_or(DEFAULT_LISTEN);
    let mut settings = Settings::new(arguments.data.clone(), listen.to_owned());
    if let Some(addresses) = &arguments.join {
        settings = settings.with_join(addresses.clone());
    }
    if let Some(http) = &arguments.http {
        settings = settings.with_http(http.clone());
    }
    settings = settings.with_metrics_detail(match arguments.metrics_detail {
        Detail::Broker => MetricsDetail::Broker,
        Detail::Topic => MetricsDetail::Topic,
        Detail::Partition => MetricsDetail::Partition,
    });
    settings = arguments.otlp.apply(settings)?;
    if let Some(path) = &arguments.config {
        server_properties::read(path, &mut settings, arguments.listen.is_some())?;
    }
    if arguments.environment {
        server_properties::read_variables(std::env::vars(), &mut settings, arguments.listen.is_some())?;
    }
    let mut set = |key: &str, value: &str| {
        settings.set(key, value).map(drop).map_err(|error| Failure::WrongInput(format!("error: {error}")))
    };
    if let Some(address) = &arguments.advertise {
        set("advertised.listeners", &format!("PLAINTEXT://{address}"))?;
    }
    if let Some(id) = arguments.node_id {
        set("node.id", &id.to_string())?;
    }
    if let Some(partitions) = arguments.partitions {
        set("num.partitions", &partitions.to_string())?;
    }
    if arguments.no_auto_create {
        set("auto.create.topics.enable", "false")?;
    }
    settings.check().map_err(|error| Failure::WrongInput(format!("error: {error}")))?;
    Ok(settings)
}
