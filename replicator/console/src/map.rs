//! Clusters and the flows between them as a picture. The list beside it has the same for those who do not see it.

use std::f64::consts::PI;

use maud::{Markup, html};

use crate::format::{lag, per_second};
use crate::link::{Section, flow as link};
use crate::state::{tone, words};
use crate::view::{Cluster, Flow};

/// With more of them a picture tells less than the list.
const MOST_CLUSTERS: usize = 6;
const MOST_FLOWS: usize = 12;
/// With more clusters the labels of flows would collide, so only their colours are shown.
const MOST_CLUSTERS_WITH_LABELS: usize = 2;

const WIDTH: f64 = 400.0;
const NODE_WIDTH: f64 = 92.0;
const NODE_HEIGHT: f64 = 36.0;
/// How far a flow bends away from the one in the other direction.
const BEND: f64 = 44.0;
/// Letters of an alias that fit.
const ALIAS_LETTERS: usize = 11;

type Point = (f64, f64);

pub(crate) fn map(clusters: &[Cluster<'_>], flows: &[Flow<'_>]) -> Markup {
    let is_used = |alias: &str| flows.iter().any(|flow| flow.source == alias || flow.target == alias);
    let clusters: Vec<&Cluster<'_>> = clusters.iter().filter(|cluster| is_used(cluster.alias)).collect();
    if clusters.is_empty() || clusters.len() > MOST_CLUSTERS || flows.len() > MOST_FLOWS {
        return html! {};
    }
    let height = if clusters.len() < 3 { 140.0 } else { 300.0 };
    let place = |alias: &str| {
        let index = clusters.iter().position(|cluster| cluster.alias == alias)?;
        Some(place_of(index, clusters.len(), height))
    };
    let has_labels = clusters.len() <= MOST_CLUSTERS_WITH_LABELS;
    let has_clients = |alias: &str| flows.iter().any(|flow| flow.clients.at.as_deref() == Some(alias));
    html! {
        svg class="map" viewBox={ "0 0 " (WIDTH) " " (height) } aria-hidden="true" focusable="false" {
            @for flow in flows {
                @if let (Some(from), Some(to)) = (place(flow.source), place(flow.target)) {
                    (edge(flow, from, to, has_labels))
                }
            }
            @for cluster in &clusters {
                @if let Some(at) = place(cluster.alias) { (node(cluster, at, has_clients(cluster.alias))) }
            }
        }
    }
}

/// Two are beside each other, more stand in a circle.
fn place_of(index: usize, count: usize, height: f64) -> Point {
    let radius = (WIDTH / 2.0 - NODE_WIDTH / 2.0 - 4.0, height / 2.0 - NODE_HEIGHT / 2.0 - 14.0);
    // With three and more the first stands on top.
    let turn = if count < 3 { PI } else { -PI / 2.0 };
    let angle = turn + 2.0 * PI * index as f64 / count as f64;
    (WIDTH / 2.0 + radius.0 * angle.cos(), height / 2.0 + radius.1 * angle.sin())
}

fn node(cluster: &Cluster<'_>, (x, y): Point, has_clients: bool) -> Markup {
    let (class, state) = match cluster.is_reached {
        Some(true) if has_clients => ("node active", "clients here"),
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

fn edge(flow: &Flow<'_>, from: Point, to: Point, has_label: bool) -> Markup {
    let (across, down) = (to.0 - from.0, to.1 - from.1);
    let length = across.hypot(down).max(1.0);
    // To the left of the way.
    let side = (down / length, -across / length);
    let middle = ((from.0 + to.0) / 2.0, (from.1 + to.1) / 2.0);
    let control = (middle.0 + side.0 * BEND, middle.1 + side.1 * BEND);
    let top = (middle.0 + side.0 * BEND / 2.0, middle.1 + side.1 * BEND / 2.0);
    let degrees = down.atan2(across).to_degrees();
    let label = (top.0 + side.0 * 22.0, top.1 + side.1 * 22.0);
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
        a class={ "edge " (tone(flow.state).class()) } href=(link(flow.id, Section::Summary)) tabindex="-1" {
            title { (flow.id) ": " (words(flow.state)) }
            path class="way" d=(path) {}
            path class="arrow" d="M-6 -6 6 0-6 6Z" transform={ "translate(" (fixed(top.0)) " " (fixed(top.1)) ") rotate(" (fixed(degrees)) ")" } {}
            @if has_label {
                text x=(fixed(label.0)) y=(fixed(label.1)) { (words(flow.state)) ", lag " (lag(flow.lag_seconds)) }
                text class="note" x=(fixed(label.0)) y=(fixed(label.1 + 13.0)) { (per_second(flow.records_per_second)) }
            }
        }
    }
}

fn fixed(number: f64) -> String {
    format!("{number:.0}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster(alias: &str) -> Cluster<'_> {
        Cluster { alias, is_reached: Some(true), ..Cluster::default() }
    }

    #[test]
    fn clusters_do_not_cover_each_other() {
        for count in 2..=6 {
            let places: Vec<Point> = (0..count).map(|index| place_of(index, count, 300.0)).collect();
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

    #[test]
    fn flows_are_drawn_between_their_clusters() {
        let clusters = [cluster("<east>"), cluster("a-cluster-with-a-long-name")];
        let flow = Flow {
            id: "e--w",
            source: "<east>",
            target: "a-cluster-with-a-long-name",
            state: "running",
            clients: crate::view::Clients { at: Some("<east>".to_owned()), ..Default::default() },
            ..Flow::default()
        };
        let shown = map(&clusters, std::slice::from_ref(&flow)).into_string();
        for part in [
            "&lt;east&gt;",
            ">a-cluster-w\u{2026}<",
            "href=\"/console/flows/e--w\"",
            "running, lag unknown",
            "edge good",
            "node active",
        ] {
            assert!(shown.contains(part), "{part}: {shown}");
        }
        let many: Vec<Cluster<'_>> = (0..13).map(|_| cluster("<east>")).collect();
        assert_eq!(map(&many, &[flow]).into_string(), "");
    }
}
