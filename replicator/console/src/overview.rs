//! All flows: a row for each, the map, and what happened last.

use maud::{Markup, html};

use crate::events;
use crate::format::{count, lag, name, per_second, prose};
use crate::link::{Page, Section, flow as link, to};
use crate::list::{Listed, Query, Row, SortValue};
use crate::map::map;
use crate::standing;
use crate::state::{Tone, tone};
use crate::table::{Column, cell, table};
use crate::view::{Flow, Overview, Session};

/// Events that are shown; those of a flow are on its page.
const EVENTS: usize = 8;
/// With fewer flows, all are seen at a glance and nobody needs a filter.
const FLOWS_FOR_FILTER: usize = 10;

const COLUMNS: [Column; 7] = [
    Column::text("Flow").sorted_by("name"),
    Column::text("State").sorted_by("state"),
    Column::short("Clients work at").sorted_by("clients"),
    Column::short("Failover").sorted_by("ready"),
    Column::short("A failover would lose").sorted_by("loss"),
    Column::number("Lag").sorted_by("lag"),
    Column::number("Rate").sorted_by("rate"),
];

impl Row for Flow<'_> {
    fn name(&self) -> &str {
        self.id
    }

    fn state(&self) -> &str {
        self.state
    }

    fn sort_value(&self, key: &str) -> Option<SortValue<'_>> {
        let readiness = self.readiness.as_ref().filter(|_| standing::can_be_failed_over(self));
        match key {
            "clients" => self.clients.at.as_deref().map(SortValue::Text),
            "ready" => Some(SortValue::Number(f64::from(u8::from(readiness?.is_ready)))),
            "loss" => Some(SortValue::Number(readiness?.loss_records? as f64)),
            "lag" => self.lag_seconds.map(SortValue::Number),
            "rate" => Some(SortValue::Number(self.records_per_second)),
            _ => None,
        }
    }
}

pub(crate) fn content(overview: &Overview<'_>, query: &Query, session: &Session) -> Markup {
    let mut flows = overview.flows.clone();
    flows.sort_by_key(|flow| (!needs_attention(flow), tone(flow.state), flow.id));
    let (path, listed) = (to(&Page::Overview), Listed::new(&flows, query));
    let picture = map(&overview.clusters, &overview.flows);
    html! {
        div class="heading" {
            div { h1 { "Flows" } (summary(&flows)) }
            @if (session.may_call)("POST", "/v1/flows") { a class="button scripted" href=(to(&Page::NewFlow)) { "New flow" } }
        }
        (standing::all_banners(&overview.flows, overview.now_ms))
        (unreached(overview))
        @if flows.is_empty() {
            p class="empty" { "There is no flow yet. Create one here, or add it to the configuration file." }
        } @else {
            section id="flows" aria-label="Flows" {
                @if flows.len() >= FLOWS_FOR_FILTER || query.is_filter() { (listed.filter(&path, query, "Flows")) }
                (table("Flows", COLUMNS, listed.rows.iter().copied().map(row), Some((&path, query))))
                (listed.pager(&path, query))
            }
        }
        div class="overview" {
            @if !picture.0.is_empty() { div class="picture card" { (picture) } }
            section aria-labelledby="events" {
                h2 id="events" { "Events" }
                (events::list(&overview.events, EVENTS, overview.now_ms, true))
            }
        }
    }
}

fn needs_attention(flow: &Flow<'_>) -> bool {
    tone(flow.state) <= Tone::Warning || standing::is_not_ready(flow)
}

/// Read aloud when it changes.
fn summary(flows: &[Flow<'_>]) -> Markup {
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
    html! {
        @if !unreached.is_empty() {
            p class="banner danger" {
                a href=(to(&Page::Clusters)) { "Clusters" } " that do not answer: " strong { (name(&unreached.join(", "))) }
            }
        }
    }
}

fn row(flow: &Flow<'_>) -> [Markup; 7] {
    [
        html! { a href=(link(flow.id, Section::Summary)) { (name(flow.source)) " \u{2192} " (name(flow.target)) } },
        html! { (standing::state(flow)) @if let Some(error) = flow.errors.first() { p class="note brief" { (prose(error.error)) } } },
        name(standing::clients_at(flow)),
        standing::verdict(flow),
        cell(standing::loss(flow)),
        cell(lag(flow.lag_seconds)),
        cell(per_second(flow.records_per_second)),
    ]
}
