//! The data of charts, which charts.js draws. Without a script, the newest and the highest value are shown as text.

use maud::{Html, html};

use crate::format::{UNKNOWN, bytes_per_second, clock, duration, grouped, per_second};
use crate::list::Query;
use crate::view::Point;

/// The ranges in minutes, with their names. The daemon keeps no more than the last one, which is the default.
const RANGES: [(i64, &str); 3] = [(5, "5 minutes"), (15, "15 minutes"), (60, "1 hour")];

/// One number of each point, and how it is written.
pub(crate) struct Chart {
    title: &'static str,
    /// How charts.js writes values.
    unit: &'static str,
    value: fn(&Point) -> Option<f32>,
    text: fn(f64) -> String,
}

pub(crate) const LAG: Chart =
    Chart { title: "Lag", unit: "seconds", value: |point| point.lag_seconds, text: duration };
pub(crate) const LAG_RECORDS: Chart = Chart {
    title: "Lag in records",
    unit: "records",
    value: |point| point.lag_records,
    text: |records| grouped(records.round() as i64),
};
pub(crate) const RATE: Chart = Chart {
    title: "Records per second",
    unit: "rate",
    value: |point| point.records_per_second,
    text: per_second,
};
pub(crate) const BYTES: Chart = Chart {
    title: "Bytes per second",
    unit: "bytes",
    value: |point| point.bytes_per_second,
    text: bytes_per_second,
};

/// Charts of the same points, and links that choose their range.
pub(crate) fn charts(charts: &[Chart], points: &[Point], now_ms: i64, (path, query): (&str, &Query)) -> Html {
    let [.., longest] = RANGES;
    let (minutes, _) =
        RANGES.into_iter().find(|(minutes, _)| Some(*minutes) == query.minutes).unwrap_or(longest);
    let points: Vec<&Point> = points.iter().filter(|point| point.at_ms > now_ms - minutes * 60_000).collect();
    let times = json_list(points.iter().map(|point| (point.at_ms / 1000).to_string()));
    html! {
        section id="history" aria-labelledby="history-title" data-times=(times) data-now=(now_ms / 1000) {
            div class="heading" {
                h2 id="history-title" { "History" }
                nav class="chips" aria-label="Range" {
                    @for (range, label) in RANGES {
                        @let chosen = Query { minutes: Some(range), ..query.clone() };
                        a href=(chosen.address(path)) data-in-place aria-current=[(range == minutes).then_some("true")] { (label) }
                    }
                }
            }
            div class="charts" { @for chart in charts { (chart.figure(&points, now_ms)) } }
        }
    }
}

fn json_list(values: impl Iterator<Item = String>) -> String {
    format!("[{}]", values.collect::<Vec<_>>().join(","))
}

impl Chart {
    fn figure(&self, points: &[&Point], now_ms: i64) -> Html {
        let value = |point: &Point| (self.value)(point).filter(|value| value.is_finite()).map(f64::from);
        let values = points.iter().map(|point| match value(point) {
            Some(value) => ((value * 10.0).round() / 10.0).to_string(),
            None => "null".to_owned(),
        });
        let known = points.iter().filter_map(|point| Some((point.at_ms, value(point)?)));
        let summary = match known.max_by(|one, other| one.1.total_cmp(&other.1)) {
            Some((at_ms, highest)) => {
                let newest = points.last().and_then(|point| value(point));
                let newest = newest.map_or_else(|| UNKNOWN.to_owned(), self.text);
                let peak = format!("; peak {} at {}", (self.text)(highest), clock(at_ms, now_ms));
                format!("Latest {newest}{}", if highest > 0.0 { peak.as_str() } else { "" })
            }
            None if points.is_empty() => "No data yet; a point is added every 10 s".to_owned(),
            None => "Unknown in this range".to_owned(),
        };
        html! {
            figure class="chart" id={ "chart-" (self.unit) } data-unit=(self.unit) data-values=(json_list(values)) {
                figcaption { (self.title) }
                div class="plot scripted" data-drawn role="img" aria-label={ (self.title) ": " (summary) } {}
                p class="note" { (summary) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chart_has_the_points_of_its_range_and_gaps_where_nothing_is_known() {
        let now = 1_798_115_465_000;
        let points = [(61, Some(900.0)), (20, Some(30.0)), (2, None), (1, Some(20.26)), (0, Some(5.0))];
        let points = points.map(|(minutes, lag_seconds): (i64, _)| Point {
            at_ms: now - minutes * 60_000,
            lag_seconds,
            lag_records: None,
            records_per_second: None,
            bytes_per_second: None,
        });
        let shown = |minutes| {
            charts(&[LAG, RATE], &points, now, ("/", &Query { minutes, ..Query::default() })).into_string()
        };
        for (minutes, part) in [
            (None, r#"data-values="[30,null,20.3,5]""#),
            (Some(7), r#"data-values="[30,null,20.3,5]""#),
            (Some(5), r#"data-values="[null,20.3,5]""#),
            (Some(5), "Latest 5 s; peak 20 s at 12:30:05"),
            (Some(5), "Unknown in this range"),
        ] {
            assert!(shown(minutes).contains(part), "{part}: {}", shown(minutes));
        }
    }
}
