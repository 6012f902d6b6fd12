//! All clusters of the configuration: whether they answer, their brokers, and the flows that use them.

use maud::{Html, html};

use crate::format::{UNKNOWN, name, plural, prose, time};
use crate::link::{Section, flow as link};
use crate::overview::reminder;
use crate::state::badge;
use crate::table::{Column, table};
use crate::view::{Cluster, Overview};

const COLUMNS: [Column; 5] = [
    Column::text("Cluster"),
    Column::text("State"),
    Column::text("Bootstrap servers"),
    Column::text("Flows to"),
    Column::text("Flows from"),
];

pub(crate) fn content(overview: &Overview<'_>) -> Html {
    let mut clusters: Vec<&Cluster<'_>> = overview.clusters.iter().collect();
    clusters.sort_by_key(|cluster| (cluster.is_reached != Some(false), cluster.alias));
    html! {
        h1 { "Clusters" }
        (reminder(overview))
        section id="clusters" aria-label="Clusters" {
            (table("Clusters", COLUMNS, clusters.into_iter().map(|cluster| row(cluster, overview)), None))
        }
        p class="note" { "To add a cluster, put it into the configuration file and run " code { "strait config reload" } "." }
    }
}

fn row(cluster: &Cluster<'_>, overview: &Overview<'_>) -> [Html; 5] {
    let state =
        cluster.is_reached.map_or("not_asked_yet", |is_reached| if is_reached { "up" } else { "down" });
    let flows = || overview.flows.iter();
    [
        html! { (name(cluster.alias)) p class="note" { "Id: " (name(cluster.id.unwrap_or(UNKNOWN))) } },
        html! {
            (badge(state))
            @if let Some((error, since_ms)) = cluster.error {
                p class="note" { "Since " (time(since_ms, overview.now_ms)) ": " (prose(error)) }
            }
        },
        html! {
            (name(&cluster.bootstrap.join(", ")))
            @if !cluster.brokers.is_empty() {
                details id={ "brokers-" (cluster.alias) } {
                    summary { (plural(cluster.brokers.len(), "broker")) @if cluster.is_reached == Some(false) { ", as last seen" } }
                    ul class="facts" { @for broker in &cluster.brokers { li { (name(broker)) } } }
                }
            }
        },
        links(flows().filter(|flow| flow.source == cluster.alias).map(|flow| (flow.id, flow.target))),
        links(flows().filter(|flow| flow.target == cluster.alias).map(|flow| (flow.id, flow.source))),
    ]
}

/// Each flow by its id, and the cluster at its other end.
fn links<'a>(flows: impl Iterator<Item = (&'a str, &'a str)>) -> Html {
    let links: Vec<Html> =
        flows.map(|(id, other)| html! { a href=(link(id, Section::Summary)) { (name(other)) } }).collect();
    html! { @if !links.is_empty() { ul class="links" { @for link in links { li { (link) } } } } }
}
