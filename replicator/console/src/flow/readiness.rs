//! Whether a flow can fail over now, and what that would cost.

use maud::{Markup, html};

use crate::format::{UNKNOWN, duration, lag, prose, records, time};
use crate::link::{Section, flow as link};
use crate::standing::cost;
use crate::state::{badge, tone, words};
use crate::view::{Check, FlowDetails, Readiness, Replay};

/// Groups on the page.
const ROWS: usize = 50;

pub(super) fn content(details: &FlowDetails<'_>) -> Markup {
    let Some(readiness) = &details.flow.readiness else {
        return html! { section { p class="empty" { "Not evaluated yet." } } };
    };
    html! {
        (numbers(readiness))
        section aria-labelledby="checks" {
            h2 id="checks" { "Checks" }
            p class="note" { "Carried out at " (time(readiness.evaluated_at_ms, details.now_ms)) ", and every 10 s." }
            (checks(&readiness.checks.iter().collect::<Vec<_>>()))
        }
        section aria-labelledby="replay" {
            h2 id="replay" { "Records that groups would read again" }
            @if readiness.replay.is_empty() {
                p class="empty" { "No groups have committed offsets of copied topics." }
            } @else {
                (replay(readiness.replay.get(..ROWS).unwrap_or(&readiness.replay)))
            }
        }
    }
}

/// What did not pass, for the first page.
pub(super) fn summary(details: &FlowDetails<'_>) -> Markup {
    let Some(readiness) = &details.flow.readiness else { return Markup::default() };
    let bad: Vec<&Check> = readiness.checks.iter().filter(|check| check.level == "failure").collect();
    html! {
        section aria-labelledby="readiness" {
            h2 id="readiness" { "Failover" }
            p {
                (verdict(readiness)) " A failover now would lose " (cost(readiness)) ". "
                a href=(link(details.flow.id, Section::Readiness)) { "All checks" }
            }
            @if !bad.is_empty() { (checks(&bad)) }
        }
    }
}

fn verdict(readiness: &Readiness) -> Markup {
    badge(if readiness.is_ready { "ready" } else { "not_ready" })
}

fn numbers(readiness: &Readiness) -> Markup {
    html! {
        dl class="numbers card" {
            div { dt { "Failover" } dd { (verdict(readiness)) } }
            div { dt { "Would be lost" } dd { (records(readiness.loss_records)) " records" } }
            div { dt { "Age of the oldest" } dd { (lag(readiness.loss_seconds)) } }
            div { dt { "Until all is copied" } dd { (readiness.drain_seconds.map_or_else(|| UNKNOWN.to_owned(), duration)) } }
        }
    }
}

/// Failures come first.
fn checks(checks: &[&Check]) -> Markup {
    let mut checks = checks.to_vec();
    checks.sort_by_key(|check| tone(check.level));
    html! {
        table class="stacked" {
            thead { tr { th scope="col" { "Check" } th scope="col" { "Result" } th scope="col" { "Found" } } }
            tbody {
                @for check in checks {
                    tr {
                        th scope="row" { (words(&check.name)) }
                        td { (badge(check.level)) }
                        td { (prose(&check.found)) @if !check.fix.is_empty() { p class="note" { (prose(&check.fix)) } } }
                    }
                }
            }
        }
    }
}

fn replay(groups: &[Replay]) -> Markup {
    html! {
        table {
            thead { tr { th scope="col" { "Group" } th scope="col" class="number" { "Records" } th scope="col" { "Why" } } }
            tbody {
                @for group in groups {
                    tr {
                        th scope="row" { (group.group) }
                        td class="number" { (records(group.records)) }
                        td { (group.reason) }
                    }
                }
            }
        }
    }
}
