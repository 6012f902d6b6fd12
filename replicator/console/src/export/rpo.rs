//! The RPO of a pair of clusters over the period: its figures, a chart, and the times at which it was too high or not known.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use maud::{Html, html};

use super::time::{dated, moment};
use crate::format::{duration, grouped, name};

const MINUTE_MS: i64 = 60_000;
/// A table lists the longest stretches of time only.
const MOST_ROWS: usize = 50;
/// A chart with more hours has a bar for each day.
const MOST_HOURS: i64 = 7 * 24;
/// A chart shows at least a day, if the period is that long, so that no single bar fills it.
const LEAST_MINUTES: i64 = 24 * 60;
const WIDTH: f64 = 1_000.0;
const HEIGHT: f64 = 140.0;
/// Above the bars, and below them.
const MARGIN: f64 = 22.0;
/// So that a small RPO does not look like none.
const LOWEST_BAR: f64 = 2.0;

/// Both directions between two clusters.
#[derive(Clone, Debug, Default)]
pub struct PairRpo {
    pub clusters: [String; 2],
    /// By their number since 1970.
    pub hours: BTreeMap<i64, Hour>,
    /// The last target in the period.
    pub target_ms: i64,
}

/// The lowest bit stands for the first minute of the hour.
#[derive(Clone, Copy, Debug, Default)]
pub struct Hour {
    pub measured: u64,
    pub missed: u64,
    pub worst_ms: i64,
}

/// Ranges of minutes since 1970.
type Stretches = Vec<Range<i64>>;

impl PairRpo {
    /// The stretches within a period whose minutes have this bit.
    fn stretches(&self, period: &Range<i64>, bits: fn(&Hour) -> u64) -> Stretches {
        let mut stretches = Stretches::new();
        for (number, hour) in &self.hours {
            let minutes = (0..60_i64).filter(|minute| (bits(hour) >> *minute) & 1 == 1);
            let minutes = minutes.map(|minute| number.saturating_mul(60).saturating_add(minute));
            for minute in minutes.filter(|minute| period.contains(minute)) {
                match stretches.last_mut() {
                    Some(last) if last.end == minute => last.end += 1,
                    _ => stretches.push(minute..minute + 1),
                }
            }
        }
        stretches
    }

    pub(super) fn first_measured_ms(&self, period_ms: &Range<i64>) -> Option<i64> {
        Some(self.stretches(&minutes_of(period_ms), |hour| hour.measured).first()?.start * MINUTE_MS)
    }

    /// Of the hours that these minutes touch.
    fn worst_ms(&self, minutes: &Range<i64>) -> i64 {
        let hours = self.hours.range(minutes.start.div_euclid(60)..=(minutes.end - 1).div_euclid(60));
        hours.map(|(_, hour)| hour.worst_ms).max().unwrap_or_default()
    }

    /// A sentence about the minutes of the period without a measurement, if there are any.
    pub(super) fn lack(&self, period_ms: &Range<i64>) -> Option<String> {
        let (period, [one, other]) = (minutes_of(period_ms), &self.clusters);
        let measured = self.stretches(&period, |hour| hour.measured);
        let Some(first) = measured.first() else {
            return Some(format!("Strait has no RPO of {one} and {other} for any part of the period."));
        };
        let later = period.end - first.start - length(&measured);
        let before =
            (first.start > period.start).then(|| format!("before {}", dated(first.start * MINUTE_MS)));
        let since = if before.is_some() { "since then" } else { "of the period" };
        let parts = Vec::from_iter(
            before.into_iter().chain((later > 0).then(|| format!("for {} {since}", minutes(later)))),
        );
        (!parts.is_empty())
            .then(|| format!("Strait has no RPO of {one} and {other} {}.", parts.join(", or ")))
    }

    pub(super) fn section(&self, period_ms: &Range<i64>) -> Html {
        let period = minutes_of(period_ms);
        let measured = self.stretches(&period, |hour| hour.measured);
        let missed = self.stretches(&period, |hour| hour.missed);
        html! {
            h3 { (name(&self.clusters[0])) " and " (name(&self.clusters[1])) }
            @if let Some((first, last)) = measured.first().zip(measured.last()) {
                @let shown = first.start.min(last.end - LEAST_MINUTES).max(period.start)..last.end;
                dl {
                    dt { "Measured" } dd { (minutes(length(&measured))) " of " (grouped(period.end - period.start)) }
                    dt { "Above the target" } dd { (minutes(length(&missed))) }
                    dt { "Worst RPO" } dd { (age(self.worst_ms(&shown))) }
                    dt { "Last target" } dd { (age(self.target_ms)) }
                }
                (self.chart(&shown, &measured, &missed))
                (table("Above the target", &missed, Some(self)))
                (table("Not measured", &between(&measured, &period), None))
            } @else {
                p { "Nothing was measured in the period." }
            }
        }
    }

    fn chart(&self, shown: &Range<i64>, measured: &Stretches, missed: &Stretches) -> Html {
        let (step, unit) =
            if shown.end - shown.start > MOST_HOURS * 60 { (24 * 60, "day") } else { (60, "hour") };
        let bars = |stretches: &Stretches| {
            let steps =
                stretches.iter().flat_map(|one| one.start.div_euclid(step)..=(one.end - 1).div_euclid(step));
            BTreeMap::from_iter(steps.map(|number| {
                (number, (number * step).max(shown.start)..((number + 1) * step).min(shown.end))
            }))
        };
        let (red, top_ms) = (bars(missed), self.worst_ms(shown).max(self.target_ms).max(1));
        let x = |minute: i64| (minute - shown.start) as f64 / (shown.end - shown.start) as f64 * WIDTH;
        let height = |ms: i64| (ms as f64 / top_ms as f64 * HEIGHT).max(LOWEST_BAR);
        let place = |value: f64| format!("{value:.1}");
        let (floor, target) = (MARGIN + HEIGHT, place(MARGIN + HEIGHT - height(self.target_ms)));
        html! {
            figure {
                svg viewBox=(format!("0 0 {WIDTH} {}", floor + MARGIN)) role="img" aria-label=(format!("The worst RPO of each {unit}")) {
                    @for gap in longest(&between(measured, shown)) {
                        rect class="unmeasured" x=(place(x(gap.start))) y=(place(MARGIN))
                            width=(place((x(gap.end) - x(gap.start)).max(1.0))) height=(place(HEIGHT)) {}
                    }
                    @for (number, bar) in bars(measured) {
                        @let worst_ms = self.worst_ms(&bar);
                        rect class=(if red.contains_key(&number) { "missed" } else { "within" })
                            x=(place(x(bar.start))) y=(place(floor - height(worst_ms)))
                            width=(place(x(bar.end) - x(bar.start))) height=(place(height(worst_ms))) {
                            title { (dated(bar.start * MINUTE_MS)) ": " (age(worst_ms)) }
                        }
                    }
                    line class="target" x1="0" x2=(place(WIDTH)) y1=(target) y2=(target) {}
                    text x="0" y="14" { (age(top_ms)) }
                    text x="0" y=(place(floor + 16.0)) { (dated(shown.start * MINUTE_MS)) }
                    text x=(place(WIDTH)) y=(place(floor + 16.0)) text-anchor="end" { (dated(shown.end * MINUTE_MS)) }
                }
                figcaption {
                    "The worst RPO of each " (unit) ", in red if it was above the target. The dashed line is the last target, and grey marks "
                    "the times without a measurement."
                }
            }
        }
    }
}

/// The minutes that a period touches.
fn minutes_of(period_ms: &Range<i64>) -> Range<i64> {
    period_ms.start.div_euclid(MINUTE_MS)..(period_ms.end - 1).div_euclid(MINUTE_MS) + 1
}

fn length(stretches: &Stretches) -> i64 {
    stretches.iter().map(|one| one.end - one.start).sum()
}

/// The rest of a period.
fn between(stretches: &Stretches, period: &Range<i64>) -> Stretches {
    let starts = [period.start].into_iter().chain(stretches.iter().map(|one| one.end));
    let ends = stretches.iter().map(|one| one.start).chain([period.end]);
    starts.zip(ends).map(|(start, end)| start..end).filter(|gap| !gap.is_empty()).collect()
}

/// In the order of time.
fn longest(stretches: &Stretches) -> Stretches {
    let mut longest = stretches.clone();
    longest.sort_by_key(|one| Reverse(one.end - one.start));
    longest.truncate(MOST_ROWS);
    longest.sort_by_key(|one| one.start);
    longest
}

/// With `rpo`, the table also has the worst value of each stretch.
fn table(title: &str, stretches: &Stretches, rpo: Option<&PairRpo>) -> Html {
    html! {
        @if !stretches.is_empty() {
            table class="narrow" {
                caption { (title) }
                thead { tr { th { "From" } th { "Until" } th { "For" } @if rpo.is_some() { th { "Worst RPO of those hours" } } } }
                tbody {
                    @for one in longest(stretches) {
                        tr {
                            td { (moment(one.start * MINUTE_MS)) }
                            td { (moment(one.end * MINUTE_MS)) }
                            td { (duration((one.end - one.start) as f64 * 60.0).trim_end_matches(" 0 s")) }
                            @if let Some(rpo) = rpo { td { (age(rpo.worst_ms(&one))) } }
                        }
                    }
                }
            }
            @if stretches.len() > MOST_ROWS {
                p class="note" { "These are the " (MOST_ROWS) " longest of " (stretches.len()) ". The export of a shorter period lists the others." }
            }
        }
    }
}

fn minutes(count: i64) -> String {
    format!("{} {}", grouped(count), if count == 1 { "minute" } else { "minutes" })
}

fn age(ms: i64) -> String {
    let seconds = ms as f64 / 1_000.0;
    if seconds < 10.0 { format!("{seconds:.1} s") } else { duration(seconds) }
}
