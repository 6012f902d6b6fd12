//! The instances of the pair's gateway, and their clients.

use std::cmp::Reverse;

use maud::{Html, html};

use crate::format::{UNKNOWN, count, name, plural, prose, time};
use crate::state::{badge, labelled_badge};
use crate::table::{Column, cell, table};
use crate::view::{FlowDetails, GatewayInstance};

const COLUMNS: [Column; 5] = [
    Column::text("Instance"),
    Column::short("State"),
    Column::short("Cluster"),
    Column::number("Connections"),
    Column::text("Clients"),
];

/// Nothing if the pair has no gateway.
pub(super) fn content(details: &FlowDetails<'_>) -> Html {
    let Some(gateway) = &details.gateway else { return html! {} };
    html! {
        section id="gateway" aria-labelledby="gateway-title" {
            h2 id="gateway-title" { "Gateway" }
            @match gateway {
                Ok(gateway) => {
                    p { "Its active cluster is " strong { (name(&gateway.cluster)) } ". " (of_phase(gateway.phase)) }
                    (instances(details, &gateway.instances))
                }
                Err(reason) => p class="error" { "The gateway's state is unknown: " (prose(reason)) },
            }
        }
    }
}

/// Each crash leaves a silent instance behind for a while, so those are folded if another one reports.
fn instances(details: &FlowDetails<'_>, all: &[GatewayInstance]) -> Html {
    let (mut silent, reporting): (Vec<_>, Vec<_>) = all.iter().partition(|instance| instance.is_silent);
    silent.sort_by_key(|instance| Reverse(instance.seen_at_ms));
    let list = |caption, some: &[&GatewayInstance]| {
        table(caption, COLUMNS, some.iter().map(|one| row(details, one)), None)
    };
    html! {
        @if reporting.is_empty() {
            (list("Gateway instances", &silent))
        } @else {
            (list("Gateway instances", &reporting))
            @if !silent.is_empty() {
                details id="silent-instances" { summary { (plural(silent.len(), "silent instance")) } (list("Silent instances", &silent)) }
            }
        }
    }
}

fn of_phase(phase: &str) -> &'static str {
    match phase {
        "serving" => "",
        "preparing" => "A move is about to begin.",
        _ => "A move is holding requests of its clients.",
    }
}

/// What a silent instance last said may be outdated, so it is shown as unknown.
fn row(details: &FlowDetails<'_>, instance: &GatewayInstance) -> [Html; 5] {
    let title = html! { (name(&instance.name)) p class="note" { (name(&instance.address)) } };
    if instance.is_silent {
        let state = html! {
            (labelled_badge("warning", "silent"))
            p class="note" { "Last seen at " (time(instance.seen_at_ms, details.now_ms)) }
        };
        return [title, state, cell(UNKNOWN), cell(UNKNOWN), cell(UNKNOWN)];
    }
    let clusters = [details.flow.source, details.flow.target].into_iter();
    let unreached = Vec::from_iter(clusters.filter(|alias| !instance.reaches.iter().any(|one| one == alias)));
    let state = html! {
        @if !unreached.is_empty() {
            (labelled_badge("warning", "cut off")) p class="note" { "It cannot reach " (name(&unreached.join(" or "))) "." }
        } @else if instance.cluster.is_none() {
            (labelled_badge("warning", "waiting")) p class="note" { "It does not know where clients work." }
        } @else {
            (badge("up"))
        }
    };
    [
        title,
        state,
        name(instance.cluster.as_deref().unwrap_or(UNKNOWN)),
        cell(count(instance.connections)),
        clients(instance),
    ]
}

/// An instance names only the client ids with the most connections.
fn clients(instance: &GatewayInstance) -> Html {
    let named = instance.clients.values().fold(0, |sum: usize, connections| sum.saturating_add(*connections));
    let others = instance.connections.saturating_sub(named);
    html! {
        ul class="facts" {
            @for (id, connections) in &instance.clients {
                li { @if id.is_empty() { "No client id" } @else { code { (name(id)) } } ": " (count(*connections)) }
            }
            @if others > 0 { li { (plural(others, "other connection")) } } @else if named == 0 { li { "none" } }
        }
    }
}
