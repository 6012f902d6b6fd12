//! The most important of a flow on about one screen: what is wrong, the numbers, the charts and the last events.

use maud::{Markup, html};

use super::partitions;
use crate::chart::{BYTES, LAG, LAG_RECORDS, RATE, charts};
use crate::events;
use crate::format::{count, duration, lag, name, per_second, plural, prose, records, time};
use crate::link::{Section, flow as link};
use crate::list::Query;
use crate::standing;
use crate::state::{Tone, explanation, tone, words};
use crate::view::{FlowDetails, FlowError, Partition};

/// Rows of each list.
const ROWS: usize = 5;

pub(super) fn content(details: &FlowDetails<'_>, path: &str, query: &Query) -> Markup {
    let (flow, now_ms) = (&details.flow, details.now_ms);
    let mut urgent: Vec<Partition<'_>> =
        details.partitions.iter().filter(|one| stands_out(details, one)).cloned().collect();
    partitions::sort(&mut urgent);
    let first: Vec<&Partition<'_>> = urgent.iter().take(ROWS).collect();
    html! {
        // The banner explains a failover.
        @if !["running", "failed_over"].contains(&flow.state) { (explanation(flow.state)) }
        (errors(details, &first))
        dl class="numbers card" {
            div { dt { "Clients work at" } dd { (name(standing::clients_at(flow))) } }
            div { dt { "Failover" } dd { (standing::verdict(flow)) } }
            div { dt { "A failover would lose" } dd { (standing::loss(flow)) } }
            div { dt { "Lag" } dd { (lag(flow.lag_seconds)) } }
            div { dt { "Lag in records" } dd { (records(flow.lag_records)) } }
            div { dt { "Rate" } dd { (per_second(flow.records_per_second)) } }
        }
        (attention(details, &first, urgent.len()))
        (charts(&[LAG, LAG_RECORDS, RATE, BYTES], &flow.history, now_ms, (path, query)))
        section aria-labelledby="events" {
            h2 id="events" { "Events" }
            (events::list(&details.events, ROWS, now_ms, false))
            @if details.events.len() > ROWS {
                p { a href=(link(flow.id, Section::Events)) { "All " (count(details.events.len())) " events" } }
            }
        }
    }
}

/// A partition that only shares the fate of a paused or unreachable flow tells nothing new.
fn stands_out(details: &FlowDetails<'_>, partition: &Partition<'_>) -> bool {
    let flow = &details.flow;
    let shared = if standing::can_be_failed_over(flow) { flow.state } else { "paused" };
    let is_shared =
        flow.stopped_partitions == 0 && tone(shared) <= Tone::Warning && partition.state == shared;
    partitions::needs_attention(partition) && !is_shared
}

/// One cause is often met in several places, so only the first error is unfolded, and none that a partition's row shows.
fn errors(details: &FlowDetails<'_>, shown: &[&Partition<'_>]) -> Markup {
    let is_shown = |error: &FlowError<'_>| {
        shown.iter().any(|one| !one.detail.is_empty() && error.error.contains(one.detail))
    };
    let errors: Vec<&FlowError<'_>> = details.flow.errors.iter().filter(|error| !is_shown(error)).collect();
    let told = |error: &FlowError<'_>| {
        html! {
            p class="error" { (prose(error.error)) }
            p class="note" {
                "For " (duration((details.now_ms - error.since_ms) as f64 / 1000.0))
                ", since " (time(error.since_ms, details.now_ms)) ", last at " (time(error.at_ms, details.now_ms))
            }
        }
    };
    html! {
        @if let Some((first, others)) = errors.split_first() {
            section id="errors" class="errors" aria-label="Errors" {
                (told(first))
                @if !others.is_empty() {
                    details id="more-errors" {
                        summary { (plural(others.len(), "more error")) }
                        @for error in others { (told(error)) }
                    }
                }
            }
        }
    }
}

fn attention(details: &FlowDetails<'_>, first: &[&Partition<'_>], urgent: usize) -> Markup {
    let flow = &details.flow;
    let checks = flow.readiness.iter().filter(|_| standing::is_not_ready(flow)).flat_map(|one| &one.checks);
    let failed: Vec<String> =
        checks.filter(|check| check.level == "failure").map(|check| words(&check.name)).collect();
    let groups = details.groups.iter().filter(|group| tone(group.state) <= Tone::Warning).count();
    let topics = details.not_copied.iter().filter(|topic| tone(topic.state) <= Tone::Warning).count();
    let findings = [
        (
            urgent > first.len(),
            Section::Partitions,
            format!("Partitions that need attention: {}", count(urgent)),
        ),
        (!failed.is_empty(), Section::Readiness, format!("Failed readiness checks: {}", failed.join(", "))),
        (topics > 0, Section::Topics, format!("Topics that are not copied: {}", count(topics))),
        (groups > 0, Section::Groups, format!("Groups that are not synced: {}", count(groups))),
        (details.groups_error.is_some(), Section::Groups, "The last sync of groups failed".to_owned()),
        (!details.losses.is_empty(), Section::Losses, format!("Losses: {}", count(details.losses.len()))),
    ];
    let findings: Vec<_> = findings.into_iter().filter(|(applies, ..)| *applies).collect();
    html! {
        @if !first.is_empty() || !findings.is_empty() {
            section id="attention" aria-labelledby="attention-title" {
                h2 id="attention-title" { "Needs attention" }
                @if !first.is_empty() { (partitions::list(first, Some(flow.id), None)) }
                @if !findings.is_empty() {
                    ul class="links" { @for (_, section, text) in &findings { li { a href=(link(flow.id, *section)) { (text) } } } }
                }
            }
        }
    }
}
