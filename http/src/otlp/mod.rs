//! Pushes the metrics of a registry to an OpenTelemetry receiver by OTLP/HTTP. Values are cumulative, so a failed
//! export is not queued: the next one replaces it.

// The HTTP client.
mod client;
// Metric families in OTLP's JSON encoding.
mod encode;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::{Duration, Instant, SystemTime};

use rustls::pki_types::CertificateDer;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::time::{MissedTickBehavior, interval};
use tracing::{info, warn};

use crate::metrics::Registry;
use crate::reload::Source;
use client::Client;
use encode::Export;

/// Between warnings while exports fail.
const WARNING_INTERVAL: Duration = Duration::from_secs(300);

/// Where metrics are pushed to, and how often.
pub struct OtlpSettings {
    /// The receiver's URL; `/v1/metrics` is appended unless it ends with that.
    pub endpoint: String,
    pub interval: Duration,
    /// Lines of `Name: value`, read for each export.
    pub headers: Option<Source<String>>,
    /// Trusted for https; those of the system if empty.
    pub authorities: Vec<CertificateDer<'static>>,
    /// Added to the default resource attributes, which they override.
    pub resource_attributes: BTreeMap<String, String>,
}

/// A setting that can't be used. No text has a secret.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum OtlpError {
    #[error("invalid URL")]
    Endpoint,
    #[error("{0}")]
    Headers(String),
    #[error("no trusted CA certificates were found on this system")]
    NoAuthorities,
}

/// Pushes metrics at an interval.
#[derive(Clone)]
pub struct OtlpExporter {
    client: Client,
    interval: Duration,
    resource_attributes: BTreeMap<String, String>,
}

impl OtlpExporter {
    /// Checks the settings, without connecting.
    ///
    /// # Errors
    /// An invalid URL or headers file, or https without any trusted certificate.
    pub fn new(settings: OtlpSettings) -> Result<Self, OtlpError> {
        let OtlpSettings { endpoint, interval, headers, authorities, resource_attributes } = settings;
        Ok(Self { client: Client::new(&endpoint, headers, authorities)?, interval, resource_attributes })
    }

    /// Exports now and at each interval, until the future is dropped.
    pub async fn run(self, registry: Registry, service: &str, instance: String) -> Infallible {
        let (resource, started) = (self.resource(service, &instance), SystemTime::now());
        let mut ticks = interval(self.interval.max(Duration::from_millis(1)));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let (url, mut warned_at) = (self.client.url(), None::<Instant>);
        info!(%url, "exporting metrics over OTLP");
        loop {
            ticks.tick().await;
            let export = Export::new(&resource, started, SystemTime::now());
            match self.send(export, registry.clone()).await {
                Ok(()) if warned_at.take().is_some() => info!(%url, "OTLP export has recovered"),
                Err(error) if warned_at.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) => {
                    warned_at = Some(Instant::now());
                    warn!(%url, error, "OTLP export failed, retrying at each interval");
                }
                Ok(()) | Err(_) => {}
            }
        }
    }

    fn resource(&self, service: &str, instance: &str) -> BTreeMap<String, String> {
        let mut resource = self.resource_attributes.clone();
        let version = env!("CARGO_PKG_VERSION");
        for (key, value) in [("name", service), ("instance.id", instance), ("version", version)] {
            resource.entry(format!("service.{key}")).or_insert_with(|| value.to_owned());
        }
        resource
    }

    /// On a thread of its own: the runtime waits for its blocking tasks, so a receiver that hangs would delay a shutdown.
    async fn send(&self, export: Export, registry: Registry) -> Result<(), String> {
        let (client, (done, outcome)) = (self.client.clone(), oneshot::channel());
        let runtime = Handle::current();
        let send = move || {
            // Collecting can take long too. Some of the metrics describe the runtime.
            let _entered = runtime.enter();
            let families = registry.messages();
            drop(registry);
            drop(done.send(client.post_all(export.requests(&families))));
        };
        std::thread::Builder::new().name("otlp".to_owned()).spawn(send).map_err(|error| error.to_string())?;
        outcome.await.map_err(|error| error.to_string())?
    }
}
