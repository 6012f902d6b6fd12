//! The three questions of a bad day: where clients work, whether they could fail over now, and what they would lose.

use maud::{Markup, html};

use crate::format::{UNKNOWN, count, duration, grouped, name, plural, prose, time};
use crate::link::{Section, flow as link};
use crate::state::{badge, labelled_badge, words};
use crate::view::{Flow, Progress, Readiness};

/// Flows with banners on a page of all flows. More would push the table off the screen.
const MOST_FLOWS_WITH_BANNERS: usize = 3;

/// Whether a failover of this flow is a choice. It is none once clients work at its target.
pub(crate) fn can_be_failed_over(flow: &Flow<'_>) -> bool {
    !["failed_over", "inactive"].contains(&flow.state)
}

pub(crate) fn is_not_ready(flow: &Flow<'_>) -> bool {
    can_be_failed_over(flow) && flow.readiness.as_ref().is_some_and(|readiness| !readiness.is_ready)
}

/// The flow's state. Where only some partitions have stopped, the others are still copied, so it says how many.
pub(crate) fn state(flow: &Flow<'_>) -> Markup {
    match flow.stopped_partitions {
        stopped if stopped == 0 || stopped == flow.partition_count => badge(flow.state),
        stopped => labelled_badge(flow.state, &format!("{} stopped", plural(stopped, "partition"))),
    }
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

/// What a failover would lose now, as the object of a sentence.
pub(crate) fn loss(flow: &Flow<'_>) -> String {
    match &flow.readiness {
        _ if !can_be_failed_over(flow) => "does not apply".to_owned(),
        None => UNKNOWN.to_owned(),
        // The source may have accepted records since it last answered.
        Some(readiness) if readiness.loss_records == Some(0) && flow.lag_records.is_none() => {
            "nothing that Strait has seen".to_owned()
        }
        Some(readiness) => cost(readiness),
    }
}

fn cost(readiness: &Readiness) -> String {
    let records = |records| format!("{} record{}", grouped(records), if records == 1 { "" } else { "s" });
    match (readiness.loss_records, readiness.loss_seconds) {
        (None, None) => "an unknown number of records".to_owned(),
        (Some(0), _) => "nothing".to_owned(),
        (Some(count), None) => records(count),
        (None, Some(seconds)) => format!("the last {}", duration(seconds)),
        (Some(count), Some(seconds)) => format!("{} of the last {}", records(count), duration(seconds)),
    }
}

/// The banners of several flows. Those of a split brain come first, and then those of operations.
pub(crate) fn all_banners(flows: &[Flow<'_>], now_ms: i64) -> Markup {
    let flows = flows.iter().map(|flow| (flow, banners(flow, now_ms)));
    let mut shown: Vec<_> = flows.filter(|(_, banners)| !banners.0.is_empty()).collect();
    shown.sort_by_key(|(flow, _)| {
        (flow.clients.split_brain_at_ms.is_none(), flow.clients.operation.is_none())
    });
    let folded = shown.split_off(shown.len().min(MOST_FLOWS_WITH_BANNERS));
    html! {
        @for (_, banners) in &shown { (banners) }
        @if !folded.is_empty() {
            details id="more-banners" {
                summary { "Show " (plural(folded.len(), "more flow")) " whose clients move or have moved" }
                @for (_, banners) in &folded { (banners) }
            }
        }
    }
}

/// What everybody has to know about a flow on any page: a split brain, an operation that has not ended, or a failover.
pub(crate) fn banners(flow: &Flow<'_>, now_ms: i64) -> Markup {
    let clients = &flow.clients;
    let id = html! { a href=(link(flow.id, Section::Failover)) { (name(flow.id)) } };
    html! {
        @if let Some(at_ms) = clients.split_brain_at_ms {
            p class="banner danger" {
                strong { "Split brain." } " Applications wrote at " (flow.source) " at " (time(at_ms, now_ms)) ", although "
                (id) " has failed over. These records are not copied."
            }
        }
        @if let Some(operation) = &clients.operation {
            div class="banner" data-operation { (progress(operation, &id, now_ms)) }
        } @else if flow.state == "failed_over" {
            p class="banner" {
                (id) " has failed over. Clients have worked at " strong { (flow.target) } " since " (time(clients.since_ms, now_ms)) ". "
                "Next step: " (prose(&clients.next_step)) "."
            }
        } @else if !clients.moved_topics.is_empty() {
            @let other = if clients.at.as_deref() == Some(flow.target) { flow.source } else { flow.target };
            p class="banner" {
                "Clients of these topics of " (id) " work at " strong { (other) } ": " (name(&clients.moved_topics.join(", "))) "."
            }
        }
    }
}

fn progress(operation: &Progress, flow: &Markup, now_ms: i64) -> Markup {
    let Progress { kind, state, requested_by, started_at_ms, step, steps_done, steps } = operation;
    html! {
        p {
            "A " strong { (kind) } " of " (flow) " is " (words(state)) ". "
            (name(requested_by)) " asked for it " (duration((now_ms - started_at_ms) as f64 / 1000.0)) " ago."
            @if *state == "awaiting_approval" { " Somebody else has to approve it." }
        }
        @if *state == "running" {
            progress value=(steps_done) max=(steps) aria-label={ "Progress of the " (kind) } {}
            p class="note" {
                (count(*steps_done)) " of " (count(*steps)) " steps are done."
                @if let Some(step) = step { " Now: " (words(step)) "." }
            }
        }
    }
}
