//! What `/metrics` has, and where metrics are pushed to.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use strait_client::Store;
use strait_http::{OtlpError, OtlpExporter, OtlpSettings};

use super::http::secret_file;
use super::key::{choice, keys};
use super::{Problem, USABLE, problem};

const ENDPOINT: &str = "an http:// or https:// URL without user, password or query";

choice! {
    /// Level of detail of the series.
    pub enum Detail {
        Flow = "flow",
        Topic = "topic",
        Partition = "partition",
    }
}

keys! {
    /// What the daemon shows at `/metrics`.
    pub struct Metrics in "metrics." {
        "Metrics" {
            /// Level of detail of the metrics. `partition` exports 3 series for each partition. If you have thousands of
            /// partitions, `topic` keeps scrapes small. With `flow`, their size does not depend on the number of topics.
            detail: Detail = Detail::Partition, example: "\"topic\"";
            /// Adds the metrics of MirrorMaker 2 under the names that dashboards of Strimzi expect. This adds 12 series for each
            /// partition, regardless of `detail`.
            mirror_maker_names: bool = false, example: "true";
            /// Also pushes metrics to this OpenTelemetry receiver by OTLP/HTTP. `/v1/metrics` is appended unless the URL ends
            /// with it. Empty: no export.
            otlp_endpoint: String = String::new(), allowed: ENDPOINT, example: "\"http://127.0.0.1:4318\"";
            /// Interval of OTLP exports.
            otlp_interval_ms: u64 = 15_000, range: 100..=3_600_000, example: "60000";
            /// File with HTTP headers for the receiver, such as a token, with one `Name: value` per line. It is read for each
            /// export.
            otlp_headers_file: Option<PathBuf> = None, allowed: "a file", example: "\"/etc/strait/otlp-headers\"";
            /// Trusted certificates for an https receiver. Without this key, Strait trusts the system's certificates.
            otlp_ca_file: Option<PathBuf> = None, allowed: "a file in PEM", example: "\"/etc/strait/otlp-ca.pem\"";
            /// Resource attributes of exports. They can override `service.name` and `service.instance.id`.
            otlp_resource_attributes: Vec<String> = Vec::new(), allowed: "a list of KEY=VALUE",
                example: "[\"deployment.environment.name=production\"]";
        }
    }
}

impl Metrics {
    /// The exporter, if an endpoint is set. Reads the files that the keys name.
    ///
    /// # Errors
    /// The first key that can't be used.
    pub fn otlp_exporter(&self) -> Result<Option<OtlpExporter>, Problem> {
        if self.otlp_endpoint.is_empty() {
            return Ok(None);
        }
        let wrong_ca =
            |reason: String| unusable("metrics.otlp_ca_file", self.otlp_ca_file.as_deref(), &reason);
        let authorities = self.otlp_ca_file.clone().map(|file| Store { file, password: None }.trusted());
        let settings = OtlpSettings {
            endpoint: self.otlp_endpoint.clone(),
            interval: Duration::from_millis(self.otlp_interval_ms),
            headers: self.otlp_headers_file.clone().map(secret_file),
            authorities: authorities
                .transpose()
                .map_err(|error| wrong_ca(error.to_string()))?
                .unwrap_or_default(),
            resource_attributes: self.resource_attributes()?,
        };
        OtlpExporter::new(settings).map(Some).map_err(|error| match error {
            OtlpError::Endpoint => {
                let may_have_secret = self.otlp_endpoint.contains(['@', '?']);
                problem(
                    "metrics.otlp_endpoint",
                    if may_have_secret { "***" } else { &self.otlp_endpoint },
                    ENDPOINT,
                )
            }
            OtlpError::Headers(reason) => {
                unusable("metrics.otlp_headers_file", self.otlp_headers_file.as_deref(), &reason)
            }
            OtlpError::NoAuthorities => wrong_ca(error.to_string()),
        })
    }

    fn resource_attributes(&self) -> Result<BTreeMap<String, String>, Problem> {
        let pairs = self.otlp_resource_attributes.iter().map(|pair| match pair.split_once('=') {
            Some((key, value)) if !key.trim().is_empty() => {
                Ok((key.trim().to_owned(), value.trim().to_owned()))
            }
            _ => Err(problem("metrics.otlp_resource_attributes", pair, "KEY=VALUE")),
        });
        pairs.collect()
    }
}

fn unusable(key: &str, file: Option<&Path>, reason: &str) -> Problem {
    problem(key, &file.map(Path::to_string_lossy).unwrap_or_default(), &format!("{USABLE}: {reason}"))
}
