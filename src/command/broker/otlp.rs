//! Options of `strait broker` for the OpenTelemetry export: the replicator's keys `metrics.otlp_*`, with the same checks.

use std::path::PathBuf;

use strait_broker::Settings;
use strait_replicator::config::{Metrics, Problem};

use crate::Failure;

#[derive(clap::Args)]
pub(super) struct OtlpArguments {
    /// Push metrics to this OpenTelemetry receiver by OTLP/HTTP, such as http://127.0.0.1:4318.
    #[arg(long, value_name = "URL")]
    otlp_endpoint: Option<String>,
    /// How often to push metrics to the OpenTelemetry receiver, in milliseconds.
    #[arg(long, value_name = "MS", requires = "otlp_endpoint", default_value_t = Metrics::default().otlp_interval_ms)]
    #[arg(value_parser = clap::value_parser!(u64).range(100..=3_600_000))]
    otlp_interval_ms: u64,
    /// File with HTTP headers to send to the OpenTelemetry receiver, one `Name: value` per line.
    #[arg(long, value_name = "FILE", requires = "otlp_endpoint")]
    otlp_headers_file: Option<PathBuf>,
    /// PEM file with the CA certificates to trust for an https receiver. Default: the system's certificates.
    #[arg(long, value_name = "FILE", requires = "otlp_endpoint")]
    otlp_ca_file: Option<PathBuf>,
    /// OpenTelemetry resource attributes to attach to the pushed metrics, as KEY=VALUE pairs separated by commas.
    #[arg(long, value_name = "K=V", requires = "otlp_endpoint", value_delimiter = ',')]
    otlp_resource_attributes: Vec<String>,
}

impl OtlpArguments {
    pub(super) fn apply(&self, settings: Settings) -> Result<Settings, Failure> {
        let metrics = Metrics {
            otlp_endpoint: self.otlp_endpoint.clone().unwrap_or_default(),
            otlp_interval_ms: self.otlp_interval_ms,
            otlp_headers_file: self.otlp_headers_file.clone(),
            otlp_ca_file: self.otlp_ca_file.clone(),
            otlp_resource_attributes: self.otlp_resource_attributes.clone(),
            ..Metrics::default()
        };
        match metrics.otlp_exporter() {
            Ok(Some(exporter)) => Ok(settings.with_otlp(exporter)),
            Ok(None) => Ok(settings),
            Err(Problem { key, value, allowed, .. }) => {
                let option = key.trim_start_matches("metrics.").replace('_', "-");
                Err(Failure::WrongInput(format!("error: --{option} {value}: expected {allowed}")))
            }
        }
    }
}
