//! Metrics as a picture taken at each scrape: series that are gone are not shown, and none are merged.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::{Arc, OnceLock};

use axum::Router;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use prometheus::core::Metric as _;
use prometheus::proto::{Counter, Gauge, LabelPair, Metric, MetricFamily, MetricType};
use prometheus::{Histogram, TextEncoder};

use crate::problem::Problem;

/// Room for the comments of a family, so that the text of a large scrape is not copied to grow it.
const HEADER_BYTES: usize = 1_024;

/// What a number means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Grows from the start of the process.
    Counter,
    Gauge,
}

/// The families of one scrape.
#[derive(Debug, Default)]
pub struct Families {
    by_name: BTreeMap<String, Family>,
    /// Counters and gauges are written as text at once. As messages they would take five times the memory, and a large flow has
    /// hundreds of thousands.
    is_text: bool,
}

#[derive(Debug, Default)]
struct Family {
    message: MetricFamily,
    /// The series that are not in the message.
    lines: String,
}

impl Families {
    /// Adds one series.
    pub fn add(&mut self, name: &str, help: &str, kind: Kind, labels: &[(&str, &str)], value: f64) {
        let kind_of_family = match kind {
            Kind::Counter => MetricType::COUNTER,
            Kind::Gauge => MetricType::GAUGE,
        };
        let is_text = self.is_text;
        self.change(name, help, kind_of_family, |family| match is_text {
            true => write_series(&mut family.lines, name, labels, value),
            false => family.message.mut_metric().push(metric(kind, labels, value)),
        });
    }

    /// Adds one series of buckets, as they are now.
    pub fn add_histogram(&mut self, name: &str, help: &str, labels: &[(&str, &str)], histogram: &Histogram) {
        let mut metric = histogram.metric();
        metric.set_label(pairs(labels));
        self.change(name, help, MetricType::HISTOGRAM, |family| family.message.mut_metric().push(metric));
    }

    /// Adds a family that a collector of the crate `prometheus` has made.
    #[cfg(target_os = "linux")]
    pub(crate) fn add_family(&mut self, message: MetricFamily) {
        self.by_name.insert(message.name().to_owned(), Family { message, lines: String::new() });
    }

    fn change(&mut self, name: &str, help: &str, kind: MetricType, change: impl FnOnce(&mut Family)) {
        if let Some(family) = self.by_name.get_mut(name) {
            return change(family);
        }
        let family = self.by_name.entry(name.to_owned()).or_default();
        family.message.set_name(name.to_owned());
        family.message.set_help(help.to_owned());
        family.message.set_field_type(kind);
        change(family);
    }

    pub(crate) fn into_messages(self) -> Vec<MetricFamily> {
        self.by_name.into_values().map(|family| family.message).collect()
    }

    fn into_text(self) -> Result<String, prometheus::Error> {
        let bytes: usize = self.by_name.values().map(|family| family.lines.len() + HEADER_BYTES).sum();
        let mut text = String::with_capacity(bytes);
        for (name, Family { message, lines }) in self.by_name {
            if lines.is_empty() {
                TextEncoder::new().encode_utf8(&[message], &mut text)?;
                continue;
            }
            let help = message.help().replace('\\', r"\\").replace('\n', r"\n");
            let kind = if message.get_field_type() == MetricType::COUNTER { "counter" } else { "gauge" };
            text.extend(["# HELP ", &name, " ", &help, "\n# TYPE ", &name, " ", kind, "\n", &lines]);
        }
        Ok(text)
    }
}

fn write_series(text: &mut String, name: &str, labels: &[(&str, &str)], value: f64) {
    text.push_str(name);
    for (index, (label, value)) in labels.iter().enumerate() {
        text.push(if index == 0 { '{' } else { ',' });
        text.push_str(label);
        text.push_str("=\"");
        if value.bytes().any(|byte| matches!(byte, b'\\' | b'\n' | b'"')) {
            text.push_str(&value.replace('\\', r"\\").replace('\n', r"\n").replace('"', "\\\""));
        } else {
            text.push_str(value);
        }
        text.push('"');
    }
    if !labels.is_empty() {
        text.push('}');
    }
    // Writing to a string cannot fail.
    let _ = writeln!(text, " {value}");
}

fn pairs(labels: &[(&str, &str)]) -> Vec<LabelPair> {
    let pairs = labels.iter().map(|(name, value)| {
        let mut pair = LabelPair::default();
        pair.set_name((*name).to_owned());
        pair.set_value((*value).to_owned());
        pair
    });
    pairs.collect()
}

fn metric(kind: Kind, labels: &[(&str, &str)], value: f64) -> Metric {
    let mut metric = Metric::default();
    metric.set_label(pairs(labels));
    match kind {
        Kind::Counter => {
            let mut counter = Counter::default();
            counter.set_value(value);
            metric.set_counter(counter);
        }
        Kind::Gauge => {
            let mut gauge = Gauge::default();
            gauge.set_value(value);
            metric.set_gauge(gauge);
        }
    }
    metric
}

type Collect = Box<dyn Fn(&mut Families) + Send + Sync>;

/// Where the metrics of a process come from. It has none until [`register`](crate::register) is called.
#[derive(Clone, Default)]
pub struct Registry(Arc<OnceLock<Collect>>);

impl Registry {
    pub fn new() -> Self {
        Self::default()
    }

    pub(crate) fn set(&self, collect: Collect) -> Result<(), prometheus::Error> {
        self.0.set(collect).map_err(|_| prometheus::Error::AlreadyReg)
    }

    pub(crate) fn messages(&self) -> Vec<MetricFamily> {
        self.fill(Families::default()).into_messages()
    }

    fn text(&self) -> Result<String, prometheus::Error> {
        self.fill(Families { is_text: true, ..Families::default() }).into_text()
    }

    fn fill(&self, mut families: Families) -> Families {
        if let Some(collect) = self.0.get() {
            collect(&mut families);
        }
        families
    }
}

impl std::fmt::Debug for Registry {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("Registry")
    }
}

/// `/metrics` in Prometheus' text format.
pub fn metrics(registry: Registry) -> Router {
    Router::new().route("/metrics", get(move || std::future::ready(encode(&registry))))
}

fn encode(registry: &Registry) -> Response {
    let content_type = [(header::CONTENT_TYPE, prometheus::TEXT_FORMAT)];
    match registry.text() {
        Ok(text) => (content_type, text).into_response(),
        Err(error) => {
            let status = StatusCode::INTERNAL_SERVER_ERROR;
            Problem::new(status, "metrics-failed", "Failed to encode the metrics", error.to_string())
                .into_response()
        }
    }
}

#[cfg(test)]
mod tests {
    use prometheus::HistogramOpts;

    use super::*;

    #[test]
    fn the_text_is_what_the_encoder_of_prometheus_writes() {
        let histogram = Histogram::with_opts(HistogramOpts::new("seconds", "Seconds.")).expect("a histogram");
        histogram.observe(0.3);
        let collect = move |families: &mut Families| {
            families.add("records_total", "Two\nlines with \\ and \".", Kind::Counter, &[], 3e15);
            families.add_histogram("latency_seconds", "Latency.", &[("flow", "a--b")], &histogram);
            for (group, value) in [("", 0.0), ("größe", -0.25), ("a\\n\"b\"\nc", f64::NAN)] {
                families.add("lag", "Lag.", Kind::Gauge, &[("flow", "a--b"), ("group", group)], value);
            }
        };
        let registry = Registry::new();
        registry.set(Box::new(collect)).expect("an empty registry");
        let expected = TextEncoder::new().encode_to_string(&registry.messages()).expect("text");
        assert_eq!(registry.text().expect("text"), expected);
    }
}
