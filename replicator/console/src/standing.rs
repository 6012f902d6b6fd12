//! The three questions of a bad day: where clients work, whether they could fail over now, and what they would lose.

use maud::{Markup, html};

use crate::format::{UNKNOWN, duration, grouped, prose, time};
use crate::link::{Section, flow as link};
use crate::state::{badge, words};
use crate::view::{Flow, Readiness};

/// Whether a failover of this flow is a choice. It is none once clients work at its target.
fn can_be_failed_over(flow: &Flow<'_>) -> bool {
    !["failed_over", "inactive"].contains(&flow.state)
}

pub(crate) fn is_not_ready(flow: &Flow<'_>) -> bool {
    can_be_failed_over(flow) && flow.readiness.as_ref().is_some_and(|readiness| !readiness.is_ready)
}

pub(crate) fn clients_at<'a>(flow: &'a Flow<'_>) -> &'a str {
    flow.clients.at.as_deref().unwrap_or(UNKNOWN)
}

pub(crate) fn verdict(flow: &Flow<'_>) -> Markup {
    match &flow.readiness {
        _ if !can_be_failed_over(flow) => html! { "does not apply" },
        None => html! { (UNKNOWN) },
        Some(readiness) => html! {
            a href=(link(flow.id, Section::Readiness)) { (badge(if readiness.is_ready { "ready" } else { "not_ready" })) }
        },
    }
}

pub(crate) fn loss(flow: &Flow<'_>) -> String {
    match &flow.readiness {
        _ if !can_be_failed_over(flow) => "does not apply".to_owned(),
        None => UNKNOWN.to_owned(),
        Some(readiness) => cost(readiness),
    }
}

/// What a failover would lose now, as the object of a sentence.
pub(crate) fn cost(readiness: &Readiness) -> String {
    let records = |records| format!("{} record{}", grouped(records), if records == 1 { "" } else { "s" });
    match (readiness.loss_records, readiness.loss_seconds) {
        (None, None) => "an unknown number of records".to_owned(),
        (Some(0), _) => "nothing".to_owned(),
        (Some(count), None) => records(count),
        (None, Some(seconds)) => format!("the last {}", duration(seconds)),
        (Some(count), Some(seconds)) => format!("{} of the last {}", records(count), duration(seconds)),
    }
}

/// What everybody has to know about a flow on any page: a split brain, an operation that has not ended, or a failover.
pub(crate) fn banners(flow: &Flow<'_>, now_ms: i64) -> Markup {
    let clients = &flow.clients;
    let name = html! { a href=(link(flow.id, Section::Failover)) { (flow.id) } };
    html! {
        @if let (Some(at_ms), "failed_over") = (clients.split_brain_at_ms, flow.state) {
            p class="banner danger" {
                strong { "Split brain." } " Applications wrote at " (flow.source) " at " (time(at_ms, now_ms)) ", although "
                (name) " has failed over. These records are not copied."
            }
        }
        @if let Some((kind, state)) = clients.operation {
            p class="banner" { "A " strong { (kind) } " of " (name) " is " (words(state)) "." }
        } @else if flow.state == "failed_over" {
            p class="banner" {
                (name) " has failed over. Clients have worked at " strong { (flow.target) } " since " (time(clients.since_ms, now_ms)) ". "
                "Next step: " (prose(&clients.next_step)) "."
            }
        } @else if !clients.moved_topics.is_empty() {
            p class="banner" {
                "Clients of these topics of " (name) " work at " strong { (flow.target) } ": " (clients.moved_topics.join(", ")) "."
            }
        }
    }
}
