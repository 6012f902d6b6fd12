//! Prometheus' metric families as `ExportMetricsServiceRequest` in OTLP's JSON encoding, where integers of 64 bits are strings
//! and enums are numbers. Names and labels are unchanged, so that the same queries work.

use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

use prometheus::proto::{Histogram, Metric, MetricFamily, MetricType};
use serde_json::{Value, json};

/// Data points of one request: some 300 kB, below the limits of common receivers.
const MAX_POINTS: usize = 1_000;
/// `AGGREGATION_TEMPORALITY_CUMULATIVE`.
const CUMULATIVE: u8 = 2;

/// What all requests of one export have in common.
pub(super) struct Export {
    resource: Value,
    started: String,
    now: String,
}

impl Export {
    pub(super) fn new(resource: &BTreeMap<String, String>, started: SystemTime, now: SystemTime) -> Self {
        let nanoseconds =
            |time: SystemTime| time.duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos().to_string();
        let resource = resource.iter().map(|(key, value)| attribute(key, value)).collect();
        Self { resource, started: nanoseconds(started), now: nanoseconds(now) }
    }

    /// Each request is encoded when it is taken.
    pub(super) fn requests(&self, families: &[MetricFamily]) -> impl Iterator<Item = Value> {
        let parts = families
            .iter()
            .flat_map(|family| family.get_metric().chunks(MAX_POINTS).map(move |series| (family, series)));
        let mut parts = parts.peekable();
        std::iter::from_fn(move || {
            let (mut metrics, mut points) = (Vec::new(), 0);
            while let Some((family, series)) =
                parts.next_if(|(_, series)| points + series.len() <= MAX_POINTS)
            {
                points += series.len();
                metrics.push(self.metric(family, series));
            }
            (points > 0).then(|| self.request(metrics))
        })
    }

    fn request(&self, metrics: Vec<Value>) -> Value {
        let scope = json!({ "scope": { "name": "strait" } });
        let mut request = json!({ "resourceMetrics": [{ "resource": { "attributes": self.resource }, "scopeMetrics": [scope] }] });
        // Moved, since `json!` copies.
        request["resourceMetrics"][0]["scopeMetrics"][0]["metrics"] = metrics.into();
        request
    }

    /// Our registries have counters, histograms and gauges only.
    fn metric(&self, family: &MetricFamily, series: &[Metric]) -> Value {
        let kind = family.get_field_type();
        let (field, data) = match kind {
            MetricType::COUNTER => {
                ("sum", json!({ "aggregationTemporality": CUMULATIVE, "isMonotonic": true }))
            }
            MetricType::HISTOGRAM => ("histogram", json!({ "aggregationTemporality": CUMULATIVE })),
            _ => ("gauge", json!({})),
        };
        let mut metric = json!({ "name": family.name(), "description": family.help(), field: data });
        metric[field]["dataPoints"] = series.iter().map(|series| self.point(kind, series)).collect();
        metric
    }

    fn point(&self, kind: MetricType, series: &Metric) -> Value {
        let mut point = match kind {
            MetricType::COUNTER => json!({ "asDouble": double(series.get_counter().get_value()) }),
            MetricType::HISTOGRAM => histogram(series.get_histogram()),
            _ => json!({ "asDouble": double(series.get_gauge().get_value()) }),
        };
        point["attributes"] =
            series.get_label().iter().map(|label| attribute(label.name(), label.value())).collect();
        point["timeUnixNano"] = self.now.as_str().into();
        if kind != MetricType::GAUGE {
            point["startTimeUnixNano"] = self.started.as_str().into();
        }
        point
    }
}

/// A bucket of Prometheus includes those below it. One of OTLP does not, and the last has no bound.
fn histogram(histogram: &Histogram) -> Value {
    let (buckets, count) = (histogram.get_bucket(), histogram.get_sample_count());
    let bounds: Vec<f64> = buckets.iter().map(|bucket| bucket.upper_bound()).collect();
    let totals = buckets.iter().map(|bucket| bucket.cumulative_count()).chain([count]);
    let mut below = 0;
    let counts: Vec<String> =
        totals.map(|total| total.saturating_sub(std::mem::replace(&mut below, total)).to_string()).collect();
    let sum = double(histogram.get_sample_sum());
    json!({ "count": count.to_string(), "sum": sum, "explicitBounds": bounds, "bucketCounts": counts })
}

fn attribute(key: &str, value: &str) -> Value {
    json!({ "key": key, "value": { "stringValue": value } })
}

fn double(number: f64) -> Value {
    match number {
        f64::INFINITY => "Infinity".into(),
        f64::NEG_INFINITY => "-Infinity".into(),
        _ if number.is_nan() => "NaN".into(),
        _ => number.into(),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use prometheus::HistogramOpts;

    use super::*;
    use crate::metrics::{Families, Kind};

    /// The metrics of each request.
    fn exported(collect: impl Fn(&mut Families) + Send + Sync) -> Vec<Value> {
        let export = Export::new(&BTreeMap::new(), UNIX_EPOCH, UNIX_EPOCH + Duration::from_nanos(7));
        let metrics = |mut request: Value| request["resourceMetrics"][0]["scopeMetrics"][0]["metrics"].take();
        let mut families = Families::default();
        collect(&mut families);
        export.requests(&families.into_messages()).map(metrics).collect()
    }

    #[test]
    fn each_kind_of_metric_is_encoded() {
        let options = HistogramOpts::new("c", "C").buckets(vec![1.0, 2.0]);
        let histogram = prometheus::Histogram::with_opts(options).expect("buckets");
        [0.5, 1.0, 9.0].into_iter().for_each(|value| histogram.observe(value));
        let found = exported(|families| {
            families.add("a", "A", Kind::Counter, &[("flow", "x")], 3.0);
            families.add("b", "B", Kind::Gauge, &[], f64::NAN);
            families.add_histogram("c", "C", &[], &histogram);
        });
        let expected = json!([
            { "name": "a", "description": "A", "sum": { "aggregationTemporality": 2, "isMonotonic": true, "dataPoints": [{
                "attributes": [{ "key": "flow", "value": { "stringValue": "x" } }],
                "startTimeUnixNano": "0", "timeUnixNano": "7", "asDouble": 3.0,
            }] } },
            { "name": "b", "description": "B", "gauge": { "dataPoints": [{
                "attributes": [], "timeUnixNano": "7", "asDouble": "NaN",
            }] } },
            { "name": "c", "description": "C", "histogram": { "aggregationTemporality": 2, "dataPoints": [{
                "attributes": [], "startTimeUnixNano": "0", "timeUnixNano": "7",
                "count": "3", "sum": 10.5, "explicitBounds": [1.0, 2.0], "bucketCounts": ["2", "0", "1"],
            }] } },
        ]);
        assert_eq!(found, [expected]);
    }

    #[test]
    fn many_series_are_split_into_requests() {
        let found =
            exported(|families| (0..2_001).for_each(|_| families.add("a", "", Kind::Gauge, &[], 1.0)));
        let points = found.iter().filter_map(|metrics| metrics[0]["gauge"]["dataPoints"].as_array());
        assert_eq!(points.map(Vec::len).collect::<Vec<_>>(), [1_000, 1_000, 1]);
    }
}
