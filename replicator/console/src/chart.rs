//! The last hour as a line. Colours and widths are in the style sheet.

use maud::{Markup, html};

use crate::format::{clock, duration, grouped, per_second};
use crate::view::Point;

/// What a chart shows.
const SPAN_MS: i64 = 3_600_000;
/// Steps of half a minute: a line needs no more, and a page stays small.
const STEPS: i64 = 120;
const HEIGHT: f64 = 40.0;

/// One number of each point, and how it is written.
pub(crate) struct Chart<'t> {
    pub(crate) title: &'t str,
    pub(crate) value: fn(&Point) -> Option<f32>,
    pub(crate) text: fn(f64) -> String,
}

pub(crate) const LAG: Chart<'static> =
    Chart { title: "Lag", value: |point| point.lag_seconds, text: duration };
pub(crate) const RATE: Chart<'static> =
    Chart { title: "Records per second", value: |point| point.records_per_second, text: per_second };
pub(crate) const LAG_RECORDS: Chart<'static> = Chart {
    title: "Lag in records",
    value: |point| point.lag_records,
    text: |records| grouped(records.round() as i64),
};

impl Chart<'_> {
    pub(crate) fn draw(&self, points: &[Point], now_ms: i64) -> Markup {
        let steps = self.steps(points, now_ms);
        let highest = points.iter().filter(|point| point.at_ms > now_ms - SPAN_MS);
        let highest = highest.filter_map(|point| Some((point.at_ms, (self.value)(point)?)));
        let highest = highest.max_by(|one, other| one.1.total_cmp(&other.1));
        let text = |value: f32| (self.text)(f64::from(value));
        html! {
            figure class="chart" {
                figcaption { (self.title) }
                @if let Some((at_ms, value)) = highest {
                    @let label = format!(
                        "{} in the last hour: at most {}, at {} UTC", self.title, text(value), clock(at_ms, now_ms)
                    );
                    // What is almost nothing looks like nothing.
                    @let scale = value.max(1.0);
                    svg viewBox={ "0 0 " (STEPS) " " (HEIGHT) } preserveAspectRatio="none" role="img" aria-label=(label) {
                        path class="area" d=(path(&steps, scale, true)) {}
                        path class="line" d=(path(&steps, scale, false)) {}
                    }
                    p class="scale" { "at most " (text(value)) " at " (clock(at_ms, now_ms)) }
                } @else {
                    p class="scale" { "No data yet: one point each 10 s." }
                }
            }
        }
    }

    /// The highest value of each step.
    fn steps(&self, points: &[Point], now_ms: i64) -> Vec<Option<f32>> {
        let mut steps = vec![None; STEPS as usize + 1];
        for point in points {
            let at = (point.at_ms - now_ms + SPAN_MS) * STEPS / SPAN_MS;
            let step = usize::try_from(at).ok().and_then(|at| steps.get_mut(at));
            if let (Some(step), Some(value)) = (step, (self.value)(point)) {
                *step = Some(step.map_or(value, |known: f32| known.max(value)));
            }
        }
        steps
    }
}

/// A line with gaps where nothing is known, or the area below it.
fn path(steps: &[Option<f32>], highest: f32, is_area: bool) -> String {
    let height = |value: f32| {
        let share = if highest > 0.0 { f64::from(value / highest) } else { 0.0 };
        (1.0 + (HEIGHT - 2.0) * (1.0 - share)).round()
    };
    let mut path = String::new();
    let mut begun: Option<usize> = None;
    for (step, value) in steps.iter().enumerate() {
        match (value, begun) {
            (Some(value), None) => {
                begun = Some(step);
                let from = if is_area { format!("{HEIGHT}V") } else { String::new() };
                path.push_str(&format!("M{step} {from}{}", height(*value)));
                if !is_area {
                    // One point alone is seen too.
                    path.push_str("h.5");
                }
            }
            (Some(value), Some(_)) => path.push_str(&format!("L{step} {}", height(*value))),
            (None, Some(_)) => {
                close(&mut path, is_area);
                begun = None;
            }
            (None, None) => {}
        }
    }
    if begun.is_some() {
        close(&mut path, is_area);
    }
    path
}

fn close(path: &mut String, is_area: bool) {
    if is_area {
        path.push_str(&format!("V{HEIGHT}Z"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn point(at_ms: i64, lag_seconds: Option<f32>) -> Point {
        Point { at_ms, lag_seconds, lag_records: None, records_per_second: None, bytes_per_second: None }
    }

    #[test]
    fn a_line_has_gaps_where_nothing_is_known() {
        let now = 1_798_115_465_000;
        let chart = Chart { title: "Lag", value: |point| point.lag_seconds, text: duration };
        let minute = |minute: i64, lag| point(now - minute * 60_000, lag);
        let points = [
            minute(61, Some(900.0)),
            minute(60, Some(0.0)),
            minute(59, Some(10.0)),
            minute(58, None),
            minute(1, Some(20.0)),
            minute(0, Some(5.0)),
        ];
        let steps = chart.steps(&points, now);
        assert_eq!(path(&steps[..4], 20.0, false), "M0 39h.5M2 20h.5");
        assert_eq!(path(&[Some(0.0), Some(20.0)], 20.0, true), "M0 40V39L1 1V40Z");
        assert_eq!(path(&[Some(0.0)], 0.0, false), "M0 39h.5");
        let shown = chart.draw(&points, now).into_string();
        assert!(
            shown.contains(r#"aria-label="Lag in the last hour: at most 20 s, at 12:30:05 UTC""#),
            "{shown}"
        );
        assert!(chart.draw(&[], now).into_string().contains("No data yet"));
    }
}
