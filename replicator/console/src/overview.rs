//! All flows: a row for each, the map, and what happened last.

use maud::{Markup, html};

use crate::events;
use crate::format::{count, lag, per_second, prose};
use crate::link::{Section, flow as link};
use crate::map::map;
use crate::standing;
use crate::state::{Tone, badge, tone};
use crate::view::{Event, Flow, Overview};

/// Events that are shown; those of a flow are on its page.
const EVENTS: usize = 10;

pub(crate) fn content(overview: &Overview<'_>) -> Markup {
    let mut flows: Vec<&Flow<'_>> = overview.flows.iter().collect();
    flows.sort_by_key(|flow| (!needs_attention(flow), tone(flow.state), flow.id));
    let newest: Vec<&Event> =
        overview.events.iter().rev().filter(|event| !events::was_refused(event)).take(EVENTS).collect();
    html! {
        h1 { "Flows" }
        (summary(&flows))
        @for flow in &flows { (standing::banners(flow, overview.now_ms)) }
        @if flows.is_empty() {
            p class="empty" { "No flow is configured. " code { "strait config template" } " prints a configuration to begin with." }
        } @else {
            div class="card" { (table(&flows)) }
        }
        div class="overview" {
            div class="picture card" { (map(&overview.clusters, &overview.flows)) (unreached(overview)) }
            section aria-labelledby="events" {
                h2 id="events" { "Events" }
                (events::table(&newest, overview.now_ms, true))
            }
        }
    }
}

fn needs_attention(flow: &Flow<'_>) -> bool {
    tone(flow.state) <= Tone::Warning || standing::is_not_ready(flow)
}

/// Read aloud when it changes.
fn summary(flows: &[&Flow<'_>]) -> Markup {
    let urgent = flows.iter().filter(|flow| needs_attention(flow)).count();
    html! {
        p class="summary" role="status" {
            @match (flows.len(), urgent) {
                (0, _) => "No flows",
                (1, 0) => "The flow needs no attention",
                (1, _) => "The flow needs attention",
                (all, 0) => { "None of " (count(all)) " flows needs attention" }
                (all, 1) => { "1 of " (count(all)) " flows needs attention" }
                (all, urgent) => { (count(urgent)) " of " (count(all)) " flows need attention" }
            }
        }
    }
}

fn unreached(overview: &Overview<'_>) -> Markup {
    let unreached = overview.clusters.iter().filter(|cluster| cluster.is_reached == Some(false));
    let unreached: Vec<&str> = unreached.map(|cluster| cluster.alias).collect();
    html! { @if !unreached.is_empty() { p { "Clusters that do not answer: " strong { (unreached.join(", ")) } } } }
}

const COLUMNS: [&str; 6] = ["State", "Clients work at", "Failover", "A failover would lose", "Lag", "Rate"];

fn table(flows: &[&Flow<'_>]) -> Markup {
    let [state, clients, verdict, loss, behind, rate] = COLUMNS;
    html! {
        table class="stacked" {
            caption class="hidden" { "Flows, beginning with those that need attention" }
            thead { tr {
                th scope="col" { "Flow" }
                @for title in COLUMNS { th scope="col" class=[[behind, rate].contains(&title).then_some("number")] { (title) } }
            } }
            tbody {
                @for flow in flows {
                    tr {
                        th scope="row" { a href=(link(flow.id, Section::Summary)) { (flow.source) " \u{2192} " (flow.target) } }
                        td data-title=(state) {
                            div { (badge(flow.state)) @if let Some(error) = flow.errors.first() { p class="note" { (prose(error.error)) } } }
                        }
                        td data-title=(clients) { (standing::clients_at(flow)) }
                        td data-title=(verdict) { (standing::verdict(flow)) }
                        td data-title=(loss) { (standing::loss(flow)) }
                        td data-title=(behind) class="number" { (lag(flow.lag_seconds)) }
                        td data-title=(rate) class="number" { (per_second(flow.records_per_second)) }
                    }
                }
            }
        }
    }
}
