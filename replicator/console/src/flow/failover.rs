//! The operation that runs, and reports of operations and drills.

use maud::{Html, html};

use crate::action::{buttons, drill, moves, toolbar};
use crate::format::{grouped, name, prose, time};
use crate::link::encoded;
use crate::pair::Pair;
use crate::state::{badge, words};
use crate::table::{Column, cell, table};
use crate::view::{FlowDetails, Report, ReportStep, Session};

const STEPS: [Column; 4] =
    [Column::text("Step"), Column::short("Result"), Column::number("Took"), Column::text("Found")];

pub(super) fn content(details: &FlowDetails<'_>, pair: Option<&Pair<'_>>, session: &Session) -> Html {
    let (flow, failover, now_ms) = (&details.flow, &details.failover, details.now_ms);
    let operations =
        toolbar("Operation actions", failover.can_abort.then(|| moves::abort(flow.id)).as_slice(), session);
    let drills =
        toolbar("Drill actions", &pair.map(|pair| drill::all(flow, pair)).unwrap_or_default(), session);
    let forced = pair.map(moves::forced_failovers).unwrap_or_default();
    html! {
        section id="operations" aria-labelledby="operations-title" {
            div class="heading" { h2 id="operations-title" { "Operations" } (operations) }
            @if let Some(current) = &failover.current {
                div id="current" role="group" aria-label="Current operation" { p { (title(current, now_ms)) } (body(current)) }
            } @else if failover.operations.is_empty() {
                p class="empty" { "No operations yet." }
            }
            (reports(details, "reports", &failover.operations))
        }
        section id="drills" aria-labelledby="drills-title" {
            div class="heading" { h2 id="drills-title" { "Drills" } (drills) }
            @if failover.drills.is_empty() { p class="empty" { "No drills yet." } }
            (reports(details, "drills", &failover.drills))
        }
        @if forced.iter().any(|action| action.is_allowed(session)) {
            section id="forced" aria-labelledby="forced-title" {
                h2 id="forced-title" { "If a cluster answers but is unusable" }
                p { "As long as the active cluster answers Strait, every move waits for its last records. A forced failover does not wait, and leaves them behind." }
                (buttons(&forced, session))
            }
        }
    }
}

/// `resource` is where the REST API has them.
fn reports(details: &FlowDetails<'_>, resource: &str, reports: &[Report]) -> Html {
    html! {
        @for report in reports {
            @let flow = &report.flow;
            @let path = format!("/v1/flows/{}/{resource}/{}", encoded(flow), encoded(&report.id));
            details class="report" id={ (resource) "-" (report.id) } {
                summary { (title(report, details.now_ms)) }
                (body(report))
                p {
                    "Download the report as "
                    a href={ (path) "?format=markdown" } download={ (flow) "-" (report.id) ".md" } { "Markdown" } " or "
                    a href=(path) download={ (flow) "-" (report.id) ".json" } { "JSON" } "."
                }
            }
        }
    }
}

fn title(report: &Report, now_ms: i64) -> Html {
    html! { (time(report.started_at_ms, now_ms)) " " strong { (report.kind) } " " (badge(report.state)) " " span class="note" { (name(&report.flow)) } }
}

fn body(report: &Report) -> Html {
    let row = |step: &ReportStep| {
        [
            cell(words(&step.name)),
            badge(step.state),
            cell(step.took_ms.map(|ms| format!("{} ms", grouped(ms))).unwrap_or_default()),
            prose(&step.found),
        ]
    };
    html! {
        ul class="facts" {
            @for (title, value) in &report.summary { @if !value.is_empty() { li { (title) ": " strong { (name(value)) } } } }
            li { "Id: " code { (report.id) } }
        }
        @if !report.steps.is_empty() { (table("Steps", STEPS, report.steps.iter().map(row), None)) }
        @for line in &report.not_covered { p class="note" { "Not covered: " (prose(line)) } }
    }
}
