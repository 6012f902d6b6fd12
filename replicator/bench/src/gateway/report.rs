//! The range of each figure on each route, and the gateway's distance from HAProxy beside its bar.

use serde::Serialize;

use super::load::Costs;
use super::{Route, Run};
use crate::comparison::{Format, Spread};

/// The most that the gateway may cost, compared with HAProxy in the same round.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Bar {
    Ratio(f64),
    Difference(f64),
}

/// One figure on all routes.
#[derive(Clone, Debug, Serialize)]
pub struct GatewayFigure {
    /// Its name in each run.
    pub key: &'static str,
    #[serde(skip)]
    pub label: &'static str,
    #[serde(skip)]
    pub format: Format,
    pub direct: Option<Spread>,
    pub haproxy: Option<Spread>,
    pub gateway: Option<Spread>,
    /// The gateway's figure minus HAProxy's if the bar is a difference, and otherwise divided by it.
    pub compared: Option<Spread>,
    pub bar: Option<Bar>,
}

/// What `strait tools bench gateway` prints.
#[derive(Clone, Debug, Serialize)]
pub struct GatewayReport {
    pub figures: Vec<GatewayFigure>,
    runs: Vec<Run>,
}

impl GatewayReport {
    pub(super) fn new(runs: Vec<Run>) -> Self {
        let figure = |key, label, format, bar, read: fn(&Costs) -> Option<f64>| {
            let values =
                |route| runs.iter().filter(move |run| run.route == route).map(|run| read(&run.costs));
            let compared =
                values(Route::Gateway).zip(values(Route::Haproxy)).map(|(gateway, haproxy)| match bar {
                    Some(Bar::Difference(_)) => Some(gateway? - haproxy?),
                    _ => Some(gateway? / haproxy?),
                });
            let [direct, haproxy, gateway] =
                [Route::Direct, Route::Haproxy, Route::Gateway].map(values).map(Spread::new);
            GatewayFigure {
                key,
                label,
                format,
                direct,
                haproxy,
                gateway,
                compared: Spread::new(compared),
                bar,
            }
        };
        let (times, plus) = (|bar| Some(Bar::Ratio(bar)), |bar| Some(Bar::Difference(bar)));
        let (coarse, fine) = (Format::Decimals(1), Format::Decimals(3));
        let figures = vec![
            figure("produce_cpu_seconds_per_gib", "CPU-s/GiB produced", fine, times(1.3), |costs| {
                costs.produce_cpu_seconds_per_gib
            }),
            figure("fetch_cpu_seconds_per_gib", "CPU-s/GiB fetched", fine, times(1.3), |costs| {
                costs.fetch_cpu_seconds_per_gib
            }),
            figure("cpu_microseconds_per_request", "CPU-us/small request", coarse, times(2.0), |costs| {
                costs.cpu_microseconds_per_request
            }),
            figure("milliseconds_p50", "p50 ms", fine, plus(0.1), |costs| costs.milliseconds_p50),
            figure("milliseconds_p99", "p99 ms", fine, plus(1.0), |costs| costs.milliseconds_p99),
            figure("peak_resident_bytes", "peak RSS MiB", Format::Mebibytes, None, |costs| {
                Some(costs.peak_resident_bytes? as f64)
            }),
        ];
        Self { figures, runs }
    }
}
