//! Clusters and the copies between them as a picture. The list beside it has the same for those who do not see it.

use std::f64::consts::PI;

use maud::{Html, html};
use strait_health::TopicCopy;

use crate::link::{Section, flow as link};
use crate::pair::Pair;
use crate::state::{tone, words};
use crate::view::Cluster;

/// With fewer or more of them, a picture tells no more than the list.
const CLUSTERS: std::ops::RangeInclusive<usize> = 3..=6;
const MOST_PAIRS: usize = 12;

const HEIGHT: f64 = 260.0;
const WIDTH: f64 = 400.0;
const NODE_WIDTH: f64 = 92.0;
const NODE_HEIGHT: f64 = 36.0;
/// How far a flow bends away from the one in the other direction.
const BEND: f64 = 44.0;
/// Letters of an alias that fit.
const ALIAS_LETTERS: usize = 11;

type Point = (f64, f64);

pub(crate) fn map(clusters: &[Cluster<'_>], pairs: &[Pair<'_>]) -> Option<Html> {
    let is_used = |alias: &str| pairs.iter().any(|pair| pair.clusters.contains(&alias));
    let clusters: Vec<&Cluster<'_>> = clusters.iter().filter(|cluster| is_used(cluster.alias)).collect();
    if !CLUSTERS.contains(&clusters.len()) || pairs.len() > MOST_PAIRS {
        return None;
    }
    let place = |alias: &str| {
        let index = clusters.iter().position(|cluster| cluster.alias == alias)?;
        Some(place_of(index, clusters.len()))
    };
    Some(html! {
        svg class="map" viewBox={ "0 0 " (WIDTH) " " (HEIGHT) } aria-hidden="true" focusable="false" {
            @for pair in pairs {
                @for copy in pair.sets.iter().filter_map(|set| set.copies.first()) {
                    @if let (Some(from), Some(to)) = (place(pair.other(&copy.cluster)), place(&copy.cluster)) { (edge(pair, copy, from, to)) }
                }
            }
            @for cluster in &clusters {
                @if let Some(at) = place(cluster.alias) { (node(cluster, at)) }
            }
        }
    })
}

/// They stand in a circle, the first on top.
fn place_of(index: usize, count: usize) -> Point {
    let radius = (WIDTH / 2.0 - NODE_WIDTH / 2.0 - 4.0, HEIGHT / 2.0 - NODE_HEIGHT / 2.0 - 14.0);
    let angle = 2.0 * PI * index as f64 / count as f64 - PI / 2.0;
    (WIDTH / 2.0 + radius.0 * angle.cos(), HEIGHT / 2.0 + radius.1 * angle.sin())
}

fn node(cluster: &Cluster<'_>, (x, y): Point) -> Html {
    let (class, state) = match cluster.is_reached {
        Some(true) => ("node", "up"),
        Some(false) => ("node bad", "down"),
        None => ("node off", "not asked yet"),
    };
    let short: String = match cluster.alias.char_indices().nth(ALIAS_LETTERS) {
        Some((end, _)) => format!("{}\u{2026}", cluster.alias.get(..end).unwrap_or_default()),
        None => cluster.alias.to_owned(),
    };
    html! {
        g class=(class) {
            rect x=(fixed(x - NODE_WIDTH / 2.0)) y=(fixed(y - NODE_HEIGHT / 2.0)) width=(NODE_WIDTH) height=(NODE_HEIGHT) rx="8" {}
            text class="alias" x=(fixed(x)) y=(fixed(y - 1.0)) { (short) }
            text class="note" x=(fixed(x)) y=(fixed(y + 12.0)) { (state) }
        }
    }
}

fn edge(pair: &Pair<'_>, copy: &TopicCopy, from: Point, to: Point) -> Html {
    let (flow, state) = (copy.flow.as_deref().unwrap_or(pair.id), <&str>::from(copy.state));
    let (across, down) = (to.0 - from.0, to.1 - from.1);
    let length = across.hypot(down).max(1.0);
    // To the left of the way.
    let side = (down / length, -across / length);
    let middle = ((from.0 + to.0) / 2.0, (from.1 + to.1) / 2.0);
    let control = (middle.0 + side.0 * BEND, middle.1 + side.1 * BEND);
    let top = (middle.0 + side.0 * BEND / 2.0, middle.1 + side.1 * BEND / 2.0);
    let degrees = down.atan2(across).to_degrees();
    let path = format!(
        "M{} {}Q{} {} {} {}",
        fixed(from.0),
        fixed(from.1),
        fixed(control.0),
        fixed(control.1),
        fixed(to.0),
        fixed(to.1)
    );
    html! {
        a class={ "edge " (tone(state).class()) } href=(link(flow, Section::Summary)) tabindex="-1" {
            title { (flow) ": " (words(state)) }
            path class="way" d=(path) {}
            path class="arrow" d="M-6 -6 6 0-6 6Z" transform={ "translate(" (fixed(top.0)) " " (fixed(top.1)) ") rotate(" (fixed(degrees)) ")" } {}
        }
    }
}

fn fixed(number: f64) -> String {
    format!("{number:.0}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clusters_do_not_cover_each_other() {
        for count in CLUSTERS {
            let places: Vec<Point> = (0..count).map(|index| place_of(index, count)).collect();
            for (index, one) in places.iter().enumerate() {
                assert!(one.0 >= NODE_WIDTH / 2.0 && one.0 <= WIDTH - NODE_WIDTH / 2.0, "{places:?}");
                for other in &places[index + 1..] {
                    let is_apart =
                        (one.0 - other.0).abs() > NODE_WIDTH || (one.1 - other.1).abs() > NODE_HEIGHT;
                    assert!(is_apart, "{count}: {places:?}");
                }
            }
        }
    }
}
