//! Whether a flow can fail over now.

use maud::{Html, html};

use crate::format::{UNKNOWN, duration, name, prose, records, time};
use crate::link::group as group_link;
use crate::state::{badge, tone, words};
use crate::table::{Column, cell, table};
use crate::view::{Check, FlowDetails, Readiness, Replay};

const CHECKS: [Column; 3] = [Column::text("Check"), Column::short("Result"), Column::text("Found")];
const REPLAY: [Column; 3] = [Column::text("Group"), Column::number("Records"), Column::text("Why")];
/// Groups on the page.
const ROWS: usize = 50;

pub(super) fn content(details: &FlowDetails<'_>) -> Html {
    if details.flow.is_held() {
        let text = "Strait checks only a flow that is copying.";
        return html! { section { p class="empty" { (text) } } };
    }
    let Some(readiness) = &details.readiness else {
        return html! { section { p class="empty" { "Not evaluated yet." } } };
    };
    html! {
        (numbers(readiness))
        section aria-labelledby="checks" {
            h2 id="checks" { "Checks" }
            p class="note" { "Carried out at " (time(readiness.evaluated_at_ms, details.now_ms)) ", and every 10 s." }
            (checks(&readiness.checks))
        }
        section aria-labelledby="replay" {
            h2 id="replay" { "Records that groups would read again" }
            @if readiness.replay.is_empty() {
                p class="empty" { "No groups have committed offsets of copied topics." }
            } @else {
                (replay(details.flow.id, &readiness.replay))
            }
        }
    }
}

fn verdict(readiness: &Readiness) -> Html {
    badge(if readiness.is_ready { "ready" } else { "not_ready" })
}

fn numbers(readiness: &Readiness) -> Html {
    html! {
        dl class="numbers card" {
            div { dt { "The target" } dd { (verdict(readiness)) } }
            div { dt { "Until all is copied" } dd { (readiness.drain_seconds.map_or_else(|| UNKNOWN.to_owned(), duration)) } }
        }
    }
}

/// Failures come first.
fn checks(checks: &[Check]) -> Html {
    let mut checks: Vec<&Check> = checks.iter().collect();
    checks.sort_by_key(|check| tone(check.level));
    let rows = checks.into_iter().map(|check| {
        let found = html! { (prose(&check.found)) @if !check.fix.is_empty() { p class="note" { "Fix: " (prose(&check.fix)) } } };
        [cell(words(&check.name)), badge(check.level), found]
    });
    html! { div class="checks" { (table("Checks", CHECKS, rows, None)) } }
}

fn replay(flow: &str, groups: &[Replay]) -> Html {
    let rows = groups.iter().take(ROWS).map(|one| {
        let group = html! { a href=(group_link(flow, &one.group)) { (name(&one.group)) } };
        [group, cell(records(one.records)), prose(&one.reason)]
    });
    table("Records that groups would read again", REPLAY, rows, None)
}
